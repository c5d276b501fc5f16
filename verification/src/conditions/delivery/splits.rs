//! The delivery promises of the source that the split of a handler could break.
//!
//! A plan is compared with the split program, which no longer has these orders. No later check would therefore miss them.

use super::{Graph, bundles, claims, senders, siblings};
use crate::conditions::Keys;
use crate::encode::View;
use std::collections::BTreeSet;
use suki_ir::{OperatorId, Order};
use suki_subset::Subset;

/// Checks that the `arrival_order` `order` may choose any order of its `events`, and gets each of them alone.
pub fn check_events(
    source: &View<'_>,
    subset: &Subset,
    events: OperatorId,
    order: OperatorId,
) -> Result<(), &'static str> {
    let keys = Keys::new(subset);
    let guarantee = claims::validated(source, &keys).map(|all| all[events.index()]);
    if !guarantee.is_some_and(|it| it.order == Order::None && !it.by_sender && !it.by_key) {
        return Err("its events may have an order");
    }
    match siblings::reach(&Graph::of(source), &keys, order) {
        true => Err("one element may cause several of its events"),
        false => Ok(()),
    }
}

/// Returns whether a state, a tick or a watermark depends on the order of `results`, the streams that have it from the handler `scan`.
pub(crate) fn is_order_read(source: &View<'_>, scan: OperatorId, results: &BTreeSet<OperatorId>) -> bool {
    let source = Graph::of(source);
    let in_order = senders::in_order(&source);
    let bundles = bundles::of(&source, &in_order);
    let read = senders::read(&source, bundles.iter().flat_map(|bundle| bundle.roots(&source)));
    // A handler between the fork and the watermark of a bundle runs in step with the data that it emits, even through `unordered()`.
    let data = bundles.iter().filter(|bundle| bundle.local.contains(&scan)).flat_map(|bundle| &bundle.data);
    results.intersection(&in_order).any(|id| read.contains(id))
        || data.flat_map(|id| source.inputs(*id)).any(|input| results.contains(input))
}

/// Returns whether each watermark that stays behind its data in the `source` still does so in the `split` program, which has other
/// operators in place of the `replaced` ones.
pub fn keeps_watermarks(source: &View<'_>, split: &View<'_>, replaced: &[OperatorId]) -> bool {
    let [before, after] = [source, split].map(|view| {
        let graph = Graph::of(view);
        bundles::of(&graph, &senders::in_order(&graph))
    });
    before.iter().all(|bundle| {
        let is_kept = |id| after.iter().any(|twin| twin.ends == bundle.ends && twin.data.contains(id));
        bundle.data.iter().all(|id| replaced.contains(id) || is_kept(id))
    })
}
