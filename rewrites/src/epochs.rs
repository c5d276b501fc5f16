//! Plans for the inside of epochs.
//!
//! A stream in an epoch is one complete collection for each time, so a plan only has to compute the same collections. No tick
//! group, delivery promise or watermark restricts it. The rules in `offers` place each operator in the e-graph, and extraction
//! yields a [`Choice`], which decides these things about an operator:
//!
//! - It is *split* if it runs at every partition of its location's helper.
//! - It is *early* if it runs at the sender of the `send` that it follows in the source.
//! - An aggregate is *combined* if a copy, which is split or early, computes partial results for it.
//! - A `write_to` is *formatted* if partitions encode its rows. See [`suki_ir::scope::split`].
//!
//! [`Space`] knows which of these are allowed, and writes the channels between the places.

mod conditions;
mod demands;
mod draft;
mod graph;
mod keys;
mod offers;
mod orders;

pub use conditions::Space;
pub(crate) use conditions::is_estimate;
pub use draft::Draft;
pub use offers::{Form, helper};
pub(crate) use offers::{Request, Scopes, adjacent_inputs};

use crate::rule::{Apply, Rule, Strength};
use crate::{Key, Sort};
use graph::Graph;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{LocationId, OperatorId, Shape};

/// The name of the rule for operators that run at each partition.
pub const NAME: &str = "split-epoch";

pub(crate) const RULE: Rule = Rule {
    name: NAME,
    strength: Strength::Equal,
    statement: "in each epoch, op(x, ..) is the union of op over the partitions of x, ..",
    condition: "op is stateless, union, sort or cross_singleton with number(), carries elements to later times, or enters or \
                leaves a loop; or it is join, anti_join, unique, delta or keyed, and its inputs are partitioned by its key; \
                outside the theorem: op is in an epoch, at a process; nothing observes an order that the partitions lose",
    reason: "Each partition has its complete share of an epoch, and elements with different keys do not interact.",
    counter_example: "An anti_join whose keys are at another partition keeps an element that the program removes.",
    theorem: "split_epoch",
    conditions: &[],
    armed_by: &[],
    apply: Apply::Placement(|encoded, demand| Request::of(encoded, demand).map_or(Vec::new(), Request::placements)),
};

/// The name of the rule for files that partitions parse or format.
pub const FILE_NAME: &str = "split-file";

pub(crate) const FILE_RULE: Rule = Rule {
    name: FILE_NAME,
    statement: "a file is the concatenation of its blocks, whichever partitions parse or format them",
    condition: "a block ends with a row; one watermark gets the times of all blocks in order; ordered rows are collected \
                in the order in which they were dealt; outside the theorem: an input only feeds the epochs of a finite program",
    reason: "Rows are parsed and formatted independently.",
    counter_example: "A partition with its own watermark accepts a late element.",
    theorem: "split_file",
    armed_by: &[Sort::Source],
    apply: Apply::Placement(|encoded, demand| Request::of(encoded, demand).map_or(Vec::new(), Request::formatted_rows)),
    ..RULE
};

/// An operator of the source, or the copy of an aggregate that computes partial results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Step {
    id: OperatorId,
    is_partial: bool,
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
    /// Whether extraction has chosen the keys. Otherwise each stream gets the key that its first reader needs.
    has_keys: bool,
    /// The keys by which split operators have their results.
    keys: BTreeMap<OperatorId, Key>,
    /// The keys by which streams reach the split readers that need none.
    spreading_keys: BTreeMap<OperatorId, Key>,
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
