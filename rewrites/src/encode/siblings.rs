//! Siblings: the elements that one input causes at a location, such as both halves of a transfer.
//!
//! A process handles all siblings before its next input, so a tick or a `scan` sees all of them or none. A channel delivers them one
//! by one. Plans may therefore separate siblings only to partition state by key. Otherwise they must travel in one message.

mod packing;

pub(super) use packing::Packing;

use super::Encoded;
use super::logs::reached;
use crate::condition::Condition;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::OnceCell;
use suki_ir::check::operators_that_free;
use suki_ir::combiner::LIFT;
use suki_ir::{Kind, Op, OperatorId, Shape, TickId};

type Operators = FxHashSet<OperatorId>;

/// The streams on which siblings travel to a tick or to an unkeyed `scan`.
#[derive(Default)]
pub(super) struct Siblings {
    /// The streams that only a partitioning by key may move.
    pub streams: Operators,
    /// The streams that no plan may move, because an unkeyed aggregate follows. Such an aggregate may run at partitions too.
    pub aggregated: Operators,
    /// The streams whose elements cause the siblings.
    pub causes: Operators,
    origins: Vec<Origin>,
}

/// An operator that yields several results for one element, or a fork.
struct Origin {
    /// The stream that it reads.
    cause: OperatorId,
    /// The operator, or the readers of the fork.
    branches: Vec<OperatorId>,
    /// The observers that its siblings reach.
    ends: Vec<OperatorId>,
}

impl Siblings {
    pub(super) fn of(encoded: &Encoded) -> Self {
        let (program, mut found) = (encoded.program(), Self::default());
        if !encoded.conditions.hold(Condition::SiblingsTogether) {
            return found;
        }
        let mut paths = Paths::of(encoded);
        paths.observers = program.operator_ids().filter(|id| encoded.is_needed(*id) && paths.observes(*id)).collect();
        for id in paths.upstream(paths.observers.iter().copied()) {
            if paths.multiplies(id) {
                found.add(&paths, program.operator(id).inputs[0], &[id], vec![id]);
            }
            let branches = paths.next(id);
            if branches.len() > 1 {
                found.add(&paths, id, &branches, paths.meetings(id, &branches));
            }
        }
        found
    }

    /// Adds the paths that begin with `branches`, which read `cause`. The operators `first` are the first that carry siblings.
    fn add(&mut self, paths: &Paths<'_>, cause: OperatorId, branches: &[OperatorId], first: Vec<OperatorId>) {
        let carrying = reached(first, |id| paths.next(id));
        let ends: Vec<OperatorId> = carrying.intersection(&paths.observers).copied().collect();
        if ends.is_empty() {
            return;
        }
        let aggregating: Vec<OperatorId> = ends.iter().copied().filter(|end| paths.aggregates(*end)).collect();
        self.causes.insert(cause);
        self.aggregated.extend(paths.streams_before(branches, &aggregating));
        self.streams.extend(paths.streams_before(branches, &ends));
        self.origins.push(Origin { cause, branches: branches.to_vec(), ends });
    }
}

impl Encoded {
    /// Returns whether an `arrival_order` must pass on several results of one element without other input between them.
    pub(crate) fn observes_siblings(&self, order: OperatorId) -> bool {
        self.siblings.origins.iter().any(|origin| origin.ends.contains(&order))
    }

    /// Returns whether no element of `fork` passes two of its readers.
    pub(super) fn are_exclusive(&self, fork: OperatorId, one: OperatorId, other: OperatorId) -> bool {
        let reader = self.graph.analysis.lineage.subset().over(&self.streams()[fork.index()].element);
        reader.are_exclusive(&self.program().operator(one).op, &self.program().operator(other).op)
    }
}

struct Paths<'a> {
    encoded: &'a Encoded,
    readers: Vec<Vec<OperatorId>>,
    /// The operators at which other input could come between siblings.
    observers: Operators,
    /// By operator: whether it is a join that matches each element at most once.
    frees: OnceCell<Vec<bool>>,
}

impl<'a> Paths<'a> {
    /// Prepares the paths of a program, without their observers.
    fn of(encoded: &'a Encoded) -> Self {
        Self {
            encoded,
            readers: encoded.program().consumers(),
            observers: Operators::default(),
            frees: OnceCell::new(),
        }
    }

    /// Returns the streams on the paths from `branches` to `ends`.
    fn streams_before(&self, branches: &[OperatorId], ends: &[OperatorId]) -> Operators {
        let before = self.upstream(ends.iter().flat_map(|end| self.inputs(*end)));
        let among = |ids: &[OperatorId]| ids.iter().copied().filter(|id| before.contains(id)).collect::<Vec<_>>();
        reached(among(branches), |id| among(&self.readers[id.index()]))
    }

