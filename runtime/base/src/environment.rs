//! The wall clock and the random numbers of a process, and whether it is simulated.

#[cfg(feature = "simulation")]
pub mod simulated;

use std::cell::Cell;
use std::ffi::OsString;

/// The environment variable with the number of drivers that share the load of a measurement on several hosts.
pub const DRIVERS_VARIABLE: &str = "SUKI_DRIVERS";

/// Declares thread-local cells that belong to a process, and not to its thread.
///
/// Simulated processes share a thread. For them, the module gets a function `locals`, which creates another set of values and returns
/// a function that swaps it with the thread's. List that function in `simulation/scope.rs` of `suki-runtime`.
#[macro_export]
macro_rules! process_local {
    (@swap $($(#[$_doc:meta])* $_visibility:vis static $name:ident: $type:ty = $initial:expr;)*) => {
        /// Returns a function that swaps the values of a new process with those of this thread.
        #[cfg(feature = "simulation")]
        #[allow(non_snake_case, reason = "the fields are named after the statics")]
        pub fn locals() -> Box<dyn Fn()> {
            struct Values { $($name: $type),* }
            let values = Values { $($name: $initial),* };
            Box::new(move || { $($name.with(|current| current.swap(&values.$name));)* })
        }
    };
    ($($declarations:tt)*) => {
        thread_local! { $($declarations)* }
        $crate::process_local! { @swap $($declarations)* }
    };
}

/// Evaluates `$action` if the code runs on a simulated machine.
#[macro_export]
macro_rules! on_simulated_machine {
    ($machine:ident => $action:expr) => {
        #[cfg(feature = "simulation")]
        if let Some($machine) = $crate::environment::simulated::Machine::current() {
            $action;
        }
    };
}

process_local! {
    static NUMBER: Cell<u64> = const { Cell::new(0) };
}

thread_local! {
    static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
}

/// The next number of random sources, chosen by the host, or drawn by a real process and kept in its log.
pub fn random() -> u64 {
    NUMBER.get()
}

/// Sets the next number for the processes on this thread.
pub fn choose_random(number: u64) {
    NUMBER.set(number);
}

/// Reads the wall clock, in milliseconds since 1970.
pub fn wall_clock_ms() -> u64 {
    wall_clock().as_millis() as u64
}

/// Reads the wall clock, as the time since 1970.
pub(crate) fn wall_clock() -> std::time::Duration {
    on_simulated_machine!(machine => return std::time::Duration::from_millis(machine.wall_clock_ms()));
    std::time::UNIX_EPOCH.elapsed().unwrap_or_default()
}

/// Reads an environment variable. A simulated machine has none.
pub fn variable(name: &str) -> Option<OsString> {
    on_simulated_machine!(_machine => return None);
    std::env::var_os(name)
}

/// Whether the processes on this thread are simulated: they change nothing outside.
pub fn is_simulated() -> bool {
    IS_SIMULATED.get()
}

/// The processes on this thread are simulated.
pub fn simulate() {
    IS_SIMULATED.set(true);
}
