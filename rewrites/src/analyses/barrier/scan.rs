//! Barriers for a `scan` that reads a union of frequent and rare events, in their order of arrival.

use super::operands::Operand;
use super::{Finder, Obstacle, require};
use crate::analyses::lineage::{Entries, EntryKey, Memo, apply};
use crate::analyses::observed::ObservedOrders;
use crate::analyses::{Observed, reached};
use crate::language::Node;
use crate::limits::{ACCUMULATING_SHARE_MIN, FEW_KEYS_MAX, GATHERING_SHARE};
use egg::Id;
use std::ops::Deref;
use std::rc::Rc;
use suki_ir::{Closure, Fact, Kind, Op, OperatorId, Order, Program, Shape, Span, Stream};
use suki_subset::{Gathering, Passed, Sharing, Value};

/// A `scan` whose partitions can share a part of its state.
#[derive(Clone, Debug)]
pub(crate) struct SharedScan {
    pub scan: OperatorId,
    /// The `arrival_order` before it, and the input of that, whose class has a union.
    pub order: OperatorId,
    pub union: OperatorId,
    /// That union, if an algebraic rule has derived it.
    pub derived_union: Option<Node>,
    /// The streams of the source from which its operands are computed.
    pub frequent: Vec<OperatorId>,
    pub rare: Vec<OperatorId>,
    /// The classes of the frequent and then the rare operands, where they differ from those streams.
    pub derived: Vec<Option<Id>>,
    pub results: Results,
    /// True if it has accumulators.
    accumulates: bool,
    pub keys: Rc<Entries>,
}

/// The way in which each result of a rare event is emitted once.
#[derive(Clone, Debug)]
pub(crate) enum Results {
    /// They come from sweeps, so each partition has its own.
    Own,
    /// All partitions compute the same results, so only one may emit them. The filter passes the events whose results come from sweeps.
    Muted(Option<Closure>),
    /// Some results are partial, and must be gathered and merged.
    Gathered(Gathering),
}

/// Returns the division of a scan's state that a barrier has for the forms of its frequent and its rare elements.
fn division<'a>(
    (program, streams, lineage): (&'a Program, &'a [Stream], &'a Memo),
    scan: OperatorId,
    [frequent, rare]: &[Vec<Value>; 2],
) -> Option<(Sharing<'a>, Rc<Entries>)> {
    let Op::Scan { init, step } = &program.operator(scan).op else { return None };
    let element = &streams[program.operator(scan).inputs[0].index()].element;
    lineage.divisions(init, step, element, frequent).find(|(sharing, _)| sharing.fits(frequent, rare))
}

/// Returns the division of a `scan` that `plan` runs behind a barrier. The plan must have no locks.
pub(crate) fn planned_division<'a>(
    plan: &'a Program,
    streams: &'a [Stream],
    scan: OperatorId,
    lineage: &'a Memo,
) -> Option<(Sharing<'a>, Rc<Entries>)> {
    division((plan, streams, lineage), scan, &lineage.subset().planned_events(plan, streams, scan))
}

/// Returns whether the fault domain of a `scan` declares keys that spread unevenly, and a plan may avoid them by copying all tables.
pub fn may_copy_tables(program: &Program, streams: &[Stream], scan: OperatorId, lineage: &Memo) -> bool {
    let Op::Scan { init, step } = &program.operator(scan).op else { return false };
    let domain = |id: OperatorId| program.root_of(streams[id.index()].at);
    let is_uneven = |fact: &Fact| matches!(fact, Fact::HotKey(_) | Fact::Keys(..=FEW_KEYS_MAX));
    let element = &streams[program.operator(scan).inputs[0].index()].element;
    program.operator_ids().any(|id| domain(id) == domain(scan) && program.operator(id).facts.iter().any(is_uneven))
        && lineage.divisions(init, step, element, &[]).any(|(sharing, _)| sharing.copies_all_tables())
}

fn forms<'a>(operands: impl IntoIterator<Item = &'a Operand>) -> Vec<Value> {
    operands.into_iter().flat_map(|operand| operand.forms.clone()).collect()
}

