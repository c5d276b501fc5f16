//! Barriers for a `scan` that reads a union of frequent and rare events, in their order of arrival.

use super::{Finder, Obstacle, require};
use crate::encode::Encoded;
use crate::lineage::{Entries, Memo};
use crate::order::observers;
use crate::rule::{Demand, Need};
use crate::{Distribution, Rejection};
use std::rc::Rc;
use suki_ir::barrier::is_announcement;
use suki_ir::{Closure, Kind, LocationKind, Op, OperatorId, Program, Shape, Span, Stream};
use suki_subset::{Passed, Sharing, Value};

/// A `scan` whose partitions can share a part of its state.
#[derive(Clone, Debug)]
pub(crate) struct SharedScan {
    pub scan: OperatorId,
    /// The `arrival_order` before it, and the union before that.
    pub order: OperatorId,
    pub union: OperatorId,
    /// The operands of the union.
    pub frequent: Vec<OperatorId>,
    pub rare: Vec<OperatorId>,
    /// Whether every partition computes the same results for a rare event, so that only one may emit them.
    pub mutes: bool,
    /// The filter for those rare events whose results are not muted, because they come from sweeps.
    pub unmuted: Option<Closure>,
    keys: Rc<Entries>,
}

/// Returns the keys and the partitioned tables of a `scan` that `plan` runs behind a barrier.
pub fn planned_keys(plan: &Program, streams: &[Stream], scan: OperatorId, lineage: &Memo) -> Option<Rc<Entries>> {
    let finder = Finder::new(plan, streams, &|_| 0.0);
    let Op::Scan { init, step } = finder.op(scan) else { return None };
    let order = finder.inputs(scan)[0];
    let operands = finder.operands(*finder.inputs(order).first()?, lineage);
    let mut divisions = lineage.divisions(init, step, &streams[order.index()].element);
    divisions.find(|(sharing, _)| fits(sharing, &operands, |id| is_announcement(plan, id))).map(|(_, keys)| keys)
}

/// An operand of a union, with the forms of its elements.
type Operand = (OperatorId, Vec<Value>);

/// Returns whether the rare operands have only global variants, and the others only keyed ones.
fn fits(sharing: &Sharing<'_>, operands: &[Operand], is_rare: impl Fn(OperatorId) -> bool) -> bool {
    operands.iter().all(|(id, forms)| match is_rare(*id) {
        true => sharing.emits(forms).is_some(),
        false => forms.iter().all(|form| sharing.is_keyed(form)),
    })
}

