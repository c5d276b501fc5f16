//! `suki-opt check`: what is wrong with programs, and nothing else.

mod laws;

use crate::input::read;
use crate::problem::Problem;
use crate::text::counted;
use crate::ui::Ui;
use std::path::PathBuf;

/// Report errors and warnings in programs; print nothing if there are none
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The programs (.ir or JSON); `-` reads standard input
    #[arg(value_name = "FILE", required = true)]
    files: Vec<PathBuf>,

    /// Also compile the programs' own lattices, and test that their `merge` obeys the lattice laws
    #[arg(long)]
    laws: bool,
}

/// Checks every file, then says how many have errors.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let sources = args.files.iter().map(|file| read::source(file)).collect::<Result<Vec<_>, Problem>>()?;
    let (mut errors, mut wrong, mut sound) = (0, Vec::new(), Vec::new());
    for source in &sources {
        let reading = read::program(source);
        ui.diagnostics(&reading.sources, &reading.diagnostics);
        let of_file = reading.diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).count();
        errors += of_file;
        if of_file > 0 {
            wrong.push(source.name.as_str());
        } else {
            sound.push(reading);
        }
    }
    match (errors, wrong.as_slice()) {
        (0, _) if args.laws => sound.iter().try_for_each(laws::check),
        (0, _) => Ok(()),
        (_, [file]) => Err(Problem::failed(format!("{file} has {}", counted(errors, "error")))),
        (_, files) => {
            Err(Problem::failed(format!("{} in {} of {} files", counted(errors, "error"), files.len(), sources.len())))
        }
    }
}
