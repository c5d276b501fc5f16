//! The operators of a barrier, which know the partition that runs them.

use super::execute::StepExecutor;
use crate::layout::{InstanceIx, SchedulingMode};
use crate::{InterpretError, Store, ValueId};
use suki_ir::barrier::{Step, is_announcement};
use suki_ir::{Op, OperatorId};

impl StepExecutor<'_, '_, '_> {
    /// Returns the results of a barrier operator for an element of its input at `position`.
    pub(super) fn barrier(
        &mut self,
        (id, step): (OperatorId, Step),
        position: usize,
        at: InstanceIx,
        x: ValueId,
    ) -> Vec<ValueId> {
        let (layout, store) = (&self.machine.layout, &mut self.context.store);
        let (instance, slot) = (&layout.instances[at], &mut self.state.0[layout.slots[&(id, at)]]);
        let signal = |store: &mut Store, version: u64| {
            let (part, version) = (store.number(instance.part.into()), store.number(version));
            vec![store.pair(part, version)]
        };
        let version = |store: &Store, slot: ValueId| (slot != Store::EMPTY).then(|| store.as_number(slot));
        match step {
            Step::Begin => {
                let number = version(store, *slot).unwrap_or(0) + 1;
                *slot = store.number(number);
                signal(store, number)
            }
            Step::End => signal(store, 0),
            Step::Raise if Some(store.as_number(x)) > version(store, *slot) => {
                let value = store.as_number(x);
                *slot = x;
                signal(store, value)
            }
            Step::Version => vec![store.component(x, 1)],
            Step::Hold => hold(store, slot, layout.program.parts(instance.location), position, x),
            Step::Mute if position == 1 => {
                let begins = store.as_number(store.component(x, 1)) > 0;
                *slot = if begins && instance.part > 0 { store.list(&[Store::UNIT]) } else { Store::EMPTY };
                Vec::new()
            }
            Step::Mute if *slot == Store::EMPTY => vec![x],
            Step::Once if instance.part == 0 => vec![x],
            Step::Raise | Step::Mute | Step::Once => Vec::new(),
        }
    }

    /// Runs the ticks that a rare event has entered, if it takes effect only in their atomic region.
    ///
    /// A process ends these ticks before the signal for the event leaves it.
    pub(super) fn finish_event(&mut self, channel: OperatorId, at: InstanceIx) -> Result<(), InterpretError> {
        let layout = &self.machine.layout;
        if layout.mode == SchedulingMode::Turns || !is_announcement(layout.program, channel) {
            return Ok(());
        }
        for reader in &layout.readers[channel.index()] {
            if let Op::Batch(tick) = layout.op(reader.id)
                && layout.streams.iter().any(|stream| stream.atomic == Some(*tick))
            {
                self.tick(*tick, at)?;
            }
        }
        Ok(())
    }
}

/// Runs `barrier_hold`. Its state is a pair: the set of all signals, and the elements with the signals that were known at their arrival.
fn hold(store: &mut Store, slot: &mut ValueId, parts: u32, position: usize, x: ValueId) -> Vec<ValueId> {
    let [mut signals, mut held] =
        [0, 1].map(|at| if *slot == Store::EMPTY { *slot } else { store.component(*slot, at) });
    if position == 0 {
        let entry = store.pair(signals, x);
        held = store.push(held, entry);
    } else {
        signals = store.set_with(signals, x).unwrap_or(signals);
    }
    let numbers = |list: ValueId| -> Vec<[u64; 2]> {
        store.items(list).iter().map(|signal| [0, 1].map(|at| store.as_number(store.component(*signal, at)))).collect()
    };
    let known = numbers(signals);
    let is_reached =
        |version: u64| (0..parts.into()).all(|part| known.iter().any(|it| it[0] == part && it[1] >= version));
    let is_free = |entry: &ValueId| numbers(store.component(*entry, 0)).iter().all(|[_, version]| is_reached(*version));
    let (free, waiting): (Vec<ValueId>, Vec<ValueId>) = store.items(held).iter().copied().partition(is_free);
    let waiting = store.list(&waiting);
    *slot = store.pair(signals, waiting);
    free.into_iter().map(|entry| store.component(entry, 1)).collect()
}
