//! Plans for the inside of epochs.
//!
//! A stream in an epoch is one complete collection for each time, so a plan only has to compute the same collections. No tick group,
//! delivery guarantee or watermark restricts it. The rule `split-epoch` places each operator in the e-graph, and extraction yields a
//! [`Choice`], which decides these things about an operator:
//!
//! - It is *split* if it runs at every partition of its location's helper.
//! - It is *early* if it runs at the sender of the `send` that it follows in the source.
//! - An aggregate is *combined* if a copy, which is split or early, computes partial results for it.
//! - A `write_to` is *formatted* if partitions encode its rows. See [`suki_ir::scope::split`].
//!
//! [`Space`] determines which of these decisions are allowed, and writes the channels between the places.

mod classes;
mod conditions;
pub(crate) mod demands;
pub(crate) mod graph;
pub(crate) mod keys;
mod orders;

pub use classes::{Form, helper};
pub(crate) use classes::{Scopes, adjacent_inputs};
pub use conditions::Space;

use crate::Key;
use graph::Graph;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{LocationId, OperatorId, Shape};

/// The name of the rule for operators that run at each partition.
pub const NAME: &str = "split-epoch";

/// The name of the rule for files that partitions parse or format.
pub const FILE_NAME: &str = "split-file";

/// An operator of the source, or the copy of an aggregate that computes partial results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Step {
    pub id: OperatorId,
    pub is_partial: bool,
}

/// The decisions that make a plan, apart from the numbers of partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Choice {
    /// The locations that may have a helper. A step of `split` elsewhere runs at the root process.
    helpers: BTreeSet<LocationId>,
    split: BTreeSet<Step>,
    early: BTreeSet<Step>,
    combined: BTreeSet<OperatorId>,
    formatted: BTreeSet<OperatorId>,
    /// True if extraction has chosen the keys. Otherwise each stream gets the key that its first reader needs.
    pub(crate) has_keys: bool,
    /// The keys by which the results of split operators are partitioned.
    pub(crate) keys: BTreeMap<OperatorId, Key>,
    /// The keys by which streams reach the split readers that need none.
    pub(crate) spreading_keys: BTreeMap<OperatorId, Key>,
}

/// A change that brings a [`Choice`] closer to the program as written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Retreat(Step, Decision);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Split,
    Early,
    Combined,
    Formatted,
}

impl Space<'_> {
    /// Returns the choice that splits all that it can at `helpers`, and combines all aggregates. With `sends_late`, operators also
    /// run early wherever they can.
    pub fn widest(&self, helpers: BTreeSet<LocationId>, sends_late: bool) -> Choice {
        let split = self.steps().filter(|step| self.can_split(*step)).collect();
        let early = self.steps().filter(|step| sends_late && self.crossed_by(*step).is_some()).collect();
        let can_format =
            |id: &OperatorId| self.allowed[id.index()].can_format && helpers.contains(&self.streams[id.index()].at);
        let formatted = self.source.operator_ids().filter(can_format).collect();
        self.repaired(Choice {
            helpers,
            split,
            early,
            combined: self.merges.keys().copied().collect(),
            formatted,
            ..Choice::default()
        })
    }

    /// Returns the locations that have a helper under `choice`.
    pub fn helpers(&self, choice: &Choice) -> BTreeSet<LocationId> {
        Graph::of(self, choice).helpers()
    }

    /// Lists the changes that may apply to a choice, from the outputs to the inputs.
    pub fn retreats(&self) -> Vec<Retreat> {
        let decisions = [Decision::Formatted, Decision::Combined, Decision::Early, Decision::Split];
        self.steps().rev().flat_map(|step| decisions.map(|decision| Retreat(step, decision))).collect()
    }

    /// Returns `choice` after a change and its consequences, or `None` if the change does not apply.
    pub fn after(&self, choice: &Choice, Retreat(step, decision): Retreat) -> Option<Choice> {
        let is_present = !step.is_partial || choice.combined.contains(&step.id);
        let applies = match decision {
            Decision::Split => self.place(choice, step).is_split,
            Decision::Early => choice.early.contains(&step),
            Decision::Combined => step.is_partial,
            Decision::Formatted => choice.formatted.contains(&step.id),
        };
        let mut changed = (is_present && applies).then(|| choice.clone())?;
        match decision {
            Decision::Split => changed.split.remove(&step),
            Decision::Early => changed.early.remove(&step),
            Decision::Combined => changed.combined.remove(&step.id),
            Decision::Formatted => changed.formatted.remove(&step.id),
        };
        Some(self.repaired(changed))
    }

    /// Withdraws decisions until each edge between two places can be a channel, and all other edges have the right key.
    fn repaired(&self, mut choice: Choice) -> Choice {
        loop {
            let (graph, before) = (Graph::of(self, &choice), choice.clone());
            for (node, edge) in graph.nodes().flat_map(|(_, node)| node.inputs.iter().map(move |edge| (node, edge))) {
                let from = &graph[edge.from];
                let crosses = from.result.domain != node.place.domain;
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
            for feed in &self.feeds {
                if feed.iter().any(|id| !graph[id.index()].place.is_split) {
                    choice.split.retain(|step| !feed.contains(&step.id));
                }
            }
            if choice == before
                && let Err(position) = demands::of(self, &choice, &graph)
            {
                choice.split.remove(&graph[position].step);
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
