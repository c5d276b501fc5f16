//! Plans for the inside of epochs.
//!
//! A stream in an epoch is one complete collection for each time, so a plan only has to compute the same collections. No tick
//! group, delivery promise or watermark restricts it, and the e-graph is not needed. A [`Choice`] decides three things about an
//! operator:
//!
//! - It is *split* if it runs at every partition of its location's helper.
//! - It is *early* if it runs at the sender of the `send` that it follows in the source.
//! - An aggregate is *combined* if a copy, which is split or early, computes partial results for it.
//!
//! [`Space`] knows which of these are allowed, and writes the channels between the places. Operators outside epochs, the entries
//! and exits of epochs, and loops always stay where they are written.

mod conditions;
mod draft;
mod graph;
pub(crate) mod keys;

pub use conditions::Space;
pub(crate) use conditions::is_estimate;
pub use draft::Draft;

use crate::rule::{Apply, Rule, Strength};
use graph::Graph;
use std::collections::BTreeSet;
use suki_ir::{LocationId, OperatorId, Shape};

/// The name of the rule for operators that run at each partition.
pub const NAME: &str = "split-epoch";

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    strength: Strength::Equal,
    statement: "in each epoch, op(x, ..) is the union of op over the partitions of x, ..",
    condition: "op is stateless, union or defer_tick; or it is join, anti_join, unique or a keyed aggregate, and its inputs are \
                partitioned by its key; outside the theorem: op is directly in an epoch, at a process; nothing observes an \
                order that the partitions lose",
    reason: "Each partition has its complete share of an epoch, and elements with different keys do not interact.",
    counter_example: "An anti_join whose keys are at another partition keeps an element that the program removes.",
    theorem: "split_epoch",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Process,
};

/// An operator of the source, or the copy of an aggregate that computes partial results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    id: OperatorId,
    is_partial: bool,
}

/// The decisions that make a plan, apart from the numbers of partitions.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Choice {
    /// The locations that may have a helper. A step of `split` elsewhere runs at the root process.
    helpers: BTreeSet<LocationId>,
    split: BTreeSet<Step>,
    early: BTreeSet<Step>,
    combined: BTreeSet<OperatorId>,
}

/// A change that brings a [`Choice`] closer to the program as written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retreat(Step, Decision);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Split,
    Early,
    Combined,
}

impl Space<'_> {
    /// Returns the choice that splits all that it can at `helpers`, and combines all aggregates. With `sends_late`, operators also
    /// run early wherever they can.
    pub fn widest(&self, helpers: BTreeSet<LocationId>, sends_late: bool) -> Choice {
        let split = self.steps().filter(|step| self.can_split(*step)).collect();
        let early = self.steps().filter(|step| sends_late && self.crossed_by(*step).is_some()).collect();
        self.repaired(Choice { helpers, split, early, combined: self.merges.keys().copied().collect() })
    }

    /// Returns the locations at which some choice has a helper.
    pub fn candidates_for_helpers(&self) -> BTreeSet<LocationId> {
        let all: BTreeSet<LocationId> = self.source.location_ids().collect();
        [false, true].into_iter().flat_map(|sends_late| self.helpers(&self.widest(all.clone(), sends_late))).collect()
    }

    /// Returns the locations that have a helper under `choice`.
    pub fn helpers(&self, choice: &Choice) -> BTreeSet<LocationId> {
        Graph::of(self, choice).helpers()
    }

    /// Lists the changes that may apply to a choice, from the outputs to the inputs.
    pub fn retreats(&self) -> Vec<Retreat> {
        let decisions = [Decision::Combined, Decision::Early, Decision::Split];
        self.steps().rev().flat_map(|step| decisions.map(|decision| Retreat(step, decision))).collect()
    }

    /// Returns `choice` after a change and its consequences, or `None` if the change does not apply.
    pub fn after(&self, choice: &Choice, Retreat(step, decision): Retreat) -> Option<Choice> {
        let is_present = !step.is_partial || choice.combined.contains(&step.id);
        let applies = match decision {
            Decision::Split => self.place(choice, step).is_split,
            Decision::Early => choice.early.contains(&step),
            Decision::Combined => step.is_partial,
        };
        let mut changed = (is_present && applies).then(|| choice.clone())?;
        match decision {
            Decision::Split => changed.split.remove(&step),
            Decision::Early => changed.early.remove(&step),
            Decision::Combined => changed.combined.remove(&step.id),
        };
        Some(self.repaired(changed))
    }

    /// Withdraws decisions until each edge between two places can be a channel.
    fn repaired(&self, mut choice: Choice) -> Choice {
        loop {
            let (graph, before) = (Graph::of(self, &choice), choice.clone());
            for (node, edge) in graph.nodes().flat_map(|(_, node)| node.inputs.iter().map(move |edge| (node, edge))) {
                let from = &graph[edge.from];
                let crosses = from.result.family != node.place.family;
                let is_sendable = from.can_send && from.stream.shape == Shape::Collection;
                if node.is_early && !from.is_early && edge.hop.is_none() {
                    choice.early.remove(&node.step);
                } else if from.is_early && (edge.hop.is_some() || crosses && !is_sendable) {
                    choice.early.remove(&from.step);
                } else if from.result == node.place {
                    continue;
                } else if node.place.is_split && (!from.can_send || from.spreading_key.is_none()) {
                    choice.split.remove(&node.step);
                } else if !from.can_send {
                    choice.split.remove(&from.step);
                }
            }
            let is_useful = |id: &OperatorId| {
                let partial = Step { id: *id, is_partial: true };
                before.early.contains(&partial) || self.place(&before, partial).is_split
            };
            choice.combined.retain(is_useful);
            if choice == before {
                return choice;
            }
        }
    }
}
