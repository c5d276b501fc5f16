//! Multi-Paxos, as in Lamport's "Paxos Made Simple". `examples/multipaxos.ir` explains the protocol, and has the same operators.
//!
//! It declares no rates. `cargo run -p suki-examples --bin suki-multipaxos -- plan` counts them, and gives each proposer proxy leaders.

#![cfg_attr(rustfmt, rustfmt::skip)]
#![allow(missing_docs, clippy::all, reason = "it is written like its `.ir` file")]

use std::collections::BTreeMap;
use suki::SequenceMap;                                   // a sorted map that is fast for ascending keys
use suki::prelude::*;

const F: usize = 1;
const MAJORITY: usize = F + 1;
const LEARNERS: usize = 3;
const TIMEOUT: u32 = 10;

#[suki::cluster(F + 1)]
pub struct Proposers;
#[suki::cluster(2 * F + 1)]
pub struct Acceptors;
#[suki::cluster(LEARNERS)]
pub struct Learners;
#[suki::external]
pub struct Clients;
#[suki::tick(Learners)]
pub struct Report;

// ---- Messages ----

#[suki::data]
enum Op { Get(u64), Put(u64, u64) }

#[suki::data]
struct Request {
    seq: u64,                                            // numbers the client's requests; a retry has the same number
    acked: u64,                                          // the client has received every reply below this number
    is_retry: bool,
    op: Op,
}

#[suki::data]
struct Reply { seq: u64, value: Option<u64> }
#[suki::data]
struct Redirect { seq: u64, leader: MemberId<Proposers> }

/// A proposal number. Ballots are ordered by round and then by proposer, so no two proposers use the same one.
#[suki::data]
#[derive(Copy)]
struct Ballot { round: u64, proposer: MemberId<Proposers> }

/// The lowest ballot. It needs no phase 1, because nothing can have been accepted before it.
const FIRST_BALLOT: Ballot = Ballot { round: 0, proposer: MemberId::new(0) };

/// The content of a slot.
#[suki::data]
enum Value { Command(ClientId, Request), NoOp }

#[suki::data]
struct Proposal { ballot: Ballot, slot: u64, value: Value }

/// Asks for a promise to accept nothing below `ballot`, and for what was accepted from `first_slot` on.
#[suki::data]
struct Prepare { ballot: Ballot, first_slot: u64 }

/// Reports the acceptor's latest proposal for each slot from `first_slot` on. All earlier slots are chosen.
#[suki::data]
struct Promise { ballot: Ballot, first_slot: u64, accepted: Vec<Proposal> }

// ---- Proposers ----

#[suki::data]
enum Role {
    Follower,
    Candidate { promises: BTreeMap<MemberId<Acceptors>, Promise> },
    Leader { next_slot: u64 },
}

#[suki::data]
enum ProposerIn {
    Request(ClientId, Request),
    Promise(MemberId<Acceptors>, Promise),
    Rejected(Ballot),
    Progress(MemberId<Learners>, u64),
}

#[suki::data]
enum ProposerOut { Prepare(Prepare), Accept(Proposal), Redirect(ClientId, Redirect) }

#[suki::data]
struct Proposer {
    me: MemberId<Proposers>,
    role: Role,
    ballot: Ballot,                                      // the highest that this proposer has seen
    awaited: u64,                                        // the log is stuck while it is shorter than this
    applied: [u64; LEARNERS],                            // the length of each learner's log
    stalled: [u32; LEARNERS],                            // each learner's consecutive reports without progress
}

impl Proposer {
    fn new(me: MemberId<Proposers>) -> Self {
        let role = if me == FIRST_BALLOT.proposer { Role::Leader { next_slot: 0 } } else { Role::Follower };
        Proposer { me, role, ballot: FIRST_BALLOT, awaited: 0, applied: [0; LEARNERS], stalled: [0; LEARNERS] }
    }

