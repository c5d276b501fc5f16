//! A replicated state machine (MultiPaxos): clients see one machine, which answers whenever a majority can communicate.
//!
//! The proposers elect a leader, which gives each request a slot. A request is chosen once a majority of the acceptors
//! has voted for it in one ballot; the replicas apply chosen requests in the order of their slots and answer the
//! clients. Acceptors forget what enough replicas have applied: a replica that missed it gets the state.
//!
//! The slots are dealt to shards, each of which is a log with promises and votes of its own. So the work of proposers
//! and acceptors is spread by shard. That of replicas is, too, where requests with different keys are independent.

#![allow(clippy::all, reason = "steps are written as in the language's library")]

mod acceptor;
mod counting;
mod flow;
mod proposer;
mod replica;
mod store;
#[cfg(test)]
mod tests;

use super::machine::Machine;
use super::{Members, Repeated, majority};
use crate::{ClientId, Data, Key, MemberId};
pub use flow::{replicated, replicated_by_key};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use suki_runtime::hashed::{HashMap, Hashed};
use suki_runtime::poison::catch;

const SHARDS: u64 = 32;
const CHECKPOINT_SLOTS: u64 = 2_000; // a replica tells how far it is after so many slots
const PIECE_BYTES: usize = 16_384; // of a store on its way to another replica
const PATIENCE: u32 = 5; // silent beats before proposer 0 first campaigns, twice for 1
const PING: u64 = 4; // beats between two pings of the acceptors
const CONTACT: u64 = 50; // beats for which an acceptor's answer shows that it is reachable
const TERM: u64 = 250; // beats before complaints of clients can depose a leader
const COMPLAINT_ATTEMPTS: u64 = 4; // a request that has failed so often is a complaint
const STALL: u32 = 3; // beats without progress before a replica asks for help
const MARK_BEATS: u32 = 10; // beats after which a replica reports any progress
const ANSWER_MINUTES: u64 = 5; // an idle session retains its answers for so long
const SESSION_MINUTES: u64 = 60; // and refuses late copies of its requests for so long

/// Slots with the same remainder by `count` are applied one after the other: all of them, or those of each shard. `of` says to
/// which of these orders a request goes.
struct Orders<Request> {
    count: u64,
    of: Arc<dyn Fn(&Request) -> u64 + Send + Sync>,
}

impl<Request> Orders<Request> {
    fn one() -> Self {
        Self { count: 1, of: Arc::new(|_| 0) }
    }
}

impl<Request> Clone for Orders<Request> {
    fn clone(&self) -> Self {
        Self { count: self.count, of: self.of.clone() }
    }
}

/// The orders of requests with different keys, and a machine that has a state for each key.
fn keyed<K, State, Request, Value>(
    key: impl Fn(&Request) -> K + Send + Sync + 'static,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
) -> (Orders<Request>, Machine<BTreeMap<K, State>, Request, Value>)
where
    K: Key + Ord,
    State: crate::State + Default + PartialEq,
{
    let key = Arc::new(key);
    let key_of = key.clone();
    // If `key` panics here, it panics at the replicas too, and they fail the request.
    let hash = move |request: &Request| {
        u64::from(catch(|| suki_runtime::route::part_of(&key(request), u32::MAX)).unwrap_or(0))
    };
    let serve = move |states: &mut BTreeMap<K, State>, request: Request| {
        let key = key_of(&request);
        let state = states.entry(key.clone()).or_default();
        let value = apply(state, request);
        // `==` alone would take -0.0 for 0.0.
        let encoded = |state: &State| suki_runtime::wire::pieces(state, usize::MAX);
        if *state == State::default() && encoded(state) == encoded(&State::default()) {
            states.remove(&key); // as if it had never been there
        }
        value
    };
    (Orders { count: SHARDS, of: Arc::new(hash) }, Arc::new(serve))
}

/// What replicas are given.
struct Service<State, Request, Value> {
    orders: u64,
    apply: Machine<State, Request, Value>,
}

impl<State, Request, Value> Clone for Service<State, Request, Value> {
    fn clone(&self) -> Self {
        Self { orders: self.orders, apply: self.apply.clone() }
    }
}

/// An entry of the log. One without a request says that a minute has passed, so that all replicas expire a session at the same
/// slot. `era` is the rank of the ballot that first proposed it.
#[suki::data]
struct Command<Request> {
    client: ClientId,
    request: Option<Request>,
    #[default(0)]
    era: u64,
}

