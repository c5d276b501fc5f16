//! Conventions for the ticks that pack the results of one element into one message.
//!
//! Only plans have such ticks. They consist of ordinary operators, which the back ends recognize by the names and closures defined here.

use crate::{Closure, Idiom, Kind, Op, OperatorId, Program, Stream};

/// The start of the name of such a tick.
pub const TICK_PREFIX: &str = "packing_";
/// The step of the `fold` that collects a batch in a list.
pub const PUSH: &str = "|packed, partial| packed.push(partial)";
/// The key of an `exchange` whose messages are pairs of a key and its list.
pub const ROUTE: &str = "|(key, _)| key.clone()";
/// The `flat_map` closure that unpacks such a pair.
pub const UNPACK_PAIR: &str = "|(_, packed)| packed";

/// Returns whether an operator takes lists out of such a tick. Those of one instance stay in order.
pub(crate) fn is_exit(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    let (operator, is_packing) = (program.operator(id), |tick| program.tick(tick).name.starts_with(TICK_PREFIX));
    operator.op == Op::AllTicks && operator.inputs.iter().any(|it| streams[it.index()].clock.is_some_and(is_packing))
}

/// Returns whether an operator belongs to such a tick, or is its exit.
pub(crate) fn is_part(plan: &Program, id: OperatorId) -> bool {
    let before = |id: &OperatorId| plan.operator(*id).inputs.first().copied();
    // The longest such tick has `batch`, `key_by`, `fold`, `entries` and `all_ticks`.
    let chain = std::iter::successors(Some(id), before).take(5).map(|id| &plan.operator(id).op);
    let mut boundaries =
        chain.enumerate().filter(|(at, op)| op.kind() == Kind::Boundary && (*at, *op) != (0, &Op::AllTicks));
    matches!(boundaries.next(), Some((_, Op::Batch(tick))) if plan.tick(*tick).name.starts_with(TICK_PREFIX))
}

/// Returns the key that has routed the elements of `unpack`, if that operator unpacks a list for each key.
pub fn routing_key(plan: &Program, unpack: OperatorId) -> Option<&Closure> {
    let before = |id: &OperatorId| plan.operator(*id).inputs.first().copied();
    let chain = std::iter::successors(Some(unpack), before).take(6).map(|id| &plan.operator(id).op);
    let [unpack, route, Op::AllTicks, Op::Entries, pack, Op::KeyBy(key)] = Vec::from_iter(chain)[..] else {
        return None;
    };
    ([unpack, route, pack].map(Op::idiom) == [Idiom::UnpackPair, Idiom::RoutePair, Idiom::Pack("")].map(Some))
        .then_some(key)
}
