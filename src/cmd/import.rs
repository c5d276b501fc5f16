//! `suki-opt import`: translates Datalog with `suki-datalog`.

use crate::input::read;
use crate::problem::{Line, Problem};
use crate::text::Text;
use crate::ui::Ui;
use std::path::PathBuf;
use suki_datalog::{Fault, normalized, to_job, to_service};

/// Translate Datalog into an .ir program
///
/// Accepts Soufflé syntax. With --batch, the program reads files, computes its relations once and ends. Otherwise it is a
/// service without negation, aggregates and functors: clients send the rows of .input relations, and subscribe to the
/// relation NAME by sending to the input "watch NAME".
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The Datalog program; `-` reads standard input
    #[arg(value_name = "FILE.dl")]
    file: PathBuf,

    /// Read each .input relation from NAME.facts and write each .output relation to NAME.csv; allows negation, aggregates and
    /// arithmetic
    #[arg(long)]
    batch: bool,
}

/// Puts the program on standard output.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let mut source = read::text(&args.file)?;
    source.text = normalized(&source.text);
    let translate = if args.batch { to_job } else { to_service };
    let program = translate(&source.text).map_err(|fault| problem(&source, fault))?;
    let text = format!("//! From {}.\n\n{program}", source.name);
    if let Some(error) = suki_ir::parse(&text).1.iter().find(|found| found.code == suki_ir::Code::Limit) {
        let message = format!("could not import {}: its translation is too large: {}", source.name, error.message);
        return Err(Problem::failed(message).help("split long rules, and move large lists of facts into files"));
    }
    let text = suki_ir::text::format(&text).unwrap_or(text);
    ui.write(&text)
}

fn problem(source: &Text, Fault { line, message }: Fault) -> Problem {
    let at = Line { path: source.name.clone(), text: source.text.clone(), number: line };
    Problem::failed(format!("could not import {}: {message}", source.name)).at(at)
}
