//! Timers: their beats stay at home until a state or a tick group has heard them.

use crate::operators::{Beats, properties};
use suki_ir::reach::marked;
use suki_ir::{OperatorId, Program};

/// Which operators yield beats of a timer that no state has absorbed yet.
pub(super) struct Timers(Vec<bool>);

impl Timers {
    pub(super) fn of(plan: &Program) -> Self {
        let consumers = plan.consumers();
        let passes_on = |id: &OperatorId| properties(&plan.operator(*id).op).beats == Beats::Pass;
        let sources = plan.operator_ids().filter(|id| properties(&plan.operator(*id).op).beats == Beats::Begin);
        Self(marked(plan, sources, |id| consumers[id.index()].iter().copied().filter(passes_on)))
    }

    /// Whether the operator yields beats.
    pub(super) fn carries(&self, id: OperatorId) -> bool {
        self.0[id.index()]
    }
}
