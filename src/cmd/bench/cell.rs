//! The plans that are measured, each beside the source.

use super::Args;
use crate::args::When;
use crate::cmd::request::FileRequest;
use crate::problem::Problem;
use suki_cost_model::{Estimate, Isolation, RoleUsage, usage};
use suki_supervisor::StopSignal;

/// One plan.
pub struct Cell {
    /// Machines that it may use.
    pub budget: u32,
    /// When processes write.
    pub flush: When,
    /// The plan as a program.
    pub plan: String,
    /// The share of a core that predictions are for.
    pub share: f64,
    /// Whether each process has a share of its own on its target: fault domains are machines.
    pub divides: bool,
    /// What the source is predicted to do.
    pub source: Estimate,
    /// What the plan is predicted to do.
    pub optimised: Estimate,
    /// The predicted costs of each role of the source.
    pub source_usage: Vec<RoleUsage>,
    /// The predicted costs of each role of the plan.
    pub optimised_usage: Vec<RoleUsage>,
}

/// The plan for each budget and each way to write.
pub fn cells(args: &Args, file: &mut FileRequest, asked: &StopSignal) -> Result<Vec<Cell>, Problem> {
    let budgets: Vec<Option<u32>> =
        if args.budget.is_empty() { vec![None] } else { args.budget.iter().copied().map(Some).collect() };
    let share = args.share.filter(|share| *share > 0.0);
    let mut cells = Vec::new();
    for flush in &args.flush {
        for budget in &budgets {
            file.request.change(|options| {
                options.goal.machines_max = budget.or(options.goal.machines_max);
                options.goal.flush = (*flush).into();
                options.target.machine.share = share.unwrap_or(options.target.machine.share);
            });
            let plan = asked.interruptible(|| file.plan())?;
            let target = &plan.options().target;
            let usage_of = |program, estimate| {
                usage(program, &suki_ir::infer(program).0, &plan.options().profile, target, (*flush).into(), estimate)
            };
            cells.push(Cell {
                budget: plan.outcome().machines_max,
                flush: *flush,
                share: target.machine.share,
                divides: target.isolation == Isolation::Machine,
                plan: plan.program().to_string(),
                source: plan.before().clone(),
                optimised: plan.after().clone(),
                source_usage: usage_of(plan.source(), plan.before()),
                optimised_usage: usage_of(plan.program(), plan.after()),
            });
        }
    }
    Ok(cells)
}
