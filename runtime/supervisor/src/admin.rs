//! A client for the admin endpoint of a process.

use rustix::net::{AddressFamily, SocketAddrUnix, SocketType, connect};
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::Duration;
use suki_runtime_base::Address;
use suki_runtime_base::control::StageStatus;
use suki_runtime_base::counters::Progress;
use suki_runtime_base::rejoin::MembersStatus;

/// The response time after which a process is considered stuck.
pub const TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a process gets to report its members. Crashed processes wait for their restart meanwhile.
pub const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// The resources that a process has used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Usage {
    /// CPU time.
    pub cpu_ns: u64,
    /// Reads and writes on connections and logs.
    pub syscalls: u64,
    /// Bytes read from and written to connections.
    pub bytes: u64,
}

impl Usage {
    /// Extracts the totals from a response to `/counters`.
    pub(crate) fn of(counters: &Value) -> Usage {
        let sum = |names: &[&str]| names.iter().filter_map(|name| counters[name].as_u64()).sum();
        let syscalls = sum(&["reads", "writes", "syncs"]);
        Usage { cpu_ns: sum(&["cpu_ns"]), syscalls, bytes: sum(&["read_bytes", "written_bytes"]) }
    }

    /// Adds the increase from `before` to `after`.
    pub(crate) fn add_increase(&mut self, before: &Usage, after: &Usage) {
        self.cpu_ns += after.cpu_ns.saturating_sub(before.cpu_ns);
        self.syscalls += after.syscalls.saturating_sub(before.syscalls);
        self.bytes += after.bytes.saturating_sub(before.bytes);
    }
}

/// Returns the size in bytes of the longest send queue in a response to `/counters`.
pub fn longest_queue(counters: &Value) -> u64 {
    let peers = counters["peers"].as_array().into_iter().flatten();
    peers.filter_map(|peer| peer["queued_bytes"].as_u64()).max().unwrap_or(0)
}

/// Sends one GET request, and returns the body of the response, whatever its status.
///
/// # Errors
/// Fails if the connection breaks, or ends without an HTTP response.
pub fn get(mut stream: impl Read + Write, path: &str) -> io::Result<String> {
    stream.write_all(format!("GET {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").as_bytes())?;
    let (mut response, mut headers) = (io::read_to_string(stream)?, [httparse::EMPTY_HEADER; 64]);
    let Ok(httparse::Status::Complete(body)) = httparse::Response::new(&mut headers).parse(response.as_bytes()) else {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "the connection ended without an HTTP response"));
    };
    Ok(response.split_off(body))
}

/// Returns the counters of a process, if it responds. It does so once it has replayed its log.
pub(crate) fn counters(socket: &Path) -> Option<Value> {
    get_json(socket, "/counters")
}

/// Returns whether a process is connected to all its peers, except those for which `is_absent` holds.
pub(crate) fn is_ready(socket: &Path, is_absent: impl Fn(&str) -> bool) -> bool {
    let Some::<Value>(health) = get_json(socket, "/health") else { return false };
    let missing = health["missing"].as_array().map_or(&[][..], Vec::as_slice);
    let misses_only_absent = !missing.is_empty() && missing.iter().all(|peer| peer.as_str().is_some_and(&is_absent));
    health["ready"] == true || (health["stopping"] == false && misses_only_absent)
}

/// Returns the view that a process has of the members, if it responds quickly. It is empty if the executable does not report members.
pub(crate) fn members(socket: &Path) -> Option<MembersStatus> {
    let body = get_body(socket, "/members", STATUS_TIMEOUT)?;
    if body.starts_with("the endpoints are") {
        Some(MembersStatus::default())
    } else {
        serde_json::from_str(&body).ok()
    }
}

/// Returns the view like [`members`], from a process on this host that may listen on TCP.
pub(crate) fn members_at(address: &Address) -> Option<MembersStatus> {
    let address: SocketAddr = match address {
        Address::Unix(socket) => return members(socket),
        Address::Tcp(address) => address.parse().ok()?,
    };
    let ip = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST.into() } else { address.ip() };
    let stream = TcpStream::connect_timeout(&SocketAddr::new(ip, address.port()), STATUS_TIMEOUT).ok()?;
    stream.set_read_timeout(Some(STATUS_TIMEOUT)).ok()?;
    serde_json::from_str(&get(stream, "/members").ok()?).ok()
}

/// Returns the progress of a process with epochs, if it responds quickly. It does not while it closes a large stage.
pub(crate) fn epoch_progress(socket: &Path) -> Option<Progress> {
    parse_progress(&get_body(socket, "/counters", STATUS_TIMEOUT)?)
}

/// Extracts the progress of epochs from a response to `/counters`.
pub(crate) fn parse_progress(body: &str) -> Option<Progress> {
    let mut counters: Value = serde_json::from_str(body).ok()?;
    serde_json::from_value(counters.get_mut("progress")?.take()).ok()
}

/// Returns the progress of a process in a plan change, if it responds.
pub(crate) fn stage(socket: &Path) -> Option<StageStatus> {
    get_json(socket, "/stage")
}

/// The status of processes by name; `None` if a process does not respond.
pub(crate) type Statuses = BTreeMap<String, Option<StageStatus>>;

/// Returns whether every process of a fault domain is isolated and idle, and has received all that the others have sent to it.
pub(crate) fn is_quiescent(domain: &Statuses) -> bool {
    let received = |by: &str, from: &str| Some(domain.get(by)?.as_ref()?.domain.get(from)?.received);
    domain.iter().all(|(name, status)| {
        status.as_ref().is_some_and(|status| {
            let has_arrived = status.domain.iter().all(|(to, session)| received(to, name) == Some(session.sent));
            status.is_isolated && status.is_idle && has_arrived
        })
    })
}

fn get_json<T: DeserializeOwned>(socket: &Path, path: &str) -> Option<T> {
    serde_json::from_str(&get_body(socket, path, TIMEOUT)?).ok()
}

fn get_body(socket: &Path, path: &str, timeout: Duration) -> Option<String> {
    let stream = UnixStream::from(rustix::net::socket(AddressFamily::UNIX, SocketType::STREAM, None).ok()?);
    rustix::io::fcntl_setfd(&stream, rustix::io::FdFlags::CLOEXEC).ok()?;
    // The write timeout also bounds the connection, which blocks once the backlog of a frozen process is full.
    stream.set_write_timeout(Some(timeout)).and_then(|()| stream.set_read_timeout(Some(timeout))).ok()?;
    connect(&stream, &SocketAddrUnix::new(socket).ok()?).ok()?;
    get(stream, path).ok()
}
