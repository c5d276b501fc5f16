//! Why an application has no answer.

use crate::MembershipError;
use crate::tls::TlsError;
use crate::wire::WireError;
use std::fmt;
use std::time::Duration;

const RAISE: &str = "the processes set it with `--message-mib` or SUKI_MESSAGE_MIB";

/// Why there is no client, or no answer.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The addresses of the processes are not known.
    #[error("the membership cannot be used: {0}")]
    Membership(#[from] MembershipError),
    /// The certificates cannot be used.
    #[error(transparent)]
    Tls(#[from] TlsError),
    /// The program itself cannot be used, or has no such input or output.
    #[error("{0}")]
    Program(String),
    /// A process runs something else.
    #[error(
        "{process} runs a different program or plan than `{program}`: regenerate this client from the running version"
    )]
    OtherProgram {
        /// The process.
        process: String,
        /// What the client was generated for.
        program: &'static str,
    },
    /// A process cannot be reached.
    #[error("{process} cannot be reached: {why}")]
    Unreachable {
        /// The process.
        process: String,
        /// What was tried last.
        why: String,
    },
    /// The request was sent, and may have been carried out.
    #[error("no reply within {after:?}: the request may or may not have been applied{}", and(.missing))]
    TimedOut {
        /// The time that it had.
        after: Duration,
        /// A process that cannot be reached, and why.
        missing: Option<String>,
    },
    /// An input without a reply was queued or sent, and may have been applied, or may still be.
    #[error(
        "{process} has not acknowledged the input: {why}. The input may or may not have been applied, so check its \
         effect before you send it again"
    )]
    Unacknowledged {
        /// The process.
        process: String,
        /// The reason why the client has stopped waiting.
        why: String,
    },
    /// An input without a reply was not sent, because its process could not acknowledge it.
    #[error(
        "not sent: {process} runs an earlier release of suki-opt, which acknowledges no inputs; upgrade the processes"
    )]
    EarlierRelease {
        /// The process.
        process: String,
    },
    /// The request was not sent: too many others are under way.
    #[error("not sent: too many requests are in flight, and none finished within {after:?}{}", and(.missing))]
    Busy {
        /// The time that it had.
        after: Duration,
        /// A process that cannot be reached, and why.
        missing: Option<String>,
    },
    /// The request was not sent: its encoding exceeds the size limit of the processes.
    #[error("not sent: the request has {bytes} bytes, and the limit is {limit}; {RAISE}")]
    RequestTooLong {
        /// The length of the encoded request.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The request was carried out, but the encoding of its answer exceeds the size limit of the processes.
    #[error("the request was applied, but its reply has {bytes} bytes, and the limit is {limit}; {RAISE}")]
    ReplyTooLong {
        /// The length of the encoded answer.
        bytes: usize,
        /// The limit in bytes.
        limit: usize,
    },
    /// The request was not sent: it has no encoding.
    #[error("not sent: {0}")]
    Refused(WireError),
    /// The request has made the program panic, and was rolled back.
    #[error("the request caused a panic, and had no effect: see `request_failed` in the service's log")]
    Failed,
    /// The request had no effect: an earlier one with other arguments has its idempotency key.
    #[error(
        "not applied: the idempotency key was already used for a request with other arguments, and that one was applied"
    )]
    IdempotencyKeyReused,
    /// The request was not sent: its idempotency key is empty or too long, or the input cannot honor a key.
    #[error("not sent: invalid idempotency key: {0}")]
    InvalidIdempotencyKey(String),
    /// The request had no effect: the running version of a service has no such method or other parameters, or a cluster has
    /// no such member.
    #[error("not applied: {0}")]
    Rejected(String),
    /// The call of a service was applied, but the running version returns another type than the client expects.
    #[error("the call was applied, but its result cannot be read: {0}")]
    UnreadableResult(String),
}

/// The same words as for people: this is what a `main` prints that ends with an error.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl Error {
    /// Whether the request may have been carried out.
    pub fn is_unknown(&self) -> bool {
        matches!(
            self,
            Error::TimedOut { .. }
                | Error::Unacknowledged { .. }
                | Error::ReplyTooLong { .. }
                | Error::UnreadableResult(_)
        )
    }
}

fn and(missing: &Option<String>) -> String {
    missing.as_ref().map_or(String::new(), |missing| format!("; {missing}"))
}
