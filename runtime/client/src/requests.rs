//! The outstanding requests of one client. No clock and no network.

mod answered;
mod failover;
mod issuing;
mod retrying;
mod shards;

use super::limits::OUTSTANDING_MAX;
use super::rng::Rng;
use super::timeouts::Attempt;
use super::workload::{Call, Meaning, Workload};
use crate::idempotency::Tag;
use answered::{Answered, RecentAnswers};
use failover::Failover;
use rustc_hash::{FxHashMap, FxHasher};
use std::collections::VecDeque;
use std::hash::Hasher;

/// Redirects that a request follows before it waits for its timeout: two members may redirect to each other.
const REDIRECTS_MAX: u32 = 2;

/// An outstanding request.
#[derive(Clone, Debug)]
pub struct Waiting<Q> {
    /// What was asked for.
    pub request: Q,
    /// Its number.
    pub i: u64,
    /// When it was first sent, in logical time.
    pub invoked: u64,
    /// When it was first due to be sent.
    pub due_ns: u64,
    /// When it was last sent.
    pub sent_ns: u64,
    /// Whether the history check has given up waiting for its answer.
    pub is_given_up: bool,
    /// Whether it may stay without an answer.
    pub is_optional: bool,
    /// Whether the answers to its attempts may differ.
    may_differ: bool,
    /// Whether every attempt must equal the first, because the workload has not made it.
    is_verbatim: bool,
    attempt: u64,
    redirects: u32,
    /// Number of timeouts.
    retries: u32,
    target: u32,
    shard: Option<u32>,
    /// The link on which it was last sent.
    destination: u32,
    /// The position after that attempt on the link.
    position: u64,
    key: Option<u64>,
    tag: Option<Tag>,
}

impl<Q> Waiting<Q> {
    /// Returns what the timeout of this request depends on.
    #[inline]
    pub(super) fn last_attempt(&self) -> Attempt {
        Attempt { destination: self.destination as usize, sent_ns: self.sent_ns, retries: self.retries }
    }
}

/// The effect of a reply.
#[derive(Clone, Debug)]
pub enum Outcome<Q> {
    /// It answers this request, the first to do so.
    Answered(Waiting<Q>),
    /// It repeats an answer, on an output where repetitions count.
    Duplicated,
    /// It repeats an answer as it may: the request was retried, or repetitions do not count.
    Repeated,
    /// It answers no request.
    Wrong,
    /// The request in this slot was redirected to another member.
    Redirected(usize),
    /// It is an output that answers no request.
    Notice,
    /// A redirect that is too late, or that is not followed; a reply to what may have been forgotten.
    Stale,
}

/// The requests of one client.
pub struct Requests<W: Workload> {
    seed: u64,
    narrow: u64,
    prefers_extremes: bool,
    /// The number of the first request of all clients.
    first: u64,
    /// The numbers of this client's requests from the first unanswered one on, each with its slot unless it is over.
    numbers: VecDeque<(u64, Option<u32>)>,
    /// The latest target of any request.
    target: u32,
    /// The target of each shard that has had an answer, a redirect or a timeout.
    shard_targets: FxHashMap<u32, u32>,
    /// For each member, the time at which the latest request to a shard that it has answered was sent.
    answered_sent_ns: FxHashMap<u32, u64>,
    failover: Failover,
    slots: Vec<Option<Waiting<W::Request>>>,
    free: Vec<usize>,
    /// The slot of the request that was added last.
    newest: usize,
    by_key: FxHashMap<u64, usize>,
    /// Slots that are not in `by_key`, oldest first.
    others: Vec<usize>,
    answered: RecentAnswers<W::Request>,
    /// The last request that expects no answer.
    one_way: Option<W::Request>,
    /// Slots of requests that may stay without an answer, oldest first.
    optional: VecDeque<usize>,
    /// Those of them that had to make room, with the time of their first sending.
    forgotten: Vec<(u64, W::Request)>,
    /// Whether it has dropped a request that may still be answered, so that a reply that matches nothing may be right.
    has_forgotten: bool,
    /// One above the number of the latest request.
    end: u64,
    /// Whether an attempt has ended with neither an answer nor a redirect.
    has_lost_attempts: bool,
}

