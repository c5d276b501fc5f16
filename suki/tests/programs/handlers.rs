//! The state of a handler migrates between the whole program and plans that split it.

use crate::Clients;
use crate::take_over::{executable, go_on_at, planned};
use std::collections::BTreeMap;
use suki::prelude::*;
use suki::{Flow, Rng};
use suki_ir::handler_part::splits;

#[suki::process]
struct Office;

#[suki::data]
enum Visit {
    Ticket(ClientId, u64),
    Vote(ClientId, u64),
}

#[suki::data]
struct Dispenser {
    last: u64,
}

impl Dispenser {
    /// Changes its receiver, although the standard methods of this name do not. The optimizer cannot see this function.
    fn get(&mut self) -> u64 {
        self.last += 1;
        self.last
    }
}

#[suki::data]
struct Registry {
    numbers: Dispenser,
    weight: u64,
    votes: BTreeMap<u64, u64>,
}

/// Tickets change `numbers`, votes change `votes`, and both read `weight`.
#[suki::flow]
fn independent(office: Office, clients: Clients) {
    #[rate(0.1)]
    let tickets = clients.input::<u64>("tickets").send(office).map(|(client, key)| Visit::Ticket(client, key));
    let votes = clients.input::<u64>("votes").send(office).map(|(client, key)| Visit::Vote(client, key));
    let replies = tickets.union(votes).arrival_order().scan(
        || Registry { numbers: Dispenser { last: 100 }, weight: 3, votes: BTreeMap::new() },
        |registry, event, out| match event {
            Visit::Ticket(client, key) => out.push((client, (key, registry.numbers.get() * registry.weight))),
            Visit::Vote(client, key) => {
                let count = registry.votes.entry(key).or_insert(0);
                *count += registry.weight;
                out.push((client, (key, *count)));
            }
        },
    );
    clients.output("replies", replies.unordered());
}

/// Both cases change `numbers`.
#[suki::flow]
fn tied(office: Office, clients: Clients) {
    let tickets = clients.input::<u64>("tickets").send(office).map(|(client, key)| Visit::Ticket(client, key));
    let votes = clients.input::<u64>("votes").send(office).map(|(client, key)| Visit::Vote(client, key));
    let replies = tickets.union(votes).arrival_order().scan(
        || Registry { numbers: Dispenser { last: 100 }, weight: 3, votes: BTreeMap::new() },
        #[cost_ns(200_000)]
        |registry, event, out| match event {
            Visit::Ticket(client, key) => out.push((client, (key, registry.numbers.get() * registry.weight))),
            Visit::Vote(client, key) => out.push((client, (key, registry.numbers.get()))),
        },
    );
    clients.output("replies", replies.unordered());
}

/// Compares the program with a sequence of its plans, each of which migrates the state of the one before. Returns the largest
/// number of partitions in each plan that splits the handler.
#[track_caller]
fn migrate(flow: &Flow) -> Vec<u32> {
    let (mut rng, mut unchanged, mut changed, mut partitions) = (Rng::new(7, 0, 0), Vec::new(), Vec::new(), Vec::new());
    let port = |key: &u64| if *key < 5 { "tickets" } else { "votes" };
    for machines in [1, 8, 3, 1, 5] {
        let (plan, keys) = (planned(flow, machines), Vec::from_iter((0..60).map(|_| rng.below(20))));
        let expected = go_on_at(&executable(flow, &flow.program), &mut unchanged, &keys, port);
        assert_eq!(expected.len(), keys.len());
        assert!(go_on_at(&executable(flow, &plan), &mut changed, &keys, port) == expected, "{plan}");
        if !splits(&plan).is_empty() {
            partitions.extend(plan.location_ids().map(|at| plan.parts(at)).max());
        }
    }
    partitions
}

#[test]
fn state_migrates_between_whole_and_split_handlers() {
    let partitions = migrate(&suki::build(independent).expect("the flow is valid"));
    assert!(matches!(partitions[..], [first, second, _] if first > second && second > 1), "{partitions:?}");
}

#[test]
fn a_method_that_the_optimizer_cannot_see_ties_its_callers() {
    assert!(migrate(&suki::build(tied).expect("the flow is valid")).is_empty());
}
