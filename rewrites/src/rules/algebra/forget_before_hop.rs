//! Discards an order at the sender if the receiver does not observe it. All partitions of the sender may then send the stream.
//!
//! ```text
//! before:
//!     let sequence = orders.arrival_order().filter(|order| order.amount > 100);
//!     let received = sequence.send(store).unordered();
//! after:
//!     let sequence = orders.arrival_order().filter(|order| order.amount > 100);
//!     let received = sequence.unordered().send(store);
//! ```

use crate::Sort;
use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, patterns};
use crate::rules::{Apply, Rule, Strength};

pub(crate) const RULE: Rule = Rule {
    name: "forget-before-hop",
    effect: Some("order discarded at the sender, since the receiver does not read it"),
    strength: Strength::Equal,
    statement: "forget(hop(x)) => hop(forget(x))",
    condition: "the network operator is a send from a process; x has its order from an arrival_order that nothing else reads, \
                through such sends and operators with at most one output per input; no end of these sends recovers; from the \
                first scan on, the elements of each key stay in order",
    reason: "The receiver sees a bag. Whatever reaches it before the sender crashes is a prefix of the sequence for another \
             order of arrival.",
    counter_example: "Numbered elements that two partitions send: after a crash, the receiver has number 5 without number 4.",
    theorem: "forget_before_hop",
    conditions: &[Condition::GapsUnobservable],
    armed_by: &[Sort::Forget],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(forget (hop ?x))" => "(hop (forget ?x))"
        if is_order_unread;
};

pub(crate) fn is_order_unread(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.written_facts.unread_orders.contains(encoded.view(), found.input())
}
