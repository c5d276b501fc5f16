//! The simulator as the closures of a program see it: a virtual clock, and checks that span all processes.
//!
//! All processes of a simulation run on one thread, so their closures can compare results that never travel in a message.

use std::any::Any;
use std::cell::{Cell, RefCell};
use suki_runtime::simulation::Machine;

/// The time at which every simulation starts: 2030-01-01, in milliseconds since 1970.
pub const START_MS: u64 = 1_893_456_000_000;

thread_local! {
    static NOW_MS: Cell<Option<u64>> = const { Cell::new(None) };
    static IS_ACTIVE: Cell<bool> = const { Cell::new(false) };
static SHARED: RefCell<Option<Box<dyn Any>>> = const { RefCell::new(None) };
    static VIOLATION: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Returns the clock of the running process in milliseconds since 1970, if it is simulated at the level of elements.
/// Otherwise the runtime has the time.
#[inline]
pub fn now_ms() -> Option<u64> {
    NOW_MS.get()
}

/// Returns whether this thread runs a simulation.
#[inline]
pub fn is_active() -> bool {
    IS_ACTIVE.get()
}

/// Returns the version of the code that is running: 0, or 1 after a simulated upgrade.
pub fn version() -> u64 {
    Machine::current().map_or(0, |machine| machine.executable.get())
}

/// Fails a simulation of processes if a time that enters replicated state has followed a wrong clock into the future.
pub fn check_time(time_ms: u64) {
    let lead_ms = Machine::current().map_or(0, |machine| time_ms.saturating_sub(machine.world.true_time_ms()));
    if lead_ms > crate::limits::TIME_LEAD_MS_MAX {
        report(format!("the replicated time is {lead_ms} ms ahead of the clocks of a majority"));
    }
}

/// Runs a check with a value that all processes of this simulation share. An error fails the simulation after the current turn.
pub fn check<T: Default + 'static>(check: impl FnOnce(&mut T) -> Result<(), String>) {
    let mut shared: Box<T> = SHARED.take().and_then(|shared| shared.downcast().ok()).unwrap_or_default();
    if let Err(why) = check(&mut shared) {
        report(why);
    }
    SHARED.set(Some(shared));
}

/// Fails the simulation, if there is one, because of the panic that was just caught in `what`.
pub fn report_panic(what: &str) {
    if is_active() {
        report(format!("{what} failed: {}", crate::campaign::last_panic()));
    }
}

fn report(why: String) {
    VIOLATION.set(VIOLATION.take().or(Some(why)));
}

/// Runs one simulation with a fresh probe.
pub(crate) fn scope<T>(simulate: impl FnOnce() -> T) -> T {
    IS_ACTIVE.set(true);
    let result = simulate();
    IS_ACTIVE.set(false);
    NOW_MS.set(None);
    crate::open_order::end_simulation();
    crate::facts::end_simulation();
    drop((SHARED.take(), VIOLATION.take()));
    result
}

/// Sets the clock for the turn of a process. Its `clock_permille` also determines its offset from the other clocks.
pub(crate) fn set_clock(now_us: u64, clock_permille: u32) {
    NOW_MS.set(Some(START_MS + now_us / 1_000 + u64::from(clock_permille) - 1_000));
}

/// Takes the first violation that a closure has reported.
pub(crate) fn take_violation() -> Option<String> {
    VIOLATION.take()
}
