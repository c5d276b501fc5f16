//! `suki-opt man`: the manual page, or one for each verb.

use crate::output::{Contents, Output};
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_supervisor::reason;

/// Print the man page, or write one for each command with --dir
#[derive(Debug, clap::Args)]
pub struct Args {
    /// Directory for the pages: suki-opt.1, suki-opt-check.1 and so on
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// Prints the page of the command line `command`, or writes all pages to a directory.
pub fn run(args: &Args, command: clap::Command, ui: &Ui) -> Result<(), Problem> {
    let unwritten = |place: String| {
        move |error: std::io::Error| Problem::could_not_run(format!("could not write {place}: {}", reason(&error)))
    };
    match &args.dir {
        Some(dir) => {
            std::fs::read_dir(dir).map_err(unwritten(format!("to {}", dir.display())))?;
            let pages = tempfile::tempdir().and_then(|pages| clap_mangen::generate_to(command, &pages).map(|()| pages));
            let pages = pages.map_err(unwritten("to a temporary directory".into()))?;
            Output::RESULTS.write(dir, &Contents::read(pages.path())?, ui)?;
        }
        None => {
            let mut page = Vec::new();
            clap_mangen::Man::new(command).render(&mut page).map_err(unwritten("the page".into()))?;
            ui.product(&String::from_utf8_lossy(&page)).map_err(unwritten("to standard output".into()))?;
        }
    }
    Ok(())
}
