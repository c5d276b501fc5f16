//! The state of an application's client: requests, links and watchers. Nothing here waits.

use super::error::Error;
use super::link::Link;
use crate::client::erased::{ErasedProgram, ProgramObject, Reply, Request};
use crate::client::limits::{DOUBLINGS_MAX, EARLY_FACTOR, EARLY_NS_MIN};
use crate::client::link::Routes;
use crate::client::program::{Outbox, Program};
use crate::client::requests::{Outcome, Requests};
use crate::client::rng::Rng;
use crate::client::workload::Workload;
use crate::ids::random_id;
use crate::transport::Writing;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::{WireError, frame};
use crate::{ClientId, Instance, Plan};
use rustc_hash::FxHashMap;
use serde::Serialize;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::{Notify, oneshot};

/// Bytes for a process that does not take them. Beyond it requests wait.
const QUEUE_BYTES_MAX: usize = 8 << 20;
/// Numbers of clients have 63 bits.
const CLIENT_MASK: u64 = u64::MAX >> 1;
/// The first number of a client's requests is drawn among so many, since programs may tell requests of all clients apart by
/// it. They may also calculate with it, so some bits are left.
const FIRST_MASK: u64 = (1 << 56) - 1;

/// The program of a client.
pub(super) type Object = ErasedProgram<dyn ProgramObject + Send + Sync>;

/// Gets all outputs that answer no request; false: no more.
pub(super) type Watcher = Box<dyn FnMut(&Reply) -> bool + Send>;

/// See the module.
pub(super) struct State {
    program: Object,
    routes: Routes,
    client: ClientId,
    links: Vec<Link>,
    requests: Requests<Object>,
    /// The number of the next request.
    next: u64,
    /// Who waits for an answer, by the number of the request.
    waiting: FxHashMap<u64, oneshot::Sender<Result<Reply, Error>>>,
    watchers: Vec<Watcher>,
    started: Instant,
    /// The usual time from when a request is sent to its answer: a moving average.
    usual_ns: u64,
    /// A process that runs something else.
    other_program: Option<usize>,
}

impl State {
    pub fn new(program: Object, client: Option<ClientId>) -> Self {
        let routes = Routes::new(program.plan(), program.role());
        let first = random_id() & FIRST_MASK;
        Self {
            client: client.unwrap_or_else(|| ClientId::new(random_id() & CLIENT_MASK)),
            links: routes.places.iter().map(|_| Link::new()).collect(),
            requests: Requests::new(0).numbered_from(first),
            next: first,
            waiting: FxHashMap::default(),
            watchers: Vec::new(),
            started: Instant::now(),
            usual_ns: 0,
            other_program: None,
            routes,
            program,
        }
    }

