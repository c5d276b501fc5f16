//! Barriers for a `scan` that reads a union of frequent and rare events, in their order of arrival.

use super::{Finder, Obstacle, require};
use crate::Distribution;
use crate::encode::Encoded;
use crate::lineage::Memo;
use crate::rule::{Demand, Need};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Shape};
use suki_subset::{Passed, Value};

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
}

impl Finder<'_> {
    pub(super) fn scan<'m>(&self, scan: OperatorId, lineage: impl Fn() -> &'m Memo) -> Result<SharedScan, Obstacle> {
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
        require(self.is_read_as_bag(scan), Obstacle::OrderObserved)?;
        require(!self.may_restart_apart(stream.at), Obstacle::Restarts)?;
        let (lineage, element) = (lineage(), &self.streams[order.index()].element);
        lineage.shared_keys(init, step, element).ok_or(Obstacle::NothingShared)?;
        let sharing =
            lineage.subset().over(element).sharing(init.text(), step.text()).ok_or(Obstacle::NothingShared)?;
        let (mut frequent, mut rare, mut events) = (Vec::new(), Vec::new(), Vec::new());
        let mut open = vec![union];
        while let Some(id) = open.pop() {
            if *self.op(id) == Op::Union && self.has_one_reader(id) {
                open.extend(self.inputs(id).iter().rev());
                continue;
            }
            let event = self.event(id, lineage);
            if sharing.is_keyed(&event) && !self.is_timed(id) {
                frequent.push(id);
            } else {
                rare.push(id);
                events.push(event);
            }
        }
        let emits = sharing.emits(&events).ok_or(Obstacle::MixedOperand)?;
        require(!(emits.once && emits.per_entry), Obstacle::MixedResults)?;
        let rate = |operands: &[OperatorId]| operands.iter().map(|id| (self.rate)(*id)).sum::<f64>();
        require(!rare.is_empty(), Obstacle::NothingShared)?;
        require(rate(&rare) <= rate(&frequent), Obstacle::Reversed)?;
        require(rate(&rare) < rate(&frequent), Obstacle::NotRare)?;
        Ok(SharedScan { scan, order, union, frequent, rare, mutes: emits.once })
    }

    /// Returns the elements of an operand as the result of the closure that makes them.
    fn event(&self, mut id: OperatorId, lineage: &Memo) -> Value {
        for _ in &self.program.operators {
            let Some(input) = self.inputs(id).first().copied() else { break };
            let from = &self.streams[input.index()];
            let result = |f: &str| lineage.subset().over(&from.element).result(f, Passed::ByValue, &Value::Element);
            match self.op(id) {
                Op::Scan { step, .. } => return lineage.subset().emitted(step.text()),
                Op::Values | Op::KeyBy(_) => id = input,
                Op::FlatMap(f) if lineage.subset().returns_option(f.text()) => return result(f.text()).if_some(),
                Op::Map(f) => return result(f.text()),
                Op::FilterMap(f) => return result(f.text()).if_some(),
                Op::Filter(_) | Op::Unordered => id = input,
                Op::Send { .. } | Op::Broadcast { .. }
                    if self.program.location(from.at).kind == LocationKind::Process =>
                {
                    id = input
                }
                _ => break,
            }
        }
        Value::Element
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
    fn is_read_as_bag(&self, id: OperatorId) -> bool {
        let mut open = self.readers[id.index()].clone();
        while let Some(reader) = open.pop() {
            match self.op(reader) {
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) => {
                    open.extend(&self.readers[reader.index()])
                }
                Op::Unordered | Op::Union | Op::Unique | Op::Join { until: None } => {}
                op @ Op::Output { .. } if !self.program.shows_order(op) => {}
                _ => return false,
            }
        }
        true
    }
}

impl SharedScan {
    /// Lists the ways to feed the partitions of the scan `op`: the frequent operands by one key, then the rare ones.
    pub(super) fn needs(&self, encoded: &Encoded, demand: &Demand, op: &Op) -> Vec<Vec<Need>> {
        let (Op::Scan { init, step }, Distribution::Any) = (op, &demand.place.distribution) else { return Vec::new() };
        let element = &encoded.streams()[self.order.index()].element;
        let Some(entries) = encoded.graph.analysis.lineage.shared_keys(init, step, element) else { return Vec::new() };
        let class = |id: &OperatorId| encoded.classes[id.index()].map(|class| encoded.graph.find(class));
        let role = demand.place.role;
        let rare: Option<Vec<Need>> =
            self.rare.iter().filter_map(class).map(|it| encoded.announced(role, it)).collect();
        let Some(rare) = rare else { return Vec::new() };
        let needs = entries.keys.iter().map(|entry| {
            let spread =
                if entry.tables.is_empty() { Distribution::Any } else { Distribution::Hash(entry.key.clone()) };
            let frequent = self.frequent.iter().filter_map(class);
            let frequent = frequent.map(|class| encoded.need(role, spread.clone(), encoded.without_order(class)));
            frequent.chain(rare.iter().copied()).collect()
        });
        needs.collect()
    }
}
