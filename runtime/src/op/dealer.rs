//! `deal` among the members of a `#[rejoin]` cluster.

use crate::rejoin::Change;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// Chooses the slots of a cluster in turn, skipping those that are vacant, lost or no longer wanted.
///
/// The choice depends only on the observed changes, so replaying them repeats it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Dealer {
    cursor: u32,
    wanted: BTreeSet<u32>,
    joined: BTreeSet<u32>,
}

impl Dealer {
    /// Creates a dealer that has observed nothing yet, and assumes that the founders are wanted.
    pub fn new(founders: u32) -> Self {
        Dealer { cursor: 0, wanted: (0..founders).collect(), joined: BTreeSet::new() }
    }

    /// Updates the view of the cluster.
    pub fn observe(&mut self, change: &Change<()>) {
        match change {
            Change::Joined(slot, _) => _ = self.joined.insert(slot.index()),
            Change::Lost(slot) => _ = self.joined.remove(&slot.index()),
            Change::Wanted { slots, .. } => self.wanted = slots.iter().map(|slot| slot.index()).collect(),
        }
    }

    /// Returns the slot for the next element. While no wanted member has joined, it returns the wanted slots in turn.
    pub fn deal(&mut self) -> u32 {
        let mut in_turn = self.wanted.range(self.cursor..).chain(self.wanted.range(..self.cursor)).copied();
        let slot = in_turn.clone().find(|slot| self.joined.contains(slot)).or_else(|| in_turn.next()).unwrap_or(0);
        self.cursor = slot.wrapping_add(1);
        slot
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Incarnation, MemberId};

    fn dealt(dealer: &mut Dealer) -> [u32; 4] {
        [(); 4].map(|()| dealer.deal())
    }

    #[test]
    fn vacant_lost_and_retired_slots_are_skipped() {
        let mut dealer = Dealer::new(2);
        assert_eq!(dealt(&mut dealer), [0, 1, 0, 1]);
        dealer.observe(&Change::Wanted { version: 1, slots: [1, 2, 3, 5].map(MemberId::new).into() });
        for slot in [0, 1, 3, 5] {
            dealer.observe(&Change::Joined(MemberId::new(slot), Incarnation::FOUNDER));
        }
        assert_eq!(dealt(&mut dealer), [3, 5, 1, 3]);
        dealer.observe(&Change::Lost(MemberId::new(5)));
        assert_eq!(dealt(&mut dealer), [1, 3, 1, 3]);
    }
}
