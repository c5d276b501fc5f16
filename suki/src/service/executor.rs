//! Runs the handlers of effects beside the event loop of a node.
//!
//! The running attempts of one key share a thread, so a handler that blocks delays no other key. All threads use one tokio runtime, and
//! so can share connections. The runtime's own thread drives I/O and enforces the time limit.
//!
//! A blocked thread cannot be cancelled, so each attempt that times out may leak one. Once many have leaked, the keys with such attempts
//! are throttled, and the others still get threads. If leaks use up the pool nevertheless, only a restart of the node frees it.

use super::Services;
use super::agenda::{ATTEMPT_TIMEOUT, Run};
use super::command::Chore;
use super::describe::Returned;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::task::Poll;
use std::time::Duration;
use suki_runtime::clock::monotonic_ms;
use suki_runtime::watchdog::crashes::{CallId, Tracker};
use suki_runtime::{log, poison};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_blocking, spawn_local};
use tracing::Instrument;

const LIMITS: Limits = Limits { timeout: ATTEMPT_TIMEOUT, threads: 4_096, workers: 1_024, leaked: 1_024 };
/// The multiple of [`Limits::leaked`] from which any failure throttles a key, because a handler with its own timeout leaks threads too.
const ANY_FAILURE_FACTOR: usize = 2;
/// The time between two attempts of a throttled key.
const THROTTLE_MS: i64 = 600_000;
/// The checks of the pool within one time limit. Counting them keeps a suspended process from being taken for an exhausted one.
const CHECKS: u32 = 10;

#[derive(Clone, Copy)]
struct Limits {
    timeout: Duration,
    /// The size of tokio's pool, which has the threads of keys and those of `spawn_blocking`.
    threads: usize,
    /// The keys with their own thread. Further ones share one for each service, which leaves room for `spawn_blocking`.
    workers: usize,
    /// The threads beyond those that running attempts explain, from which on keys are throttled.
    leaked: usize,
}

/// A service and one of its keys, or none for its shared thread.
type Owner = (Vec<u8>, Option<String>);
/// The queue of a key's thread, which ends when this is dropped.
type Worker = UnboundedSender<(Run, oneshot::Sender<Returned>)>;

/// The threads that run effects. Dropping the executor cancels the attempts.
pub(super) struct Executor {
    runs: UnboundedSender<Run>,
    finished: mpsc::Receiver<(u8, Chore)>,
    is_exhausted: Arc<AtomicBool>,
}

impl Executor {
    /// Starts the thread of the runtime.
    pub fn start(services: Services) -> Result<Self, String> {
        Self::with_limits(services, LIMITS)
    }

    fn with_limits(services: Services, limits: Limits) -> Result<Self, String> {
        let ((runs, mut queue), (report, finished)) = (unbounded_channel::<Run>(), mpsc::channel());
        let threads = Arc::new(AtomicUsize::new(0));
        let (started, stopped) = (threads.clone(), threads.clone());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(limits.threads)
            .on_thread_start(move || {
                // Tokio catches the panics of tasks. Without the guards, the panic hook would end the process before that.
                poison::guard_thread();
                started.fetch_add(1, Ordering::Relaxed);
            })
            .on_thread_stop(move || _ = stopped.fetch_sub(1, Ordering::Relaxed))
            .build()
            .map_err(|error| error.to_string())?;
        let is_exhausted = Arc::new(AtomicBool::new(false));
        runtime.spawn(watch_pool(limits.timeout, is_exhausted.clone()));
        let tracker = Tracker::current();
        let body = move || {
            poison::guard_thread();
            let (running, workers, late) = Default::default();
            let pool = Rc::new(Pool { services, tracker, limits, threads, running, workers, late });
            LocalSet::new().block_on(&runtime, async move {
                while let Some(run) = queue.recv().await {
                    let (pool, report) = (pool.clone(), report.clone());
                    spawn_local(async move { report.send(pool.perform(run).await).is_ok() });
                }
            });
            // Blocking tasks cannot be cancelled, and must not be waited for.
            runtime.shutdown_background();
        };
        std::thread::Builder::new().name("effects".into()).spawn(body).map_err(|error| error.to_string())?;
        Ok(Executor { runs, finished, is_exhausted })
    }

    /// Returns whether no thread has become free for the whole time limit, so that no key can start an attempt.
    pub fn is_exhausted(&self) -> bool {
        self.is_exhausted.load(Ordering::Relaxed)
    }

    /// Starts an attempt. If it is lost, its lease expires.
    pub fn run(&self, run: Run) {
        let _ = self.runs.send(run);
    }

