//! A key with a handwritten equality is not looked up by its position.

use crate::{Clients, Server};
use suki::prelude::*;
use suki::serde::{Deserialize, Serialize};
use suki_physical::PhysicalPlan;

/// Payments are equal if their IDs are.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(crate = "suki::serde")]
struct Payment {
    id: u64,
    at: u64,
}

impl PartialEq for Payment {
    fn eq(&self, other: &Self) -> bool {
        self.id == other.id
    }
}

impl std::hash::Hash for Payment {
    fn hash<H: std::hash::Hasher>(&self, hasher: &mut H) {
        self.id.hash(hasher);
    }
}

#[suki::data]
struct Attempt {
    id: u64,
    at: u64,
}

#[suki::flow]
fn charges(server: Server, clients: Clients) {
    let sent = clients.input::<(u64, u64)>("payments").send(server);
    let expired = sent.map(|(_, (_, at))| at.saturating_sub(1_000));
    let payments = sent.map(|(client, (id, at))| (client, Payment { id, at }));
    let fresh = payments.unique_until(expired, |(_, payment)| payment.at);
    clients.output("charged", fresh.map(|(client, payment)| (client, payment.id)));
}

#[suki::flow]
fn attempts(server: Server, clients: Clients) {
    let sent = clients.input::<Attempt>("attempts").send(server);
    let expired = sent.map(|(_, attempt)| attempt.at.saturating_sub(1_000));
    clients.output("seen", sent.unique_until(expired, |(_, attempt)| attempt.at));
}

#[test]
fn a_resent_payment_is_charged_once() {
    let charged = suki::simulate(charges).send("payments", [(7_u64, 1_u64), (7, 2)]).replies::<u64>("charged");
    assert_eq!(charged, [7]);
}

#[test]
fn a_key_with_derived_equality_has_a_window() {
    let plan = PhysicalPlan::of(&suki::build(attempts).expect("it is right").program);
    assert!(plan.order().any(|id| plan.has_window(id)));
}

/// This type has the name of a lattice, and equals all others of its kind.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(crate = "suki::serde")]
struct Pair(u64);
suki::transparent!(Pair);

impl PartialEq for Pair {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl std::hash::Hash for Pair {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

#[suki::flow]
fn namesakes(server: Server, clients: Clients) {
    let sent = clients.input::<u64>("times").send(server);
    let first = sent.map(|(client, at)| (client, Pair(at))).unique_until(sent.map(|_| 0), |(_, pair)| pair.0);
    clients.output("first", first.map(|(client, pair)| (client, pair.0)));
}

#[test]
fn a_transparent_type_with_a_standard_name_keeps_its_equality() {
    assert_eq!(suki::simulate(namesakes).send("times", [1_u64, 2]).replies::<u64>("first").len(), 1);
}
