//! The side conditions that determine how a plan may place each operator of an epoch.

use super::{Step, keys};
use crate::Key;
use crate::analyses::combiner::Merge;
use crate::analyses::{combiner, lineage, ticks};
use std::borrow::Cow;
use std::collections::BTreeMap;
use suki_ir::check::{Closedness, Memo, Transparency, Vocabulary, closedness};
use suki_ir::dataflow::{Dataflow, inputs_first};
use suki_ir::scope::{histories, split};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Program, Shape, Stream, TickKind, connectors};
use suki_subset::Passed;

/// The plans of one program with epochs.
pub struct Space<'a> {
    pub(crate) source: Cow<'a, Program>,
    pub(crate) streams: Cow<'a, [Stream]>,
    pub(crate) lineage: lineage::Memo,
    /// All operators, each after those that it reads within one epoch.
    pub(crate) order: Vec<OperatorId>,
    /// The aggregates that can be combined.
    pub(crate) merges: BTreeMap<OperatorId, Merge>,
    /// The [feeds](split::feed) of the files that can be split. Each is split entirely or not at all.
    pub(crate) feeds: Vec<Vec<OperatorId>>,
    /// The allowed decisions for each operator.
    pub(crate) allowed: Vec<Allowed>,
    /// See [`Space::of`].
    pub(crate) keeps_closures: bool,
}

/// The decisions that a plan may make for one operator.
#[derive(Clone, Debug, Default)]
pub(crate) struct Allowed {
    /// True if a new channel may carry its result.
    pub can_send: bool,
    /// A key that distributes its result if no reader needs a certain one.
    pub spreading_key: Option<Key>,
    /// True if it is a `send` that a plan replaces by its own channels.
    pub is_crossable: bool,
    /// True if it is a `write_to` whose rows partitions may encode.
    pub can_format: bool,
    can_split: bool,
    /// The `send` before which it may run.
    crossed: Option<OperatorId>,
}

impl<'a> Space<'a> {
    /// Analyzes a program without errors. With `keeps_closures`, plans add only closures that Rust programs have compiled.
    pub fn of(source: &'a Program, streams: &'a [Stream], vocabulary: &Vocabulary, keeps_closures: bool) -> Self {
        let is_cut = |op: &Op| {
            matches!(op, Op::DeferTick { .. } | Op::NextRound)
                || suki_ir::scope::entered(op).is_some_and(|tick| source.tick_kind(tick).is_epoch())
        };
        let (order, allowed) = (inputs_first(source, |op| !is_cut(op)), vec![Allowed::default(); streams.len()]);
        let mut space = Space {
            source: Cow::Borrowed(source),
            streams: Cow::Borrowed(streams),
            lineage: lineage::Memo::of(source),
            order,
            merges: BTreeMap::new(),
            feeds: Vec::new(),
            allowed,
            keeps_closures,
        };
        let readers = source.consumers();
        if space.lineage.subset().can_bind(keys::PARAMETER) && !space.shares_borrowed_stream(&readers) {
            space.analyze((source, streams), &readers, vocabulary);
        }
        space
    }

