//! Migration of state whose executables cannot write snapshots. A newer build of the same plan replays a copy of the logs instead.

use super::{Migration, MigrationReport, StreamChanges, files, kind, lock};
use crate::Result;
use crate::directory::entry;
use std::path::Path;
use suki_runtime_base::control::{StoredProcess, offline};

impl Migration<'_> {
    /// Returns whether `data` belongs to another plan, and has a stopped process whose executable does not write a snapshot.
    ///
    /// To find out, it runs the processes that have never had one. Any error counts as `false`, because the migration reports it.
    /// If the result is `true`, pass a newer build of that plan to [`install_previous`](crate::RunDirectory::install_previous).
    pub fn lacks_snapshots(&self, data: &Path) -> bool {
        let unsaved = || -> Result<Vec<StoredProcess>> {
            let found = self.inspect(data)?;
            let is_migrated = !found.is_own && found.processes.iter().all(|process| !process.is_running);
            Ok(found.processes.into_iter().filter(|process| is_migrated && has_only_logs(data, process)).collect())
        };
        let suspects = unsaved().unwrap_or_default();
        !suspects.is_empty()
            && self.snapshot_each(&suspects, data, |_, _| {}).is_ok()
            && unsaved().is_ok_and(|remaining| !remaining.is_empty())
    }

    /// Migrates the stopped processes `old` with the executables in `rebuilt`. These must reproduce the checksum of every turn.
    pub(super) fn migrate_rebuilt(
        &self,
        old: &[StoredProcess],
        [data, rebuilt, out]: [&Path; 3],
        changes: &StreamChanges,
    ) -> Result<MigrationReport> {
        let (_locks, copy) = (lock(data, old)?, self.context.dir.path().join("replayed"));
        files::copy(data, &copy, false)?;
        let mut processes = old.to_vec();
        processes.iter_mut().for_each(|process| process.program = Some(rebuilt.join(kind(process))));
        let step = self.context.working("replaying the logs");
        self.snapshot_each(&processes, &copy, |_, _| {})?;
        drop(step);
        let report = self.migrate_stopped(self.inspect(&copy)?, &copy, out, changes)?;
        let _ = std::fs::remove_dir_all(copy);
        Ok(MigrationReport { _locks, ..report })
    }
}

/// Returns whether a process has never written a snapshot.
fn has_only_logs(data: &Path, process: &StoredProcess) -> bool {
    let files = offline::state_files(&entry(data, &process.name)).unwrap_or_default();
    files.first().is_some_and(|first| first.extension().is_some_and(|number| number == "0"))
}
