//! The state of an application's client: requests, links and watchers. Nothing here waits.

mod sends;

use super::error::Error;
use super::remote::Remote;
use super::window::Window;
use crate::erased::{ErasedProgram, ProgramObject, Reply, Request};
use crate::idempotency::{self, Tag};
use crate::ids::{JSON_INTEGER_MAX, random_id};
use crate::limits::{DOUBLINGS_MAX, RESEND_MAX};
use crate::link::Greeting;
use crate::program::{Collected, Program};
use crate::releases::Releases;
use crate::requests::{Outcome, Requests};
use crate::rng::Rng;
use crate::routes::Routes;
use crate::timeouts::{Check, Timeouts};
use crate::transfers::Transfers;
use crate::transport::Writing;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::wire::message::{self, TooLong};
use crate::wire::{WireError, frame};
use crate::workload::{Call, Workload};
use crate::{ClientId, Plan};
use rustc_hash::FxHashMap;
use std::sync::Arc;
use std::time::Duration;
use suki_runtime_base::limits::MESSAGE_BYTES;
use tokio::sync::{Notify, oneshot};
use tokio::time::Instant;

/// Bytes for a process that does not take them. Beyond it requests wait.
const QUEUE_BYTES_MAX: usize = 8 << 20;
/// The first number of a client's requests is drawn among so many, since programs may tell requests of all clients apart by
/// it. The upper half is left for counting, so that JSON parsers read every number exactly.
const FIRST_MASK: u64 = JSON_INTEGER_MAX >> 1;

/// The reason why an input accepts no idempotency key.
pub(super) const KEY_UNSUPPORTED: &str = "only requests to `std::replicated` can have one, and the workload's `drive` must fill in `seq`, `acked` and `attempt`";

/// The program of a client.
pub(super) type Object = ErasedProgram<dyn ProgramObject + Send + Sync>;

/// Gets all outputs that answer no request; false: no more. With an error, the output is only an excerpt.
pub(super) type Watcher = Box<dyn FnMut(&Reply, Option<Error>) -> bool + Send>;

/// Receives the result of a call.
pub(super) type Answer = oneshot::Receiver<Result<Reply, Error>>;

/// See the module.
pub(super) struct State {
    program: Object,
    routes: Routes,
    client: ClientId,
    /// Whether `client` was drawn, so that no later client has it.
    is_unique: bool,
    /// By link.
    remotes: Vec<Remote>,
    requests: Requests<Object>,
    releases: Releases<Object>,
    /// The number of the next request.
    next: u64,
    /// Who waits for an answer, by the number of the request.
    waiting: FxHashMap<u64, oneshot::Sender<Result<Reply, Error>>>,
    watchers: Vec<Watcher>,
    started: Instant,
    timeouts: Timeouts,
    transfers: Transfers,
    window: Window,
    /// A process that runs something else.
    other_program: Option<usize>,
}

