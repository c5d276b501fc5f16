//! The costs of locks: messages between the partitions of one helper, and the operators that make and take them.

use super::{Charge, Charges, Prices, SharedCalls};
use crate::volume::Volumes;
use egg::Id;
use suki_cost_model::{Rate, lock_ns, op_ns, stated_ns};
use suki_ir::locks::Wiring;
use suki_ir::{Fact, Op};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::decode::Decoded;
use suki_rewrites::language::LOCK_KEYS;

/// The assumed size of the keys and entries in one message. Half of the messages also carry their event.
const ENTRIES_BYTES: f64 = 80.0;

/// Returns the mean size of the messages for the `scan` that yields `stream`.
fn message_bytes(encoded: &Encoded, volumes: &Volumes, stream: Id) -> f64 {
    let sending = encoded.lock_messages(stream).filter(|(_, messages)| *messages > 0.0);
    ENTRIES_BYTES + sending.map(|(events, _)| volumes.get(events).bytes).fold(0.0, f64::max) / 2.0
}

impl Charges {
    /// Returns the charges that locks add to the execution of `scan`.
    pub(super) fn locks(&self, space: &Space, prices: &Prices, site: &Site, choice: &Choice, scan: &Op) -> Vec<Charge> {
        if choice.rule != LOCK_KEYS {
            return Vec::new();
        }
        let (&Prices { encoded, volumes, target, flush, .. }, role) = (prices, site.place.role);
        let sent =
            encoded.lock_messages(site.stream).map(|(events, messages)| volumes.get(events).rate.total * messages);
        let sent = sent.sum::<f64>();
        let (sent, bytes) = (Rate { total: sent, hottest: sent }, message_bytes(encoded, volumes, site.stream));
        let ns = |op: &Op| op_ns(target, flush, op);
        let stage_ns = ns(&Op::Unordered);
        let work_ns = ns(&Op::Union) + ns(&Op::ArrivalOrder) + ns(scan) - stated_ns(target, scan)
            + 2.0 * stage_ns
            + lock_ns(target);

        let [remote_ns, own_ns, calls_ns] = self.among_partitions_ns(prices, role, bytes, work_ns);
        let kept_ns = sent.total * (remote_ns - own_ns);
        let messages = self.cpu(role, sent, remote_ns, site);
        let messages = messages.map(|it| Charge { kept_hottest_ns: kept_ns, kept_total_ns: kept_ns, ..it });
        let calls = self.cpu(role, sent, calls_ns, site).map(|it| {
            let ns_per_s = calls_ns * target.link.turn.turns_per_s;
            Charge { shared: Some(SharedCalls { with: Some(it.role), ns_per_s, ..SharedCalls::default() }), ..it }
        });
        let events =
            self.cpu(role, volumes.get(space.sites[choice.needs[0]].stream).rate, stage_ns + ns(&Op::Union), site);
        let results = self.cpu(role, volumes.get(site.stream).rate, 2.0 * stage_ns, site);
        [messages, calls, events, results].into_iter().flatten().collect()
    }
}

/// States the size of the messages of locks, whose type does not show it.
pub(crate) fn state_lock_sizes(decoded: &mut Decoded, encoded: &Encoded, volumes: &Volumes) {
    for wiring in Wiring::all(&decoded.program) {
        let Some(stream) = decoded.streams[wiring.results.index()] else { continue };
        let bytes = message_bytes(encoded, volumes, stream).ceil() as u64;
        decoded.program.operators[wiring.messages.index()].facts.push(Fact::Bytes(bytes));
    }
}