impl<W: Workload> Requests<W> {
    /// The requests of a client, for workload numbers drawn with `seed`.
    pub fn new(seed: u64) -> Self {
        Self {
            seed,
            narrow: u64::MAX,
            prefers_extremes: false,
            first: 0,
            numbers: VecDeque::new(),
            target: 0,
            shard_targets: FxHashMap::default(),
            answered_sent_ns: FxHashMap::default(),
            failover: Failover::default(),
            slots: Vec::new(),
            free: Vec::new(),
            newest: 0,
            by_key: FxHashMap::default(),
            others: Vec::new(),
            answered: RecentAnswers::default(),
            one_way: None,
            optional: VecDeque::new(),
            forgotten: Vec::new(),
            has_forgotten: false,
            end: 0,
            has_lost_attempts: false,
        }
    }

    /// The same, with numbers drawn below `narrow`: see [`Rng::within`].
    pub fn within(self, narrow: u64) -> Self {
        Self { narrow, ..self }
    }

    /// Makes the workload draw the ends of its ranges often: see [`Rng::with_extremes`].
    pub fn with_extremes(self, prefers_extremes: bool) -> Self {
        Self { prefers_extremes, ..self }
    }

    /// The same for requests that are numbered from `first` on. The numbers drawn do not depend on it.
    pub fn numbered_from(self, first: u64) -> Self {
        Self { first, ..self }
    }

    /// Number of outstanding requests, without those that may stay so.
    pub fn waiting(&self) -> usize {
        self.slots.len() - self.free.len() - self.optional.len()
    }

    /// All outstanding requests, also those that may stay so.
    pub fn all_waiting(&self) -> impl Iterator<Item = &Waiting<W::Request>> {
        self.slots.iter().flatten()
    }

    /// Finds request `i` if it is outstanding and must be answered.
    pub fn awaited(&self, i: u64) -> Option<&W::Request> {
        self.request(self.awaited_slot(i)?)
    }

    /// The first attempt at request `i`, whose number is new to all clients.
    pub fn first_attempt(&self, i: u64) -> Call {
        Call { i, acked: self.first_unanswered().unwrap_or(i), attempt: 0, target: self.target }
    }

    /// Returns the number below which all requests are over.
    pub(super) fn acked(&self) -> u64 {
        self.first_unanswered().unwrap_or(self.end)
    }

    /// Returns a number above that of every request.
    pub(super) fn end(&self) -> u64 {
        self.end
    }

    /// Checks whether an attempt at some request may still be in flight.
    pub(super) fn may_have_copies(&self) -> bool {
        self.has_lost_attempts || self.has_forgotten || self.free.len() < self.slots.len()
    }

    /// Copies request `i` with another `acked`, for the member that has answered last in its shard.
    pub(super) fn copy(&self, workload: &W, request: &W::Request, i: u64, acked: u64) -> W::Request {
        let call = Call { i, acked, attempt: 0, target: self.target_of(workload.shard(request)) };
        workload.again(request, &call, &mut self.rng(i))
    }

    /// Adds request `i`, which was created elsewhere; returns its slot. None: too many are outstanding.
    #[inline]
    pub fn adopt(
        &mut self,
        workload: &W,
        request: W::Request,
        i: u64,
        invoked: u64,
        due_ns: u64,
        now_ns: u64,
    ) -> Option<usize> {
        if self.waiting() == OUTSTANDING_MAX {
            return None;
        }
        self.end = i + 1;
        let (key, shard) = (workload.key(&request), workload.shard(&request));
        let target = self.target_of(shard);
        let slot = self.free.pop().unwrap_or(self.slots.len());
        if slot == self.slots.len() {
            self.slots.push(None);
        }
        self.numbers.push_back((i, Some(slot as u32)));
        match key {
            Some(key) if !self.by_key.contains_key(&key) => drop(self.by_key.insert(key, slot)),
            Some(_) | None => self.others.push(slot),
        }
        self.slots[slot] = Some(Waiting {
            request,
            i,
            invoked,
            due_ns,
            sent_ns: now_ns,
            is_given_up: false,
            is_optional: false,
            may_differ: false,
            is_verbatim: false,
            attempt: 0,
            redirects: 0,
            retries: 0,
            target,
            shard,
            destination: 0,
            position: 0,
            key,
            tag: None,
        });
        self.newest = slot;
        Some(slot)
    }

    /// Sets the tag that further attempts at the request in `slot` carry.
    pub(super) fn set_tag(&mut self, slot: usize, tag: Option<Tag>) {
        if let Some(waiting) = &mut self.slots[slot] {
            waiting.tag = tag;
        }
    }

