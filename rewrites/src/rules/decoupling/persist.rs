//! Runs `persist_to` wherever its input is, unless the input is replicated. A location that recovers writes its logs at the root
//! process, unless `split-log` partitions them.
//!
//! ```text
//! before:
//!     let valid = orders.filter(|order| is_valid(order));
//!     let stored = valid.persist_to("audit");
//! after:
//!     helper server_helper of server[4];
//!     let valid = orders.exchange(server_helper, |x| x.clone()).filter(|order| is_valid(order));
//!     let stored = valid.persist_to("audit"); // one file for each partition
//! ```

use crate::analyses::Encoded;
use crate::language::{Demand, Offer};
use crate::rules::placement::effect;
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Role, Sort};
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-persist",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, persist_to(x)) => persist_to at L of at(L, d, x)",
    condition: "d is not replicated; a location that recovers writes at its root process, or according to split-log",
    reason: "Each element is emitted once its partition has stored it, and a fault domain fails as a unit. The order in a \
             log that is never recovered is unobservable.",
    counter_example: "If replicated, every partition writes and emits each record. If written elsewhere, a restarted \
                      location finds its own disk empty.",
    theorem: "implement_persist",
    conditions: &[],
    armed_by: &[Sort::Effect],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let role = demand.place.role;
    let by_key =
        matches!(demand.place.distribution, Distribution::Hash(_)) && encoded.settled.logs.is_split_log(demand.stream);
    if role != Role::Root(role.domain()) && encoded.view().restarts(role.domain()) && !by_key {
        return Vec::new();
    }
    effect(encoded, demand, |op| matches!(op, Op::PersistTo { .. }), false)
}
