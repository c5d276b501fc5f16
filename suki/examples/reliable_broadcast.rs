//! Uniform reliable broadcast: if any node delivers a message, every surviving node delivers it.

use suki::prelude::*;
use suki::protocols::reliable;

const N: usize = 3;

#[suki::data]
struct Message { id: u64, body: [u8; 16] }

#[suki::cluster(N)]
pub struct Nodes;
#[suki::external]
pub struct Clients;

/// Uniform reliable broadcast: if any node delivers a message, every surviving node delivers it.
#[suki::flow]
pub fn reliable_broadcast(nodes: Nodes, clients: Clients) {
    #[unique(id)]
    #[balanced]
    let said = clients.input::<(MemberId<Nodes>, Message)>("say").demux(nodes);
    let delivered = reliable(said, nodes);

    // The node that received a message from a client notifies that client of the delivery.
    #[rate(1.0)]
    let own = delivered.filter(|post| post.origin == self_id());
    let replies = own.map(|post| (post.client, post.message.id));
    clients.output("delivered", replies);

    clients.drive::<(MemberId<Nodes>, Message)>("say", |i, rng| (MemberId::new(rng.below(N as u64) as u32), Message { id: i, body: rng.bytes() }));
    clients.answer("say", "delivered", |(_, message): &(MemberId<Nodes>, Message), id: &u64| message.id == *id);
    clients.observe("delivered", View::Bag);
}
