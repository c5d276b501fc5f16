//! The network of a durable process: it notes what comes in, and sends only what is on disk.

use super::{Connection, Lazy, Net, Storage};
use crate::counters::Counters;
use crate::turn_log::{Entry, Tail, TurnLog, unwritten};
use crate::wire::hello::Refusal;
use crate::{ClientId, Flush, profile, rejoin};
use std::rc::Rc;

impl Net {
    /// Makes this the network of a durable or lazy process that replays its log.
    pub(crate) fn make_durable(&mut self) {
        if self.members.storage() == Some(rejoin::Storage::Lazy) {
            self.cx.storage = Storage::Lazy(Box::new(Lazy::new(self.cx.plan, self.members.layout())));
            return self.peers.mute(true);
        }
        self.detour.find_roots(&self.cx, &mut self.peers);
        self.cx.storage = Storage::Durable(Box::default());
        self.cx.message_limit = None;
        // Messages leave at the end of a turn.
        self.cx.flush = Flush::Turn;
        self.peers.iter_mut().for_each(|peer| peer.set_drops_lossy(true));
    }

    /// The state is there: from now on turns are logged.
    pub(crate) fn go_on(&mut self, log: TurnLog, message_bytes: usize) {
        let Storage::Durable(durable) = &mut self.cx.storage else { unreachable!("the process has replayed its log") };
        durable.log = log;
        // Replies depend on the limit, so a replay must know it.
        if self.cx.message_limit.replace(message_bytes) != Some(message_bytes) {
            self.cx.storage.note(Entry::Limit { message_bytes: message_bytes as u32 }, false);
        }
        // What is computed again was counted before, except by a program that is there to count it.
        if profile::counted().next().is_none() {
            self.cx.counters = Counters::new(self.cx.plan.channels.len());
        }

        // Others may have received all of it.
        self.peers.iter_mut().for_each(|peer| peer.queue.outbox.pretend_written());
        self.clients.end_replay();
    }

    /// Looks which turns are on disk by now: what they have said may leave.
    pub(crate) fn release_turns(&mut self, tail: &mut Tail) {
        // It stays there, so that nothing more is written.
        if let Some(error) = &tail.error {
            return self.cx.fail(unwritten(error));
        }
        let Storage::Durable(durable) = &mut self.cx.storage else { return };
        self.cx.counters.syncs += durable.follow(tail, &mut self.cx.dirty, &mut (&mut self.peers, &mut self.clients));
        if let Err(why) = durable.log.shorten(tail, self.cx.plan, &self.cx.log) {
            self.cx.fail(why);
        }
    }

    /// Sends what may leave.
    pub(crate) fn flush_released(&mut self) {
        if let Storage::Durable(durable) = &mut self.cx.storage
            && !durable.released.is_empty()
        {
            let mut released = std::mem::take(&mut durable.released);
            released.drain(..).for_each(|target| self.write(target));
            if let Storage::Durable(durable) = &mut self.cx.storage {
                durable.released = released;
            }
            self.peers.report_pressure(&mut self.cx, false);
        }
    }

    /// Sends what the turns have said that are on disk; `waits`: until all of them are. Returns whether some are not.
    pub(crate) fn turns_written(&mut self, waits: bool) -> bool {
        let Some(shared) = self.cx.storage.durable().and_then(TurnLog::shared) else { return false };
        let was_behind = self.cx.storage.durable().is_some_and(TurnLog::is_behind);
        let mut tail = if waits { shared.lock_at_rest() } else { shared.lock() };
        self.release_turns(&mut tail);
        let is_idle = tail.is_idle();
        shared.wake(&tail);
        drop(tail);
        self.flush_released();
        if was_behind {
            self.cx.capacity_available.notify_waiters();
        }
        !is_idle && self.cx.ended.is_none()
    }

    /// Begins or continues the session of a client, and returns its position. A new one replaces those that it had with other plans.
    ///
    /// # Errors
    /// Fails if the process does not know the session any more.
    pub(crate) fn client_resumed(
        &mut self,
        (role, id): (u16, ClientId),
        incarnation: u64,
        positions: [u64; 2],
        connection: Option<Rc<Connection>>,
    ) -> Result<usize, Refusal> {
        let (at, is_new) = self.clients.resume_session(&mut self.cx, (role, id), incarnation, positions, connection)?;
        if is_new {
            self.detour.adopt(&self.peers, &mut self.clients, role, id);
        }
        Ok(at)
    }
}
