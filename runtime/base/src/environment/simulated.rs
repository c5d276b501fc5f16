//! The clocks, the random numbers and the machines of a simulation. Times are milliseconds on tokio's paused clock.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::rc::{Rc, Weak};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::task::{JoinHandle, LocalSet};
use tokio::time::{Instant, Sleep, sleep_until};

thread_local! {
    /// The machine whose process is running on this thread.
    pub static CURRENT: RefCell<Option<Rc<Machine>>> = const { RefCell::new(None) };
}

/// The speed of the simulated hardware. Each delay is drawn anew, up to its limit.
#[derive(Clone, Copy, Debug)]
pub struct Conditions {
    /// The longest time for which bytes travel.
    pub latency_ms: u64,
    /// The longest write of a log thread.
    pub sync_ms: u64,
    /// The longest time for which a process is busy after it has run.
    pub busy_ms: u64,
    /// The unread bytes that a new connection holds in each direction.
    pub window_bytes: usize,
}

impl Default for Conditions {
    fn default() -> Self {
        Conditions { latency_ms: 1, sync_ms: 1, busy_ms: 0, window_bytes: 1 << 20 }
    }
}

/// The events that a trace includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tracing {
    /// None.
    Off,
    /// Faults, requests, replies and the logs of processes.
    Outline,
    /// Also each delivery, timer and write of a log thread.
    Full,
}

/// A line of a trace: the time, the machine, the event and its details.
pub type Line = (u64, String, &'static str, String);

/// The state that all machines of a simulation share.
pub struct World {
    /// The current speed of the hardware.
    pub conditions: Cell<Conditions>,
    /// The number of times that a process has run.
    pub steps: Cell<u64>,
    /// The lines of the trace that have not been taken.
    pub lines: RefCell<Vec<Line>>,
    /// The names of the timers that have fired.
    pub fired: RefCell<BTreeSet<&'static str>>,
    /// The message of the first panic that would have ended a process.
    pub panic: RefCell<Option<String>>,
    /// Notified when the owner of the simulation has something to handle.
    pub attention: Notify,
    tracing: Tracing,
    origin: Instant,
    start_ms: u64,
    machines: Cell<u32>,
    below: RefCell<Box<dyn FnMut(u64) -> u64>>,
    tasks: Weak<LocalSet>,
}

impl World {
    /// Creates a world whose wall clock begins at `start_ms`. `below` draws its random numbers.
    pub fn new(start_ms: u64, below: Box<dyn FnMut(u64) -> u64>, tracing: Tracing, tasks: Weak<LocalSet>) -> World {
        let (conditions, steps, lines, fired, panic, attention, machines) = Default::default();
        let (origin, below) = (Instant::now(), RefCell::new(below));
        World { conditions, steps, lines, fired, panic, attention, tracing, origin, start_ms, machines, below, tasks }
    }

    /// Returns the time since the start.
    pub fn now_ms(&self) -> u64 {
        self.origin.elapsed().as_millis() as u64
    }

    /// Returns the reading of a correct wall clock.
    pub fn true_time_ms(&self) -> u64 {
        self.start_ms + self.now_ms()
    }

    /// Draws a number below `bound`.
    pub fn below(&self, bound: u64) -> u64 {
        self.below.borrow_mut()(bound)
    }

    /// Converts a time of the simulation to an instant of its runtime.
    pub fn instant(&self, at_ms: u64) -> Instant {
        self.origin + Duration::from_millis(at_ms)
    }

    /// Waits until a time of the simulation.
    pub fn sleep_until(&self, at_ms: u64) -> Sleep {
        sleep_until(self.instant(at_ms))
    }

    /// Waits for a random time of at most `longest_ms`, and then until a time that may move meanwhile.
    async fn delay(&self, longest_ms: u64, until_ms: impl Fn() -> u64) {
        let mut now_ms = self.now_ms();
        let drawn_ms = now_ms + self.below(longest_ms + 1);
        while now_ms < drawn_ms.max(until_ms()) {
            now_ms = drawn_ms.max(until_ms());
            self.sleep_until(now_ms).await;
        }
    }

    /// Starts a task that belongs to no process, unless the simulation has ended.
    pub fn spawn<T: 'static>(&self, task: impl Future<Output = T> + 'static) -> Option<JoinHandle<T>> {
        Some(self.tasks.upgrade()?.spawn_local(task))
    }
}

/// The work of a snapshot process.
pub(crate) type SnapshotJob = Box<dyn FnOnce() -> Result<(), String>>;

