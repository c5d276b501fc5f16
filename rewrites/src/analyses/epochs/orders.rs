//! The orders of streams that a plan must keep.

use super::{Space, keys};
use crate::Key;
use suki_ir::reach::marked;
use suki_ir::{Op, OperatorId, Order};

/// The use that an operator makes of the order of its input.
#[derive(Clone, Copy, PartialEq, Eq)]
enum OrderUse {
    Ignores,
    Passes,
    Observes,
}

impl Space<'_> {
    /// Returns whether an operator may get the elements of its first input in any order.
    pub(crate) fn tolerates_disorder(&self, id: OperatorId) -> bool {
        self.streams[self.inputs(id)[0].index()].order == Order::None || self.order_use(id) != OrderUse::Observes
    }

    /// Returns the operators that must run at the partition of a keyed operator, so that it gets the elements of each key in order.
    ///
    /// They lead back to a `sort`, which each partition does for its own keys. Otherwise there is only the `key_by`, whose input
    /// then comes from one process.
    pub(crate) fn ordered_path(&self, id: OperatorId, readers: &[Vec<OperatorId>]) -> Option<Vec<OperatorId>> {
        let private_input = |id: OperatorId| Some(self.inputs(id)[0]).filter(|input| readers[input.index()].len() == 1);
        let key_by = private_input(id).filter(|input| matches!(self.op(*input), Op::KeyBy(_)))?;
        let passes =
            |id: OperatorId| matches!(self.op(id), Op::KeyBy(_) | Op::Map(_) | Op::Filter(_) | Op::FilterMap(_));
        let before = |id: &OperatorId| if passes(*id) { private_input(*id) } else { None };
        let path: Vec<OperatorId> = std::iter::successors(Some(key_by), before).collect();
        let first = *path.last()?;
        let is_sorted = *self.op(first) == Op::Sort && self.order_use(first) == OrderUse::Ignores;
        Some(if is_sorted { path } else { vec![key_by] })
    }

    fn order_use(&self, id: OperatorId) -> OrderUse {
        let input = self.inputs(id).first().map(|input| &self.streams[input.index()].element);
        match self.op(id) {
            Op::Union | Op::Values | Op::Keys | Op::Entries | Op::Unordered => OrderUse::Ignores,
            Op::Join { .. } | Op::Count => OrderUse::Ignores,
            // It gets none of the elements in the epoch.
            Op::Late => OrderUse::Ignores,
            Op::Fold { step, .. } | Op::Reduce(step) if step.has_attribute("commutative") => OrderUse::Ignores,
            // A type with handwritten comparisons may have distinct elements that tie.
            Op::Sort | Op::Unique | Op::Delta | Op::Max | Op::Min
                if input.is_some_and(|element| keys::is_hashable(self.lineage.subset(), element, &Key::whole())) =>
            {
                OrderUse::Ignores
            }
            Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) => OrderUse::Passes,
            Op::Send { .. } | Op::DeferTick { .. } | Op::AntiJoin | Op::CrossSingleton => OrderUse::Passes,
            Op::Persist | Op::NextRound | Op::Batch(_) | Op::AllTicks if self.stays_in_epoch(id) => OrderUse::Passes,
            _ => OrderUse::Observes,
        }
    }

    /// Returns for each operator whether its result has an order that affects the results of the program.
    pub(crate) fn observed_orders(&self) -> Vec<bool> {
        let uses: Vec<OrderUse> = self.source.operator_ids().map(|id| self.order_use(id)).collect();
        let observers = self.source.operator_ids().filter(|id| uses[id.index()] == OrderUse::Observes);
        let is_ordered = |id: &OperatorId| self.streams[id.index()].order != Order::None;
        let passed = |id: OperatorId| self.inputs(id).first().copied().filter(|_| uses[id.index()] == OrderUse::Passes);
        let read = observers.flat_map(|id| self.inputs(id)).copied().filter(is_ordered);
        marked(&self.source, read, |id| passed(id).filter(is_ordered))
    }
}
