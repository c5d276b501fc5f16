//! Which members and clients have crashed, and which may crash or restart next.

use super::{Machine, State};
use crate::layout::InstanceIx;
use crate::{EvalContext, Store};
use suki_ir::LocationKind;

impl Machine<'_> {
    pub(super) fn may_crash(&self, state: &State, context: &EvalContext) -> bool {
        let crashed = context.store.items(state.0[self.layout.crashed]).len();
        !self.bounds.crashes.is_empty() && crashed < self.bounds.crashes_max as usize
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
    pub(crate) fn restarts<'a>(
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

    pub(super) fn is_crashed(&self, state: &State, who: usize, context: &EvalContext) -> bool {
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
