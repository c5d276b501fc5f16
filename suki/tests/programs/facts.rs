//! A simulation checks declared facts where they are declared. `tests/simulation/facts.rs` does that for generated code.

use crate::{Clients, Shop};
use std::panic::catch_unwind;
use std::sync::atomic::{AtomicU64, Ordering};
use suki::prelude::*;

/// The number of the bug that is switched on.
static BUG: AtomicU64 = AtomicU64::new(0);

#[suki::cluster(2)]
struct Nodes;
#[suki::tick(Nodes)]
struct Each;

#[suki::data]
struct Entry {
    client: ClientId,
    id: u64,
    owner: u64,
}

/// Returns `id`, or else 0 if the bug with this number is switched on.
fn unless(number: u64, id: u64) -> u64 {
    if BUG.load(Ordering::Relaxed) == number { 0 } else { id }
}

#[suki::flow]
fn facts(nodes: Nodes, clients: Clients, each: Each) {
    let requests = clients.input::<u64>("requests").broadcast(nodes);
    // The members have different owners for one ID, which `#[fd]` allows.
    #[fd(id -> owner)]
    let local = requests.map(|(client, id)| Entry {
        client,
        id: unless(1, id),
        owner: id + u64::from(self_id::<Nodes>().index()),
    });
    #[agree(id -> owner)]
    let agreed = local.map(|entry| Entry { owner: entry.owner - unless(2, entry.owner), ..entry });
    #[unique(id)]
    let batched = agreed.map(|entry| Entry { id: unless(3, entry.id), ..entry }).batch(each);
    #[unique(owner)]
    let in_tick = batched.map(|entry| Entry { owner: unless(4, entry.id), ..entry });
    // A history has each element again in every tick.
    #[unique(id)]
    let history = in_tick.persist();
    let answers = in_tick.cross_singleton(history.count()).map(|(entry, _)| (entry.client, entry.id));
    clients.output("replies", answers.all_ticks());
    clients.drive("requests", |i, _| i);
}

#[test]
fn a_false_fact_is_refuted_with_both_elements() {
    suki::simulate(facts).check();
    let names = [
        "#[fd(id -> owner)] of `local`",
        "#[agree(id -> owner)] of `agreed`",
        "#[unique(id)] of `batched`",
        "#[unique(owner)] of `in_tick`",
    ];
    for (bug, fact) in (1..).zip(names) {
        BUG.store(bug, Ordering::Relaxed);
        let panic = catch_unwind(|| suki::simulate(facts).check()).expect_err("the fact is false");
        let message = panic.downcast_ref::<String>().expect("it has a message");
        assert!(message.contains(&format!("{fact} does not hold\n  first at nodes/")), "bug {bug}: {message}");
        assert!(message.contains("\n  then  at nodes/"), "bug {bug}: {message}");
    }
}

/// Gives each order that has a customer its receipt at once. The text has the receipts before the orders that wait for them.
#[suki::flow]
fn receipts(shop: Shop, clients: Clients) {
    #[unique(0)]
    let orders =
        clients.input::<(u64, u64)>("orders").send(shop).map(|(client, (number, customer))| (number, client, customer));
    let receipts = orders.filter(|(_, _, customer)| *customer > 0).map(|(number, _, customer)| (number, customer));
    let waiting = orders.map(|(number, client, _)| (number, client));
    clients.output("receipts", waiting.join(receipts).map(|(_, reply)| reply));
}

#[test]
fn a_repeated_key_gives_the_first_caller_no_foreign_result() {
    let orders: [(u64, u64); 3] = [(7, 0), (7, 1), (8, 2)];
    assert_eq!(suki::simulate(receipts).send("orders", orders).replies::<u64>("receipts"), [2]);
}
