//! Combiners for one operand of a `union` in a tick. Partial results take the place of its elements, and the tick stays as it is.

use super::{Checked, Conditions, mergeable, require};
use suki_ir::reach::reached;
use suki_ir::{Kind, Op, OperatorId};

impl Conditions<'_> {
    /// Returns the one operator that the elements of `batch` reach behind `union` and `persist`, if they pass a `union`.
    pub(super) fn behind_union(&self, batch: OperatorId) -> Option<OperatorId> {
        let op = |id: OperatorId| &self.source.operator(id).op;
        let (mut id, mut has_union) = (batch, false);
        (op(batch).name() == "batch" && self.streams[batch.index()].scope.is_none()).then_some(())?;
        // A cycle in a tick has a `defer_tick`, so this ends.
        while id == batch || [Op::Union, Op::Persist].contains(op(id)) {
            let [reader] = self.readers[id.index()][..] else { return None };
            self.is_closed(id).ok()?;
            (id, has_union) = (reader, has_union || *op(id) == Op::Union);
        }
        has_union.then_some(id)
    }

    /// Checks that `aggregate` may read partial results in place of the elements of `batch`.
    pub(super) fn operand(&self, batch: OperatorId, aggregate: OperatorId) -> Checked<()> {
        let source = self.source;
        let merges_itself = mergeable((source, self.streams), &self.subset, aggregate, None)?.fields.is_none();
        require(merges_itself, "a partial result of the aggregate is not one of its elements")?;
        self.is_closed(aggregate)?;
        let before = |id: OperatorId| {
            let operator = source.operator(id);
            operator.inputs.iter().copied().filter(move |_| operator.op.kind() != Kind::Hop)
        };
        let tick = source.operator(batch).op.tick();
        let others = source.operator_ids().filter(|id| *id != batch && source.operator(*id).op.tick() == tick);
        let is_alone = reached(before(batch), before).is_disjoint(&reached(others, before));
        require(is_alone, "other results of its elements enter the tick without the delay of the combiner")
    }
}
