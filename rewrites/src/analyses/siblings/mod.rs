//! Siblings: the elements that one input causes at a location, such as both halves of a transfer.
//!
//! A process handles all siblings before its next input, so a tick or a `scan` sees all of them or none. A channel delivers them one
//! by one. Plans therefore move siblings only in one message, or in one message for each key if they partition the state by that key.

mod choices;
mod packing;

pub(super) use choices::keep_together;
pub(super) use packing::{Packing, has_merged_siblings};

use super::reached;
use super::source::Source;
use crate::language::condition::Condition;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::{OnceCell, RefCell};
use std::collections::BTreeMap;
use suki_ir::check::operators_that_free;
use suki_ir::guarantees::{self, Results};
use suki_ir::{Kind, Op, Operator, OperatorId, Order, Shape, TickId};

type Operators = FxHashSet<OperatorId>;

/// The streams on which siblings travel to an *observer*: a tick, or the `arrival_order` of a `scan`.
#[derive(Default)]
pub(crate) struct Siblings {
    pub streams: Operators,
    /// Those among them after which one result may cover several keys: that of an unkeyed aggregate, or of a join with itself.
    aggregated: Operators,
    /// The streams whose elements cause the siblings.
    pub causes: Operators,
    /// The streams that fill a join on these paths before any input. If they were moved, an input could meet them one at a time.
    pub preloading: Operators,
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
    /// The streams on their way there, and those among them that only some of the siblings pass.
    streams: Operators,
    bypassed: Operators,
}

impl Siblings {
    pub(super) fn of(source: Source<'_>) -> Self {
        let (program, mut found) = (source.program, Self::default());
        if !source.conditions.hold(Condition::SiblingsTogether) {
            return found;
        }
        let mut paths = Paths::of(source);
        paths.observers = program.operator_ids().filter(|id| source.is_needed(*id) && paths.observes(*id)).collect();
        for id in paths.upstream(paths.observers.iter().copied()) {
            if paths.multiplies(id) {
                found.add(&paths, program.operator(id).inputs[0], &[id], vec![id]);
            }
            let branches = paths.next(id);
            if branches.len() > 1 {
                found.add(&paths, id, &branches, paths.meetings(id, false));
            }
        }
        found.preloading = paths.preloading(&found.streams);
        found
    }

    /// Adds the paths that begin with `branches`, which read `cause`. The operators `first` are the first that carry siblings.
    fn add(&mut self, paths: &Paths<'_>, cause: OperatorId, branches: &[OperatorId], first: Vec<OperatorId>) {
        let carrying = reached(first, |id| paths.carriers(id));
        let ends: Vec<OperatorId> = carrying.intersection(&paths.observers).copied().collect();
        if ends.is_empty() {
            return;
        }
        let aggregating: Vec<OperatorId> =
            ends.iter().copied().filter(|end| paths.aggregates(*end) || paths.is_joined_again(*end)).collect();
        self.causes.insert(cause);
        self.aggregated.extend(paths.streams_before(branches, &aggregating));
        let mut observers: BTreeMap<_, Vec<OperatorId>> = BTreeMap::new();
        ends.iter().for_each(|end| observers.entry(paths.entered_tick(*end).ok_or(*end)).or_default().push(*end));
        let bypassed = observers.values().flat_map(|ends| paths.bypassed(branches, ends)).collect();
        let streams = paths.streams_before(branches, &ends);
        self.streams.extend(&streams);
        self.origins.push(Origin { cause, branches: branches.to_vec(), ends, streams, bypassed });
    }

    /// Returns whether an `arrival_order` or the entry of a tick must take several results of one element together.
    pub(crate) fn is_observer(&self, id: OperatorId) -> bool {
        self.origins.iter().any(|origin| origin.ends.contains(&id))
    }
}

/// Returns the inputs whose elements may cause results of an operator. A watermark causes none.
fn causes(operator: &Operator) -> &[OperatorId] {
    &operator.inputs[..operator.inputs.len() - usize::from(super::combiner::has_watermark(&operator.op))]
}

struct Paths<'a> {
    source: Source<'a>,
    readers: Vec<Vec<OperatorId>>,
    /// The operators at which other input could come between siblings.
    observers: Operators,
    /// For each operator, whether it is a join that matches each element at most once.
    frees: OnceCell<Vec<bool>>,
    /// For each fork, the operators at which its paths meet, even if their filters exclude each other.
    meetings: RefCell<FxHashMap<OperatorId, Vec<OperatorId>>>,
}

impl<'a> Paths<'a> {
    /// Prepares the paths of a program, without their observers.
    fn of(source: Source<'a>) -> Self {
        let mut readers = source.program.consumers();
        for (id, readers) in source.program.operator_ids().zip(&mut readers) {
            readers.retain(|reader| causes(source.program.operator(*reader)).contains(&id));
        }
        Self { source, readers, observers: Operators::default(), frees: OnceCell::new(), meetings: RefCell::default() }
    }

