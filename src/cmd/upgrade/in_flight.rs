//! An upgrade without draining, for a state whose own programs crash on a message in flight.
//!
//! Each old process makes a snapshot without its peers, so the message does not reach it. The new processes then load copies of these
//! snapshots, with the messages still in them, as in a rolling upgrade. That requires the same processes and messages.

use super::settle::settle_apart;
use super::states::{Old, Successor};
use crate::cmd::deploy::states::copy;
use crate::cmd::read::reason;
use crate::problem::Problem;
use std::collections::BTreeSet;
use std::path::Path;

/// How to continue if this way is closed, too.
pub const HELP: &str = "upgrade first to a version that only fixes the panic, with the same plan and messages; or drop the \
                        message with `suki-opt quarantine list DIR` and `suki-opt quarantine skip DIR ID`";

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
            // A timer may crash one of them. The new program then replays its log, and refuses if it sends something else.
            old.chunks(1).for_each(|one| drop(snapshot(one, data)));
        }
        if self.has_other_messages(data)? {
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
