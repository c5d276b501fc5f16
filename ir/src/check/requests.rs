//! Joins of requests with their results, by a key that the callers may choose.
//!
//! Such a `join` frees each pair, because the key is declared `#[unique]`. If two callers use one key anyway, the `join` notices the
//! second request and pairs neither, provided that this request arrives before its own result. If the result could overtake it, the
//! first caller would get that result.
//!
//! A *fork* is a stream that reaches one side of the `join` through stateless operators alone, and that also leads to the other side.
//! A plan must add no channel between a fork and the `join`. That rule does not ask which side has the requests, so it needs neither
//! the source of a plan nor an analysis of closures.

use super::bound::operators_that_free;
use super::infer;
use crate::reach::reached;
use crate::{Fact, Kind, Op, OperatorId, Program, Ty};
use std::collections::BTreeSet;

/// The streams from the forks of one side of a `join` to that side.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestPath {
    /// The operator.
    pub join: OperatorId,
    /// The streams, with the forks. In a plan, they include each `exchange`, `gather` and `replicate` on the way.
    pub streams: BTreeSet<OperatorId>,
}

/// Finds the paths to all joins that free their pairs because of a declared key.
///
/// A join is left out if the values of one side are `()`, because its pairs cannot mix the data of two requests.
pub fn request_paths(program: &Program) -> Vec<RequestPath> {
    let joins = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Join { .. }));
    let mut paths =
        Vec::from_iter(joins.flat_map(|join| [0, 1].map(|side| request_path(program, join, side))).flatten());
    if paths.is_empty() {
        return paths;
    }
    let streams = infer(program).0;
    let frees = operators_that_free(program);
    let has_values = |side: &OperatorId| match &streams[side.index()].element {
        Ty::Tuple(pair) => pair.get(1) != Some(&Ty::Tuple(Vec::new())),
        _ => true,
    };
    paths.retain(|path| frees[path.join.index()] && program.operator(path.join).inputs[..2].iter().all(has_values));
    paths
}

/// Returns the joins of a `plan` at which a result may overtake its request.
pub fn overtaken_requests(plan: &Program) -> Vec<OperatorId> {
    // The result of an exchange may itself be the fork.
    let has_channel = |path: &RequestPath| {
        let mut operators = path.streams.iter().map(|id| plan.operator(*id));
        operators.any(|it| it.op.kind() == Kind::Move && it.inputs.iter().any(|input| path.streams.contains(input)))
    };
    request_paths(plan).into_iter().filter(has_channel).map(|path| path.join).collect()
}

fn request_path(program: &Program, join: OperatorId, side: usize) -> Option<RequestPath> {
    let inputs = |id: OperatorId| program.operator(id).inputs.iter().copied();
    let [own, other] = [inputs(join).nth(side)?, inputs(join).nth(1 - side)?];
    let upstream = |stream, passes: &dyn Fn(OperatorId) -> bool| {
        reached([stream], |id| passes(id).then(|| inputs(id)).into_iter().flatten())
    };
    let declares_key = |id: &OperatorId| program.operator(*id).facts.iter().any(|fact| matches!(fact, Fact::Unique(_)));
    upstream(own, &|id| id != join).iter().any(declares_key).then_some(())?;

    let local = upstream(own, &|id| is_local(&program.operator(id).op));
    let causes = upstream(other, &|id| id != join);
    let passes_on = |id: &OperatorId| local.contains(id) && is_local(&program.operator(*id).op);
    let read_for_other = causes.iter().filter(|id| **id != join && !passes_on(id)).flat_map(|id| inputs(*id));
    let forks = read_for_other.chain([other]).filter(|id| local.contains(id));
    let readers = |stream| local.iter().copied().filter(move |id| passes_on(id) && inputs(*id).any(|it| it == stream));
    let streams = reached(forks, readers);
    (!streams.is_empty()).then_some(RequestPath { join, streams })
}

/// Returns whether an operator has no state and keeps its results within their fault domain.
fn is_local(op: &Op) -> bool {
    matches!(op.kind(), Kind::Stateless | Kind::Move) || matches!(op, Op::ArrivalOrder | Op::Inspect(_))
}
