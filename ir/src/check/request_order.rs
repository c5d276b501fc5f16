//! The order in which a process serves the branches of a [fork](super::requests), if a result reaches its `join` without a channel.
//!
//! The `join` notices a repeated key only if the request comes before its own result. A branch is therefore served the earlier, the
//! more certainly it carries the element that waits.

use super::requests::{is_local, request_paths, upstream};
use crate::{Kind, Op, OperatorId, Program};
use std::collections::{BTreeMap, BTreeSet};

/// The position of a branch among those that reach one `join` within a process. Fields are compared in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct BranchRank {
    /// A request reaches the `join` through stateless operators alone.
    has_state: bool,
    /// If one branch passes every element on, the elements of the other never wait for it.
    may_drop: bool,
    /// The number of unions with other streams on the way. Requests wait for the results that such a stream brings later.
    unions: usize,
}

/// Returns the rank of each pair of a fork and a reader that must come after another reader.
pub(crate) fn late_branches(program: &Program) -> BTreeMap<(OperatorId, OperatorId), BranchRank> {
    let mut paths: BTreeMap<OperatorId, BTreeSet<OperatorId>> = BTreeMap::new();
    request_paths(program).into_iter().for_each(|path| paths.entry(path.join).or_default().extend(path.streams));
    let mut late = BTreeMap::new();
    for (join, streams) in paths {
        let ranks = ranks(program, join, &streams);
        for fork in streams {
            let branches = ranks.iter().filter(|(reader, _)| program.operator(**reader).inputs.contains(&fork));
            let first = branches.clone().map(|(_, rank)| rank).min();
            late.extend(
                branches.filter(|(_, rank)| Some(*rank) != first).map(|(reader, rank)| ((fork, *reader), *rank)),
            );
        }
    }
    late
}

/// Ranks the operators that lead to `join` without a channel. `paths` has the streams from its forks.
fn ranks(program: &Program, join: OperatorId, paths: &BTreeSet<OperatorId>) -> BTreeMap<OperatorId, BranchRank> {
    let op = |id: OperatorId| &program.operator(id).op;
    let is_channel = |id| matches!(op(id).kind(), Kind::Hop | Kind::Move);
    let is_stateless = |id| is_local(program, id) && !is_channel(id);
    let keeps_all = |id| is_stateless(id) && !matches!(op(id), Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_));
    let leading_to = |end: OperatorId, passes: &dyn Fn(OperatorId) -> bool| {
        let mut operators = upstream(program, end, |id| id == end || passes(id));
        operators.retain(|id| *id == end || passes(*id));
        operators
    };
    let stateless = leading_to(join, &is_stateless);
    let certain = leading_to(join, &keeps_all);
    let has_other_input = |id: OperatorId| program.operator(id).inputs.iter().any(|input| !paths.contains(input));
    let unions = paths.iter().filter(|id| *op(**id) == Op::Union && has_other_input(**id));
    let before_unions = Vec::from_iter(unions.map(|union| leading_to(*union, &is_stateless)));
    let rank = |id: OperatorId| BranchRank {
        has_state: !stateless.contains(&id),
        may_drop: !certain.contains(&id),
        unions: before_unions.iter().filter(|operators| operators.contains(&id)).count(),
    };
    leading_to(join, &|id| !is_channel(id)).into_iter().map(|id| (id, rank(id))).collect()
}
