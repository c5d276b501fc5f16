//! Partitions a `cross_product`: each partition gets some of the left input, and a copy of the whole right input.
//!
//! ```text
//! before:
//!     let pairs = bids.cross_product(asks);
//!     let matches = pairs.filter(|(bid, ask)| bid.1 >= ask.1);
//! after:
//!     helper server_helper of server[4];
//!     let pairs = bids.exchange(server_helper, |x| x.clone()).cross_product(asks.replicate(server_helper));
//!     let matches = pairs.filter(|(bid, ask)| bid.1 >= ask.1);
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Offer};
use crate::rules::placement::with_replicated_right;
use crate::rules::{Apply, Rule, Strength};
use crate::{Logical, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-cross-replicated",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, any, cross_product(x, y)) => cross_product at L of at(L, any, x), at(L, replicated, y)",
    condition: "one side is partitioned",
    reason: "Each left element is at one partition, where it meets every right element.",
    counter_example: "With both sides partitioned, only the pairs within one partition are produced.",
    theorem: "implement_cross_replicated",
    conditions: &[],
    armed_by: &[Sort::Whole],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    with_replicated_right(encoded, demand, |logical| *logical == Logical::Whole(Op::CrossProduct))
}
