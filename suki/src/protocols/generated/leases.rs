// Generated from `ir/std/leases.ir` by `SUKI_BLESS=1 cargo test --test tidy protocols`. Do not edit.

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
enum Event<Request> { Request(ClientId, Request), Beat }

#[suki::data]
struct Grant { token: u64, ends: u64 }           // `ends` is the expiry time, in timer intervals

#[suki::data]
struct Locks { beat: u64, tokens: u64, grants: BTreeMap<u64, Grant> }

impl Locks {
    fn new() -> Self {
        Locks { beat: 0, tokens: 0, grants: BTreeMap::new() }
    }

    fn step<Request: Locking<LockAsk>>(&mut self, event: Event<Request>, beats: u64, out: &mut Vec<(ClientId, Reply)>) {
        match event {
            Event::Beat => {
                self.beat += 1;
                let now = self.beat;
                self.grants.retain(|_, grant| grant.ends > now);
            }
            Event::Request(client, request) => {
                let (seq, lock, ask) = (request.seq(), request.lock(), request.ask());
                out.push((client, Reply { seq, answer: self.answer(lock, ask, self.beat + beats) }));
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
