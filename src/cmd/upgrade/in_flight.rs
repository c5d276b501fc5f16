//! A migration without draining, for a state whose own executables are missing or crash on a message in flight.
//!
//! Each old process that can run makes a snapshot without its peers, so that no message reaches it. The new processes then load a
//! copy of the folder, with the messages still in it, as in a rolling upgrade. They replay the remaining log tails, and refuse if
//! their output differs from the recorded checksums. That requires the same processes and messages.

use super::inspect::Old;
use super::settle::settle_apart;
use super::states::Successor;
use crate::cmd::deploy::states::copy;
use crate::cmd::read::reason;
use crate::problem::Problem;
use std::collections::BTreeSet;
use std::path::Path;

/// A failure to drain the old processes.
pub(super) struct Undrained {
    /// The error to report if the state cannot be migrated without draining either.
    pub problem: Problem,
    /// The reason to report if it can, as a clause.
    pub cause: &'static str,
}

impl Undrained {
    pub fn crashing(crash: Problem) -> Self {
        let help = "upgrade first to a version that only fixes the panic, with the same plan and messages (after an \
                    update of suki-opt, fix a copy of DIR/plan.ir and run it with `--plan source`); or drop the message with `suki-opt quarantine list DIR` and `suki-opt quarantine skip DIR ID`";
        Undrained { problem: crash.help(help), cause: "one of them crashes the old version" }
    }

    pub fn without_executable(data: &Path, process: &str) -> Self {
        let data = data.display();
        let message = format!(
            "cannot upgrade {data}: it has unfinished work that only the version which wrote it can complete, and the \
             executable of {process} is not in {data}/programs"
        );
        let help = format!(
            "no data is lost. Restore {data}/programs from a backup; or start the previous version of the program, built with the \
             previous suki-opt, stop it with SIGTERM, and try again"
        );
        Undrained { problem: Problem::could_not_run(message).help(help), cause: "the old executables are missing" }
    }
}

impl From<Problem> for Undrained {
    fn from(problem: Problem) -> Self {
        Undrained { problem, cause: "the old version could not drain them" }
    }
}

impl Successor<'_> {
    /// Makes the states of the new processes in `out` from those of the `old` ones in `data`.
    ///
    /// # Errors
    /// The new program has other processes, messages or streams.
    pub(super) fn keep_in_flight(&self, old: &[Old], data: &Path, out: &Path) -> Result<(), Problem> {
        let names: BTreeSet<String> = self.manifest.instances().map(|instance| instance.name()).collect();
        if names != old.iter().map(|old| old.name.clone()).collect() {
            return Err(Problem::could_not_run("the new plan has other processes"));
        }
        let snapshot = |some: &[Old], data: &Path| settle_apart(some, data, self.folder, self.asked, |_, _| Ok(()));
        if snapshot(old, data).is_err() {
            // An executable may be missing, or a timer may crash it. The new program then replays that log.
            old.chunks(1).for_each(|one| drop(snapshot(one, data)));
        }
        if self.inspect(data)?.has_other_messages {
            return Err(Problem::could_not_run("the new program has other messages"));
        }
        // An earlier attempt may have been interrupted.
        let _ = std::fs::remove_dir_all(out);
        copy(data, out, false).map_err(|error| {
            Problem::could_not_run(format!("could not copy the state to {}: {}", out.display(), reason(&error)))
        })?;
        let new: Vec<Old> = old.iter().map(|old| old.run_by(self.folder.program(old.kind()))).collect();
        snapshot(&new, out).inspect_err(|_| drop(std::fs::remove_dir_all(out)))
    }
}
