//! The pending timers, messages and effects of a shard. They are replicated state, so they survive whatever the states of keys do.
//!
//! Messages between two shards form a channel. The sender numbers them and retains each until it is acknowledged, and the receiver
//! applies only the number that it expects. So each message is applied once and in order, however often a batch is delivered.

mod old_data;
pub(super) mod repair;

use super::call::{MethodCall, Parts};
use super::command::{Chore, Poll};
use super::timers::Timers;
use super::waiting::{Position, Waiting};
use super::{Phase, Services, compatibility};
use serde::{Deserialize, Deserializer, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Duration;

/// The timers or messages in one chore, at most.
pub(super) const BATCH_MAX: usize = 64;
/// The size at which a batch of messages takes no further one.
const BATCH_BYTES: usize = 256 << 10;
/// The size at which a report to a scheduler takes no further batch or effect. The rest follows after the next poll.
const REPORT_BYTES: usize = 8 << 20;
/// The time after which an attempt at an effect is cancelled.
pub(super) const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(30);
/// The time after which an attempt whose end was never reported counts as failed.
const LEASE_MS: u64 = ATTEMPT_TIMEOUT.as_millis() as u64 + 5_000;
/// The delay after the first failed attempt. It doubles up to the maximum.
const BACKOFF_MS: u64 = 100;
const BACKOFF_MS_MAX: u64 = 60_000;
/// The characters of the error of a failed call, at most.
const ERROR_CHARS_MAX: usize = 1_000;

/// A call that a method has made.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Message {
    pub(super) call: MethodCall,
    /// The call that receives the result, which is its missing last argument.
    pub(super) then: Option<MethodCall>,
    pub(super) traceparent: Option<String>,
}

impl Message {
    /// The placeholder for a message that a migration has dropped. The messages behind it must keep their numbers.
    const DROPPED: Message = Message { call: MethodCall::EMPTY, then: None, traceparent: None };

    pub(super) fn is_dropped(&self) -> bool {
        self.call.size() == 0
    }

    fn size(&self) -> usize {
        self.call.size() + self.then.as_ref().map_or(0, MethodCall::size)
    }

    /// Returns the message that passes `result` to the sender, if that wants it.
    pub(super) fn reply(self, result: &[u8]) -> Option<Message> {
        Some(Message { call: self.then?.completed(result), then: None, traceparent: self.traceparent })
    }
}

/// The way in which a [`Message`] is carried out.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Delivery {
    Timer {
        due_ms: u64,
    },
    Message,
    Effect {
        id: String,
    },
    /// It is not carried out, but names the key whose timers are cancelled.
    CancelTimers,
}

/// A queue of work in a shard. A scheduler has one chore in flight for each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) enum Lane {
    Timers,
    Effects,
    MessagesTo(u8),
}

/// A chore that is due. `mark` changes whenever its lane makes progress.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Due {
    pub(super) lane: Lane,
    pub(super) mark: u64,
    pub(super) chore: Chore,
}

/// An effect, with the number of attempts that have started.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    /// The number of the effect in its shard.
    pub(super) effect: u64,
    pub(super) id: String,
    pub(super) attempt: u32,
    pub(super) message: Message,
    /// The error of the last attempt that has failed.
    pub(super) error: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Lease {
    run: Run,
    scheduler: u64,
    until_ms: u64,
}

