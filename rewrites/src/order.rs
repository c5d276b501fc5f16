//! The operators that can observe the order of a stream.

use crate::encode::reached;
use suki_ir::{Op, OperatorId, Program};

/// Lists the operators that read the elements of `stream` in their order, directly or behind stateless operators.
///
/// `readers` has the readers of each operator. The result is empty if every path discards the order first.
pub(crate) fn observers(program: &Program, readers: &[Vec<OperatorId>], stream: OperatorId) -> Vec<OperatorId> {
    let op = |id: OperatorId| &program.operator(id).op;
    let passes_on = |id: OperatorId| {
        id == stream || matches!(op(id), Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_))
    };
    let takes_bags = |op: &Op| match op {
        Op::Output { .. } => !program.shows_order(op),
        Op::Join { until } => until.is_none(),
        other => matches!(other, Op::Unordered | Op::Union | Op::Unique | Op::CrossProduct | Op::Merge),
    };
    let behind = reached([stream], |id| if passes_on(id) { readers[id.index()].clone() } else { Vec::new() });
    let mut found: Vec<OperatorId> = behind.into_iter().filter(|id| !passes_on(*id) && !takes_bags(op(*id))).collect();
    found.sort_unstable();
    found
}
