//! Runs two locations in one process, and replaces the channel between them by a queue. The author must allow this with `colocate`,
//! because the locations then fail together.
//!
//! ```text
//! before:
//!     colocate(server, store);
//!     let received = orders.send(store);
//! after:
//!     fuse(server, store);
//!     let received = orders.send(store); // a queue in the shared process
//! ```

use crate::analyses::{Encoded, senders};
use crate::language::condition::Condition;
use crate::language::{Demand, FUSE, Implementation, Need, Offer};
use crate::rules::decoupling::enter::arrivals;
use crate::rules::partitioning::partition;
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, HopKind, Key, Logical, Sort};
use egg::Id;
use std::mem::discriminant;
use suki_ir::{LocationId, LocationKind};

pub(crate) const RULE: Rule = Rule {
    name: FUSE,
    effect: Some("groups of locations fused into one process each"),
    strength: Strength::Equal,
    statement: "hop from A to B => a queue in the process that A and B share",
    condition: "the author allows it with `colocate` or `--colocate`, and no `separate` forbids it; A and B crash \
                together; the queue remains a buffer",
    reason: "The author accepts that both fail together, and a send is the identity on histories, whether local or remote.",
    counter_example: "Without the author's consent, one crash could stop two of the f + 1 members that must fail independently.",
    theorem: "fuse",
    conditions: &[Condition::AuthorAllowsFusion],
    armed_by: &[Sort::Hop],
    apply: Apply::Placement(apply),
};

/// Offers a queue in place of each channel whose ends could share a process. Extraction admits it only where they do.
fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let (to, mut needs) = (demand.place.role, Vec::new());
    if !encoded.colocated.iter().any(|group| group.contains(&to.domain()))
        || to.is_split() && !partition::can_route(encoded, demand)
    {
        return Vec::new();
    }
    for channel in arrivals(encoded, demand) {
        let (Implementation::Enter(hop), sent) = (channel.means, channel.needs[0]) else { continue };
        let from = encoded.demand(sent).place.role;
        if discriminant(&from) != discriminant(&to) || !are_among(&encoded.colocated, from.domain(), to.domain()) {
            continue;
        }
        needs.push(sent);
        let is_send = matches!(encoded.graph.analysis.payloads.logical(hop), Logical::Hop { kind: HopKind::Send, .. });
        if is_send && may_align(encoded, from.domain(), sent.stream, demand) {
            needs.push(encoded.need(from, demand.place.distribution.clone(), sent.stream));
        }
    }
    needs.into_iter().map(|need: Need| Offer::new(Implementation::Move, [need])).collect()
}

/// Returns whether two different locations belong to one of the `groups`.
fn are_among(groups: &[Vec<LocationId>], from: LocationId, to: LocationId) -> bool {
    from != to && groups.iter().any(|group| group.contains(&from) && group.contains(&to))
}

/// Returns whether `from` may already partition `sent` by the demanded key. Each element then stays in its process.
fn may_align(encoded: &Encoded, from: LocationId, sent: Id, demand: &Demand) -> bool {
    let Distribution::Hash(key @ Key::Path(_)) = &demand.place.distribution else { return false };
    let sent = encoded.graph.find(sent);
    are_among(&encoded.fusable, from, demand.place.role.domain())
        && encoded.program().location(from).kind == LocationKind::Process
        && (!encoded.keeps_senders(sent)
            || encoded.observed(sent).fields().contains(key)
            || senders::sender_keys(encoded.view(), sent).contains(key))
}
