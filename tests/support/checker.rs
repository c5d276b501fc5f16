//! Runs the optimizer and the checker separately, for the tests of the planning crates.
#![allow(dead_code, reason = "each test executable uses a part")]

use suki_cost_model::{Profile, Target};
use suki_ir::Program;
use suki_optimizer::{Failure, Goal, Inputs, Outcome};
use suki_rewrites::{Certificate, Layouts};
use suki_verification::{Checked, Permissions, Refusal};

/// Returns the first candidate of the optimizer, without checking it.
///
/// # Errors
/// Fails if there is no plan, or if that candidate is no valid program.
pub fn optimize(program: &Program, profile: &Profile, target: &Target, goal: &Goal) -> Result<Outcome, Failure> {
    let (outcome, refused) = suki_optimizer::optimize(Inputs::new(program, profile, target, goal), &mut |_| Ok(()))?;
    match refused.into_iter().next() {
        Some(refused) => Err(Failure::Plan(format!("{}\n{}", refused.reasons.join("; "), refused.plan))),
        None => Ok(outcome),
    }
}

/// Returns the layouts of state with which the back ends would run `plan`. A plan with errors has none.
pub fn layouts(plan: &Program) -> Layouts {
    let (streams, diagnostics) = suki_ir::infer(plan);
    let has_errors = diagnostics.iter().any(suki_ir::Diagnostic::is_error);
    if has_errors { Layouts::new() } else { suki_rewrites::layouts(plan, &streams) }
}

/// Checks a certificate as the driver does, with the [`layouts`] of `plan` and without further permissions.
///
/// # Errors
/// Returns the checker's objections.
pub fn check(source: &Program, plan: &Program, certificate: &Certificate) -> Result<Checked, Vec<Refusal>> {
    suki_verification::check(source, plan, certificate, &layouts(plan), &Permissions::default())
}
