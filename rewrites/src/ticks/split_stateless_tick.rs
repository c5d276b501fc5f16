//! Partitioning of a tick that only aggregates its own batch: each partition aggregates the elements that it has.

use crate::encode::Encoded;
use crate::placement::{in_place, operators};
use crate::rule::{Apply, Demand, Offer, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::{Kind, Op, OperatorId, Order, Program, Stream, TickId};

pub(crate) const RULE: Rule = Rule {
    name: "split-stateless-tick",
    strength: Strength::Refines,
    statement: "a tick at each partition of at(L, any, x) refines one tick of x",
    condition: "the group has one batch or is a combiner, keeps nothing from tick to tick, and its input and outputs are unordered",
    reason: "The batch of one partition is a batch that the single tick could have taken.",
    counter_example: "With persist().count() in the tick, each partition reports only the elements that it has seen.",
    theorem: "split_stateless_tick",
    conditions: &[],
    armed_by: &[Sort::Region, Sort::Trigger, Sort::Project],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any {
        return Vec::new();
    }
    let offers = operators(encoded, demand).filter_map(|(id, logical, children)| {
        let (inside, needs) = match logical {
            Logical::Project { .. } => (children[1], &children[1..]),
            Logical::Region { .. } | Logical::Trigger { .. } => (demand.stream, children),
            _ => return None,
        };
        let tick = encoded.graph[inside].data.stream().clock?;
        encoded.is_stateless(tick).then(|| in_place(demand, id, needs))
    });
    offers.collect()
}

/// Returns whether the rule applies to a tick. One without an aggregate is left to the rules that move operators out of it.
pub(crate) fn is_stateless(program: &Program, streams: &[Stream], tick: TickId) -> bool {
    let is_inside = |id: &OperatorId| streams[id.index()].group() == Some(tick);
    let is_unordered = |id: OperatorId| streams[id.index()].order == Order::None;
    let (mut batches, mut aggregates) = (0, 0);
    let mut group =
        program.operator_ids().filter(|id| is_inside(id) || program.operator(*id).inputs.iter().any(is_inside));
    let fits = group.all(|id| match &program.operator(id).op {
        Op::Batch(_) => {
            batches += 1;
            is_unordered(id)
        }
        Op::AllTicks => is_unordered(id),
        Op::FilterIfSome => true,
        op => {
            aggregates += usize::from(op.kind() == Kind::Aggregate);
            matches!(op.kind(), Kind::Stateless | Kind::Aggregate)
        }
    });
    fits && (batches == 1 || program.tick(tick).name.starts_with(suki_ir::combiner::TICK_PREFIX)) && aggregates > 0
}
