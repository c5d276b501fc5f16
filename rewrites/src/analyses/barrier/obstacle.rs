//! The conditions that prevent a barrier, for explanations.

use super::{Barriers, Finder};
use suki_ir::{Op, OperatorId, Shape};
use suki_subset::Unknown;

/// A condition of barriers that a `scan` or tick does not meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    /// The analysis finds no shared state.
    NothingShared,
    NoUnion,
    OrderObserved,
    Restarts,
    MixedOperand,
    MixedResults,
    /// A rare event could pass between the results of one element at different partitions.
    Siblings,
    OpaqueResults,
    TakenName,
    IdOrder,
    UnknownField,
    SeveralPositions,
    MayOverflow,
    NotRare,
    /// The events that change the shared state are the more frequent ones. The analysis ends up there if a sweep is not valid: it then
    /// shares the swept table instead of partitioning it.
    Reversed,
    /// An operator of a tick that depends on batches or partitions.
    Operator(OperatorId),
    OrderedInput,
    Atomic,
}

impl Obstacle {
    /// Returns the reason, as a predicate of the operator, and a fix.
    fn reason_and_fix(self) -> Option<(&'static str, &'static str)> {
        Some(match self {
            Obstacle::NothingShared => return None,
            Obstacle::NoUnion => (
                "does not read `arrival_order()` of a `union` that has no other reader",
                "give the rare events their own input or `filter_map`, and join them with `union`",
            ),
            Obstacle::OrderObserved => (
                "has results whose order is observable",
                "add `.unordered()` to them, or observe the output as a `bag`",
            ),
            Obstacle::Restarts => (
                "is at a location whose partitions could restart with different states",
                "use `#[durable]` instead of `recover`, `#[rejoin]` or `#[durable(lazy)]`",
            ),
            Obstacle::MixedOperand => (
                "has an operand of its `union` that may hold both frequent and rare variants",
                "end each operand with a `map` or `filter_map` that yields variants of one kind",
            ),
            Obstacle::MixedResults => (
                "has a rare variant that emits results both inside and outside sweeps",
                "emit them in only one of these places; all cases of a nested enum count as one variant, so make each case a \
                 variant of the event itself",
            ),
            Obstacle::Siblings => (
                "must get all results of one element together, and a change of its shared state could pass between them",
                "if it may see only some, add `.unordered()` after the `flat_map`, `scan` or `join` that yields them, or on each branch of their fork",
            ),
            Obstacle::OpaqueResults => (
                "has partial results to merge, whose type is not known or may not survive encoding",
                "annotate its `let`, and use only transparent types in its results",
            ),
            Obstacle::TakenName => (
                "has partial results to merge, but an item of the program changes the meaning of the code for that",
                "declare no item named like `Result` or `version`, and no method named `clone`",
            ),
            Obstacle::IdOrder => (
                "issues an ID in a step that reads a shared table, so the IDs for one entry of that table could descend",
                "if their order does not matter, issue the IDs in another `scan`",
            ),
            Obstacle::UnknownField => (
                "has a shared field whose type is generic or not known, and so may contain a `UniqueIds`",
                "state the type of that field, or put it in a `Box`",
            ),
            Obstacle::SeveralPositions => (
                "has a sweep that reaches other entries through different parts of its key",
                "give each table that the sweep accesses an index of its own",
            ),
            Obstacle::MayOverflow => (
                "has a total whose part at one partition may overflow although the total does not",
                "only add unsigned numbers, and count decrements in a second total; or use `wrapping_add` and `wrapping_sub` throughout",
            ),
            Obstacle::NotRare | Obstacle::Reversed => (
                "has a shared state that is predicted to change at least as often as it is read",
                "declare the rate of the changes with `#[rate]`",
            ),
            Obstacle::Operator(_) => (
                "depends on how the rare events are batched, or on the elements of all partitions",
                "write their `batch` once, aggregate them after `persist`, and read the value only beside requests",
            ),
            Obstacle::OrderedInput => (
                "is in a tick whose inputs or results have an order that partitions would lose",
                "add `.unordered()` before the `batch`",
            ),
            Obstacle::Atomic => (
                "is in a tick that combines an atomic region or `defer_tick` with other shared or keyed state",
                "keep the shared value in one place, and defer only the streams of requests",
            ),
        })
    }
}

impl Barriers {
    /// Returns whether a `scan` has a barrier as soon as nothing observes the order of its results.
    pub(crate) fn needs_only_bag(&self, scan: OperatorId) -> bool {
        self.obstacles.contains(&(scan, Obstacle::OrderObserved))
    }

    /// Describes the obstacles at the operators that are `wanted`.
    pub(in crate::analyses) fn describe(
        &self,
        finder: &Finder<'_>,
        wanted: &dyn Fn(OperatorId) -> bool,
    ) -> Vec<(OperatorId, Unknown)> {
        let described = |&(id, obstacle): &(OperatorId, Obstacle)| {
            let id = if let Obstacle::Operator(at) = obstacle { at } else { id };
            Some((id, wanted(id).then(|| finder.describe(id, obstacle))??))
        };
        self.obstacles.iter().filter_map(described).collect()
    }
}

impl Finder<'_> {
    /// Describes the obstacle at an operator. For a `scan`, an expression of its step may be the more precise cause.
    fn describe(&self, id: OperatorId, obstacle: Obstacle) -> Option<Unknown> {
        let plain = obstacle.reason_and_fix().map(|(reason, fix)| Unknown {
            expression: self.op(id).name().into(),
            reason,
            fix,
        });
        let (Op::Scan { init, step }, false) = (self.op(id), matches!(obstacle, Obstacle::Operator(_))) else {
            return plain;
        };
        let input = Some(&self.streams[self.inputs(id)[0].index()]).filter(|input| input.shape == Shape::Collection)?;
        let in_step = || {
            let reader = self.lineage.subset().over(&input.element);
            reader.why_not_shared(init.text(), step.text(), &self.frequent_forms(id))
        };
        match self.lineage.shared_keys(init, step, &input.element) {
            Some(_) if matches!(obstacle, Obstacle::Reversed | Obstacle::MixedOperand) => in_step().or(plain),
            Some(_) => plain,
            None if obstacle == Obstacle::NoUnion => None,
            None => in_step(),
        }
    }
}
