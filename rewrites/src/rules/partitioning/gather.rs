//! Collects a stream from a helper at the root process. The stream must be unordered, or come from one instance.
//!
//! ```text
//! before:
//!     let distinct = orders.unique();
//!     let total = distinct.count();
//! after:
//!     helper server_helper of server[4];
//!     let distinct = orders.exchange(server_helper, |x| x.clone()).unique();
//!     let total = distinct.gather(server).count();
//! ```

use crate::Role;
use crate::analyses::{Encoded, moved};
use crate::language::condition::Condition;
use crate::language::{Demand, Offer};
use crate::rules::placement::keeps_order_when_gathered;
use crate::rules::{Apply, Rule, Strength};
use suki_ir::LocationKind;

pub(crate) const RULE: Rule = Rule {
    name: crate::language::GATHER,
    effect: Some("streams gathered from partitions"),
    strength: Strength::Equal,
    statement: "at(root, one, x) => the channels from at(helper, d, x)",
    condition: "the stream is unordered or comes from one instance; it is not replicated",
    reason: "Together, the partitions carry the same bag.",
    counter_example: "Gathering replicas yields every element once per replica.",
    theorem: "gather",
    conditions: &[Condition::OrderOnWire],
    armed_by: &[],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Role::Root(domain) = demand.place.role else { return Vec::new() };
    let facts = encoded.graph[demand.stream].data.stream();
    if matches!(encoded.program().location(domain).kind, LocationKind::External) || facts.clock.is_some() {
        return Vec::new();
    }
    let gives = |role| role != demand.place.role && keeps_order_when_gathered(encoded, facts.order, role);
    moved(encoded, demand, gives).collect()
}
