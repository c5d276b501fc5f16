//! `suki-opt library`: the protocols that programs use by `use std::NAME;`.

use crate::input::examples;
use crate::problem::Problem;
use crate::text::did_you_mean;
use crate::ui::Ui;
use suki_ir::{LIBRARY, LibraryModule};

/// List the protocols of the standard library, or print one
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The protocol to print, as in `use std::NAME;` [default: list all]
    #[arg(value_name = "NAME")]
    name: Option<String>,
}

/// Puts the list, or the text of one module, on standard output.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let Some(name) = &args.name else {
        let width = LIBRARY.iter().map(|module| module.name.len()).max().unwrap_or(0);
        let lines = LIBRARY.iter().map(|module| format!("{:width$}  {}\n", module.name, module.summary()));
        return ui.write(&lines.collect::<String>());
    };
    match LibraryModule::find(name.trim_start_matches("std::")) {
        Some(module) => ui.write(module.text),
        None => {
            let names: Vec<&str> = LIBRARY.iter().map(|module| module.name).collect();
            let problem = Problem::could_not_run(format!("the library has no `{name}`"));
            Err(problem.help(examples::hint(name).unwrap_or_else(|| did_you_mean(name, "the library has", &names))))
        }
    }
}
