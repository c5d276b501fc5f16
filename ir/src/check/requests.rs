//! Joins of requests with their results, by a key that the callers choose.
//!
//! Such a `join` frees each pair, because the key is declared `#[unique]`. If two callers use one key anyway, the `join` notices the
//! second request and pairs neither, provided that this request arrives before its own result. If the result could overtake it, the
//! first caller would get that result. No channel may therefore lie between the stream that causes the results and the `join`.

use super::bound::operators_that_free;
use crate::reach::reached;
use crate::{Closure, Fact, Kind, Op, OperatorId, Program, Stream, Ty};
use std::collections::BTreeSet;

/// A `join` that frees its pairs, and whose sides both derive from requests with a declared key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestJoin {
    /// The operator.
    pub join: OperatorId,
    /// The streams on which a request reaches the `join` before its result can. It is `None` if the result may come first.
    pub direct_path: Option<BTreeSet<OperatorId>>,
}

/// Finds the joins of requests with their results in a program or a plan, which `streams` describes.
///
/// A join is left out if the values of one side are `()`, because its pairs cannot mix the data of two requests.
pub fn request_joins(program: &Program, streams: &[Stream]) -> Vec<RequestJoin> {
    let has_values = |side: &OperatorId| match &streams[side.index()].element {
        Ty::Tuple(pair) => pair.get(1) != Some(&Ty::Tuple(Vec::new())),
        _ => true,
    };
    let may_mix = |id: &OperatorId| {
        let operator = program.operator(*id);
        matches!(operator.op, Op::Join { .. }) && operator.inputs.iter().take(2).all(has_values)
    };
    let joins = Vec::from_iter(program.operator_ids().filter(may_mix).filter_map(|id| request_join(program, id)));
    if joins.is_empty() {
        return joins;
    }
    let frees = operators_that_free(program);
    joins.into_iter().filter(|found| frees[found.join.index()]).collect()
}

fn request_join(program: &Program, join: OperatorId) -> Option<RequestJoin> {
    let [left, right, ..] = program.operator(join).inputs[..] else { return None };
    let mut direct_paths = Vec::new();
    let mut has_requests = false;
    for (requests, results) in [(left, right), (right, left)] {
        let causes = upstream(program, results, |id| id != join);
        if !has_key_of_callers(program, requests, &causes) {
            continue;
        }
        has_requests = true;
        let path = upstream(program, requests, |id| is_immediate(&program.operator(id).op));
        direct_paths.extend((!path.is_disjoint(&causes)).then_some(path));
    }
    // If both sides qualify, either may come first. The cheaper one leaves more work that a plan can move.
    let direct_path = direct_paths.into_iter().min_by_key(|path| (declared_cost_ns(program, path), path.len()));
    has_requests.then_some(RequestJoin { join, direct_path })
}

/// Returns whether `stream` forwards an input that is among the `causes` of the other side, and has a declared key on the way.
fn has_key_of_callers(program: &Program, stream: OperatorId, causes: &BTreeSet<OperatorId>) -> bool {
    let forwards = |op: &Op| is_immediate(op) || matches!(op.kind(), Kind::Hop | Kind::Move | Kind::Effect);
    let path = upstream(program, stream, |id| forwards(&program.operator(id).op));
    let is_shared_input = |id: &OperatorId| matches!(program.operator(*id).op, Op::Input { .. }) && causes.contains(id);
    let declares_key = |id: &OperatorId| program.operator(*id).facts.iter().any(|fact| matches!(fact, Fact::Unique(_)));
    path.iter().any(is_shared_input) && path.iter().any(declares_key)
}

/// Returns whether an operator has no state, and passes its results on in the same turn.
fn is_immediate(op: &Op) -> bool {
    op.kind() == Kind::Stateless || matches!(op, Op::ArrivalOrder | Op::Inspect(_))
}

/// Returns `stream` and the streams before it, up to the first operators for which `passes` is false.
fn upstream(program: &Program, stream: OperatorId, passes: impl Fn(OperatorId) -> bool) -> BTreeSet<OperatorId> {
    reached([stream], |id| passes(id).then(|| &program.operator(id).inputs).into_iter().flatten().copied())
}

fn declared_cost_ns(program: &Program, path: &BTreeSet<OperatorId>) -> u64 {
    let closures = path.iter().flat_map(|id| program.operator(*id).op.closures());
    closures.filter_map(Closure::cost_ns).fold(0, u64::saturating_add)
}
