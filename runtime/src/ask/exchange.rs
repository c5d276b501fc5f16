//! The mailbox between an `ask` operator and its task.

use super::connect::Task;
use super::ledger::{Event, Ledger, Outcome, Payload};
use crate::answers;
use crate::limits::ASK_WINDOW_BYTES;
use crate::log::{Level, Logger};
use crate::process::Core;
use crate::wire::{Codec, Wire, WireError, decode};
use serde::{Deserialize, Serialize};
use std::cell::RefCell;
use std::rc::{Rc, Weak};
use tokio::sync::Notify;
use tokio::task::{AbortHandle, spawn_local};

/// The timer events without any news after which only every [`QUIET_PERIOD`]th polls, because a durable process logs each poll.
const QUIET_EVENTS: u64 = 200;
const QUIET_PERIOD: u64 = 10;
/// The bytes that a request takes from the window beyond its payload, so that empty ones are limited too.
const OVERHEAD_BYTES: usize = 64;

process_local! {
    static HOST: RefCell<Weak<Core>> = const { RefCell::new(Weak::new()) };
}

/// Lets the `ask` operators of the process on this thread use the network. Until then they only replay its log.
///
/// A process that a migration runs stays offline. Its state may be a copy, which would resume the sessions of the original.
pub(crate) fn attach(core: &Rc<Core>) {
    HOST.set(if crate::control::is_draining() { Weak::new() } else { Rc::downgrade(core) });
}

/// The messages between operator and task. The operator's results depend on them only through [`Exchange::poll`].
#[derive(Debug, Default)]
pub(super) struct Mailbox {
    /// The lowest ID that has not been offered, while the task takes requests.
    pub wanted: Option<u64>,
    /// The encoded requests that the task has to route.
    pub offers: Vec<(u64, Result<Vec<u8>, WireError>)>,
    /// The size of the requests that are offered and not yet in the ledger.
    pub offered_bytes: usize,
    pub events: Vec<Event>,
    /// The size of the messages among the events.
    pub received_bytes: usize,
    /// The requests of the session that have no result.
    pub in_flight: usize,
}

/// The state that operator and task share. Borrows never last across an `await`.
#[derive(Debug, Default)]
pub(super) struct Shared {
    pub ledger: RefCell<Ledger>,
    pub mailbox: RefCell<Mailbox>,
    changed: Notify,
}

impl Shared {
    pub fn post(&self, event: Event) {
        self.mailbox.borrow_mut().events.push(event);
    }

    /// Waits until a step of the operator has made `holds` true.
    pub async fn until(&self, holds: impl Fn(&Ledger, &Mailbox) -> bool) {
        while !holds(&self.ledger.borrow(), &self.mailbox.borrow()) {
            self.changed.notified().await;
        }
    }

    /// Waits until the operator has applied all events.
    pub async fn drained(&self) {
        self.until(|_, mailbox| mailbox.events.is_empty()).await;
    }

    /// Stops taking requests, and withdraws those that are not in the ledger.
    pub fn close(&self) {
        let mut mailbox = self.mailbox.borrow_mut();
        (mailbox.wanted, mailbox.offered_bytes) = (None, 0);
        mailbox.offers.clear();
        mailbox.events.retain(|event| !matches!(event, Event::Assigned { .. } | Event::Refused(_)));
    }
}

/// The operator's end of the mailbox. It is saved and cloned as its ledger.
#[derive(Debug, Serialize, Deserialize)]
#[serde(from = "Ledger", into = "Ledger")]
pub(super) struct Exchange {
    shared: Rc<Shared>,
    task: Option<AbortHandle>,
    has_reported_stray: bool,
}

impl From<Ledger> for Exchange {
    fn from(ledger: Ledger) -> Self {
        let shared = Rc::new(Shared { ledger: RefCell::new(ledger), ..Shared::default() });
        Exchange { shared, task: None, has_reported_stray: false }
    }
}

impl From<Exchange> for Ledger {
    fn from(exchange: Exchange) -> Self {
        exchange.shared.ledger.take()
    }
}

impl Clone for Exchange {
    fn clone(&self) -> Self {
        Exchange::from(self.shared.ledger.borrow().clone())
    }
}

