//! The states that a wrong plan of an earlier release has partitioned, and that a migration must merge.

use super::Routes;
use suki_ir::barrier::is_behind_barrier;
use suki_ir::{LocationId, Op, OperatorId};

impl Routes<'_> {
    /// Returns the tables that a wrong plan of an earlier release may have partitioned, if no plan can partition the scan any more.
    pub fn refused_tables(&self, id: OperatorId) -> Option<Vec<String>> {
        let Op::Scan { init, step } = self.plan.op(id) else { return None };
        let element = self.element(self.plan.input(id, 0));
        let is_whole = self.partitions(id).count <= 1 && !self.plan.is_keyed(id);
        let has_std_tables = !self.tracer.has_own_tables();
        let has_no_keys =
            || !self.is_saved_by_entry(init, step) && self.memo.state_keys(init, step, element).keys.is_empty();
        let reader = (is_whole && has_std_tables && has_no_keys()).then(|| self.memo.subset().over(element))?;
        reader.tables_of_refused_sharing(init.text(), step.text())
    }

    /// Returns whether a scan at `at` runs behind a barrier that the analysis refuses. Its accumulators are then unknown.
    pub fn has_refused_barrier(&self, at: LocationId) -> bool {
        let plan = self.plan;
        let mut scans = plan.order().filter(|id| plan.at(*id) == at && matches!(plan.op(*id), Op::Scan { .. }));
        scans.any(|id| {
            is_behind_barrier(plan.program, id) && !plan.belongs_to_barrier(id) && !plan.layouts().contains_key(&id)
        })
    }
}
