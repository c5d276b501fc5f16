//! Requests about members to the supervisor of a running service.
//!
//! Each requester writes one JSON file to a directory that the supervisor keeps locked, and gets the response beside it. Only the
//! supervisor changes the record, so concurrent commands take effect one after the other.

use super::{Cluster, Member, MemberRecord, Phase, Refusal};
use crate::{Error, FAST_POLL, IoContext, Result, StopSignal};
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Instant;
pub(crate) use suki_runtime_base::data_directory::MEMBER_REQUESTS;
use suki_runtime_base::file_lock::{FileLock, is_locked};
use suki_runtime_base::rejoin::Identity;

/// The extensions of the files. Their digit is the version of the format.
const REQUEST: &str = "request1";
const RESPONSE: &str = "response1";

/// An operation on the members of a service.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[allow(missing_docs, reason = "`MemberRecord` documents the operations")]
pub enum Request {
    List,
    PrepareReplacement { cluster: String, slot: u32 },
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

impl Status {
    /// Describes the `members` of a service with this `record`.
    pub fn new(record: &MemberRecord, clusters: &[Cluster], members: Vec<Member>, error: Option<String>) -> Status {
        let capacity = |it: &Cluster| ClusterStatus { slots: it.founders.map(|_| it.slots), names: it.names.clone() };
        Status { version: record.version, clusters: clusters.iter().map(capacity).collect(), members, error }
    }
}

/// The capacity of a cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ClusterStatus {
    /// The names of its colocated locations. Its members have the first.
    pub names: Vec<String>,
    /// The number of slots, if it is `#[rejoin]`.
    pub slots: Option<u32>,
}

/// The progress of a change that the supervisor has accepted.
#[derive(Debug, PartialEq, Eq)]
pub enum Outcome<'a> {
    /// The members are as requested.
    Complete,
    /// It is in progress at these members, of which there is at least one.
    Waiting(Vec<&'a Member>),
    /// A later request has undone it, and scaled the cluster to this size.
    Superseded(usize),
}

/// The supervisor's answer to a request.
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
    _lock: FileLock,
}

impl Inbox {
    /// Accepts requests for the service on `data`, until the result is dropped. Discards those for an earlier service.
    pub fn open(data: &Path) -> Result<Inbox> {
        let dir = data.join(MEMBER_REQUESTS);
        let open = || -> io::Result<FileLock> {
            std::fs::create_dir_all(&dir)?;
            let lock = FileLock::new(File::open(&dir)?)?;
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
    /// Begins the change in `record`, which has [noted the failures](MemberRecord::note_failures) among `members`.
    pub fn apply(&self, record: &mut MemberRecord, clusters: &[Cluster], members: &[Member]) -> Result<(), Refusal> {
        match self {
            Request::List => Ok(()),
            Request::PrepareReplacement { cluster, slot } => {
                record.prepare_replacement(clusters, members, (cluster, *slot))
            }
            Request::Replace { cluster, slot } => {
                record.replace(clusters, members, (cluster, *slot), Identity::draw(0))
            }
            Request::Scale { cluster, count } => {
                record.scale(clusters, members, (cluster, *count), || Identity::draw(0))
            }
        }
    }

    /// Returns the progress of this request in a `status` from after its acceptance.
    pub fn outcome<'a>(&self, status: &'a Status) -> Outcome<'a> {
        let (Request::Replace { cluster, .. } | Request::Scale { cluster, .. }) = self else {
            return Outcome::Complete;
        };
        let names = status.clusters.iter().map(|it| &it.names).find(|names| names.contains(cluster));
        let is_own = |member: &&Member| names.is_some_and(|names| names.contains(&member.cluster));
        let mut members: Vec<&Member> = status.members.iter().filter(is_own).collect();
        let size = members.iter().filter(|member| member.is_wanted()).count();
        if let Request::Replace { slot, .. } = self {
            members.retain(|member| member.slot == *slot && member.is_wanted());
        }
        if members.is_empty() || matches!(self, Request::Scale { count, .. } if *count as usize != size) {
            return Outcome::Superseded(size);
        }
        members.retain(|member| member.phase != Phase::Active);
        if members.is_empty() { Outcome::Complete } else { Outcome::Waiting(members) }
    }

    /// Sends the request to the service on `data`, and waits for the response. After an error, it may still have taken effect.
    pub fn send(&self, data: &Path, deadline: Instant, stop: &StopSignal) -> Result<Response> {
        let dir = data.join(MEMBER_REQUESTS);
        let check = || if is_locked(&dir) { stop.check() } else { Err(Error::NotServing(data.into())) };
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
    suki_runtime_base::disk::write(&temporary, serde_json::to_vec(value)?)?;
    suki_runtime_base::disk::rename(&temporary, path)
}
