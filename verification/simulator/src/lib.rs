//! Runs all processes of a generated program in one process, under virtual time. Delays, clock speeds and faults are
//! choices, and all choices come from a seed.
//!
//! **Scope**: `choices` the stream of choices, drawn or replayed; `scenario` the parameters that a seed draws
//! first; `simulation` processes, messages, clients and changes of members, event by event;
//! `processes` whole processes of the runtime under faults of disks, connections and clocks; [`facts`] checks of what the program claims of
//! its streams; `evidence` the elements that the checks have seen; `faults` counts of faults; `links` partial partitions; `storm` the links of long runs; `oracle` kinds of violations; `convergence` values
//! that must become equal; [`epochs`] programs that end by themselves; `probe` the clock and checks of closures; `history` the operations of clients;
//! `open_order` the order of elements within a process; `shrink` and `script` smaller failing runs; `campaign` many seeds;
//! `count` the rates of streams; `planning` the runs that count rates and trace requests; `limits`.
//! **Out of scope**: the simulated disk, network and scheduler (`suki_runtime::simulation`); programs and plans (generated code passes a
//! [`SimulatedProgram`] with the same nodes as in real processes); the check of replies (`suki-runtime`'s client).
//!
//! Time is in microseconds since the start. The same seed gives the same trace, byte by byte.

mod campaign;
mod choices;
mod clients;
mod convergence;
pub mod count;
pub mod epochs;
mod event_queue;
mod evidence;
pub mod facts;
mod faults;
mod flags;
mod history;
mod limits;
mod links;
mod network;
pub mod open_order;
mod oracle;
mod planning;
pub mod probe;
mod processes;
mod program;
mod random;
mod report;
mod scenario;
mod script;
mod shrink;
mod simulation;
mod storm;
#[cfg(test)]
mod tests;
mod topology;
mod trace;

pub use campaign::{main, simulate_program};
pub use evidence::Evidence;
pub use flags::USAGE;
pub use processes::Companions;
pub use random::random;
pub use report::{FailedSeed, Report};

pub use program::{Claim, SimulatedProgram, encoded, hexadecimal, text};
