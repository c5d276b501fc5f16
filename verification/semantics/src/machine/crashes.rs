//! Which members and clients have crashed, and which may crash or restart next.

use super::execute::StepExecutor;
use super::{Machine, State};
use crate::layout::{Channel, InstanceIx};
use crate::{EvalContext, Store};
use suki_ir::{LocationKind, Order};

impl Machine<'_> {
    pub(super) fn may_crash(&self, state: &State, context: &EvalContext) -> bool {
        let crashed = context.store.items(state.0[self.layout.crashed]).len();
        !self.bounds.crashes.is_empty() && crashed < self.bounds.crashes_max as usize
    }

    /// Returns whether a source may lose an element of a channel already before its sender crashes, and deliver later ones.
    ///
    /// The order of each sender guarantees no prefix, because a plan may send each key on a channel of its own.
    pub(super) fn may_leave_gaps(&self, state: &State, channel: &Channel, context: &EvalContext) -> bool {
        let has_gaps =
            channel.position.is_none() && channel.has_lanes && !channel.has_key_lanes && channel.order == Order::PerKey;
        has_gaps
            && self.layout.doomed.is_some()
            && self.crashes(state, context).any(|who| self.is_affected(channel.from, who))
    }

    /// The members that may crash now.
    pub(crate) fn crashes<'a>(
        &'a self,
        state: &'a State,
        context: &'a EvalContext,
    ) -> impl Iterator<Item = usize> + 'a {
        let may = self.may_crash(state, context);
        let has_not = |who: &usize| !self.is_crashed(state, *who, context) && !self.is_back(state, *who, context);
        (0..self.bounds.crashes.len()).filter(move |who| may && has_not(who))
    }

    /// The members that may restart now.
    pub(super) fn restarts<'a>(
        &'a self,
        state: &'a State,
        context: &'a EvalContext,
    ) -> impl Iterator<Item = usize> + 'a {
        (0..self.bounds.crashes.len())
            .filter(move |who| self.layout.recovers[*who] && self.is_crashed(state, *who, context))
    }

    /// Whether a member has crashed and restarted.
    pub(super) fn is_back(&self, state: &State, who: usize, context: &EvalContext) -> bool {
        self.is_crashed(state, self.bounds.crashes.len() + who, context)
    }

    pub(crate) fn is_crashed(&self, state: &State, who: usize, context: &EvalContext) -> bool {
        let crashed = context.store.items(state.0[self.layout.crashed]);
        crashed.iter().any(|number| context.store.as_number(*number) == who as u64)
    }

    /// Whether a crash stops an instance.
    pub(super) fn is_affected(&self, instance: InstanceIx, who: usize) -> bool {
        self.layout.instances[instance].crashed_by.contains(&who)
    }

    pub(crate) fn is_down(&self, state: &State, instance: InstanceIx, context: &EvalContext) -> bool {
        state.0[self.layout.crashed] != Store::EMPTY
            && self.layout.instances[instance].crashed_by.iter().any(|who| self.is_crashed(state, *who, context))
    }

    /// Returns whether a client has crashed, and all of its elements have been handled or lost.
    ///
    /// A lost element looks like a late one until then, so a refinement check treats such a state as observable.
    pub(crate) fn has_settled_losses(&self, state: &State, context: &EvalContext) -> bool {
        let program = self.layout.program;
        let clients = program.location_ids().filter(|at| program.location(*at).kind == LocationKind::External);
        clients.flat_map(|at| &self.layout.at[at.index()]).any(|client| self.is_down(state, *client, context))
            && self.is_quiet(state, context)
    }
}

impl StepExecutor<'_, '_, '_> {
    /// Adds the `sender` of a lost element to the instances that must crash, and removes those that have crashed.
    pub(super) fn update_doomed(&mut self, sender: Option<InstanceIx>) {
        let Some(slot) = self.machine.layout.doomed else { return };
        let added = sender.map(|sender| self.context.store.number(sender as u64));
        let all =
            added.and_then(|it| self.context.store.set_with(self.state.0[slot], it)).unwrap_or(self.state.0[slot]);
        let mut all = self.context.store.items(all).to_vec();
        all.retain(|it| !self.machine.is_down(&self.state, self.context.store.as_number(*it) as usize, self.context));
        self.state.0[slot] = self.context.store.list(&all);
    }
}
