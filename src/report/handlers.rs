//! The cases and fields that keep a handler from being split.

use super::words::in_a_row;
use std::collections::BTreeSet;
use suki_driver::reliance::Reliance;
use suki_driver::{CheckedPlan, CostedProgram};
use suki_ir::handler_part::SplitRule;
use suki_ir::reach::reached;
use suki_ir::{OperatorId, Program};
use suki_optimizer::handlers::CaseRates;
use suki_rewrites::analyses::handlers::{StreamObstacle, check_streams, movable};
use suki_rewrites::analyses::lineage::Memo;

/// The number of names that one list shows.
const NAMED_MAX: usize = 4;
const SEQUENTIAL: &str = "this handler is sequential, and must see every event; if keys are independent, use `#[shards]`, and if \
                          clients rely on one order, count the votes with `quorum`; the manual's page \"Shards\" shows both";

/// Returns why the busiest case of the handler `scan` stays with the others, and what the author can do.
pub fn obstacle(plan: &CheckedPlan, scan: OperatorId) -> Option<(String, String)> {
    let (program, source, memo) = (plan.source(), CostedProgram::source(plan), Memo::of(plan.source()));
    let handler = memo.subset().handler(program, &source.streams, scan)?;
    let (rates, all) =
        (CaseRates::of(program, &source.streams, &plan.options().profile, &handler)?, handler.possible_cases());
    let rate = |case: usize| rates.sum(|other| other == case);
    let busiest =
        all.iter().copied().max_by(|one, other| rate(*one).total_cmp(&rate(*other))).filter(|it| rate(*it) > 0.0)?;
    let case = &handler.cases[busiest];
    let name = |case: &usize| handler.cases[*case].name.rsplit('/').next().unwrap_or_default();
    let fields = |set: &BTreeSet<usize>| listed(set.iter().map(|field| handler.field_name(*field)));
    let load = format!("`{}` is {:.0} % of its events", name(&busiest), 100.0 * rate(busiest) / rates.sum(|_| true));
    let can_move = |rule: &SplitRule| movable(&handler, *rule, busiest).is_some_and(|moved| moved.len() == 1);
    if let Err(obstacle) = check_streams(program, &source.streams, scan)
        && SplitRule::ALL.iter().any(can_move)
    {
        let (cause, fix) = match obstacle {
            StreamObstacle::Results if Reliance::of(program, &source.streams).order_of(scan).is_some() => (
                "a later operator relies on the order of the results",
                "their receivers would have to tolerate any order",
            ),
            StreamObstacle::Results => (
                "the order of the results may be observed",
                "add `.unordered()` after the `scan` if that order does not matter",
            ),
            StreamObstacle::Events => (
                "the events have an order, or arrive together",
                "add `.unordered()` to each stream of events if neither matters",
            ),
            StreamObstacle::Location => ("its location allows no split", SEQUENTIAL),
        };
        return Some((format!("{load} and could have a `scan` of its own, but {cause}"), fix.into()));
    }
    let ties =
        |other: &usize| &(&handler.cases[*other].uses & &case.changes) | &(&handler.cases[*other].changes & &case.uses);
    let tied = Vec::from_iter(all.into_iter().filter(|other| *other != busiest && !ties(other).is_empty()));
    let shared = Some(BTreeSet::from_iter(tied.iter().flat_map(ties))).filter(|shared| !shared.is_empty())?;
    let cause = format!("{load}, and shares {} with {}", fields(&shared), listed(tied.iter().map(name)));
    Some((cause, SEQUENTIAL.into()))
}

/// Returns whether the results of an operator lead to its own input, as in a protocol.
pub fn is_on_cycle(program: &Program, id: OperatorId) -> bool {
    let inputs = |id| program.operator(id).inputs.iter().copied();
    reached(inputs(id), inputs).contains(&id)
}

fn listed<'a>(names: impl Iterator<Item = &'a str>) -> String {
    let mut names = Vec::from_iter(names.map(|name| format!("`{name}`")));
    if names.len() > NAMED_MAX + 1 {
        let others = names.drain(NAMED_MAX..).count();
        names.push(format!("{others} more"));
    }
    in_a_row(&names)
}
