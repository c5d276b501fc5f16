//! Costs and rates that only programs with epochs have.

use crate::limits::{DEALT_ROW_NS, LINE_NS, ROW_NS};
use crate::{Calls, Flush, Target, edge};
use suki_ir::{Kind, Op, Program, Shape, Stream, TickKind};

/// The cost of finding an accumulator, relative to that of inserting an element into the table of a `join` or `unique`.
const LOOKUP_SHARE: f64 = 1.0 / 3.0;
/// The assumed cost of sorting an element, in the same unit. An epoch of 50,000 elements needs about 16 comparisons for each.
const SORT_SHARE: f64 = 4.0;

/// Returns the CPU time for each element that an operator needs in addition to its [price](crate::op_ns).
///
/// Without clients, no messages dominate the cost of an element. Reading a file and looking up a key then decide which process is
/// the bottleneck.
pub fn work_ns(target: &Target, op: &Op, result: &Stream) -> f64 {
    match op {
        Op::Read { .. } | Op::Write(_) => {
            let is_text = matches!(suki_ir::connectors::constructor(op), Some("lines" | "stdout"));
            if is_text { LINE_NS } else { ROW_NS }
        }
        _ if is_keyed_aggregate(op, result) && result.scope.is_some() => {
            target.factors().unwrap_or_default().operators * target.operators.hash_ns * LOOKUP_SHARE
        }
        Op::Sort if result.scope.is_some() => {
            target.factors().unwrap_or_default().operators * target.operators.hash_ns * SORT_SHARE
        }
        _ => 0.0,
    }
}

/// Returns the CPU time that the root process and a partition each need to pass on a row of a split file, as a part of a block.
pub fn dealing_ns(target: &Target, flush: Flush, bytes: f64) -> f64 {
    let send_ns = |bytes| edge(target, flush, Calls::default(), bytes, 1.0).send_ns;
    DEALT_ROW_NS + send_ns(bytes) - send_ns(0.0)
}

/// Returns the optional `at_most` of the loop that directly contains a stream, or `None` if there is no such loop.
pub(crate) fn round_limit(program: &Program, stream: &Stream) -> Option<Option<f64>> {
    let TickKind::Rounds { at_most, .. } = program.tick_kind(stream.scope?) else { return None };
    Some(at_most.map(f64::from))
}

/// Returns whether an operator is a keyed aggregate in an epoch that is long enough for keys to repeat.
pub(crate) fn groups_many(program: &Program, op: &Op, result: &Stream) -> bool {
    let kind = result.scope.map(|scope| program.tick_kind(program.epoch_of(scope)));
    is_keyed_aggregate(op, result) && matches!(kind, Some(TickKind::Whole | TickKind::Windows { .. }))
}

fn is_keyed_aggregate(op: &Op, result: &Stream) -> bool {
    op.kind() == Kind::Aggregate && result.shape == Shape::Keyed
}
