//! `suki-opt diff`: what differs between two programs or plans.

use crate::input::read;
use crate::problem::Problem;
use crate::text::counted;
use crate::ui::{Ui, placed};
use page::Differences;
mod page;

use std::path::PathBuf;
use suki_driver::{Options, PlacedProgram};
use suki_ir::compare::{Difference, compare};
use suki_ir::infer;

/// Compare two programs or plans: locations, operators, placement, facts, items and workload
///
/// Stream names, comments, formatting and the order of statements are ignored. The last line predicts the performance of both, as
/// `--as-placed` does by default.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The first program (.ir or JSON); `-` reads standard input
    #[arg(value_name = "A")]
    before: PathBuf,

    /// The second program
    #[arg(value_name = "B")]
    after: PathBuf,

    /// Exit with 1 if the programs differ
    #[arg(long)]
    exit_code: bool,
}

/// Compares both and puts the differences on standard output.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let [before, after] = [&args.before, &args.after].map(|path| {
        let source = read::source(path)?;
        let program = read::usable(&source, "compare", ui)?;
        Ok::<_, Problem>((source.name, infer(&program).0, program))
    });
    let ((name, streams, program), (other_name, other_streams, other)) = (before?, after?);
    let found: Vec<Difference> = compare((&program, &streams), (&other, &other_streams));
    let options = Options::default();
    let [one, another] = [&program, &other].map(|program| PlacedProgram::new(program, &options).ok());
    let predicted = one.zip(another).map(|(one, another)| {
        let change = placed::change(one.placed().estimate, another.placed().estimate);
        format!("predicted on {}: {change}", options.target.name)
    });
    ui.show(&Differences { before: &name, after: &other_name, found: &found, predicted })?;
    if args.exit_code && !found.is_empty() {
        let places = counted(found.len(), "place");
        return Err(Problem::failed(format!("{name} and {other_name} differ in {places}")));
    }
    Ok(())
}
