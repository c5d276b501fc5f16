//! Draining of stored state: only the executable that wrote a log can replay it, so the old processes run once more.

mod old_data;

use super::{Migration, MigrationReport, cores, files, kind, lock};
use crate::child::{self, ChildProcess, stop_all};
use crate::members::folders;
use crate::restart::has_crashed;
use crate::{Error, IoContext, Result, admin, quarantine};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use suki_runtime_base::ProcessArgs;
use suki_runtime_base::control::{DRAINING, Inspection, StoredProcess, TIMERS_STOPPED};
use suki_runtime_base::rejoin::Wanted;

/// The number of runs in which the old processes must become quiescent. Each lasts twice as long as the one before.
const ATTEMPTS: u32 = 5;
const FIRST_RUN: Duration = Duration::from_millis(200);
/// The time that processes get to replay their logs and connect.
const REPLAY_TIMEOUT: Duration = Duration::from_secs(600);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// The cause and the remedy if a process has stopped without a snapshot.
const NO_SNAPSHOT: &str = "writes no snapshot when it stops; the event `log_only_grows` or `no_snapshot` in its log names the \
                           cause. Fix that in a version with the same plan and messages, and upgrade to that version first";

/// The treatment of timers in a run of the old processes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Timers {
    Running,
    Stopped,
}

/// A process with its admin socket.
pub(super) type Running = (ChildProcess, PathBuf);