    /// Takes the attempts that have ended.
    pub fn finished(&self) -> Vec<(u8, Chore)> {
        self.finished.try_iter().collect()
    }
}

/// Sets the flag once an empty task has waited `timeout` for a thread. That also detects a lower limit of the operating system.
async fn watch_pool(timeout: Duration, is_exhausted: Arc<AtomicBool>) {
    let (mut probe, mut checks) = (spawn_blocking(|| ()), 0);
    while checks < CHECKS {
        tokio::time::sleep(timeout / CHECKS).await;
        (probe, checks) = if probe.is_finished() { (spawn_blocking(|| ()), 0) } else { (probe, checks + 1) };
    }
    is_exhausted.store(true, Ordering::Relaxed);
}

struct Pool {
    services: Services,
    tracker: Tracker,
    limits: Limits,
    threads: Arc<AtomicUsize>,
    running: Cell<usize>,
    workers: RefCell<HashMap<Owner, Worker>>,
    /// The keys whose last attempt may have leaked a thread, each with the time of its last failure or start.
    late: RefCell<HashMap<Owner, i64>>,
}

impl Pool {
    /// Runs an attempt, and logs its failure.
    async fn perform(&self, run: Run) -> (u8, Chore) {
        let call = run.message.call.parts();
        let result = self.attempt((call.service.into(), Some(call.key.into())), run.clone()).await;
        if let Err(why) = &result {
            let (Run { attempt, id, .. }, key) = (&run, call.key);
            log::plain(&format!(
                "warning: attempt {attempt} at the effect `{call}` ({id}) of the key {key:?} failed: {why}"
            ));
        }
        run.finished(result)
    }

    async fn attempt(&self, owner: Owner, run: Run) -> Returned {
        self.admit(&owner)?;
        let owner = self.assign(owner);
        let start = || start_worker(self.services, self.tracker.clone());
        let worker = self.workers.borrow_mut().entry(owner.clone()).or_insert_with(start).clone();
        let (reply, result) = oneshot::channel();
        let _ = worker.send((run, reply));
        self.running.set(self.running.get() + 1);
        let result = tokio::time::timeout(self.limits.timeout, result).await;
        self.running.set(self.running.get() - 1);
        drop(worker);
        let is_scarce = self.leaked() >= ANY_FAILURE_FACTOR * self.limits.leaked;
        let (mut workers, mut late) = (self.workers.borrow_mut(), self.late.borrow_mut());
        // After a timeout the thread may be blocked, so later attempts get another one.
        if result.is_err() || workers.get(&owner).is_some_and(|worker| worker.strong_count() == 1) {
            workers.remove(&owner);
        }
        if result.is_err() || (is_scarce && !matches!(result, Ok(Ok(Ok(_))))) {
            late.retain(|_, last| monotonic_ms() - *last < 2 * THROTTLE_MS);
            late.insert(owner, monotonic_ms());
        } else {
            late.remove(&owner);
        }
        let Ok(result) = result else { return Err(format!("no result within {:?}", self.limits.timeout)) };
        result.unwrap_or_else(|_| Err("it has panicked".into()))
    }

    /// Returns the owner of the thread for an attempt. No key is blamed for the failures on a shared one.
    fn assign(&self, owner: Owner) -> Owner {
        let workers = self.workers.borrow();
        if workers.len() < self.limits.workers || workers.contains_key(&owner) { owner } else { (owner.0, None) }
    }

    /// Counts the threads that no running attempt explains.
    fn leaked(&self) -> usize {
        let explained = self.workers.borrow().len() + self.running.get();
        self.threads.load(Ordering::Relaxed).saturating_sub(explained)
    }

    /// Fails if the key is throttled.
    fn admit(&self, owner: &Owner) -> Result<(), String> {
        let leaked = self.leaked();
        if let Some(last) = self.late.borrow_mut().get_mut(owner) {
            if leaked >= self.limits.leaked && monotonic_ms() - *last < THROTTLE_MS {
                return Err(format!(
                    "it was not started, because attempts that have timed out still block {leaked} threads; give blocking calls a \
                     timeout, or restart the node"
                ));
            }
            *last = monotonic_ms();
        }
        Ok(())
    }
}

fn start_worker(services: Services, tracker: Tracker) -> Worker {
    let (worker, mut queue): (Worker, _) = unbounded_channel();
    spawn_blocking(move || {
        tokio::runtime::Handle::current().block_on(LocalSet::new().run_until(async move {
            while let Some((run, mut reply)) = queue.recv().await {
                let tracker = tracker.clone();
                spawn_local(async move {
                    let result = handle(services, &tracker, &run, &mut reply).await;
                    reply.send(result).is_ok()
                });
            }
        }));
    });
    worker
}

