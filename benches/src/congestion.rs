//! Chooses the TCP congestion control of the measured processes, which set it on their sockets.
//!
//! The default of the host may distort measurements. BBR takes a receiver that waits for its CPU quota for a slow network,
//! delays writes and combines them: a leader with one write for each message then needed a third less CPU, while its
//! helpers, with fewer messages on each connection, did not profit.

use crate::cleanup::CleanupShell;
use std::fs;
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

/// A guard that selects CUBIC for all new connections of the host. The previous setting is restored when this is dropped, or when this
/// process ends for any reason.
#[deprecated(since = "0.1.5", note = "set `algorithm()` on each socket instead, which needs no privilege")]
#[derive(Debug)]
pub struct CubicCongestionControl {
    _restorer: CleanupShell,
}

#[allow(deprecated)]
impl CubicCongestionControl {
    /// Selects CUBIC. Returns `None` if it is selected already, or this user cannot change the setting.
    #[must_use]
    pub fn set() -> Option<Self> {
        Self::set_in("/proc/sys/net/ipv4/tcp_congestion_control")
    }

    fn set_in(setting: &str) -> Option<Self> {
        let before = fs::read_to_string(setting).ok().filter(|before| before.trim() != "cubic")?;
        let restorer = CleanupShell::run(r#"printf %s "$2" > "$1""#, [setting, before.trim()]).ok()?;
        fs::write(setting, "cubic").ok().map(|()| Self { _restorer: restorer })
    }
}

/// The former name of [`CubicCongestionControl`].
#[deprecated(since = "0.1.1", note = "set `algorithm()` on each socket instead, which needs no privilege")]
#[allow(deprecated)]
pub type Usual = CubicCongestionControl;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[allow(deprecated)]
    fn the_deprecated_guard_restores_the_setting() {
        let file = tempfile::NamedTempFile::new().expect("it can be created");
        let setting = file.path().to_str().expect("it is UTF-8");
        let now = || fs::read_to_string(setting).expect("it exists");
        fs::write(setting, "bbr\n").expect("it can be written");
        let guard = Usual::set_in(setting).expect("the setting differs");
        assert_eq!(now(), "cubic");
        drop(guard);
        assert_eq!(now(), "bbr");
    }
}
