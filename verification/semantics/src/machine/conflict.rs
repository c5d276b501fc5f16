//! Conflicts between the inputs of a `scan` that a plan partitions.
//!
//! Such a `scan` keeps siblings together only for each key, and around rare events. Its keys are hidden in its closure, but elements of
//! different keys commute. An element that commutes neither with an earlier sibling nor with a later one therefore has the key of both,
//! or is a rare event, and must not come between them.

use super::execute::StepExecutor;
use crate::layout::{ChannelIx, InstanceIx, Observer, Rule};
use crate::op;
use crate::{InterpretError, ValueId};
use suki_ir::{Kind, Op, OperatorId};

/// The states of some scans after two elements, and the results of each element.
type Outcome = (Vec<ValueId>, [Vec<ValueId>; 2]);

impl StepExecutor<'_, '_, '_> {
    /// Returns whether an item of a queue would come between two siblings with which it conflicts.
    pub(super) fn conflicts_with_siblings(&mut self, channel: ChannelIx, position: usize) -> bool {
        let machine = self.machine;
        let queue = &machine.layout.channels[channel];
        queue.gates.iter().map(|gate| &machine.layout.observers.all[*gate]).any(|observer| {
            let Rule::Partitioned(scans) = &observer.rule else { return false };
            let store = &self.context.store;
            let x = queue.opened(store.component(self.state.0[queue.slot], position), store).1;
            let pairs = machine.separated(&self.state, observer, (channel, position), store);
            let now = self.states_of(scans, observer.instance);
            pairs.into_iter().any(|(entry, later)| {
                let [before, earlier] = [0, 1].map(|at| self.context.store.component(entry, at));
                later.element.is_some_and(|later| self.conflict(observer, scans, now, [x, later]))
                    && self.conflict(observer, scans, before, [x, earlier])
            })
        })
    }

    /// Returns the states of `scans` as a list.
    pub(super) fn states_of(&mut self, scans: &[OperatorId], instance: InstanceIx) -> ValueId {
        let slots = &self.machine.layout.slots;
        let states: Vec<ValueId> = scans.iter().map(|scan| self.state.0[slots[&(*scan, instance)]]).collect();
        self.context.store.list(&states)
    }

    /// Returns whether the order of two elements matters in `states`. The program may never reach these orders, so a closure that fails
    /// shows no conflict.
    fn conflict(&mut self, observer: &Observer, scans: &[OperatorId], states: ValueId, [x, y]: [ValueId; 2]) -> bool {
        let ids = std::mem::take(&mut self.context.ids);
        let [one, other] = [[x, y], [y, x]].map(|elements| self.outcome(observer, scans, states, elements));
        self.context.ids = ids;
        let (Ok((one, [x_first, y_second])), Ok((other, [y_first, x_second]))) = (one, other) else { return false };
        x_first != x_second || y_first != y_second || self.machine.layout.observers.compares_states && one != other
    }

    /// Pushes two elements from an observer into copies of the states of its scans.
    fn outcome(
        &mut self,
        observer: &Observer,
        scans: &[OperatorId],
        states: ValueId,
        elements: [ValueId; 2],
    ) -> Result<Outcome, InterpretError> {
        let layout = &self.machine.layout;
        let (mut states, mut results) = (self.context.store.items(states).to_vec(), [Vec::new(), Vec::new()]);
        for (x, results) in elements.into_iter().zip(&mut results) {
            let mut open = vec![(observer.id, x)];
            while let Some((stream, x)) = open.pop() {
                let others = open.len();
                for reader in &layout.readers[stream.index()] {
                    let (op, evaluator) = (layout.op(reader.id), &mut self.evaluator(reader.id, observer.instance));
                    if let Some(scan) = scans.iter().position(|scan| *scan == reader.id) {
                        results.extend(op::outside(evaluator, &mut states[scan], 0, x)?);
                    } else if op.kind() == Kind::Stateless || matches!(op, Op::Inspect(_)) {
                        let mut no_state = crate::Store::EMPTY;
                        open.extend(op::outside(evaluator, &mut no_state, 0, x)?.into_iter().map(|x| (reader.id, x)));
                    }
                }
                open[others..].reverse();
            }
        }
        Ok((states, results))
    }
}
