//! The start phase: an instance handles its recovered elements, then the items of `source_iter`, and only then any input.
//!
//! The slot of the phase holds the position of the crash after which instances restart, counted from 1, or 0 at the first start. A second
//! item shows that the items of `source_iter` are still due.

use super::execute::StepExecutor;
use super::{Machine, State};
use crate::layout::{Channel, InstanceIx};
use crate::{InterpretError, Store};
use suki_ir::{Kind, Op, OperatorId};

impl Machine<'_> {
    /// Whether some instances are in their start phase.
    pub(crate) fn is_starting(&self, state: &State) -> bool {
        self.layout.starting.is_some_and(|slot| state.0[slot] != Store::EMPTY)
    }

    /// Whether a queue may deliver. In the start phase, only those within the starting instances may, except to disks and clients.
    pub(super) fn may_take(&self, state: &State, channel: &Channel, store: &Store) -> bool {
        let Some(slot) = self.layout.starting.filter(|_| self.is_starting(state)) else { return true };
        let who = (store.as_number(store.component(state.0[slot], 0)) as usize).checked_sub(1);
        channel.position.is_some()
            && !matches!(self.layout.op(channel.id).kind(), Kind::Effect | Kind::Sink)
            && who.is_none_or(|who| self.is_affected(channel.to, who))
    }

    /// Lists the instances of an operator that restart after the crash at position `who`, or else all of them.
    fn starting(&self, id: OperatorId, who: Option<usize>) -> impl Iterator<Item = InstanceIx> {
        let all = self.layout.at[self.layout.runs_at(id).index()].iter().copied();
        all.filter(move |instance| who.is_none_or(|who| self.is_affected(*instance, who)))
    }
}

impl StepExecutor<'_, '_, '_> {
    /// Starts all instances, or those that restart after the crash at position `who`, and emits the records on their disks.
    pub(super) fn start(&mut self, who: Option<usize>) {
        let machine = self.machine;
        if let Some(slot) = machine.layout.starting {
            let who = self.context.store.number(who.map_or(0, |who| who as u64 + 1));
            self.state.0[slot] = self.context.store.pair(who, Store::UNIT);
        }
        for id in machine.layout.program.operator_ids() {
            if let Some((log, _)) = machine.layout.op(id).recovers() {
                machine.starting(id, who).for_each(|instance| self.recover(id, log, instance));
            }
        }
    }

    /// Emits the items of `source_iter` once the recovered elements have been taken, and ends the start phase after the items.
    pub(super) fn continue_start(&mut self) -> Result<(), InterpretError> {
        let machine = self.machine;
        let Some(slot) = machine.layout.starting else { return Ok(()) };
        while machine.is_starting(&self.state) && !self.has_first_elements() {
            let [who, _] = self.context.store.items(self.state.0[slot])[..] else {
                self.state.0[slot] = Store::EMPTY;
                break;
            };
            self.state.0[slot] = self.context.store.list(&[who]);
            let who = (self.context.store.as_number(who) as usize).checked_sub(1);
            for id in machine.layout.program.operator_ids() {
                if matches!(machine.layout.op(id), Op::SourceIter { .. }) {
                    machine.starting(id, who).try_for_each(|instance| self.emit_source_items(id, instance))?;
                }
            }
            self.run()?;
        }
        Ok(())
    }

    /// Returns whether a queue of the starting instances can still deliver.
    fn has_first_elements(&self) -> bool {
        self.machine.layout.channels.iter().any(|channel| {
            self.state.0[channel.slot] != Store::EMPTY
                && self.machine.may_take(&self.state, channel, &self.context.store)
        })
    }

    /// Emits the records that an instance has written to a log.
    fn recover(&mut self, id: OperatorId, log: &str, instance: InstanceIx) {
        let layout = &self.machine.layout;
        let writes = |id: OperatorId| matches!(layout.op(id), Op::PersistTo { log: written } if written == log);
        let disks = layout.disks.iter().filter(|((id, at), _)| *at == instance && writes(*id));
        for slot in disks.map(|(_, slot)| *slot) {
            for item in self.context.store.items(self.state.0[slot]).iter() {
                self.emit_new(id, instance, *item);
            }
        }
    }

    /// Emits the items of a `source_iter`.
    pub(super) fn emit_source_items(&mut self, id: OperatorId, instance: InstanceIx) -> Result<(), InterpretError> {
        let items = self.evaluator(id, instance).result(0, &[])?;
        for item in self.context.store.items(items).iter() {
            self.emit_new(id, instance, *item);
        }
        Ok(())
    }
}
