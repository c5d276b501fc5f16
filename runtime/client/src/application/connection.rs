//! The tasks of an application's client: they connect, read, write and retry.

use super::error::Error;
use super::options::Options;
use super::state::{Object, State, Unsent, Watcher};
use super::survey::{MemberStatus, survey};
use crate::dial::{LinkHandle, dial, stay_connected};
use crate::erased::{Reply, Request};
use crate::handshake::Access;
use crate::limits::OUTSTANDING_MAX;
use crate::link::Greeting;
use crate::transport::Writing;
use crate::wire::WireError;
use crate::wire::hello::{From, Refusal, Welcome};
use crate::{Membership, Place, Plan, vacancy};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore};
use tokio::task::AbortHandle;
use tokio::time::{Instant, sleep, timeout};

/// Time between two attempts to connect: first, and at most.
const REDIAL: (Duration, Duration) = (Duration::from_millis(10), Duration::from_millis(500));
/// How long members are waited for that are missing when a client connects, if each location has another one.
const ABSENT_MAX: Duration = Duration::from_secs(1);
/// Interval at which a client that does not retry frees the spare memory of its queues.
const TRIM_TICK: Duration = Duration::from_secs(1);

/// The connections of a client to all processes that it talks to. Dropping it ends them, and the client's sessions.
pub struct Connection {
    shared: Arc<Shared>,
    outstanding: Semaphore,
    /// Calls wait for the congestion window one at a time, in order of arrival.
    turnstile: Semaphore,
    tasks: Vec<AbortHandle>,
}

struct Shared {
    state: Mutex<State>,
    access: Arc<Access>,
    /// Notified when a connection is made or refused, and when queues or the window may have room.
    changed: Notify,
}

impl Shared {
    /// Nothing waits while it holds the state.
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn missing(&self) -> Option<String> {
        self.state().describe_missing()
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.close();
    }
}

impl Connection {
    /// Connects to the processes of `program`.
    pub(super) async fn open(program: Object, options: Options) -> Result<Self, Error> {
        let state = State::new(program, options.client);
        let membership = Membership::read_for_client(&options.membership, state.plan())?;
        let access = Arc::new(Access::new(state.plan().program, membership, options.tls.as_deref())?);
        let links = state.routes().places.len();
        let shared = Arc::new(Shared { state: Mutex::new(state), access, changed: Notify::new() });
        let mut tasks = Vec::with_capacity(2 * links + 1);
        for link in 0..links {
            tasks.push(tokio::spawn(connect(Handle { shared: Arc::clone(&shared), link })).abort_handle());
            tasks.push(tokio::spawn(write(Arc::clone(&shared), link)).abort_handle());
        }
        tasks.push(tokio::spawn(maintain(Arc::clone(&shared))).abort_handle());
        let outstanding = Semaphore::new(options.outstanding.clamp(1, OUTSTANDING_MAX));
        let connection = Self { shared, outstanding, turnstile: Semaphore::new(1), tasks };
        connection.ready(options.timeout).await?;
        Ok(connection)
    }

    /// Waits until requests can be sent.
    async fn ready(&self, patience: Duration) -> Result<(), Error> {
        let started = Instant::now();
        loop {
            let changed = self.shared.changed.notified();
            if self.shared.state().is_ready(started.elapsed() >= ABSENT_MAX.min(patience))? {
                return Ok(());
            }
            if started.elapsed() >= patience {
                let missing = self.shared.state().missing();
                let (process, why) = missing.unwrap_or_else(|| ("a process".into(), "it is too slow".into()));
                return Err(Error::Unreachable { process, why });
            }
            // Whether time has passed is looked at again even if nothing changes.
            let _ = timeout(REDIAL.1.min(patience.saturating_sub(started.elapsed())), changed).await;
        }
    }

