//! The requests to an agent and its replies, each of which is one line of JSON.
//!
//! Both ends are the same executable, so the format needs no version.

use crate::backlog::Queues;
use crate::generated::Folders;
use crate::usage::Usage;
use serde::{Deserialize, Serialize};
use std::net::{IpAddr, SocketAddr};
use std::path::PathBuf;

#[derive(Serialize, Deserialize)]
pub(super) enum Request {
    Describe,
    /// Listens on these addresses until [`Request::Stop`].
    Listen(Vec<SocketAddr>),
    /// Connects to these addresses, which are grouped by host.
    Connect(Vec<Vec<SocketAddr>>),
    Start(Launch),
    /// Asks whether all servers of this host have connected to their peers.
    IsConnected,
    /// Asks for the output of the load drivers. It fails if a server has exited.
    Poll,
    /// Asks for the usage of the servers since the previous sample.
    Sample,
    Stop,
    /// Asks for the logs of the current run, or of the last one after [`Request::Stop`].
    Logs,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Reply {
    Done,
    Description(Description),
    IsConnected(bool),
    Outputs(Vec<Output>),
    Sample(Sample),
    Logs(String),
}

/// The properties of a host.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Description {
    /// The number of cores that its user may use.
    pub cores: usize,
    /// The model of its CPU.
    pub cpu: String,
    /// The address at which it has accepted the connection.
    pub address: Option<IpAddr>,
}

/// The files and processes of one run on one host.
#[derive(Serialize, Deserialize)]
pub(super) struct Launch {
    pub folders: Folders,
    /// Each path with its text.
    pub files: Vec<(PathBuf, String)>,
    /// Each path with the name in the store that it links to.
    pub links: Vec<(PathBuf, String)>,
    /// The processes that need the identity of a founder.
    pub founders: Vec<String>,
    pub servers: Vec<Command>,
    pub drivers: Vec<Command>,
}

/// A process to start.
#[derive(Serialize, Deserialize)]
pub(super) struct Command {
    pub name: String,
    pub program: PathBuf,
    pub args: Vec<String>,
}

/// The state of a load driver.
#[derive(Serialize, Deserialize)]
pub(super) struct Output {
    /// The complete lines that it has printed since the previous poll.
    pub lines: Vec<String>,
    /// Its exit status with the end of its log, once it has exited.
    pub exit: Option<String>,
}

/// The usage of the servers of a host.
#[derive(Serialize, Deserialize)]
pub(super) struct Sample {
    pub seconds: f64,
    pub usages: Vec<Usage>,
    pub queues: Queues,
    /// The sum of their peak resident sets.
    pub memory_bytes: Option<u64>,
}
