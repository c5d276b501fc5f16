//! The state that all parts of a process's network share.

use super::readiness::Readiness;
use super::{SendQueue, Storage, Target};
use crate::counters::Counters;
use crate::limits::{MESSAGE_BYTES, REFUSAL_LINES_PER_ROUND_MAX};
use crate::log::{Level, Logger};
use crate::turn_log::TurnLog;
use crate::wire::WireError;
use crate::{Channel, ExitReason, Flush, Instance, Place, Plan};
use std::rc::Rc;
use tokio::sync::Notify;

/// The identity of a process, its storage and monitoring, and the work that is due after the current turn.
#[derive(Debug)]
pub(crate) struct Context {
    pub plan: &'static Plan,
    pub me: Place,
    pub incarnation: u64,
    /// Whether the process belongs to a `#[rejoin]` member.
    pub(super) rejoins: bool,
    pub storage: Storage,
    /// The size limit of requests and replies. `None` while turns of an earlier release are replayed: these logs record no limit,
    /// and their turns dropped clients and peers with long queues.
    pub message_limit: Option<usize>,
    pub flush: Flush,
    pub counters: Counters,
    pub log: Logger,
    pub readiness: Readiness,
    /// Targets with unwritten messages at the end of the turn.
    pub(super) dirty: Vec<Target>,
    pub(super) again: bool,
    /// Whether the process refuses client inputs.
    pub stopping: bool,
    /// Whether the process reads only from its own fault domain, so that this drains.
    pub is_isolated: bool,
    /// The reason why the process has to end.
    pub ended: Option<ExitReason>,
    pub end: Rc<Notify>,
    /// Notified when clients and timers need not wait any more.
    pub capacity_available: Rc<Notify>,
}

impl Context {
    pub(super) fn new(plan: &'static Plan, me: Place, incarnation: u64, flush: Flush) -> Context {
        Context {
            plan,
            me,
            incarnation,
            rejoins: false,
            storage: Storage::None,
            message_limit: Some(MESSAGE_BYTES),
            flush,
            counters: Counters::new(plan.channels.len()),
            log: Logger::new(plan.name(me), REFUSAL_LINES_PER_ROUND_MAX),
            readiness: Readiness::default(),
            dirty: Vec::new(),
            again: false,
            stopping: false,
            is_isolated: false,
            ended: None,
            end: Rc::default(),
            capacity_available: Rc::default(),
        }
    }

    /// Schedules the `queue` of `target` to be written after the turn.
    #[inline]
    pub(super) fn mark(&mut self, queue: &mut SendQueue, target: Target) {
        if !queue.dirty {
            queue.dirty = true;
            self.dirty.push(target);
        }
    }

    /// Requests a turn for an event that has no log entry of its own.
    pub fn ask_for_turn(&mut self) {
        match self.storage.durable_mut() {
            Some(log) => log.ask_for_turn(),
            None => self.again = true,
        }
    }

    /// Returns whether nothing may be written any more, because the last turns of a durable process are not on disk.
    #[inline]
    pub(super) fn is_muted(&self) -> bool {
        self.storage.is_durable() && self.ended.is_some()
    }

    #[inline]
    pub fn count_out(&mut self, channel: u16, bytes: usize, count: u64) {
        if let Some(traffic) = self.counters.channels.get_mut(channel as usize) {
            traffic.messages_out += count;
            traffic.bytes_out += bytes as u64;
        }
    }

    /// Whether another turn was requested.
    pub fn wants_again(&self) -> bool {
        self.again
    }

    /// Whether another turn was requested; clears the request.
    pub fn take_again(&mut self) -> bool {
        std::mem::take(&mut self.again)
    }

    #[cold]
    pub fn unsendable(&mut self, channel: u16, error: &WireError) {
        let name = self.plan.channels.get(channel as usize).map_or("?", |channel| channel.name);
        self.fail(format!("an element of `{name}` cannot be sent: {error}"));
    }

    /// Drops an element for an instance that does not exist.
    #[cold]
    pub fn drop_misaddressed(&mut self, to: Instance) {
        self.counters.dropped += 1;
        if self.storage.log().is_none_or(TurnLog::is_live) {
            self.log.missing_member(self.plan, to);
        }
    }

    /// Ends the process with an error.
    #[cold]
    pub fn fail(&mut self, why: String) {
        self.finish(ExitReason::Failed(why));
    }

    /// Ends the process; only the first reason is kept.
    pub fn finish(&mut self, ended: ExitReason) {
        if self.ended.is_none() {
            let level = if ended == ExitReason::Stopped { Level::Info } else { Level::Warn };
            self.log.line(level, "ending", &[("why", &ended)]);
            self.ended = Some(ended);
            self.end.notify_one();
        }
    }

    /// Returns the size limit of requests and replies.
    #[inline]
    pub fn message_bytes(&self) -> usize {
        self.message_limit.unwrap_or(MESSAGE_BYTES)
    }

    #[cold]
    pub fn log_too_long(&mut self, channel: u16, bytes: usize) {
        if self.storage.durable().is_none_or(TurnLog::is_live) {
            let output = self.plan.channels.get(channel as usize).map_or("?", |channel| channel.name);
            let limit = self.message_bytes();
            self.log.refusal("reply_too_long", &[("output", &output), ("bytes", &bytes), ("limit", &limit)]);
        }
    }

    /// Checks that no message waits for the next block of the log, and that no further turn was requested.
    pub fn is_silent(&self) -> bool {
        self.dirty.is_empty() && !self.again
    }

    /// Looks whether a snapshot is there that was asked for.
    pub fn check_settling(&mut self) {
        if let Some(log) = self.storage.durable_mut() {
            log.check_settling(&self.log);
        }
    }

    /// Runs a maintenance round for the timeouts.
    pub fn check_readiness(&mut self) {
        let writing = self.storage.log().and_then(TurnLog::shared).and_then(|log| {
            let tail = log.lock();
            tail.file.is_none().then_some(tail.written)
        });
        self.readiness.end_round(writing);
    }

    pub fn is_root(&self) -> bool {
        self.plan.root_of(self.me) == self.me
    }

    /// Checks whether clients connect to a process.
    pub fn has_clients(&self, place: Place) -> bool {
        let process = |role: u16| self.plan.roles[role as usize].process;
        let connects = |channel: &Channel| {
            let ends = [process(channel.from), process(channel.to)];
            ends.contains(&None) && ends.contains(&Some(place.process))
        };
        self.plan.channels.iter().any(connects)
    }
}
