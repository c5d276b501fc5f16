//! Runs a `scan` at one instance, or partitions it by key. The key is that of a keyed stream or, if the state consists of tables, one
//! that all entries accessed by an element share. A new ID of a `UniqueIds` counts as that key: each partition issues those that are routed to it.
//!
//! ```text
//! before:
//!     let by_key = orders.key_by(|order| order.key).arrival_order();
//!     let totals = by_key.scan(|| 0, |sum, order, out| { *sum += order.amount; out.push(*sum); });
//! after:
//!     helper server_helper of server[4];
//!     let by_key = orders.exchange(server_helper, |x| x.key.clone()).key_by(|order| order.key).arrival_order();
//!     let totals = by_key.scan(|| 0, |sum, order, out| { *sum += order.amount; out.push(*sum); });
//! ```

use crate::analyses::keys::entries;
use crate::analyses::lineage::EntryKey;
use crate::analyses::{Encoded, keys};
use crate::language::condition::Condition;
use crate::language::{Demand, LogicalId, Offer};
use crate::limits::{KEYS_PER_OPERATOR_MAX, SENDER_DEPTH_MAX};
use crate::rules::partitioning::{send_by_key, widen};
use crate::rules::placement::{execute, in_place, is_by_group, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Key, Logical, Role, Sort};
use egg::Id;
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "implement-scan",
    effect: None,
    strength: Strength::Equal,
    statement: "at(L, d, scan(x)) => scan at L of at(L, d, x)",
    condition: "d is one instance; or the stream is keyed and d hashes a function of its key on which equal keys agree; or the \
                state consists of tables, and d hashes a key shared by all entries that an element accesses, or a field of \
                its results that copies this key",
    reason: "The state for one key sees only that key's elements, in order.",
    counter_example: "If two partitions assign slots, both assign slot 0.",
    theorem: "implement_scan",
    conditions: &[Condition::KeyDetermined, Condition::OrderOnWire, Condition::CanonicalKey],
    armed_by: &[Sort::Scan],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let mut offers = Vec::new();
    for (id, logical, children) in operators(encoded, demand) {
        let Logical::Scan { op, keyed } = logical else { continue };
        if encoded.program().needs_root(op) && !matches!(demand.place.role, Role::Root(_)) {
            continue;
        }
        let determined = !encoded.conditions.hold(Condition::KeyDetermined);
        match &demand.place.distribution {
            Distribution::One => offers.push(in_place(demand, id, children)),
            Distribution::Hash(key) if (*keyed && is_by_group(encoded, demand, key)) || determined => {
                offers.push(in_place(demand, id, children));
            }
            Distribution::Any if *keyed => {
                offers.extend(widen::by_group(encoded, demand, &["0"]));
            }
            Distribution::Any | Distribution::Hash(_) if !keyed => {
                offers.extend(by_entry(encoded, demand, id, logical, children[0]))
            }
            Distribution::Any | Distribution::Hash(_) | Distribution::Replicated => {}
        }
    }
    offers
}

/// Returns whether `stream` has the results of a scan whose partitions keep no order among them, possibly after stateless operators,
/// logs and channels. Only a reader that needs no order takes it from there.
pub(crate) fn may_scatter(encoded: &Encoded, mut stream: Id) -> bool {
    for _ in 0..SENDER_DEPTH_MAX {
        let mut nodes =
            encoded.graph[stream].nodes.iter().filter_map(|node| Some((encoded.logical(node)?, &node.children)));
        if encoded.barriers.shared_scan(encoded.view(), stream).is_some()
            || encoded.settled.locks.get(stream).is_some()
            || send_by_key::receives_partitioned_scan(encoded, stream)
            || nodes.clone().any(|(head, inputs)| entries(encoded.view(), head, inputs).is_some())
        {
            return true;
        }
        let passes_on = |head: &Logical| matches!(head, Logical::Stateless(_) | Logical::Effect { .. });
        let Some((_, inputs)) = nodes.find(|(head, _)| passes_on(head)) else { break };
        stream = inputs[0];
    }
    false
}

/// Offers to run an unkeyed scan at partitions that each hold some entries of its tables.
fn by_entry(encoded: &Encoded, demand: &Demand, id: LogicalId, scan: &Logical, input: Id) -> Vec<Offer> {
    let element = &encoded.graph[input].data.stream().element;
    let (Some(entries), Logical::Scan { op: Op::Scan { init, step }, .. }) =
        (entries(encoded.view(), scan, &[input]), scan)
    else {
        return Vec::new();
    };
    let mut found: Vec<Key> = Vec::new();
    for EntryKey { key, .. } in &entries.keys {
        let more = match key {
            Key::Path(path) => {
                let path: Vec<&str> = path.iter().map(String::as_str).collect();
                keys::candidates(encoded.view(), element, &path)
            }
            key if keys::spreads(encoded.view(), element, key) => vec![key.clone()],
            _ => Vec::new(),
        };
        found.extend(more.into_iter().filter(|key| !found.contains(key)).collect::<Vec<_>>());
    }
    found.retain(|key| encoded.graph.analysis.lineage.separates(key, init, step, element));
    found.truncate(KEYS_PER_OPERATOR_MAX);
    encoded.progress.key_widths.note_alternative_keys(encoded.view(), input, &found);
    if let Distribution::Hash(field) = &demand.place.distribution {
        let copies = encoded.graph.analysis.lineage.copied_keys(init, step, element);
        found.retain(|key| copies.iter().any(|(copy, of)| copy == field && of == key));
    }
    found
        .into_iter()
        .map(|key| execute(id, [encoded.need(demand.place.role, Distribution::Hash(key), input)]))
        .collect()
}
