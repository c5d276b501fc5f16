//! `--emit terraform`: the nodes for a plan, in an existing cluster.

use crate::problem::Problem;
use crate::ui::Ui;
use suki_deploy::terraform::{Warning, configuration};
use suki_driver::CheckedPlan;

/// Returns the configuration for the plan of `program`, and prints the warnings.
pub fn file(plan: &CheckedPlan, program: &str, ui: &Ui) -> Result<String, Problem> {
    let (text, warnings) = configuration(program, plan.program(), plan.after(), &plan.options().target)?;
    for warning in warnings {
        let help = match warning {
            Warning::NodeTooSmall { .. } => "lower `#[cpu(..)]`, or request a larger type with `#[machine(..)]`",
            Warning::SeveralRegions { .. } => {
                "`deploy` needs one cluster with nodes in all of them; plain hosts can be anywhere"
            }
        };
        ui.warning(&warning.to_string(), help);
    }
    Ok(text)
}