    /// Phase 2a: the leader proposes the command for the next free slot.
    fn on_request(&mut self, client: ClientId, request: Request, out: &mut Vec<ProposerOut>) {
        if let Role::Leader { next_slot } = &mut self.role {
            let value = Value::Command(client, request);
            out.push(ProposerOut::Accept(Proposal { ballot: self.ballot, slot: *next_slot, value }));
            *next_slot += 1;
            self.awaited = *next_slot;
            return;
        }
        // The request is dropped, even by a candidate. If there is a working leader, the client's retry makes the log grow.
        self.awaited = self.applied.into_iter().max().unwrap_or(0) + 1;
        if self.role == Role::Follower {
            out.push(ProposerOut::Redirect(client, Redirect { seq: request.seq, leader: self.ballot.proposer }));
        }
    }

    /// Phase 1a: starts a new ballot if a learner is stuck, because the leader has crashed or a message was lost.
    fn on_progress(&mut self, learner: usize, applied: u64, out: &mut Vec<ProposerOut>) {
        let is_stuck = applied <= self.applied[learner] && applied < self.awaited;
        self.applied[learner] = self.applied[learner].max(applied);
        self.stalled[learner] = if is_stuck { self.stalled[learner] + 1 } else { 0 };
        // The timeouts differ, because two proposers in lockstep could preempt each other forever.
        if self.stalled[learner] >= TIMEOUT + self.me.index() * TIMEOUT / 2 {
            self.stalled = [0; LEARNERS];
            self.ballot = Ballot { round: self.ballot.round + 1, proposer: self.me };
            self.role = Role::Candidate { promises: BTreeMap::new() };
            out.push(ProposerOut::Prepare(Prepare { ballot: self.ballot, first_slot: applied }));
        }
    }

    /// End of phase 1: takes the lead once a majority has promised, and finishes the slots that earlier ballots have begun.
    fn on_promise(&mut self, acceptor: MemberId<Acceptors>, promise: Promise, out: &mut Vec<ProposerOut>) {
        let Role::Candidate { promises } = &mut self.role else { return };
        if promise.ballot == self.ballot {
            promises.insert(acceptor, promise);
        }
        if promises.len() < MAJORITY {
            return;
        }

        // Any two majorities share an acceptor. So if a slot has a chosen value, its highest proposal has that value.
        let mut highest: BTreeMap<u64, &Proposal> = BTreeMap::new();
        for proposal in promises.values().flat_map(|promise| &promise.accepted) {
            if highest.get(&proposal.slot).is_none_or(|other| other.ballot < proposal.ballot) {
                highest.insert(proposal.slot, proposal);
            }
        }

        // A slot that no promise mentions has no chosen value. A no-op fills the hole, so that learners can pass it.
        let first_slot = promises.values().map(|promise| promise.first_slot).max().unwrap_or(0);
        let next_slot = highest.keys().last().map_or(0, |slot| slot + 1).max(first_slot);
        for slot in first_slot..next_slot {
            let value = highest.get(&slot).map_or(Value::NoOp, |proposal| proposal.value.clone());
            out.push(ProposerOut::Accept(Proposal { ballot: self.ballot, slot, value }));
        }
        self.role = Role::Leader { next_slot };
        self.awaited = next_slot;
    }

    /// Follows the proposer of a higher ballot.
    fn on_rejected(&mut self, promised: Ballot) {
        if promised > self.ballot {
            self.ballot = promised;
            self.role = Role::Follower;
        }
    }
}

// ---- Acceptors ----

#[suki::data]
enum AcceptorIn { Prepare(Prepare), Accept(Proposal), Discard(u64) }
#[suki::data]
enum AcceptorOut { Promise(Promise), Accepted(Proposal), Rejected(MemberId<Proposers>, Ballot) }

#[suki::data]
struct Acceptor {
    promised: Ballot,
    accepted: SequenceMap<Proposal>,                   // the latest proposal of each slot
    first_slot: u64,                                     // earlier slots are discarded
}

impl Acceptor {
    fn new() -> Self {
        Acceptor { promised: FIRST_BALLOT, accepted: SequenceMap::new(), first_slot: 0 }
    }

    /// Phase 1b: promises, unless it has promised a higher ballot.
    fn on_prepare(&mut self, prepare: Prepare) -> AcceptorOut {
        if prepare.ballot < self.promised {
            return AcceptorOut::Rejected(prepare.ballot.proposer, self.promised);
        }
        self.promised = prepare.ballot;
        let first_slot = prepare.first_slot.max(self.first_slot);
        let accepted = self.accepted.values().filter(|proposal| proposal.slot >= first_slot).cloned().collect();
        AcceptorOut::Promise(Promise { ballot: prepare.ballot, first_slot, accepted })
    }

