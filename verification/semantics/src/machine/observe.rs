//! Outputs and what is observed of them.

use super::execute::StepExecutor;
use super::{Machine, Outputs, State, StepEvent};
use crate::layout::{InstanceIx, Port};
use crate::op::lattice_grown;
use crate::{EvalContext, Event, InterpretError, Store, ValueId};
use suki_ir::{LocationKind, Op, OperatorId, Ty, View};

impl StepExecutor<'_, '_, '_> {
    /// Sends an element to a client. The slot has what was observed (of a set or lattice), and what has not been
    /// observed yet.
    pub(super) fn output(&mut self, id: OperatorId, from: InstanceIx, x: ValueId) -> Result<(), InterpretError> {
        let machine = self.machine;
        let Some(port) = machine.layout.outputs.iter().find(|port| port.id == id) else { return Ok(()) };
        if machine.receiver(id, x, &self.context.store).is_some_and(|to| machine.is_down(&self.state, to, self.context))
        {
            return Ok(());
        }
        self.log_event(StepEvent::Output { id, from, element: x });
        let slot = &mut self.state.0[port.slot];
        let store = &mut self.context.store;
        let (seen, due) = (store.part(*slot, 0), store.part(*slot, 1));
        let (seen, due, event) = match (port.view, machine.outputs) {
            (View::Bag, Outputs::Later) => (seen, store.bag_with(due, x), None),
            (View::Sequence | View::PerKey, Outputs::Later) => (seen, store.push(due, x), None),
            (View::Bag | View::Sequence | View::PerKey, Outputs::AtOnce) => (seen, due, Some(x)),
            (View::Set, outputs) => match store.set_with(seen, x) {
                Some(more) if outputs == Outputs::AtOnce => (more, due, Some(x)),
                Some(_) => (seen, store.set_with(due, x).unwrap_or(due), None),
                None => (seen, due, None),
            },
            (View::Lattice, outputs) => {
                let (client, point) = (store.component(x, 0), store.component(x, 1));
                let so_far = store.get(due, client).unwrap_or(Store::EMPTY);
                match lattice_grown(store, machine.point(id), so_far, point)? {
                    Some(joined) => {
                        let due = store.put(due, client, joined);
                        let point = store.component(joined, 0);
                        let event = store.pair(client, point);
                        (seen, due, (outputs == Outputs::AtOnce).then_some(event))
                    }
                    None => (seen, due, None),
                }
            }
        };
        *slot = if (seen, due) == (Store::EMPTY, Store::EMPTY) { Store::EMPTY } else { store.list(&[seen, due]) };
        if let Some(element) = event {
            self.show(Event::Out { port: port.name.clone(), element });
        }
        Ok(())
    }

    /// Drops the outputs for the client that crashes at position `who`, if that is one.
    pub(super) fn forget_client(&mut self, who: usize) {
        let (machine, store) = (self.machine, &mut self.context.store);
        for port in &machine.layout.outputs {
            let [seen, due] = [0, 1].map(|position| {
                let mut items = store.items(store.part(self.state.0[port.slot], position)).to_vec();
                items.retain(|x| machine.receiver(port.id, *x, store).is_none_or(|to| !machine.is_affected(to, who)));
                store.list(&items)
            });
            self.state.0[port.slot] =
                if (seen, due) == (Store::EMPTY, Store::EMPTY) { Store::EMPTY } else { store.list(&[seen, due]) };
        }
    }

    /// A restarted process loses the outputs that were not observed yet.
    pub(super) fn forget_unseen(&mut self, who: usize) {
        let (machine, layout) = (self.machine, &self.machine.layout);
        if machine.outputs == Outputs::AtOnce {
            return;
        }
        for port in &layout.outputs {
            let [from] = layout.at[layout.runs_at(port.id).index()][..] else { continue };
            let store = &mut self.context.store;
            let seen = store.part(self.state.0[port.slot], 0);
            if machine.is_affected(from, who) {
                let due = if port.view == View::Lattice { seen } else { Store::EMPTY };
                self.state.0[port.slot] = if seen == Store::EMPTY { seen } else { store.list(&[seen, due]) };
            }
        }
    }
}