/// The answer to a request.
#[suki::data]
pub struct Reply<Value> {
    /// The number of the request.
    pub seq: u64,
    /// What the machine says.
    pub value: Value,
}

/// Tells a client whom to ask.
#[suki::data]
pub struct Redirect<P> {
    /// The number of the request.
    pub seq: u64,
    /// Who leads.
    pub leader: MemberId<P>,
}

#[suki::data]
#[derive(Copy)]
struct Ballot<P> {
    num: u64,
    owner: MemberId<P>,
}

/// Asks acceptors for a sign of life. If the sender `vouches` for its ballot, they relay that as a heartbeat.
#[suki::data]
struct Ping<P> {
    from: MemberId<P>,
    ballot: Ballot<P>,
    vouches: bool,
}

#[suki::data]
struct Accept<P, Request> {
    ballot: Ballot<P>,
    shard: u32,
    slot: u64,
    command: Option<Command<Request>>,
} // without command: a no-op
#[suki::data]
struct Vote<P> {
    ballot: Ballot<P>,
    shard: u32,
    slot: u64,
}

// A promise says how many entries the shard's log has above its checkpoint. They travel one by one, so that no
// log outgrows a frame, and may overtake the promise.
#[suki::data]
struct Promise<P> {
    ballot: Ballot<P>,
    shard: u32,
    checkpoint: u64,
    length: usize,
}
#[suki::data]
struct Entry<P, Request> {
    ballot: Ballot<P>,
    accepted: Accept<P, Request>,
} // `ballot` is that of the promise

// ---- How far the replicas are. A slot below `stable` has been applied by as many of them as make a majority of the acceptors:
// one that knows its effect is left, and nobody else needs to remember it.

#[suki::data]
struct Marks<A, R> {
    applied: BTreeMap<MemberId<R>, u64>,
    stable: u64,
    last: MemberId<A>, // of the acceptors
}

impl<A: Members, R: Members> Marks<A, R> {
    fn new() -> Self {
        Marks { applied: BTreeMap::new(), stable: 0, last: MemberId::new(A::members() as u32 - 1) }
    }

    /// Whether `stable` grows when `replica` has applied all slots below `next`.
    fn note(&mut self, replica: MemberId<R>, next: u64) -> bool {
        let mark = self.applied.entry(replica).or_insert(0);
        *mark = next.max(*mark);
        let mut marks: Vec<u64> = self.applied.values().copied().collect();
        marks.sort_unstable_by(|a, b| b.cmp(a));
        let stable = marks.get(majority::<A>() - 1).copied().unwrap_or(0);
        let grows = stable > self.stable;
        self.stable = stable;
        grows
    }
}

// ---- Proposers. Ballots, leadership and slots must agree with one another: one tick.

#[suki::data]
enum Control<P, A, Request> {
    Saw(Ballot<P>), // in a heartbeat or a rejection
    Promised(MemberId<A>, Promise<P>),
    Recalled(MemberId<A>, Entry<P, Request>),
    Beat,
    Pong(MemberId<A>),
    Complaint(MemberId<P>), // a client keeps retrying at this follower
}

#[suki::data]
enum Shift<P, Request> {
    Campaign(Ballot<P>),
    Lead(Slots<P>, Vec<Accept<P, Request>>),
    Beat(Ballot<P>),
    Follow(Ballot<P>),
    Ping(Ping<P>),
}

/// The slots that a leader gives away: of each order the next.
#[suki::data]
struct Slots<P> {
    ballot: Ballot<P>,
    next: Vec<u64>,
}

/// What an acceptor has answered to a campaign.
#[suki::data]
struct Report<P, Request> {
    promises: BTreeMap<u32, Promise<P>>,
    entries: BTreeMap<u64, Accept<P, Request>>,
}

