//! The turn of a process. Live, replayed and hosted processes all run this sequence, so that a replay cannot differ from the original.
//!
//! The caller then commits the turn as its [`Storage`](crate::net::Storage) requires.

use crate::net::Net;
use crate::op::violation;
use crate::{Flush, Node, answers};

/// Passes pending stages, changes of members and the process's own messages to the node, runs it, and queues its notices.
#[inline]
pub(crate) fn step(node: &mut dyn Node, net: &mut Net) {
    let writes = net.cx.counters.writes;
    net.detour.begin_turn(&mut net.cx, &mut net.peers, &mut net.clients);
    net.members.announce(&mut net.cx, &mut net.peers, node);
    net.deliver_own(node);
    // A reply that leaves at once must not overtake the rows before it.
    answers::buffering(net.cx.flush != Flush::Each, || node.turn(net));
    net.send_notices();
    if violation::is_pending() {
        report_violations(net);
    }
    net.cx.counters.turns += 1;
    if net.cx.storage.is_durable() {
        assert_eq!(net.cx.counters.writes, writes, "a durable process sends nothing during a turn");
        // The log of turns also stores the elements of `persist`.
        if net.journal.take_noted() {
            node.persisted();
            net.again();
        }
    }
}

/// Counts the false facts that operators have met in this turn, and logs each stream once.
#[cold]
fn report_violations(net: &mut Net) {
    for (stream, count) in violation::take() {
        net.cx.counters.false_facts += count;
        let why = format!(
            "`{stream}` has received a key again, although `#[unique(..)]` excludes that; give each request its own key, or remove the fact"
        );
        net.cx.log.once("false_fact", &[("why", &why)]);
    }
}