impl Lease {
    /// Only the leader's chores reach the log. So a lease of another scheduler is that of an earlier leader, which may be dead.
    fn has_ended(&self, scheduler: u64, now_ms: u64) -> bool {
        self.scheduler != scheduler || self.until_ms <= now_ms
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Channel {
    /// The number of the first message in the queue.
    first: u64,
    queue: VecDeque<Message>,
}

/// A timer or message whose method has failed.
#[derive(Serialize, Deserialize)]
struct Failed {
    message: Message,
    at_ms: u64,
    why: String,
}

/// The pending work of a shard.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Agenda {
    /// The number of the last timer, effect or failed call.
    next: u64,
    timers: Timers,
    /// By receiving shard.
    outgoing: BTreeMap<u8, Channel>,
    /// By sending shard: the number of the next message.
    incoming: BTreeMap<u8, u64>,
    waiting: Waiting,
    running: BTreeMap<u64, Lease>,
    /// The number of attempts at all effects so far.
    started: u64,
    /// The numbers of the timers that carry a result or a retry, which no method can cancel. See [`Agenda::mark_immediate`].
    immediate: Option<BTreeSet<u64>>,
    #[serde(default)]
    failed: BTreeMap<u64, Failed>,
    /// The incoming messages that an operator has cancelled, by sending shard and number.
    #[serde(default)]
    cancelled: BTreeSet<(u8, u64)>,
}

impl Agenda {
    /// Adds a call. Returns the time at which a scheduler should poll, unless earlier work will make it do so.
    pub fn add(&mut self, delivery: Delivery, message: Message, now_ms: u64) -> Option<u64> {
        self.next += 1;
        match delivery {
            Delivery::Timer { due_ms } => {
                self.timers.insert((due_ms, self.next), message);
                (self.timers.first() == Some(&(due_ms, self.next))).then_some(due_ms)
            }
            Delivery::Message => {
                let queue = &mut self.outgoing.entry(message.call.shard()).or_default().queue;
                queue.push_back(message);
                (queue.len() == 1).then_some(0)
            }
            Delivery::Effect { id } => {
                self.waiting
                    .insert((now_ms, self.next), Run { effect: self.next, id, attempt: 0, message, error: None });
                Some(0)
            }
            Delivery::CancelTimers => {
                for position in self.timers.of_key(&message.call) {
                    if self.immediate.as_ref().is_none_or(|immediate| !immediate.contains(&position.1)) {
                        self.timers.remove(position);
                    }
                }
                None
            }
        }
    }

    /// Adds a call of this shard as a timer that is due at once.
    fn add_immediate(&mut self, message: Message, now_ms: u64) {
        self.add(Delivery::Timer { due_ms: now_ms }, message, now_ms);
        self.immediate.get_or_insert_default().insert(self.next);
    }

    /// Retains a call for the operator.
    pub fn add_failed(&mut self, message: Message, why: &str, at_ms: u64) {
        self.next += 1;
        self.failed.insert(self.next, Failed { message, at_ms, why: shortened(why) });
    }

    /// Returns whether a reader of the first format would lose nothing.
    pub fn fits_first_format(&self) -> bool {
        self.failed.is_empty() && self.cancelled.is_empty()
    }

    /// Returns the chores that are due and not in flight. `shard` is the number of this shard.
    pub fn due(&self, shard: u8, poll: &Poll, now_ms: u64) -> Vec<Due> {
        let is_idle = |lane, mark| !poll.in_flight.contains(&(lane, mark));
        let mut due = Vec::new();
        if let Some(&(_, mark)) = self.timers.first().filter(|(due_ms, _)| *due_ms <= now_ms)
            && is_idle(Lane::Timers, mark)
        {
            due.push(Due { lane: Lane::Timers, mark, chore: Chore::RunTimers });
        }
        let Poll { scheduler, .. } = *poll;
        let has_ended = |lease: &Lease| lease.has_ended(scheduler, now_ms);
        if (self.startable(now_ms).is_some() || self.running.values().any(has_ended))
            && is_idle(Lane::Effects, self.started)
        {
            due.push(Due { lane: Lane::Effects, mark: self.started, chore: Chore::StartEffects { scheduler } });
        }
        let mut room = Room(REPORT_BYTES);
        for (&to, &Channel { first, ref queue }) in &self.outgoing {
            if !queue.is_empty() && is_idle(Lane::MessagesTo(to), first) && !room.is_full() {
                let messages = batch(queue);
                room.take(messages.iter().map(Message::size).sum());
                let chore = Chore::Deliver { from: shard, first, messages };
                due.push(Due { lane: Lane::MessagesTo(to), mark: first, chore });
            }
        }
        due
    }

