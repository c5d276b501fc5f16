//! Runs `unique` at one instance, or partitions it by any canonical key of the element. Equal elements have equal keys, so all
//! duplicates reach the same partition.
//!
//! ```text
//! before:
//!     let orders = requests.map(|(_, request)| request);
//!     let distinct = orders.unique();
//! after:
//!     helper server_helper of server[4];
//!     let orders = requests.map(|(_, request)| request);
//!     let distinct = orders.exchange(server_helper, |x| x.id.clone()).unique();
//! ```

use crate::analyses::{Encoded, keys};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::partitioning::widen;
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-unique",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, hash k, unique(x)) => unique at L of at(L, hash k, x)",
    condition: "k is a canonical key of the element",
    reason: "Equal elements have equal keys, so all duplicates reach one partition.",
    counter_example: "Without a key, each partition passes one copy.",
    theorem: "implement_unique",
    conditions: &[Condition::CanonicalKey],
    armed_by: &[Sort::Keyed],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Keyed(Op::Unique) = logical else { continue };
        match &demand.place.distribution {
            Distribution::Hash(key) if !keys::keeps_groups(encoded.view(), demand.stream, &[], key) => {}
            Distribution::One | Distribution::Hash(_) => offers.push(in_place(demand, id, children)),
            Distribution::Any => {
                offers.extend(widen::by_group(encoded, demand, &[]));
            }
            Distribution::Replicated => {}
        }
    }
    offers
}
