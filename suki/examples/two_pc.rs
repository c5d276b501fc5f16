//! Two-phase commit: a transaction locks one key at every participant, and commits when all of them grant the lock.

use std::collections::BTreeSet;
use suki::prelude::*;
use suki::protocols::{Outcome, commit};

#[suki::data]
struct Transaction { id: u64, key: u64 }

#[suki::process]
pub struct Coordinator;
#[suki::cluster(3)]
pub struct Participants;
#[suki::external]
pub struct Clients;

/// Two-phase commit: a transaction locks one key at every participant, and commits when all of them grant the lock.
#[suki::flow]
pub fn two_pc(coordinator: Coordinator, participants: Participants, clients: Clients) {
    #[unique(id)]
    let requests = clients.input::<Transaction>("requests").send(coordinator);
    let (replies, outcomes) = commit(requests, coordinator, participants);
    clients.output("replies", replies);

    // A tenth of the transactions compete for eight keys, and abort under load. The others find their key free.
    clients.drive("requests", |i, rng| Transaction { id: i, key: if rng.below(10) == 0 { rng.below(8) } else { 8 + i % 200_000 } });
    let answers =
        clients.answer("requests", "replies", |transaction: &Transaction, reply: &Outcome| transaction.id == reply.id);
    clients.observe("replies", View::Bag);
    clients.atomic(["commits", "outcomes"]);
    // Commits on a key are serialized: no two have the same turn.
    answers.invariant(|| BTreeSet::new(), |turns, request, reply| {
        let turn = reply.and_then(|reply| reply.turn);
        turn.is_none_or(|turn| turns.insert((request.key, turn)))
    });
}
