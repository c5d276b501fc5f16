//! The simulator varies the orders that are open within a process, and keeps those that are guaranteed, in native operators.

use crate::{Clients, Server};
use std::panic::catch_unwind;
use suki::prelude::*;

#[suki::tick(Server)]
struct Folded;
#[suki::tick(Server)]
struct Counted;

/// The number of the order that the workload of [`orders`] rejects.
static REJECTED: std::sync::atomic::AtomicU64 = std::sync::atomic::AtomicU64::new(0);

fn is_accepted(number: u64) -> bool {
    number < 100 && number != REJECTED.load(std::sync::atomic::Ordering::Relaxed)
}

fn note(all: &mut Vec<u64>, element: u64) {
    all.push(element);
}

/// Has the numbers of `tests/simulation/programs/open_orders.ir`.
#[suki::flow]
#[allow(clippy::redundant_closure, reason = "operators take closures, and facts annotate them")]
fn orders(server: Server, clients: Clients, folded: Folded, counted: Counted) {
    let requests = clients.input::<u64>("requests").send(server);
    clients.output("replies", requests);
    let sides = requests.arrival_order().flat_map(|_| [0u64, 1]);
    let fold = sides
        .batch(folded)
        .fold(
            || Vec::<u64>::new(),
            #[commutative]
            |all, side| note(all, side),
        )
        .flat_map(|all| (all.first() == Some(&1)).then_some(1u64))
        .all_ticks();
    let audits = clients.input::<u64>("audits").send(server).map(|_| 0i64);
    let transfers = requests.map(|_| -1i64).union(requests.map(|_| 1i64));
    let together = transfers.union(audits).arrival_order().scan(
        || 0i64,
        |total, amount, out| {
            *total += amount;
            out.extend((*total > 0).then_some(4u64));
            out.extend((amount == 0 && *total != 0).then_some(100u64));
        },
    );
    let separated = transfers.unordered().union(audits).arrival_order().scan(
        || 0i64,
        |total, amount, out| {
            *total += amount;
            out.extend((amount == 0 && *total != 0).then_some(7u64));
        },
    );
    let split = sides.unordered().batch(counted).count().flat_map(|count| (count % 2 == 1).then_some(8u64)).all_ticks();
    clients.output("seen", fold.union(together).union(separated).union(split).map(|number| (ClientId::new(0), number)));

    clients.drive("requests", |i, _| i);
    clients.drive("audits", |i, _| i);
    clients.answer("requests", "replies", |request: &u64, reply: &u64| request == reply);
    clients.observe("replies", View::Bag);
    clients.observe("seen", View::Set);
    clients.invariant("seen", || (), |_, number: &u64| is_accepted(*number));
}

#[test]
fn native_operators_vary_exactly_the_open_orders() {
    suki::simulate(orders).seeds(100).check();
    for bug in [1, 4, 7, 8] {
        REJECTED.store(bug, std::sync::atomic::Ordering::Relaxed);
        let panic = catch_unwind(|| suki::simulate(orders).seeds(100).check()).expect_err("the order occurs");
        let message = panic.downcast_ref::<String>().expect("it has a message");
        assert!(message.contains("seed") && message.contains("invariant"), "bug {bug}: {message}");
    }
}
