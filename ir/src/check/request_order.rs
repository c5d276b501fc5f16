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
///
/// The forks of a recovered log are left out if they [keep the order of the text](keeps_textual_order).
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
    for (fork, pairs) in orders.into_iter().filter(|(fork, _)| !keeps_textual_order(program, *fork)) {
        let before =
            |reader: OperatorId| pairs.iter().filter(move |[_, later]| *later == reader).map(|[earlier, _]| *earlier);
        // A reader has more ancestors than each reader before it. Readers on a cycle have equally many, so the text decides.
        late.extend(pairs.iter().map(|[_, later]| ((fork, *later), reached([*later], before).len())));
    }
    late
}

/// Returns whether a fork has the elements of a recovered log, and two of its stateless branches reach an operator that fixes their order.
fn keeps_textual_order(program: &Program, fork: OperatorId) -> bool {
    let (op, readers) = (|id: OperatorId| &program.operator(id).op, program.consumers());
    let fixes_order = |id: &OperatorId| matches!(op(*id), Op::ArrivalOrder | Op::Batch(_)) || is_write(op(*id));
    let passes_on = |id: OperatorId| matches!(op(id).kind(), Kind::Stateless | Kind::Effect);
    let observers = |reader: &OperatorId| {
        let behind = reached([*reader], |id| if passes_on(id) { readers[id.index()].clone() } else { Vec::new() });
        behind.into_iter().filter(fixes_order)
    };
    let mut seen = BTreeSet::new();
    upstream(program, fork, |id| op(id).kind() != Kind::Hop).iter().any(|id| op(*id).recovers().is_some())
        && readers[fork.index()].iter().flat_map(observers).any(|id| !seen.insert(id))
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
