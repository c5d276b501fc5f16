//! Requests about members to the supervisor of a running service.
//!
//! Each requester writes one JSON file to a directory that the supervisor keeps locked, and gets the response beside it. Only the
//! supervisor changes the record, so concurrent commands take effect one after the other.

use super::{Member, Refusal};
use crate::{Error, FAST_POLL, IoContext, Result, StopSignal};
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;

/// The directory of the exchange, in the data directory.
pub(crate) const DIRECTORY: &str = "member-requests";
/// The extensions of the files. Their digit is the version of the format.
const REQUEST: &str = "request1";
const RESPONSE: &str = "response1";
/// How often the supervisor tries to lock the directory, which requesters lock for a moment.
const LOCK_ATTEMPTS: usize = 50;

/// An operation on the members of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "`MemberRecord` documents the operations")]
pub enum Request {
    List,
    Replace { cluster: String, slot: u32 },
    Scale { cluster: String, count: u32 },
}

/// The members of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Status {
    /// The number of changes so far.
    pub version: u64,
    /// All locations.
    pub clusters: Vec<ClusterStatus>,
    /// All occupied slots.
    pub members: Vec<Member>,
    /// The error with which a step of a change keeps failing.
    pub error: Option<String>,
}

/// The capacity of a cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The names of its colocated locations. Its members have the first.
    pub names: Vec<String>,
    /// The number of slots, if it is `#[rejoin]`.
    pub slots: Option<u32>,
}

/// The outcome of a request.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Response {
    /// The change is recorded, and has begun.
    Accepted(Status),
    /// The change is not allowed.
    Refused(Refusal),
    /// The change could not be recorded, because of this error.
    Failed(String),
}

/// The supervisor's end of the exchange.
#[derive(Debug)]
pub(crate) struct Inbox {
    dir: PathBuf,
    _lock: File,
}

impl Inbox {
    /// Accepts requests for the service on `data`, until the result is dropped. Discards those for an earlier service.
    pub fn open(data: &Path) -> Result<Inbox> {
        let dir = data.join(DIRECTORY);
        let open = || -> io::Result<File> {
            std::fs::create_dir_all(&dir)?;
            let lock = File::open(&dir)?;
            let attempt = || flock(&lock, FlockOperation::NonBlockingLockExclusive);
            for _ in (0..LOCK_ATTEMPTS).take_while(|_| attempt().is_err()) {
                std::thread::sleep(FAST_POLL);
            }
            attempt()?;
            std::fs::read_dir(&dir)?.flatten().for_each(|file| drop(std::fs::remove_file(file.path())));
            Ok(lock)
        };
        Ok(Inbox { _lock: open().context("lock", &dir)?, dir })
    }

    /// Responds to all pending requests.
    pub fn serve(&self, mut respond: impl FnMut(Request) -> Response) {
        let files = std::fs::read_dir(&self.dir).into_iter().flatten().flatten().map(|file| file.path());
        for path in files.filter(|path| path.extension().is_some_and(|extension| extension == REQUEST)) {
            let Ok(bytes) = std::fs::read(&path) else { continue };
            // The requester has withdrawn it.
            if std::fs::remove_file(&path).is_err() {
                continue;
            }
            let response =
                serde_json::from_slice(&bytes).map_or_else(|error| Response::Failed(error.to_string()), &mut respond);
            // Without a response, the requester times out.
            let _ = put(&path.with_extension(RESPONSE), &response);
        }
    }
}

impl Request {
    /// Sends the request to the service on `data`, and waits for the response. After an error, it may still have taken effect.
    pub fn send(&self, data: &Path, deadline: Instant, stop: &StopSignal) -> Result<Response> {
        let dir = data.join(DIRECTORY);
        let is_served = || File::open(&dir).is_ok_and(|dir| flock(dir, FlockOperation::NonBlockingLockShared).is_err());
        let check = || if is_served() { stop.check() } else { Err(Error::NotServing(data.into())) };
        check()?;
        // Process IDs repeat across containers.
        let name = format!("{:016x}", std::hash::BuildHasher::hash_one(&std::hash::RandomState::new(), 0));
        let [request, response] = [REQUEST, RESPONSE].map(|extension| dir.join(&name).with_extension(extension));
        put(&request, self).context("write", &request)?;
        let wait = || loop {
            std::thread::sleep(FAST_POLL);
            if let Ok(bytes) = std::fs::read(&response) {
                return serde_json::from_slice(&bytes).map_err(io::Error::from).context("read", &response);
            }
            check()?;
            if Instant::now() > deadline {
                return Err(Error::Timeout { goal: "respond".into(), processes: vec!["the supervisor".into()] });
            }
        };
        let outcome = wait();
        [request, response].iter().for_each(|path| drop(std::fs::remove_file(path)));
        outcome
    }
}

/// Writes a file atomically. It is not synced, because that would delay the logs of the service.
fn put(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let temporary = path.with_extension("part");
    std::fs::write(&temporary, serde_json::to_vec(value)?)?;
    std::fs::rename(temporary, path)
}
