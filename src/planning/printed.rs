//! Plans as text. Generated code refers to the lines of a printed plan, so a plan is printed and parsed before it is built.

use crate::build::{cache, generate};
use crate::input::read;
use crate::problem::Problem;
use crate::text::Text;
use crate::ui::Ui;
use suki_driver::CheckedPlan;
use suki_ir::Program;

/// The plan of the program in `source` as if it had been read from a file: generated code names the lines of this text.
///
/// # Errors
/// Fails if rustc infers other types for the plan than for the program.
pub fn as_text(plan: &CheckedPlan, source: Text, verb: &str, ui: &Ui) -> Result<(Program, Text), Problem> {
    let (program, text) = plan_text(plan.program(), source, verb, ui)?;
    generate::confirm_types((plan.source(), &program), &plan.equated(), &text, &cache::root(), ui)?;
    Ok((program, text))
}

/// Prints and parses a plan like [`as_text`], without comparing its types.
pub fn plan_text(plan: &Program, source: Text, verb: &str, ui: &Ui) -> Result<(Program, Text), Problem> {
    let text = read::plan_of(source, plan.to_string());
    Ok((Program { written: plan.written.clone(), ..read::usable(&text, verb, ui)? }, text))
}

/// Reads a plan from `--plan`. It gets the workload of its `source`, so that it cannot weaken its own checks.
pub fn supplied_plan(text: Text, source: &Program, verb: &str, ui: &Ui) -> Result<(Program, Text), Problem> {
    const SAME_PORTS: &str = "a plan needs the inputs and outputs of its source, with the same types";
    let plan = read::usable_plan(&text, verb, ui)?;
    let input = |operator: &suki_ir::Operator| {
        if let suki_ir::Op::Input { port, .. } = &operator.op { Some(port.clone()) } else { None }
    };
    let inputs: Vec<String> = plan.operators.iter().filter_map(input).collect();
    if let Some(port) = source.operators.iter().filter_map(input).find(|port| !inputs.contains(port)) {
        let problem = Problem::failed(format!("cannot {verb} {}: it has no input {port:?}", text.name));
        return Err(problem.help(SAME_PORTS));
    }
    if plan.workload == source.workload {
        return Ok((plan, text));
    }
    let why = format!("cannot {verb} {}: the workload of its source does not fit it", text.name);
    plan_text(&Program { workload: source.workload.clone(), ..plan }, text, verb, ui)
        .map_err(|_| Problem::failed(why).help(SAME_PORTS))
}
