//! Partitions a `join` without using its key, like a broadcast join: each partition gets some of the left input, and a copy of the
//! whole right input.
//!
//! ```text
//! before:
//!     let priced = sales.join(prices);
//!     let revenue = priced.map(|(_, (amount, price))| amount * price);
//! after:
//!     helper server_helper of server[4];
//!     let priced = sales.exchange(server_helper, |x| x.clone()).join(prices.replicate(server_helper));
//!     let revenue = priced.map(|(_, (amount, price))| amount * price);
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::with_replicated_right;
use crate::rules::{Apply, Rule, Strength};
use crate::{Logical, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-join-replicated",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, any, join(x, y)) => join at L of at(L, any, x), at(L, replicated, y)",
    condition: "one side is partitioned; outside the theorem: the join does not free its pairs",
    reason: "Each left element is at one partition, and finds all its matches there.",
    counter_example: "With both sides replicated, each partition emits every pair. With neither, some pairs never meet.",
    theorem: "implement_join_replicated",
    conditions: &[Condition::StateIsFreed],
    armed_by: &[Sort::Keyed],
    apply: Apply::Placement(apply),
};

/// Skips joins with a watermark, because all partitions would have to free a key at the same time.
fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    // A replicated element meets its partner at one partition, and the others would keep it forever.
    if encoded.constraints(demand.stream).frees_pairs {
        return Vec::new();
    }
    with_replicated_right(encoded, demand, |logical| matches!(logical, Logical::Keyed(Op::Join { until: None })))
}