    /// Records the link on which the request in `slot` has been sent, and its position there.
    #[inline]
    pub(super) fn set_destination(&mut self, slot: usize, link: usize, position: u64) {
        if let Some(waiting) = &mut self.slots[slot] {
            waiting.destination = link as u32;
            waiting.position = position;
        }
    }

    /// Records the link on which the new request `i` has been sent, if that request is outstanding.
    #[inline]
    pub(super) fn set_first_destination(&mut self, i: u64, link: usize, position: u64) {
        if self.number(self.newest) == Some(i) {
            self.set_destination(self.newest, link, position);
        }
    }

    /// The request in `slot`.
    pub fn request(&self, slot: usize) -> Option<&W::Request> {
        self.slots.get(slot)?.as_ref().map(|waiting| &waiting.request)
    }

    /// Returns the number of the request in `slot`.
    pub(super) fn number(&self, slot: usize) -> Option<u64> {
        self.slots.get(slot)?.as_ref().map(|waiting| waiting.i)
    }

    /// Returns when the request in `slot` was first due.
    pub(super) fn due_ns(&self, slot: usize) -> Option<u64> {
        self.slots.get(slot)?.as_ref().map(|waiting| waiting.due_ns)
    }

    /// Handles a reply; `payload` is its encoding.
    #[inline(always)]
    pub fn reply(&mut self, workload: &W, reply: &W::Reply, payload: &[u8], now_ns: u64) -> Outcome<W::Request> {
        match workload.meaning(reply) {
            Meaning::Notice => Outcome::Notice,
            Meaning::Redirect { i, member } => self.redirect(workload, i, member, now_ns),
            Meaning::Answer(key) => match self.find(workload, key, reply) {
                Some(slot) => self.answer(slot, payload),
                None => self.again(workload, key, reply, payload),
            },
        }
    }

    /// Gives up requests that were invoked before `invoked`; returns those that had not been given up.
    pub fn give_up(&mut self, invoked: u64) -> Vec<(u64, W::Request)> {
        let mut given_up = std::mem::take(&mut self.forgotten);
        for waiting in self.slots.iter_mut().flatten() {
            if waiting.invoked < invoked && !waiting.is_given_up {
                waiting.is_given_up = true;
                given_up.push((waiting.invoked, waiting.request.clone()));
            }
        }
        given_up
    }

    /// Returns the random numbers of request `i`, which are equal for all attempts.
    fn rng(&self, i: u64) -> Rng {
        Rng::new(self.seed, 0, i - self.first).within(self.narrow).with_extremes(self.prefers_extremes)
    }

    fn first_unanswered(&self) -> Option<u64> {
        self.numbers.front().map(|(i, _)| *i)
    }

    /// Returns the index of request `i` in `numbers`.
    #[inline(always)]
    fn index_of(&self, i: u64) -> Option<usize> {
        // The numbers are consecutive, unless several clients share a counter.
        let offset = i.wrapping_sub(self.first_unanswered()?) as usize;
        let direct = self.numbers.get(offset).filter(|(number, _)| *number == i).map(|_| offset);
        direct.or_else(|| self.numbers.binary_search_by_key(&i, |(number, _)| *number).ok())
    }

    /// Returns the slot of request `i`, if it is outstanding and must be answered.
    fn awaited_slot(&self, i: u64) -> Option<usize> {
        self.numbers[self.index_of(i)?].1.map(|slot| slot as usize)
    }

    /// Returns the slot of request `i`, if it is outstanding.
    fn slot_of(&self, i: u64) -> Option<usize> {
        self.awaited_slot(i).or_else(|| self.optional.iter().copied().find(|slot| self.number(*slot) == Some(i)))
    }

    fn find(&self, workload: &W, key: Option<u64>, reply: &W::Reply) -> Option<usize> {
        let matches = |slot: &usize| self.request(*slot).is_some_and(|request| workload.answers(request, reply));
        let keyed = key.and_then(|key| self.by_key.get(&key).copied());
        keyed.filter(matches).or_else(|| self.others.iter().copied().find(matches))
    }

    /// Empties a slot.
    #[inline(always)]
    fn release(&mut self, slot: usize) -> Option<Waiting<W::Request>> {
        let waiting = self.slots[slot].take()?;
        self.free.push(slot);
        match waiting.key.filter(|key| self.by_key.get(key) == Some(&slot)) {
            Some(key) => drop(self.by_key.remove(&key)),
            None => self.others.retain(|other| *other != slot),
        }
        if waiting.is_optional {
            self.optional.retain(|other| *other != slot);
        }
        Some(waiting)
    }

