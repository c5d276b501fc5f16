//! The contents of queues, and which of their elements may be taken or lost next.
//!
//! A queue that keeps the order of each sender stores pairs of a *lane* and an element. A lane names the instances that an element
//! has passed since its sender, and for a keyed stream its key. Elements of one lane stay in order. The lane of an `ordered_by` begins
//! with its key, and names the input of each union that the element has passed.

use crate::layout::Channel;
use crate::origin::Origin;
use crate::{Store, ValueId};
use suki_ir::Order;

impl Channel {
    /// Returns the contents with one more element.
    pub(super) fn with(
        &self,
        list: ValueId,
        (lane, origin): (ValueId, Origin),
        x: ValueId,
        store: &mut Store,
    ) -> ValueId {
        let x = if self.has_lanes { store.pair(lane, x) } else { x };
        let x = if self.is_marked { store.marked(origin, x) } else { x };
        match self.order {
            Order::None => store.bag_with(list, x),
            Order::Total => store.push(list, x),
            Order::PerKey => {
                // A canonical form for queues that differ only in the order between keys.
                let mut items = store.items(list).to_vec();
                items.push(x);
                items.sort_by_key(|item| store.component(*item, 0));
                store.list(&items)
            }
        }
    }

    /// Returns the lane and the element of an item.
    pub(super) fn opened(&self, item: ValueId, store: &Store) -> (ValueId, ValueId) {
        let item = store.unmarked(item).1;
        if self.has_lanes { (store.component(item, 0), store.component(item, 1)) } else { (Store::UNIT, item) }
    }

    /// The positions of the items that may be taken next, without duplicates.
    pub(super) fn next_positions(&self, items: &[ValueId], store: &Store) -> Vec<usize> {
        match self.order {
            Order::Total => vec![0],
            // Bags are sorted.
            Order::None => (0..items.len()).filter(|at| *at == 0 || items[at - 1] != items[*at]).collect(),
            Order::PerKey => {
                let keys: Vec<ValueId> = items.iter().map(|item| store.component(*item, 0)).collect();
                (0..items.len()).filter(|at| !keys[..*at].contains(&keys[*at])).collect()
            }
        }
    }

    /// The positions of the items that may be lost next.
    pub(super) fn lost_positions(&self, items: &[ValueId], store: &Store) -> Vec<usize> {
        match self.order {
            Order::PerKey if self.has_key_lanes && !self.lossy => {
                let lanes: Vec<ValueId> = items.iter().map(|item| self.opened(*item, store).0).collect();
                (0..items.len()).filter(|at| !lanes[at + 1..].contains(&lanes[*at])).collect()
            }
            // A plan may send each key on a channel of its own.
            Order::PerKey if self.has_lanes => (0..items.len()).collect(),
            Order::None => self.next_positions(items, store),
            _ if self.lossy => (0..items.len()).collect(),
            Order::PerKey | Order::Total => vec![items.len() - 1],
        }
    }
}