    /// Sends a request, which may have an idempotency `key`, and waits for its answer.
    pub(super) async fn call(&self, request: Request, key: Option<&str>, patience: Duration) -> Result<Reply, Error> {
        let tag = key.map(|key| self.shared.state().tag(&request, key)).transpose()?;
        let mut is_sent = false;
        let answered = timeout(patience, async {
            // The futures that wait are boxed, because most calls need none of them and a small future is cheap to move.
            let _permit = match self.outstanding.try_acquire() {
                Ok(permit) => Some(permit),
                Err(_) => Box::pin(self.outstanding.acquire()).await.ok(),
            };
            if self.turnstile.available_permits() == 0 || !self.shared.state().admits_call() {
                Box::pin(self.window()).await;
            }
            let mut skips_full = false;
            let (i, answer) = loop {
                let asked = self.shared.state().ask(&request, tag, skips_full);
                match asked {
                    Ok(asked) => break asked,
                    Err(Unsent::Failed(error)) => return Err(error),
                    Err(Unsent::Full(link)) => skips_full = !Box::pin(self.room_for_call(link)).await,
                }
            };
            drop(request);
            is_sent = true;
            let mut asked = Asked { shared: &self.shared, i: Some(i) };
            let answer = answer.await.ok();
            // The reader has removed an answered request, and notified other calls.
            asked.i.take_if(|_| answer.is_some());
            Ok(answer)
        });
        match answered.await {
            Ok(Ok(Some(result))) => result,
            Ok(Err(error)) => Err(error),
            Ok(Ok(None)) | Err(_) if is_sent => Err(self.timed_out(patience)),
            Ok(Ok(None)) | Err(_) => Err(self.busy(patience)),
        }
    }

    /// Sends an input, and waits until every process that it goes to has acknowledged it.
    pub(super) async fn send(&self, request: Request, patience: Duration) -> Result<(), Error> {
        let started = Instant::now();
        for (link, acknowledgement) in self.queue(request, State::send, patience).await? {
            match timeout(patience.saturating_sub(started.elapsed()), acknowledgement).await {
                Ok(Ok(())) => {}
                Ok(Err(_)) => return Err(self.shared.state().interrupted(link)),
                Err(_) => return Err(self.shared.state().overdue(link, patience)),
            }
        }
        Ok(())
    }

    /// Queues a request with `put`, as soon as its links have room.
    pub(super) async fn queue<T>(
        &self,
        request: Request,
        put: fn(&mut State, &Request) -> Result<T, Unsent>,
        patience: Duration,
    ) -> Result<T, Error> {
        let queued = timeout(patience, async move {
            loop {
                let link = match put(&mut self.shared.state(), &request) {
                    Ok(queued) => return Ok(queued),
                    Err(Unsent::Failed(error)) => return Err(error),
                    Err(Unsent::Full(link)) => link,
                };
                self.room(link).await;
            }
        });
        queued.await.unwrap_or_else(|_| Err(self.busy(patience)))
    }

    /// Waits for room in the congestion window, behind the calls that came earlier.
    async fn window(&self) {
        let _turn = self.turnstile.acquire().await;
        self.until(State::admits_call).await;
    }

    /// Waits for [room](Self::room). Returns false if the request should be left to a retry instead.
    async fn room_for_call(&self, link: usize) -> bool {
        let patience = self.shared.state().room_patience(link);
        match patience {
            Some(time) => timeout(time, self.room(link)).await.is_ok(),
            None => {
                self.room(link).await;
                true
            }
        }
    }

    /// Waits until a process takes what is sent to it. Requests for other processes do not wait for this one.
    async fn room(&self, link: usize) {
        self.until(|state| state.has_room(link)).await;
    }

    async fn until(&self, holds: impl Fn(&mut State) -> bool) {
        loop {
            let changed = self.shared.changed.notified();
            if holds(&mut self.shared.state()) {
                return;
            }
            changed.await;
        }
    }

    pub(super) fn timed_out(&self, after: Duration) -> Error {
        Error::TimedOut { after, missing: self.shared.missing() }
    }

    fn busy(&self, after: Duration) -> Error {
        Error::Busy { after, missing: self.shared.missing() }
    }

