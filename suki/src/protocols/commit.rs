//! Two-phase commit with one lock for each key.

#![allow(clippy::redundant_closure, reason = "closures are written as in the language's library")]

use super::{Members, Transaction};
use crate::prelude::*;
use std::collections::BTreeSet;

#[suki::data]
struct Vote {
    id: u64,
    key: u64,
    turn: Option<u64>,
}

/// The coordinator's decision, as participants receive it.
#[suki::data]
pub struct Decision {
    /// The transaction ID.
    pub id: u64,
    /// The key that the transaction locks.
    pub key: u64,
    /// The number of earlier commits on the key, or `None` if the transaction aborted.
    pub turn: Option<u64>,
}

/// The reply to a transaction.
#[suki::data]
pub struct Outcome {
    /// The transaction ID.
    pub id: u64,
    /// The number of earlier commits on the key, or `None` if the transaction aborted.
    pub turn: Option<u64>,
}

// ---- Participants: one lock for each key. Nothing orders a prepare before its decision: when another
// participant refuses, a transaction may be aborted before it gets here.

#[suki::data]
enum Event {
    Prepare(u64, u64),
    Release(u64, u64, Option<u64>),
}

#[suki::data]
struct Lock {
    holder: Option<u64>,
    turn: u64,              // commits so far
    refused: BTreeSet<u64>, // voted no, decision still to come
    aborted: BTreeSet<u64>, // decision came first, prepare still to come
}

impl Lock {
    fn new() -> Self {
        Lock { holder: None, turn: 0, refused: BTreeSet::new(), aborted: BTreeSet::new() }
    }

    fn step(&mut self, event: Event, out: &mut Vec<Vote>) {
        match event {
            Event::Prepare(id, key) => {
                let aborted = self.aborted.remove(&id);
                let yes = !aborted && self.holder.is_none();
                if yes {
                    self.holder = Some(id);
                } else if !aborted {
                    self.refused.insert(id);
                }
                out.push(Vote { id, key, turn: yes.then_some(self.turn) });
            }
            Event::Release(id, _, turn) if self.holder == Some(id) => {
                self.holder = None;
                self.turn += u64::from(turn.is_some());
            }
            Event::Release(id, ..) => {
                if !self.refused.remove(&id) {
                    self.aborted.insert(id);
                }
            }
        }
    }
}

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
    let ALL = P::members();

    let prepares = requests.map(|(_, transaction)| transaction).broadcast(participants);

    let (decisions, define_decisions) = later::<Stream<Decision, P>>();
    let events = prepares.map(|transaction| Event::Prepare(transaction.id(), transaction.key()))
        .union(decisions.map(|decision: Decision| Event::Release(decision.id, decision.key, decision.turn)));
    #[selectivity(0.5)]                                  // each prepare has its vote, a release none
    let voted = events.key_by(|event| match event { Event::Prepare(_, key) | Event::Release(_, key, _) => *key })
        .arrival_order()
        .scan(|| Lock::new(), |lock, event, out| lock.step(event, out));
    let votes = voted.values();

    // Nine in ten transactions find their key free everywhere, the tenth finds it taken everywhere. That is an
    // estimate of the contention on 1,000 keys, not a property of the protocol.
    #[unique(id)]
    #[selectivity(0.9)]
    let granted = votes.filter(|vote| vote.turn.is_some());
    #[selectivity(0.1)]
    let refused = votes.filter(|vote| vote.turn.is_none());
    let yes = granted.persist_to("prepared").send(coordinator);      // a promise: on disk before it leaves
    let no = refused.send(coordinator);

    // ---- Coordinator: all yes commits, any no aborts. Silence is no vote: a participant that crashes before it
    // has voted leaves its transactions open.

    #[rate(0.9)]
    let unanimous = yes.quorum(|vote| (vote.id, vote.key, vote.turn), ALL);
    #[unique(id)]
    let committed = unanimous.map(|(id, key, turn)| Decision { id, key, turn }).persist_to("commits");
    #[unique(id)]
    #[rate(0.1)]
    let aborted = no.map(|(_, vote)| Decision { id: vote.id, key: vote.key, turn: None }).unique();
    #[unique(id)]                                        // nobody hears of both
    let decisions = define_decisions.is(committed.union(aborted).broadcast(participants));

    // Participants hear of both; only a commit is recorded and acknowledged, and the client hears of it last.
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
