//! Total-order broadcast by a sequencer: all nodes deliver all posts in one order.

use suki::prelude::*;
use suki::protocols::ordered;

const N: usize = 3;

#[suki::data]
struct Message { id: u64, body: [u8; 16] }

/// `digest` covers all posts so far: two nodes with equal digests at one position have delivered the same posts.
#[suki::data]
struct Delivered { id: u64, place: u64, digest: u64 }

#[suki::cluster(N)]
pub struct Nodes;
#[suki::process]
pub struct Sequencer;
#[suki::external]
pub struct Clients;

/// Total-order broadcast by a sequencer: all nodes deliver all posts in one order.
///
/// The node that received a post from a client replies when it delivers the post, with its position in that order.
#[suki::flow]
pub fn total_order(nodes: Nodes, sequencer: Sequencer, clients: Clients) {
    #[balanced]
    let said = clients.input::<(MemberId<Nodes>, Message)>("say").demux(nodes);
    let log = ordered(said, nodes, sequencer);

    // Each node delivers the same log, which an application would consume.
    #[selectivity(1.0)]
    let delivered = log.scan(|| 0u64, |digest, placed, out| {
        *digest = digest.wrapping_mul(31).wrapping_add(placed.post.message.id);
        out.push((placed, *digest));
    });
    #[rate(1.0)]                                         // one node of N answers
    let own = delivered.filter(|(placed, _)| placed.post.origin == self_id());
    let replies = own.map(|(placed, digest)| {
        (placed.post.client, Delivered { id: placed.post.message.id, place: placed.place, digest })
    });
    clients.output("delivered", replies);

    clients.drive::<(MemberId<Nodes>, Message)>("say", |i, rng| (MemberId::new(rng.below(N as u64) as u32), Message { id: i, body: rng.bytes() }));
    let answers = clients.answer("say", "delivered", |(_, message): &(MemberId<Nodes>, Message), delivered: &Delivered| message.id == delivered.id);
    clients.observe("delivered", View::Bag);
    // All posts are in one order, and a digest identifies the posts up to a position.
    answers
        .linearizable(
            || (0, 0u64),
            |(places, digest), (_, message)| {
                *digest = digest.wrapping_mul(31).wrapping_add(message.id);
                *places += 1;
                (*places - 1, *digest)
            },
            |delivered| (delivered.place, delivered.digest),
        )
        .placed(|delivered| delivered.place);
}
