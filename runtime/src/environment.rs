//! The wall clock and the random numbers of a process, and whether it is simulated.

use std::cell::Cell;

thread_local! {
    static NUMBER: Cell<u64> = const { Cell::new(0) };
    static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
}

/// The next number of random sources, chosen by the host, or drawn by a real process and kept in its log.
pub fn random() -> u64 {
    NUMBER.get()
}

/// Sets the next number for the processes on this thread.
pub(crate) fn choose_random(number: u64) {
    NUMBER.set(number);
}

/// Reads the wall clock, in milliseconds since 1970.
pub fn wall_clock_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().map_or(0, |elapsed| elapsed.as_millis() as u64)
}

/// Whether the processes on this thread are simulated: they change nothing outside.
pub fn is_simulated() -> bool {
    IS_SIMULATED.get()
}

/// The processes on this thread are simulated.
pub(crate) fn simulate() {
    IS_SIMULATED.set(true);
}