    /// Returns the next time after `now_ms` at which a lane that is not due becomes so.
    pub fn wake_ms(&self, now_ms: u64) -> Option<u64> {
        let firsts = [self.timers.first(), self.waiting.first_after(now_ms)];
        firsts.into_iter().flatten().map(|(due_ms, _)| *due_ms).filter(|due_ms| *due_ms > now_ms).min()
    }

    /// Returns the timers that are due later than `now_ms`, with their times.
    pub fn timers_after(&self, now_ms: u64) -> impl Iterator<Item = (u64, Parts<'_>)> {
        self.timers.all().range((now_ms, u64::MAX)..).map(|((due_ms, _), timer)| (*due_ms, timer.call.parts()))
    }

    /// Returns the timers that [`Chore::RunTimers`] would run at `now_ms` with their times, unless one of them cancels or adds others.
    pub fn due_timers(&self, now_ms: u64) -> impl Iterator<Item = (u64, &Message)> {
        self.timers.all().range(..=(now_ms, u64::MAX)).take(BATCH_MAX).map(|((due_ms, _), timer)| (*due_ms, timer))
    }

    /// Returns the `messages` of a [`Chore::Deliver`] that [`Agenda::receive`] would accept.
    pub fn accepted<'m>(&self, from: u8, first: u64, messages: &'m [Message]) -> Vec<&'m Message> {
        let expected = self.incoming.get(&from).copied().unwrap_or_default();
        let is_accepted =
            |number: u64| first <= expected && expected <= number && !self.cancelled.contains(&(from, number));
        (first..).zip(messages).filter(|(number, _)| is_accepted(*number)).map(|(_, message)| message).collect()
    }

    /// Returns the call that [`Agenda::finish_effect`] would add for a `result`.
    pub fn continuation(&self, effect: u64, result: &[u8]) -> Option<Message> {
        self.running.get(&effect)?.run.message.clone().reply(result)
    }

    /// Removes the first timer if it is due.
    pub fn pop_timer(&mut self, now_ms: u64) -> Option<Message> {
        self.remove_timer(*self.timers.first().filter(|(due_ms, _)| *due_ms <= now_ms)?)
    }

    fn remove_timer(&mut self, position: Position) -> Option<Message> {
        if let Some(immediate) = &mut self.immediate {
            immediate.remove(&position.1);
        }
        self.timers.remove(position)
    }

    /// Takes the number of a message from a shard. Returns whether to apply it: it is the next one, and is not cancelled.
    pub fn receive(&mut self, from: u8, number: u64) -> bool {
        let expected = self.expected(from);
        let is_next = number == *expected;
        *expected += u64::from(is_next);
        is_next && !self.cancelled.remove(&(from, number))
    }

    /// Returns the number of the next message from a shard.
    pub fn expected(&mut self, from: u8) -> &mut u64 {
        self.incoming.entry(from).or_default()
    }

    pub fn acknowledge(&mut self, to: u8, next: u64) {
        let Some(channel) = self.outgoing.get_mut(&to) else { return };
        while channel.first < next && channel.queue.pop_front().is_some() {
            channel.first += 1;
        }
        if channel.queue.is_empty() {
            channel.queue = VecDeque::new();
        }
    }

    fn startable(&self, now_ms: u64) -> Option<Position> {
        self.waiting.next(self.running.values().map(|lease| &lease.run), now_ms)
    }

    /// Leases the due effects to a scheduler, and returns the attempts that it must run.
    pub fn start_effects(&mut self, scheduler: u64, now_ms: u64) -> Vec<Run> {
        while let Some(run) = self.startable(now_ms).and_then(|position| self.waiting.remove(position)) {
            self.running.insert(run.effect, Lease { run, scheduler, until_ms: 0 });
        }
        let (mut runs, mut room) = (Vec::new(), Room(REPORT_BYTES));
        let ended = self.running.values_mut().filter(|lease| lease.has_ended(scheduler, now_ms));
        for lease in ended.take_while(|lease| room.take(lease.run.message.size())) {
            (lease.scheduler, lease.until_ms) = (scheduler, now_ms + LEASE_MS);
            lease.run.attempt = lease.run.attempt.saturating_add(1);
            runs.push(lease.run.clone());
        }
        self.started += runs.len() as u64;
        runs
    }

    /// Ends an attempt that has failed, and retains its error for the operator.
    pub fn fail_effect(&mut self, effect: u64, attempt: u32, why: String, now_ms: u64) {
        if let Some(lease) = self.running.get_mut(&effect) {
            lease.run.error = Some(why);
        }
        self.finish_effect(effect, attempt, None, now_ms);
    }

    /// Ends an attempt. The first success of any attempt counts, and is passed on by a timer that is due at once.
    pub fn finish_effect(&mut self, effect: u64, attempt: u32, result: Option<&[u8]>, now_ms: u64) {
        let counts = self.running.get(&effect).is_some_and(|lease| result.is_some() || lease.run.attempt == attempt);
        let Some(Lease { run, .. }) = counts.then(|| self.running.remove(&effect)).flatten() else { return };
        match result {
            Some(result) => {
                if let Some(reply) = run.message.reply(result) {
                    self.add_immediate(reply, now_ms);
                }
            }
            None => {
                let delay_ms = (BACKOFF_MS << attempt.saturating_sub(1).min(20)).min(BACKOFF_MS_MAX);
                self.waiting.insert((now_ms + delay_ms, effect), run);
            }
        }
    }

    /// Subtracts `by_ms` from all times, so that the work keeps its remaining delay when the clock is set back.
    pub fn rewind(&mut self, by_ms: u64) {
        let timers = std::mem::take(self.timers.all_mut()).into_iter();
        *self.timers.all_mut() =
            timers.map(|((due_ms, number), timer)| ((due_ms.saturating_sub(by_ms), number), timer)).collect();
        self.waiting.rewind(by_ms);
        self.running.values_mut().for_each(|lease| lease.until_ms = lease.until_ms.saturating_sub(by_ms));
    }

    /// Deserializes an agenda. A migration checks each call against the new version, and removes those that the user has dropped.
    pub fn deserialize_checked<'de, D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let mut agenda = Self::deserialize(from)?;
        if Services::phase() == Phase::Migration {
            let retains =
                |message: &mut Message, is_effect| compatibility::retains(Services::current(), message, is_effect);
            agenda.failed.retain(|_, failed| retains(&mut failed.message, false));
            agenda.timers.all_mut().retain(|_, timer| retains(timer, false));
            agenda.waiting.retain(|run| retains(&mut run.message, true));
            agenda.running.retain(|_, lease| retains(&mut lease.run.message, true));
            for message in agenda.outgoing.values_mut().flat_map(|channel| &mut channel.queue) {
                if !message.is_dropped() && !retains(message, false) {
                    *message = Message::DROPPED;
                }
            }
        }
        Ok(agenda)
    }
}

/// Returns the part of an error that is stored.
pub(super) fn shortened(why: &str) -> String {
    why.chars().take(ERROR_CHARS_MAX).collect()
}

fn batch(queue: &VecDeque<Message>) -> Vec<Message> {
    let mut room = Room(BATCH_BYTES);
    queue.iter().take(BATCH_MAX).take_while(|message| room.take(message.size())).cloned().collect()
}

/// The free bytes in a batch. Its last item may exceed them, so that an item of any size makes progress.
struct Room(usize);

impl Room {
    fn is_full(&self) -> bool {
        self.0 == 0
    }

    /// Adds an item. Returns false if the batch was full already.
    fn take(&mut self, bytes: usize) -> bool {
        let had_room = !self.is_full();
        self.0 = self.0.saturating_sub(bytes);
        had_room
    }
}
