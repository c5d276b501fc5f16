//! `suki-opt upgrade`: migrates the state of durable processes to another version or plan, in place.

use crate::problem::Problem;
use crate::service::advice;
use crate::service::migration::NewProgram;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_runtime_base::data_directory::RETIRED;
use suki_supervisor::migration::{commit, upgrade};

/// Migrate the state in DIR, in place, to another version or plan of the program
///
/// The command waits for the processes to stop, and reports the effect on each stream before it changes anything. The previous
/// state is saved in DIR/before, from which --back restores it.
///
/// If `run` has used DIR, the plan is chosen as `run` would, and DIR keeps it. For other directories, or with --plan or a planning
/// flag, it finds the plan of `generate`, for processes that you start yourself.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The data directory, as passed to `run --data`
    #[arg(value_name = "DIR")]
    data: PathBuf,

    /// The new program or plan (.ir), or the executable of a Rust program
    #[arg(value_name = "FILE", required_unless_present = "back")]
    file: Option<PathBuf>,

    /// The new program.
    #[command(flatten)]
    new: NewProgram,

    /// Report the effect on each stream without migrating
    #[arg(long)]
    dry_run: bool,

    /// Roll back to the state before the last upgrade; the current state is saved in its place
    #[arg(long, conflicts_with_all = ["file", "dry_run", "drop", "rename"])]
    back: bool,
}

/// Migrates and commits, or rolls back.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    advice::record_paths(Some(&args.data), args.file.as_deref());
    let data = &args.data;
    let Some(file) = &args.file else {
        commit::recover(data)?;
        commit::roll_back(data)?;
        ui.say(&format!(
            "rolled back {} to the state before the last upgrade; later writes are set aside, and --back again restores them\n\
             the next migration moves them to {}",
            data.display(),
            data.join(RETIRED).display()
        ));
        return Ok(());
    };
    let (report, stored) = args.new.migrate(file, data, &commit::staging(data), ui)?;
    ui.show(&report)?;
    if args.dry_run { commit::discard(data) } else { upgrade::finish(data, &report, stored.as_deref()) }?;
    report.check()?;
    if !report.is_own {
        ui.say(&match args.dry_run {
            true => format!("dry run: the state in {} is compatible, and has not changed", data.display()),
            false => format!("success: the state in {} now belongs to the new version", data.display()),
        });
    }
    Ok(())
}