    /// Phase 2b: accepts, unless it has promised a higher ballot.
    fn on_accept(&mut self, proposal: Proposal) -> AcceptorOut {
        if proposal.ballot < self.promised {
            return AcceptorOut::Rejected(proposal.ballot.proposer, self.promised);
        }
        self.promised = proposal.ballot;
        self.accepted.insert(proposal.slot, proposal.clone());
        AcceptorOut::Accepted(proposal)
    }

    fn discard_below(&mut self, slot: u64) {
        self.first_slot = self.first_slot.max(slot);
        self.accepted.remove_below(self.first_slot);
    }
}

/// The results that a client may still ask for again.
#[suki::data]
#[derive(Default)]
struct Session { acked: u64, results: SequenceMap<Option<u64>> }

#[suki::data]
#[derive(Default)]
struct Store { data: HashMap<u64, u64>, sessions: HashMap<ClientId, Session> }

impl Store {
    /// Applies a request at most once, although its retries occupy slots of their own.
    fn apply(&mut self, client: ClientId, request: &Request) -> Option<Reply> {
        let session = self.sessions.entry(client).or_default();
        session.acked = session.acked.max(request.acked);
        session.results.remove_below(session.acked);
        if request.seq < session.acked {
            return None;                                 // a late copy: the client already has the reply
        }
        let value = *session.results.get_or_insert_with(request.seq, || match request.op {
            Op::Get(key) => self.data.get(&key).copied(),
            Op::Put(key, value) => self.data.insert(key, value),     // returns the previous value
        });
        Some(Reply { seq: request.seq, value })
    }
}

#[suki::flow]
fn applied_by_all<L: Location>(reports: Stream<(MemberId<Learners>, u64), L>) -> Stream<u64, L> {
    reports.arrival_order().scan(|| [0u64; LEARNERS], |lengths, (learner, applied), out| {
        lengths[learner.index() as usize] = applied;
        out.extend(lengths.iter().copied().min());
    })
}

