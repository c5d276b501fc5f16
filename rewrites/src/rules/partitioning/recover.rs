//! Partitions a log by key. Each partition writes its own log, and recovers from it after a restart.
//!
//! ```text
//! before:
//!     let stored = bids.arrival_order().persist_to("log");
//!     let recovered = server.recover::<(u64, u64)>("log");
//! after:
//!     helper server_part of server[4];
//!     let stored = bids.exchange(server_part, |x| x.0.clone()).arrival_order().persist_to("log");
//!     let recovered = server_part.recover_part::<(u64, u64)>("log", |x| x.0.clone());
//! ```

use crate::analyses::{Encoded, keys};
use crate::language::{Demand, Offer};
use crate::rules::placement::{in_place, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: "split-log",
    effect: Some("logs partitioned by key: each instance writes and recovers its own"),
    strength: Strength::Refines,
    statement: "at(helpers, hash k, recover(l)) => each partition recovers its own log l",
    condition: "the same helpers write l, partitioned by the same k; no other location observes its order; recovered \
                elements are not exchanged before an order is chosen",
    reason: "A fault domain fails as a unit, so its logs are recovered together. Their concatenation is a log of the \
             source that preserves the order per key.",
    counter_example: "Written by client and recovered by account: after a restart, an account lacks the deposits that \
                      other partitions stored. Numbered before being written: a crash leaves number 5 without 4.",
    theorem: "split_log",
    conditions: &[],
    armed_by: &[Sort::Source],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Distribution::Hash(key) = &demand.place.distribution else { return Vec::new() };
    let element = &encoded.graph[demand.stream].data.stream().element;
    let offers = operators(encoded, demand).filter_map(|(id, logical, _)| {
        let Logical::Source { origin, .. } = logical else { return None };
        let written = encoded.settled.logs.split_log(*origin)?;
        keys::spreads(encoded.view(), element, key).then(|| in_place(demand, id, &[written]))
    });
    offers.collect()
}