    pub fn plan(&self) -> &'static Plan {
        self.program.plan()
    }

    pub fn routes(&self) -> &Routes {
        &self.routes
    }

    /// Whether requests are sent again.
    pub fn retries(&self) -> bool {
        self.program.retry_after_ms().is_some()
    }

    pub fn hello(&self, link: usize) -> From {
        self.links[link].hello(self.program.role(), self.client)
    }

    /// A process has answered. Returns whether there is a connection now.
    pub fn greeted(&mut self, link: usize, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        match answer {
            Ok(welcome) if self.links[link].connected(writing, welcome) => Greeting::Connected,
            Ok(_) => Greeting::Again,
            Err(refusal) => {
                if matches!(refusal, Refusal::Plan | Refusal::Version) {
                    self.other_program = Some(link);
                }
                if self.links[link].refused(refusal) { Greeting::Again } else { Greeting::Refused }
            }
        }
    }

    pub fn lost(&mut self, link: usize, why: String) {
        self.links[link].lost(why);
    }

    pub fn unwritten(&self, link: usize) -> Arc<Notify> {
        Arc::clone(&self.links[link].unwritten)
    }

    pub fn write(&mut self, link: usize) -> Option<Arc<Writing>> {
        self.links[link].write()
    }

    /// Whether requests can be sent: all processes are connected, or `has_waited` and each location has one that is.
    pub fn is_ready(&self, has_waited: bool) -> Result<bool, Error> {
        if let Some(link) = self.other_program {
            return Err(Error::OtherProgram { process: self.name(link), program: self.plan().program });
        }
        let is_there = |process: u16| {
            let places = self.routes.places.iter().zip(&self.links);
            places.into_iter().any(|(place, link)| place.process == process && link.is_connected())
        };
        let is_complete = self.links.iter().all(Link::is_connected);
        Ok(is_complete || (has_waited && self.routes.places.iter().all(|place| is_there(place.process))))
    }

    /// A process without a connection, and why it has none.
    pub fn missing(&self) -> Option<(String, String)> {
        self.links.iter().enumerate().find_map(|(link, it)| Some((self.name(link), it.away.clone()?)))
    }

    fn name(&self, link: usize) -> String {
        self.plan().name(self.routes.places[link])
    }

    /// Whether processes take what is sent to them.
    pub fn has_room(&self) -> bool {
        self.links.iter().all(|link| link.waiting_bytes() <= QUEUE_BYTES_MAX)
    }

    /// Sends a new request. Its number, and where the answer will come.
    pub fn ask(&mut self, request: Request) -> Result<(u64, oneshot::Receiver<Result<Reply, Error>>), WireError> {
        let i = self.next;
        self.next += 1;
        let request = self.program.again(&request, &self.requests.first_attempt(i), &mut Rng::new(0, 0, 0));
        self.send(&request)?;
        let now_ns = self.now_ns();
        // More than fit are not let in.
        let _ = self.requests.adopt(&self.program, request, i, 0, now_ns, now_ns);
        let (sender, answer) = oneshot::channel();
        self.waiting.insert(i, sender);
        Ok((i, answer))
    }

    /// Sends a request as it is.
    pub fn send(&mut self, request: &Request) -> Result<(), WireError> {
        let mut out = Links { routes: &self.routes, links: &mut self.links, refused: None };
        self.program.send(self.client, request, &mut out);
        out.refused.map_or(Ok(()), Err)
    }

    fn send_again(&mut self, slot: usize) {
        let Some(request) = self.requests.request(slot) else { return };
        let mut out = Links { routes: &self.routes, links: &mut self.links, refused: None };
        // It has been sent before, so it has an encoding.
        self.program.send(self.client, request, &mut out);
    }

    /// Nobody waits for the answer to request `i` any more.
    pub fn forget(&mut self, i: u64) {
        if self.waiting.remove(&i).is_some() {
            self.requests.forget(i);
        }
    }

    pub fn add_watcher(&mut self, watcher: Watcher) {
        self.watchers.push(watcher);
    }

    /// Handles all complete frames at the start of `bytes`; returns their length.
    pub fn take(&mut self, link: usize, bytes: &[u8]) -> Result<usize, WireError> {
        let mut taken = 0;
        while let Some(frame) = frame::first(&bytes[taken..])? {
            taken += frame.bytes();
            self.links[link].received(frame)?;
            if frame.channel < frame::CONTROL {
                self.reply(frame.channel, frame.payload)?;
            } else if frame.channel == frame::FAILED {
                self.failed(crate::wire::decode(frame.payload)?);
            }
        }
        Ok(taken)
    }

    fn reply(&mut self, channel: u16, payload: &[u8]) -> Result<(), WireError> {
        let reply = self.program.receive(channel, payload)?;
        let now_ns = self.now_ns();
        match self.requests.reply(&self.program, &reply, payload, now_ns) {
            Outcome::Answered(request) => {
                self.usual_ns = (7 * self.usual_ns + now_ns.saturating_sub(request.sent_ns)) / 8;
                if let Some(waiting) = self.waiting.remove(&request.i) {
                    // Whoever asked may have gone.
                    let _ = waiting.send(Ok(reply));
                }
            }
            Outcome::Notice | Outcome::Wrong => self.watchers.retain_mut(|watcher| watcher(&reply)),
            Outcome::Redirected(slot) => self.send_again(slot),
            Outcome::Duplicated | Outcome::Repeated | Outcome::Stale => {}
        }
        Ok(())
    }

    /// Ends request `i` with an error, unless it is over.
    fn failed(&mut self, i: u64) {
        if let Some(waiting) = self.waiting.remove(&i) {
            self.requests.forget(i);
            // The caller may have gone.
            let _ = waiting.send(Err(Error::Failed));
        }
    }

    /// Sends overdue requests again.
    pub fn retry(&mut self) {
        let Some(after_ms) = self.program.retry_after_ms().filter(|_| !self.waiting.is_empty()) else { return };
        let patience_ns = |retries: u32| (after_ms * 1_000_000) << retries.min(DOUBLINGS_MAX);
        let now_ns = self.now_ns();
        let mut late = self.requests.overdue(&self.program, patience_ns, now_ns);
        // Requests that take much longer than usual may be those that the missing process would answer.
        if !self.links.iter().all(Link::is_connected) {
            let early_ns = (EARLY_FACTOR * self.usual_ns).max(EARLY_NS_MIN).min(after_ms * 1_000_000);
            late.extend(self.requests.repeat_early(&self.program, early_ns, now_ns));
        }
        late.into_iter().for_each(|slot| self.send_again(slot));
    }

    fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }
}

/// What came of a handshake.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Greeting {
    /// There is a connection.
    Connected,
    /// Another handshake is needed.
    Again,
    /// The process wants no connection, for now.
    Refused,
}

/// Appends requests to the links.
struct Links<'a> {
    routes: &'a Routes,
    links: &'a mut [Link],
    refused: Option<WireError>,
}

impl Outbox for Links<'_> {
    fn send<T: Serialize + ?Sized>(&mut self, channel: u16, to: Instance, value: &T) {
        if let Some(link) = self.routes.link(to)
            && let Err(error) = self.links[link].put(channel, value)
        {
            self.refused = Some(error);
        }
    }
}