impl Finder<'_> {
    /// Lists the barriers of a `scan`, the cheapest first.
    pub(super) fn scan(
        &self,
        scan: OperatorId,
        observed: &dyn Deref<Target = ObservedOrders>,
    ) -> Result<Vec<SharedScan>, Obstacle> {
        let (Op::Scan { init, step }, stream) = (self.op(scan), &self.streams[scan.index()]) else {
            return Err(Obstacle::NothingShared);
        };
        let private_input = |id: OperatorId| Some(self.inputs(id)[0]).filter(|it| self.has_one_reader(*it));
        require(stream.shape == Shape::Collection, Obstacle::NothingShared)?;
        let order = private_input(scan).filter(|it| *self.op(*it) == Op::ArrivalOrder).ok_or(Obstacle::NoUnion)?;
        let union = private_input(order).ok_or(Obstacle::NoUnion)?;
        let (node, operands) = self.union(union).ok_or(Obstacle::NoUnion)?;
        let derived_union = (*self.op(union) != Op::Union).then_some(node);
        require(!self.view.restarts(stream.at), Obstacle::Restarts)?;
        // Nothing is rarer than an idle stream, and the analysis of a large step is slow.
        require((self.rate)(union) > 0.0, Obstacle::NotRare)?;
        let (lineage, element) = (self.lineage, &self.streams[order.index()].element);
        let needs_barrier = lineage.shared_keys(init, step, element).is_some();
        require(needs_barrier || may_copy_tables(self.program, self.streams, scan, lineage), Obstacle::NothingShared)?;
        let offered = |preferred: &[Value]| {
            let all = lineage.divisions(init, step, element, preferred).map(|(sharing, _)| sharing);
            let useful = all.filter(|sharing| needs_barrier || sharing.copies_all_tables());
            Vec::from_iter(useful.map(|sharing| self.barrier([scan, order, union], &operands, &sharing)))
        };
        // A variant that only counts can be rare, with a shared number, or frequent, with an accumulator.
        let is_busy =
            |id: OperatorId| (self.rate)(id) >= ACCUMULATING_SHARE_MIN * (self.rate)(union) && !self.is_timed(id);
        let mut found = offered(&[]);
        if found.iter().flatten().all(|it| it.rare.iter().copied().any(is_busy)) {
            found.extend(offered(&forms(operands.iter().filter(|it| is_busy(it.written)))));
        }
        let first_obstacle = found.iter().find_map(|it| it.as_ref().err().copied());
        let cost = |it: &SharedScan| {
            self.total_rate(&it.rare) + f64::from(it.gathers()) * GATHERING_SHARE * self.total_rate(&it.frequent)
        };
        let mut found: Vec<SharedScan> = found.into_iter().flatten().collect();
        found.iter_mut().for_each(|it| it.derived_union.clone_from(&derived_union));
        found.sort_by(|one, other| cost(one).total_cmp(&cost(other)));
        require(!found.is_empty(), first_obstacle.unwrap_or(Obstacle::NothingShared))?;
        require(!self.siblings.is_observer(order), Obstacle::Siblings)?;
        // This comes last, so that the obstacle means that only the order prevents a barrier.
        require(self.is_read_as_bag(scan, observed), Obstacle::OrderObserved).map(|()| found)
    }

    /// Returns the barrier whose frequent operands are those that are keyed in `proposed`.
    fn barrier(
        &self,
        [scan, order, union]: [OperatorId; 3],
        operands: &[Operand],
        proposed: &Sharing<'_>,
    ) -> Result<SharedScan, Obstacle> {
        let is_frequent =
            |it: &&Operand| it.forms.iter().all(|form| proposed.is_keyed(form)) && !self.is_timed(it.written);
        let (frequent, rare): (Vec<_>, Vec<_>) = operands.iter().partition(is_frequent);
        let events = [&frequent, &rare].map(|all| forms(all.iter().copied()));
        let derived = frequent.iter().chain(&rare).map(|it| it.derived).collect();
        let [frequent, rare] = [frequent, rare].map(|all| Vec::from_iter(all.iter().map(|it| it.written)));
        let (sharing, keys) =
            division((self.program, self.streams, self.lineage), scan, &events).ok_or(Obstacle::MixedOperand)?;
        let results = self.results([scan, order], &sharing, &events[1])?;
        require(!rare.is_empty(), Obstacle::NothingShared)?;
        require(self.total_rate(&rare) <= self.total_rate(&frequent), Obstacle::Reversed)?;
        require(self.total_rate(&rare) < self.total_rate(&frequent), Obstacle::NotRare)?;
        require(!sharing.misorders_ids(), Obstacle::IdOrder)?;
        require(!sharing.may_copy_ids(), Obstacle::UnknownField)?;
        let reader = self.lineage.subset().over(&self.streams[order.index()].element);
        let has_layout = |it: &&EntryKey| {
            it.tables.is_empty()
                || sharing.accesses.are_partitioned_at(&apply(&reader, &it.key, &Value::Element), &it.tables).is_ok()
        };
        let keys = Rc::new(Entries { keys: keys.keys.iter().filter(has_layout).cloned().collect() });
        require(!keys.keys.is_empty(), Obstacle::SeveralPositions)?;
        require(!sharing.may_overflow(), Obstacle::MayOverflow)?;
        let accumulates = !sharing.accumulators().is_empty();
        Ok(SharedScan { scan, order, union, derived_union: None, frequent, rare, derived, results, accumulates, keys })
    }

    fn results(
        &self,
        [scan, order]: [OperatorId; 2],
        sharing: &Sharing<'_>,
        rare: &[Value],
    ) -> Result<Results, Obstacle> {
        let (subset, element) = (self.lineage.subset(), |id: OperatorId| &self.streams[id.index()].element);
        if let Some(gathering) = sharing.gathering(rare) {
            let is_transparent = self.types.facts.transparency.check_channel(element(scan)).is_ok();
            require(is_transparent && self.types.can_name(element(scan)), Obstacle::OpaqueResults)?;
            return require(subset.can_gather(), Obstacle::TakenName).map(|()| Results::Gathered(gathering));
        }
        let (emits, reader) = (sharing.emits(rare).unwrap_or_default(), subset.over(element(order)));
        let unmuted =
            (emits.once && emits.per_entry).then(|| Closure::from_canonical(sharing.sweep_filter(), Span::NONE));
        let is_exact =
            |filter: &Closure| sharing.emits_once(rare, |it| reader.result(filter.text(), Passed::ByReference, it));
        require(unmuted.iter().all(is_exact), Obstacle::MixedResults)?;
        Ok(if emits.once { Results::Muted(unmuted) } else { Results::Own })
    }

    fn total_rate(&self, operands: &[OperatorId]) -> f64 {
        operands.iter().map(|id| (self.rate)(*id)).sum()
    }

    /// Returns the forms of the events in the busiest operand of the `union` that a scan reads, if it reads one.
    pub(super) fn frequent_forms(&self, scan: OperatorId) -> Vec<Value> {
        let union = self.inputs(self.inputs(scan)[0]).first().and_then(|input| self.union(*input));
        let operands = union.into_iter().flat_map(|(_, operands)| operands);
        let busiest = operands.max_by(|one, other| (self.rate)(one.written).total_cmp(&(self.rate)(other.written)));
        busiest.map(|operand| operand.forms).unwrap_or_default()
    }

    /// Returns whether a stream has the events of a timer or of `members`, which count as rare.
    fn is_timed(&self, id: OperatorId) -> bool {
        let before =
            |id: &OperatorId| self.inputs(*id).first().copied().filter(|_| self.op(*id).kind() == Kind::Stateless);
        let first = std::iter::successors(Some(id), before).take(self.readers.len()).last();
        first
            .is_some_and(|first| matches!(self.op(first), Op::Interval { .. } | Op::Random { .. } | Op::Members { .. }))
    }

    /// Returns whether the order of a stream is discarded before anything can observe it.
    fn is_read_as_bag(&self, id: OperatorId, observed: &dyn Deref<Target = ObservedOrders>) -> bool {
        let is_ordered = |id: OperatorId| self.streams[id.index()].order != Order::None;
        // The checker also counts readers that no output needs.
        let readers = reached([id], |id| if is_ordered(id) { self.readers[id.index()].clone() } else { Vec::new() });
        readers.into_iter().all(|id| self.view.is_needed(id))
            && self.view.class(id).is_some_and(|class| *observed.get(self.view, class) == Observed::None)
    }
}

impl SharedScan {
    pub fn gathers(&self) -> bool {
        matches!(self.results, Results::Gathered(_))
    }

    pub fn copies_all_tables(&self) -> bool {
        self.keys.keys.iter().all(|entry| entry.tables.is_empty())
    }

    /// Returns whether its plans need code beyond the program's closures, to filter events or to merge partial values.
    pub(crate) fn needs_new_code(&self) -> bool {
        self.accumulates || !matches!(self.results, Results::Own | Results::Muted(None))
    }
}
