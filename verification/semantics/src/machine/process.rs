//! One turn of a process, as in generated code: it handles all arrived elements, entry by entry, and then runs ticks
//! until no batch is left. Elements that it sends arrive in later turns, also those to itself.

use super::execute::{Sent, StepExecutor};
use super::{Machine, State};
use crate::layout::InstanceIx;
use crate::{EvalContext, InterpretError, Store, ValueId};
use suki_ir::{Op, OperatorId, TickId};

/// An element that has arrived at an instance: from a hop or move, a disk, or a timer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Arrived {
    pub id: OperatorId,
    pub to: InstanceIx,
    pub element: ValueId,
}

impl Machine<'_> {
    /// Runs one turn of a process with these `instances` and all that has arrived. Returns the new state and the
    /// elements sent.
    pub(crate) fn take_turn(
        &self,
        state: State,
        instances: &[InstanceIx],
        arrived: &[Arrived],
        is_first: bool,
        context: &mut EvalContext,
    ) -> Result<(State, Vec<Sent>), InterpretError> {
        let mut executor = StepExecutor::new(self, state, context);
        executor.sent = Some(Vec::new());
        for instance in instances {
            for id in self.layout.program.operator_ids() {
                let is_source = matches!(self.layout.op(id), Op::SourceIter { .. })
                    && self.layout.runs_at(id) == self.layout.instances[*instance].location;
                if is_first && is_source {
                    executor.emit_source_items(id, *instance)?;
                    executor.run()?;
                }
            }
            for id in self.layout.program.operator_ids() {
                for one in arrived.iter().filter(|one| (one.id, one.to) == (id, *instance)) {
                    executor.enter(*one)?;
                }
            }
            while let Some(tick) = executor.due(*instance) {
                executor.tick(tick, *instance)?;
            }
        }
        Ok((executor.state, executor.sent.unwrap_or_default()))
    }
}

impl StepExecutor<'_, '_, '_> {
    /// Handles an arrived element.
    fn enter(&mut self, Arrived { id, to, element }: Arrived) -> Result<(), InterpretError> {
        self.emit(id, to, element);
        self.run()
    }

    /// The first tick that has work to do.
    fn due(&self, instance: InstanceIx) -> Option<TickId> {
        let layout = &self.machine.layout;
        let here = layout.instances[instance].location;
        let waits = |id: &OperatorId| self.state.0[layout.slots[&(*id, instance)]] != Store::EMPTY;
        let ticks = (0..layout.ticks.len()).map(TickId::new);
        ticks.filter(|tick| layout.program.tick(*tick).at == here).find(|tick| {
            let has_changed =
                || layout.due.get(&(*tick, instance)).is_some_and(|slot| self.state.0[*slot] != Store::EMPTY);
            layout.ticks[tick.index()].batches.iter().any(waits) || has_changed()
        })
    }
}