    fn frees(&self, id: OperatorId) -> bool {
        self.frees.get_or_init(|| operators_that_free(self.encoded.program()))[id.index()]
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.encoded.program().operator(id).op
    }

    fn shape(&self, id: OperatorId) -> Shape {
        self.encoded.streams()[id.index()].shape
    }

    /// Returns the inputs of an operator that are at its own location.
    fn inputs(&self, id: OperatorId) -> Vec<OperatorId> {
        if self.op(id).kind() == Kind::Hop { Vec::new() } else { self.encoded.program().operator(id).inputs.clone() }
    }

    fn upstream(&self, from: impl IntoIterator<Item = OperatorId>) -> Operators {
        reached(from, |id| self.inputs(id))
    }

    fn entered_tick(&self, id: OperatorId) -> Option<TickId> {
        if let Op::Batch(tick) | Op::Snapshot(tick) = self.op(id) { Some(*tick) } else { None }
    }

    /// Returns whether an operator enters a tick, or chooses the order of an unkeyed `scan`.
    fn observes(&self, id: OperatorId) -> bool {
        let in_order = |at: OperatorId| {
            let passes = at == id || matches!(self.op(at).kind(), Kind::Stateless | Kind::Effect);
            if passes && self.shape(at) == Shape::Collection { self.next(at) } else { Vec::new() }
        };
        self.entered_tick(id).is_some()
            || *self.op(id) == Op::ArrivalOrder
                && reached([id], in_order).into_iter().any(|at| matches!(self.op(at), Op::Scan { .. }))
    }

    /// Returns whether an observer enters a tick that computes or reads an unkeyed aggregate of its elements.
    fn aggregates(&self, end: OperatorId) -> bool {
        let is_inside = |id: OperatorId| self.encoded.streams()[id.index()].group().is_some();
        let inside = reached([end], |id| if is_inside(id) { self.next(id) } else { Vec::new() });
        inside.into_iter().any(|id| self.is_value(id) || self.op(id).kind() == Kind::Aggregate && !self.is_keyed(id))
    }

    fn is_keyed(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Keyed | Shape::RunningKeyed)
    }

    fn is_value(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Singleton | Shape::Optional)
    }

    /// Returns whether an operator may yield several elements for one.
    fn multiplies(&self, id: OperatorId) -> bool {
        match self.op(id) {
            Op::CrossProduct => true,
            Op::Join { .. } => !self.frees(id),
            Op::FlatMap(closure) => {
                closure.text() != LIFT && !self.encoded.graph.analysis.lineage.subset().returns_option(closure.text())
            }
            Op::Scan { step, .. } => !self.encoded.graph.analysis.lineage.subset().emits_at_most_one(step.text()),
            _ => false,
        }
    }

    /// Returns the readers that get the siblings of a stream together, once for each argument.
    fn next(&self, id: OperatorId) -> Vec<OperatorId> {
        let keeps = |reader: &OperatorId| match self.op(*reader) {
            Op::Unordered => self.encoded.streams()[reader.index()].group().is_some(),
            Op::PersistTo { .. } | Op::DeferTick { .. } => false,
            op => !matches!(op.kind(), Kind::Hop | Kind::Sink),
        };
        self.readers[id.index()].iter().copied().filter(|reader| !self.is_value(id) && keeps(reader)).collect()
    }

    /// Returns the unions and the entries of ticks at which the results of one element of `fork` meet.
    fn meetings(&self, fork: OperatorId, branches: &[OperatorId]) -> Vec<OperatorId> {
        /// The number of a branch, and an edge by which it reaches a union or a tick.
        type Arrival = (usize, OperatorId, OperatorId);
        let mut arrivals: FxHashMap<Result<TickId, OperatorId>, Vec<Arrival>> = FxHashMap::default();
        for (number, branch) in branches.iter().enumerate() {
            let behind = reached([*branch], |id| self.next(id));
            let edges = behind.iter().flat_map(|from| self.next(*from).into_iter().map(|to| (*from, to)));
            for (from, to) in edges.chain([(*branch, *branch)]) {
                if *self.op(to) == Op::Union || self.entered_tick(to).is_some() {
                    arrivals.entry(self.entered_tick(to).ok_or(to)).or_default().push((number, from, to));
                }
            }
        }
        let met = arrivals.into_values().filter(|all| {
            let meet = |(one, from, to): &Arrival, (other, other_from, _): &Arrival| {
                one != other
                    && (from == to || from != other_from)
                    && !self.encoded.are_exclusive(fork, branches[*one], branches[*other])
            };
            all.iter().any(|one| all.iter().any(|other| meet(one, other)))
        });
        met.flatten().map(|(.., to)| to).collect()
    }
}
