//! Two-phase commit with one lock for each key.

#![allow(clippy::redundant_closure, reason = "closures are written as in the language's library")]

use super::{Members, Transaction};
use crate::prelude::*;
use std::collections::BTreeSet;

include!("generated/commit.rs");

/// Runs two-phase commit: a transaction takes effect at all participants or at none, in isolation from others on its key.
///
/// A transaction requests the lock on its key at every participant. It commits if all grant the lock, and aborts at the
/// first refusal. Returns the replies for clients, and the commits at each participant after they have been logged.
///
/// There is no timeout: a participant that never recovers blocks its open transactions.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn commit<T: Data + Transaction, C: Process, P: Members>(
    requests: Stream<(ClientId, T), C>,
    coordinator: C,
    participants: P,
) -> (Stream<(ClientId, Outcome), C>, Stream<Decision, P>) {
    #[allow(non_snake_case, reason = "a constant in the text")]
    let ALL = all::<P>();

    let prepares = requests.map(|(_, transaction)| transaction).broadcast(participants);

    let (decisions, define_decisions) = later::<Stream<Decision, P>>();
    let events = prepares.map(|transaction| Event::Prepare(transaction.id(), transaction.key()))
        .union(decisions.map(|decision: Decision| Event::Release(decision.id, decision.key, decision.turn)));
    #[selectivity(0.5)]                                  // one vote for each prepare, none for a release
    let voted = events.key_by(|event| match event { Event::Prepare(_, key) | Event::Release(_, key, _) => *key })
        .arrival_order()
        .scan(|| Lock::new(), |lock, event, out| lock.step(event, out));
    let votes = voted.values();

    // Nine in ten transactions find their key free at all participants, and the tenth finds it locked at all.
    // This describes the workload of the example, and is not a property of the protocol.
    #[unique(id)]
    #[selectivity(0.9)]
    let granted = votes.filter(|vote| vote.turn.is_some());
    #[selectivity(0.1)]
    let refused = votes.filter(|vote| vote.turn.is_none());
    let yes = granted.persist_to("prepared").send(coordinator);      // a promise: on disk before it is sent
    let no = refused.send(coordinator);

    // ---- Coordinator: commits if all vote yes, else aborts. Votes have no timeout, so a participant that crashes
    // before it has voted leaves its transactions undecided.

    #[rate(0.9)]
    let unanimous = yes.quorum(|vote| (vote.id, vote.key, vote.turn), ALL);
    #[unique(id)]
    let committed = unanimous.map(|(id, key, turn)| Decision { id, key, turn }).persist_to("commits");
    #[unique(id)]
    #[rate(0.1)]
    let aborted = no.map(|(_, vote)| Decision { id: vote.id, key: vote.key, turn: None }).unique();
    #[unique(id)]                                        // no transaction both commits and aborts
    let decisions = define_decisions.is(committed.union(aborted).broadcast(participants));

    // Participants get both decisions, but record and acknowledge only a commit. Its client is notified last.
    #[selectivity(0.9)]
    let commits = decisions.filter(|decision| decision.turn.is_some());
    let outcomes = commits.persist_to("outcomes");
    let acks = outcomes.map(|decision| (decision.id, decision.turn)).send(coordinator);
    #[rate(0.9)]
    let acknowledged = acks.quorum(|ack| *ack, ALL);
    let ended = acknowledged.persist_to("ends");

    #[unique(id)]
    let known = ended.map(|(id, turn)| Outcome { id, turn })
        .union(aborted.map(|decision| Outcome { id: decision.id, turn: None }));
    let replies = requests.map(|(client, transaction)| (transaction.id(), client))
        .join(known.map(|outcome| (outcome.id, outcome.turn)))
        .map(|(id, (client, turn))| (client, Outcome { id, turn }));
    (replies, outcomes)
}