/// The host of one process. It outlives the restarts of that process.
pub struct Machine {
    /// The simulation.
    pub world: Rc<World>,
    /// Its name in traces.
    pub name: String,
    /// The order of its creation.
    pub number: u32,
    /// The distance by which its wall clock is ahead.
    pub clock_error_ms: Cell<i64>,
    /// The time until which its process does not run.
    pub paused_until_ms: Cell<u64>,
    /// The time until which its disk completes no sync.
    pub stalled_until_ms: Cell<u64>,
    /// The time until which nothing that it has sent arrives.
    pub silent_until_ms: Cell<u64>,
    /// The start of the write for which its log thread waits.
    pub writing_since_ms: Cell<Option<u64>>,
    /// The fingerprint of the executable that it runs.
    pub executable: Cell<u64>,
    /// Whether a migration runs its process.
    pub is_draining: Cell<bool>,
    /// The next snapshot process. Without one, the machine has no memory for it.
    pub snapshot: RefCell<Option<SnapshotJob>>,
    /// By the number of a receiver: the time until which the link to it is cut.
    cuts: RefCell<BTreeMap<u32, u64>>,
}

impl Machine {
    /// Adds a machine to a simulation.
    pub fn new(world: &Rc<World>, name: String) -> Rc<Machine> {
        Rc::new(Machine {
            world: world.clone(),
            name,
            number: world.machines.replace(world.machines.get() + 1),
            clock_error_ms: Cell::default(),
            paused_until_ms: Cell::default(),
            stalled_until_ms: Cell::default(),
            silent_until_ms: Cell::default(),
            writing_since_ms: Cell::default(),
            executable: Cell::default(),
            is_draining: Cell::default(),
            snapshot: RefCell::default(),
            cuts: RefCell::default(),
        })
    }

    /// Returns the machine on which the caller runs, or `None` outside of a simulation of processes.
    #[inline]
    pub fn current() -> Option<Rc<Machine>> {
        super::is_simulated().then(|| CURRENT.try_with(|current| current.borrow().clone()).ok()?)?
    }

    /// Holds back everything that it sends to another machine.
    pub fn cut_link(&self, to: &Machine, until_ms: u64) {
        let mut cuts = self.cuts.borrow_mut();
        let end_ms = cuts.entry(to.number).or_default();
        *end_ms = until_ms.max(*end_ms);
    }

    /// Adds a line to the trace, if there is one.
    pub fn trace(&self, event: &'static str, details: impl FnOnce() -> String) {
        if self.world.tracing != Tracing::Off {
            self.world.lines.borrow_mut().push((self.world.now_ms(), self.name.clone(), event, details()));
        }
    }

    pub(crate) fn trace_detail(&self, event: &'static str, details: impl FnOnce() -> String) {
        if self.world.tracing == Tracing::Full {
            self.trace(event, details);
        }
    }

    pub(crate) fn log(&self, event: &str, fields: &[(&str, &dyn Display)]) {
        self.trace("logs", || {
            fields.iter().fold(event.into(), |text, (name, value)| format!("{text}, {name}: {value}"))
        });
    }

    /// Records that a timer has fired.
    pub fn fire(&self, timer: &'static str) {
        self.world.fired.borrow_mut().insert(timer);
        self.trace_detail("fires", || timer.into());
    }

    pub(crate) fn wall_clock_ms(&self) -> u64 {
        self.world.true_time_ms().saturating_add_signed(self.clock_error_ms.get())
    }

    /// Waits for as long as a packet to another machine takes.
    pub(crate) async fn reach(&self, to: &Machine) {
        let until_ms = || self.cuts.borrow().get(&to.number).copied().unwrap_or(0).max(self.silent_until_ms.get());
        self.world.delay(self.world.conditions.get().latency_ms, until_ms).await;
    }

    /// Waits for as long as a write of the log thread takes.
    pub async fn await_disk(&self) {
        self.writing_since_ms.set(Some(self.world.now_ms()));
        self.world.delay(self.world.conditions.get().sync_ms, || self.stalled_until_ms.get()).await;
        self.writing_since_ms.set(None);
        self.trace_detail("syncs", String::new);
    }

    /// Accounts for a sync on the event loop. The shared thread cannot block, so a stall delays all that the process does next instead.
    pub(crate) fn block_on_disk(&self) {
        if self.stalled_until_ms.get() > self.world.now_ms() {
            for until_ms in [&self.paused_until_ms, &self.silent_until_ms] {
                until_ms.set(until_ms.get().max(self.stalled_until_ms.get()));
            }
        }
    }
}