    #[inline(always)]
    fn answer(&mut self, slot: usize, payload: &[u8]) -> Outcome<W::Request> {
        let Some(waiting) = self.release(slot) else { return Outcome::Stale };
        let retried = waiting.attempt > 0;
        self.is_over(&waiting, waiting.attempt, (retried && !waiting.may_differ).then(|| hash(payload)));
        if !self.failover.is_away(waiting.target) {
            self.set_target(waiting.shard, waiting.target);
        }
        if waiting.shard.is_some() {
            self.record_answer(waiting.target, waiting.sent_ns);
        }
        Outcome::Answered(waiting)
    }

    /// Waits no longer for request `i`. If an answer comes, it counts as a repetition.
    pub fn forget(&mut self, i: u64) {
        if let Some(waiting) = self.slot_of(i).and_then(|slot| self.release(slot)) {
            self.has_lost_attempts = true;
            self.is_over(&waiting, waiting.attempt + 1, None);
        }
    }

    /// Accepts different answers to the attempts at request `i`, which is a read.
    pub fn allow_other_answers(&mut self, i: u64) {
        if let Some(waiting) = self.slot_of(i).and_then(|slot| self.slots[slot].as_mut()) {
            waiting.may_differ = true;
        } else if let Some(answered) = self.answered.by_number(i) {
            answered.reply = None;
        } else {
            self.has_forgotten = true;
        }
    }

    /// Remembers a request that is no longer outstanding.
    #[inline(always)]
    fn is_over(&mut self, waiting: &Waiting<W::Request>, copies: u64, reply: Option<u64>) {
        if let Some(index) = self.index_of(waiting.i) {
            self.numbers[index].1 = None;
        }
        while self.numbers.front().is_some_and(|(_, slot)| slot.is_none()) {
            self.numbers.pop_front();
        }
        let request = waiting.key.is_none().then(|| waiting.request.clone());
        self.has_forgotten |= self.answered.add(Answered { i: waiting.i, key: waiting.key, request, copies, reply });
    }

    /// Handles a reply to no outstanding request: a repetition, or a wrong reply.
    fn again(&mut self, workload: &W, key: Option<u64>, reply: &W::Reply, payload: &[u8]) -> Outcome<W::Request> {
        let counts = workload.view(reply).counts();
        match self.answered.find(key, |request| workload.answers(request, reply)) {
            None if self.has_forgotten => Outcome::Stale,
            None => Outcome::Wrong,
            // Where repetitions count, all attempts at a request have one effect, and so one answer. Elsewhere the first
            // answer counts, and later attempts may have others.
            Some(answered) if counts && answered.reply.is_some_and(|reply| reply != hash(payload)) => Outcome::Wrong,
            Some(answered) if answered.copies > 0 || !counts => Outcome::Repeated,
            Some(_) => Outcome::Duplicated,
        }
    }

    fn redirect(&mut self, workload: &W, i: u64, member: u32, now_ns: u64) -> Outcome<W::Request> {
        let Some(slot) = self.slot_of(i) else { return Outcome::Stale };
        let Some(waiting) = &mut self.slots[slot] else { return Outcome::Stale };
        let is_usable = member < workload.targets() && !self.failover.is_away(member);
        if waiting.target == member || waiting.redirects == REDIRECTS_MAX || !is_usable || waiting.is_verbatim {
            return Outcome::Stale;
        }
        waiting.redirects += 1;
        let shard = waiting.shard;
        self.set_target(shard, member);
        self.repeat(workload, slot, now_ns);
        Outcome::Redirected(slot)
    }

    fn repeat(&mut self, workload: &W, slot: usize, now_ns: u64) {
        let Some(&Waiting { i, shard, .. }) = self.slots[slot].as_ref() else { return };
        let (target, first, mut rng) = (self.target_of(shard), self.first_unanswered(), self.rng(i));
        let Some(waiting) = &mut self.slots[slot] else { return };
        waiting.attempt += 1;
        waiting.target = target;
        waiting.sent_ns = now_ns;
        if waiting.is_verbatim {
            return;
        }
        let acked = first.unwrap_or(waiting.i);
        let call = Call { i: waiting.i, acked, attempt: waiting.attempt, target };
        waiting.request = workload.again(&waiting.request, &waiting.tag.map_or(call, |tag| call.tagged(tag)), &mut rng);
    }
}

fn hash(payload: &[u8]) -> u64 {
    let mut hasher = FxHasher::default();
    hasher.write(payload);
    hasher.finish()
}

#[cfg(test)]
mod tests;
