//! `suki-opt migrate`: the state of durable processes for another plan, in another folder.

use super::read::reason;
use super::upgrade::NewProgram;
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::PathBuf;

/// Makes the state in DIR ready for another plan of the program: more or fewer parts, other helpers; DIR stays as it is
///
/// The processes must have stopped: it waits for them. `upgrade` does the same in place. With --live, a running service goes on
/// with the new program, one family of processes at a time where that is possible.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The folder with the states, as given to `run --data`
    #[arg(value_name = "DIR")]
    data: PathBuf,

    /// The program or plan that will go on, an .ir file; or a program in Rust, compiled
    #[arg(long, value_name = "FILE")]
    to: PathBuf,

    /// Where the new states go; a folder that is empty, or not there yet
    #[arg(long, value_name = "DIR2", required_unless_present = "live")]
    out: Option<PathBuf>,

    /// Changes over the service that `run --http` or `run --serve` keeps in DIR, as soon as the new program is built
    #[arg(long, conflicts_with = "out")]
    live: bool,

    /// What takes over.
    #[command(flatten)]
    new: NewProgram,
}

/// Does it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let Some(out) = &args.out else {
        let succession = args.new.change_over(&args.to, &args.data, ui)?;
        ui.show(&succession)?;
        return succession.check();
    };
    let problem = |why: &str| {
        Problem::could_not_run(format!("the new states cannot go to {}: {why}", out.display()))
            .help("name a folder that is empty, or not there yet")
    };
    match std::fs::read_dir(out).map(|mut entries| entries.next().is_some()) {
        Ok(true) => return Err(problem("it has other things in it")),
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => return Err(problem(&reason(&error))),
        Ok(false) | Err(_) => {}
    }
    let succession = args.new.take_over(&args.to, &args.data, out, ui)?;
    ui.show(&succession)?;
    let checked = succession.check();
    if checked.is_err() {
        // What is there is of no use.
        let _ = std::fs::remove_dir_all(out);
    }
    checked
}
