//! Runs the handlers of effects beside the event loop of a node.
//!
//! The running attempts of one key share a thread, so a handler that blocks delays no other key. All threads use one tokio runtime, and
//! so can share connections. The runtime's own thread drives I/O and enforces the time limit.
//!
//! A blocked thread cannot be cancelled, so each attempt that times out may leak one. Once many have leaked, the keys with such attempts
//! are throttled, and the others still get threads.

use super::Services;
use super::agenda::{ATTEMPT_TIMEOUT, Run};
use super::command::Chore;
use super::describe::Returned;
use std::cell::{Cell, RefCell};
use std::collections::HashMap;
use std::rc::Rc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::task::Poll;
use std::time::Duration;
use suki_runtime::clock::monotonic_ms;
use suki_runtime::{log, poison};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::task::{LocalSet, spawn_blocking, spawn_local};
use tracing::Instrument;

/// The threads beyond those that running attempts explain, from which on keys are throttled.
const LEAKED_MAX: usize = 1_024;
/// The multiple of that limit from which any failure throttles a key, because a handler with its own timeout leaks threads too.
const ANY_FAILURE_FACTOR: usize = 4;
/// The time between two attempts of a throttled key.
const THROTTLE_MS: i64 = 600_000;
/// The size of tokio's pool. The slots for effects and the throttling keep it from being reached.
const THREADS_MAX: usize = 1 << 20;

/// A service and one of its keys.
type Owner = (Vec<u8>, String);
/// The queue of a key's thread, which ends when this is dropped.
type Worker = UnboundedSender<(Run, oneshot::Sender<Returned>)>;

/// The threads that run effects. Dropping the executor cancels the attempts.
pub(super) struct Executor {
    runs: UnboundedSender<Run>,
    finished: mpsc::Receiver<(u8, Chore)>,
}

impl Executor {
    /// Starts the thread of the runtime.
    pub fn start(services: Services) -> Result<Self, String> {
        Self::with_limits(services, ATTEMPT_TIMEOUT, LEAKED_MAX)
    }

    fn with_limits(services: Services, timeout: Duration, leaked_max: usize) -> Result<Self, String> {
        let ((runs, mut queue), (report, finished)) = (unbounded_channel::<Run>(), mpsc::channel());
        let threads = Arc::new(AtomicUsize::new(0));
        let (started, stopped) = (threads.clone(), threads.clone());
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .max_blocking_threads(THREADS_MAX)
            .on_thread_start(move || {
                // Tokio catches the panics of tasks. Without the guards, the panic hook would end the process before that.
                poison::guard_thread();
                started.fetch_add(1, Ordering::Relaxed);
            })
            .on_thread_stop(move || _ = stopped.fetch_sub(1, Ordering::Relaxed))
            .build()
            .map_err(|error| error.to_string())?;
        let body = move || {
            poison::guard_thread();
            let (running, workers, late) = Default::default();
            let pool = Rc::new(Pool { services, timeout, leaked_max, threads, running, workers, late });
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
        Ok(Executor { runs, finished })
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

struct Pool {
    services: Services,
    timeout: Duration,
    leaked_max: usize,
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
        let result = self.attempt((call.service.into(), call.key.into()), run.clone()).await;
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
        let worker =
            self.workers.borrow_mut().entry(owner.clone()).or_insert_with(|| start_worker(self.services)).clone();
        let (reply, result) = oneshot::channel();
        let _ = worker.send((run, reply));
        self.running.set(self.running.get() + 1);
        let result = tokio::time::timeout(self.timeout, result).await;
        self.running.set(self.running.get() - 1);
        drop(worker);
        let is_exhausted = self.leaked() >= ANY_FAILURE_FACTOR * self.leaked_max;
        let (mut workers, mut late) = (self.workers.borrow_mut(), self.late.borrow_mut());
        // After a timeout the thread may be blocked, so later attempts get another one.
        if result.is_err() || workers.get(&owner).is_some_and(|worker| worker.strong_count() == 1) {
            workers.remove(&owner);
        }
        if result.is_err() || (is_exhausted && !matches!(result, Ok(Ok(Ok(_))))) {
            late.retain(|_, last| monotonic_ms() - *last < 2 * THROTTLE_MS);
            late.insert(owner, monotonic_ms());
        } else {
            late.remove(&owner);
        }
        let Ok(result) = result else { return Err(format!("no result within {:?}", self.timeout)) };
        result.unwrap_or_else(|_| Err("it has panicked".into()))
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
            if leaked >= self.leaked_max && monotonic_ms() - *last < THROTTLE_MS {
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

fn start_worker(services: Services) -> Worker {
    let (worker, mut queue): (Worker, _) = unbounded_channel();
    spawn_blocking(move || {
        tokio::runtime::Handle::current().block_on(LocalSet::new().run_until(async move {
            while let Some((run, mut reply)) = queue.recv().await {
                spawn_local(async move {
                    let result = handle(services, &run, &mut reply).await;
                    reply.send(result).is_ok()
                });
            }
        }));
    });
    worker
}

/// Runs a handler until it ends, or its `reply` is no longer awaited.
async fn handle(services: Services, run: &Run, reply: &mut oneshot::Sender<Returned>) -> Returned {
    let (call, traceparent) = (run.message.call.parts(), run.message.traceparent.as_deref());
    let (service, effect) = services.find_effect(call)?;
    let mut running = (effect.start)(run.attempt(), call.arguments)?;
    let running = std::future::poll_fn(|context| {
        if reply.poll_closed(context).is_ready() {
            return Poll::Ready(Err("it was cancelled".into()));
        }
        let _label = poison::MethodLabel::new(service.name, effect.name).at(call.key);
        poison::catch_message(|| running.as_mut().poll(context)).map_err(|why| format!("it has panicked: {why}"))?
    });
    running
        .instrument(tracing::info_span!("effect", name = %call, id = run.id, attempt = run.attempt, traceparent))
        .await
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

    #[test]
    fn blocked_threads_time_out_and_throttle_only_their_own_keys() {
        let _closed = GATE.write();
        let executor = Executor::with_limits(Courier::service(), Duration::from_secs(3), 100).expect("a thread");
        let start = |key, mode| {
            let call = MethodCall::new("Courier", key, "deliver", &[mode]).expect("a short key");
            let message = Message { call, then: None, traceparent: None };
            executor.run(Run { effect: 1, id: "id".into(), attempt: 1, message, error: None });
        };
        let ends_with = |text| format!("{:?}", executor.finished.recv_timeout(Duration::from_secs(60))).contains(text);
        start("inline", 1);
        (0..520).for_each(|_| start("pool", 2));
        assert!((0..521).all(|_| ends_with("no result within")));
        start("other", 0);
        assert!(ends_with("FinishEffect"));
        start("pool", 2);
        assert!(ends_with("it was not started"));
    }

    #[test]
    fn far_above_the_limit_any_failure_throttles_its_key() {
        let executor = Executor::with_limits(Courier::service(), ATTEMPT_TIMEOUT, 0).expect("a thread");
        for is_throttled in [false, true] {
            let call = MethodCall::new("Courier", "a", "missing", &[0]).expect("a short key");
            let message = Message { call, then: None, traceparent: None };
            executor.run(Run { effect: 1, id: "id".into(), attempt: 1, message, error: None });
            let end = format!("{:?}", executor.finished.recv_timeout(Duration::from_secs(60)));
            assert_eq!(end.contains("it was not started"), is_throttled, "{end}");
        }
    }
}
