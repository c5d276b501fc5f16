//! Limits of the client. Whatever exceeds a limit is counted and reported.

use std::time::Duration;
pub use suki_runtime_base::load::{IDENTITY_MAX, THINK_MAX};

/// Outstanding requests of one client.
pub const OUTSTANDING_MAX: usize = 1 << 16;

/// Answered requests that a client remembers, to recognise repeated replies.
pub const ANSWERED_MAX: usize = 4_096;

/// Requests of a client that may stay without an answer and are remembered in case one comes.
pub const OPTIONAL_MAX: usize = 1_024;

/// Messages that are remembered to recognise what delivers them.
pub const MESSAGES_MAX: usize = 1 << 18;

/// Concurrent operations on one key. With more, the result of the check is unknown.
pub const CONCURRENT_MAX: usize = 8_192;

/// Configurations of one key that are explored at the same time. With more, the result is unknown. Those that differ only in the
/// unanswered operations that have taken effect count as one.
pub const CONFIGURATIONS_MAX: usize = 4_096;
/// Configurations that are searched for a later effect of an operation that has changed nothing so far, and may not be a read.
/// Each unanswered operation adds as many.
/// With more, a history without a linearization is unknown instead of violated.
pub const LATER_EFFECTS_MAX: usize = 200;

/// Undecided operations of all keys. Beyond it the oldest unanswered one is given up.
pub const UNDECIDED_MAX: usize = 1 << 20;

/// How often the timeout of a request doubles. A fixed timeout would keep an overloaded program from recovering, and an
/// unbounded one would notice the recovery late.
pub const DOUBLINGS_MAX: u32 = 3;

/// How long an application's client retries a request, and how long it queues calls for an unreachable process. Together they are
/// well below the hour for which `std::replicated` recognizes a late copy.
pub const RESEND_MAX: Duration = Duration::from_secs(10 * 60);

/// The length of an answer from which an application's client releases it at once.
pub const RELEASE_AFTER_BYTES: usize = 64 << 10;

/// The longest request that a client retains in order to release its answer or session.
pub const RELEASE_BYTES_MAX: usize = 64 << 10;

/// Requests that a client retains to release sessions, and likewise answers. The others expire.
pub const RELEASES_MAX: usize = 256;

/// Requests of one identity; after so many others its numbers come again.
pub const REQUESTS_PER_IDENTITY: u64 = 1 << 32;

/// The multiple of the usual latency after which a request counts as unusually late.
pub const EARLY_FACTOR: u64 = 4;

/// The shortest time after which a request is repeated while a process is missing, in nanoseconds.
pub const EARLY_NS_MIN: u64 = 20_000_000;

/// The time for which requests are retried quickly after a `#[rejoin]` member has come or gone, in nanoseconds. It exceeds the time
/// after which the other processes consider that member lost.
pub const FAILOVER_NS: u64 = 5_000_000_000;

/// The shortest timeout of a request during that time, in nanoseconds.
pub const FAILOVER_PATIENCE_NS: u64 = 100_000_000;

/// The longest time between two attempts to connect to a slot of a `#[rejoin]` cluster. A new member's replies are lost until then.
pub const REJOIN_REDIAL_MAX: Duration = Duration::from_millis(200);

/// How long requests wait until all connections are read that have something, in nanoseconds: they are written together then.
pub const UNWRITTEN_NS_MAX: u64 = 500_000;
