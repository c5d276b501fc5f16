//! Operators at a helper of several parts: what their inputs must be for the result to be as claimed.

use super::Placing;
use crate::operators::any_aggregate;
use suki_certificate::Distribution;
use suki_ir::{Op, OperatorId, Order, Shape};
use suki_subset::Value;

const WHOLE: &str = "it is indivisible, but would be partitioned";
const NO_ROW: &str = "it is not known to be partitionable";

impl Placing<'_> {
    /// The row of an operator that is no source, sink, edge or part of a tick.
    pub(super) fn row(&self, id: OperatorId, rule: &str) -> Result<(), String> {
        match self.op(id) {
            Op::Join { until: None } | Op::CrossProduct if rule.ends_with("-replicated") => self.beside_replicas(id),
            Op::Union => self.union(id),
            Op::Join { until } => {
                self.watermark(id, until.is_some())?;
                self.join(id)
            }
            Op::Quorum { key, until, .. } => {
                self.watermark(id, until.is_some())?;
                self.quorum(id, key.text())
            }
            Op::Unique => {
                self.same_key(id)?;
                self.keys.keeps_groups(&self.stream(id).element, &Value::Element, self.hash(id)?)
            }
            Op::Scan { .. } if rule == crate::locks::RULE => self.locked(id),
            Op::Scan { init, step } if self.stream(id).shape != Shape::Keyed => {
                let input = self.inputs(id)[0];
                match self.distribution(id) {
                    Distribution::Any => self.keys.determined_by_entry(self.hash(input)?, init.text(), step.text()),
                    Distribution::Hash(key) => {
                        self.keys.determined_by_entry(self.hash(input)?, init.text(), step.text())?;
                        self.keys.copied_by_scan(key, self.hash(input)?, init.text(), step.text())
                    }
                    _ => Err("global state is partitioned".into()),
                }
            }
            // Orders of parts are those of one sequence, which nobody reads as a whole.
            Op::ArrivalOrder if self.stream(id).shape != Shape::Keyed => self.same_key(id),
            Op::Scan { .. } | Op::ArrivalOrder => self.ordered(id),
            Op::Merge if rule == "split-merge" => self.split_merge(id),
            Op::Merge | Op::CrossProduct | Op::Deal { .. } => Err(WHOLE.into()),
            any_aggregate!() => self.running(id),
            op @ Op::Inspect(_) if suki_ir::connectors::writes_to_program(op) => {
                Err("an external program must be started by one process".into())
            }
            Op::Inspect(_) => {
                self.keeps_order(id, "an ordered computation must run at one instance")?;
                self.each_once(id)
            }
            // A log that is recovered is checked where it is read. Nothing reads the order in others.
            Op::PersistTo { .. } => self.each_once(id),
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) => self.stateless(id),
            Op::Values | Op::Keys | Op::Entries | Op::Unordered => self.stateless(id),
            Op::Input { .. } | Op::Interval { .. } | Op::SourceIter { .. } | Op::Random { .. } => Err(NO_ROW.into()),
            Op::Recover { .. } | Op::RecoverPart { .. } | Op::Output { .. } => Err(NO_ROW.into()),
            Op::Members { .. } | Op::Ready | Op::Read { .. } | Op::Write(_) => Err(NO_ROW.into()),
            Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => Err(NO_ROW.into()),
            Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => Err(NO_ROW.into()),
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => Err(NO_ROW.into()),
            Op::Batch(_) | Op::Snapshot(_) | Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic => Err(NO_ROW.into()),
            Op::FirstTick(_) | Op::Persist | Op::First | Op::Last | Op::Sort | Op::Delta => Err(NO_ROW.into()),
            Op::AntiJoin | Op::Enumerate | Op::UnwrapOr | Op::DeferTick { .. } => Err(NO_ROW.into()),
            Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone | Op::Barrier(_) => Err(NO_ROW.into()),
        }
    }

    /// Checks a `scan` whose locks have been removed. Its events may overtake each other, and a result may arise at any partition.
    ///
    /// `delivery::siblings` refuses events that result from one element on different paths.
    fn locked(&self, id: OperatorId) -> Result<(), String> {
        let order = self.inputs(id)[0];
        let is_free = |written: OperatorId| {
            let events = self.source.operator(written).inputs.first().and_then(|input| self.guarantee(*input));
            self.source.consumers()[written.index()].len() == 1
                && events.is_some_and(|it| it.order == Order::None && !it.by_sender && !it.by_key && it.is_one_by_one)
        };
        let at = self.view.domains[self.place(id).index()];
        let recovers = self.source.operators.iter().any(|it| it.op.recovers().is_some_and(|(_, of)| of == at));
        if !self.is_process(id) || recovers || self.source.is_lazy(at) || self.source.has_scopes() {
            return Err("locks need a process that loses no state, in a program without epochs".into());
        }
        if !self.view.origins[order.index()].is_some_and(is_free) || self.stream(id).shape != Shape::Collection {
            return Err("an event that waits for a lock would be overtaken, but the order of events matters".into());
        }
        match self.distribution(id) {
            Distribution::Any => Ok(()),
            _ => Err("a step with locks runs at the partition of any of its keys".into()),
        }
    }

    /// The result and the only input are distributed by one key.
    pub(super) fn same_key(&self, id: OperatorId) -> Result<(), String> {
        self.keys.same(self.hash(self.inputs(id)[0])?, self.hash(id)?)
    }

    /// Each element is at one part, and stays there.
    fn each_once(&self, id: OperatorId) -> Result<(), String> {
        match self.distribution(id) {
            Distribution::Any => self.scattered(self.inputs(id)[0]),
            _ => self.same_key(id),
        }
    }

    /// Each element is at one part, whichever.
    pub(super) fn scattered(&self, input: OperatorId) -> Result<(), String> {
        match self.distribution(input) {
            Distribution::Replicated => Err("a replicated stream would be counted once per partition".into()),
            _ => Ok(()),
        }
    }

    fn replicated(&self, input: OperatorId) -> Result<(), String> {
        match self.distribution(input) {
            Distribution::Replicated | Distribution::One => Ok(()),
            _ => Err("an input is not replicated to every partition".into()),
        }
    }

    fn stateless(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        let key = match self.distribution(id) {
            Distribution::Hash(key) => key,
            Distribution::Replicated => return self.replicated(input),
            Distribution::Any | Distribution::One => return self.scattered(input),
        };
        let before = self.keys.of(self.hash(input)?, &Value::Element)?;
        self.keys.pulled_back(key, &self.yielded(id)?, &before)
    }

    /// The result of a stateless operator, as a function of its element.
    pub(super) fn yielded(&self, id: OperatorId) -> Result<Value, String> {
        self.keys
            .reader()
            .yielded(self.op(id), Value::Element)
            .ok_or_else(|| "the keys of its output are unknown".into())
    }

    fn union(&self, id: OperatorId) -> Result<(), String> {
        self.keys.over(&self.stream(id).element);
        for input in self.inputs(id) {
            match self.distribution(id) {
                Distribution::Hash(key) => self.keys.same(self.hash(*input)?, key)?,
                Distribution::Replicated => self.replicated(*input)?,
                Distribution::Any | Distribution::One => self.scattered(*input)?,
            }
        }
        Ok(())
    }

    /// Each part has some of the left side, all of the right, and so some of the pairs.
    fn beside_replicas(&self, id: OperatorId) -> Result<(), String> {
        let [left, right] = *self.inputs(id) else { return Err("it does not have two inputs".into()) };
        self.scattered(left)?;
        match (self.distribution(right), self.distribution(id)) {
            (Distribution::Replicated, Distribution::Any) => Ok(()),
            (Distribution::Replicated, _) => Err("the distribution of its result is unknown".into()),
            _ => Err("an input is not replicated to every partition".into()),
        }
    }

    /// Both sides are distributed by the same part of the join key, and so is the result.
    fn join(&self, id: OperatorId) -> Result<(), String> {
        let key = self.hash(id)?;
        self.keys.over(&self.stream(id).element);
        self.keys.determined_by_first(key)?;
        let expected = self.keys.of(key, &Value::Element)?;
        for side in &self.inputs(id)[..2] {
            self.keys.over(&self.stream(*side).element);
            self.keys.same_over(self.hash(*side)?, &expected, key)?;
            self.keys.keeps_groups(&self.stream(*side).element, &Value::Element.field("0"), key)?;
        }
        Ok(())
    }

    /// All votes for a key, each `(member, vote)`, are where the key goes.
    fn quorum(&self, id: OperatorId, closure: &str) -> Result<(), String> {
        let votes = self.hash(self.inputs(id)[0])?;
        let key = match self.distribution(id) {
            // Each key is complete at one part, which the key itself need not tell.
            Distribution::Any => {
                self.keys.canonical_type(&self.stream(id).element)?;
                return self.determined_by_quorum(id, votes, closure);
            }
            _ => self.hash(id)?,
        };
        self.keys.keeps_groups(&self.stream(id).element, &Value::Element, key)?;
        let before = self.keys.of(votes, &Value::Element)?;
        self.keys.pulled_back(key, &self.keys.borrowed(closure, &Value::Element.field("1")), &before)
    }

    /// A watermark reaches every part.
    fn watermark(&self, id: OperatorId, given: bool) -> Result<(), String> {
        match self.inputs(id).last() {
            Some(watermark) if given => self.replicated(*watermark),
            _ => Ok(()),
        }
    }

    /// A value for each key, of all that has the key.
    fn running(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        if self.stream(id).shape != Shape::RunningKeyed || self.stream(input).shape != Shape::Keyed {
            return Err(WHOLE.into());
        }
        self.same_key(id)?;
        self.keys.keeps_groups(&self.stream(input).element, &Value::Element.field("0"), self.hash(id)?)?;
        self.keys.determined_by_first(self.hash(id)?)
    }

    /// State or choice per key: the key says where.
    pub(super) fn ordered(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        if self.stream(id).shape != Shape::Keyed || self.stream(input).shape != Shape::Keyed {
            return Err("global state or a global choice is partitioned".into());
        }
        self.same_key(id)?;
        self.keys.keeps_groups(&self.stream(input).element, &Value::Element.field("0"), self.hash(id)?)?;
        self.keys.determined_by_first(self.hash(id)?)
    }
}
