//! Chooses the TCP congestion control of the measured processes, which set it on their sockets.
//!
//! The default of the host may distort measurements. BBR takes a receiver that waits for its CPU quota for a slow network,
//! delays writes and combines them: a leader with one write for each message then needed a third less CPU, while its
//! helpers, with fewer messages on each connection, did not profit.

use std::net::TcpListener;
use std::sync::OnceLock;
use suki_runtime_base::congestion::set;
pub use suki_runtime_base::congestion::{configure, connect};

/// Returns CUBIC, the default of Linux, if this user may select it, and otherwise Reno, which every user may. Neither paces its packets.
/// Returns `None` if the system does not let sockets choose.
#[must_use]
pub fn algorithm() -> Option<&'static str> {
    static ALGORITHM: OnceLock<Option<&str>> = OnceLock::new();
    *ALGORITHM.get_or_init(|| {
        let socket = TcpListener::bind("127.0.0.1:0").ok()?;
        ["cubic", "reno"].into_iter().find(|name| set(&socket, name).is_ok())
    })
}