impl Drop for Exchange {
    fn drop(&mut self) {
        self.task.iter().for_each(AbortHandle::abort);
    }
}

impl Exchange {
    /// Makes the next timer events poll.
    pub fn poll_often(&mut self) {
        self.shared.ledger.borrow_mut().quiet = 0;
    }

    /// Returns the events since the last poll, from the log if the turn is being replayed.
    pub fn poll(&mut self) -> Vec<Event> {
        let mut ledger = self.shared.ledger.borrow_mut();
        ledger.quiet += 1;
        if ledger.quiet > QUIET_EVENTS && !ledger.quiet.is_multiple_of(QUIET_PERIOD) {
            return Vec::new();
        }
        let mut live = None;
        let logged = answers::io(|| {
            let (mut mailbox, mut bytes) = (self.shared.mailbox.borrow_mut(), Vec::new());
            mailbox.received_bytes = 0;
            let events = live.insert(std::mem::take(&mut mailbox.events));
            if answers::is_logged() {
                Wire::encode(&*events, &mut bytes).expect("events consist of numbers and bytes");
            }
            bytes
        });
        let events: Vec<Event> = live.unwrap_or_else(|| decode(&logged).expect("this executable wrote the log"));
        if !events.is_empty() {
            ledger.quiet = 0;
        }
        events
    }

    /// Applies an event of [`poll`](Self::poll) to the ledger.
    pub fn apply(&mut self, event: Event) -> Option<Outcome> {
        let bytes = match &event {
            Event::Assigned { payload: Payload(payload), .. } => payload.len() + OVERHEAD_BYTES,
            Event::Refused(_) => OVERHEAD_BYTES,
            _ => 0,
        };
        let mut mailbox = self.shared.mailbox.borrow_mut();
        mailbox.offered_bytes = mailbox.offered_bytes.saturating_sub(bytes);
        self.shared.ledger.borrow_mut().apply(event)
    }

    /// Starts or wakes the task. Only timer events do so, because a migration runs elements through a copy of the state.
    pub fn drive(&mut self, target: [&str; 3], in_flight: usize) {
        self.shared.mailbox.borrow_mut().in_flight = in_flight;
        self.shared.changed.notify_waiters();
        if self.task.is_none()
            && let Some(core) = HOST.with_borrow(Weak::upgrade)
        {
            let task = Task { core, shared: Rc::clone(&self.shared), target: target.map(String::from) };
            self.task = Some(spawn_local(task.run()).abort_handle());
        }
    }

    /// Returns the lowest ID that the task would take now.
    pub fn wanted(&self) -> Option<u64> {
        let mailbox = self.shared.mailbox.borrow();
        let has_room = || mailbox.offered_bytes + self.shared.ledger.borrow().unacknowledged_bytes() < ASK_WINDOW_BYTES;
        mailbox.wanted.filter(|_| has_room())
    }

    /// Hands a request to the task, which reports by an event when it belongs to the session.
    pub fn offer(&mut self, id: u64, request: &impl Serialize) {
        let (mut mailbox, mut payload) = (self.shared.mailbox.borrow_mut(), Vec::new());
        let encoded = Wire::encode(request, &mut payload).map(|()| payload);
        mailbox.wanted = Some(id + 1);
        mailbox.offered_bytes += encoded.as_ref().map_or(0, Vec::len) + OVERHEAD_BYTES;
        mailbox.offers.push((id, encoded));
        self.shared.changed.notify_waiters();
    }

    /// Ends the session after a reply that cannot be decoded. The next timer event starts a new task.
    pub fn abandon(&mut self, error: &WireError) {
        self.warn("ask_undecided", &format!("a reply cannot be decoded: {error}"));
        *self = Exchange::from(Ledger::default());
    }

    /// Reports the first reply that belongs to no request in flight.
    pub fn report_stray(&mut self, id: u64) {
        if self.task.is_some() && !std::mem::replace(&mut self.has_reported_stray, true) {
            let why = format!("no request with the ID {id} is in flight; check the closures of `ask`");
            self.warn("ask_ignores_reply", &why);
        }
    }

    /// Logs a warning, unless the turn is being replayed.
    fn warn(&self, event: &str, why: &str) {
        if self.task.is_some() {
            Logger::here().line(Level::Warn, event, &[("why", &why)]);
        }
    }
}
