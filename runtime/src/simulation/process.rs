//! A simulated process, with the operations that a supervisor has on a real one.

use super::{Machine, Scope};
use crate::control::{Inspection, Origin, ProcessMigration, StageStatus};
use crate::disk::simulated::SimulatedDisk;
use crate::process::Core;
use crate::rejoin::MembersStatus;
use crate::serve::{self, Host};
use crate::status::Status;
use crate::{ExitReason, Membership, Node, Options, Place, Plan, ServeError, Stop, disk, durable, guard};
use std::cell::RefCell;
use std::future::poll_fn;
use std::path::Path;
use std::pin::{Pin, pin};
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, ready};
use tokio::task::{JoinHandle, LocalSet};

/// The times that a process runs within one millisecond. Without a limit, one that never waits would stop the clock.
const STEPS_PER_MS_MAX: u32 = 32;

/// The command line of a durable process. Its paths are on the simulated disk.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    /// Its plan.
    pub plan: &'static Plan,
    /// Its place in the plan.
    pub place: Place,
    /// The data directory.
    pub data: &'static str,
    /// See [`Options::log_bytes`].
    pub log_bytes: u64,
}

impl Setup {
    /// Returns its options. The membership file has the name of the program, as `ask` expects.
    fn options(self) -> Result<Options, ServeError> {
        let defaults =
            Options::new(self.place.member, self.place.part, Membership::read(Path::new(self.plan.program))?);
        Ok(Options { data: Some(self.data.into()), durable: true, log_bytes: self.log_bytes, ..defaults })
    }

    /// Inspects stored state as `--inspect` does.
    ///
    /// # Errors
    /// Fails if a file cannot be used.
    pub fn inspect(self, node: &dyn Node, from: &Origin) -> Result<Inspection, ServeError> {
        durable::inspect(self.plan, &node.layout(), node.is_opaque(), from)
    }

    /// Migrates stored state as `--take-over` does. Call it within a [`Scope`].
    ///
    /// # Errors
    /// Fails if the old processes are not drained, or a file cannot be used.
    pub fn migrate(self, node: Box<dyn Node>, from: &Origin) -> Result<ProcessMigration, ServeError> {
        assert!(Machine::current().is_some(), "the disk is simulated");
        // A migration copies its executable.
        let path = crate::turn_log::own_executable();
        let written = path.parent().map_or(Ok(()), disk::create_dir_all).and_then(|()| disk::write(&path, ""));
        written.map_err(|error| ServeError::State { path, why: error.to_string() })?;
        durable::take_over(self.plan, self.place.process, &self.options()?, node, from)
    }
}

/// The state that a running process reports.
#[derive(Clone, Copy, Debug)]
pub struct Health {
    /// The result of `/ready`.
    pub is_ready: bool,
    /// Whether it has published all output of a program that ends by itself.
    pub is_finished: bool,
    /// Whether it is a proposer of a replicated log.
    pub can_lead: bool,
    /// The number of commands that it has applied, if it is a replica.
    pub applied: Option<u64>,
    /// The [agreed time](crate::clock::now_ms).
    pub time_ms: Option<u64>,
}

type Exit = Result<ExitReason, ServeError>;

/// The main task of a process, and all others.
type Tasks = (Pin<Box<dyn Future<Output = Exit>>>, Rc<LocalSet>);

struct Shared {
    scope: Scope,
    tasks: RefCell<Option<Tasks>>,
    exit: RefCell<Option<Exit>>,
}

/// A running process. Dropping it kills it.
pub struct Process {
    setup: Setup,
    shared: Rc<Shared>,
    core: Rc<RefCell<Weak<Core>>>,
    snapshot_error: Rc<RefCell<Option<String>>>,
    stop: Stop,
    driver: Option<JoinHandle<()>>,
}

impl Process {
    /// Starts a process on `machine` and `disk`. It recovers its state when the scheduler next advances.
    pub fn start(
        machine: &Rc<Machine>,
        disk: &SimulatedDisk,
        setup: Setup,
        node: impl FnOnce() -> Box<dyn Node>,
    ) -> Process {
        let (scope, tasks) = (Scope::new(machine, disk), Rc::new(LocalSet::new()));
        let (core, stop) = (Rc::<RefCell<Weak<Core>>>::default(), Stop::default());
        let node = scope.enter(|| {
            guard::suspend_if_offline(machine.is_draining.get());
            node()
        });
        let main = {
            let (core, stop, tasks) = (core.clone(), stop.clone(), tasks.clone());
            let host = Host::Application(Box::new(move |started| drop(core.replace(started))));
            async move {
                let options = Options { stop, ..setup.options()? };
                tasks.run_until(serve::start(setup.plan, setup.place.process, options, node, host)).await
            }
        };
        let shared =
            Rc::new(Shared { scope, tasks: RefCell::new(Some((Box::pin(main), tasks))), exit: RefCell::default() });
        let driver = machine.world.spawn(drive(shared.clone()));
        Process { setup, shared, core, snapshot_error: Rc::default(), stop, driver }
    }

