//! The options of a process.

use crate::limits::{LOG_BYTES, MESSAGE_BYTES, MESSAGE_BYTES_MAX};
use crate::{Address, Membership};
use std::path::PathBuf;
use std::process::Command;
use std::rc::Rc;
use std::sync::Arc;
use tokio::sync::Notify;

/// When messages are written to a peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub enum Flush {
    /// One write for each peer at the end of a turn.
    #[default]
    Turn,
    /// One write for each message.
    Each,
}

/// The options of a process.
#[derive(Debug)]
pub struct Options {
    /// The member of the cluster.
    pub member: u32,
    /// The part of the member.
    pub part: u32,
    /// The addresses of all processes.
    pub membership: Rc<Membership>,
    /// The address to listen on; by default that of the membership.
    pub listen: Option<Address>,
    /// When messages are written.
    pub flush: Flush,
    /// The folder of its logs; required if the plan has logs at this process.
    pub data: Option<PathBuf>,
    /// Whether the folder has the whole state, so that a crash is only a pause. All processes of a program choose alike.
    pub durable: bool,
    /// How to start this program once more so that it calls `settle` with these options. Without it, a
    /// durable process pauses to write its snapshots.
    pub settle: Option<fn() -> Command>,
    /// Bytes of log that a durable process keeps beside its snapshots, unless the state is larger.
    pub log_bytes: u64,
    /// The size limit of an encoded request or reply in MiB, from 1 to 128.
    pub message_mib: usize,
    /// The folder with the certificates that TCP connections are made with. Without them, the process listens only on
    /// loopback addresses and Unix sockets.
    pub tls: Option<PathBuf>,
    /// The address of metrics and health checks.
    pub admin: Option<Address>,
    /// The share of a core that it may use.
    pub slow_cpu: Option<f64>,
    /// A folder to remove when standard input ends, which ends the process.
    pub scratch: Option<PathBuf>,
    /// Stops the process from the same program, as SIGTERM does.
    pub stop: Stop,
}

impl Options {
    /// The defaults of the flags.
    pub fn new(member: u32, part: u32, membership: Membership) -> Self {
        Options {
            member,
            part,
            membership: Rc::new(membership),
            listen: None,
            flush: Flush::default(),
            data: None,
            durable: false,
            settle: None,
            log_bytes: LOG_BYTES,
            message_mib: MESSAGE_BYTES >> 20,
            tls: None,
            admin: None,
            slow_cpu: None,
            scratch: None,
            stop: Stop::default(),
        }
    }

    /// Returns the size limit of requests and replies.
    pub fn message_bytes(&self) -> usize {
        self.message_mib.clamp(1, MESSAGE_BYTES_MAX >> 20) << 20
    }
}

/// Stops a process gracefully: it refuses new inputs, handles what has arrived, and ends.
#[derive(Clone, Debug, Default)]
pub struct Stop {
    notify: Arc<Notify>,
}

impl Stop {
    /// Requests the stop; may be called from any thread.
    pub fn ask(&self) {
        self.notify.notify_one();
    }

    /// Waits for the request.
    pub async fn asked(&self) {
        self.notify.notified().await;
    }
}
