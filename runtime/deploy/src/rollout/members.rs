//! Carries the members of `#[rejoin]` clusters over to the new version, and creates the founders of a new service.
//!
//! Other members that have yet to be created take no part in a rollout. The next `member` command creates them with the new version.

use super::Rollout;
use crate::members::{former_sets, refresh_pods, slots};
use crate::record::{self, Record};
use crate::wait::POLL_INTERVAL;
use crate::{Error, Result};
use suki_codegen::{Manifest, RoleEntry};
use suki_runtime_base::rejoin::Identity;
use suki_supervisor::members::{Cluster, MemberRecord, Phase, Slot};

/// Returns whether a member takes part in a rollout.
pub fn takes_part(slot: &Slot) -> bool {
    slot.pending.is_none() || slot.phase == Phase::Active
}

impl Rollout<'_> {
    /// Determines the members and the service id of the new version from the `old` one. Founders are created only if there is none.
    ///
    /// # Errors
    /// Fails if the new version cannot have these members.
    pub(super) fn adopt(&mut self, old: Option<&Record>) -> Result<()> {
        let old = old.filter(|_| self.options.backup.is_none());
        let mut members = MemberRecord::default();
        self.deployment.slots.clear();
        if let Some(old) = old {
            self.check_members(old)?;
            // The new version may lack a cluster whose pods still have to stop.
            self.deployment.slots = slots(&old.members, &old.clusters(), takes_part);
            members.clone_from(&old.members);
        }
        members.adopt(&self.clusters(), old.is_none(), |_, _| None, || Identity::draw(0));
        self.service_id = old.and_then(Record::service_id).map(Into::into);
        self.set_members(members);
        Ok(())
    }

    /// Sets the members of the new version.
    pub(super) fn set_members(&mut self, members: MemberRecord) {
        let occupied = slots(&members, &self.clusters(), takes_part);
        self.deployment.slots.extend(occupied);
        self.members = members;
    }

    pub(super) fn clusters(&self) -> Vec<Cluster> {
        Cluster::all(self.new, true)
    }

    fn check_members(&self, old: &Record) -> Result<()> {
        let (before, clusters) = (old.clusters(), self.clusters());
        let mut changes = old.members.conflicts(&clusters);
        if changes.is_empty() {
            changes = changed_sizes(&old.manifest, self.new);
        }
        if !changes.is_empty() {
            return Err(suki_supervisor::Error::MembersChanged { program: self.new.program.clone(), changes }.into());
        }
        for cluster in clusters.iter().filter(|cluster| cluster.founders.is_some() && cluster.has_disk) {
            match before.iter().find(|old| cluster.names.iter().any(|name| old.is_called(name))) {
                // An interrupted migration has passed this check, and has replaced the pods since.
                Some(fixed)
                    if fixed.founders.is_none() && !old.upgrade.as_ref().is_some_and(record::Upgrade::is_migration) =>
                {
                    self.check_founders(fixed)?;
                }
                Some(old) if old.founders.is_some() && !old.has_disk => {
                    return Err(Error::GainsDisk(cluster.name().into()));
                }
                _ => {}
            }
        }
        Ok(())
    }

    /// Fails if a member of a `fixed` cluster may have restarted on an empty volume. It would become a founder without its promises.
    fn check_founders(&self, fixed: &Cluster) -> Result<()> {
        let all = self.watch.workloads()?;
        let mut sets = (0..fixed.slots).flat_map(|slot| self.set_names(&fixed.processes(slot)));
        match sets.find(|set| all.set(set).is_some() && !all.is_ready(set)) {
            Some(set) => Err(Error::AdoptsUnready { cluster: fixed.name().into(), pod: format!("{set}-0") }),
            None => Ok(()),
        }
    }

    /// Deletes the StatefulSets of the plan `deployed` that an interrupted change of members has left.
    pub(super) fn delete_former_members(&self, deployed: &Manifest) -> Result<()> {
        self.kubectl.delete(&former_sets(&self.watch.workloads()?.sets, &self.deployment.sets(deployed)))
    }

    /// Returns the processes of the founders that have no identity yet.
    pub(super) fn unborn_founders(&self) -> Vec<String> {
        let of = |cluster: &Cluster| -> Vec<String> {
            let slots = self.members.slots(cluster).into_iter();
            let unborn = slots.filter(|(_, slot)| slot.pending.is_some() && takes_part(slot));
            unborn.flat_map(|(at, _)| cluster.processes(at)).collect()
        };
        self.clusters().iter().flat_map(of).collect()
    }

    /// Writes the identities of the founders to their volumes, and then records that, which lets their processes start.
    pub(super) fn create_founders(&mut self, record: &mut Record) -> Result<()> {
        let (processes, clusters) = (self.unborn_founders(), self.clusters());
        if processes.is_empty() {
            return Ok(());
        }
        self.watch.wait_until_started(&self.set_names(&processes))?;
        self.volumes().create(self.new, &processes)?;
        for step in self.members.creations(&clusters) {
            if processes.contains(&step.cluster.root(step.slot)) {
                self.members.complete(step);
            }
        }
        record.set_members(self.members.clone());
        self.enter(record::Phase::Finishing, record)?;
        // A node may learn of the first request before it learns of the record.
        refresh_pods(self.kubectl, &self.deployment);
        std::thread::sleep(POLL_INTERVAL);
        refresh_pods(self.kubectl, &self.deployment);
        Ok(())
    }

    /// Notes each replicated cluster that loses its majority while one more member restarts.
    pub(super) fn warn_of_outage(&self) {
        for cluster in self.clusters().iter().filter(|cluster| cluster.reports_ready) {
            let mut slots = self.members.slots(cluster);
            slots.retain(|_, slot| takes_part(slot));
            let down = slots.keys().filter(|at| self.is_absent(&cluster.root(**at))).count();
            if down > 0 && 2 * (down + 1) >= slots.len() {
                let (name, count) = (cluster.name(), slots.len());
                self.note(&format!(
                    "`{name}` lacks {down} of {count} members, so requests may wait while each other one restarts"
                ));
            }
        }
    }

    /// Notes the members that the rollout has left out.
    pub(super) fn report_members(&self) {
        for cluster in self.clusters() {
            let slots = self.members.slots(&cluster);
            for at in slots.keys().filter(|at| self.is_absent(&cluster.root(**at))) {
                let list = self.kubectl.advice("suki-opt member list --deployed").arg(&self.deployment.name);
                self.note(&format!("{} is down; `{list}` shows why", cluster.member(*at)));
            }
            if slots.values().any(|slot| slot.phase != Phase::Active) {
                let (name, count) = (cluster.name(), slots.values().filter(|it| it.phase != Phase::Retiring).count());
                let scale = self.kubectl.advice("suki-opt member scale --deployed").arg(&self.deployment.name);
                let command = scale.arg(format!("{name}={count}"));
                self.note(&format!("a change of members is unfinished; `{command}` completes it"));
            }
        }
    }
}

/// Describes the clusters that are declared with another number of members in `new`.
fn changed_sizes(old: &Manifest, new: &Manifest) -> Vec<String> {
    let size = |manifest: &Manifest, role: &RoleEntry| {
        let kind = manifest.processes.iter().find(|kind| kind.roles.contains(&role.name));
        kind.and_then(|kind| kind.rejoin).map_or(role.members, |rejoin| rejoin.founders)
    };
    let locations = old.roles.iter().filter(|role| role.name == role.domain && !role.is_external());
    let changes = locations.filter_map(|role| {
        let (before, helped) = (size(old, role), new.roles.iter().filter(|new| new.domain == role.name));
        let now = helped.map(|role| size(new, role)).find(|now| *now != before)?;
        Some(format!("`{}` has {before} members and would have {now}", role.name))
    });
    changes.collect()
}
