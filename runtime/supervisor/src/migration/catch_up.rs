//! Lets the previous version of a program of services apply the calls that were chosen under it.
//!
//! The old nodes run together without clients. Their election recovers every call that may have been acknowledged, and a node reports
//! `ready` once it has applied them all. The snapshots decide whether that has succeeded, so no time limit here affects safety.
//!
//! If a member may be missing, the nodes also run until the acceptors have forgotten these calls. That member can then catch up only by
//! copying the migrated state.

use super::drain::{Running, Timers};
use super::{Migration, StreamChanges};
use crate::members::{Cluster, Phase, folders};
use crate::{Error, POLL_INTERVAL, Result, admin};
use std::path::Path;
use std::time::{Duration, Instant};
use suki_runtime_base::control::Inspection;
use suki_runtime_base::wire::named::may_save_unreadable;

/// The value of `--drop` with which the user lets the new version apply these calls.
pub(super) const PREVIOUS_VERSION: &str = "previous-version";
const ATTEMPTS: u32 = 4;
/// The time that the nodes get in the first attempt. It doubles with each further one.
const TIMEOUT: Duration = Duration::from_secs(20);
/// The time by which each attempt leaves ready nodes running longer than the one before, so that they trim their logs.
const LINGER: Duration = Duration::from_secs(3);

impl Migration<'_> {
    /// Runs the executables that wrote the drained state in `data` until no replica has a call left to apply.
    pub(super) fn catch_up(&self, mut found: Inspection, data: &Path, changes: &StreamChanges) -> Result<Inspection> {
        let is_complete = self.has_all_members(&found, data)?;
        let is_done = |found: &Inspection| found.is_caught_up(is_complete);
        if is_done(&found) || is_waived(changes) {
            return Ok(found);
        }
        let _step = self.context.working("applying the last calls with the previous version");
        for attempt in 0..ATTEMPTS {
            if let Err(cause) = self.run_until_ready(&found, data, attempt) {
                self.context.stop.check()?;
                return Err(refusal(&found, data, [vec![cause.to_string()], cause.details()].concat()));
            }
            found = self.drain(self.inspect(data)?, data)?;
            if is_done(&found) {
                return Ok(found);
            }
        }
        Err(refusal(&found, data, vec![format!("the nodes have not caught up in {ATTEMPTS} attempts")]))
    }

    /// Runs the old nodes together before they are drained, if they may be unable to load the snapshots that draining writes.
    pub(super) fn catch_up_if_unreadable(
        &self,
        found: Inspection,
        data: &Path,
        changes: &StreamChanges,
    ) -> Result<Inspection> {
        if !may_save_unreadable() || found.restless.is_empty() || is_waived(changes) {
            return Ok(found);
        }
        // This is their only run, so it gets the longest times.
        self.run_until_ready(&found, data, ATTEMPTS - 1)?;
        self.inspect(data)
    }

    /// Returns whether every member has state in `data`. Without a record, there may be members on other hosts.
    fn has_all_members(&self, found: &Inspection, data: &Path) -> Result<bool> {
        let Some(record) = folders::read_record(data)? else { return Ok(false) };
        let is_stored = |root: String| found.processes.iter().any(|process| process.name == root);
        let clusters = Cluster::all(self.manifest, true);
        Ok(clusters.iter().all(|cluster| record.slots(cluster).keys().all(|at| is_stored(cluster.root(*at)))))
    }

    fn run_until_ready(&self, found: &Inspection, data: &Path, attempt: u32) -> Result<()> {
        let roots = self.voters(found, data)?;
        let mut running = self.start_together(&found.processes, data, Timers::Running)?;
        self.wait(&mut running, |socket| admin::counters(socket).is_some())?;
        let is_ready = |(child, socket): &Running| {
            !roots.contains(&child.name) || admin::members(socket).is_some_and(|it| it.has_completed(it.wanted))
        };
        let mut deadline = Instant::now() + TIMEOUT * 2_u32.pow(attempt);
        while Instant::now() < deadline {
            if running.iter().all(is_ready) {
                deadline = deadline.min(Instant::now() + LINGER * attempt);
            }
            self.context.stop.check()?;
            running.iter_mut().try_for_each(|(child, _)| child.check_running())?;
            std::thread::sleep(POLL_INTERVAL);
        }
        // A process in an endless method would never write its snapshot.
        if let Some((child, _)) = running.iter().find(|(_, socket)| (0..3).all(|_| admin::counters(socket).is_none())) {
            return Err(Error::Timeout { goal: "return from a method".into(), processes: vec![child.name.clone()] });
        }
        self.stop(running)
    }

    /// Returns the root processes of the wanted members that have state. Fails unless they are a majority of the active ones.
    fn voters(&self, found: &Inspection, data: &Path) -> Result<Vec<String>> {
        let (record, mut roots) = (folders::read_record(data)?.unwrap_or_default(), Vec::new());
        for cluster in Cluster::all(self.manifest, true) {
            let wanted = record.slots(&cluster).into_iter().filter(|(_, slot)| slot.phase != Phase::Retiring);
            let (stored, mut lost): (Vec<_>, Vec<_>) =
                wanted.partition(|(at, _)| found.processes.iter().any(|process| process.name == cluster.root(*at)));
            lost.retain(|(_, slot)| slot.phase == Phase::Active);
            if stored.len() <= lost.len() {
                let reasons = lost.iter().map(|(at, _)| format!("{} has no folder", cluster.member(*at))).collect();
                return Err(Error::TooFewMembers { cluster: cluster.name().into(), reasons });
            }
            roots.extend(stored.iter().map(|(at, _)| cluster.root(*at)));
        }
        Ok(roots)
    }
}

fn is_waived(changes: &StreamChanges) -> bool {
    changes.drop.iter().any(|name| name == PREVIOUS_VERSION)
}

fn refusal(found: &Inspection, data: &Path, cause: Vec<String>) -> Error {
    let members = found.unapplied.iter().map(|(member, count)| format!("unapplied calls of member {member}: {count}"));
    let retained =
        found.unapplied.is_empty().then(|| format!("calls that an absent member may lack: {}", found.retained));
    Error::UnappliedCalls { data: data.into(), reasons: members.chain(retained).chain(cause).collect() }
}
