//! Commits: the `#[synced]` network operators and the `ready` operators of lazy locations.
//!
//! A commit waits only for the logs of the processes that its element has passed through. So if an input has several results, of which one
//! may be committed, the others must reach their durable state without leaving the process.

use super::reached;
use super::source::Source;
use crate::language::condition::Condition;
use rustc_hash::FxHashSet;
use suki_ir::durability::{Durability, has_state};
use suki_ir::{Fact, Kind, LocationId, Op, OperatorId};

type Operators = FxHashSet<OperatorId>;

/// The restrictions under which the commits of a plan cover the same state as those of its source.
#[derive(Default)]
pub(crate) struct Commits {
    /// The streams that are read in the process that computes them.
    pub unmoved: Operators,
    /// The streams that are computed once. Each copy would have a log of its own.
    pub single: Operators,
    /// The streams that are computed in the root process.
    pub at_root: Operators,
}

impl Commits {
    pub(super) fn of(source: Source<'_>) -> Self {
        let (program, mut found) = (source.program, Self::default());
        if source.conditions.hold(Condition::CommitsCoverState) {
            program.location_ids().filter(|at| program.location(*at).wishes.lazy).for_each(|at| found.add(source, at));
        }
        found
    }

    fn add(&mut self, source: Source<'_>, at: LocationId) {
        let (program, streams) = (source.program, source.streams);
        let (durability, readers) = (Durability::of(program, streams), program.consumers());
        let op = |id: OperatorId| &program.operator(id).op;
        let is_here = |id: OperatorId| program.root_of(streams[id.index()].at) == at;
        let is_hop = |id: OperatorId| op(id).kind() == Kind::Hop;
        let inputs = |id: OperatorId| if is_hop(id) { Vec::new() } else { program.operator(id).inputs.clone() };
        let lasting_inputs = |id| inputs(id).into_iter().filter(|input| !durability.is_volatile(*input)).collect();
        let all = |is: &dyn Fn(OperatorId) -> bool| -> Operators {
            program.operator_ids().filter(|id| source.is_needed(*id) && is(*id)).collect()
        };
        let committed = |commit: &OperatorId| program.operator(*commit).inputs[0];
        let commits = all(&|id| {
            let is_synced = is_hop(id) && program.operator(id).facts.contains(&Fact::Synced);
            (is_synced || *op(id) == Op::Ready) && is_here(committed(&id))
        });
        let states = all(&|id| is_here(id) && !durability.is_volatile(id) && has_state(op(id), &streams[id.index()]));
        if commits.is_empty() || states.is_empty() {
            return;
        }
        let before_commit = reached(commits.iter().map(committed), inputs);
        let before_state = reached(states.iter().flat_map(|id| lasting_inputs(*id)), lasting_inputs);
        let local_readers = |id: OperatorId| readers[id.index()].iter().copied().filter(|reader| !is_hop(*reader));
        let branches = |id: OperatorId| {
            let matters = |id: &&OperatorId| {
                commits.contains(id)
                    || !is_hop(**id) && [&before_commit, &before_state, &states].iter().any(|all| all.contains(id))
            };
            Vec::from_iter(readers[id.index()].iter().filter(matters).copied())
        };
        let is_fork = |id: OperatorId| branches(id).len() > 1;
        // Filters may sort requests by their kind. A kind that bypasses all state may be meant to commit the others.
        let requests = reached(states.iter().copied(), inputs);
        let copies = |id: OperatorId| {
            let all = branches(id);
            let overlaps = |at: usize| all[..at].iter().any(|other| !source.are_exclusive(id, all[at], *other));
            all.len() > 1 && (0..all.len()).any(|at| !requests.contains(&all[at]) || overlaps(at))
        };
        let shared = &before_commit & &before_state;
        let splits = shared.iter().copied().filter(|id| copies(*id) || !is_one_to_one(op(*id)));
        self.unmoved.extend(shared.iter().filter(|id| is_fork(**id)));
        self.unmoved.extend(reached(splits, |id| local_readers(id).filter(|id| before_state.contains(id)).collect()));
        self.single.extend(shared.iter().filter(|id| is_hop(**id) || is_fork(**id)).chain(&states));

        // A state and a synced network operator without a common input are related only by the log of their process.
        let related = reached(shared, |id| local_readers(id).collect());
        let synced = commits.iter().filter(|id| is_hop(**id)).map(committed);
        if synced.clone().chain(states.iter().copied()).any(|id| !related.contains(&id)) {
            self.unmoved.extend(synced.clone());
            self.at_root.extend(synced.chain(states));
        }
    }
}

/// Returns whether an operator yields at most one element for each input, and stores none.
fn is_one_to_one(op: &Op) -> bool {
    match op.kind() {
        Kind::Stateless => !matches!(op, Op::FlatMap(_)),
        Kind::Source | Kind::Hop | Kind::Move | Kind::Effect | Kind::Boundary | Kind::Sink => true,
        Kind::Ordered => *op == Op::ArrivalOrder,
        Kind::Keyed | Kind::Aggregate | Kind::InTick => false,
    }
}
