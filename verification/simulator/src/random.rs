//! Random numbers for programs, determined by the seed of the simulation.

use std::cell::RefCell;
use suki_runtime::client::rng::Rng;
use suki_runtime::simulation::Machine;

thread_local! {
    static NUMBERS: RefCell<Rng> = RefCell::new(Rng::new(0, 0, 0));
}

/// The next number of the simulation that runs on this thread.
pub fn random() -> u64 {
    // A whole process draws the number itself, because it has to log it.
    if Machine::current().is_some() { suki_runtime::host::random() } else { NUMBERS.with_borrow_mut(Rng::next_u64) }
}

/// Restarts the numbers for a new simulation.
pub(crate) fn begin(number: u32) {
    NUMBERS.set(Rng::new(u64::from(number), 1, 0));
}
