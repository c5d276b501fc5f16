//! One connection of a client.

use super::session::Session;
use crate::client::limits::REJOIN_REDIAL_MAX;
use crate::client::program::{Outbox, Program};
use crate::session;
use crate::transport::Writing;
use crate::wire::hello::{From, Welcome};
use crate::wire::message::{self, Message};
use crate::wire::{WireError, with_encoded};
use crate::{ClientId, Flush, Instance, Place, Plan};
use serde::Serialize;
use std::io;
use std::rc::Rc;
use std::time::Duration;

/// Unwritten bytes for a process that does not read. Beyond it requests are dropped, and retried later.
const QUEUE_BYTES_MAX: usize = 1 << 30;
/// Bytes kept for a process that has never answered: it may not be durable, or never come.
const UNMET_BYTES_MAX: usize = 8 << 20;

/// A connection with its unwritten requests. By default the process is not durable.
#[derive(Default)]
pub(super) struct Link {
    /// Requests without a session.
    out: session::Outbox,
    /// None while there is no connection.
    writing: Option<Rc<Writing>>,
    /// Whether it is in the list of connections to write.
    is_dirty: bool,
    /// Whether a task waits until it is writable.
    is_blocked: bool,
    /// With a durable process, and with one that has not said yet whether it is.
    session: Option<Session>,
    /// Whether the process has ever accepted a connection.
    is_met: bool,
}

/// The result of a write.
pub(super) enum Flushed {
    /// Everything was written, or there is no connection.
    All,
    /// The rest can be written when this is writable.
    Blocked(Rc<Writing>),
}

impl Link {
    /// A link to a process that may be durable.
    pub fn new() -> Self {
        Link { session: Some(Session::new()), ..Link::default() }
    }

    /// The process is not durable.
    pub fn end_session(&mut self) {
        self.session = None;
    }

    /// Whether there is a connection.
    pub fn is_connected(&self) -> bool {
        self.writing.is_some()
    }

    /// How a client introduces itself.
    pub fn hello(&self, role: u16, client: ClientId) -> From {
        self.session.as_ref().map_or(From::Client { role, client }, |session| session.hello(role, client))
    }

    /// Sets a new connection. Returns false if it cannot be used, and another handshake is needed.
    pub fn connected(&mut self, writing: Writing, welcome: Welcome) -> bool {
        let is_usable = self.session.as_mut().is_none_or(|session| session.resume(welcome));
        let writing = is_usable.then(|| Rc::new(writing));
        *self = Link { writing, session: self.session.take(), is_met: true, ..Link::default() };
        is_usable
    }

    /// The connection is lost, with all unwritten requests unless there is a session.
    pub fn lost(&mut self) {
        *self = Link { session: self.session.take(), is_met: self.is_met, ..Link::default() };
    }

    /// The process does not know the session any more: what it has not answered is lost.
    pub fn forgotten(&mut self) {
        self.session.iter_mut().for_each(Session::restart);
    }

    /// Ends the session and the connection.
    pub fn close(&mut self) {
        if let Link { session: Some(session), writing: Some(writing), .. } = std::mem::take(self) {
            session.close(&writing);
        }
    }

    /// Counts a received message.
    #[inline]
    pub fn received(&mut self, message: &Message<'_>) -> Result<(), WireError> {
        self.session.as_mut().map_or(Ok(()), |session| session.received(message))
    }

    /// Acknowledges what was received, now and then. Returns whether there is something to write.
    pub fn acknowledge(&mut self) -> bool {
        self.session.as_mut().is_some_and(Session::acknowledge) && self.touch()
    }

    /// Whether the connection has to be added to the list of those to write.
    pub fn touch(&mut self) -> bool {
        !self.is_blocked && !std::mem::replace(&mut self.is_dirty, true)
    }

    /// The connection is writable again.
    pub fn unblocked(&mut self) {
        self.is_blocked = false;
    }

    /// Writes what fits, unless a task is waiting until it is writable.
    pub fn flush(&mut self) -> Flushed {
        self.is_dirty = false;
        if self.is_blocked {
            return Flushed::All;
        }
        let flushed = self.write();
        self.is_blocked = matches!(flushed, Flushed::Blocked(_));
        flushed
    }

    fn write(&mut self) -> Flushed {
        let Some(writing) = &self.writing else { return Flushed::All };
        if let Some(session) = &mut self.session {
            return write_outbox(writing, &mut session.outbox);
        }
        let flushed = write_outbox(writing, &mut self.out);
        self.out.forget_written();
        flushed
    }
}

fn write_outbox(writing: &Rc<Writing>, outbox: &mut session::Outbox) -> Flushed {
    while !outbox.unwritten().is_empty() {
        match writing.try_write(outbox.unwritten()) {
            Ok(count) => outbox.wrote(count),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Flushed::Blocked(Rc::clone(writing)),
            // The reading half notices the end of the connection as well.
            Err(_) => break,
        }
    }
    Flushed::All
}

