//! Partitions a lattice `merge` whose result only flows to an output that is observed as a lattice. Each partition emits the join of
//! its own values, and the client merges these.
//!
//! ```text
//! before:
//!     let seen = seeds.map(|n| SetUnion::from_one(n)).merge();
//!     clients.output("seen", seen.map(#[monotone] |all| (ClientId(0), all)));
//!     workload { observe("seen", lattice); }
//! after:
//!     helper server_helper of server[4];
//!     let seen = seeds.exchange(server_helper, |x| x.clone()).map(|n| SetUnion::from_one(n)).merge();
//!     clients.output("seen", seen.map(#[monotone] |all| (ClientId(0), all)));
//!     workload { observe("seen", lattice); }
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "split-merge",
    effect: Some("lattice merges partitioned: each instance merges its share"),
    strength: Strength::Refines,
    statement: "at(helpers, any, merge(x)) => merge at each partition of at(helpers, any, x)",
    condition: "the result takes a single path without a cycle to an output that is observed as a lattice, through reliable \
                sends, unions, merges, and maps that only add or remove a tag; outside the theorem: the lattice \
                is transparent, and its merge is that of the library",
    reason: "The join of the partitions' joins is the join of all values, and each of these readers preserves joins.",
    counter_example: "The size of a set is monotone, but the largest size of a partition is not the size of the whole set.",
    theorem: "split_merge",
    conditions: &[Condition::ReadersDistribute, Condition::TransparentTypes, Condition::TotalClosures],
    armed_by: &[Sort::Whole],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if demand.place.distribution != Distribution::Any || !encoded.settled.merges.carries_partial_joins(demand.stream) {
        return Vec::new();
    }
    let merges = operators(encoded, demand).filter(|(_, logical, _)| **logical == Logical::Whole(Op::Merge));
    merges.map(|(id, _, children)| in_place(demand, id, children)).collect()
}
