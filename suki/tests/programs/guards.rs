//! Wrong plans of programs in Rust stop at a guard, and repeated votes emit a key once.

use super::take_over::{Ask, executable, go_on};
use super::{Clients, Shop};
use std::collections::{BTreeMap, BTreeSet};
use suki::Flow;
use suki::prelude::*;

#[suki::cluster(2)]
struct Clerks;

#[suki::flow]
fn counter(shop: Shop, clients: Clients) {
    let told = clients.input::<Ask>("asks").send(shop).arrival_order().scan(
        || (BTreeMap::<u32, u64>::new(), 0_u64),
        |(ids, next), (client, ask), out| {
            *next += 1;
            out.push((client, *ids.entry(ask.item).or_insert(*next)));
        },
    );
    clients.output("told", told);
}

#[suki::flow]
fn table(shop: Shop, clients: Clients) {
    let told = clients
        .input::<Ask>("asks")
        .send(shop)
        .arrival_order()
        .scan(|| BTreeSet::<u32>::new(), |items, (client, ask), out| out.push((client, items.insert(ask.item))));
    clients.output("told", told);
}

#[suki::flow]
fn keyed(shop: Shop, clients: Clients) {
    let told = clients
        .input::<Ask>("asks")
        .send(shop)
        .key_by(|(_, ask)| ask.item)
        .arrival_order()
        .scan(|| 0_u64, |sold, (client, ask), out| out.push((client, *sold)));
    clients.output("told", told.values());
}

#[suki::flow]
fn repeated(shop: Shop, clerks: Clerks, clients: Clients) {
    let items = clients.input::<Ask>("asks").send(shop).map(|(client, ask)| (client, ask.item));
    let _agreed = items.broadcast(clerks).send(shop).quorum(|item| item.clone(), 2);
    clients.output("told", _agreed);
}

fn asks() -> Vec<Ask> {
    (0..30).map(|id| Ask { id, item: id as u32 % 3, buyer: id as u16 }).collect()
}

/// Runs a plan that routes by the field `routed`. Its metadata is that of routing by `item`, as after a misreading.
fn run_routed_by(flow: &Flow, routed: &str) {
    let plan = |field: &str| {
        let text = flow.program.to_string().replace("process shop;", "process shop; helper parts of shop[4];");
        suki_ir::parse(&text.replace("send(shop)", &format!("send(parts, |x| x.1.{field}.clone())"))).0
    };
    let one =
        suki::native::Executable::planned(&flow.name, &plan(routed), &flow.program, &flow.makes).expect("it runs");
    let one =
        one.with_annex(suki_codegen::compiled_annex(&plan("item"), suki_codegen::Source { name: "a.ir", text: "" }));
    go_on(&one, &mut Vec::new(), &asks());
}

#[test]
#[should_panic(expected = "a step changed `1` from 0 to 1")]
fn a_split_counter_stops() {
    run_routed_by(&suki::build(counter).expect("it is right"), "item");
}

#[test]
#[should_panic(expected = "which belongs to part")]
fn a_foreign_entry_stops() {
    run_routed_by(&suki::build(table).expect("it is right"), "buyer");
}

#[test]
#[should_panic(expected = "which belongs to part")]
fn a_foreign_key_stops() {
    run_routed_by(&suki::build(keyed).expect("it is right"), "buyer");
}

#[test]
fn right_splits_pass() {
    for flow in [suki::build(table), suki::build(keyed)] {
        run_routed_by(&flow.expect("it is right"), "item");
    }
}

#[test]
fn repeated_votes_emit_a_key_once() {
    let flow = suki::build(repeated).expect("it is right");
    assert_eq!(go_on(&executable(&flow, &flow.program), &mut Vec::new(), &asks()).len(), 3);
}