impl Migration<'_> {
    /// Runs the executables that wrote `data` until all state is in snapshots and no message is in flight.
    pub(super) fn drain(&self, mut found: Inspection, data: &Path) -> Result<Inspection> {
        let _step = self.context.working("draining the old processes");
        let mut has_crashed = false;
        // `#[rejoin]` clusters tolerate the loss of messages, so snapshots are often enough, and they need no peers.
        if !found.restless.is_empty() && self.manifest.has_rejoin() {
            self.snapshot_each(&found.processes, data, |_, _| {})?;
            found = self.inspect(data)?;
        }
        for attempt in 0..ATTEMPTS {
            if found.restless.is_empty() {
                break;
            }
            let crash = self.run_together(&found.processes, data, attempt)?;
            // After the first crash a process identifies the message, and skips it if the operator has decided so.
            if let Some(crash) = crash.filter(|_| std::mem::replace(&mut has_crashed, true)) {
                return Err(Error::CrashWhileDraining(crash.into()));
            }
            found = self.inspect(data)?;
        }
        if found.restless.is_empty() {
            return Ok(found);
        }
        if let Some(unsaved) = found.processes.iter().find(|process| !process.is_settled) {
            return Err(Error::Migrate(format!("{} {NO_SNAPSHOT}", unsaved.name)));
        }
        Err(Error::NotDrained { subject: data.display().to_string(), attempts: ATTEMPTS, in_flight: found.restless })
    }

    /// Migrates state whose draining has failed with `error`, because its executables are missing or crash on a message.
    ///
    /// Each old process that can run writes a snapshot without its peers, so that no message reaches it. The new processes then
    /// load a copy of the directory with the messages still in it, as in a rolling restart. They replay the remaining log tails,
    /// and refuse if their output differs from the recorded checksums. This requires the same processes and messages.
    pub(super) fn migrate_undrained(&self, data: &Path, out: &Path, error: Error) -> Result<MigrationReport> {
        self.context.stop.check()?;
        let old = self.inspect(data)?.processes;
        if let Err(cause) = self.copy_undrained(&old, data, out) {
            return Err(error.after("migrating without draining", Err(cause)));
        }
        let cause = match error {
            Error::CrashWhileDraining(_) => "one of them crashes the old version",
            Error::MissingExecutable { .. } => "the old executables are missing",
            _ => "the old version could not drain them",
        };
        let how = Some(format!("with messages in flight, because {cause}"));
        Ok(MigrationReport { how, _locks: lock(data, &old)?, ..MigrationReport::new(&self.manifest.program, false) })
    }

    fn copy_undrained(&self, old: &[StoredProcess], data: &Path, out: &Path) -> Result<()> {
        let stored: BTreeSet<String> = old.iter().map(|old| old.name.clone()).collect();
        let has_all_fixed = self.manifest.instances().all(|it| it.kind.rejoin.is_some() || stored.contains(&it.name()));
        if !has_all_fixed || !stored.is_subset(&self.manifest.names().into_iter().collect()) {
            return Err(Error::Migrate("the new plan has different processes".into()));
        }
        let snapshot = |processes: &[StoredProcess], data: &Path| self.snapshot_each(processes, data, |_, _| {});
        if snapshot(old, data).is_err() {
            // An executable may be missing, or a timer may crash it. The new program then replays that log.
            old.chunks(1).for_each(|one| drop(snapshot(one, data)));
        }
        if self.inspect(data)?.has_other_messages {
            return Err(Error::Migrate("the new program has different messages".into()));
        }
        // An earlier attempt may have been interrupted.
        let _ = std::fs::remove_dir_all(out);
        files::copy(data, out, false)?;
        snapshot(&self.with_new_executables(old), out).inspect_err(|_| drop(std::fs::remove_dir_all(out)))
    }

    /// Runs the processes without clients, and stops them together. Returns the crash if one panics meanwhile.
    ///
    /// A timer keeps creating messages, but a program may also need one to finish its work. So timers run in every other attempt.
    fn run_together(&self, processes: &[StoredProcess], data: &Path, attempt: u32) -> Result<Option<Error>> {
        let timers = if attempt.is_multiple_of(2) { Timers::Stopped } else { Timers::Running };
        let mut running = self.start_together(processes, data, timers)?;
        // Lost members and those without a disk do not take part.
        let is_absent =
            |peer: &str| processes.iter().all(|process| process.name != peer.trim_end_matches(" (rerouted)"));
        let waited = self.wait(&mut running, |socket| admin::is_ready(socket, is_absent)).and_then(|()| {
            std::thread::sleep(FIRST_RUN * 2_u32.pow(attempt));
            // One fault domain may send to another, which must then be isolated later. Successive attempts try both directions.
            if attempt == 2 {
                running.reverse();
            }
            if timers == Timers::Stopped { self.isolate_domains(&mut running) } else { Ok(()) }
        });
        for (child, _) in &mut running {
            if child.exit_status().is_some_and(has_crashed) {
                quarantine::request_screening(data, &child.name);
                return Ok(child.check_running().err());
            }
        }
        waited.and_then(|()| self.stop(running)).map(|()| None)
    }

    /// Makes each process replay its log and write a snapshot without its peers, so their logs need not be consistent.
    ///
    /// Calls `on_replayed` with the admin socket of each process before stopping it.
    pub(super) fn snapshot_each(
        &self,
        processes: &[StoredProcess],
        data: &Path,
        mut on_replayed: impl FnMut(&StoredProcess, &Path),
    ) -> Result<()> {
        for batch in processes.iter().enumerate().collect::<Vec<_>>().chunks(cores()) {
            let start = |&(number, process): &(usize, _)| {
                self.start(process, number, data, &format!("old{number}"), Timers::Stopped)
            };
            let mut running = batch.iter().map(start).collect::<Result<Vec<_>>>()?;
            self.wait(&mut running, |socket| admin::counters(socket).is_some())?;
            batch.iter().zip(&running).for_each(|((_, process), (_, socket))| on_replayed(process, socket));
            self.stop(running)?;
        }
        Ok(())
    }

    /// Starts the processes so that they find each other, but no client finds them. None starts unless all have their executables.
    pub(super) fn start_together(
        &self,
        processes: &[StoredProcess],
        data: &Path,
        timers: Timers,
    ) -> Result<Vec<Running>> {
        processes.iter().try_for_each(|process| executable(process, data).map(drop))?;
        processes.iter().enumerate().map(|(number, process)| self.start(process, number, data, "old", timers)).collect()
    }

    /// Starts a process on `data`. It can only find peers that use the same private address directory, called `addresses`.
    fn start(
        &self,
        process: &StoredProcess,
        number: usize,
        data: &Path,
        addresses: &str,
        timers: Timers,
    ) -> Result<Running> {
        let (dir, name) = (&self.context.dir, &process.name);
        let membership = dir.path().join(addresses);
        std::fs::create_dir_all(&membership).context("create", &membership)?;
        if let Some(record) = folders::read_record(data)? {
            let path = Wanted::path(&membership);
            record.wanted().write(&path).context("write", &path)?;
        }
        let index = |at: usize| name.split('/').nth(at).and_then(|index| index.parse().ok()).unwrap_or(0);
        let (args, socket) = dir.process_args(&format!("o{number}"), index(1), index(2));
        let args = ProcessArgs {
            scratch: Some(membership.clone()),
            membership,
            data: Some(data.into()),
            durable: true,
            ..args
        };
        let mut command = child::command(executable(process, data)?, Some(kind(process)));
        // A message in flight may violate a guard. The migration examines the state afterwards.
        command.args(args.to_args()).env(DRAINING, "1");
        command.envs((timers == Timers::Stopped).then_some((TIMERS_STOPPED, "1")));
        let child = ChildProcess::spawn_with_scratch(name.clone(), command, dir.log(&format!("{name}/old")))
            .context("start", name)?;
        Ok((child, socket))
    }

    pub(super) fn wait(&self, running: &mut [Running], is_ready: impl Fn(&Path) -> bool) -> Result<()> {
        let deadline = Instant::now() + REPLAY_TIMEOUT;
        let mut pending: Vec<usize> = (0..running.len()).collect();
        while !pending.is_empty() {
            pending.retain(|at| !is_ready(&running[*at].1));
            self.context.stop.check()?;
            running.iter_mut().try_for_each(|(child, _)| child.check_running())?;
            if Instant::now() > deadline {
                let processes = pending.iter().map(|at| running[*at].0.name.clone()).collect();
                return Err(Error::Timeout { goal: "replay their logs".into(), processes });
            }
            std::thread::sleep(POLL_INTERVAL);
        }
        Ok(())
    }

    pub(super) fn stop(&self, mut running: Vec<Running>) -> Result<()> {
        stop_all(running.iter_mut().map(|(child, _)| child), || self.context.stop.check())
    }
}

fn executable<'a>(process: &'a StoredProcess, data: &Path) -> Result<&'a Path> {
    process
        .program
        .as_deref()
        .ok_or_else(|| Error::MissingExecutable { data: data.into(), process: process.name.clone() })
}