/// Leader election. The owner of the highest ballot sends heartbeats, directly and through the acceptors, but only while it hears
/// a majority of them. Another proposer campaigns when the heartbeats stop or clients complain, and only if it hears a majority
/// itself. So a proposer that is cut off neither keeps the lead nor disturbs the leader.
#[suki::data]
struct Reign<P, A, Request> {
    me: MemberId<P>,
    ballot: Ballot<P>,                                  // the highest seen
    leads: bool,                                        // it is ours, and a majority has promised it
    silent: u32,                                        // beats since its owner was heard of
    reports: BTreeMap<MemberId<A>, Report<P, Request>>, // the answers to our campaign
    #[default(0)]
    now: u64,                          // beats so far; the times below count in these
    #[default(0)]
    entered: u64,                      // when the ballot was first seen
    #[default(0)]
    next_ping: u64,
    #[default(BTreeMap::new())]
    heard: BTreeMap<MemberId<A>, u64>,
    #[default(0)]
    doubted_until: u64, // a client has complained about the leader
    #[default(0)]
    depositions: u32, // recent campaigns because of complaints
}

// ---- Acceptors. Promise, log and vote of a shard must agree with one another: one operator, which is atomic.

#[suki::data]
enum Call<P, R, Request> {
    Prepare(Ballot<P>),
    Offer(Accept<P, Request>),
    Mark(MemberId<R>, u64),
    Ping(Ping<P>),
}

#[suki::data]
enum Answer<P, A, Request> {
    Vote(Vote<P>),
    Tell(MemberId<P>, Control<P, A, Request>),
}

#[suki::data]
struct Log<P, A, R, Request> {
    me: MemberId<A>,
    promised: Ballot<P>,
    marks: Marks<A, R>,
    entries: BTreeMap<u64, Accept<P, Request>>,
}

// ---- Counting. No tick: any helper of the proposer may do it, for the shards that it sees.

#[suki::data]
enum Said<P, A, R, Request> {
    Offer(Accept<P, Request>),
    Vote(MemberId<A>, Vote<P>),
    Mark(MemberId<R>, u64),
}

/// What is known of a slot in the highest ballot.
#[suki::data]
struct Count<P, A, Request> {
    ballot: Ballot<P>,
    accept: Option<Accept<P, Request>>,
    votes: BTreeSet<MemberId<A>>,
}

#[suki::data]
struct Tally<P, A, R, Request> {
    marks: Marks<A, R>,
    counts: BTreeMap<u64, Count<P, A, Request>>,
}

// ---- Replicas. One stateful operator is atomic by itself.

/// The results that a client has not acknowledged. A retried request finds its result here and takes effect once.
#[suki::data]
struct Session<Value> {
    acked: u64,
    done: BTreeMap<u64, Value>,
    #[default(BTreeSet::new())]
    failed: BTreeSet<u64>,
    #[default(0)]
    used: u64, // the minute of the last request
}

/// The effect of all slots of an order below `next`; the same at every replica that has come so far.
#[suki::data]
struct Store<State, Value> {
    next: u64,
    state: suki_runtime::poison::Guarded<State>,
    sessions: BTreeMap<ClientId, Session<Value>>,
    #[default(0)]
    minute: u64,
    #[default(0)]
    era: u64, // the highest of any command
}

/// A piece of a store on its way to a replica that lags behind; small, whatever the size of the store.
#[suki::data]
struct Piece {
    next: u64,
    length: usize,
    at: usize,
    bytes: Vec<u8>,
}

/// A replica has applied all slots of a shard below `next`, and perhaps gets no further by itself.
#[suki::data]
struct Mark {
    next: u64,
    stuck: bool,
}

#[suki::data]
enum News<R, Request> {
    Chosen(u64, Option<Command<Request>>),
    Mark(MemberId<R>, Mark),
    Piece(MemberId<R>, Piece),
    Beat,
}

#[suki::data]
enum Effect<R, Value> {
    Reply(ClientId, Reply<Value>),
    Mark(u32, Mark),
    Piece(MemberId<R>, u32, Piece),
    Opened(ClientId, u64), // this request has opened a session
    Failed(ClientId, u64),
}

#[suki::data]
struct Replica<R, Request, State, Value> {
    me: MemberId<R>,
    store: Store<State, Value>,
    waiting: HashMap<u64, Option<Command<Request>>>, // chosen, but a slot below is still missing
    applied: u64,                                    // the largest mark heard of
    arriving: BTreeMap<(u64, MemberId<R>), BTreeMap<usize, Vec<u8>>>, // stores on their way
    stalled: u32,                                    // beats without progress while behind
    #[default(0)]
    marked: u64,                    // our last mark
    #[default(0)]
    unmarked: u32,                  // beats for which we have been beyond it
    #[default(BTreeMap::new())]
    sent: BTreeMap<MemberId<R>, u64>, // the last store sent to each
}
