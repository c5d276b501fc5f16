//! Costs and rates that only programs with epochs have.

use crate::Target;
use crate::limits::{LINE_NS, ROW_NS};
use suki_ir::{Kind, Op, Program, Shape, Stream, TickKind};

/// The cost of finding an accumulator, relative to that of inserting an element into the table of a `join` or `unique`.
const LOOKUP_SHARE: f64 = 1.0 / 3.0;

/// Returns the CPU time for each element that an operator needs in addition to its [price](crate::op_ns).
///
/// Without clients, no messages dominate the cost of an element. Reading a file and looking up a key then decide which process is
/// the bottleneck.
pub(crate) fn work_ns(target: &Target, op: &Op, result: &Stream) -> f64 {
    match op {
        Op::Read { source: connector, .. } | Op::Write(connector) => {
            let is_text = ["|| lines(", "|| stdout("].iter().any(|start| connector.text().contains(start));
            if is_text { LINE_NS } else { ROW_NS }
        }
        _ if is_keyed_aggregate(op, result) && result.scope.is_some() => {
            target.factors().unwrap_or_default().operators * target.operators.hash_ns * LOOKUP_SHARE
        }
        _ => 0.0,
    }
}

/// Returns whether an operator is a keyed aggregate in an epoch that is long enough for keys to repeat.
pub(crate) fn groups_many(program: &Program, op: &Op, result: &Stream) -> bool {
    let kind = result.scope.map(|scope| program.tick_kind(scope));
    is_keyed_aggregate(op, result) && matches!(kind, Some(TickKind::Whole | TickKind::Windows { .. }))
}

fn is_keyed_aggregate(op: &Op, result: &Stream) -> bool {
    op.kind() == Kind::Aggregate && result.shape == Shape::Keyed
}
