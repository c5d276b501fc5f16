//! The formats, flags and connections that processes, clients and tools share.
//!
//! Programs use these items through `suki-runtime`, which re-exports them. The compiler and the supervisor depend on this crate alone,
//! so that they do not compile the event loop. Items that are hidden from the documentation may change in any release.
//!
//! **Scope**:
//!
//! - Names and settings: `ids`, `plan`, `membership`, `flags`, `options`, [`load`], [`limits`], and the `faults` of simulations.
//! - Formats: [`wire`] frames and codecs, [`route`] the partition hash, `msgpack`, `block_file`, `journal` the logs of `persist_to`, and
//!   `stored` snapshots. [`control`] is the interface between a process and its supervisor.
//! - Connections: `transport`, [`tls`], `handshake`, and `session`, which delivers exactly once across reconnections.
//!   `exposure` decides which listeners may open.
//! - The host: [`disk`], [`file_lock`], [`log`], `cpu_time`, and the clock and random numbers in `environment`.
//!
//! **Out of scope**: turns, operators and their state (`suki-runtime`); requests and their checks (`suki-runtime-client`).

#[macro_use]
pub mod environment;

pub mod block_file;
pub mod congestion;
pub mod control;
pub mod counters;
pub mod cpu_time;
pub mod data_directory;
pub mod disk;
pub mod exit;
pub mod exposure;
pub mod faults;
pub mod file_lock;
mod file_names;
pub mod flags;
pub mod folder;
pub mod handed;
pub mod handshake;
pub mod idempotency;
pub mod ids;
pub mod journal;
pub mod json;
pub mod limits;
pub mod load;
pub mod log;
pub mod membership;
pub mod msgpack;
pub mod new_directory;
pub mod notice;
pub mod options;
pub mod parent_watch;
pub mod plan;
pub mod quarantine;
pub mod read_buffer;
pub mod rejoin;
pub mod release;
pub mod route;
mod serde_impls;
pub mod service_id;
pub mod session;
pub mod signal;
pub mod stage;
pub mod start_record;
pub mod status;
pub mod stored;
pub mod tls;
pub mod transport;
pub mod wire;

pub use cpu_time::CpuAccount;
pub use exit::{ExitReason, ServeError};
pub use flags::{ProcessArgs, flag_values};
pub use ids::{ClientId, Incarnation, Instance, MemberId, Sender};
pub use journal::{JournalError, LogKey, Recovered};
pub use membership::{Membership, MembershipError};
pub use options::{Flush, Options, Stop};
pub use plan::{Channel, Hop, Log, Place, Plan, Process, Reach, Role, Timer};
pub use rejoin::{Change, self_incarnation};
pub use transport::{Address, AddressError, Reading, Writing, bind_tcp, clients_max, connect, raise_descriptors};
