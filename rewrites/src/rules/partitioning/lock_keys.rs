//! Partitions a `scan` whose steps access entries with different keys. An event locks its keys in one fixed order, and the unchanged step
//! runs at the partition of the last one. The operators that this needs are described in `suki_ir::locks`.
//!
//! ```text
//! before:
//!     let receipts = transfers.unordered().arrival_order().scan(|| Accounts::new(), |accounts, transfer, out| ..);
//! after:
//!     helper server_helper of server[4];
//!     let started = transfers.exchange(server_helper, |x| x.from.max(x.to)).unordered().map(|event| KeyLockMessage::start(event));
//!     let effects = started.union(forwarded).arrival_order().scan(.., |state, message, out| state.1.step(..));
//!     let forwarded = effects.filter_map(|effect| effect.into_message()).send(server_helper, |message| message.route());
//!     let receipts = effects.filter_map(|effect| effect.into_result());
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::language::{Demand, LOCK_KEYS, Offer};
use crate::rules::placement::{execute, operators};
use crate::rules::{Apply, Rule, Strength};
use crate::{Distribution, Logical, Sort};

pub(crate) const RULE: Rule = Rule {
    name: LOCK_KEYS,
    effect: Some("locks for steps with several keys"),
    strength: Strength::Refines,
    statement: "at(helpers, any, scan(arrival_order(x))) => scan with locks at the helpers of at(helpers, hash k, x)",
    condition: "the state consists of tables, and the element lists the keys of all entries that its step may access; x has no \
                order, not even for each sender, and no siblings",
    reason: "No other step accesses an entry between its copy and its return, so the steps take effect in the order in which they run.",
    counter_example: "A client transfers money and then reads its balance: the read overtakes the transfer, which waits for a lock.",
    theorem: "lock_keys",
    conditions: &[Condition::TransparentTypes],
    armed_by: &[Sort::Scan],
    apply: Apply::Placement(apply),
};

fn apply(encoded: &Encoded, demand: &Demand) -> Vec<Offer> {
    let Some(locked) =
        encoded.settled.locks.get(demand.stream).filter(|_| demand.place.distribution == Distribution::Any)
    else {
        return Vec::new();
    };
    let need = |input| encoded.need(demand.place.role, Distribution::Hash(locked.route.clone()), input);
    let scans = operators(encoded, demand).filter(|(_, logical, _)| matches!(logical, Logical::Scan { .. }));
    scans.map(|(id, _, children)| execute(id, [need(children[0])])).collect()
}