    /// Returns the streams on the paths from `branches` to `ends`.
    fn streams_before(&self, branches: &[OperatorId], ends: &[OperatorId]) -> Operators {
        let before = self.upstream(ends.iter().flat_map(|end| self.inputs(*end)));
        let among = |ids: &[OperatorId]| ids.iter().copied().filter(|id| before.contains(id)).collect::<Vec<_>>();
        reached(among(branches), |id| among(&self.readers[id.index()]))
    }

    /// Returns the streams on the paths from `branches` to the operators `ends` of one observer that some other such path avoids.
    fn bypassed(&self, branches: &[OperatorId], ends: &[OperatorId]) -> Operators {
        let streams = self.streams_before(branches, ends);
        let leads_on = |id: &&OperatorId| streams.contains(*id) || ends.contains(*id);
        let onward = |id: OperatorId| self.readers[id.index()].iter().filter(leads_on);
        let mut entering: FxHashMap<OperatorId, usize> = FxHashMap::default();
        let first = branches.iter().filter(leads_on);
        first
            .clone()
            .chain(streams.iter().flat_map(|id| onward(*id)))
            .for_each(|id| *entering.entry(*id).or_default() += 1);
        // Inputs come first. All paths pass a stream if all edges that are open at that time lead to it.
        let (mut bypassed, mut waiting, mut open) = (streams.clone(), entering.clone(), first.clone().count());
        let mut edges = Vec::from_iter(first);
        while let Some(id) = edges.pop() {
            let left = waiting.entry(*id).and_modify(|left| *left -= 1).or_default();
            if *left == 0 && !ends.contains(id) {
                if open == entering[id] {
                    bypassed.remove(id);
                }
                open = open - entering[id] + onward(*id).count();
                edges.extend(onward(*id));
            }
        }
        bypassed
    }

    /// Returns the streams that carry recovered elements or the items of a `source_iter` to a join among `streams`.
    fn preloading(&self, streams: &Operators) -> Operators {
        let is_join = |id: OperatorId| matches!(self.op(id), Op::Join { .. } | Op::CrossProduct);
        let is_source =
            |id: &OperatorId| matches!(self.op(*id), Op::SourceIter { .. }) || self.op(*id).recovers().is_some();
        let mut open: Vec<OperatorId> = self.source.program.operator_ids().filter(is_source).collect();
        let mut first = Operators::default();
        while let Some(id) = open.pop() {
            if first.insert(id) {
                open.extend(self.readers[id.index()].iter().filter(|reader| match self.op(**reader) {
                    _ if is_join(**reader) => self.inputs(**reader)[..2].iter().all(|side| first.contains(side)),
                    op => op.kind() != Kind::Hop && self.entered_tick(**reader).is_none(),
                }));
            }
        }
        let among = |id: OperatorId| self.inputs(id).into_iter().filter(|it| first.contains(it)).collect::<Vec<_>>();
        reached(streams.iter().copied().filter(|id| is_join(*id)).flat_map(among), among)
    }

    fn frees(&self, id: OperatorId) -> bool {
        self.frees.get_or_init(|| operators_that_free(self.source.program))[id.index()]
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.source.program.operator(id).op
    }

    fn shape(&self, id: OperatorId) -> Shape {
        self.source.streams[id.index()].shape
    }

    /// Returns the [`causes`] of an operator that are at its own location.
    fn inputs(&self, id: OperatorId) -> Vec<OperatorId> {
        if self.op(id).kind() == Kind::Hop { Vec::new() } else { causes(self.source.program.operator(id)).to_vec() }
    }

    fn upstream(&self, from: impl IntoIterator<Item = OperatorId>) -> Operators {
        reached(from, |id| self.inputs(id))
    }

    fn entered_tick(&self, id: OperatorId) -> Option<TickId> {
        if let Op::Batch(tick) | Op::Snapshot(tick) = self.op(id) { Some(*tick) } else { None }
    }

    /// Returns whether an operator enters a tick whose results depend on its batches, or chooses the order of a `scan`.
    fn observes(&self, id: OperatorId) -> bool {
        let (program, streams) = (self.source.program, self.source.streams);
        if let Some(tick) = self.entered_tick(id) {
            let is_plain = |op: &Op| op.kind() == Kind::Stateless || matches!(op, Op::Batch(_));
            let inside = |at: OperatorId| {
                self.readers[at.index()]
                    .iter()
                    .copied()
                    .filter(|it| streams[it.index()].group() == Some(tick))
                    .collect()
            };
            return program.tick_kind(tick).is_scope()
                || !reached([id], inside).into_iter().all(|at| is_plain(self.op(at)));
        }
        let in_order = |at: OperatorId| {
            let passes =
                *self.op(at) == Op::ArrivalOrder || matches!(self.op(at).kind(), Kind::Stateless | Kind::Effect);
            if passes { self.next(at) } else { Vec::new() }
        };
        // A sequence keeps its siblings adjacent, and a tick has taken them together.
        *self.op(id) == Op::ArrivalOrder
            && streams[id.index()].group().is_none()
            && streams[self.inputs(id)[0].index()].order == Order::None
            && reached([id], in_order).into_iter().any(|at| matches!(self.op(at), Op::Scan { .. }))
    }