    pub(crate) fn into_owned(self) -> Space<'static> {
        let Space { source, streams, lineage, order, merges, feeds, allowed, keeps_closures } = self;
        let (source, streams) = (Cow::Owned(source.into_owned()), Cow::Owned(streams.into_owned()));
        Space { source, streams, lineage, order, merges, feeds, allowed, keeps_closures }
    }

    /// Returns whether every plan runs the operator at its root process, on the same elements.
    pub fn is_pinned(&self, id: OperatorId) -> bool {
        let Allowed { is_crossable, can_format, can_split, crossed, .. } = &self.allowed[id.index()];
        !is_crossable && !can_format && !can_split && crossed.is_none() && !self.merges.contains_key(&id)
    }

    /// Lists all steps, each after those that it reads within one epoch.
    pub(crate) fn steps(&self) -> impl DoubleEndedIterator<Item = Step> {
        let both = self.order.iter().flat_map(|id| [true, false].map(|is_partial| Step { id: *id, is_partial }));
        both.filter(|step| !step.is_partial || self.merges.contains_key(&step.id))
    }

    pub(crate) fn can_split(&self, step: Step) -> bool {
        step.is_partial || self.allowed[step.id.index()].can_split
    }

    /// Returns the `send` before which a step may run.
    pub(crate) fn crossed_by(&self, step: Step) -> Option<OperatorId> {
        match self.op(step.id) {
            _ if !step.is_partial => self.allowed[step.id.index()].crossed,
            // Its step may panic, and a plan keeps that in the fault domain where the program has it.
            Op::Fold { .. } => None,
            _ => self.hop_before(step.id),
        }
    }

    pub(crate) fn op(&self, id: OperatorId) -> &Op {
        &self.source.operator(id).op
    }

    pub(crate) fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.source.operator(id).inputs
    }

    /// Returns the crossable `send` that an operator reads, directly or through operators that may be early.
    fn hop_before(&self, id: OperatorId) -> Option<OperatorId> {
        let input = self.inputs(id)[0];
        let allowed = &self.allowed[input.index()];
        if allowed.is_crossable { Some(input) } else { allowed.crossed }
    }

    fn analyze(
        &mut self,
        (source, streams): (&Program, &[Stream]),
        readers: &[Vec<OperatorId>],
        vocabulary: &Vocabulary,
    ) {
        let keeps_closures = self.keeps_closures;
        let (closedness, transparency) =
            (closedness(source, vocabulary, &mut Memo::default()), Transparency::of(source, vocabulary));
        let is_closed = |id: OperatorId| closedness[id.index()] != Closedness::Open;
        let survives =
            |id: OperatorId| is_closed(id) && transparency.check_channel(&streams[id.index()].element).is_ok();
        let (is_free, keeps_order) = (self.free_operators(), self.observed_orders());
        let (is_history, borrows) = (histories(source), self.borrowed_streams());
        let free: Vec<OperatorId> = self.order.iter().copied().filter(|id| is_free[id.index()]).collect();
        for id in free.iter().copied() {
            let stream = &streams[id.index()];
            // The result of a keyed aggregate is a table, which its readers use in place.
            let is_flowing = stream.shape == Shape::Collection || matches!(self.op(id), Op::KeyBy(_));
            self.allowed[id.index()].can_send =
                is_flowing && survives(id) && !is_history[id.index()] && !borrows[id.index()];
            self.allowed[id.index()].can_split = matches!(self.op(id), Op::Number { .. });
            self.allowed[id.index()].spreading_key = keys::spreading(self, stream);
        }
        for feed in source.operator_ids().filter_map(|id| split::feed(source, readers, id)) {
            let is_bound = |id: &OperatorId| {
                connectors::calls_program(self.op(*id))
                    || streams[id.index()].scope.is_some() && keeps_order[id.index()]
            };
            if !feed.iter().any(is_bound) {
                for id in feed.iter().copied() {
                    self.allowed[id.index()].can_split = true;
                    self.allowed[id.index()].can_send |= source.operator(id).op == Op::Late && survives(id);
                }
                self.feeds.push(feed);
            }
        }
        for id in free {
            let Some(input) = self.inputs(id).first().copied().filter(|input| is_free[input.index()]) else { continue };
            let tolerates_disorder = self.tolerates_disorder(id);
            if matches!(self.op(id), Op::Send { .. }) {
                let reads_hop = |reader: &OperatorId| self.op(*reader).kind() == Kind::Hop;
                self.allowed[id.index()].is_crossable = self.allowed[input.index()].can_send
                    && streams[id.index()].shape == Shape::Collection
                    && streams[id.index()].at != streams[input.index()].at
                    && closedness[id.index()] == Closedness::Closed
                    && source.operator(id).facts.iter().all(combiner::is_estimate)
                    && !readers[id.index()].iter().any(reads_hop);
            }
            let distributes = !keeps_order[id.index()] && self.distributes(id);
            let path = (distributes && !tolerates_disorder).then(|| self.ordered_path(id, readers)).flatten();
            self.allowed[id.index()].can_split = distributes && tolerates_disorder || path.is_some();
            for member in path.into_iter().flatten() {
                self.allowed[member.index()] = Allowed { can_split: true, ..Allowed::default() };
            }
            self.allowed[id.index()].can_format = matches!(self.op(id), Op::Write(_))
                && readers[id.index()].is_empty()
                && streams[input.index()].shape == Shape::Collection
                && matches!(self.allowed[input.index()], Allowed { can_send: true, spreading_key: Some(_), .. });
            self.allowed[id.index()].crossed = self.hop_before(id).filter(|_| is_closed(id) && self.is_total(id));
            let is_aggregate = self.op(id).kind() == Kind::Aggregate && !is_history[id.index()];
            if is_aggregate && tolerates_disorder && is_closed(input) && survives(id) {
                let merge = combiner::merge_in_epoch((source, streams), self.lineage.subset(), id, keeps_closures);
                self.merges.extend(merge.map(|merge| (id, merge)));
            }
        }
    }

    /// Returns for each operator whether a plan may change its placement.
    ///
    /// These are the live operators of processes in `whole` or `windows`. An epoch of `batches` is so short that the markers
    /// between partitions would cost more than its elements.
    fn free_operators(&self) -> Vec<bool> {
        let mut is_free = vec![false; self.streams.len()];
        for id in Dataflow::of(&self.source, &self.streams).order {
            let Stream { scope, at, .. } = &self.streams[id.index()];
            let (kind, location) =
                (scope.map(|scope| self.source.tick_kind(self.source.epoch_of(scope))), self.source.location(*at));
            is_free[id.index()] = matches!(kind, Some(TickKind::Whole | TickKind::Windows { .. }))
                && location.kind == LocationKind::Process
                && !location.wishes.lazy;
        }
        is_free
    }

    /// Returns whether the partitions of an operator's inputs yield the partitions of its result, given suitable keys.
    fn distributes(&self, id: OperatorId) -> bool {
        let (op, inputs, shape) = (self.op(id), self.inputs(id), self.streams[id.index()].shape);
        let has_key = |position: usize, key: Key| {
            let input = inputs[position].index();
            keys::is_hashable(self.lineage.subset(), &self.streams[input].element, &key)
        };
        match op {
            Op::Join { .. } => has_key(0, keys::first()) && has_key(1, keys::first()),
            Op::AntiJoin => has_key(0, keys::first()) && has_key(1, Key::whole()),
            Op::Unique | Op::Delta => has_key(0, Key::whole()),
            Op::DeferTick { init: None } | Op::NextRound | Op::Persist | Op::Batch(_) | Op::AllTicks => {
                self.streams[inputs[0].index()].shape == Shape::Collection
            }
            Op::CrossSingleton => shape == Shape::Collection && matches!(self.op(inputs[1]), Op::Number { .. }),
            _ if connectors::calls_program(op) => false,
            _ if op.kind() == Kind::Aggregate || matches!(op, Op::Scan { .. }) => {
                shape == Shape::Keyed && has_key(0, keys::first())
            }
            _ => op.kind() == Kind::Stateless && self.is_flowing(id) && self.is_flowing(inputs[0]),
        }
    }

    /// Returns whether both the first input and the result of an operator are in an epoch or one of its loops.
    pub(crate) fn stays_in_epoch(&self, id: OperatorId) -> bool {
        [self.inputs(id)[0], id].iter().all(|id| self.streams[id.index()].scope.is_some())
    }

    fn is_flowing(&self, id: OperatorId) -> bool {
        matches!(self.streams[id.index()].shape, Shape::Collection | Shape::Keyed)
    }

    /// Returns whether an operator yields at most one element for each, and cannot panic.
    fn is_total(&self, id: OperatorId) -> bool {
        let (closure, passed) = match self.op(id) {
            Op::Map(closure) | Op::FilterMap(closure) => (closure, Passed::ByValue),
            Op::Filter(closure) | Op::KeyBy(closure) => (closure, Passed::ByReference),
            op => return *op == Op::Unordered,
        };
        let reader = self.lineage.subset().over(&self.streams[self.inputs(id)[0].index()].element);
        reader.total(closure.text(), passed).is_ok()
    }

    /// Returns whether a stream that may borrow from `cross_singleton` could end up in two stages, which generated code cannot
    /// express. New channels change the stages, so such a program gets no other plan.
    fn shares_borrowed_stream(&self, readers: &[Vec<OperatorId>]) -> bool {
        let borrows = self.borrowed_streams();
        // The physical plan runs such a reader in the stage of its input.
        let copies = |reader: &OperatorId| {
            matches!(self.op(*reader), Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_)) && !borrows[reader.index()]
        };
        self.source.operator_ids().filter(|id| borrows[id.index()]).any(|id| {
            let (op, readers) = (self.op(id), &readers[id.index()]);
            let follows_reader = *op == Op::CrossSingleton || op.kind() == Kind::Stateless;
            readers.len() > usize::from(follows_reader) && !(*op == Op::CrossSingleton && readers.iter().all(copies))
        })
    }

    /// Returns for each operator whether its elements may borrow from `cross_singleton`.
    fn borrowed_streams(&self) -> Vec<bool> {
        let mut borrows = vec![false; self.streams.len()];
        for id in self.order.iter().copied().filter(|id| self.streams[id.index()].scope.is_some()) {
            let (op, is_lent) = (self.op(id), self.inputs(id).iter().any(|input| borrows[input.index()]));
            let is_owned = ticks::is_owned(&self.streams[id.index()].element) || op.kind() == Kind::Hop;
            borrows[id.index()] = *op == Op::CrossSingleton || is_lent && !is_owned;
        }
        borrows
    }
}
