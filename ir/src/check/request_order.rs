//! The order in which a process serves the branches of a [fork](super::requests), if a result reaches its `join` without a channel.
//!
//! The `join` notices a repeated key only if the request comes before its own result. A branch is therefore served the earlier, the
//! more certainly it carries the element that waits.

use super::requests::{is_local, request_paths, upstream};
use crate::connectors::is_write;
use crate::reach::reached;
use crate::{Kind, Op, OperatorId, Program};
use std::collections::{BTreeMap, BTreeSet};

/// The position of a branch among those that reach one `join` within a process. Fields are compared in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct BranchRank {
    /// A request reaches the `join` through stateless operators alone.
    has_state: bool,
    /// If one branch passes every element on, the elements of the other never wait for it.
    may_drop: bool,
    /// The number of unions with other streams on the way. Requests wait for the results that such a stream brings later.
    unions: usize,
}

/// Returns for each pair of a fork and a reader that must wait for other readers a number, by which the readers are sorted.
pub(crate) fn late_branches(program: &Program) -> BTreeMap<(OperatorId, OperatorId), usize> {
    let mut paths: BTreeMap<OperatorId, BTreeSet<OperatorId>> = BTreeMap::new();
    request_paths(program).into_iter().for_each(|path| paths.entry(path.join).or_default().extend(path.streams));
    // For each fork, the pairs of an earlier and a later reader. Each join adds its own.
    let mut orders: BTreeMap<OperatorId, BTreeSet<[OperatorId; 2]>> = BTreeMap::new();
    for (join, streams) in paths {
        let ranks = ranks(program, join, &streams);
        for fork in streams {
            let branches =
                Vec::from_iter(ranks.iter().filter(|(reader, _)| program.operator(**reader).inputs.contains(&fork)));
            for (earlier, rank) in &branches {
                for (later, _) in branches.iter().filter(|(_, other)| other > rank) {
                    orders.entry(fork).or_default().insert([**earlier, **later]);
                }
            }
        }
    }
    let mut late = BTreeMap::new();
    for (fork, mut pairs) in orders {
        for [earlier, later] in order_of_replay(program, fork) {
            pairs.remove(&[later, earlier]);
            pairs.insert([earlier, later]);
        }
        let before =
            |reader: OperatorId| pairs.iter().filter(move |[_, later]| *later == reader).map(|[earlier, _]| *earlier);
        // A reader has more ancestors than each reader before it. Readers on a cycle have equally many, so the text decides.
        late.extend(pairs.iter().map(|[_, later]| ((fork, *later), reached([*later], before).len())));
    }
    late
}

/// Lists the pairs of readers that keep the order of the text, because they bring the elements of a recovered log to one operator that
/// fixes their order.
fn order_of_replay(program: &Program, fork: OperatorId) -> Vec<[OperatorId; 2]> {
    let op = |id: OperatorId| &program.operator(id).op;
    let passes_on = |id: OperatorId| matches!(op(id).kind(), Kind::Stateless | Kind::Effect);
    if !upstream(program, fork, passes_on)
        .iter()
        .any(|id| op(*id).recovers().is_some() || matches!(op(*id), Op::PersistTo { .. }))
    {
        return Vec::new();
    }
    let consumers = program.consumers();
    let observers = |reader: OperatorId| {
        let mut behind = reached([reader], |id| if passes_on(id) { consumers[id.index()].clone() } else { Vec::new() });
        behind.retain(|id| matches!(op(*id), Op::ArrivalOrder | Op::Batch(_)) || is_write(op(*id)));
        behind
    };
    let readers = &consumers[fork.index()];
    let pairs = readers.iter().flat_map(|earlier| readers.iter().map(move |later| [*earlier, *later]));
    pairs.filter(|[earlier, later]| earlier < later && !observers(*earlier).is_disjoint(&observers(*later))).collect()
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
