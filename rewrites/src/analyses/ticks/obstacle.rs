//! The conditions that keep a tick group from being partitioned by key, in words.

use crate::analyses::lineage::Unknown;
use suki_ir::{OperatorId, Program};

/// The first condition that a tick group fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Obstacle {
    /// The operator at which it fails. A group without operators has none.
    pub operator: Option<OperatorId>,
    /// The condition.
    pub cause: Cause,
}

/// A reason why a tick group stays whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The operator combines the elements of all keys, or no operator has a key.
    Unkeyed,
    /// The order of the input of this `batch` is observable.
    OrderedInput,
    /// A tick without input may be observable through the operator.
    Idle,
    /// The operator has no key that agrees with those of its neighbors.
    NoCommonKey,
    /// One stream enters the tick on several paths, which need different keys.
    Fork,
    /// The key separates elements whose order must be kept.
    Order,
}

impl Cause {
    pub(super) fn at(self, operator: OperatorId) -> Obstacle {
        Obstacle { operator: Some(operator), cause: self }
    }
}

impl Obstacle {
    /// Returns the operator, and the condition as a predicate of its name.
    pub fn describe(self, program: &Program) -> Option<(OperatorId, Unknown)> {
        let (reason, fix) = match self.cause {
            Cause::Unkeyed => (
                "does not work key by key, so its tick stays whole",
                "give all state of the tick one key, and move work that needs no atomicity out of it",
            ),
            Cause::OrderedInput => (
                "reads a sequence whose order other operators can observe, so its tick stays whole",
                "add `.unordered()` before the `batch`, if only the elements of one key must be simultaneous",
            ),
            Cause::Idle => (
                "may emit or change something in a tick without input, so its tick stays whole",
                "emit only results of new elements; or remove each key that has a result from its buffer with `anti_join`, by a \
                 condition that reads only the buffered elements of that key",
            ),
            Cause::NoCommonKey => (
                "has no key in common with the operators around it, so its tick stays whole",
                "copy one key through all connected operators of the tick, and join and group by it",
            ),
            Cause::Fork => (
                "gets a stream that enters its tick on several paths with different keys, so the tick stays whole",
                "use one key on all paths, or add `.unordered()` to each if they need not enter the same tick",
            ),
            Cause::Order => (
                "gets elements in an order that the key of its tick would not keep, so the tick stays whole",
                "order them by that key, or add `.unordered()` before the `batch`",
            ),
        };
        let operator = self.operator?;
        Some((operator, Unknown { expression: program.operator(operator).op.name().into(), reason, fix }))
    }
}
