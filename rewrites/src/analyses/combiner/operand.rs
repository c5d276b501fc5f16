//! Combiners for one operand of a `union` in a tick: `aggregate(union(x, y)) = aggregate(union(aggregate(x), y))`.
//!
//! A partial result of `max`, `min` or `reduce` is an element like any other. The tick therefore stays as it is, and `y` may be any
//! stream, including what `defer_tick` carries over from the aggregate itself.

use super::{Combiner, Finder, Merge};
use crate::analyses::reached;
use std::collections::BTreeMap;
use suki_ir::{Kind, Op, OperatorId, Order};

impl Finder<'_> {
    /// Returns a combiner for the input of `batch`, if its elements pass a `union` and reach nothing but one aggregate of `merges`.
    pub(super) fn operand(&self, batch: OperatorId, merges: &BTreeMap<OperatorId, Merge>) -> Option<Combiner> {
        let Op::Batch(tick) = self.op(batch) else { return None };
        let (root, mut id, mut has_union) = (self.input(batch), batch, false);
        while merges.get(&id) != Some(&Merge::Same) {
            // The facts of these streams describe the original elements, which they would no longer carry.
            let is_plain = self.is_closed(id) && self.program.operator(id).facts.is_empty();
            let [reader] = self.readers[id.index()][..] else { return None };
            (is_plain && (id == batch || matches!(self.op(id), Op::Union | Op::Persist))).then_some(())?;
            (id, has_union) = (reader, has_union || *self.op(id) == Op::Union);
        }
        let is_other_entry = |other: &OperatorId| {
            *other != batch && matches!(self.op(*other), Op::Batch(own) | Op::Snapshot(own) if own == tick)
        };
        let before = |id: OperatorId| match self.op(id).kind() {
            Kind::Hop => Vec::new(),
            _ => self.program.operator(id).inputs.clone(),
        };
        // The results of one element must enter a tick together.
        let enters_alone = || {
            reached([root], before).is_disjoint(&reached(self.program.operator_ids().filter(is_other_entry), before))
        };
        let fits = has_union
            && self.check_root(root).is_ok()
            && self.streams[root.index()].order == Order::None
            && enters_alone();
        fits.then(|| Combiner::for_reader(root, batch, Some(id)))
    }
}
