//! Moves `unique` before a network operator, so that duplicates are not sent.
//!
//! ```text
//! before:
//!     let received = orders.send(store);
//!     let distinct = received.unique();
//! after:
//!     let sent = orders.unique();
//!     let distinct = sent.send(store);
//! ```

use crate::analyses::Encoded;
use crate::language::condition::Condition;
use crate::rules::algebra::Match;
use crate::rules::algebra::equalities::{self, Patterns, may_bypass, patterns};
use crate::rules::{Apply, Rule, Strength};
use crate::{HopKind, Logical, Sort};
use suki_ir::{LocationKind, Order};

pub(crate) const RULE: Rule = Rule {
    name: "unique-early",
    effect: Some("deduplication moved to the sender"),
    strength: Strength::Equal,
    statement: "unique(hop(x)) => hop(unique(x))",
    condition: "the network operator is send or broadcast, not from clients, and neither end recovers; outside the \
                theorem: the type is transparent, and both ends are durable or neither is",
    reason: "All elements from one sender carry the same ID, so duplicates are the same at both ends.",
    counter_example: "A request that is retried after its receiver crashed is a duplicate only to the sender.",
    theorem: "unique_early",
    conditions: &[Condition::TransparentTypes],
    armed_by: &[Sort::Keyed],
    apply: Apply::Algebra(|encoded, node| equalities::apply(&PATTERNS, encoded, node)),
};

static PATTERNS: Patterns = patterns! {
    "(unique (hop ?x))" => "(hop (unique ?x))"
        if may_bypass, may_have_duplicates, has_same_duplicates_at_sender;
};

pub(crate) fn may_have_duplicates(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.graph[found.input()].data.stream().keys.is_empty()
}

pub(crate) fn has_same_duplicates_at_sender(encoded: &Encoded, found: &mut Match) -> bool {
    let hop = found.node("hop");
    let Some(&Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, to }) = encoded.logical(hop) else {
        return false;
    };
    encoded.program().location(from).kind != LocationKind::External
// `unique` needs an unordered input, and the sent stream may have an order that the network operator discards.
&& encoded.graph[hop.children[0]].data.stream().order == Order::None
&& ![from, to].iter().any(|end| encoded.view().restarts(*end))
&& !encoded.may_outlast(from, to)
&& !encoded.may_outlast(to, from)
&& encoded.types().is_transparent(found.input())
}
