//! Sends a sequence directly between two helpers that are partitioned by the same key, if only the order of each key is observed.
//! Below, both steps access only the table entries for the element's `key`.
//!
//! ```text
//! before:
//!     let applied = orders.arrival_order().scan(|| Table::new(), |table, order, out| apply(table, order, out));
//!     let copied = applied.send(store).scan(|| Table::new(), |table, order, out| apply(table, order, out));
//! after:
//!     helper server_helper of server[4];
//!     helper store_part of store[4];
//!     let applied = orders.exchange(server_helper, |x| x.key.clone())
//!         .arrival_order().scan(|| Table::new(), |table, order, out| apply(table, order, out));
//!     let copied = applied.send(store_part, |x| x.key.clone())
//!         .arrival_order().scan(|| Table::new(), |table, order, out| apply(table, order, out));
//! ```

use crate::analyses::{Encoded, keys, senders};
use crate::language::condition::Condition;
use crate::language::{Demand, Implementation, Offer, SEND_BY_KEY};
use crate::limits::FIELDS_MAX;
use crate::rules::partitioning::{partition, scan, widen};
use crate::rules::placement::operators;
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};
use egg::Id;
use suki_ir::{LocationKind, Order};

pub(crate) const RULE: Rule = Rule {
    name: SEND_BY_KEY,
    effect: Some("sequences sent between partitions with the same key"),
    strength: Strength::Refines,
    statement: "at(helpers of B, hash k, hop(x)) => the channels from at(helpers of A, hash k, x), interleaved",
    condition: "x is a sequence, and both helpers have several partitions; if A is a process, x is sent as forget-before-hop requires",
    reason: "All elements of one key take the same channel, so they stay in order, and a crash leaves a prefix of them.",
    counter_example: "A process numbers its elements, and two partitions send them: after a crash, the receiver has number 5 \
                      without number 4.",
    theorem: "send_by_key",
    conditions: &[Condition::GapsUnobservable],
    armed_by: &[Sort::Hop],
    apply: Apply::Placement(apply),
};

/// Returns whether `stream` receives the results of a scan that may be partitioned. The receiver can partition them only by that key.
pub(crate) fn receives_partitioned_scan(encoded: &Encoded, stream: Id) -> bool {
    let mut hops =
        encoded.graph[stream].nodes.iter().filter(|node| matches!(encoded.logical(node), Some(Logical::Hop { .. })));
    encoded.graph[stream].data.stream().order == Order::Total
        && hops.any(|hop| encoded.settled.gaps.is_sent_in_place(encoded.graph.find(hop.children[0])))
}

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    // A receiver that needs no particular key tries each field as the key of the sender.
    if demand.place.distribution == Distribution::Any && receives_partitioned_scan(encoded, demand.stream) {
        let fields = keys::fields(encoded.view(), &encoded.graph[demand.stream].data.stream().element);
        return fields
            .iter()
            .flat_map(|(name, _)| widen::by_group(encoded, demand, &[name]))
            .take(FIELDS_MAX)
            .collect();
    }
    let Distribution::Hash(key) = &demand.place.distribution else { return Vec::new() };
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Hop { kind, from, .. } = logical else { continue };
        let sent = encoded.graph.find(children[0]);
        if *from == demand.place.role.domain() || encoded.graph[sent].data.stream().order != Order::Total {
            continue;
        }
        let key = if encoded.program().location(*from).kind == LocationKind::Process {
            (encoded.settled.gaps.may_send_shares(sent) && !encoded.is_definition(demand.stream)).then(|| key.clone())
        } else {
            // If nothing reads the order of a member, any of its partitions may send anyway.
            let is_needed = encoded.keeps_senders(demand.stream) && scan::may_scatter(encoded, sent);
            senders::field_before_hop(encoded.view(), key, *kind, *from).filter(|_| is_needed)
        };
        let Some(key) = key.filter(|_| partition::can_route(encoded, demand)) else { continue };
        let senders = encoded.roles(*from).iter().filter(|(role, _)| role.is_split());
        let needs = senders.map(|(role, _)| encoded.need(*role, Distribution::Hash(key.clone()), sent));
        offers.extend(needs.map(|need| Offer::new(Implementation::Enter(id), [need])));
    }
    offers
}
