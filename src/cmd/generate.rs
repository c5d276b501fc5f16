//! `suki-opt generate`: writes the workspace of the plan that `suki-opt plan` shows.

use super::plan;
use crate::args::{Form, Search};
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_supervisor::run::Which;

/// Generate the Rust workspace of the plan that `suki-opt plan` shows, and print its summary
///
/// The README.md of the workspace explains how to build it and start each process.
#[derive(Debug, clap::Args)]
#[group(id = "generate")]
pub struct Args {
    /// The program (.ir or JSON); `-` reads standard input
    #[arg(value_name = "FILE")]
    file: PathBuf,

    /// A new or empty directory, or a workspace that was generated before
    #[arg(value_name = "DIR")]
    directory: PathBuf,

    /// Kind of workspace [default: programs]
    #[arg(long = "as", value_name = "WHAT")]
    form: Option<Form>,

    /// Whether to generate the plan, or the program as written, which is the baseline for a comparison
    #[arg(long, value_name = "WHICH", default_value = "optimised")]
    plan: Which,

    /// The planning flags.
    #[command(flatten)]
    search: Search,
}

/// Plans the program, writes the workspace, and prints the summary.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let planning = plan::Args::for_workspace(&args.file, &args.directory, args.form, args.search.clone());
    match args.plan {
        Which::Optimised => plan::run(&planning, ui)?,
        Which::Source => plan::generate_as_written(&planning, ui)?,
    }
    ui.say(&format!("wrote the workspace; {} explains how to run it", args.directory.join("README.md").display()));
    Ok(())
}
