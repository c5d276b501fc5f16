//! `send-by-key`: a sequence travels between two helpers that are partitioned by the same key.
//!
//! A sequence at partitions has an order for each key, and its readers are checked to need no more. All elements of one key take the
//! same channel, so the receiver has that order too. `gaps` checks what a crash leaves of it.

use super::Placing;
use suki_ir::{Kind, OperatorId, Order};
use suki_subset::Value;

pub const RULE: &str = "send-by-key";

impl Placing<'_> {
    /// Checks the network operator, or the `arrival_order` that interleaves its channels.
    pub(super) fn sent_by_key(&self, id: OperatorId) -> Result<(), String> {
        let input = self.inputs(id)[0];
        if self.view.interleaves(id) {
            let is_kept = self.op(input).kind() == Kind::Hop && self.rule(input) == RULE;
            return if is_kept { self.same_key(id) } else { Err("its input is not sent by key".into()) };
        }
        self.edge(id)?;
        if self.op(id).kind() != Kind::Hop || self.stream(input).order != Order::Total || !self.keeps_key(id) {
            return Err("it does not send a sequence between partitions that have the same key".into());
        }
        // The streams of the plan must have the order that their terms have. What a member sends has none in either.
        let plan = self.view.program;
        let mut readers = plan.operator_ids().filter(|reader| self.inputs(*reader).contains(&id));
        let is_interleaved = readers.next().is_some_and(|it| self.view.interleaves(it)) && readers.next().is_none();
        let is_reliable_send = self.op(id).name() == "send" && self.view.variable(id).is_none();
        match (self.is_process(input), is_interleaved) {
            (true, true) if is_reliable_send => Ok(()),
            (false, false) if !plan.operator_ids().any(|it| self.view.interleaves(it) && self.inputs(it) == [id]) => {
                Ok(())
            }
            _ => Err("exactly the reliable sends of a process are read through an `arrival_order` of the plan".into()),
        }
    }

    /// Returns whether both ends of a hop have several partitions, and the same key for each element.
    pub(super) fn keeps_key(&self, hop: OperatorId) -> bool {
        let sent = self.inputs(hop)[0];
        let (Ok(before), Ok(after)) = (self.hash(sent), self.hash(hop)) else { return false };
        self.keys.over(&self.stream(sent).element);
        // The member that an element names does not arrive with it, and no key of a member has its own ID.
        let payload = if self.op(hop).name() == "demux" { Value::Element.field("1") } else { Value::Element };
        let arrived = if self.is_process(sent) { payload } else { Value::Tuple(vec![Value::Never, payload]) };
        self.keys
            .of(before, &Value::Element)
            .is_ok_and(|before| self.keys.pulled_back(after, &arrived, &before).is_ok())
    }
}
