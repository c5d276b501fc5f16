//! Runs a `union` at any place where all of its inputs have the same distribution.
//!
//! ```text
//! before:
//!     let all = bids.union(asks);
//!     let distinct = all.unique();
//! after:
//!     helper server_helper of server[4];
//!     let all = bids.exchange(server_helper, |x| x.0.clone()).union(asks.exchange(server_helper, |x| x.0.clone()));
//!     let distinct = all.unique();
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "implement-union",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, union(x, ..)) => union at L of at(L, d, x), ..",
    condition: "all inputs have the same distribution; replicated inputs are never mixed with others",
    reason: "If all inputs are partitioned by one function, the union of each partition is a partition of the union.",
    counter_example: "With one replicated and one hashed input, each replicated element appears once per partition.",
    theorem: "implement_union",
    conditions: &[],
    armed_by: &[Sort::Union],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let unions = operators(encoded, demand).filter(|(_, logical, _)| **logical == Logical::Union);
    unions.map(|(id, _, children)| in_place(demand, id, children)).collect()
}
