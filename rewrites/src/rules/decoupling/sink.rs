//! Sends an output to the clients from wherever its stream is. An ordered output must come from one instance, or from one for each key
//! or client.
//!
//! ```text
//! before:
//!     let replies = requests.map(|(client, request)| (client, request.id));
//!     clients.output("replies", replies);
//! after:
//!     helper server_helper of server[4];
//!     let replies = requests.exchange(server_helper, |x| x.0.clone()).map(|(client, request)| (client, request.id));
//!     clients.output("replies", replies); // each partition replies directly
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, Need, Offer};
use crate::rules::placement::{execute, may_send, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Role, Sort};
use suki_ir::LocationKind;

pub(crate) const RULE: Rule = Rule {
    name: "implement-sink",
    effect: None,
    strength: Strength::Equal,
    statement: "output(x) => output at L of at(L, d, x)",
    condition: "L is in the fault domain of x; an ordered output is sent by one instance, or by one per key or client",
    reason: "An observer sees the declared collection of each output; the manifest tells the client library which \
             instances send it.",
    counter_example: "A sequence that two instances send over two channels can arrive in either order.",
    theorem: "implement_sink",
    conditions: &[Condition::OrderOnWire],
    armed_by: &[Sort::Sink],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let outside = matches!(encoded.program().location(demand.place.role.domain()).kind, LocationKind::External);
    if !(outside && matches!(demand.place.role, Role::Root(_))) {
        return Vec::new();
    }
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Sink { .. } = logical else { continue };
        let facts = encoded.graph[children[0]].data.stream();
        let roles = encoded.roles(facts.domain).iter();
        for (role, place) in roles {
            if may_send(encoded, facts.order, *role) {
                offers.push(execute(id, [Need { place: *place, stream: children[0] }]));
            }
            // Each client receives from one partition, which preserves the order of its results.
            let by_client = encoded.client_key(children[0]).filter(|_| role.is_split());
            let needs = by_client.map(|key| encoded.need(*role, Distribution::Hash(key), children[0]));
            offers.extend(needs.map(|need| execute(id, [need])));
        }
    }
    offers
}
