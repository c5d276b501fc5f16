//! The definition of a rule: its statement, its proof and the function that applies it.

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Derived, Node, Offer};
use crate::{Sort, Sorts};
use serde::Serialize;

/// The relation between the two sides of a rule, which decides whether they may share a class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Strength {
    /// Both sides denote the same histories for every schedule: a union in the e-graph.
    Equal,
    /// Every schedule of the right side maps to one of the left with the same outputs. The rule holds in one direction, so it never
    /// unites logical classes: its right side only joins the located class that it implements. No algebraic rule is of this kind.
    Refines,
}

/// A rewrite rule, with its documentation, its theorem and its implementation.
#[derive(Clone, Copy, Serialize)]
pub struct Rule {
    /// The name that appears in plans and certificates.
    pub name: &'static str,
    /// The rule's effect on a program, as summaries show it. It is `None` for a rule that only runs an operator where its
    /// inputs are.
    #[serde(skip)]
    pub effect: Option<&'static str>,
    /// The relation between the two sides.
    pub strength: Strength,
    /// The two sides of the rule, in the notation of the glossary.
    pub statement: &'static str,
    /// The side condition, in words.
    pub condition: &'static str,
    /// The reason why the rule is sound.
    pub reason: &'static str,
    /// An example that fails without the condition.
    pub counter_example: &'static str,
    /// The name of its theorem in `verification/proofs/`.
    pub theorem: &'static str,
    /// The conditions that it needs, by name.
    pub conditions: &'static [Condition],
    /// The sorts of operators that the rule can match. If empty, it applies to every stream. The driver calls a rule only for the
    /// streams that it can match.
    #[serde(skip)]
    pub armed_by: &'static [Sort],
    /// The function that applies the rule.
    #[serde(skip)]
    pub apply: Apply,
}

impl Rule {
    /// Returns whether the rule can match a class that contains operators of these sorts.
    pub fn is_armed_by(&self, sorts: Sorts) -> bool {
        self.armed_by.is_empty() || self.armed_by.iter().any(|sort| sorts.contains(*sort))
    }
}

/// The implementation of a rule.
#[derive(Clone, Copy)]
pub enum Apply {
    /// Takes a logical node, and returns the equalities that it derives.
    Algebra(fn(&mut Encoded, &Node) -> Vec<Derived>),
    /// Takes a demand, and returns the offers that meet it.
    Placement(fn(&Encoded, &Demand) -> Vec<Offer>),
}
