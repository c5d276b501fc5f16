//! Tick groups at a helper of several parts: each part has ticks of its own, for the keys that it has.

use super::Placing;
use crate::encode::View;
use crate::operators::any_aggregate;
use std::collections::BTreeSet;
use suki_certificate::Distribution;
use suki_ir::{Kind, Op, OperatorId, Order, Shape, TickId};
use suki_subset::Value;

impl Placing<'_> {
    /// Whether an operator of a group yields for a key what it would if the ticks of all parts were one.
    pub(super) fn of_group(&self, id: OperatorId, tick: TickId, rule: &str) -> Result<(), String> {
        if rule == "split-stateless-tick" {
            return self.stateless_group(tick);
        }
        if !self.idle_ticks[tick.index()] {
            return Err("a partitioned tick group is affected by ticks without input".into());
        }
        if !matches!(self.stream(id).shape, Shape::Collection | Shape::Keyed) {
            return Err("a per-tick aggregate is partitioned".into());
        }
        match self.op(id) {
            Op::Batch(_) if self.view.origins[id.index()].is_some_and(|batch| self.heard.contains(&batch)) => {
                Err("a sequence whose order is observable enters a partitioned tick".into())
            }
            Op::AllTicks if *self.distribution(id) == Distribution::Any => self.scattered(self.inputs(id)[0]),
            Op::Batch(_) | Op::AllTicks | Op::Persist | Op::Delta | Op::DeferTick { .. } => self.same_key(id),
            // What the group's own ticks make is read by the tick after, for all keys at once.
            Op::Snapshot(_) if self.view.is_own_snapshot(id) => {
                Err("a value of the atomic region is partitioned".into())
            }
            Op::Snapshot(_) => self.same_key(id),
            Op::AntiJoin => self.anti_join(id),
            any_aggregate!() => self.ordered(id),
            _ => self.row(id, rule),
        }
    }

    /// Checks a group that each partition runs on whichever elements it has.
    fn stateless_group(&self, tick: TickId) -> Result<(), String> {
        let is_inside = |id: &OperatorId| self.stream(*id).group() == Some(tick);
        let is_unordered = |id: OperatorId| {
            self.view.origins[id.index()].is_some_and(|origin| self.written[origin.index()].order == Order::None)
        };
        let mut batches = 0;
        for member in
            self.view.program.operator_ids().filter(|id| is_inside(id) || self.inputs(*id).iter().any(is_inside))
        {
            match self.op(member) {
                Op::Batch(_) | Op::AllTicks if !is_unordered(member) => {
                    return Err(
                        "the input or output of a tick without keys is ordered, but would be partitioned".into()
                    );
                }
                Op::Batch(_) if *self.distribution(self.inputs(member)[0]) == Distribution::Replicated => {
                    return Err("a replicated stream would be counted once per partition".into());
                }
                Op::Batch(_) => batches += 1,
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) | Op::Union => {}
                Op::Values | Op::Keys | Op::Entries | Op::Unordered | Op::FilterIfSome | Op::AllTicks => {}
                any_aggregate!() => {}
                _ => return Err("a tick that may keep state is partitioned without a key".into()),
            }
            if *self.claims[member.index()] != Distribution::Any {
                return Err("the distribution of a stream in a tick without keys is unknown".into());
            }
        }
        let is_combiner = self.view.program.tick(tick).name.starts_with(suki_ir::combiner::TICK_PREFIX);
        if batches == 1 || is_combiner {
            Ok(())
        } else {
            Err("a tick with several inputs is partitioned without a key".into())
        }
    }

    /// What is left out comes by itself, to where the pairs of its key are.
    fn anti_join(&self, id: OperatorId) -> Result<(), String> {
        let [left, right] = *self.inputs(id) else { return Err("it does not have two inputs".into()) };
        let key = self.hash(id)?;
        self.keys.same(self.hash(left)?, key)?;
        self.keys.determined_by_first(key)?;
        self.keys.canonical_type(&self.stream(right).element)?;
        let pair = Value::Tuple(vec![Value::Element, Value::Element]);
        self.keys.over(&self.stream(right).element);
        let before = self.keys.of(self.hash(right)?, &Value::Element)?;
        self.keys.pulled_back(key, &pair, &before)
    }
}

/// The batches that take a sequence whose order was not decided for them alone. Then an answer to its last element tells that those
/// before it have been heard, also by the ticks of other parts.
pub(super) fn heard_in_order(source: &View<'_>) -> BTreeSet<OperatorId> {
    let program = source.program;
    let readers = program.consumers();
    let is_known = |batch: OperatorId| {
        let mut stream = program.operator(batch).inputs[0];
        if source.streams[stream.index()].order != Order::Total {
            return false;
        }
        for _ in &program.operators {
            let operator = program.operator(stream);
            match &operator.op {
                _ if readers[stream.index()].len() != 1 => return true,
                Op::ArrivalOrder if source.streams[operator.inputs[0].index()].order != Order::Total => return false,
                Op::ArrivalOrder => stream = operator.inputs[0],
                op if matches!(op.kind(), Kind::Stateless | Kind::Effect) => stream = operator.inputs[0],
                _ => return true,
            }
        }
        true
    };
    let batches = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Batch(_)));
    batches.filter(|batch| is_known(*batch)).collect()
}
