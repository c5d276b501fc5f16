//! `suki-opt migrate`: migrates the state of durable processes into another directory, or in a running service.

use crate::problem::Problem;
use crate::service::advice;
use crate::service::migration::NewProgram;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_runtime_base::{data_directory, disk};
use suki_supervisor::reason;

/// Migrate the state in DIR to another plan or version, either into a new directory or in a running service
///
/// With --out, the command waits for the processes to stop, writes the migrated state to DIR2, and leaves the state in DIR
/// unchanged. Use `upgrade` to migrate a stopped service in place.
///
/// With --live, the running service switches to the new program, and the state in DIR is migrated in place. Where possible,
/// fault domains switch one at a time.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The data directory, as passed to `run --data`
    #[arg(value_name = "DIR")]
    data: PathBuf,

    /// The new program or plan (.ir), or the executable of a Rust program
    #[arg(long, value_name = "FILE")]
    to: PathBuf,

    /// Directory for the migrated state; it must be empty or not exist
    #[arg(long, value_name = "DIR2", required_unless_present = "live")]
    out: Option<PathBuf>,

    /// Switch the service that `run --http` or `run --serve` is running on DIR to the new program; this modifies DIR
    #[arg(long, conflicts_with = "out")]
    live: bool,

    /// The new program.
    #[command(flatten)]
    new: NewProgram,
}

/// Migrates, and prints the effect on each stream.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    advice::record_paths(Some(&args.data), Some(&args.to));
    let Some(out) = &args.out else {
        let report = args.new.switch_live(&args.to, &args.data, ui)?;
        ui.show(&report)?;
        report.check()?;
        ui.say(&format!("success: the service on {} now runs the new version", args.data.display()));
        return Ok(());
    };
    let problem = |why: &str| {
        Problem::could_not_run(format!("cannot write the migrated state to {}: {why}", out.display()))
            .help("--out must be an empty or a new directory")
    };
    match disk::list(out).map(|entries| !entries.iter().all(|entry| data_directory::private::is_incidental(entry))) {
        Ok(true) => return Err(problem("it is not empty")),
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(problem(&reason(&error))),
        Ok(false) | Err(_) => {}
    }
    let (report, _) = args.new.migrate(&args.to, &args.data, out, ui)?;
    ui.show(&report)?;
    let mut checked = report.check();
    if !report.is_own {
        checked = checked.and_then(|()| suki_supervisor::backup::copy_service_id(&args.data, out));
    }
    if checked.is_err() {
        // The output is incomplete.
        let _ = std::fs::remove_dir_all(out);
    }
    checked?;
    if !report.is_own {
        data_directory::protect(out);
        ui.say(&format!("success: the migrated state is in {}", out.display()));
    }
    Ok(())
}
