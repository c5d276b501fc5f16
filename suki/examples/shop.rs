//! A shop whose nodes accept changes at any time: a counter of changes, a wish list, and a cart.

use suki::prelude::*;
use suki::protocols::{cart, counter, items, set, total};

#[suki::data]
struct Change { id: u64, item: u64, more: i64 }
#[suki::data]
struct Seen { id: u64, changes: i64, items: Vec<u64> }

#[suki::cluster(3)]
pub struct Nodes;
#[suki::external]
pub struct Clients;
#[suki::tick(Nodes)]
pub struct Now;

/// A shop whose nodes accept changes at any time: a counter of changes, a wish list, and a cart.
#[suki::flow]
pub fn shop(nodes: Nodes, clients: Clients, now: Now) {
    let every = Duration::from_millis(100);
    let changes = clients.input::<(MemberId<Nodes>, Change)>("changes").demux(nodes);
    let one = changes.map(|_| 1i64);
    let visits = counter(one, nodes, every);
    let wished = changes.map(|(_, change)| (change.item, change.more > 0));
    let wishes = set(wished, nodes, every);
    let put = changes.map(|(_, change)| (change.item, change.more));
    let cart = cart(put, nodes, every);

    let seen = changes.batch(now)
        .cross_singleton(visits.snapshot(now))
        .cross_singleton(wishes.snapshot(now))
        .map(|(((client, change), visits), wishes)| {
            (client, Seen { id: change.id, changes: total(&visits), items: items(&wishes) })
        });
    let all_visits = visits.map(#[monotone] |visits| (ClientId::new(0), visits));
    let all_wishes = wishes.map(#[monotone] |wishes| (ClientId::new(0), wishes));
    let all_carts = cart.map(#[monotone] |cart| (ClientId::new(0), cart));
    clients.output("seen", seen.all_ticks());
    clients.output("visits", all_visits);
    clients.output("wishes", all_wishes);
    clients.output("carts", all_carts);

    clients.drive::<(MemberId<Nodes>, Change)>("changes", |i, rng| {
        (MemberId::new(rng.below(3) as u32), Change { id: i, item: rng.below(20), more: rng.below(5) as i64 - 2 })
    });
    let answers = clients.answer("changes", "seen", |(_, change): &(MemberId<Nodes>, Change), seen: &Seen| change.id == seen.id);
    // A node that has seen no change yet does not reply.
    clients.unanswered("changes", |_: &(MemberId<Nodes>, Change)| true);
    clients.observe("seen", View::Bag);
    clients.observe("visits", View::Lattice);
    clients.observe("wishes", View::Lattice);
    clients.observe("carts", View::Lattice);
    // No node counts a change that was not sent.
    answers.invariant(|| 0, |sent, _, seen| match seen {
        None => {
            *sent += 1;
            true
        }
        Some(seen) => seen.changes <= *sent,
    });
}
