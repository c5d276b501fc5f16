//! Restores the textual order of `recover` and `source_iter` operators, in which a process handles their elements at its start.

use super::reordered;
use suki_ir::delivery::fixes_order;
use suki_ir::scope::upstream;
use suki_ir::{Kind, Op, Operator, OperatorId, Program};

/// Returns the canonical `plan`, with these operators in the order of their origins if any operator could observe a difference.
pub(super) fn in_source_order(mut plan: Program, origin: impl Fn(&Operator) -> Option<OperatorId>) -> Program {
    let is_initial = |op: &Op| op.recovers().is_some() || matches!(op, Op::SourceIter { .. });
    let initial = plan.operator_ids().filter(|id| is_initial(&plan.operator(*id).op));
    let ranked = Vec::from_iter(initial.filter_map(|id| Some((id, origin(plan.operator(id))?))));
    let is_reversed = |among: &dyn Fn(OperatorId) -> bool| {
        [true, false].into_iter().any(|is_log| {
            let alike =
                ranked.iter().filter(|(id, _)| among(*id) && plan.operator(*id).op.recovers().is_some() == is_log);
            !alike.is_sorted_by_key(|(_, rank)| rank)
        })
    };
    let observes_reversal = |id: OperatorId| {
        let op = &plan.operator(id).op;
        let has_watermark = matches!(op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. });
        (fixes_order(op) || has_watermark) && {
            let before = upstream(&plan, id, |it| plan.operator(it).op.kind() != Kind::Hop);
            is_reversed(&|it| before.contains(&it))
        }
    };
    if !(is_reversed(&|_| true) && plan.operator_ids().any(observes_reversal)) {
        return plan;
    }
    let mut sorted = ranked.clone();
    sorted.sort_by_key(|(_, rank)| *rank);
    let mut order = Vec::from_iter(plan.operator_ids());
    for ((from, _), (to, _)) in sorted.into_iter().zip(ranked) {
        // A named operator has its own statement, and statements keep their order.
        plan.operators[from.index()].name.get_or_insert_with(|| "initial".into());
        order[to.index()] = from;
    }
    reordered(plan, &order)
}