    /// Returns whether an observer enters a tick that computes or reads an unkeyed aggregate of its elements.
    fn aggregates(&self, end: OperatorId) -> bool {
        let is_inside = |id: OperatorId| self.source.streams[id.index()].group().is_some();
        let inside = reached([end], |id| if is_inside(id) && !self.is_value(id) { self.next(id) } else { Vec::new() });
        inside.into_iter().any(|id| self.is_value(id) || self.op(id).kind() == Kind::Aggregate && !self.is_keyed(id))
    }

    /// Returns whether a join pairs the results of an observer with each other, so that one pair may show several keys.
    fn is_joined_again(&self, end: OperatorId) -> bool {
        let behind = reached([end], |id| self.next(id));
        behind.iter().any(|id| {
            matches!(self.op(*id), Op::Join { .. } | Op::CrossProduct)
                && self.source.streams[id.index()].group().is_none()
                && self.inputs(*id)[..2].iter().all(|side| behind.contains(side))
        })
    }

    fn is_keyed(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Keyed | Shape::RunningKeyed)
    }

    fn is_value(&self, id: OperatorId) -> bool {
        matches!(self.shape(id), Shape::Singleton | Shape::Optional)
    }

    /// Returns whether an operator may yield several elements for one.
    fn multiplies(&self, id: OperatorId) -> bool {
        match self.results(id) {
            Results::Pairs => !self.frees(id),
            Results::ByClosure => !self.source.has_one_result(self.op(id)),
            Results::AtMostOne | Results::Separated | Results::Collective => false,
        }
    }

    fn results(&self, id: OperatorId) -> Results {
        guarantees::results(self.op(id), &self.source.streams[id.index()])
    }

    /// Returns the readers that get the siblings of a stream together, once for each argument.
    fn next(&self, id: OperatorId) -> Vec<OperatorId> {
        self.readers[id.index()].iter().copied().filter(|reader| self.results(*reader) != Results::Separated).collect()
    }

    /// Returns the streams that have several results of one element because `id` has.
    ///
    /// An aggregate turns them into one value, but that value may meet the others, or another aggregate of them.
    fn carriers(&self, id: OperatorId) -> Vec<OperatorId> {
        if self.is_value(id) {
            return Vec::new();
        }
        let mut found = self.next(id);
        if found.len() > 1 {
            found.extend(self.meetings.borrow_mut().entry(id).or_insert_with(|| self.meetings(id, true)).iter());
        }
        found
    }

    /// Returns the unions, joins and entries of ticks at which the results of one element of `fork` meet.
    ///
    /// If the fork `has_siblings`, even filters that exclude each other may each pass one of them.
    fn meetings(&self, fork: OperatorId, has_siblings: bool) -> Vec<OperatorId> {
        let branches = self.next(fork);
        /// The number of a branch, and an edge by which it reaches a union, a join or a tick.
        type Arrival = (usize, OperatorId, OperatorId);
        let mut arrivals: FxHashMap<Result<TickId, OperatorId>, Vec<Arrival>> = FxHashMap::default();
        let behind = branches.iter().flat_map(|branch| reached([*branch], |id| self.next(id)));
        let mut seen = Operators::default();
        // A value that several branches reach is one result, so it continues as a branch of its own.
        let merging: Operators = behind.filter(|id| self.is_value(*id) && !seen.insert(*id)).collect();
        let until_merged = |id: OperatorId| if merging.contains(&id) { Vec::new() } else { self.next(id) };
        let merged = reached(branches.iter().copied(), until_merged).into_iter().filter(|id| merging.contains(id));
        for (number, branch) in branches.iter().copied().chain(merged).enumerate() {
            let next = |id| if number < branches.len() { until_merged(id) } else { self.next(id) };
            let edges =
                reached([branch], next).into_iter().flat_map(|from| next(from).into_iter().map(move |to| (from, to)));
            for (from, to) in edges.chain((number < branches.len()).then_some((branch, branch))) {
                let stream = &self.source.streams[to.index()];
                let pairs = self.results(to) == Results::Pairs && stream.group().or(stream.scope).is_none();
                if pairs || *self.op(to) == Op::Union || self.entered_tick(to).is_some() {
                    arrivals.entry(self.entered_tick(to).ok_or(to)).or_default().push((number, from, to));
                }
            }
        }
        let met = arrivals.into_values().filter(|all| {
            let meet = |(one, from, to): &Arrival, (other, other_from, _): &Arrival| {
                one != other
                    && (from == to || from != other_from)
                    && (has_siblings
                        || *one.max(other) >= branches.len()
                        || !self.source.are_exclusive(fork, branches[*one], branches[*other]))
            };
            all.iter().any(|one| all.iter().any(|other| meet(one, other)))
        });
        met.flatten().map(|(.., to)| to).collect()
    }
}