    /// Asks every process of the program for its state. Takes at most a second.
    pub async fn survey(&self) -> Vec<MemberStatus> {
        let plan = self.shared.state().plan();
        survey(plan, &self.shared.access).await
    }

    /// Returns the reason why no request can be sent, if some kind of process has no connection.
    pub fn outage(&self) -> Option<String> {
        self.shared.state().outage().map(|error| error.to_string())
    }

    /// Ends all connections and sessions, as dropping it does. Later requests time out.
    pub fn close(&self) {
        self.tasks.iter().for_each(AbortHandle::abort);
        self.shared.state().close();
    }

    pub(super) fn add_watcher(&self, watcher: Watcher) {
        self.shared.state().add_watcher(watcher);
    }
}

/// A request that was sent. It is forgotten when nobody waits any longer.
struct Asked<'a> {
    shared: &'a Shared,
    /// Its number, until it is answered.
    i: Option<u64>,
}

impl Drop for Asked<'_> {
    fn drop(&mut self) {
        if let Some(i) = self.i {
            self.shared.state().forget(i);
            self.shared.changed.notify_waiters();
        }
    }
}

/// The link to one process.
struct Handle {
    shared: Arc<Shared>,
    link: usize,
}

impl Handle {
    /// Changes the state, and wakes the calls that wait for a connection or for room in a queue.
    fn change<T>(&self, change: impl FnOnce(&mut State) -> T) -> T {
        let result = change(&mut self.shared.state());
        self.shared.changed.notify_waiters();
        result
    }
}

impl LinkHandle for Handle {
    fn target(&self) -> (&'static Plan, &Access, Place) {
        let state = self.shared.state();
        (state.plan(), &self.shared.access, state.routes().places[self.link])
    }

    fn redial(&self) -> (Duration, Duration) {
        (REDIAL.0, self.shared.state().routes().redial_max(self.link, REDIAL.1))
    }

    fn skips_attempt(&self, waited: Duration) -> bool {
        let may_skip = {
            let state = self.shared.state();
            let (routes, is_overdue) = (state.routes(), state.has_call_older_than(vacancy::OVERDUE));
            routes.can_rejoin[self.link] && waited < vacancy::interval(routes.places.len(), is_overdue)
        };
        let (plan, access, place) = self.target();
        may_skip && vacancy::is_vacant(&access.membership, plan, place)
    }

    fn hello(&self) -> From {
        self.shared.state().hello(self.link)
    }

    fn greeted(&self, writing: Writing, answer: Result<Welcome, Refusal>) -> Greeting {
        self.change(|state| state.greeted(self.link, writing, answer))
    }

    fn take(&self, bytes: &[u8]) -> Result<usize, WireError> {
        self.change(|state| state.take(self.link, bytes))
    }

    fn lost(&self, why: &std::io::Error) {
        self.change(|state| state.lost(self.link, why.to_string()));
    }
}

async fn connect(link: Handle) {
    let reading = dial(&link).await.ok();
    stay_connected(link, reading).await;
}

/// Writes requests, all that there are at a time.
async fn write(shared: Arc<Shared>, link: usize) {
    let unwritten = shared.state().unwritten(link);
    loop {
        unwritten.notified().await;
        loop {
            let blocked = shared.state().write(link);
            shared.changed.notify_waiters();
            match blocked {
                // A connection that has ended is always writable, and the next one is written when it is there.
                Some(writing) if writing.writable().await.is_ok() => {}
                Some(_) | None => break,
            }
        }
    }
}

/// Sends overdue requests again, adapts the congestion window and frees spare memory.
async fn maintain(shared: Arc<Shared>) {
    loop {
        let pause = shared.state().retry_interval().unwrap_or(TRIM_TICK);
        sleep(pause).await;
        shared.state().retry();
        if shared.state().adapt_window() {
            shared.state().trim();
            shared.changed.notify_waiters();
        }
    }
}
