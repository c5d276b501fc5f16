//! `suki-opt FILE --as-placed`: the predicted performance of a plan as it is written.

use super::Args;
use super::deliver::{self, Made};
use crate::args::{Emit, Product};
use crate::input::read;
use crate::planning::request::{FileRequest, problem};
use crate::problem::Problem;
use crate::ui::{PlacedPage, Ui};
use suki_driver::PlacedProgram;
use suki_driver::costed::Cost;

/// Prices the file and delivers the outputs. Only the summary and the costs exist without a certificate.
pub fn run(args: &Args, emits: &[Emit], ui: &Ui) -> Result<(), Problem> {
    if emits.iter().any(|emit| !matches!(emit.kind, Product::Plan | Product::Cost)) {
        return Err(Problem::could_not_run("--as-placed can only emit `plan` and `cost`")
            .help("the other outputs need a checked plan: remove --as-placed"));
    }
    let source = read::source(args.file())?;
    let program = read::usable(&source, "price", ui)?;
    let file = FileRequest::of(source, &program, &args.search, ui)?;
    let options = file.request.options();
    let placed = PlacedProgram::new(&program, options).map_err(|error| problem(error, &file.source(), options))?;
    emits.iter().try_for_each(|emit| {
        let text = match emit.kind {
            Product::Cost => ui.render(&[Cost::of("program", &placed.source()), Cost::of("plan", &placed.placed())]),
            _ => ui.render(&PlacedPage { name: file.name(), placed: &placed }),
        };
        deliver::deliver(emit, &Made::Text(text), args.file(), ui)
    })
}
