//! Requests that make a running service switch to another program.
//!
//! The requester and the service's supervisor exchange JSON files in the data directory. They may belong to different releases,
//! so the names in these files never change.

use crate::directory::write_atomically;
use crate::{Error, IoContext, Manifest, MigrationReport, POLL_INTERVAL, Result, StopSignal, StreamChanges};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::fs::File;
use std::path::{Path, PathBuf};
use suki_runtime_base::data_directory::SERVICE;
use suki_runtime_base::file_lock::{FileLock, is_locked};

const REQUEST: &str = "service.wanted";
const RESPONSE: &str = "service.answer";

/// The program that a service should switch to.
#[derive(Debug, Serialize, Deserialize)]
pub struct SwitchRequest {
    /// The directory with its executables.
    #[serde(rename = "programs")]
    pub bin: PathBuf,
    /// Its manifest.
    pub manifest: Manifest,
    /// The text of its plan.
    #[serde(default)]
    pub text: String,
    /// The number of threads for its gateway, if that needs more than one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway_threads: Option<u32>,
    /// The streams that it drops or renames.
    #[serde(flatten)]
    pub changes: StreamChanges,
}

/// An error as the service's supervisor has formatted it.
#[derive(Debug, Serialize, Deserialize)]
pub struct RemoteFailure {
    /// The first line.
    #[serde(rename = "why")]
    pub message: String,
    /// The supporting lines.
    pub notes: Vec<String>,
    /// The advice.
    pub help: Option<String>,
}

/// The outcome of a request.
#[derive(Debug, Serialize, Deserialize)]
pub enum Response {
    /// The service has switched, or the report says why the state is incompatible.
    Changed(MigrationReport),
    /// The switch has failed.
    Failed(RemoteFailure),
}

/// The service's end of the exchange.
#[derive(Debug)]
pub struct Inbox {
    data: PathBuf,
    _lock: FileLock,
}

impl Inbox {
    /// Announces the service in its data directory, until the result is dropped.
    pub fn open(data: &Path, has_gateway: bool) -> Result<Inbox> {
        let path = data.join(SERVICE);
        let lock = File::options().write(true).create(true).truncate(false).open(&path).context("open", &path)?;
        let lock = FileLock::new(lock).context("lock", &path)?;
        std::fs::write(&path, if has_gateway { "http" } else { "" }).context("write", &path)?;
        // A request to an earlier service may have been left behind.
        let _ = std::fs::remove_file(data.join(REQUEST));
        Ok(Inbox { data: data.into(), _lock: lock })
    }

    /// Takes the pending request, if there is one.
    pub fn take(&self) -> Option<SwitchRequest> {
        take(&self.data.join(REQUEST))
    }

    /// Responds to the last request.
    pub fn respond(&self, response: &Response) -> Result<()> {
        put(&self.data.join(RESPONSE), response)
    }
}

/// Returns whether the service on `data` has a gateway. Fails if no service is running there.
pub fn has_gateway(data: &Path) -> Result<bool> {
    match is_locked(&data.join(SERVICE)) {
        true => Ok(had_gateway(data) == Some(true)),
        false => Err(Error::NoService(data.into())),
    }
}

/// Returns whether the last service on `data` had a gateway, or `None` if there has been no service.
pub fn had_gateway(data: &Path) -> Option<bool> {
    std::fs::read_to_string(data.join(SERVICE)).ok().map(|kind| kind == "http")
}

