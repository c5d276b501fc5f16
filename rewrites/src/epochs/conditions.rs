//! The decisions that the operators of a program allow.

use super::{Step, keys};
use crate::Key;
use crate::combiner::{self, Merge};
use std::collections::BTreeMap;
use suki_ir::check::{Closedness, Memo, Transparency, Vocabulary, closedness};
use suki_ir::dataflow::{Dataflow, inputs_first};
use suki_ir::{Fact, Kind, LocationKind, Op, OperatorId, Order, Program, Shape, Stream, TickKind, Ty, connectors};
use suki_subset::{Passed, Subset};

/// The plans of one program with epochs.
pub struct Space<'a> {
    pub(super) source: &'a Program,
    pub(super) streams: &'a [Stream],
    pub(super) subset: Subset,
    /// All operators, each after those that it reads within one epoch.
    pub(super) order: Vec<OperatorId>,
    /// The aggregates that can be combined.
    pub(super) merges: BTreeMap<OperatorId, Merge>,
    /// By operator.
    pub(super) allowed: Vec<Allowed>,
}

/// The freedom that a plan has with one operator.
#[derive(Clone, Debug, Default)]
pub(super) struct Allowed {
    /// Whether a new channel may carry its result.
    pub can_send: bool,
    /// A key that distributes its result if no reader needs a certain one.
    pub spreading_key: Option<Key>,
    /// Whether it is a `send` that a plan replaces by its own channels.
    pub is_crossable: bool,
    can_split: bool,
    /// The `send` before which it may run.
    crossed: Option<OperatorId>,
}

/// The use that an operator makes of the order of its input.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OrderUse {
    Ignores,
    Passes,
    Observes,
}

impl<'a> Space<'a> {
    /// Analyzes a program without errors. With `keeps_closures`, plans add only closures that Rust programs have compiled.
    pub fn of(source: &'a Program, streams: &'a [Stream], vocabulary: &Vocabulary, keeps_closures: bool) -> Self {
        let is_cut = |op: &Op| {
            matches!(op, Op::DeferTick { .. } | Op::NextRound)
                || suki_ir::scope::entered(op).is_some_and(|tick| source.tick_kind(tick).is_epoch())
        };
        let (order, allowed) = (inputs_first(source, |op| !is_cut(op)), vec![Allowed::default(); streams.len()]);
        let mut space = Space { source, streams, subset: Subset::of(source), order, merges: BTreeMap::new(), allowed };
        let readers = source.consumers();
        if space.subset.can_bind(keys::PARAMETER) && !space.shares_borrowed_stream(&readers) {
            space.analyze(&readers, vocabulary, keeps_closures);
        }
        space
    }

    /// Returns whether every plan runs the operator at its root process, on the same elements.
    pub fn is_pinned(&self, id: OperatorId) -> bool {
        let Allowed { is_crossable, can_split, crossed, .. } = &self.allowed[id.index()];
        !is_crossable && !can_split && crossed.is_none() && !self.merges.contains_key(&id)
    }

    /// Lists all steps, each after those that it reads within one epoch.
    pub(super) fn steps(&self) -> impl DoubleEndedIterator<Item = Step> {
        let both = self.order.iter().flat_map(|id| [true, false].map(|is_partial| Step { id: *id, is_partial }));
        both.filter(|step| !step.is_partial || self.merges.contains_key(&step.id))
    }

    pub(super) fn can_split(&self, step: Step) -> bool {
        step.is_partial || self.allowed[step.id.index()].can_split
    }

    /// Returns the `send` before which a step may run.
    pub(super) fn crossed_by(&self, step: Step) -> Option<OperatorId> {
        match self.op(step.id) {
            _ if !step.is_partial => self.allowed[step.id.index()].crossed,
            // Its step may panic, and a plan keeps that in the fault domain where the program has it.
            Op::Fold { .. } => None,
            _ => self.hop_before(step.id),
        }
    }

