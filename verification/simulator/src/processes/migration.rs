//! Upgrades and live changes of plan, in the order of steps that the supervisor has.
//!
//! The runtime drains, inspects and migrates the state, while faults continue. Only the copying of folders between disks is atomic.

use super::host::{DATA, Goal};
use super::{Host, Run, Version};
use crate::oracle::{Oracle, Violation};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use suki_runtime::control::{Inspection, Origin, Outcome, STAGE_FILE, Stage, StageStatus};
use suki_runtime::disk;
use suki_runtime::disk::simulated::{Loss, SimulatedDisk};
use suki_runtime::rejoin::Identity;
use suki_runtime::simulation::{Process, Scope};

/// The directory to which the folders of the old processes are copied.
const OLD: &str = "/old";
/// The attempts to drain processes after the last fault.
const ATTEMPTS_MAX: u64 = 4;

impl<'a> Run<'a, '_> {
    /// Stops all processes, lets the old version apply the calls that were chosen under it, and starts `next` on the migrated state.
    pub(super) fn upgrade(&mut self, next: &'a Version<'a>) -> Result<(), Violation> {
        self.wait_for("start", |host| host.health().is_some())?;
        if next.is_service && self.world.below(3) == 0 {
            self.upgrade_one_by_hand(next)?;
        }
        if self.world.below(3) == 0 {
            self.stop(|_| true)?;
        }
        // Each process first writes a snapshot without its peers.
        for host in &mut self.hosts {
            host.crash(self.deployment.kinds.has(crate::faults::FaultKind::Power), 0);
            host.machine.is_draining.set(true);
            host.provide(host.setup.plan.program, host.version.membership(&format!(".alone{}", host.machine.number)));
        }
        let mut attempts = 0;
        loop {
            self.stop(|_| true)?;
            let (stored, found) = self.inspect(next, &[])?;
            if found.restless.is_empty() && found.is_caught_up(true) {
                return self.migrate(next, &stored, None, &[]);
            }
            self.count_attempt(&mut attempts, &found)?;
            for host in &mut self.hosts {
                host.provide(host.setup.plan.program, host.version.membership(".old"));
                host.goal = Goal::Running;
            }
            self.wait_until_ready()?;
            self.run_for(attempts.saturating_sub(1) * 3_000)?;
        }
    }

    /// Starts `next` in place of one member, on a copy of its folders or on empty ones. It must not join the old version.
    fn upgrade_one_by_hand(&mut self, next: &'a Version<'a>) -> Result<(), Violation> {
        let root = self.hosts[self.world.below(self.hosts.len() as u64) as usize].root();
        let identity = (self.world.below(2) == 0).then(|| Identity::joining(self.wanted + 1));
        if self.world.below(2) == 0 {
            self.stop(|host| host.root() == root)?;
        }
        let mut new = self.successors(next, Some(&root));
        let mut old = Vec::from_iter(self.hosts.extract_if(.., |host| host.root() == root));
        old.iter_mut().for_each(|host| host.crash(false, 0));
        for host in &mut new {
            host.goal = Goal::Trial;
            match (identity, old.iter().find(|old| old.name() == host.name())) {
                (None, Some(old)) => host.disk = old.disk.restart(Loss::Nothing),
                _ => host.create_member(identity.unwrap_or_default()),
            }
        }
        self.hosts.extend(new);
        self.run_for(400)?;
        for host in self.hosts.extract_if(.., |host| host.root() == root) {
            let mut slots = host.members().into_iter().flat_map(|status| status.clusters.into_values().flatten());
            if slots.any(|slot| slot.incarnation.is_some() && slot.slot != host.domain.member) {
                return Err(host.failure(&"it has joined a member that runs another version"));
            }
        }
        old.iter_mut().for_each(|host| host.goal = Goal::Running);
        self.hosts.extend(old);
        Ok(())
    }

    /// Switches to the plan `next`, one fault domain at a time.
    pub(super) fn switch(&mut self, next: &'a Version<'a>) -> Result<(), Violation> {
        // A client of the old plan needs its sessions.
        self.wait(Oracle::Lost, |run| (run.progress_ms == 0).then(|| "no request is answered".into()))?;
        [Stage::Direct, Stage::Linked, Stage::Diverted, Stage::Apart]
            .into_iter()
            .try_for_each(|stage| self.reach(stage))?;
        for root in Vec::from_iter(self.hosts.iter().filter(|host| host.is_root()).map(Host::root)) {
            self.deliver_between_roots()?;
            self.switch_domain(next, &root)?;
            self.reach(Stage::Apart)?;
        }
        [Stage::Reconnected, Stage::Returned, Stage::Direct].into_iter().try_for_each(|stage| self.reach(stage))
    }

    fn reach(&mut self, stage: Stage) -> Result<(), Violation> {
        self.scheduler.outside.trace("stage", || stage.name().into());
        self.hosts.iter_mut().for_each(|host| host.provide(&format!("{DATA}/{STAGE_FILE}"), stage.name().into()));
        let mut late = Vec::from_iter(0..self.hosts.len());
        self.wait(Oracle::Settled, |run| {
            late.retain(|at| {
                status(&run.hosts[*at]).is_none_or(|it| it.stage != stage.name() || it.barriers > 0 || !it.is_connected)
            });
            late.first().map(|at| format!("{} does not reach the stage `{}`", run.hosts[*at].name(), stage.name()))
        })
    }

    /// Waits until root processes have received all that was sent to them before this call.
    fn deliver_between_roots(&mut self) -> Result<(), Violation> {
        let mut first = None;
        self.wait(Oracle::Settled, |run| {
            let sessions = || {
                let roots = run.hosts.iter().filter(|host| host.is_root());
                roots.map(|host| Some((host.name(), status(host)?.roots))).collect::<Option<BTreeMap<_, _>>>()
            };
            first = first.take().or_else(sessions);
            let has_arrived = first.as_ref().zip(sessions()).is_some_and(|(first, now)| {
                first.iter().all(|(from, all)| all.iter().all(|(to, session)| now[to][from].received >= session.sent))
            });
            (!has_arrived).then(|| "the root processes do not receive the messages in flight".into())
        })
    }

    fn switch_domain(&mut self, next: &'a Version<'a>, root: &str) -> Result<(), Violation> {
        let names = Vec::from_iter(self.hosts.iter().filter(|host| host.root() == root).map(Host::name));
        let mut attempts = 0;
        loop {
            self.hosts
                .iter()
                .filter(|host| host.root() == root)
                .flat_map(|host| &host.process)
                .for_each(Process::isolate);
            self.run_for(20 << attempts)?;
            self.stop(|host| host.root() == root)?;
            let (stored, found) = self.inspect(next, &names)?;
            if found.restless.is_empty() {
                return self.migrate(next, &stored, Some(root), &names);
            }
            self.count_attempt(&mut attempts, &found)?;
            self.hosts.iter_mut().for_each(|host| host.goal = Goal::Running);
            self.reach(Stage::Apart)?;
        }
    }

    fn count_attempt(&self, attempts: &mut u64, found: &Inspection) -> Result<(), Violation> {
        let why = format!("in flight: {:?}; unapplied calls by member: {:?}", found.restless, found.unapplied);
        self.scheduler.outside.trace("undrained", || why.clone());
        *attempts += u64::from(self.world.now_ms() >= self.schedule.calm_ms);
        if *attempts > ATTEMPTS_MAX {
            return Err(Violation::new(Oracle::Settled, format!("the old processes cannot be drained; {why}")));
        }
        Ok(())
    }

    fn stop(&mut self, is_selected: impl Fn(&Host<'_>) -> bool) -> Result<(), Violation> {
        self.hosts.iter_mut().filter(|host| is_selected(host)).for_each(|host| host.goal = Goal::Stopping);
        self.wait_for("stop", |host| host.goal != Goal::Stopping)
    }

    /// Copies the folders of the stopped processes to one disk, and lets `next` inspect those with these `names`, or all.
    fn inspect(&self, next: &'a Version<'a>, names: &[String]) -> Result<(SimulatedDisk, Inspection), Violation> {
        let stored = SimulatedDisk::default();
        for host in self.hosts.iter().filter(|host| host.goal == Goal::Stopped) {
            copy(&host.disk, Path::new(DATA), &stored, Path::new(OLD));
        }
        let host = self.new_host(next, next.places().next().expect("a plan has a process"));
        let found = self.operator(next, &stored).enter(|| host.setup.inspect(&*host.node(), &origin(names)));
        Ok((stored, found.map_err(|why| host.failure(&why))?))
    }

    /// Replaces the stopped processes by those of `next`, or only by its fault domain with this `root`.
    fn migrate(
        &mut self,
        next: &'a Version<'a>,
        stored: &SimulatedDisk,
        root: Option<&str>,
        names: &[String],
    ) -> Result<(), Violation> {
        let new = self.successors(next, root);
        self.hosts.retain(|host| host.goal != Goal::Stopped);
        for host in new {
            host.machine.is_draining.set(false);
            let staging = stored.restart(Loss::Nothing);
            staging
                .enter(|| disk::write(Path::new(host.setup.plan.program), next.membership("")))
                .expect("it has no faults");
            let migrated = self.operator(next, &staging).enter(|| host.setup.migrate(host.node(), &origin(names)));
            let states = migrated.map_err(|why| host.failure(&why))?.taken;
            if let Some(state) = states.iter().find(|state| state.outcome == Outcome::Refused) {
                return Err(host.failure(&format!("the upgrade is refused: `{}`: {}", state.stream.name, state.why)));
            }
            copy(&staging, Path::new(DATA), &host.disk, Path::new(DATA));
            self.hosts.push(host);
        }
        Ok(())
    }

    fn successors(&self, next: &'a Version<'a>, root: Option<&str>) -> Vec<Host<'a>> {
        let all = next.places().map(|place| self.new_host(next, place));
        all.filter(|host| root.is_none_or(|root| host.root() == root)).collect()
    }

    /// Returns the context in which the operator runs the executable of `version`.
    fn operator(&self, version: &Version<'_>, disk: &SimulatedDisk) -> Scope {
        self.scheduler.outside.executable.set(version.number);
        Scope::new(&self.scheduler.outside, disk)
    }
}

fn status(host: &Host<'_>) -> Option<StageStatus> {
    host.process.as_ref()?.stage()
}

fn origin(names: &[String]) -> Origin {
    Origin { folder: OLD.into(), domain: names.to_vec(), ..Origin::default() }
}

/// Copies a directory durably to a disk without faults.
fn copy(source: &SimulatedDisk, from: &Path, target: &SimulatedDisk, to: &Path) {
    target.enter(|| disk::create_dir_all(to)).expect("it has no faults");
    for path in source.enter(|| disk::list(from)).unwrap_or_default() {
        let copied: PathBuf = to.join(path.file_name().unwrap_or_default());
        match source.enter(|| disk::read(&path)) {
            Ok(bytes) => target.enter(|| disk::write(&copied, bytes)).expect("it has no faults"),
            Err(_) => copy(source, &path, target, &copied),
        }
    }
    target.enter(|| disk::sync_file_system(to)).expect("it has no faults");
}