impl SwitchRequest {
    /// Sends the request to the service on `data`, and waits for the outcome.
    ///
    /// # Errors
    /// Fails if the switch does, a stop signal arrives, or the service stops. The last two errors state whether the switch has begun.
    pub fn send(&self, data: &Path, stop: &StopSignal) -> Result<MigrationReport> {
        let _ = std::fs::remove_file(data.join(RESPONSE));
        let interrupted = |signal, has_begun| Error::SwitchInterrupted { data: data.into(), signal, has_begun };
        if let Some(signal) = stop.received() {
            return Err(interrupted(signal, false));
        }
        put(&data.join(REQUEST), self)?;
        // The side that removes the request decides its fate.
        let withdraw = || std::fs::remove_file(data.join(REQUEST)).is_ok();
        loop {
            // A service may respond just before it stops.
            let has_stopped = has_gateway(data).is_err();
            match take(&data.join(RESPONSE)) {
                Some(Response::Changed(report)) => return Ok(report),
                Some(Response::Failed(failure)) => return Err(Error::Remote(failure)),
                None => {}
            }
            if has_stopped {
                return Err(Error::ServiceStopped { data: data.into(), has_begun: !withdraw() });
            }
            if let Some(signal) = stop.received() {
                return Err(interrupted(signal, !withdraw()));
            }
            std::thread::sleep(POLL_INTERVAL);
        }
    }
}

fn put(path: &Path, value: &impl Serialize) -> Result<()> {
    serde_json::to_vec(value).map_err(Into::into).and_then(|json| write_atomically(path, json)).context("write", path)
}

/// Reads a file and removes it. Returns `None` if the other side has removed it first.
fn take<T: DeserializeOwned>(path: &Path) -> Option<T> {
    let text = std::fs::read_to_string(path).ok()?;
    std::fs::remove_file(path).ok()?;
    serde_json::from_str(&text).ok()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn manifest() -> serde_json::Value {
        json!({ "format": 1, "program": "p", "hash": "0", "forms": "", "processes": [], "roles": [],
            "channels": [], "hops": [], "timers": [], "logs": [], "ports": [] })
    }

    /// The test plays the service: it takes the request or leaves it, and then stops or has the requester interrupted.
    #[test]
    fn an_abandoned_request_reports_whether_the_switch_has_begun() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let data = temporary.path();
        let request = json!({ "programs": "/bin", "manifest": manifest(), "drops": [] });
        let request: SwitchRequest = serde_json::from_value(request).expect("it is a request");
        let check = |is_taken: bool, is_interrupted: bool, expected: &str| {
            let (inbox, stop) = (Inbox::open(data, false).expect("it is not locked"), StopSignal::default());
            let error = std::thread::scope(|scope| {
                let requester = scope.spawn(|| request.send(data, &stop));
                while !data.join(REQUEST).exists() {
                    std::thread::sleep(crate::FAST_POLL);
                }
                assert!(!is_taken || inbox.take().is_some());
                let _running = is_interrupted.then_some(inbox).inspect(|_| stop.interrupt());
                requester.join().expect("it does not panic").expect_err("there is no response").to_string()
            });
            assert!(error.contains(expected) && !data.join(REQUEST).exists(), "{error}");
        };
        check(false, true, "has not begun to switch, and still runs the previous version");
        check(true, true, "continues without this command");
        check(false, false, "has stopped before the switch began");
        check(true, false, "has stopped during the switch");
    }

    /// A supervisor of an earlier release must understand a newer requester, and the reverse.
    #[test]
    fn released_requests_and_responses_keep_their_names() {
        #[track_caller]
        fn check<T: Serialize + DeserializeOwned>(released: serde_json::Value) {
            let parsed: T = serde_json::from_value(released.clone()).expect("it is understood");
            assert_eq!(json!(parsed), released);
        }
        check::<SwitchRequest>(
            json!({ "programs": "/bin", "manifest": manifest(), "text": "", "drops": ["a"], "renames": ["b=c"] }),
        );
        let row = json!({ "name": "a", "was": null, "location": "l", "op": "scan", "place": "p.ir:1",
            "outcome": "dropped", "why": "", "entries": 2 });
        check::<Response>(
            json!({ "Changed": { "program": "p", "is_own": false, "rows": [row], "clients": 1, "how": null } }),
        );
        check::<Response>(json!({ "Failed": { "why": "w", "notes": ["n"], "help": "h" } }));
    }
}