    /// Lets a second process write the next snapshot. Otherwise this one pauses for it, as if memory were short.
    pub fn allow_snapshot_process(&self, node: impl FnOnce() -> Box<dyn Node>) {
        let Scope { machine, disk, .. } = &self.shared.scope;
        if machine.snapshot.borrow().is_some() {
            return;
        }
        let (scope, setup, error) = (Scope::new(machine, disk), self.setup, self.snapshot_error.clone());
        let node = scope.enter(node);
        let settle = move || {
            guard::suspend_if_offline(true);
            durable::settle(setup.plan, setup.place.process, &setup.options()?, node)
        };
        let job = move || scope.enter(settle).map_err(|why| error.borrow_mut().insert(why.to_string()).clone());
        machine.snapshot.replace(Some(Box::new(job)));
    }

    /// Takes the error of its last snapshot process.
    pub fn take_snapshot_error(&self) -> Option<String> {
        self.snapshot_error.take()
    }

    /// Takes the reason why it has ended, or could not start.
    pub fn take_exit(&self) -> Option<Result<ExitReason, ServeError>> {
        self.shared.exit.take()
    }

    /// Asks it to stop, as SIGTERM does.
    pub fn stop(&self) {
        self.stop.ask();
    }

    /// Isolates it from clients, timers and other fault domains, as SIGUSR1 does.
    pub fn isolate(&self) {
        self.query(serve::change::isolate);
    }

    /// Returns its state, if it responds.
    pub fn health(&self) -> Option<Health> {
        self.query(|core| {
            let (net, Status { is_leader, applied, .. }) = (core.net.borrow(), Status::here());
            Health {
                is_ready: net.members.obstacle(&net.cx, &net.peers).is_none(),
                is_finished: net.scopes.progress.is_some_and(|progress| progress.is_finished),
                can_lead: is_leader.is_some(),
                applied,
                time_ms: crate::clock::now_ms(),
            }
        })
    }

    /// Returns its view of the members, if it responds.
    pub fn members(&self) -> Option<MembersStatus> {
        self.query(|core| core.with_net(|net| net.members.status(&net.cx, &net.peers)))
    }

    /// Returns its response to `/stage`, if it responds.
    pub fn stage(&self) -> Option<StageStatus> {
        serde_json::from_str(&self.query(serve::change::status)?).ok()
    }

    fn query<T>(&self, read: impl FnOnce(&Core) -> T) -> Option<T> {
        let Shared { scope, tasks, .. } = &*self.shared;
        let responds = || scope.machine.paused_until_ms.get() <= scope.machine.world.now_ms();
        let core = self.core.borrow().upgrade().filter(|_| responds())?;
        let _tasks = tasks.borrow().as_ref()?.1.enter();
        let value = scope.enter(|| read(&core));
        responds().then_some(value)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.driver.iter().for_each(JoinHandle::abort);
        let Shared { scope, tasks, .. } = &*self.shared;
        scope.enter(|| drop((tasks.take(), scope.machine.snapshot.take())));
        scope.machine.writing_since_ms.set(None);
    }
}

impl Shared {
    /// Runs the tasks that are ready.
    fn step(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut tasks = self.tasks.borrow_mut();
        if let Some((main, _)) = &mut *tasks {
            self.exit.replace(Some(ready!(main.as_mut().poll(context))));
        }
        *tasks = None;
        Poll::Ready(())
    }
}

/// Runs a process whenever it is woken, and is neither paused nor busy.
async fn drive(shared: Rc<Shared>) {
    let Scope { machine, disk, .. } = &shared.scope;
    let world = &machine.world;
    let mut resumed = pin!(world.sleep_until(0));
    let (mut busy_until_ms, mut last_ms, mut steps) = (0, 0, 0);
    poll_fn(|context| {
        let (now_ms, until_ms) = (world.now_ms(), machine.paused_until_ms.get().max(busy_until_ms));
        if until_ms > now_ms {
            resumed.as_mut().reset(world.instant(until_ms));
            ready!(resumed.as_mut().poll(context));
        }
        steps = if std::mem::replace(&mut last_ms, now_ms) == now_ms { steps + 1 } else { 0 };
        let busy_ms = if world.below(4) == 0 { world.below(world.conditions.get().busy_ms + 1) } else { 0 };
        busy_until_ms = now_ms + busy_ms.max(u64::from(steps >= STEPS_PER_MS_MAX));
        world.steps.set(world.steps.get() + 1);
        let had_failed = disk.has_failed();
        let progress = shared.scope.enter(|| shared.step(context));
        if progress.is_ready() || disk.has_failed() != had_failed {
            world.attention.notify_one();
        }
        progress
    })
    .await;
}
