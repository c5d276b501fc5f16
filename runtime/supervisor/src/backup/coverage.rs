//! Decides which processes a backup must contain, and checks that their snapshots fit together.

use super::{Failure, Snapshot};
use crate::Result;
use crate::members::{Cluster, Phase, folders};
use serde::{Deserialize, Serialize};
use std::path::Path;
use suki_runtime_base::control::offline;
use suki_runtime_base::rejoin::Identity;

/// The clusters of a service, and the members that its backup leaves out.
#[derive(Debug, Default)]
pub struct Coverage {
    clusters: Vec<Cluster>,
    /// The position of the cluster, and the slot.
    omitted: Vec<(usize, u32)>,
}

impl Coverage {
    /// Describes a backup without the members `omitted`, which are written as `CLUSTER/SLOT`.
    ///
    /// If `clusters` is empty, every process of the stored state's plan must have a snapshot.
    ///
    /// # Errors
    /// Fails unless each omitted member is in a `#[rejoin]` cluster with a disk. No other could be replaced after a restore.
    pub fn new(clusters: Vec<Cluster>, omitted: &[String]) -> Result<Coverage> {
        let find = |member: &str| {
            let (name, slot) = member.split_once('/')?;
            let at = clusters.iter().position(|it| it.is_called(name) && it.founders.is_some() && it.has_disk)?;
            Some((at, slot.parse().ok().filter(|slot| *slot < clusters[at].slots)?))
        };
        let found = omitted.iter().map(|member| find(member).ok_or_else(|| Failure::CannotOmit(member.clone())));
        let omitted = found.collect::<Result<_, _>>()?;
        Ok(Coverage { clusters, omitted })
    }

    /// Returns the processes of the omitted members.
    pub(super) fn omitted_processes(&self) -> Vec<String> {
        self.omitted.iter().flat_map(|(at, slot)| self.clusters[*at].processes(*slot)).collect()
    }

    /// Checks the members in `copy`, a copy of the data directory, and returns those that need no state in the backup.
    pub(super) fn check_members(&self, copy: &Path) -> Result<Absent> {
        let (record, mut absent) = (folders::read_record(copy)?.unwrap_or_default(), Absent::default());
        let mut lost = Vec::new();
        for (at, cluster) in self.clusters.iter().enumerate() {
            let (occupied, mut voters, mut omitted) = (record.slots(cluster), 0, 0);
            for slot in 0..cluster.slots {
                let processes = cluster.processes(slot);
                // After a restore, the supervisor creates a pending member, and does not wait for a retiring one.
                let member = occupied.get(&slot).filter(|it| it.pending.is_none() && it.phase != Phase::Retiring);
                let Some(member) = member else {
                    absent.processes.extend(processes);
                    continue;
                };
                voters += 1;
                if !cluster.has_disk {
                    absent.without_state.extend(processes.clone());
                    absent.processes.extend(processes);
                } else if self.omitted.contains(&(at, slot)) {
                    omitted += 1;
                    absent.omitted.push(cluster.member(slot));
                    absent.processes.extend(processes);
                } else if cluster.founders.is_some() {
                    lost.extend(folders::defect(copy, cluster, slot, member.id).map(|_| cluster.member(slot)));
                    let is_new = |name: &String| matches!(Identity::read(copy, name), Ok(Some(it)) if it.starts == 0);
                    absent.processes.extend(processes.into_iter().filter(is_new));
                }
            }
            if omitted > 0 && 2 * omitted >= voters {
                absent.without_majority.push(cluster.name().into());
            }
        }
        if lost.is_empty() { Ok(absent) } else { Err(Failure::LostMembers(lost).into()) }
    }

    /// Checks that only `absent` processes have no snapshot, and that all sessions can resume.
    pub(super) fn check_snapshots(&self, snapshots: &[Snapshot], absent: &Absent) -> Result<()> {
        let is_covered = |name: &&String| {
            absent.processes.contains(name) || snapshots.iter().any(|snapshot| snapshot.process() == *name)
        };
        let Some(first) = snapshots.first() else {
            return Err(Failure::MissingState(vec!["any process".into()]).into());
        };
        let missing: Vec<String> = first.plan_processes().iter().filter(|name| !is_covered(name)).cloned().collect();
        if !missing.is_empty() {
            return Err(Failure::MissingState(missing).into());
        }
        // A session between a `#[rejoin]` member and another fault domain may end, so its two ends need not agree.
        let rejoining = self.clusters.iter().filter(|cluster| cluster.founders.is_some());
        let members: Vec<_> = rejoining.flat_map(|it| (0..it.slots).map(|slot| it.processes(slot))).collect();
        let member =
            |snapshot: &Snapshot| members.iter().position(|it| it.iter().any(|name| name == snapshot.process()));
        let mut sorted: Vec<&Snapshot> = snapshots.iter().collect();
        sorted.sort_by_cached_key(|snapshot| member(snapshot));
        let conflicts: Vec<_> =
            sorted.chunk_by(|a, b| member(a) == member(b)).flat_map(offline::check_sessions).collect();
        if conflicts.is_empty() { Ok(()) } else { Err(Failure::Inconsistent(conflicts).into()) }
    }
}

/// The parts of a service that a backup does not contain.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Absent {
    /// The processes that have no disk.
    pub without_state: Vec<String>,
    /// The members that were left out on request.
    #[serde(default)]
    pub omitted: Vec<String>,
    /// The clusters of which at least half of the members were left out.
    #[serde(default)]
    pub without_majority: Vec<String>,
    /// All processes that need no snapshot, including those of vacant slots.
    #[serde(skip)]
    processes: Vec<String>,
}
