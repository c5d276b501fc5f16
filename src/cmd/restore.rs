//! `suki-opt restore`: turns a backup into the data directory of a new service.

use crate::problem::Problem;
use crate::service::advice;
use crate::service::backup::warn_of_restore;
use crate::service::migration::NewProgram;
use crate::ui::number::count;
use crate::ui::{Render, Ui};
use serde_json::json;
use std::path::{Path, PathBuf};
use suki_supervisor::StopSignal;
use suki_supervisor::backup::{Backup, Restoration};
use suki_supervisor::migration::commit;

/// Restore a backup into an empty data directory, optionally for another version or plan
///
/// The result is a new service, whose processes refuse those of the original. Start it with `run --data DIR`. With --to, the state
/// is also migrated as by `upgrade`, and nothing is restored if it is incompatible.
#[derive(Debug, clap::Args)]
#[group(id = "restore")]
pub struct Args {
    /// The directory that `backup` has written
    #[arg(value_name = "BACKUP")]
    backup: PathBuf,

    /// The new data directory; it must be empty or not exist
    #[arg(long, value_name = "DIR")]
    data: PathBuf,

    /// Migrate the state to this program or plan (.ir), or to the executable of a Rust program
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,

    /// The new program.
    #[command(flatten)]
    new: NewProgram,
}

struct Restored<'a> {
    data: &'a Path,
    backup: Backup,
}

/// Checks the backup, restores it, and migrates the result if asked.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    if args.to.is_none() && args.new.has_flags() {
        return Err(Problem::could_not_run("the flags for a new plan or version require --to")
            .help("add `--to FILE` with the program to migrate to"));
    }
    advice::record_paths(Some(&args.data), args.to.as_deref());
    let stop = StopSignal::listen()?;
    let live = ui.live();
    live.say("checking and copying the backup");
    let backup = Backup::open(&args.backup)?;
    let restoration = Restoration::prepare(&backup, &args.data, &stop)?;
    drop(live);
    if let Some(file) = &args.to
        && !migrate(&args.new, file, restoration.path(), ui)?
    {
        restoration.check_loads(&backup, &stop)?;
    }
    stop.check()?;
    restoration.finish()?;
    warn_of_restore(&backup, ui);
    ui.show(&Restored { data: &args.data, backup })
}

/// Returns false if the state belongs to the program already, which then has not loaded it.
fn migrate(new: &NewProgram, file: &Path, data: &Path, ui: &Ui) -> Result<bool, Problem> {
    let (report, stored) = new.migrate(file, data, &commit::staging(data), ui)?;
    ui.show(&report)?;
    report.check()?;
    match stored {
        _ if !report.is_own => commit::commit(data)?,
        Some(stored) => suki_supervisor::store_plan(data, &stored)?,
        None => {}
    }
    Ok(!report.is_own)
}

impl Render for Restored<'_> {
    fn lines(&self) -> String {
        let processes = count(self.backup.manifest.processes.len(), "process", "processes");
        format!("restored the state of {processes} to {}\n", self.data.display())
    }

    fn json(&self) -> String {
        let taken_at_ms = self.backup.manifest.taken_at_ms;
        format!("{}\n", json!({ "reason": "restore", "data": self.data.to_string_lossy(), "taken_at_ms": taken_at_ms }))
    }
}
