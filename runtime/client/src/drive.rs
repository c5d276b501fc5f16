//! The load driver as a process: connects, sends requests, measures, checks and reports.

mod connect;
mod play;
mod proxy;
mod write;

use super::check::Spec;
use super::driver::{Driver, Phase};
use super::figures::Figures;
use super::load::Load;
use super::logs;
use super::program::Program;
use super::report;
use super::think::TICK;
use crate::check::{Tally, Verdict};
use crate::cpu_time::thread_cpu_ns;
use crate::handshake::{Access, greet};
use crate::wire::hello::From;
use crate::{ClientId, Membership};
use connect::connect_all;
pub use play::play;
pub(crate) use play::play_lines;
pub use proxy::{Proxy, Subscriber, drive_through};
use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;
use suki_runtime_base::limits::CLIENTS_PER_IDENTITY;
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio::time::{Instant, MissedTickBehavior, interval, sleep};
use write::write;

/// Interval at which requests are sent if a rate is given.
const RATE_TICK: Duration = Duration::from_millis(1);
/// With a rate, the latency of a request counts from when it was due if it was sent this much later.
const LATE: Duration = Duration::from_millis(3);
/// Interval of progress reports.
const PROGRESS: Duration = Duration::from_millis(200);

/// The result of a run.
pub struct Outcome {
    /// Counts and latencies.
    pub figures: Figures,
    /// CPU time of this thread while it was measured.
    pub cpu_ns: u64,
    /// The result of the history check; none if the checker has panicked.
    pub tally: Option<Tally>,
    /// Whether logs agree that have to; none if there are none, or if their folder is unknown.
    pub atomic: Option<Verdict>,
}

struct Shared<P: Program, S: Spec> {
    driver: RefCell<Driver<P, S>>,
    /// Notified when there is something to write.
    dirty: Notify,
    access: Access,
}

impl<P: Program, S: Spec<Request = P::Request, Reply = P::Reply>> Shared<P, S> {
    fn new(program: P, spec: S, load: Load) -> Result<Rc<Self>, String> {
        let plan = program.plan();
        let membership = Membership::read_for_client(&load.membership, plan).map_err(|error| error.to_string())?;
        let access = Access::new(plan.program, membership, load.tls.as_deref()).map_err(|error| error.to_string())?;
        let driver = Driver::new(program, spec, load).map_err(|error| format!("cannot start a thread: {error}"))?;
        Ok(Rc::new(Shared { driver: RefCell::new(driver), dirty: Notify::new(), access }))
    }
}

/// Drives `program` with `load` on this thread.
///
/// # Errors
/// Describes why it cannot run.
pub fn drive<P, S>(program: P, spec: S, load: Load, emit: impl FnMut(report::Event)) -> Result<Outcome, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let shared = Shared::new(program, spec, load)?;
    block_on(async {
        connect_all(&shared).await?;
        spawn_local(write(Rc::clone(&shared)));
        run(shared, emit).await
    })
}

fn block_on<T>(future: impl Future<Output = Result<T, String>>) -> Result<T, String> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| format!("cannot create the event loop: {error}"))?;
    tokio::task::LocalSet::new().block_on(&runtime, future)
}

async fn run<P, S>(shared: Rc<Shared<P, S>>, mut emit: impl FnMut(report::Event)) -> Result<Outcome, String>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    spawn_local(run_timers(Rc::clone(&shared)));
    let load = shared.driver.borrow().load.clone();
    emit(report::Event::Ready);
    if load.rate_per_s.is_some() {
        spawn_local(issue_at_rate(Rc::clone(&shared)));
    }
    let begin = |phase| {
        let mut driver = shared.driver.borrow_mut();
        driver.enter(phase);
        let now_ns = driver.now_ns();
        (0..driver.clients()).for_each(|client| driver.refill(client, now_ns));
        shared.dirty.notify_one();
    };
    let is_timed = load.requests.is_none();
    if is_timed {
        begin(Phase::WarmUp);
        wait(&shared, load.warm_up, &mut emit, |_| false).await;
        shared.driver.borrow_mut().enter(Phase::Begin);
        wait(&shared, load.measure, &mut emit, |driver| driver.phase() != Phase::Begin).await;
        // If a wave takes longer than the whole measurement, it starts at any time.
        if shared.driver.borrow().phase() == Phase::Begin {
            shared.driver.borrow_mut().enter(Phase::Measure);
        }
    }
    emit(report::Event::Begin);
    let cpu_ns = thread_cpu_ns();
    if is_timed {
        wait(&shared, load.measure, &mut emit, |_| false).await;
        shared.driver.borrow_mut().enter(Phase::End);
        // The measurement ends with a complete wave, unless that takes too long.
        wait(&shared, load.measure, &mut emit, |driver| driver.phase() != Phase::End).await;
    } else {
        begin(Phase::Measure);
        let mut idle = IdleTime::new(load.settle);
        // Who waits for answers that do not come may never get to ask the rest.
        let asks_by_itself = load.rate_per_s.is_some();
        let is_over = |driver: &Driver<P, S>| match (driver.waiting(), driver.has_asked_all()) {
            (0, has_asked_all) => has_asked_all,
            (_, has_asked_all) => idle.is_too_long(driver) && (has_asked_all || !asks_by_itself),
        };
        wait(&shared, Duration::MAX, &mut emit, is_over).await;
    }
    let cpu_ns = thread_cpu_ns() - cpu_ns;
    emit(report::Event::End);
    shared.driver.borrow_mut().enter(Phase::Settle);
    wait(&shared, load.warm_up, &mut emit, |driver| !driver.keeps_asking).await;
    shared.driver.borrow_mut().keeps_asking = false;
    let mut idle = IdleTime::new(load.settle);
    wait(&shared, Duration::MAX, &mut emit, |driver| driver.waiting() == 0 || idle.is_too_long(driver)).await;
    if load.identity.is_none() {
        look_for_others(&shared).await;
    }
    let mut driver = shared.driver.borrow_mut();
    driver.close();
    let tally = driver.finish();
    let groups = driver.program.atomic();
    let data = load.data.as_deref().filter(|_| !groups.is_empty());
    let atomic = match crate::team::size() {
        Some(_) => (!groups.is_empty()).then(|| Verdict::Unknown("the logs are on different hosts".into())),
        None => data.map(|folder| logs::agreement(driver.program.plan(), groups, folder)),
    };
    Ok(Outcome { figures: std::mem::take(&mut driver.figures), cpu_ns, tally, atomic })
}

