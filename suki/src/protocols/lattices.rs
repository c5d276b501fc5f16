//! Conflict-free replicated data types (CRDTs): a counter, a set and a shopping cart.
//!
//! Any node may update them at any time. All nodes converge, even if messages are lost or duplicated.

use super::{AnyMembers, Members, gossip};
use crate::prelude::*;
use crate::{Data, Key};

include!("generated/lattices.rs");

/// Replicates a counter that any node may update.
///
/// Each element of `changes` is a positive or negative increment. Returns each node's view of the counter: read it with
/// `.snapshot(tick)`, and sum it with [`total`]. A node that restarts must be durable.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn counter<N: Members>(changes: Stream<i64, N>, nodes: N, every: Duration) -> Stream<Counter, N> {
    let own = changes.arrival_order()
        .scan(|| (0u64, 0u64), |(more, less), change, out| {
            let (me, change): (MemberId<N>, i64) = (self_id(), change);
            *more += change.max(0).unsigned_abs();
            *less += change.min(0).unsigned_abs();
            out.push(MapUnion::from_one(me.index(), Pair::new(Max::new(*more), Max::new(*less))));
        });
    gossip(own, nodes, every)
}

/// Replicates a set that any node may update.
///
/// In `edits`, `(item, true)` adds an item and `(item, false)` removes it. A removed item cannot be added again. [`items`]
/// lists the contents of the result.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn set<Item: Data + Ord, N: AnyMembers>(edits: Stream<(Item, bool), N>, nodes: N, every: Duration) -> Stream<Edited<Item>, N> {
    let own = edits.map(|(item, is_in)| match is_in {
        true => Pair::new(SetUnion::from_one(item), SetUnion::default()),
        false => Pair::new(SetUnion::default(), SetUnion::from_one(item)),
    });
    gossip(own, nodes, every)
}

/// Replicates a shopping cart that any node may update.
///
/// Each element of `changes` is an item with a positive or negative change in quantity. The result has one counter for each
/// item. A node that restarts must be durable.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn cart<Item: Key + Ord, N: Members>(
    changes: Stream<(Item, i64), N>,
    nodes: N,
    every: Duration,
) -> Stream<MapUnion<Item, Counter>, N> {
    let sums = changes.key_by(|(item, _)| item.clone())
        .arrival_order()
        .scan(|| (0u64, 0u64), |(more, less), (item, change), out| {
            let (me, change): (MemberId<N>, i64) = (self_id(), change);
            *more += change.max(0).unsigned_abs();
            *less += change.min(0).unsigned_abs();
            let sums = MapUnion::from_one(me.index(), Pair::new(Max::new(*more), Max::new(*less)));
            out.push(MapUnion::from_one(item, sums));
        });
    let own = sums.values();
    gossip(own, nodes, every)
}