impl Machine<'_> {
    /// The state after an observer has seen this element; none if it cannot see it now. For [`Outputs::Later`].
    ///
    /// # Errors
    /// The join of a lattice is not known.
    pub fn observed(
        &self,
        state: &State,
        name: &str,
        element: ValueId,
        context: &mut EvalContext,
    ) -> Result<Option<State>, InterpretError> {
        let Some(port) = self.layout.outputs.iter().find(|port| port.name == name) else { return Ok(None) };
        let store = &mut context.store;
        let (seen, due) = (store.part(state.0[port.slot], 0), store.part(state.0[port.slot], 1));
        let items = store.items(due);
        let (client, point) = (store.component(element, 0), store.component(element, 1));
        let (seen, due) = match port.view {
            View::Bag => match items.binary_search(&element) {
                Ok(at) => (seen, store.taken(due, at).0),
                Err(_) => return Ok(None),
            },
            // Each client has its own connection.
            View::Sequence | View::PerKey => match items.iter().position(|item| store.component(*item, 0) == client) {
                Some(at) if items[at] == element => (seen, store.taken(due, at).0),
                _ => return Ok(None),
            },
            View::Set => match items.binary_search(&element) {
                Ok(at) => (store.set_with(seen, element).unwrap_or(seen), store.taken(due, at).0),
                Err(_) if store.items(seen).contains(&element) => (seen, due),
                Err(_) => return Ok(None),
            },
            View::Lattice => {
                let joined = store.get(due, client).unwrap_or(Store::EMPTY);
                // An observed value is below the join of all values sent.
                if joined == Store::EMPTY || lattice_grown(store, self.point(port.id), joined, point)?.is_some() {
                    return Ok(None);
                }
                let held = store.list(&[point]);
                (store.put(seen, client, held), due)
            }
        };
        let mut state = state.clone();
        state.0[port.slot] =
            if (seen, due) == (Store::EMPTY, Store::EMPTY) { Store::EMPTY } else { store.list(&[seen, due]) };
        Ok(Some(state))
    }

    /// Whether all outputs were observed, except those of crashed senders.
    pub(crate) fn has_shown_all(&self, state: &State, context: &EvalContext) -> bool {
        let shown = |port: &Port| {
            let (seen, due) = (context.store.part(state.0[port.slot], 0), context.store.part(state.0[port.slot], 1));
            match port.view {
                View::Lattice => seen == due,
                View::Bag | View::Sequence | View::PerKey | View::Set => due == Store::EMPTY,
            }
        };
        self.layout.outputs.iter().all(|port| shown(port) || self.lost_some(state, port, context))
    }

    /// Returns the state without the elements that were sent and not observed. The joins of lattices stay.
    pub(crate) fn without_unobserved(&self, state: &State, store: &mut Store) -> State {
        let mut state = state.clone();
        for port in self.layout.outputs.iter().filter(|port| port.view != View::Lattice) {
            let seen = store.part(state.0[port.slot], 0);
            state.0[port.slot] = if seen == Store::EMPTY { seen } else { store.list(&[seen, Store::EMPTY]) };
        }
        state
    }

    /// The outputs that may be observed next.
    ///
    /// # Errors
    /// The join of a lattice is not known.
    pub fn showable(&self, state: &State, context: &mut EvalContext) -> Result<Vec<Event>, InterpretError> {
        let mut events = Vec::new();
        for Port { name, view, .. } in &self.layout.outputs {
            for mut element in self.due(state, name, context) {
                if *view == View::Lattice {
                    // The join of a client is stored as a list of one value.
                    let store = &mut context.store;
                    element = store.pair(store.component(element, 0), store.component(store.component(element, 1), 0));
                }
                if self.observed(state, name, element, context)?.is_some_and(|after| after != *state) {
                    events.push(Event::Out { port: name.clone(), element });
                }
            }
        }
        Ok(events)
    }

    /// The outputs that were sent and not observed; for a lattice, the join for each client.
    pub fn due(&self, state: &State, name: &str, context: &EvalContext) -> Vec<ValueId> {
        let port = self.layout.outputs.iter().find(|port| port.name == name);
        port.map_or(Vec::new(), |port| context.store.items(context.store.part(state.0[port.slot], 1)).to_vec())
    }

    /// Returns the client to which an output sends an element, if that client exists.
    pub(crate) fn receiver(&self, output: OperatorId, x: ValueId, store: &Store) -> Option<InstanceIx> {
        let Op::Output { to, .. } = self.layout.op(output) else { return None };
        let client = usize::try_from(store.as_number(store.component(x, 0))).ok()?;
        self.layout.at[to.index()].get(client).copied()
    }

    /// The lattice type of an output: the second component of its elements.
    fn point(&self, id: OperatorId) -> &Ty {
        match &self.layout.operators[id.index()].element {
            Ty::Tuple(items) if items.len() == 2 => &items[1],
            other => other,
        }
    }

    fn lost_some(&self, state: &State, port: &Port, context: &EvalContext) -> bool {
        let at = self.layout.program.root_of(self.layout.runs_at(port.id));
        let instances = &self.layout.at[at.index()];
        // The unobserved outputs of several members are not kept apart.
        let is_back = |instance: InstanceIx| {
            let mut crashed_by = self.layout.instances[instance].crashed_by.iter();
            instances.len() > 1 && crashed_by.any(|who| self.is_back(state, *who, context))
        };
        !matches!(self.layout.program.location(at).kind, LocationKind::External)
            && instances.iter().any(|instance| self.is_down(state, *instance, context) || is_back(*instance))
    }
}