impl State {
    pub fn new(program: Object, client: Option<ClientId>) -> Self {
        let routes = Routes::new(&program);
        let first = random_id() & FIRST_MASK;
        Self {
            client: client.unwrap_or_else(ClientId::draw),
            is_unique: client.is_none_or(ClientId::is_gateway),
            releases: Releases::default(),
            remotes: routes.places.iter().map(|_| Remote::new(Instant::now())).collect(),
            requests: Requests::new(0).numbered_from(first),
            next: first,
            waiting: FxHashMap::default(),
            watchers: Vec::new(),
            started: Instant::now(),
            timeouts: Timeouts::default(),
            transfers: Transfers::default(),
            window: Window::new(),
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

    /// Checks whether the program has `retry_after`.
    fn retries(&self) -> bool {
        self.program.retry_after_ms().is_some()
    }

    /// Returns the time until the next call of [`retry`](Self::retry), or `None` if the program has no retries.
    pub fn retry_interval(&self) -> Option<Duration> {
        let after_ms = self.program.retry_after_ms()?;
        Some(Timeouts::check_interval(after_ms, self.is_degraded(self.now_ns())))
    }

    /// Checks whether a process is missing, or a member has recently come or gone.
    fn is_degraded(&self, now_ns: u64) -> bool {
        self.requests.is_failing_over(now_ns) || self.routes.lacks_fixed(|link| self.remotes[link].is_connected())
    }

    pub fn hello(&mut self, link: usize) -> From {
        if self.retries() {
            self.remotes[link].drop_calls_older_than(RESEND_MAX, Instant::now());
        }
        self.remotes[link].link.hello(self.program.role(), self.client)
    }

    /// A process has answered. Returns whether there is a connection now.
    pub fn greeted(&mut self, link: usize, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        let greeting = self.remotes[link].link.greeted(writing, answer);
        self.remotes[link].finish_sends();
        match greeting {
            Greeting::Connected => {
                self.remotes[link].unwritten.notify_one();
                self.member_changed(link);
            }
            Greeting::Refused(Refusal::Plan | Refusal::Version) => self.other_program = Some(link),
            Greeting::Refused(_) | Greeting::Again => {}
        }
        greeting
    }

    pub fn lost(&mut self, link: usize, why: String) {
        let was_connected = self.remotes[link].is_connected();
        self.remotes[link].lost(why, Instant::now());
        if was_connected {
            self.member_changed(link);
        }
    }

    /// Sends requests elsewhere if the connection `link`, which has begun or ended, is with a `#[rejoin]` member.
    fn member_changed(&mut self, link: usize) {
        if self.routes.can_rejoin[link] {
            let away = self.routes.away(self.program.targets(), |link| self.remotes[link].is_connected());
            let stranded = self.requests.members_changed(&self.program, away, self.now_ns());
            stranded.into_iter().for_each(|slot| self.send_again(slot));
        }
    }

    /// Returns whether `link` leads to a `#[rejoin]` slot without a connection. Requests for it are dropped.
    fn is_gone(&self, link: usize) -> bool {
        !self.remotes[link].is_connected() && self.routes.can_rejoin[link]
    }

    pub fn unwritten(&self, link: usize) -> Arc<Notify> {
        Arc::clone(&self.remotes[link].unwritten)
    }

    pub fn write(&mut self, link: usize) -> Option<Arc<Writing>> {
        self.remotes[link].link.write()
    }

    /// Returns whether requests can be sent: each kind of process has a connection, and the others need not be waited for.
    ///
    /// Unless the client `has_waited`, it waits for every process that is not `#[rejoin]`, and for one attempt at each other slot.
    pub fn is_ready(&self, has_waited: bool) -> Result<bool, Error> {
        if let Some(link) = self.other_program {
            return Err(Error::OtherProgram { process: self.name(link), program: self.plan().program });
        }
        let is_awaited =
            |link: usize| !(has_waited || self.routes.can_rejoin[link] && self.remotes[link].failure.is_some());
        Ok((0..self.remotes.len())
            .all(|link| self.remotes[link].is_connected() || (self.has_kind_of(link) && !is_awaited(link))))
    }

    fn has_kind_of(&self, link: usize) -> bool {
        self.routes.has_kind_of(link, |other| self.remotes[other].is_connected())
    }

    /// Returns a process that must exist and has no connection, and why it has none. A `#[rejoin]` slot may be vacant.
    pub fn missing(&self) -> Option<(String, String)> {
        (0..self.remotes.len())
            .filter(|link| !self.routes.can_rejoin[*link] || !self.has_kind_of(*link))
            .find_map(|link| Some((self.name(link), self.remotes[link].away()?)))
    }

    /// Describes the processes without a connection. A client cannot tell a removed member from one that is down.
    pub fn describe_missing(&self) -> Option<String> {
        if let Some((process, why)) = self.missing() {
            return Some(format!("{process} cannot be reached: {why}"));
        }
        let was_connected = |link: usize| self.remotes[link].link.message_bytes().is_some();
        let left = (0..self.remotes.len()).filter(|link| self.is_gone(*link) && was_connected(*link));
        let names: Vec<String> = left.map(|link| self.name(link)).collect();
        (!names.is_empty()).then(|| format!("down, or removed by `member scale`: {}", names.join(", ")))
    }

    /// Returns the reason why no request can be sent, if some kind of process has no connection.
    pub fn outage(&self) -> Option<Error> {
        let lacking = (0..self.remotes.len()).find(|link| !self.has_kind_of(*link))?;
        let why = self.remotes[lacking].away().unwrap_or_default();
        Some(Error::Unreachable { process: self.name(lacking), why })
    }

    fn name(&self, link: usize) -> String {
        self.plan().name(self.routes.places[link])
    }

    /// Checks whether a process takes what is sent to it.
    pub fn has_room(&self, link: usize) -> bool {
        self.remotes[link].link.waiting_bytes() <= QUEUE_BYTES_MAX || self.is_gone(link)
    }

    /// Checks whether the congestion window has room for another call.
    pub fn admits_call(&mut self) -> bool {
        !self.retries() || self.window.admits(self.waiting.len())
    }

    /// Adapts the congestion window to the time that has passed. Returns whether it may have changed.
    pub fn adapt_window(&mut self) -> bool {
        self.window.tick(self.waiting.len(), self.now_ns())
    }

    /// Frees the spare memory of queues that were long.
    pub fn trim(&mut self) {
        self.remotes.iter_mut().for_each(|remote| remote.link.trim());
    }

    /// Returns how long a call should wait for room in the queue of `link` before it leaves the request to a retry, which may go
    /// to another process. `None` if requests are not retried.
    pub fn room_patience(&self, link: usize) -> Option<Duration> {
        let after_ms = self.program.retry_after_ms()?;
        Some(Duration::from_millis(if self.remotes[link].is_connected() { after_ms << DOUBLINGS_MAX } else { 0 }))
    }

    /// Computes the tag of a request with an idempotency key.
    pub fn tag(&self, request: &Request, key: &str) -> Result<Tag, Error> {
        idempotency::check_key(key).map_err(Error::InvalidIdempotencyKey)?;
        if !self.program.accepts_idempotency_key(request) {
            return Err(Error::InvalidIdempotencyKey(KEY_UNSUPPORTED.into()));
        }
        let unnumbered = Call { i: 0, acked: 0, attempt: 0, target: 0 };
        let encoded = self.encode(&self.program.again(request, &unnumbered, &mut Rng::new(0, 0, 0)));
        Ok(Tag::new(key, encoded.messages.first().map_or(&[], |(.., payload)| payload)))
    }

    /// Sends a new request; with `skips_full`, only to processes with room. Returns its number, and where the answer will come.
    pub fn ask(&mut self, request: &Request, tag: Option<Tag>, skips_full: bool) -> Result<(u64, Answer), Unsent> {
        let i = self.next;
        let request = self.requests.first_request(&self.program, i, |call| {
            self.program.again(request, &tag.map_or(call, |tag| call.tagged(tag)), &mut Rng::new(0, 0, 0))
        });
        let encoded = self.encode(&request);
        let destination = self.destination(&encoded);
        self.put(encoded, skips_full)?;
        self.next += 1;
        let now_ns = self.now_ns();
        // More than fit are not let in.
        if let Some(slot) = self.requests.adopt(&self.program, request, i, 0, now_ns, now_ns) {
            self.requests.set_tag(slot, tag);
            self.requests.set_destination(slot, destination, self.remotes[destination].link.end());
        }
        let (sender, answer) = oneshot::channel();
        self.waiting.insert(i, sender);
        Ok((i, answer))
    }

    /// Queues a request as it is. After an error no process gets it.
    pub fn queue(&mut self, request: &Request) -> Result<(), Unsent> {
        self.put(self.encode(request), false)
    }

    fn send_releases(&mut self, releases: &[Request]) {
        // Without a release, the answers expire.
        releases.iter().for_each(|release| drop(self.put(self.encode(release), true)));
    }

    fn send_again(&mut self, slot: usize) {
        let age_ns = self.requests.due_ns(slot).map_or(0, |due_ns| self.now_ns() - due_ns);
        let is_recent = Duration::from_nanos(age_ns) <= RESEND_MAX;
        let Some(request) = self.requests.request(slot).filter(|_| is_recent) else { return };
        let encoded = self.encode(request);
        let destination = self.destination(&encoded);
        // If the limit has been lowered since the first attempt, the request times out.
        let _ = self.put(encoded, true);
        self.requests.set_destination(slot, destination, self.remotes[destination].link.end());
    }

    /// Returns the link of a request, or the last one if it goes to several processes.
    fn destination(&self, encoded: &Collected) -> usize {
        encoded.messages.iter().rev().find_map(|(to, ..)| self.routes.link(*to)).unwrap_or(0)
    }

    fn encode(&self, request: &Request) -> Collected {
        Collected::of(&self.program, self.client, request)
    }

    fn put(&mut self, Collected { messages, error }: Collected, skips_full: bool) -> Result<(), Unsent> {
        error.map_or(Ok(()), |error| Err(Unsent::Failed(Error::Refused(error))))?;
        let bytes = messages.iter().map(|(.., payload)| payload.len()).max().unwrap_or(0);
        let limit = self.remotes.iter().filter_map(|remote| remote.link.message_bytes()).min().unwrap_or(MESSAGE_BYTES);
        if bytes > limit {
            return Err(Unsent::Failed(Error::RequestTooLong { bytes, limit }));
        }
        let mut links = messages.iter().filter_map(|(to, ..)| self.routes.link(*to));
        if let Some(link) = links.find(|link| !skips_full && !self.has_room(*link)) {
            return Err(Unsent::Full(link));
        }
        for (to, channel, payload) in &messages {
            if let Some(link) =
                self.routes.link(*to).filter(|link| !self.is_gone(*link) && (!skips_full || self.has_room(*link)))
            {
                self.remotes[link].link.put(*channel, payload);
                self.remotes[link].unwritten.notify_one();
            }
        }
        self.transfers.count(bytes, self.now_ns());
        Ok(())
    }

    /// Ends all sessions, so that the processes need not keep them until they expire.
    pub fn close(&mut self) {
        self.send_releases(&self.releases.closing(&self.program, &self.requests, self.is_unique));
        self.remotes.iter_mut().for_each(Remote::close);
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
        while let Some(message) = message::first(&bytes[taken..])? {
            taken += message.bytes;
            self.remotes[link].link.received(&message)?;
            if message.channel == frame::TOO_LONG {
                let notice = TooLong::decode(&message.payload)?;
                // A type that checks its values may refuse the excerpt. The request times out then.
                let _ = self.reply(notice.channel, notice.excerpt, Some(notice));
            } else if message.channel < frame::CONTROL {
                self.reply(message.channel, &message.payload, None)?;
            } else if message.channel == frame::FAILED {
                self.failed(crate::wire::decode(&message.payload)?);
            } else if message.channel == frame::NOT_RETAINED {
                self.requests.allow_other_answers(crate::wire::decode(&message.payload)?);
            } else if message.channel == frame::RETAINED {
                self.releases.expected(&self.program, &self.requests, crate::wire::decode(&message.payload)?);
            }
        }
        self.remotes[link].finish_sends();
        if self.remotes[link].link.acknowledge() {
            self.remotes[link].unwritten.notify_one();
        }
        let releases = self.releases.take_due(&self.program, &self.requests);
        self.send_releases(&releases);
        if !releases.is_empty() {
            // The caller runs before the writing tasks, and may exit as soon as it has its answer. Those write what does not fit.
            self.remotes.iter_mut().for_each(|remote| drop(remote.link.write()));
        }
        Ok(taken)
    }

    /// Handles a reply, or the excerpt of one that is `too_long`.
    fn reply(&mut self, channel: u16, payload: &[u8], too_long: Option<TooLong<'_>>) -> Result<(), WireError> {
        let reply = self.program.receive(channel, payload)?;
        let now_ns = self.now_ns();
        self.transfers.count(payload.len(), now_ns);
        let error = || too_long.map(|TooLong { bytes, limit, .. }| Error::ReplyTooLong { bytes, limit });
        match self.requests.reply(&self.program, &reply, payload, now_ns) {
            Outcome::Answered(request) => {
                self.window.answered(payload.len());
                self.timeouts.answered(request.last_attempt(), now_ns);
                if let Some(waiting) = self.waiting.remove(&request.i) {
                    // Whoever asked may have gone.
                    let _ = waiting.send(error().map_or(Ok(reply), Err));
                }
                let bytes = too_long.map_or(payload.len(), |notice| notice.bytes);
                self.releases.answered(&self.program, request.i, request.request, bytes);
            }
            Outcome::Notice | Outcome::Wrong => self.watchers.retain_mut(|watcher| watcher(&reply, error())),
            Outcome::Redirected(slot) => self.send_again(slot),
            Outcome::Duplicated | Outcome::Repeated | Outcome::Stale => {}
        }
        Ok(())
    }

    /// Ends the request that a failure notice names, unless it is over.
    fn failed(&mut self, number: u64) {
        let reused = idempotency::reusing_request(number).map(|i| (i, Error::IdempotencyKeyReused));
        let (i, error) = reused.unwrap_or((number, Error::Failed));
        if let Some(waiting) = self.waiting.remove(&i) {
            self.requests.forget(i);
            // The caller may have gone.
            let _ = waiting.send(Err(error));
        }
    }

    /// Sends overdue requests again.
    pub fn retry(&mut self) {
        let Some(after_ms) = self.program.retry_after_ms().filter(|_| !self.waiting.is_empty()) else { return };
        let now_ns = self.now_ns();
        let extension_ns = self.transfers.extension_ns(now_ns);
        let check = Check { after_ms, now_ns, extension_ns, is_failing_over: self.requests.is_failing_over(now_ns) };
        let is_degraded = self.is_degraded(now_ns);
        let is_queued =
            |link: usize, position| self.remotes[link].link.is_queued(position, now_ns, check.doubled_ns(0));
        let late = self.requests.retry_late(&self.program, &mut self.timeouts, &check, is_degraded, is_queued);
        late.into_iter().for_each(|slot| self.send_again(slot));
    }

    /// Returns whether a caller has waited longer than `age` for its reply.
    pub fn has_call_older_than(&self, age: Duration) -> bool {
        let limit_ns = self.now_ns().saturating_sub(age.as_nanos() as u64);
        self.requests.all_waiting().any(|it| it.due_ns < limit_ns && self.waiting.contains_key(&it.i))
    }

    fn now_ns(&self) -> u64 {
        self.started.elapsed().as_nanos() as u64
    }
}

/// The reason why a request was not sent.
pub(super) enum Unsent {
    /// The queue of this link has no room for now.
    Full(usize),
    Failed(Error),
}
