//! Restores the textual order of the stateless branches of each fork behind a recovered log, in which a process serves them.

use super::reordered;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::delivery::fixes_order;
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, Operator, OperatorId, Program};

/// The most operators that are visited on the routes from one stream. The checker refuses a plan whose order is then wrong.
const STEPS_MAX: usize = 10_000;

/// Returns the canonical `plan`, reordered if the results of one logged element would arrive in another order than in `source`.
pub(super) fn in_source_order(
    mut plan: Program,
    source: &Program,
    origin: impl Fn(&Operator) -> Option<OperatorId>,
) -> Program {
    let branches = ordered_branches(&plan, source, &origin);
    if branches.iter().all(|[first, second]| first < second) {
        return plan;
    }
    let Some(order) = sorted(&plan, &branches) else { return plan };
    for id in branches.into_iter().flatten() {
        // A named operator has its own statement, and statements keep their order.
        if plan.operator(id).name.is_none() {
            let mut names = (1..).map(|number: u32| format!("{}_{number}", plan.operator(id).op.name()));
            let name = names.find(|name| plan.operators.iter().all(|it| it.name.as_ref() != Some(name)));
            plan.operators[id.index()].name = name;
        }
    }
    reordered(plan, &order)
}

/// Lists pairs of readers of one stream of `plan`, of which `source` serves the first one earlier.
fn ordered_branches(
    plan: &Program,
    source: &Program,
    origin: &dyn Fn(&Operator) -> Option<OperatorId>,
) -> BTreeSet<[OperatorId; 2]> {
    let logs = BTreeSet::from_iter(plan.operators.iter().filter_map(|it| Some(it.op.recovers()?.0)));
    let is_start = |op: &Op| op.recovers().is_some() || matches!(op, Op::PersistTo { log } if logs.contains(&**log));
    let mut branches = BTreeSet::new();
    for start in plan.operator_ids().filter(|id| is_start(&plan.operator(*id).op)) {
        let Some(written_start) = origin(plan.operator(start)) else { continue };
        let written = routes(source, written_start);
        for (end, mut planned) in routes(plan, start) {
            let Some(written) = origin(plan.operator(end)).and_then(|end| written.get(&end)) else { continue };
            // A plan may have moved further stages out of a tick, so the longest route that it continues counts.
            let rank = |route: &Vec<OperatorId>| {
                let continued =
                    (0..written.len()).filter(|at| stages(plan, route).starts_with(&stages(source, &written[*at])));
                continued.max_by_key(|at| stages(source, &written[*at]).len())
            };
            planned.sort_by_cached_key(rank);
            let fork =
                |pair: &[Vec<OperatorId>]| pair[0].iter().zip(&pair[1]).map(|(a, b)| [*a, *b]).find(|[a, b]| a != b);
            branches.extend(planned.windows(2).filter_map(fork));
        }
    }
    branches
}

/// Lists the stateless routes from `start` to each `arrival_order`, sink and entry of a tick, in the order in which an element takes them.
fn routes(program: &Program, start: OperatorId) -> BTreeMap<OperatorId, Vec<Vec<OperatorId>>> {
    let (readers, op) = (program.consumers(), |id: OperatorId| &program.operator(id).op);
    let is_entry = |id: OperatorId| matches!(op(id), Op::Batch(_) | Op::Snapshot(_));
    let is_end = |id: &OperatorId| is_entry(*id) || fixes_order(op(*id));
    let passes = |id| op(id).kind() == Kind::Stateless || matches!(op(id), Op::Inspect(_) | Op::ArrivalOrder);
    let inputs = |id| program.operator(id).inputs.iter().copied().filter(|it| passes(*it));
    let leading = reached(program.operator_ids().filter(is_end), inputs);
    let (mut found, mut open) = (BTreeMap::<_, Vec<_>>::new(), vec![(start, Vec::new())]);
    for _ in 0..STEPS_MAX {
        let Some((id, route)) = open.pop() else { break };
        let next = readers[id.index()].iter().rev().filter(|it| !is_entry(id) && leading.contains(it));
        open.extend(next.map(|reader| (*reader, [&route[..], &[*reader]].concat())));
        if is_end(&id) {
            found.entry(id).or_default().push(route);
        }
    }
    found
}

/// Returns the operators of a route that change its elements.
fn stages<'a>(program: &'a Program, route: &[OperatorId]) -> Vec<&'a Op> {
    let ops = route.iter().map(|id| &program.operator(*id).op);
    ops.filter(|op| op.kind() == Kind::Stateless && !matches!(op, Op::Union | Op::Unordered)).collect()
}

/// Returns an order of all operators that satisfies `branches`, and keeps each operator after its inputs.
fn sorted(plan: &Program, branches: &BTreeSet<[OperatorId; 2]>) -> Option<Vec<OperatorId>> {
    let mut earlier = Vec::from_iter(
        plan.operator_ids()
            .map(|id| Vec::from_iter(plan.operator(id).inputs.iter().copied().filter(|input| *input < id))),
    );
    branches.iter().for_each(|[first, second]| earlier[second.index()].push(*first));
    let (mut order, mut open) = (Vec::new(), BTreeSet::from_iter(plan.operator_ids()));
    while !open.is_empty() {
        let next = open.iter().copied().find(|id| earlier[id.index()].iter().all(|it| !open.contains(it)))?;
        open.remove(&next);
        order.push(next);
    }
    Some(order)
}