/// Asks all processes whether others have used them since the start.
async fn look_for_others<P, S>(shared: &Shared<P, S>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let (plan, places, role, first) = {
        let driver = shared.driver.borrow();
        (driver.program.plan(), driver.routes.places.clone(), driver.program.role(), driver.id(0))
    };
    // A client of the same identity that has not connected before.
    let last = ClientId::new(first.number() + CLIENTS_PER_IDENTITY - 1);
    for place in places {
        // One that cannot be reached says nothing.
        if let Ok((_, _, Ok(welcome))) =
            greet::<crate::wire::hello::Welcome>(plan, &shared.access, place, From::Client { role, client: last }).await
        {
            shared.driver.borrow_mut().has_others |= welcome.received > 0;
        }
    }
}

/// The time since the last answer.
struct IdleTime {
    answered: u64,
    since: Instant,
    longest: Duration,
}

impl IdleTime {
    fn new(longest: Duration) -> Self {
        Self { answered: u64::MAX, since: Instant::now(), longest }
    }

    fn is_too_long<P: Program, S: Spec>(&mut self, driver: &Driver<P, S>) -> bool {
        if self.answered != driver.figures.counts.replies {
            *self = Self { answered: driver.figures.counts.replies, since: Instant::now(), longest: self.longest };
        }
        self.since.elapsed() >= self.longest
    }
}

/// Waits until the time has passed or `is_over` is true, and reports progress.
async fn wait<P: Program, S: Spec>(
    shared: &Shared<P, S>,
    time: Duration,
    emit: &mut impl FnMut(report::Event),
    mut is_over: impl FnMut(&Driver<P, S>) -> bool,
) {
    let started = Instant::now();
    let mut reported = started;
    while started.elapsed() < time && !is_over(&shared.driver.borrow()) {
        sleep(TICK.min(time.saturating_sub(started.elapsed()))).await;
        if reported.elapsed() >= PROGRESS {
            reported = Instant::now();
            let driver = shared.driver.borrow();
            emit(report::Event::Progress { replies: driver.figures.counts.replies });
        }
    }
}

/// Sends requests after their think time, and retries overdue ones.
async fn run_timers<P, S>(shared: Rc<Shared<P, S>>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let mut ticks = interval(TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        shared.driver.borrow_mut().tick();
        shared.dirty.notify_one();
    }
}

/// Sends requests at a fixed rate, independent of answers. Latency counts from when a request was due.
async fn issue_at_rate<P, S>(shared: Rc<Shared<P, S>>)
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let Some(rate_per_s) = shared.driver.borrow().load.rate_per_s else { return };
    let start_ns = shared.driver.borrow().now_ns();
    let mut ticks = interval(RATE_TICK);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut due = 0_u64;
    loop {
        ticks.tick().await;
        let mut driver = shared.driver.borrow_mut();
        let now_ns = driver.now_ns();
        loop {
            let due_ns = start_ns + (due as f64 * 1e9 / rate_per_s) as u64;
            if due_ns > now_ns {
                break;
            }
            // Requests are sent once in each interval; only longer delays count as waiting.
            let is_late = now_ns - due_ns > LATE.as_nanos() as u64;
            driver.ask_in_turn(if is_late { due_ns } else { now_ns }, now_ns);
            due += 1;
        }
        shared.dirty.notify_one();
    }
}
