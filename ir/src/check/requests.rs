//! Joins of requests with their results, by a key that the callers may choose.
//!
//! Such a `join` frees each pair, because the key is declared `#[unique]`. If two callers use one key anyway, the `join` notices the
//! second request and pairs neither, provided that this request arrives before its own result. If the result could overtake it, the
//! first caller would get that result.
//!
//! A *fork* is a stream that reaches one side of the `join` through stateless operators alone, and that also leads to the other side.
//! A plan must add no channel between a fork and the `join`. That rule does not ask which side has the requests, so it needs neither
//! the source of a plan nor an analysis of closures.
//!
//! With shards, a `join` with `until` is a `scan` that reads the union of its inputs. Any stream that reaches this `scan` through
//! stateless operators alone, and also on a second way, is then a fork.

use super::bound::operators_that_free;
use super::infer;
use crate::reach::reached;
use crate::shards::is_freeing_join;
use crate::{Fact, Kind, Op, OperatorId, Program, Ty, packing};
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
    let paths_to = |join: OperatorId| match &program.operator(join).op {
        Op::Join { .. } => [0, 1].map(|side| path_to_side(program, join, side)),
        op => [is_freeing_join(op).then(|| path_to_sharded_join(program, join)).flatten(), None],
    };
    let mut paths = Vec::from_iter(program.operator_ids().flat_map(paths_to).flatten());
    if paths.is_empty() {
        return paths;
    }
    let streams = infer(program).0;
    let frees = operators_that_free(program);
    paths.retain(|RequestPath { join, .. }| {
        let result = &streams[join.index()].element;
        match is_freeing_join(&program.operator(*join).op) {
            true => second(result).is_none_or(pairs_two_values),
            false => frees[join.index()] && pairs_two_values(result),
        }
    });
    paths
}

/// Returns whether the `result` of a join, which is `(key, (left, right))`, may have two values other than `()`.
fn pairs_two_values(result: &Ty) -> bool {
    !matches!(second(result), Some(Ty::Tuple(values)) if values.contains(&Ty::Tuple(Vec::new())))
}

fn second(pair: &Ty) -> Option<&Ty> {
    if let Ty::Tuple(items) = pair { items.get(1) } else { None }
}

/// Returns whether a `plan` has a path to as many joins as its `source`. If not, it may have separated two branches before their fork.
pub fn keeps_forks(source: &Program, plan: &Program) -> bool {
    let joins = |program| BTreeSet::from_iter(request_paths(program).into_iter().map(|path| path.join)).len();
    joins(plan) >= joins(source)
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

fn path_to_side(program: &Program, join: OperatorId, side: usize) -> Option<RequestPath> {
    let inputs = &program.operator(join).inputs;
    let other = *inputs.get(1 - side)?;
    let branch = Branch::of(program, join, *inputs.get(side)?)?;
    let causes = upstream(program, other, |id| id != join);
    let outside = causes.into_iter().filter(|id| *id != join && !branch.passes_on(*id));
    let read_for_other = outside.flat_map(|id| program.operator(id).inputs.iter().copied());
    branch.path_from(read_for_other.chain([other]))
}

fn path_to_sharded_join(program: &Program, join: OperatorId) -> Option<RequestPath> {
    let events = *program.operator(join).inputs.first()?;
    let branch = Branch::of(program, join, events)?;
    let causes = upstream(program, events, |id| id != join);
    let reads = causes.into_iter().filter(|id| *id != join).flat_map(|id| program.operator(id).inputs.iter().copied());
    let mut seen = BTreeSet::new();
    branch.path_from(reads.filter(|id| !seen.insert(*id)))
}

/// The streams that reach one input of a join through [local](is_local) operators alone.
struct Branch<'a> {
    program: &'a Program,
    join: OperatorId,
    streams: BTreeSet<OperatorId>,
}

impl<'a> Branch<'a> {
    /// Returns the branch of `input`, unless no key is declared before it.
    fn of(program: &'a Program, join: OperatorId, input: OperatorId) -> Option<Self> {
        let declares_key = |id: &OperatorId| program.operator(*id).facts.iter().any(|it| matches!(it, Fact::Unique(_)));
        upstream(program, input, |id| id != join).iter().any(declares_key).then(|| {
            let streams = upstream(program, input, |id| is_local(program, id));
            Self { program, join, streams }
        })
    }

    /// Returns whether an operator and its inputs belong to the branch.
    fn passes_on(&self, id: OperatorId) -> bool {
        self.streams.contains(&id) && is_local(self.program, id)
    }

    /// Returns the path from those of the `forks` that belong to the branch.
    fn path_from(&self, forks: impl Iterator<Item = OperatorId>) -> Option<RequestPath> {
        let reads = |id: OperatorId, stream| self.passes_on(id) && self.program.operator(id).inputs.contains(&stream);
        let readers = |stream| self.streams.iter().copied().filter(move |id| reads(*id, stream));
        let streams = reached(forks.filter(|id| self.streams.contains(id)), readers);
        (!streams.is_empty()).then_some(RequestPath { join: self.join, streams })
    }
}

/// Returns `stream`, and all streams that reach it through operators that satisfy `passes`.
pub(super) fn upstream(
    program: &Program,
    stream: OperatorId,
    passes: impl Fn(OperatorId) -> bool,
) -> BTreeSet<OperatorId> {
    reached([stream], |id| passes(id).then(|| program.operator(id).inputs.iter().copied()).into_iter().flatten())
}

/// Returns whether an operator has no state and keeps its results within their fault domain. Packing only groups elements for a channel.
pub(super) fn is_local(program: &Program, id: OperatorId) -> bool {
    let op = &program.operator(id).op;
    matches!(op.kind(), Kind::Stateless | Kind::Move)
        || matches!(op, Op::ArrivalOrder | Op::Inspect(_))
        || packing::is_part(program, id)
}
