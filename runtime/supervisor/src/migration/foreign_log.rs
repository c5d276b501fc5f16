//! Prepares the folder of one lazy process for another executable, where no supervisor has stopped its fault domain as a whole.

use super::query;
use crate::directory::entry;
use crate::{Result, StopSignal, backup};
use std::path::Path;
use suki_runtime_base::control::{Inspection, Origin, offline};

/// Turns the log of a stopped `process` into a snapshot, if another program than `executable` has written it.
///
/// Only its writer replays a lazy log, and a process leaves no snapshot if it crashes or loses a helper while it is stopping.
pub fn snapshot_foreign_log(data: &Path, process: &str, executable: &Path, stop: &StopSignal) -> Result<()> {
    let dir = entry(data, process);
    if offline::state_files(&dir)?.is_empty() {
        return Ok(());
    }
    let origin = Origin { folder: data.into(), domain: vec![process.into()], ..Origin::default() };
    let found: Inspection = query(executable, process.split('/').next().unwrap_or_default(), &origin.inspect_args())?;
    let unsettled = found.processes.iter().find(|it| found.has_other_writer && !it.is_settled && !it.is_running);
    let Some(writer) = unsettled.and_then(|it| it.program.as_ref()) else { return Ok(()) };
    let log = offline::close_log(&dir)?;
    if log.snapshot.exists() { Ok(()) } else { backup::replay(&log, data, writer, stop) }
}
