//! Delivers a network operator's elements to the root process of the receiver. The root process or any helper of the sender may send
//! them, if that preserves the order of the stream.
//!
//! ```text
//! before:
//!     let valid = orders.filter(|order| is_valid(order));
//!     let received = valid.send(store);
//! after:
//!     helper server_helper of server[4];
//!     let valid = orders.exchange(server_helper, |x| x.clone()).filter(|order| is_valid(order));
//!     let received = valid.send(store); // from each partition to the root process of `store`
//! ```

use crate::analyses::Encoded;
use crate::analyses::keys::within_group_key;
use crate::language::condition::Condition;
use crate::language::{Demand, Implementation, Need, Offer};
use crate::rules::placement::{may_send, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Rejection, Role, Sort};
use egg::Id;
use suki_ir::{LocationId, LocationKind, Order};

pub(crate) const RULE: Rule = Rule {
    name: crate::language::ENTER,
    effect: Some("messages between locations, unchanged"),
    strength: Strength::Equal,
    statement: "at(root of B, one, hop(x)) => the channel from at(L, d, x), L in the sender's fault domain",
    condition: "an ordered stream, or each of its keys, is sent by one instance",
    reason: "A send is the identity on histories, and every partition sends under the member ID of the source program.",
    counter_example: "An ordered stream that two partitions send arrives interleaved.",
    theorem: "enter",
    conditions: &[Condition::OrderOnWire, Condition::StateInFamily],
    armed_by: &[Sort::Hop],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    if matches!(demand.place.role, Role::Root(_)) { arrivals(encoded, demand) } else { Vec::new() }
}

/// Returns whether a crash of `from` could leave the partitions that receive `sent` with gaps that the program cannot have.
fn leaves_gaps(encoded: &Encoded, from: LocationId, sent: Id, demand: &Demand) -> bool {
    let Distribution::Hash(key) = &demand.place.distribution else { return false };
    let to = demand.place.role.domain();
    let is_from_process = from != to && encoded.program().location(from).kind == LocationKind::Process;
    is_from_process
        && encoded.conditions.hold(Condition::GapsUnobservable)
        && match encoded.graph[sent].data.stream().order {
            Order::Total => encoded.settled.gaps.needs_single_channel(from, to),
            Order::PerKey => !within_group_key(key),
            // The plan has discarded the order of a scan's results.
            Order::None => encoded.settled.gaps.is_sent_in_place(sent),
        }
}

/// Returns an offer for each place from which a network operator can send the stream to the demanded place.
pub(crate) fn arrivals(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    let order = encoded.graph[demand.stream].data.stream().order;
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Hop { from, .. } = logical else { continue };
        if leaves_gaps(encoded, *from, children[0], demand) {
            encoded.reject(demand, Rejection::Gaps);
            continue;
        }
        let external = matches!(encoded.program().location(*from).kind, LocationKind::External);
        let changes_clients = external && !matches!(demand.place.role, Role::Root(_));
        if changes_clients
            && !encoded.is_routed(demand.stream)
            && encoded.conditions.hold(Condition::ClientsDoNotChange)
        {
            encoded.reject(demand, Rejection::FixedAddress);
            continue;
        }
        // A member's own order is kept where some state depends on it.
        let sent = encoded.graph[children[0]].data.stream().order;
        let order = if encoded.keeps_senders(demand.stream) { sent } else { order };
        let senders = encoded.roles(*from).iter().filter(|(role, _)| may_send(encoded, order, *role));
        // Elements that an instance sends to itself are not encoded, so an opaque type may loop back only at the root process.
        let stays_at_root = *from == demand.place.role.domain() && !encoded.types().is_transparent(demand.stream);
        let senders =
            senders.filter(|(role, _)| !stays_at_root || [*role, demand.place.role] == [Role::Root(*from); 2]);
        // If state may be in any fault domain, the sender may be in that of the receiver.
        let anywhere = !encoded.conditions.hold(Condition::StateInFamily);
        let own = encoded.roles(demand.place.role.domain()).iter();
        let own = own.filter(|(role, _)| anywhere && *role == demand.place.role);
        let needs = senders.chain(own).map(|(_, place)| Need { place: *place, stream: children[0] });
        offers.extend(needs.map(|need| Offer::new(Implementation::Enter(id), [need])));
    }
    offers
}