/// Runs a handler until it ends, or its `reply` is no longer awaited.
async fn handle(services: Services, tracker: &Tracker, run: &Run, reply: &mut oneshot::Sender<Returned>) -> Returned {
    let (call, traceparent) = (run.message.call.parts(), run.message.traceparent.as_deref());
    let (service, effect) = services.find_effect(call)?;
    let (id, name) = (CallId::unlogged(run.id.as_bytes()), [service.name, effect.name]);
    if tracker.is_fatal(id) {
        return Err("it was not started, because it has crashed this node twice".into());
    }
    let mut running = (effect.start)(run.attempt(), call.arguments)?;
    let running = std::future::poll_fn(|context| {
        if reply.poll_closed(context).is_ready() {
            return Poll::Ready(Err("it was cancelled".into()));
        }
        let _label = poison::MethodLabel::new(service.name, effect.name).at(call.key);
        let _named = tracker.name(id, name, call.key);
        poison::catch_message(|| running.as_mut().poll(context)).map_err(|why| format!("it has panicked: {why}"))?
    });
    let span = tracing::info_span!("effect", name = %call, id = run.id, attempt = run.attempt, traceparent);
    let result = running.instrument(span).await;
    tracker.acquit(id);
    result
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::service::Attempt;
    use crate::service::agenda::Message;
    use crate::service::call::MethodCall;
    use std::sync::RwLock;

    static GATE: RwLock<()> = RwLock::new(());

    #[suki::data]
    #[derive(Default)]
    struct Courier;

    #[suki::service]
    impl Courier {
        /// Blocks its own thread for 1, and one of the pool for 2.
        async fn deliver(_: Attempt, mode: u8) -> Result<(), tokio::task::JoinError> {
            let block_in = move |blocking| drop((mode == blocking).then(|| GATE.read()));
            block_in(1);
            tokio::time::sleep(Duration::from_millis(1)).await;
            spawn_blocking(move || block_in(2)).await
        }
    }

    /// Starts an executor while the gate is closed.
    fn executor(timeout_s: u64, limits: Limits) -> (Executor, impl Sized) {
        let (closed, timeout) = (GATE.write(), Duration::from_secs(timeout_s));
        (Executor::with_limits(Courier::service(), Limits { timeout, ..limits }).expect("a thread"), closed)
    }

    impl Executor {
        fn begin(&self, key: impl ToString, effect: &str, mode: u8) {
            let call = MethodCall::new("Courier", &key.to_string(), effect, &[mode]).expect("a short key");
            let message = Message { call, then: None, traceparent: None };
            self.run(Run { effect: 1, id: "id".into(), attempt: 1, message, error: None });
        }

        fn ends_with(&self, text: &str) -> bool {
            format!("{:?}", self.finished.recv_timeout(Duration::from_secs(60))).contains(text)
        }
    }

    #[test]
    fn blocked_threads_time_out_and_throttle_only_their_own_keys() {
        let (executor, _closed) = executor(3, Limits { leaked: 100, ..LIMITS });
        executor.begin("inline", "deliver", 1);
        (0..520).for_each(|_| executor.begin("pool", "deliver", 2));
        assert!((0..521).all(|_| executor.ends_with("no result within")));
        executor.begin("other", "deliver", 0);
        assert!(executor.ends_with("FinishEffect"));
        executor.begin("pool", "deliver", 2);
        assert!(executor.ends_with("it was not started") && !executor.is_exhausted());
    }

    #[test]
    fn far_above_the_limit_any_failure_throttles_its_key() {
        let (executor, _closed) = executor(30, Limits { leaked: 0, ..LIMITS });
        for is_throttled in [false, true] {
            executor.begin("a", "missing", 0);
            assert_eq!(executor.ends_with("it was not started"), is_throttled);
        }
    }

    #[test]
    fn more_keys_than_threads_complete_their_effects() {
        let (executor, _closed) = executor(10, Limits { threads: 8, workers: 2, ..LIMITS });
        (0..100).for_each(|key| executor.begin(key, "deliver", 0));
        assert!((0..100).all(|_| executor.ends_with("FinishEffect")));
    }

    #[test]
    fn a_pool_whose_threads_have_all_leaked_is_reported() {
        let (executor, _closed) = executor(1, Limits { threads: 8, ..LIMITS });
        (0..8).for_each(|key| executor.begin(key, "deliver", 1));
        assert!((0..6_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            executor.is_exhausted()
        }));
    }
}
