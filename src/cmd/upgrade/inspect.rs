//! Inspection of a data folder by the new executables, and the decision whether it needs a migration.

use super::states::{Successor, answer, family_flags};
use crate::cmd::compiled;
use crate::problem::Problem;
use serde::Deserialize;
use std::path::{Path, PathBuf};
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The answer to `--inspect`. Programs in Rust that were built with an earlier release omit the fields that have defaults.
#[derive(Debug, Deserialize)]
pub(super) struct Inspected {
    pub processes: Vec<Old>,
    /// Whether the same plan wrote the folder, with the same shape and partition hash.
    pub is_own: bool,
    /// The log tails and the messages in flight, in words.
    pub restless: Vec<String>,
    pub refused: Vec<String>,
    /// Whether the messages in flight may have other types or keys than those of the new program.
    #[serde(default)]
    pub has_other_messages: bool,
    /// Whether another executable than the inspecting one wrote any of the states.
    #[serde(default)]
    has_other_writer: bool,
    #[serde(default)]
    needs_full_stop: bool,
}

/// A process that has a state.
#[derive(Clone, Debug, Deserialize)]
pub struct Old {
    pub name: String,
    /// The executable that can replay its log.
    pub program: Option<PathBuf>,
    is_running: bool,
}

impl Old {
    /// Returns this process with another executable.
    pub fn run_by(&self, program: PathBuf) -> Old {
        Old { program: Some(program), ..self.clone() }
    }

    /// Returns its name without member and partition.
    pub fn kind(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }
}

impl Successor<'_> {
    /// Whether `data` has a state that needs a migration. An unreadable one does not: its process reports the cause when it starts.
    pub fn is_needed(&self, data: &Path) -> bool {
        self.inspect(data)
            .is_ok_and(|found| !found.processes.is_empty() && self.must_migrate(data, &found).unwrap_or(false))
    }

    /// Whether the new processes cannot run beside those that write to `data`, because of a difference that no manifest shows.
    pub fn needs_full_stop(&self, data: &Path) -> bool {
        // A running process may remove a file meanwhile. If the answer is lost, the new processes refuse the state themselves.
        self.inspect(data).is_ok_and(|found| found.needs_full_stop)
    }

    /// Decides whether the state in `data` needs a migration.
    ///
    /// Any executable of the same plan can load a snapshot. Log tails and messages in flight are bytes that only their writer is
    /// certain to interpret correctly, so they need a migration if the executable differs.
    pub(super) fn must_migrate(&self, data: &Path, found: &Inspected) -> Result<bool, Problem> {
        if !found.is_own || found.restless.is_empty() {
            return Ok(!found.is_own);
        }
        for kind in &self.manifest.processes {
            let of_kind = found.processes.iter().filter(|old| old.kind() == kind.name);
            let names: Vec<String> = of_kind.map(|old| old.name.clone()).collect();
            if !names.is_empty() && self.inspect_as(&kind.name, data, &names)?.has_other_writer {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Inspects `data` as soon as no process uses it any more.
    pub(super) fn at_rest(&self, data: &Path) -> Result<Inspected, Problem> {
        let live = self.ui.live();
        let mut has_said = live.is_seen();
        loop {
            let found = self.inspect(data)?;
            let Some(running) = found.processes.iter().find(|process| process.is_running) else { return Ok(found) };
            let words = format!("waiting until {} has stopped", running.name);
            live.say(&words);
            if !std::mem::replace(&mut has_said, true) {
                self.ui.say(&format!("{words}\n"));
            }
            if let Some(word) = self.asked.to_stop() {
                return Err(Problem::could_not_run(word).help(format!("{} still runs: stop it first", running.name)));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    pub(super) fn inspect(&self, data: &Path) -> Result<Inspected, Problem> {
        self.inspect_some(data, &[])
    }

    /// Inspects the processes with these `names`, or all if there are none.
    pub(super) fn inspect_some(&self, data: &Path, names: &[String]) -> Result<Inspected, Problem> {
        self.inspect_as(self.manifest.processes.first().map_or("", |process| &process.name), data, names)
    }

    fn inspect_as(&self, kind: &str, data: &Path, names: &[String]) -> Result<Inspected, Problem> {
        let mut command = compiled::process(&self.folder.program(kind), kind);
        command.arg("--inspect").arg(data).args(family_flags(names));
        answer(command)
    }
}