#[suki::flow]
fn multipaxos(proposers: Proposers, acceptors: Acceptors, learners: Learners, clients: Clients, report: Report) {
    let (promises, define_promises) = later::<Stream<(MemberId<Acceptors>, Promise), Proposers>>();
    let (rejections, define_rejections) = later::<Stream<(MemberId<Acceptors>, Ballot), Proposers>>();
    let (progress_at_proposers, define_progress_at_proposers) = later::<Stream<(MemberId<Learners>, u64), Proposers>>();
    let (progress_at_acceptors, define_progress_at_acceptors) = later::<Stream<(MemberId<Learners>, u64), Acceptors>>();
    let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
    let proposer_in = requests.map(|(client, request)| ProposerIn::Request(client, request))
        .union(promises.map(|(acceptor, promise)| ProposerIn::Promise(acceptor, promise)))
        .union(rejections.map(|(_, promised)| ProposerIn::Rejected(promised)))
        .union(progress_at_proposers.map(|(learner, applied)| ProposerIn::Progress(learner, applied)));
    let proposer_out = proposer_in.arrival_order()
        .scan(|| Proposer::new(self_id()), |proposer, message, out| match message {
            ProposerIn::Request(client, request) => proposer.on_request(client, request, out),
            ProposerIn::Promise(acceptor, promise) => proposer.on_promise(acceptor, promise, out),
            ProposerIn::Rejected(promised) => proposer.on_rejected(promised),
            ProposerIn::Progress(learner, applied) => proposer.on_progress(learner.index() as usize, applied, out),
        })
        .unordered();                                        // Paxos does not depend on the order of messages

    let to_prepare = proposer_out.filter_map(|out| match out {
        ProposerOut::Prepare(prepare) => Some(prepare),
        _ => None,
    });
    let to_accept = proposer_out.filter_map(|out| match out {
        ProposerOut::Accept(proposal) => Some(proposal),
        _ => None,
    });
    let redirects = proposer_out.filter_map(|out| match out {
        ProposerOut::Redirect(client, redirect) => Some((client, redirect)),
        _ => None,
    });
    #[lossy]
    let prepares = to_prepare.broadcast(acceptors);
    #[lossy]
    let accepts = to_accept.broadcast(acceptors);
    clients.output("redirects", redirects);

    let acceptor_in = prepares.map(|(_, prepare)| AcceptorIn::Prepare(prepare))
        .union(accepts.map(|(_, proposal)| AcceptorIn::Accept(proposal)))
        .union(applied_by_all(progress_at_acceptors).map(|slot| AcceptorIn::Discard(slot)));
    let acceptor_out = acceptor_in.arrival_order()
        .scan(|| Acceptor::new(), #[idempotent] |acceptor, message, out| match message {
            AcceptorIn::Prepare(prepare) => out.push(acceptor.on_prepare(prepare)),
            AcceptorIn::Accept(proposal) => out.push(acceptor.on_accept(proposal)),
            AcceptorIn::Discard(slot) => acceptor.discard_below(slot),
        })
        .unordered();

    let to_promise = acceptor_out.filter_map(|out| match out {
        AcceptorOut::Promise(promise) => Some((promise.ballot.proposer, promise)),
        _ => None,
    });
    let to_confirm = acceptor_out.filter_map(|out| match out {
        AcceptorOut::Accepted(proposal) => Some((proposal.ballot.proposer, proposal)),
        _ => None,
    });
    let to_reject = acceptor_out.filter_map(|out| match out {
        AcceptorOut::Rejected(proposer, promised) => Some((proposer, promised)),
        _ => None,
    });
    let _ = define_promises.is(to_promise.demux(proposers));
    #[lossy]
    let accepted = to_confirm.demux(proposers);
    let _ = define_rejections.is(to_reject.demux(proposers));

    // ---- Learners ----

    // A value is chosen once a majority has accepted it in the same ballot. The leader is the "distinguished learner",
    // which counts the acceptors and informs the other learners. `until` frees the counts of finished slots.
    let majorities = accepted.quorum_until(|proposal| proposal.clone(), MAJORITY, applied_by_all(progress_at_proposers), |proposal| proposal.slot);
    #[lossy]
    let chosen = majorities.map(|proposal| (proposal.slot, proposal.value)).broadcast(learners);

    // Each learner applies the log in the order of its slots, so all go through the same states.
    let log = chosen.map(|(_, entry)| entry).in_order(|(slot, _)| *slot);

    // The learners take turns to reply. All reply to a retry, because the one whose turn it was may have crashed.
    let replies = log.scan(|| Store::default(), |store: &mut Store, (slot, value), out| {
        let Value::Command(client, request) = value else { return };
        let Some(reply) = store.apply(client, &request) else { return };
        if request.is_retry || slot % LEARNERS as u64 == MemberId::<Learners>::index(self_id()) as u64 {
            out.push((client, reply));
        }
    });
    clients.output("replies", replies);

    // Learners report how many slots they have applied. This drives the timeout, and lets the others discard old slots.
    let progress = learners.interval(Duration::from_millis(100))
        .batch(report)
        .cross_singleton(log.count().snapshot(report))
        .map(|(_, applied)| *applied)
        .all_ticks();
    let _ = define_progress_at_proposers.is(progress.broadcast(proposers));
    let _ = define_progress_at_acceptors.is(progress.broadcast(acceptors));

    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Proposers>, rng| {
        let op = if rng.below(2) == 0 { Op::Get(rng.below(100)) } else { Op::Put(rng.below(100), i) };
        (target, Request { seq: i, acked, is_retry: attempt > 0, op })
    });
    let answers = clients.answer("requests", "replies", |(_, request): &(MemberId<Proposers>, Request), reply: &Reply| request.seq == reply.seq);
    clients.redirect("redirects", |redirect: &Redirect| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    clients.observe("replies", View::Bag);
    answers.linearizable(|| None, |cell, (_, request)| match request.op { Op::Get(_) => *cell, Op::Put(_, new) => cell.replace(new) }, |reply| reply.value)
        .per_key(|(_, request)| match request.op { Op::Get(key) | Op::Put(key, _) => key });
}

fn main() -> std::process::ExitCode {
    suki::run(multipaxos)
}
