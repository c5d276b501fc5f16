//! A single-server lock service with leases and fencing tokens.

#![allow(clippy::redundant_closure, reason = "closures are written as in the language's library")]

use super::Locking;
use crate::Data;
use crate::prelude::*;
use std::collections::BTreeMap;

/// An operation on a lock of [`leases`].
#[suki::data]
pub enum LockAsk {
    /// Acquires the lock if it is free.
    Acquire,
    /// Extends the lease with this token.
    Renew(u64),
    /// Releases the lease with this token.
    Release(u64),
}

/// The result of a [`LockAsk`].
#[suki::data]
pub enum LockAnswer {
    /// The lock was granted with this fencing token.
    Granted(u64),
    /// The lock is already held.
    Busy,
    /// The lease was extended.
    Renewed,
    /// The lock was released.
    Released,
    /// The lease had already ended.
    Lost,
}

/// The reply to a lock request.
#[suki::data]
pub struct Reply {
    /// The request ID.
    pub seq: u64,
    /// The result of the request.
    pub answer: LockAnswer,
}

#[suki::data]
enum Event<Request> {
    Request(ClientId, Request),
    Beat,
}

#[suki::data]
struct Grant {
    token: u64,
    ends: u64, // at which beat
}

#[suki::data]
struct Locks {
    beat: u64,
    tokens: u64,
    grants: BTreeMap<u64, Grant>,
}

impl Locks {
    fn new() -> Self {
        Locks { beat: 0, tokens: 0, grants: BTreeMap::new() }
    }

    fn step<R: Locking<LockAsk>>(&mut self, event: Event<R>, beats: u64, out: &mut Vec<(ClientId, Reply)>) {
        match event {
            Event::Beat => {
                self.beat += 1;
                let now = self.beat;
                self.grants.retain(|_, grant| grant.ends > now);
            }
            Event::Request(client, request) => {
                let answer = self.answer(request.lock(), request.ask(), self.beat + beats);
                out.push((client, Reply { seq: request.seq(), answer }));
            }
        }
    }

    /// What is granted or renewed lasts until the beat `ends`.
    fn answer(&mut self, lock: u64, ask: LockAsk, ends: u64) -> LockAnswer {
        match (ask, self.grants.get_mut(&lock)) {
            (LockAsk::Acquire, Some(_)) => LockAnswer::Busy,
            (LockAsk::Acquire, None) => {
                self.tokens += 1;
                self.grants.insert(lock, Grant { token: self.tokens, ends });
                LockAnswer::Granted(self.tokens)
            }
            (LockAsk::Renew(token), Some(grant)) if grant.token == token => {
                grant.ends = ends;
                LockAnswer::Renewed
            }
            (LockAsk::Release(token), Some(grant)) if grant.token == token => {
                self.grants.remove(&lock);
                LockAnswer::Released
            }
            (LockAsk::Renew(_) | LockAsk::Release(_), _) => LockAnswer::Lost,
        }
    }
}

/// Runs a lock service in one process. Each grant of a lock has a larger fencing token than all earlier ones.
///
/// A lease expires if it is not renewed for `lease` timer periods of 50 ms. A slow holder may still act after that, so the
/// protected resource must reject tokens below the largest that it has seen.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn leases<Request: Data + Locking<LockAsk>, S: Process>(
    requests: Stream<(ClientId, Request), S>,
    server: S,
    lease: u64,
) -> Stream<(ClientId, Reply), S> {
    let events = requests.map(|(client, request)| Event::Request(client, request))
        .union(server.interval(Duration::from_millis(50)).map(|_| Event::Beat));
    #[rate(1.0)]
    let replies = events.arrival_order()
        .scan::<Locks, (ClientId, Reply)>(|| Locks::new(), |locks, event, out| locks.step(event, lease, out));
    replies
}
