//! Reliable broadcast and total order broadcast among the members of a cluster.

use super::Members;
use crate::prelude::*;
use crate::{Data, Key};

include!("generated/broadcast.rs");

/// Runs uniform reliable broadcast: if any node delivers a post, every node that does not crash delivers it exactly once.
///
/// A node relays each post when it first sees it, and delivers it once a majority has relayed it. At least one surviving
/// node then has the post and passes it on. Messages must be distinct. Nodes store every post forever.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn reliable<Message: Key, N: Members>(said: Stream<(ClientId, Message), N>, nodes: N) -> Stream<Post<N, Message>, N> {
    #[allow(non_snake_case, reason = "constants in the text")]
    let NODES = self::nodes::<N>();
    #[allow(non_snake_case, reason = "constants in the text")]
    let MAJORITY = majority::<N>();

    let posted = said.map(|(client, message)| Post { origin: self_id(), client, message });
    let (relayed, define_relayed) = later::<Stream<(MemberId<N>, Post<N, Message>), N>>();
    #[rate(NODES)]                                       // each node relays a post once
    let heard = posted.union(relayed.map(|(_, post)| post)).unique();
    let relayed = define_relayed.is(heard.broadcast(nodes));     // including the sender, whose own relay counts
    #[rate(NODES)]
    let delivered = relayed.quorum(|post| post.clone(), MAJORITY);
    delivered
}

/// Runs total order broadcast: all nodes deliver the same posts in the same order, without gaps.
///
/// The process `sequencer` numbers the posts and sends them to every node. Delivery stops if it fails.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn ordered<Message: Data, N: Members, S: Process>(
    said: Stream<(ClientId, Message), N>,
    nodes: N,
    sequencer: S,
) -> Stream<Placed<N, Message>, N> {
    let posts = said.map(|(client, message)| Post { origin: self_id(), client, message }).send(sequencer);
    #[selectivity(1.0)]
    let placed = posts.map(|(_, post)| post)
        .arrival_order()
        .scan(|| 0u64, |next, post, out| {
            out.push(Placed { place: *next, post });
            *next += 1;
        });
    let delivered = placed.broadcast(nodes);
    delivered
}
