//! `suki-opt backup`: copies the state of a running or stopped service from a consistent cut.

use crate::problem::Problem;
use crate::ui::number::{bytes, count};
use crate::ui::{Paint, Render, Ui};
use serde_json::json;
use std::path::{Path, PathBuf};
use suki_supervisor::backup::{Backup, BackupManifest, DataDirectory};
use suki_supervisor::{StopSignal, stored_plan};

/// Write a consistent, verified backup of the state in DIR, whose service may be running
///
/// The backup has every write that was acknowledged before the command. The service is neither paused nor contacted. `restore` turns
/// the backup into a data directory, and `state` prints its contents.
#[derive(Debug, clap::Args)]
#[group(id = "backup")]
pub struct Args {
    /// The data directory, as passed to `run --data`
    #[arg(value_name = "DIR")]
    data: PathBuf,

    /// Directory for the backup; it must be empty or not exist
    #[arg(value_name = "OUT")]
    out: PathBuf,
}

struct Taken<'a> {
    out: &'a Path,
    manifest: BackupManifest,
}

/// Takes the backup, and prints a summary.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let (stop, without_disk) = (StopSignal::listen()?, locations_without_disk(&args.data)?);
    let live = ui.live();
    live.say("copying and verifying the state");
    let backup = Backup::take(&DataDirectory { path: &args.data, only: None }, &args.out, &without_disk, &stop)?;
    drop(live);
    ui.show(&Taken { out: &args.out, manifest: backup.manifest })
}

/// Returns the locations that the plan in `data` does not make durable.
fn locations_without_disk(data: &Path) -> Result<Vec<String>, Problem> {
    let (plan, _) = suki_ir::parse(&stored_plan(data)?.unwrap_or_default());
    let without_disk = plan.location_ids().filter(|id| !plan.is_durable(*id));
    Ok(without_disk.map(|id| plan.location(id).name.to_string()).collect())
}

impl Taken<'_> {
    fn bytes(&self) -> u64 {
        self.manifest.files.iter().map(|file| file.bytes).sum()
    }
}

impl Render for Taken<'_> {
    fn page(&self, _: Paint) -> String {
        match self.manifest.without_state.as_slice() {
            [] => self.lines(),
            others => format!("{}not durable, and so not in the backup: {}\n", self.lines(), others.join(", ")),
        }
    }

    fn lines(&self) -> String {
        let processes = count(self.manifest.processes.len(), "process", "processes");
        format!("wrote and verified {}: {processes}, {}\n", self.out.display(), bytes(self.bytes() as f64))
    }

    fn json(&self) -> String {
        let BackupManifest { taken_at_ms, processes, without_state, .. } = &self.manifest;
        let object = json!({
            "reason": "backup", "backup": self.out.to_string_lossy(), "taken_at_ms": taken_at_ms, "bytes": self.bytes(),
            "processes": processes, "without_state": without_state,
        });
        format!("{object}\n")
    }
}
