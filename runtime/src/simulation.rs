//! Runs whole processes on one thread, with simulated disks, connections, clocks and random numbers.
//!
//! A [`Process`] is the event loop that ships, from its recovery to its final snapshot. Tokio's paused clock schedules the tasks, and
//! jumps to the next timer when all of them wait, so a run depends only on its seed. The log thread is a task, and the snapshot process
//! is one step. TLS, signals and the admin port do not run.
//!
//! This module is the mechanism. `suki-simulator` chooses the faults, and checks the results.

mod process;
mod scope;

pub use crate::client::simulated::{Client, Received};
pub use crate::environment::simulated::{Conditions, Line, Machine, Tracing, World};
pub use crate::transport::network::reset;
pub use process::{Health, Process, Setup};
pub use scope::Scope;

use crate::Node;
use crate::ask::interface::Interface;
use crate::client::rng::Rng;
use crate::disk::simulated::SimulatedDisk;
use std::rc::Rc;
use tokio::runtime::{Builder, Runtime};
use tokio::task::LocalSet;

/// The scheduler of a simulation.
pub struct Scheduler<'a> {
    /// The machine of the clients and of the operator.
    pub outside: Rc<Machine>,
    runtime: &'a Runtime,
    tasks: Rc<LocalSet>,
}

impl Scheduler<'_> {
    /// Creates a simulation whose wall clocks begin at `start_ms`, and passes it to `script`.
    ///
    /// # Panics
    /// Panics if the thread already runs an async runtime.
    pub fn run<T>(seed: u64, start_ms: u64, tracing: Tracing, script: impl FnOnce(&Scheduler<'_>) -> T) -> T {
        crate::environment::simulate();
        let runtime =
            Builder::new_current_thread().enable_time().start_paused(true).build().expect("it needs no resources");
        let _entered = runtime.enter();
        let (tasks, mut rng) = (Rc::new(LocalSet::new()), Rng::new(seed, 0, 0));
        let world = World::new(start_ms, Box::new(move |bound| rng.below(bound)), tracing, Rc::downgrade(&tasks));
        let outside = Machine::new(&Rc::new(world), "clients".into());
        Scope::new(&outside, &SimulatedDisk::default())
            .enter(|| script(&Scheduler { outside, runtime: &runtime, tasks }))
    }

    /// Runs until `until_ms`, or until a client receives something, a process ends or a disk fails.
    pub fn advance(&self, until_ms: u64) {
        let world = &self.outside.world;
        let _ = self
            .tasks
            .block_on(self.runtime, tokio::time::timeout_at(world.instant(until_ms), world.attention.notified()));
    }
}

/// Records a panic that would end a real process. Call it from the panic hook, because tokio catches the panics of tasks.
pub fn note_panic(message: &str) {
    if let Some(machine) = Machine::current().filter(|_| !crate::poison::catches_panic()) {
        machine.world.panic.borrow_mut().get_or_insert_with(|| format!("{}: {message}", machine.name));
    }
}

/// Returns the names of the programs that the program of `node` asks.
pub fn callees(node: &dyn Node) -> Vec<String> {
    Interface::parse(node.interface()).asks.iter().map(|ask| ask.target[0].clone()).collect()
}
