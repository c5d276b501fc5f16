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
#[doc(hidden)]
pub mod environment;

#[doc(hidden)]
pub mod block_file;
pub mod congestion;
pub mod control;
pub mod counters;
#[doc(hidden)]
pub mod cpu_time;
pub mod data_directory;
pub mod disk;
#[doc(hidden)]
pub mod exit;
#[doc(hidden)]
pub mod exposure;
#[doc(hidden)]
pub mod faults;
pub mod file_lock;
mod file_names;
#[doc(hidden)]
pub mod flags;
#[doc(hidden)]
pub mod folder;
pub mod handed;
#[doc(hidden)]
pub mod handshake;
pub mod idempotency;
#[doc(hidden)]
pub mod ids;
#[doc(hidden)]
pub mod journal;
#[doc(hidden)]
pub mod json;
pub mod limits;
pub mod load;
pub mod log;
#[doc(hidden)]
pub mod membership;
#[doc(hidden)]
pub mod msgpack;
#[doc(hidden)]
pub mod new_directory;
#[doc(hidden)]
pub mod notice;
#[doc(hidden)]
pub mod options;
pub mod parent_watch;
#[doc(hidden)]
pub mod plan;
#[doc(hidden)]
pub mod quarantine;
#[doc(hidden)]
pub mod read_buffer;
pub mod rejoin;
pub mod release;
pub mod route;
mod serde_impls;
#[doc(hidden)]
pub mod service_id;
#[doc(hidden)]
pub mod session;
#[doc(hidden)]
pub mod signal;
#[doc(hidden)]
pub mod stage;
#[doc(hidden)]
pub mod start_record;
pub mod status;
#[doc(hidden)]
pub mod stored;
pub mod tls;
#[doc(hidden)]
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
