//! Joins of requests with their results, by a key that the callers may choose.
//!
//! Such a `join` frees each pair, because the key is declared `#[unique]`. If two callers use one key anyway, the `join` notices the
//! second request and pairs neither, provided that this request arrives before its own result. If the result could overtake it, the
//! first caller would get that result. No channel may therefore lie between the `join` and the *fork*, the stream that is read both
//! for the `join` and for the results.

use super::bound::operators_that_free;
use super::infer;
use crate::reach::reached;
use crate::{Closure, Fact, Kind, Op, OperatorId, Program, Ty, is_enumerate};
use std::collections::BTreeSet;

type Streams = BTreeSet<OperatorId>;

/// A `join` that frees its pairs, and whose sides both derive from requests with a declared key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestJoin {
    /// The operator.
    pub join: OperatorId,
    /// The streams from the fork to the `join`. It is `None` if a result may arrive before its request.
    pub direct_path: Option<Streams>,
}

/// Finds the joins of requests with their results in a program or a plan.
///
/// A join is left out if the values of one side are `()`, because its pairs cannot mix the data of two requests.
pub fn request_joins(program: &Program) -> Vec<RequestJoin> {
    let is_join = |id: &OperatorId| matches!(program.operator(*id).op, Op::Join { .. });
    let mut joins = Vec::from_iter(program.operator_ids().filter(is_join).filter_map(|id| request_join(program, id)));
    if joins.is_empty() {
        return joins;
    }
    let streams = infer(program).0;
    let frees = operators_that_free(program);
    let has_values = |side: &OperatorId| match &streams[side.index()].element {
        Ty::Tuple(pair) => pair.get(1) != Some(&Ty::Tuple(Vec::new())),
        _ => true,
    };
    joins.retain(|found| frees[found.join.index()] && program.operator(found.join).inputs[..2].iter().all(has_values));
    joins
}

/// Returns the joins of a `plan` at which a result may overtake its request, if they are more than in its `source`.
pub fn overtaken_requests(source: &Program, plan: &Program) -> Vec<OperatorId> {
    let exposed =
        |program| Vec::from_iter(request_joins(program).iter().filter(|it| it.direct_path.is_none()).map(|it| it.join));
    let in_plan = exposed(plan);
    if in_plan.is_empty() || in_plan.len() <= exposed(source).len() { Vec::new() } else { in_plan }
}

fn request_join(program: &Program, join: OperatorId) -> Option<RequestJoin> {
    let [left, right, ..] = program.operator(join).inputs[..] else { return None };
    let op = |id: OperatorId| &program.operator(id).op;
    // Returns `stream` and the streams before it, up to the join and to the operators at which it `ends`.
    let upstream = |stream: OperatorId, ends: &dyn Fn(OperatorId) -> bool| -> Streams {
        let inputs = |id| (id != join && !ends(id)).then(|| &program.operator(id).inputs);
        reached([stream], |id| inputs(id).into_iter().flatten().copied())
    };
    let local = |stream| upstream(stream, &|id| !is_immediate(op(id)));
    let declares_key = |id: &OperatorId| program.operator(*id).facts.iter().any(|fact| matches!(fact, Fact::Unique(_)));

    let mut direct_paths = Vec::new();
    let mut has_requests = false;
    for (requests, results) in [(left, right), (right, left)] {
        let own = local(requests);
        let only_of_results = &local(results) - &own;
        // The numbers of an `enumerate` are distinct, whatever the callers send.
        let origins = upstream(requests, &|id| only_of_results.contains(&id) || is_enumerate(op(id)));
        let inputs = Streams::from_iter(origins.iter().copied().filter(|id| matches!(op(*id), Op::Input { .. })));
        let causes = upstream(results, &|_| false);
        if inputs.is_disjoint(&causes) || !origins.iter().any(declares_key) {
            continue;
        }
        has_requests = true;
        let from_last_fork = upstream(requests, &|id| !is_immediate(op(id)) || causes.contains(&id));
        let precedes_results = |path: &Streams| upstream(results, &|id| path.contains(&id)).is_disjoint(&inputs);
        direct_paths.extend([from_last_fork, own].into_iter().find(precedes_results));
    }
    // If both sides qualify, either may come first. The cheaper one leaves more work that a plan can move.
    let direct_path = direct_paths.into_iter().min_by_key(|path| (declared_cost_ns(program, path), path.len()));
    has_requests.then_some(RequestJoin { join, direct_path })
}

/// Returns whether an operator has no state, and passes its results on in the same turn.
fn is_immediate(op: &Op) -> bool {
    op.kind() == Kind::Stateless || matches!(op, Op::ArrivalOrder | Op::Inspect(_))
}

fn declared_cost_ns(program: &Program, path: &Streams) -> u64 {
    let closures = path.iter().flat_map(|id| program.operator(*id).op.closures());
    closures.filter_map(Closure::cost_ns).fold(0, u64::saturating_add)
}
