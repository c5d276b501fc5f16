//! The elements of one key of an `ordered_by` stay in order up to the operators that observe it, and a crash leaves a prefix of them.
//!
//! That holds if they take one route: one instance has them at the `ordered_by`, and after each channel.

use super::{Broken, Classes, Flow, Graph, reached};
use crate::conditions::Placing;
use std::collections::BTreeSet;
use suki_certificate::{Distribution, Key};
use suki_ir::{OperatorId, Order, key_order};
use suki_subset::{Subset, Value};

impl Graph<'_> {
    /// Lists the `values` of each `ordered_by`.
    fn key_order_starts(&self) -> impl Iterator<Item = OperatorId> {
        self.ids().filter(|id| key_order::start(self.view.program, *id).is_some())
    }

    /// Returns the streams that keep the order of `starts`.
    fn carrying(&self, starts: impl IntoIterator<Item = OperatorId>) -> BTreeSet<OperatorId> {
        let passes = |id: &OperatorId| self.keeps_order(*id) || self.flow(*id) == Flow::Union;
        reached(starts, |id| self.readers[id.index()].iter().copied().filter(passes))
    }

    /// Returns whether an operator observes the order of its input. A network operator does so when its sender crashes.
    fn observes(&self, id: OperatorId) -> bool {
        match self.flow(id) {
            Flow::Output => self.view.program.shows_order(self.op(id)),
            Flow::Log => self.ids().any(|it| self.writer(it) == Some(id)),
            flow => self.fixes_order(id) || matches!(flow, Flow::Entry | Flow::Hop),
        }
    }

    /// Lists the operators that observe the order of `start`.
    fn observers(&self, start: OperatorId) -> impl Iterator<Item = OperatorId> {
        let readers = self.carrying([start]).into_iter().flat_map(|id| self.readers[id.index()].iter().copied());
        readers.filter(|id| self.observes(*id))
    }
}

impl Placing<'_> {
    /// Returns the operators of the plan at which elements with one key may be reordered.
    pub(super) fn lost_key_orders(&self, source: &Graph<'_>, plan: &Graph<'_>, classes: &Classes) -> Vec<Broken> {
        let lost = |id| (id, String::from("elements with the same key of an `ordered_by` may take different routes"));
        let mut broken = Vec::new();
        // Every observer still gets the order, through the operators that the source has.
        for written in source.key_order_starts() {
            let key_by = source.inputs(written)[0];
            let is_same = |id: &OperatorId| {
                let planned = plan.inputs(*id)[0];
                classes.are_equal(key_by, planned) && self.stream(planned).order == self.written[key_by.index()].order
            };
            let planned =
                BTreeSet::from_iter(plan.key_order_starts().filter(is_same).flat_map(|id| plan.observers(id)));
            for observer in source.observers(written) {
                let mut copies =
                    plan.ids().filter(|id| plan.flow(*id) == source.flow(observer) && classes.are_equal(observer, *id));
                broken.extend(copies.find(|id| !planned.contains(id)).map(lost));
            }
        }
        let carrying = plan.carrying(plan.key_order_starts());
        let is_read = |id: &OperatorId| plan.readers[id.index()].iter().any(|reader| plan.observes(*reader));
        let last = carrying.iter().copied().filter(|id| plan.flow(*id) == Flow::Hop || is_read(id));
        let mut kept = reached(last, |id| plan.inputs(id).iter().copied().filter(|input| carrying.contains(input)));
        // The ticks of different partitions are unrelated, so the order must also last from an `arrival_order` to a partitioned tick.
        let is_local = |id: OperatorId| plan.keeps_order(id) && plan.flow(id) != Flow::Hop;
        let before = |id: &OperatorId| {
            let passes = self.stream(*id).order == Order::Total && (is_local(*id) || plan.flow(*id) == Flow::Choice);
            passes.then(|| plan.inputs(*id)[0])
        };
        for entry in plan.ids().filter(|id| plan.flow(*id) == Flow::Entry && self.rule(*id) == "split-by-key") {
            let path = std::iter::successors(plan.inputs(entry).first().copied(), before).take(plan.readers.len());
            let path = Vec::from_iter(path);
            if path.last().is_some_and(|first| carrying.contains(first)) {
                kept.extend(path);
            }
        }
        for id in kept.iter().copied().filter(|id| self.is_split(self.place(*id))) {
            let is_routed_by_order_key = |route: &Key| {
                self.keys.over(&self.stream(id).element);
                self.keys.of(route, &Value::Element).is_ok_and(|route| {
                    let plan = (self.view.program, self.view.streams);
                    self.keys.subset.is_fixed_by_order_key(plan, &|id| kept.contains(&id), id, &route)
                })
            };
            let is_together = match (key_order::start(self.view.program, id), self.distribution(id)) {
                (Some(_), Distribution::Hash(route)) if is_routed_by_order_key(route) => true,
                (Some(key_by), _) => self.has_each_key_at_one_partition(key_by),
                (None, Distribution::Hash(route)) if plan.flow(id).is_channel() => is_routed_by_order_key(route),
                (None, _) => true,
            };
            broken.extend((!is_together).then(|| lost(id)));
        }
        broken
    }

    /// Returns whether equal keys of a `key_by` arise at one partition: its input is partitioned by them, or comes from a `scan` that is.
    fn has_each_key_at_one_partition(&self, key_by: OperatorId) -> bool {
        let (program, input) = (self.view.program, self.inputs(key_by)[0]);
        self.keys.over(&self.stream(key_by).element);
        if let Some(key) = self.hash(key_by).ok().filter(|key| self.keys.determined_by_first(key).is_ok()) {
            return self.keys.keeps_groups(&self.stream(key_by).element, &Value::Element.field("0"), key).is_ok();
        }
        let (Some((scan, stages)), Some(key)) = (Subset::scan_before(program, key_by), key_order::key(self.op(key_by)))
        else {
            return false;
        };
        self.keys.over(&self.stream(input).element);
        let (key, events) = (self.keys.borrowed(key.text(), &Value::Element), self.inputs(scan)[0]);
        self.keys.over(&self.stream(events).element);
        let route = self.hash(events).and_then(|route| self.keys.of(route, &Value::Element));
        self.rule(scan) == "implement-scan"
            && route.is_ok_and(|route| {
                self.keys.subset.fixes_route_of_scan((program, self.view.streams), (scan, &stages), &key, &route)
            })
    }
}