    fn op(&self, id: OperatorId) -> &'a Op {
        &self.source.operator(id).op
    }

    fn inputs(&self, id: OperatorId) -> &'a [OperatorId] {
        &self.source.operator(id).inputs
    }

    /// Returns the crossable `send` that an operator reads, directly or through operators that may be early.
    fn hop_before(&self, id: OperatorId) -> Option<OperatorId> {
        let input = self.inputs(id)[0];
        let allowed = &self.allowed[input.index()];
        if allowed.is_crossable { Some(input) } else { allowed.crossed }
    }

    fn analyze(&mut self, readers: &[Vec<OperatorId>], vocabulary: &Vocabulary, keeps_closures: bool) {
        let (source, streams) = (self.source, self.streams);
        let (closedness, transparency) =
            (closedness(source, vocabulary, &mut Memo::default()), Transparency::of(source, vocabulary));
        let is_closed = |id: OperatorId| closedness[id.index()] != Closedness::Open;
        let survives =
            |id: OperatorId| is_closed(id) && transparency.check_channel(&streams[id.index()].element).is_ok();
        let (is_free, keeps_order) = (self.free_operators(readers), self.observed_orders());
        let free: Vec<OperatorId> = self.order.iter().copied().filter(|id| is_free[id.index()]).collect();
        for id in free.iter().copied() {
            let stream = &streams[id.index()];
            // The result of a keyed aggregate is a table, which its readers use in place.
            let is_flowing = stream.shape == Shape::Collection || matches!(self.op(id), Op::KeyBy(_));
            self.allowed[id.index()].can_send = is_flowing && survives(id);
            self.allowed[id.index()].spreading_key = keys::spreading(&self.subset, stream);
        }
        for id in free {
            let Some(input) = self.inputs(id).first().copied().filter(|input| is_free[input.index()]) else { continue };
            let is_ordered = streams[input.index()].order != Order::None;
            let tolerates_disorder = !is_ordered || self.order_use(id) != OrderUse::Observes;
            if matches!(self.op(id), Op::Send { .. }) {
                let reads_hop = |reader: &OperatorId| self.op(*reader).kind() == Kind::Hop;
                self.allowed[id.index()].is_crossable = self.allowed[input.index()].can_send
                    && streams[id.index()].shape == Shape::Collection
                    && streams[id.index()].at != streams[input.index()].at
                    && closedness[id.index()] == Closedness::Closed
                    && source.operator(id).facts.iter().all(is_estimate)
                    && !readers[id.index()].iter().any(reads_hop);
            }
            self.allowed[id.index()].can_split = tolerates_disorder && !keeps_order[id.index()] && self.distributes(id);
            self.allowed[id.index()].crossed =
                self.hop_before(id).filter(|_| is_closed(id) && self.is_total(id, keeps_closures));
            if self.op(id).kind() == Kind::Aggregate && tolerates_disorder && is_closed(input) && survives(id) {
                let merge = combiner::merge_in_epoch((source, streams), &self.subset, id, keeps_closures);
                self.merges.extend(merge.map(|merge| (id, merge)));
            }
        }
    }

    /// Returns by operator whether a plan may consider it at all.
    ///
    /// These are the live operators of processes, directly in `whole` or `windows`. An epoch of `batches` is so short that the markers
    /// between partitions would cost more than its elements. Behind a `persist`, a channel would send the whole history in each epoch.
    fn free_operators(&self, readers: &[Vec<OperatorId>]) -> Vec<bool> {
        let mut is_free = vec![false; self.streams.len()];
        for id in Dataflow::of(self.source, self.streams).order {
            let Stream { scope, at, .. } = &self.streams[id.index()];
            let (kind, location) = (scope.map(|scope| self.source.tick_kind(scope)), self.source.location(*at));
            is_free[id.index()] = matches!(kind, Some(TickKind::Whole | TickKind::Windows { .. }))
                && location.kind == LocationKind::Process
                && !location.wishes.lazy;
        }
        let persists = |id: &OperatorId| *self.op(*id) == Op::Persist;
        let mut open: Vec<OperatorId> = self.source.operator_ids().filter(persists).collect();
        while let Some(id) = open.pop() {
            if std::mem::take(&mut is_free[id.index()]) {
                open.extend(&readers[id.index()]);
            }
        }
        is_free
    }

    /// Returns whether the partitions of an operator's inputs yield the partitions of its result, given suitable keys.
    fn distributes(&self, id: OperatorId) -> bool {
        let (op, inputs, shape) = (self.op(id), self.inputs(id), self.streams[id.index()].shape);
        let has_key = |position: usize, key: Key| {
            let input = inputs[position].index();
            self.allowed[input].can_send && keys::is_hashable(&self.subset, &self.streams[input].element, &key)
        };
        match op {
            Op::Join { .. } => has_key(0, keys::first()) && has_key(1, keys::first()),
            Op::AntiJoin => has_key(0, keys::first()) && has_key(1, Key::whole()),
            Op::Unique => has_key(0, Key::whole()),
            Op::DeferTick { init: None } => shape == Shape::Collection,
            _ if connectors::calls_program(op) => false,
            _ if op.kind() == Kind::Aggregate => shape == Shape::Keyed && has_key(0, keys::first()),
            _ => op.kind() == Kind::Stateless && self.is_flowing(id) && self.is_flowing(inputs[0]),
        }
    }

    fn is_flowing(&self, id: OperatorId) -> bool {
        matches!(self.streams[id.index()].shape, Shape::Collection | Shape::Keyed)
    }

    /// Returns whether an operator yields at most one element for each, and cannot panic.
    fn is_total(&self, id: OperatorId, has_overflow_checks: bool) -> bool {
        let (closure, passed) = match self.op(id) {
            Op::Map(closure) | Op::FilterMap(closure) => (closure, Passed::ByValue),
            Op::Filter(closure) | Op::KeyBy(closure) => (closure, Passed::ByReference),
            op => return *op == Op::Unordered,
        };
        let reader = self.subset.over(&self.streams[self.inputs(id)[0].index()].element);
        match has_overflow_checks {
            true => reader.total_with_overflow_checks(closure.text(), passed).is_ok(),
            false => reader.total(closure.text(), passed).is_ok(),
        }
    }

    fn order_use(&self, id: OperatorId) -> OrderUse {
        let input = self.inputs(id).first().map(|input| &self.streams[input.index()].element);
        match self.op(id) {
            Op::Union | Op::Values | Op::Keys | Op::Entries | Op::Unordered => OrderUse::Ignores,
            Op::Join { .. } | Op::Count => OrderUse::Ignores,
            Op::Fold { step, .. } | Op::Reduce(step) if step.has_attribute("commutative") => OrderUse::Ignores,
            // With comparisons of its own, a type may have distinct elements that tie.
            Op::Sort | Op::Unique | Op::Max | Op::Min
                if input.is_some_and(|element| keys::is_hashable(&self.subset, element, &Key::whole())) =>
            {
                OrderUse::Ignores
            }
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) => OrderUse::Passes,
            Op::Send { .. } | Op::DeferTick { .. } | Op::AntiJoin | Op::CrossSingleton => OrderUse::Passes,
            _ => OrderUse::Observes,
        }
    }

    /// Returns by operator whether its result has an order that affects the results of the program.
    fn observed_orders(&self) -> Vec<bool> {
        let uses: Vec<OrderUse> = self.source.operator_ids().map(|id| self.order_use(id)).collect();
        let observers = self.source.operator_ids().filter(|id| uses[id.index()] == OrderUse::Observes);
        let mut open: Vec<OperatorId> = observers.flat_map(|id| self.inputs(id)).copied().collect();
        let mut is_observed = vec![false; uses.len()];
        while let Some(id) = open.pop() {
            let is_ordered = self.streams[id.index()].order != Order::None;
            if is_ordered
                && !std::mem::replace(&mut is_observed[id.index()], true)
                && uses[id.index()] == OrderUse::Passes
            {
                open.extend(self.inputs(id).first());
            }
        }
        is_observed
    }

    /// Returns whether a stream that may borrow from `cross_singleton` could end up in two stages, which generated code cannot
    /// express. New channels change the stages, so such a program gets no other plan.
    fn shares_borrowed_stream(&self, readers: &[Vec<OperatorId>]) -> bool {
        fn may_borrow(ty: &Ty) -> bool {
            match ty {
                Ty::Unknown | Ty::Ref(_) => true,
                Ty::Tuple(items) | Ty::Path(_, items) => items.iter().any(may_borrow),
                Ty::Array(item, _) => may_borrow(item),
            }
        }
        let mut borrows = vec![false; self.streams.len()];
        self.order.iter().copied().filter(|id| self.streams[id.index()].scope.is_some()).any(|id| {
            let (op, is_lent) = (self.op(id), self.inputs(id).iter().any(|input| borrows[input.index()]));
            let is_owned = !may_borrow(&self.streams[id.index()].element) || op.kind() == Kind::Hop;
            borrows[id.index()] = *op == Op::CrossSingleton || is_lent && !is_owned;
            let follows_reader = *op == Op::CrossSingleton || op.kind() == Kind::Stateless;
            borrows[id.index()] && readers[id.index()].len() > usize::from(follows_reader)
        })
    }
}

/// Returns whether a fact only informs the cost model.
pub(crate) fn is_estimate(fact: &Fact) -> bool {
    matches!(fact, Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_) | Fact::Keys(_) | Fact::HotKey(_))
}
