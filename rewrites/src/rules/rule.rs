//! The definition of a rule: its statement, its proof and the function that applies it.

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Derived, Node, Offer, Sort, Sorts};
use serde::Serialize;

/// How a rule may be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Strength {
    /// Both sides denote the same histories for every schedule: a union in the e-graph.
    Equal,
    /// Every schedule of the right side maps to one of the left with the same outputs: one way, never a union. No
    /// algebraic rule is of this kind.
    Refines,
}

/// One rule.
#[derive(Clone, Copy, Serialize)]
pub struct Rule {
    /// The name, as users meet it in plans and certificates.
    pub name: &'static str,
    /// How it may be used.
    pub strength: Strength,
    /// What it says.
    pub statement: &'static str,
    /// When it holds, in words.
    pub condition: &'static str,
    /// Why it holds.
    pub reason: &'static str,
    /// What goes wrong without the condition.
    pub counter_example: &'static str,
    /// The name of its theorem in `verification/proofs/`.
    pub theorem: &'static str,
    /// The conditions that it needs, by name.
    pub conditions: &'static [Condition],
    /// The sorts of operators that the rule has anything to say of; none: whatever the stream is. The driver asks no
    /// other rules.
    #[serde(skip)]
    pub armed_by: &'static [Sort],
    /// How it is applied.
    #[serde(skip)]
    pub apply: Apply,
}

/// Rules whose results may have closures that are not the program's. Keys that choose parts do not count: they are fields.
const INVENTIVE: [&str; 7] = [
    "push-down-tagged",
    "project-early",
    "project-before-join",
    "filter-before-join",
    "filter-before-map",
    "reorder-joins",
    "combine-early",
];

impl Rule {
    /// Whether plans may get closures by it that the program does not have. A program whose closures are compiled already, as
    /// those in Rust are, is planned without such rules.
    pub fn invents_closures(&self) -> bool {
        INVENTIVE.contains(&self.name)
    }

    /// Whether the rule has anything to say of a stream that operators of these sorts yield.
    pub fn is_armed_by(&self, sorts: Sorts) -> bool {
        self.armed_by.is_empty() || self.armed_by.iter().any(|sort| sorts.contains(*sort))
    }
}

/// How a rule is applied.
#[derive(Clone, Copy)]
pub enum Apply {
    /// To a D-node of a class: equal terms.
    Algebra(fn(&mut Encoded, &Node) -> Vec<Derived>),
    /// To a demand: ways to meet it.
    Placement(fn(&Encoded, &Demand) -> Vec<Offer>),
    /// To a whole program or plan, outside the e-graph.
    Process,
}

#[cfg(test)]
mod tests {
    use super::INVENTIVE;
    use crate::rules;

    #[test]
    fn inventive_rules_exist() {
        for name in INVENTIVE {
            assert!(rules().iter().any(|rule| rule.name == name && rule.invents_closures()), "{name}");
        }
    }
}
