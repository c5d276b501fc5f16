//! The certificate that a plan may replace its source: ground instances of rules over a term table.

use crate::{Distribution, Logical};
use serde::{Deserialize, Serialize};
use suki_ir::OperatorId;

/// The version of the format.
///
/// Version 1 has the same fields, and the checker accepts it too.
pub const FORMAT_VERSION: u32 = 2;

/// A certificate for one source program and one plan.
///
/// The checker validates it in four steps:
/// 1. It encodes the source as logical terms. The network operators in `variables` become feedback variables.
/// 2. It encodes the plan likewise. Exchanges (`exchange`, `gather`, `replicate`) disappear, helpers stand for their fault domain,
///    and chains of stateless operators become one [`Logical::Stateless`]. `origins` maps each choice, effect, network operator
///    on a cycle and tick boundary to its operator in the source.
/// 3. It checks each of `instances` against its rule, closes the equalities under congruence, and requires that
///    every sink and every definition of a variable is equal in both programs.
/// 4. It checks each of `placements` against the conditions of its placement rule.
///
/// The JSON form of a certificate also has the plan's [`Layouts`](crate::Layouts), which the last step validates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The [`FORMAT_VERSION`] of the writer.
    pub version: u32,
    /// Terms, hash-consed; children come before parents.
    pub terms: Vec<Term>,
    /// Ground instances of algebraic rules.
    pub instances: Vec<Instance>,
    /// The network operators of the source that are feedback variables, ascending.
    pub variables: Vec<OperatorId>,
    /// The source operators of the plan's operators, sorted by the latter. The list covers sources, sinks, `arrival_order`,
    /// `persist_to`, `batch`, `all_ticks`, `defer_tick`, network operators on cycles, and operators with the text of another whose
    /// types rustc may infer differently. In a term, the first closure of such an operator ends with its origin in a comment.
    pub origins: Vec<Origin>,
    /// The placement of each operator of the plan, in order.
    pub placements: Vec<Placement>,
}

/// One term: a head and the indices of its children.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Term {
    /// The head.
    pub head: Logical,
    /// Indices into the term table, all below this term's.
    pub children: Vec<u32>,
}

/// A ground instance `left = right` of an algebraic rule.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Instance {
    /// The rule's name in the rule table.
    pub rule: String,
    /// Index of the left side.
    pub left: u32,
    /// Index of the right side.
    pub right: u32,
}

/// An operator of the plan, and the operator of the source that it implements.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Origin {
    /// The operator of the plan.
    pub plan: OperatorId,
    /// The operator of the source.
    pub source: OperatorId,
}

/// The justification of an operator's placement. Its role is the location in the plan's text.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Placement {
    /// The placement rule that allows it.
    pub rule: String,
    /// The distribution of the operator's result over the partitions of its location.
    pub distribution: Distribution,
}
