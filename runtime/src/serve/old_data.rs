//! Replay of log tails in which a quorum of all members emitted a key twice.
//!
//! Earlier releases forgot a key once all members had voted, and counted a second round of votes anew. A replay must send the
//! bytes that were sent then, but a log does not name its release. So a process first replays with the current semantics. If that
//! fails after a repeated vote, it restarts itself and replays with the earlier ones.

use crate::ServeError;
use crate::op::old_data::{IGNORED_A_VOTE, Semantics};
use std::os::unix::process::CommandExt;

/// The environment variable that marks the second attempt.
pub const SECOND_ATTEMPT: &str = "SUKI_REPLAY_AS_EARLIER";

/// Selects the earlier semantics if this is the second attempt. The end of the replay deselects them.
pub fn prepare() {
    if std::env::var_os(SECOND_ATTEMPT).is_some() {
        Semantics::QuorumsForget.select();
    }
}

/// Replaces this process by the second attempt, if that may avoid `error`. Returns otherwise.
pub fn retry(error: &ServeError) {
    if matches!(error, ServeError::State { .. }) && IGNORED_A_VOTE.get() && std::env::var_os(SECOND_ATTEMPT).is_none() {
        // If the program cannot be started, the caller reports the first error.
        let _ = super::own_program().args(std::env::args_os().skip(1)).env(SECOND_ATTEMPT, "1").exec();
    }
}
