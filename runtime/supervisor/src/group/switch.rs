//! Live switch to another plan, one fault domain at a time.
//!
//! During the switch, all messages between fault domains are rerouted through their root processes, in a format that both
//! plans share. To the others, a fault domain that is being replaced looks like a broken connection.

use super::{Process, ProcessGroup};
use crate::admin::{Statuses, is_quiescent};
use crate::child::stop_all;
use crate::directory::write_atomically;
use crate::migration::commit;
use crate::{Error, FAST_POLL, IoContext, Manifest, Migration, POLL_INTERVAL, Progress, Result, admin};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use suki_runtime_base::control::{STAGE_FILE, Stage, StageStatus};

/// The time for the first attempt to drain a fault domain. It doubles with each further attempt.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
const ATTEMPTS: u32 = 4;

impl ProcessGroup<'_> {
    /// Returns whether a switch is unfinished, so that fault domains may be running different plans.
    pub(super) fn is_switching(&self) -> bool {
        self.context.dir.data().join(STAGE_FILE).exists()
    }

    /// Returns the root processes that must switch to `new`, in a safe order.
    ///
    /// All fault domains must understand each other at all times, and one plan may accept the messages of another without the
    /// reverse being true.
    ///
    /// # Errors
    /// Explains why there is no such order.
    pub(crate) fn switch_order(&self, new: &Manifest) -> Result<Vec<String>, String> {
        if self.roots().count() == 1 {
            return Err("they form a single fault domain".into());
        }
        if self.manifest.has_rejoin() || new.has_rejoin() {
            return Err("a cluster is `#[rejoin]`".into());
        }
        if self.members.has_lost() {
            return Err("a member is lost".into());
        }
        if self.processes.iter().any(|one| !one.has_disk) || new.processes.iter().any(|kind| !kind.durable) {
            return Err("some of them are not durable".into());
        }
        self.manifest.check_clients(new)?;
        // Domains that have switched were compared with the remaining ones when they did.
        let mut remaining: Vec<&Process> = self.roots().filter(|root| root.manifest.hash != new.hash).collect();
        let mut order = Vec::new();
        while !remaining.is_empty() {
            let check = |next: &Process| {
                remaining.iter().filter(|other| other.root != next.root).try_for_each(|other| {
                    new.check_hops(&other.manifest, &other.kind.name, &next.kind.name)?;
                    other.manifest.check_hops(new, &next.kind.name, &other.kind.name)
                })
            };
            match remaining.iter().position(|next| check(next).is_ok()) {
                Some(next) => order.push(remaining.remove(next).root.clone()),
                None => check(remaining[0])?,
            }
        }
        Ok(order)
    }

    /// Switches the fault domains in `order` to the plan of `migration`.
    ///
    /// # Errors
    /// Fails if a fault domain cannot switch. Unless its new processes have failed, the service continues, possibly on both plans.
    pub(crate) fn switch(&mut self, order: &[String], migration: Migration<'_>) -> Result<()> {
        if let Err(error) = self.switch_rerouted(order, migration) {
            return Err(if self.is_switching() { Error::SwitchUnfinished(error.into()) } else { error });
        }
        self.adopt(migration.manifest);
        commit::remove_other_executables(&self.context.dir.data(), &self.manifest.hash);
        Ok(())
    }

    fn switch_rerouted(&mut self, order: &[String], migration: Migration<'_>) -> Result<()> {
        self.advance_to(Stage::Apart)?;
        for root in order {
            self.context.report(Progress::Note(&format!("switching {root}")));
            let switched = self.catch_up().and_then(|()| self.switch_domain(root, migration));
            if switched.is_err() && self.processes.iter().all(|process| process.manifest.hash == self.manifest.hash) {
                // If rerouting cannot be ended, the stage file remains and the caller reports that.
                let _ = self.advance_to(Stage::Direct);
            }
            switched?;
        }
        self.advance_to(Stage::Direct)
    }

    /// Takes all processes through the stages up to `last`. They follow the stage file.
    fn advance_to(&mut self, last: Stage) -> Result<()> {
        let path = self.context.dir.data().join(STAGE_FILE);
        let mut stage = Stage::named(std::fs::read_to_string(&path).unwrap_or_default().trim()).unwrap_or_default();
        self.wait_for_stage(stage)?;
        while stage != last {
            stage = stage.next();
            write_atomically(&path, format!("{}\n", stage.name())).context("write", &path)?;
            self.wait_for_stage(stage)?;
        }
        if last == Stage::Direct { std::fs::remove_file(&path).context("remove", &path) } else { Ok(()) }
    }

    /// Waits until all processes are at `stage`, are connected to their peers, and hold no messages back.
    fn wait_for_stage(&mut self, stage: Stage) -> Result<()> {
        let has_arrived = |it: StageStatus| it.stage == stage.name() && it.barriers == 0 && it.is_connected;
        let mut late: Vec<usize> = (0..self.processes.len()).collect();
        self.wait_for(&format!("reach the stage `{}` of the plan change", stage.name()), POLL_INTERVAL, |group| {
            late.retain(|at| !admin::stage(&group.processes[*at].admin).is_some_and(has_arrived));
            late.iter().map(|at| group.processes[*at].name().to_string()).collect()
        })
    }

    /// Waits until root processes have received everything that was sent to them before this call.
    ///
    /// The fault domain that switched last has then caught up, and no message that only its old plan accepts is in flight.
    fn catch_up(&mut self) -> Result<()> {
        let mut targets = BTreeMap::new();
        self.wait_for("receive the messages in flight", FAST_POLL, |group| {
            let now: Statuses = group.roots().map(|it| (it.root.clone(), admin::stage(&it.admin))).collect();
            let received = |by: &str, from: &str| Some(now.get(by)?.as_ref()?.roots.get(from)?.received);
            let mut late = Vec::new();
            for (name, status) in &now {
                late.extend(status.is_none().then(|| name.clone()));
                for (to, session) in status.iter().flat_map(|status| &status.roots) {
                    let sent = *targets.entry([name.clone(), to.clone()]).or_insert(session.sent);
                    if received(to, name).is_none_or(|received| received < sent) && !late.contains(to) {
                        late.push(to.clone());
                    }
                }
            }
            late
        })
    }

    /// Replaces the fault domain with this `root` by its processes in the new plan.
    fn switch_domain(&mut self, root: &str, migration: Migration<'_>) -> Result<()> {
        let (dir, data) = (&migration.context.dir, migration.context.dir.data());
        let mut in_flight = Vec::new();
        for attempt in 0..ATTEMPTS {
            self.drain_domain(root, DRAIN_TIMEOUT * 2_u32.pow(attempt))?;
            let mut old: Vec<Process> = self.processes.extract_if(.., |process| process.root == root).collect();
            let names: Vec<String> = old.iter().map(|process| process.name().to_string()).collect();
            let stopped = stop_all(old.iter_mut().map(|process| &mut process.child), || self.restart_crashed());
            let undrained = stopped.and_then(|()| migration.migrate_domain(&data, root, &names));
            if undrained.as_ref().is_ok_and(Vec::is_empty) {
                old.iter().for_each(|process| process.withdraw(dir));
                commit::commit_domain(&data, &names)?;
                self.spawn(migration.manifest, &dir.bin(), |other| other == root)?;
                return self.wait_until_ready();
            }
            let restarted = old.iter_mut().try_for_each(|process| process.restart(dir));
            self.processes.append(&mut old);
            restarted.and_then(|()| commit::discard(&data))?;
            self.wait_until_ready()?;
            in_flight = undrained?;
        }
        Err(Error::NotDrained { subject: format!("the fault domain of {root}"), attempts: ATTEMPTS, in_flight })
    }

    /// Isolates a fault domain, and waits until it is quiescent or `timeout` has passed.
    fn drain_domain(&mut self, root: &str, timeout: Duration) -> Result<()> {
        let (began, mut before) = (Instant::now(), Statuses::new());
        while began.elapsed() < timeout {
            self.restart_crashed()?;
            let mut now = Statuses::new();
            for process in self.domain(root) {
                let status = admin::stage(&process.admin);
                // A process that responds has installed its signal handler.
                if status.as_ref().is_some_and(|status| !status.is_isolated) {
                    process.child.isolate();
                }
                now.insert(process.name().into(), status);
            }
            // Processes are polled in sequence, so only an identical second round shows that nothing was sent in between.
            if now == before && is_quiescent(&now) {
                break;
            }
            before = now;
            std::thread::sleep(FAST_POLL);
        }
        Ok(())
    }
}
