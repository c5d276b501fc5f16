//! The context that is installed on the thread while a simulated process runs.

use crate::disk::simulated::SimulatedDisk;
use crate::environment::simulated::{CURRENT, Machine};
use std::cell::RefCell;
use std::rc::Rc;

/// The machine, the disk and the process-local values of one process.
pub struct Scope {
    pub(super) machine: Rc<Machine>,
    pub(super) disk: SimulatedDisk,
    /// Each function exchanges some values with those of the thread.
    swaps: Vec<Box<dyn Fn()>>,
}

impl Scope {
    /// Creates the context of a process that has just started.
    pub fn new(machine: &Rc<Machine>, disk: &SimulatedDisk) -> Scope {
        let own = RefCell::new(Some(machine.clone()));
        let swaps = vec![
            crate::answers::locals(),
            crate::ask::exchange::locals(),
            crate::clock::locals(),
            crate::environment::locals(),
            crate::guard::locals(),
            crate::notice::locals(),
            crate::op::violation::locals(),
            crate::rejoin::locals(),
            crate::service_metrics::locals(),
            crate::status::locals(),
            crate::watchdog::overdue::locals(),
            Box::new(move || CURRENT.with(|current| current.swap(&own))),
        ];
        Scope { machine: machine.clone(), disk: disk.clone(), swaps }
    }

    /// Runs `work` in this context. It may enter another one, but not this one again.
    pub fn enter<T>(&self, work: impl FnOnce() -> T) -> T {
        struct Leave<'a>(&'a Scope);
        impl Drop for Leave<'_> {
            fn drop(&mut self) {
                self.0.swap();
            }
        }
        self.swap();
        let _leave = Leave(self);
        self.disk.enter(work)
    }

    fn swap(&self) {
        self.swaps.iter().for_each(|swap| swap());
    }
}
