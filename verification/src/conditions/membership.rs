//! The events of `members` stay at the root process until a state or a tick group has absorbed them.

use crate::operators::{Beats, properties};
use suki_ir::reach::marked;
use suki_ir::{Op, OperatorId, Program};

/// The operators that yield such events.
pub(super) struct MembershipEvents(Vec<bool>);

impl MembershipEvents {
    pub(super) fn of(plan: &Program) -> Self {
        let consumers = plan.consumers();
        let passes_on = |id: &OperatorId| properties(&plan.operator(*id).op).beats == Beats::Pass;
        let sources = plan.operator_ids().filter(|id| matches!(plan.operator(*id).op, Op::Members { .. }));
        Self(marked(plan, sources, |id| consumers[id.index()].iter().copied().filter(passes_on)))
    }

    /// Returns whether an operator is one of them.
    pub(super) fn contains(&self, id: OperatorId) -> bool {
        self.0[id.index()]
    }
}
