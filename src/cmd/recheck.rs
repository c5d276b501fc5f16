//! `suki-opt recheck`: checks the stored plan of a program in Rust with the current checker.

use crate::input::read;
use crate::planning::recheck::{Unproved, certificate_in, programs, recheck, stamped};
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::Path;

/// Recheck a `.plan` file from standard input, and print it with a new stamp or print a new plan; Rust programs run this
#[derive(Debug, clap::Args)]
#[command(hide = true)]
pub struct Args {
    /// The file name to use in messages
    name: String,
}

/// Prints the plan to store, and warns if it is a new one.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let text = read::text(Path::new("-"))?.text;
    let (source, stored) = programs(&args.name, &text)?;
    let Unproved { why, replacement } = match recheck(&args.name, &source, &stored, certificate_in(&text))? {
        Ok(certificate) => return ui.write(&stamped(&source, &stored, Some(&certificate))),
        Err(unproved) => unproved,
    };
    ui.warning(
        &format!("{} is replaced by a new plan: {why}", args.name),
        "use `cargo run -- plan` to plan with other flags, and `suki-opt explain` to see what prevents partitioning",
    );
    ui.write(&stamped(&source, replacement.program(), Some(replacement.certificate())))
}
