//! Programs in Rust run behind barriers, and their state goes between plans with and without one.

use crate::take_over::{Ask, compare, planned};
use crate::{Clients, Round, Shop};
use std::collections::BTreeMap;
use suki::Flow;
use suki::prelude::*;
use suki_ir::barrier::has_barrier;

#[suki::data]
enum Event {
    Buy(ClientId, Ask),
    Change(ClientId, Ask),
}

#[suki::data]
struct Books {
    changes: u64,
    prices: BTreeMap<u16, u64>,
    paid: BTreeMap<u32, u64>,
}

#[suki::flow]
fn books(shop: Shop, clients: Clients) {
    #[rate(0.0001)]
    let changes = clients.input::<Ask>("changes").send(shop).map(|(client, ask)| Event::Change(client, ask));
    let asks = clients.input::<Ask>("asks").send(shop).map(|(client, ask)| Event::Buy(client, ask));
    let told = asks.union(changes).arrival_order().scan(
        || Books { changes: 0, prices: BTreeMap::new(), paid: BTreeMap::new() },
        |books, event, out| match event {
            Event::Buy(client, ask) => {
                let paid = books.paid.entry(ask.item).or_insert(0);
                *paid += books.prices.get(&ask.buyer).copied().unwrap_or(1);
                out.push((client, (ask.id, *paid)));
            }
            Event::Change(client, ask) => {
                books.changes += 1;
                books.prices.insert(ask.buyer, ask.id);
                books.paid.retain(|_, paid| *paid % 5 != 0);
                out.push((client, (ask.id, books.changes)));
            }
        },
    );
    clients.output("told", told.unordered());
}

/// The plan moves both stages before the `arrival_order`, which then has another element type.
#[suki::flow]
fn screened(shop: Shop, clients: Clients) {
    #[rate(0.0001)]
    let changes = clients.input::<Ask>("changes").send(shop).map(|(client, ask)| Event::Change(client, ask));
    let asks = clients.input::<Ask>("asks").send(shop).map(|(client, ask)| Event::Buy(client, ask));
    let events = asks.union(changes).arrival_order().filter(|event| !matches!(event, Event::Buy(_, Ask { id: 5, .. })));
    let told = events.map(|event| (event, 2_u64)).scan(
        || (1_u64, BTreeMap::<u32, u64>::new()),
        #[cost_ns(50_000)]
        |books, (event, count), out| match event {
            Event::Buy(client, ask) => {
                let paid = books.1.entry(ask.item).or_insert(0);
                *paid += books.0 * count;
                out.push((client, (ask.id, *paid)));
            }
            Event::Change(_, ask) => books.0 = ask.id,
        },
    );
    clients.output("told", told.unordered());
}

#[suki::flow]
fn tariff(shop: Shop, round: Round, clients: Clients) {
    #[rate(0.0001)]
    let changes = clients.input::<Ask>("changes").send(shop).batch(round);
    let asks = clients.input::<Ask>("asks").send(shop).batch(round);
    let told = asks.cross_singleton(changes.persist().count()).map(|((client, ask), count)| (client, (ask.id, *count)));
    clients.output("told", told.all_ticks());
    clients.output("changed", changes.map(|(client, ask)| (client, ask.id)).all_ticks());
}

#[suki::flow]
fn latest(shop: Shop, round: Round, clients: Clients) {
    #[rate(0.0001)]
    let changes = clients.input::<Ask>("changes").send(shop).map(|(_, ask)| ask.id).arrival_order();
    let asks = clients.input::<Ask>("asks").send(shop).batch(round);
    let told = asks.cross_singleton(changes.batch(round).persist().last());
    clients.output("told", told.map(|((client, ask), last)| (client, (ask.id, *last))).all_ticks());
}

#[suki::flow]
fn epochs(shop: Shop, round: Round, clients: Clients) {
    #[rate(0.0001)]
    let changes = clients.input::<Ask>("changes").send(shop).batch(round);
    let asks = clients.input::<Ask>("asks").send(shop).unordered().batch(round);
    let newest = changes.map(|(_, ask)| ask.id).union(asks.map(|(_, ask)| ask.id / 7 * 7)).persist().max();
    let told = asks.cross_singleton(newest).map(|((client, ask), newest)| (client, (ask.id, *newest)));
    clients.output("told", told.all_ticks());
}

#[track_caller]
fn check(flow: &Flow) {
    let (few, many) = (planned(flow, 4), planned(flow, 7));
    assert!(has_barrier(&few) && has_barrier(&many), "{few}\n{many}");
    let port = |ask: &Ask| if ask.id % 10 == 3 { "changes" } else { "asks" };
    compare(flow, &[few.clone(), few.clone(), many, few], port, 50);
}

#[test]
fn a_scan_shares_numbers_and_tables() {
    check(&suki::build(books).expect("it is right"));
}

#[test]
fn stages_may_follow_the_arrival_order() {
    check(&suki::build(screened).expect("it is right"));
}

#[test]
fn a_tick_shares_an_aggregate() {
    check(&suki::build(tariff).expect("it is right"));
    check(&suki::build(latest).expect("it is right"));
}

#[test]
fn a_tick_shares_a_maximum() {
    check(&suki::build(epochs).expect("it is right"));
}
