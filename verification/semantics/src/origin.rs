//! The origin of an element within a process, which identifies its *siblings*: the other results of the same element.
//!
//! A tick receives all siblings together, and no other input comes between them at a `scan`. The interpreter takes one element from a
//! queue in each step, so an element is [marked](crate::Store::marked) with its origin for as long as it has siblings.
//!
//! A tick runs each operator on its whole batch. If siblings take different paths through it, other results of that tick may therefore
//! come between them, but nothing else may.

/// Where an element comes from.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Origin {
    /// The arrival of a message, or the execution of a tick. The other fields are comparable only within one run.
    pub run: u32,
    /// The element whose results are consecutive.
    pub element: u32,
    /// Distinguishes the results of `element` that `unordered()` has made independent. It is 0 for the others.
    pub branch: u32,
    /// The inputs of a tick from which the element is computed, as a bit set.
    pub causes: u128,
    /// The position among the results of a `flat_map` or barrier in a plan, counted from 1. It is 0 for other elements.
    pub rank: u32,
}

impl Origin {
    /// Returns whether both elements are results of one element.
    pub(crate) fn is_sibling_of(self, other: Self) -> bool {
        self.is_adjacent_to(other) || self.run == other.run && self.causes & other.causes != 0
    }

    /// Returns whether both are siblings between which no result of another element may come.
    pub(crate) fn is_adjacent_to(self, other: Self) -> bool {
        self.shares_element(other) && self.branch == other.branch
    }

    /// Returns whether an element of origin `between` must not come between two siblings.
    pub(crate) fn is_separated(self, sibling: Self, between: Option<Self>) -> bool {
        if self.is_adjacent_to(sibling) {
            !between.is_some_and(|between| self.shares_element(between))
        } else {
            self.is_sibling_of(sibling) && between.is_none_or(|between| between.run != self.run)
        }
    }

    /// Returns whether one call of an operator has emitted this element before `other`.
    pub fn precedes(self, other: Self) -> bool {
        self.shares_element(other) && (1..other.rank).contains(&self.rank)
    }

    fn shares_element(self, other: Self) -> bool {
        (self.run, self.element) == (other.run, other.element)
    }
}
