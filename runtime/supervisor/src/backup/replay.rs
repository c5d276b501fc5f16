//! Turns the logs in a private copy of a data directory into snapshots.

use super::{Failure, Snapshot, Source};
use crate::child::{self, ChildProcess};
use crate::directory::entries;
use crate::migration::commit::PROGRAMS;
use crate::{Error, FAST_POLL, IoContext, Result, StopSignal};
use std::path::Path;
use suki_runtime_base::ProcessArgs;
use suki_runtime_base::control::offline::{self, ClosedLog};

/// The file with the standard error of a replay.
const ERRORS: &str = "replay.stderr";

/// Writes a snapshot for each process in `copy`, with the executables of its `source`. Returns them sorted by process.
///
/// The processes replay one after the other, because each needs as much memory as its original.
pub(crate) fn replay_all(copy: &Path, source: &dyn Source, stop: &StopSignal) -> Result<Vec<ClosedLog>> {
    // The copy is gone by the time that an error is read.
    let original = |text: &str| text.replace(&copy.display().to_string(), source.origin().trim_end_matches('/'));
    replay_each(copy, source.executables(), stop).map_err(|error| match error {
        Error::Backup(Failure::Unreadable(why)) => Failure::Unreadable(original(&why)).into(),
        Error::Backup(Failure::Replay { process, log }) => {
            Failure::Replay { process, log: log.iter().map(|line| original(line)).collect() }.into()
        }
        other => other,
    })
}

fn replay_each(copy: &Path, data: &Path, stop: &StopSignal) -> Result<Vec<ClosedLog>> {
    let mut logs = Vec::new();
    for dir in entries(copy)?.iter().filter(|path| path.is_dir()) {
        // A new member has an identity before it has a log.
        if offline::state_files(dir)?.is_empty() {
            continue;
        }
        let log = offline::close_log(dir)?;
        if log.snapshot.exists() {
            Snapshot::open(&log.snapshot)?;
        } else {
            replay(&log, copy, &data.join(PROGRAMS).join(&log.executable), stop)?;
        }
        logs.push(log);
    }
    logs.sort_by(|a, b| a.process.cmp(&b.process));
    Ok(logs)
}

/// Checks that the `executable` can load the snapshot of a closed `log`. There is none to check with right after an upgrade.
pub(super) fn check_loads(log: &ClosedLog, copy: &Path, executable: &Path, stop: &StopSignal) -> Result<()> {
    if !executable.exists() {
        return Ok(());
    }
    let trial = offline::extend_log(log)?;
    replay(&trial, copy, executable, stop).map_err(|error| match error {
        Error::Backup(Failure::Replay { process, log }) => {
            Failure::Unreadable(format!("{process} cannot load its own snapshot: {}", log.join("; "))).into()
        }
        other => other,
    })?;
    let files = [trial.snapshot.with_file_name(ERRORS), trial.snapshot, trial.empty_log];
    files.iter().try_for_each(|path| suki_runtime_base::disk::remove_file(path).context("remove", path))
}

/// Runs the `executable` that has written a closed `log` in the data directory `copy`, until it has written the snapshot.
pub(crate) fn replay(log: &ClosedLog, copy: &Path, executable: &Path, stop: &StopSignal) -> Result<()> {
    let process = log.process.clone();
    if !executable.exists() {
        return Err(Failure::NoExecutable { process, executable: executable.into() }.into());
    }
    let name: Vec<&str> = log.process.split('/').collect();
    let [member, part] = [1, 2].map(|at| name.get(at).and_then(|index| index.parse().ok()).unwrap_or(0));
    let (membership, data) = (copy.into(), Some(copy.into()));
    let args = ProcessArgs { member, part, membership, data, durable: true, ..ProcessArgs::default() };
    let mut command = child::command(executable, Some(name[0]));
    command.args(offline::replay_args(&args));
    let errors = log.snapshot.with_file_name(ERRORS);
    let mut child = ChildProcess::spawn(process.clone(), command, errors).context("start", executable)?;
    let status = loop {
        stop.check()?;
        match child.exit_status() {
            Some(status) => break status,
            None => std::thread::sleep(FAST_POLL),
        }
    };
    if status.success() && log.snapshot.exists() {
        return Ok(());
    }
    let exit = format!("{} {}", executable.display(), child::describe_exit(status));
    Err(Failure::Replay { process, log: [vec![exit], child.log_tail()].concat() }.into())
}
