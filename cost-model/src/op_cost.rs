//! The CPU time of an operator per input element.

use crate::limits::{PROGRAM_ANSWER_NS, SMALL_KEY_BYTES_MAX};
use crate::{Calls, Flush, Target, edge};
use suki_ir::connectors::calls_program;
use suki_ir::{Kind, Op};

/// The CPU time for adding one record to the next write of a log, unless the target has `disk_turn_ns`.
const RECORD_NS: f64 = 60.0;

/// Returns the CPU time for each element that arrives at any input of `op`.
///
/// The time includes the cost of closures, which `#[cost_ns(..)]` declares or a profile measures. A closure without one adds nothing to
/// the operator's price, unless it calls an external program: that costs [`PROGRAM_ANSWER_NS`].
///
/// Network operators, exchanges, inputs and outputs are charged only for hashing their key, if they have one. [`edge`](crate::edge)
/// prices their messages.
pub fn op_ns(target: &Target, flush: Flush, op: &Op) -> f64 {
    let factors = target.factors().unwrap_or_default();
    let own_factor = if matches!(op, Op::PersistTo { .. }) { factors.logs } else { factors.operators };
    own_factor * own_ns(target, flush, op) + stated_ns(target, op)
}

/// Returns the part of [`op_ns`] that the closures of `op` take.
pub fn stated_ns(target: &Target, op: &Op) -> f64 {
    let stated: u64 = op.closures().iter().filter_map(|closure| closure.cost_ns()).sum();
    let waits = calls_program(op) && !op.states_cost();
    target.factors().unwrap_or_default().closures * if waits { PROGRAM_ANSWER_NS } else { stated as f64 }
}

/// Returns the CPU time for one message of locks beyond its transport: listing its keys, and copying and storing its entries.
pub fn lock_ns(target: &Target) -> f64 {
    /// The price in lookups of a key, so that it follows the speed of the target. `TARGETS.md` has the measurement.
    const LOOKUPS: f64 = 48.0;
    target.factors().unwrap_or_default().operators * LOOKUPS * target.operators.hash_ns
}

/// Returns the CPU time for routing an element of `bytes` by the hash of all of it, for which the sender encodes it a second time.
pub fn whole_key_ns(target: &Target, flush: Flush, bytes: f64) -> f64 {
    if bytes > SMALL_KEY_BYTES_MAX { edge(target, flush, Calls::default(), bytes, 1.0).send_ns } else { 0.0 }
}

/// Returns the price of the operator itself, which covers trivial closures.
pub(crate) fn own_ns(target: &Target, flush: Flush, op: &Op) -> f64 {
    let operators = &target.operators;
    match op {
        Op::Exchange { .. }
        | Op::Send { key: Some(_), .. }
        | Op::Broadcast { key: Some(_), .. }
        | Op::Demux { key: Some(_), .. } => operators.stateless_ns,
        Op::PersistTo { .. } => match flush {
            Flush::Each => operators.disk_ns,
            Flush::Turn => operators.disk_turn_ns.unwrap_or(RECORD_NS),
        },
        Op::Scan { .. } => operators.scan_ns,
        Op::ArrivalOrder | Op::Barrier(_) => operators.stateless_ns,
        other => match other.kind() {
            Kind::Source | Kind::Sink | Kind::Hop | Kind::Move => 0.0,
            Kind::Stateless | Kind::Effect => operators.stateless_ns,
            Kind::Keyed | Kind::Ordered => operators.hash_ns,
            // An aggregate costs the same inside and outside a tick: it updates one accumulator, after at most one key lookup.
            Kind::Aggregate => operators.tick_ns,
            Kind::Boundary | Kind::InTick => operators.tick_ns,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::cluster;
    use suki_ir::{Closure, LocationId, Span, TickId};

    #[test]
    fn domains_of_operators() {
        let target = cluster();
        let closure = || Closure::from_canonical("| x | x", Span::NONE);
        let to = LocationId(0);
        let check = |op: Op, expect: f64| assert_eq!(op_ns(&target, Flush::Each, &op), expect, "{}", op.name());
        check(Op::Map(closure()), 5.0);
        check(Op::Map(Closure::from_canonical("#[cost_ns(70)] |x| slow(x)", Span::NONE)), 75.0);
        let called = |text: &str| Op::Map(Closure::from_canonical(text, Span::NONE));
        check(called("|x| program(\"wc\").call::<u64>(&x)"), 50_005.0);
        check(called("#[cost_ns(0)] |x| program(\"wc\").call::<u64>(&x)"), 5.0);
        check(Op::Union, 5.0);
        check(Op::ArrivalOrder, 5.0);
        check(Op::Unique, 40.0);
        check(Op::Scan { init: closure(), step: closure() }, 40.0);
        check(Op::Batch(TickId(0)), 10.0);
        check(Op::Count, 10.0);
        check(Op::PersistTo { log: "log".to_string() }, 1300.0);
        check(Op::Send { to, key: None }, 0.0);
        check(Op::Send { to, key: Some(closure()) }, 5.0);
        check(Op::Exchange { to, key: closure() }, 5.0);
        check(Op::Replicate { to }, 0.0);
    }
}
