//! Carts, stock and orders change together, one epoch after the other.

use suki::prelude::*;
pub const STOCK: u64 = 100;

#[suki::data]
pub enum Op { Add(u64), Checkout, Erase }
#[suki::data]
pub struct Request { pub seq: u64, pub user: u64, pub op: Op }
#[suki::data]
pub struct Reply { pub seq: u64, pub refused: bool }

#[suki::process(durable)]
pub struct Front;
#[suki::process(durable)]
pub struct Carts;
#[suki::process(durable)]
pub struct Stock;
#[suki::process(durable)]
pub struct Orders;
#[suki::external]
pub struct Clients;
#[suki::epoch(Front, batches(2ms))]
pub struct Atom;

/// Carts, stock and orders change together, one epoch after the other.
///
/// Within an epoch additions come first, then checkouts, then erasures. A checkout gets all of its items or none. If the
/// checkouts of one epoch want more of an item than is left, all of them are refused and may be tried again.
#[suki::flow]
pub fn cart(front: Front, carts: Carts, stock: Stock, orders: Orders, clients: Clients, atom: Atom) {
    let requests = clients.input::<Request>("requests").send(front).batch(atom).send(carts);
    let added = requests.filter_map(|(_, r)| if let Op::Add(item) = r.op { Some((r.user, item)) } else { None });
    let buyers = requests.filter(|(_, r)| r.op == Op::Checkout).map(|(_, r)| r.user).unique();
    let erased = requests.filter(|(_, r)| r.op == Op::Erase).map(|(_, r)| r.user);
    let (kept, define_kept) = later::<Stream<(u64, u64), In<Atom, Carts>>>();
    let (sold, define_sold) = later::<Stream<(u64, u64), In<Atom, Stock>>>();
    let (history, define_history) = later::<Stream<(u64, u64), In<Atom, Orders>>>();

    // Carts: (user, item).
    let cart = kept.defer_tick().union(added).unique();
    let _ = define_kept.is(cart.anti_join(sold.map(|(user, _)| user).send(carts).union(erased)));
    let wanted = cart.join(buyers.map(|user| (user, ()))).map(|(user, (item, ()))| (item, user)).send(stock);

    // The stock process retains no user data between epochs.
    let gone = sold.map(|(_, item)| item).defer_tick().persist();
    let short = gone.union(wanted.map(|(item, _)| item)).key_by(|item| *item).count().entries().filter(|(_, n)| *n > STOCK);
    let refused = wanted.join(short).map(|(_, (user, _))| user).unique();
    let sold = define_sold.is(wanted.map(|(item, user)| (user, item)).anti_join(refused));

    // An erasure reaches carts and orders in the same epoch.
    let erasures = erased.send(orders);
    let history = define_history.is(history.defer_tick().union(sold.send(orders)).anti_join(erasures));
    let _erased = erasures.map(|user| (user, ())).anti_join(history.map(|(user, _)| user)).inspect(|(user, ())| format!("user {user} has no orders"));

    let failed = refused.send(carts).map(|user| (user, true));
    let asked = requests.map(|(client, r)| ((r.user, r.op == Op::Checkout), (client, r.seq)));
    let yes = asked.anti_join(failed).map(|(_, (client, seq))| (client, Reply { seq, refused: false }));
    let no = asked.join(failed.map(|key| (key, ()))).map(|(_, ((client, seq), ()))| (client, Reply { seq, refused: true }));
    clients.output("replies", yes.union(no).all_ticks());

    clients.drive::<Request>("requests", |i, rng| {
        let op = match rng.below(8) { 0 => Op::Erase, 1 | 2 => Op::Checkout, _ => Op::Add(rng.below(3)) };
        Request { seq: i, user: rng.below(4), op }
    });
    clients.answer("requests", "replies", |request: &Request, reply: &Reply| request.seq == reply.seq);
    clients.observe("replies", View::Bag);
}