/// Maps instances to the connections of a client.
pub(super) struct Routes {
    plan: &'static Plan,
    /// By process: the first of its connections, when there are any.
    first: Vec<Option<usize>>,
    /// All processes to which clients are connected.
    pub places: Vec<Place>,
    /// By connection: whether its process belongs to a `#[rejoin]` cluster.
    pub can_rejoin: Vec<bool>,
    /// By connection: the [target](super::workload::Call::target) whose requests need it, if that is such a member.
    targets: Vec<Option<u32>>,
}

impl Routes {
    /// The connections to all processes that exchange messages with the clients of `program`.
    pub fn new(program: &impl Program) -> Self {
        let (plan, role) = (program.plan(), program.role());
        let spoken_with = |place: Place| {
            let at = |role: u16| plan.roles[role as usize].process == Some(place.process);
            let between = |from: u16, to: u16| (from == role && at(to)) || (to == role && at(from));
            plan.channels.iter().any(|channel| between(channel.from, channel.to))
        };
        let places: Vec<Place> = plan.places().filter(|place| spoken_with(*place)).collect();
        let first = |process| places.iter().position(|place| place.process == process);
        let first = (0..plan.processes.len() as u16).map(first).collect();
        let can_rejoin: Vec<bool> = places.iter().map(|place| program.can_rejoin(place.process)).collect();
        let receives = |place: &Place| {
            let mut inputs =
                plan.channels.iter().filter(|channel| channel.from == role).map(|it| &plan.roles[it.to as usize]);
            inputs.any(|to| to.process == Some(place.process) && to.members == program.targets())
        };
        let target = |(place, can_rejoin): (&Place, &bool)| (*can_rejoin && receives(place)).then_some(place.member);
        let targets = places.iter().zip(&can_rejoin).map(target).collect();
        Routes { plan, first, places, can_rejoin, targets }
    }

    /// Returns for each of `count` targets whether it is a `#[rejoin]` member with a link for which `is_connected` fails.
    pub fn away(&self, count: u32, is_connected: impl Fn(usize) -> bool) -> Vec<bool> {
        let mut away = vec![false; count as usize];
        let missing = self.targets.iter().enumerate().filter(|(link, _)| !is_connected(*link));
        missing.filter_map(|(_, target)| *target).for_each(|target| away[target as usize] = true);
        away
    }

    /// Returns whether a process that is not `#[rejoin]` has no connection.
    pub fn lacks_fixed(&self, is_connected: impl Fn(usize) -> bool) -> bool {
        (0..self.places.len()).any(|link| !self.can_rejoin[link] && !is_connected(link))
    }

    /// Returns whether a process of the same kind as that of `link` is connected.
    pub fn has_kind_of(&self, link: usize, is_connected: impl Fn(usize) -> bool) -> bool {
        (0..self.places.len())
            .any(|other| self.places[other].process == self.places[link].process && is_connected(other))
    }

    /// Returns the longest time between two attempts to connect `link`, which is `usual` unless its member may come and go.
    pub fn redial_max(&self, link: usize, usual: Duration) -> Duration {
        if self.can_rejoin[link] { REJOIN_REDIAL_MAX } else { usual }
    }

    /// The position in `places` of the process in which an instance runs.
    #[inline]
    pub fn link(&self, to: Instance) -> Option<usize> {
        let place = self.plan.place(to)?;
        let parts = self.plan.processes[place.process as usize].parts;
        Some(self.first[place.process as usize]? + (place.member * parts + place.part) as usize)
    }
}

/// Appends requests to the connections of one client.
pub(super) struct ClientOutbox<'a> {
    pub routes: &'a Routes,
    pub links: &'a mut [Link],
    pub flush: Flush,
    /// Connections with unwritten requests.
    pub dirty: &'a mut Vec<(u32, u32)>,
    pub client: u32,
    /// Longer requests are not sent.
    pub limit: usize,
    /// The length of the longest request so far, sent or not.
    pub longest: usize,
}

impl Outbox for ClientOutbox<'_> {
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T) {
        // A request without an encoding is not sent, and counts as lost.
        let _ = with_encoded(value, |payload| self.send_encoded(channel, to, payload));
    }

    #[inline]
    fn send_encoded(&mut self, channel: u16, to: Instance, payload: &[u8]) {
        self.longest = self.longest.max(payload.len());
        let Some(position) = self.routes.link(to).filter(|_| payload.len() <= self.limit) else { return };
        let link = &mut self.links[position];
        let out = match &mut link.session {
            _ if link.writing.is_none() && self.routes.can_rejoin[position] => return,
            Some(session) if !link.is_met && session.outbox.stream_bytes() > UNMET_BYTES_MAX => return,
            Some(session) => session.outbox.end(),
            None if link.writing.is_none() || link.out.kept_bytes() > QUEUE_BYTES_MAX => return,
            None => link.out.end(),
        };
        message::append_payload(out, channel, payload);
        if link.is_dirty || link.is_blocked {
            return;
        }
        if self.flush == Flush::Each && matches!(link.write(), Flushed::All) {
            return;
        }
        link.is_dirty = true;
        self.dirty.push((self.client, position as u32));
    }
}