impl Finder<'_> {
    /// Returns the barrier of a `scan`. The conditions that need no analysis of its closures come first.
    pub(super) fn scan(&self, scan: OperatorId) -> Result<SharedScan, Obstacle> {
        require(matches!(self.op(scan), Op::Scan { .. }), Obstacle::NothingShared)?;
        require(self.is_read_as_bag(scan), Obstacle::OrderObserved)?;
        self.scan_as_bag(scan)
    }

    /// Returns the barrier that a `scan` would have if nothing observed the order of its results.
    pub(super) fn scan_as_bag(&self, scan: OperatorId) -> Result<SharedScan, Obstacle> {
        let (Op::Scan { init, step }, stream) = (self.op(scan), &self.streams[scan.index()]) else {
            return Err(Obstacle::NothingShared);
        };
        let only = |id: OperatorId, op: Op| {
            Some(self.inputs(id)[0])
                .filter(|it| *self.op(*it) == op && self.has_one_reader(*it))
                .ok_or(Obstacle::NoUnion)
        };
        require(stream.shape == Shape::Collection, Obstacle::NothingShared)?;
        let order = only(scan, Op::ArrivalOrder)?;
        let union = only(order, Op::Union)?;
        require(!self.may_restart_apart(stream.at), Obstacle::Restarts)?;
        // Nothing is rarer than an idle stream, and the analysis of a large step is slow.
        require((self.rate)(union) > 0.0, Obstacle::NotRare)?;
        let (lineage, element) = (self.lineage(), &self.streams[order.index()].element);
        lineage.shared_keys(init, step, element).ok_or(Obstacle::NothingShared)?;
        let (operands, divisions) =
            (self.operands(union, lineage), Vec::from_iter(lineage.divisions(init, step, element)));
        let rate = |operands: &[OperatorId]| operands.iter().map(|id| (self.rate)(*id)).sum::<f64>();
        let divided = |(sharing, _): &(Sharing<'_>, _)| {
            let is_frequent =
                |(id, forms): &&Operand| forms.iter().all(|it| sharing.is_keyed(it)) && !self.is_timed(*id);
            let (frequent, rare): (Vec<_>, Vec<_>) = operands.iter().partition(is_frequent);
            let events: Vec<Value> = rare.iter().flat_map(|(_, forms)| forms.clone()).collect();
            let [frequent, rare] = [frequent, rare].map(|all| Vec::from_iter(all.iter().map(|(id, _)| *id)));
            // `planned_keys` must find the same division.
            let first = divisions.iter().find(|(sharing, _)| fits(sharing, &operands, |id| rare.contains(&id)));
            let (sharing, keys) = first.ok_or(Obstacle::MixedOperand)?;
            let emits = sharing.emits(&events).unwrap_or_default();
            let unmuted =
                (emits.once && emits.per_entry).then(|| Closure::from_canonical(sharing.sweep_filter(), Span::NONE));
            let reader = lineage.subset().over(element);
            let is_exact = |filter: &Closure| {
                sharing.emits_once(&events, |it| reader.result(filter.text(), Passed::ByReference, it))
            };
            require(unmuted.iter().all(is_exact), Obstacle::MixedResults)?;
            require(!rare.is_empty(), Obstacle::NothingShared)?;
            require(rate(&rare) <= rate(&frequent), Obstacle::Reversed)?;
            require(rate(&rare) < rate(&frequent), Obstacle::NotRare)?;
            Ok(SharedScan { scan, order, union, frequent, rare, mutes: emits.once, unmuted, keys: keys.clone() })
        };
        let cost = |found: &Result<SharedScan, Obstacle>| found.as_ref().map_or(f64::INFINITY, |it| rate(&it.rare));
        divisions.iter().map(divided).min_by(|a, b| cost(a).total_cmp(&cost(b))).unwrap_or(Err(Obstacle::NothingShared))
    }

    /// Returns the forms of the events in the busiest operand of the `union` that a scan reads, if it reads one.
    pub(super) fn frequent_forms(&self, scan: OperatorId) -> Vec<Value> {
        let union = self.inputs(self.inputs(scan)[0]).first().filter(|id| *self.op(**id) == Op::Union);
        let operands = union.into_iter().flat_map(|union| self.operands(*union, self.lineage()));
        operands.max_by(|one, other| (self.rate)(one.0).total_cmp(&(self.rate)(other.0))).unzip().1.unwrap_or_default()
    }

    /// Lists the operands of nested unions.
    fn operands(&self, union: OperatorId, lineage: &Memo) -> Vec<Operand> {
        let (mut open, mut found) = (vec![union], Vec::new());
        while let Some(id) = open.pop() {
            match *self.op(id) == Op::Union && self.has_one_reader(id) {
                true => open.extend(self.inputs(id).iter().rev()),
                false => found.push((id, lineage.subset().forms(self.program, self.streams, id))),
            }
        }
        found
    }

    /// Returns whether a stream has the events of a timer, which stay at the root process.
    fn is_timed(&self, id: OperatorId) -> bool {
        let before =
            |id: &OperatorId| self.inputs(*id).first().copied().filter(|_| self.op(*id).kind() == Kind::Stateless);
        let first = std::iter::successors(Some(id), before).take(self.readers.len()).last();
        first
            .is_some_and(|first| matches!(self.op(first), Op::Interval { .. } | Op::Random { .. } | Op::Members { .. }))
    }

    /// Returns whether the order of a stream is discarded before anything can observe it.
    ///
    /// A channel from a cluster member discards it too, unless a state behind it depends on the order of each sender. Unlike a
    /// process, a member promises no prefix of its elements after a crash.
    fn is_read_as_bag(&self, id: OperatorId) -> bool {
        let is_member = matches!(self.program.location(self.streams[id.index()].at).kind, LocationKind::Cluster { .. });
        observers(self.program, &self.readers, id).into_iter().all(|observer| {
            is_member && self.op(observer).kind() == Kind::Hop && !self.delivery().by_sender[observer.index()]
        })
    }
}

impl SharedScan {
    /// Lists the ways to feed the partitions of the scan: the frequent operands by one key, then the rare ones.
    pub(super) fn needs(&self, encoded: &Encoded, demand: &Demand) -> Vec<Vec<Need>> {
        if demand.place.distribution != Distribution::Any {
            return Vec::new();
        }
        if encoded.keeps_closures && self.unmuted.is_some() {
            encoded.reject(demand, Rejection::NewClosure);
            return Vec::new();
        }
        let class = |id: &OperatorId| encoded.classes[id.index()].map(|class| encoded.graph.find(class));
        let role = demand.place.role;
        let rare: Option<Vec<Need>> =
            self.rare.iter().filter_map(class).map(|it| encoded.announced(role, it)).collect();
        let Some(rare) = rare else { return Vec::new() };
        let needs = self.keys.keys.iter().map(|entry| {
            let spread =
                if entry.tables.is_empty() { Distribution::Any } else { Distribution::Hash(entry.key.clone()) };
            let frequent = self.frequent.iter().filter_map(class);
            let frequent = frequent.map(|class| encoded.need(role, spread.clone(), encoded.without_order(class)));
            frequent.chain(rare.iter().copied()).collect()
        });
        needs.collect()
    }
}
