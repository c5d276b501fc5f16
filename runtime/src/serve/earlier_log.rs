//! Replay of log tails in which an operator of an earlier release handled a repeated element differently.
//!
//! A replay must send the bytes that were sent then, but a log does not name its release. So a process first replays with the current
//! semantics. If that fails after such an element, it restarts itself and replays with earlier [`Semantics`].

use crate::ServeError;
use crate::op::earlier::{ALTERNATIVE, SEMANTICS, Semantics};
use std::os::unix::process::CommandExt;

/// The environment variable that names the semantics of a further attempt.
pub const SECOND_ATTEMPT: &str = "SUKI_REPLAY_AS_EARLIER";

/// Selects the earlier semantics if this is a further attempt. The end of the replay deselects them.
pub fn prepare() {
    SEMANTICS.set(attempted());
}

/// Replaces this process by a further attempt, if that may avoid `error`. Returns otherwise.
pub fn retry(error: &ServeError) {
    if matches!(error, ServeError::State { .. })
        && let Some(next) = ALTERNATIVE.get().filter(|next| *next > attempted())
    {
        let name = if next == Semantics::JoinsIgnoreRepeats { JOINS } else { "quorums" };
        // If the program cannot be started, the caller reports the first error.
        let _ = super::own_program().args(std::env::args_os().skip(1)).env(SECOND_ATTEMPT, name).exec();
    }
}

/// The value of [`SECOND_ATTEMPT`] for [`Semantics::JoinsIgnoreRepeats`].
const JOINS: &str = "joins";

/// Returns the semantics of this attempt.
fn attempted() -> Semantics {
    match std::env::var_os(SECOND_ATTEMPT) {
        None => Semantics::Current,
        Some(name) if name == JOINS => Semantics::JoinsIgnoreRepeats,
        Some(_) => Semantics::QuorumsForget,
    }
}
