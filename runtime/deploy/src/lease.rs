//! The Lease that gives a deployment one writer at a time.
//!
//! The holder renews it from a thread. Another command takes it over once it has seen no renewal for the whole duration, which needs
//! no agreement between clocks. Every write names the resource version that it replaces, so only one of two commands succeeds.

use crate::wait::POLL_INTERVAL;
use crate::{Error, Kubectl, Result, name_of, objects, unix_time};
use serde_json::{Value, json};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime};
use suki_codegen::deploy::Deployment;
use suki_supervisor::StopSignal;

/// The time without a renewal after which the holder counts as killed.
const DURATION: Duration = Duration::from_secs(30);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
/// The annotation with the time of the last renewal, in milliseconds since 1970. Other commands only observe that it changes.
const RENEWED: &str = "suki-opt/renewed";

/// The exclusive right to change a deployment. Dropping it releases the right.
pub struct Lease {
    claim: Arc<Claim>,
    /// The thread that renews it, which ends when the sender is dropped.
    renewal: Option<(Sender<()>, JoinHandle<()>)>,
}

/// The reason why a [`Lease`] was not acquired.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LeaseError {
    /// The command with this description is running.
    #[error("it is being changed by {0}")]
    Held(String),
    /// The user's role does not include leases.
    #[error("your role does not allow managing leases")]
    Forbidden,
    /// The cluster has failed, or a stop signal has arrived.
    #[error(transparent)]
    Other(#[from] Error),
}

struct Claim {
    kubectl: Kubectl,
    /// The name of the deployment.
    deployment: String,
    /// The Lease as this command writes it.
    object: Value,
    /// The start of the last successful write. Unlike the monotonic clock, this one advances while the host is suspended.
    renewed: Mutex<SystemTime>,
}

impl Lease {
    /// Acquires the Lease of a deployment for a `command`, such as `deploy`.
    ///
    /// If it has a holder, calls `on_wait` with the holder's description, and waits for a renewal or the expiry.
    pub fn acquire(
        kubectl: &Kubectl,
        deployment: &Deployment,
        command: &str,
        stop: &StopSignal,
        on_wait: impl FnOnce(&str),
    ) -> Result<Self, LeaseError> {
        let metadata = deployment.metadata(&format!("{}.suki-opt", deployment.name), json!({}));
        let spec = json!({ "holderIdentity": describe(command), "leaseDurationSeconds": DURATION.as_secs() });
        let claim = Arc::new(Claim {
            kubectl: kubectl.clone(),
            deployment: deployment.name.clone(),
            object: json!({ "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata, "spec": spec }),
            renewed: Mutex::new(SystemTime::now()),
        });
        claim.acquire(stop, on_wait).map_err(|error| match error {
            // Quotas and admission policies answer `Forbidden` too, but only a denied authorization names the resource like this.
            LeaseError::Other(error) if mentions(&error, "(Forbidden)") && mentions(&error, "resource \"leases\"") => {
                LeaseError::Forbidden
            }
            error => error,
        })?;
        let ((sender, ended), renewed) = (channel(), Arc::clone(&claim));
        let thread = std::thread::spawn(move || {
            while ended.recv_timeout(RENEWAL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                // A failure is retried, and `check` reports it before the next change.
                let _ = renewed.renew_after(Duration::ZERO);
            }
        });
        Ok(Lease { claim, renewal: Some((sender, thread)) })
    }

    /// Checks that at least half of the duration remains, and otherwise renews the Lease.
    ///
    /// # Errors
    /// Returns [`Error::Concurrent`] if another command has taken it over.
    pub(crate) fn check(&self) -> Result<()> {
        self.claim.renew_after(DURATION / 2)
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        if let Some((sender, thread)) = self.renewal.take() {
            drop(sender);
            let _ = thread.join();
        }
        // A Lease that cannot be deleted expires.
        if self.check().is_ok() && self.claim.read_own().is_ok() {
            let _ = self.claim.kubectl.delete(&[objects::id(&self.claim.object)]);
        }
    }
}

impl Claim {
    fn acquire(&self, stop: &StopSignal, on_wait: impl FnOnce(&str)) -> Result<(), LeaseError> {
        let (mut first, mut on_wait): (Option<(Value, Instant)>, _) = (None, Some(on_wait));
        loop {
            stop.check().map_err(Error::from)?;
            let found = self.read()?;
            if let Some(found) = &found {
                let (seen, since) = first.get_or_insert_with(|| (found.clone(), Instant::now()));
                let renewal = |lease: &Value| lease["metadata"]["annotations"][RENEWED].clone();
                if holder(seen) != holder(found) || renewal(seen) != renewal(found) {
                    return Err(LeaseError::Held(holder(found).into()));
                }
                if since.elapsed().as_secs() < found["spec"]["leaseDurationSeconds"].as_u64().unwrap_or(0) {
                    on_wait.take().into_iter().for_each(|report| report(holder(found)));
                    std::thread::sleep(2 * POLL_INTERVAL);
                    continue;
                }
            }
            let began = SystemTime::now();
            match self.write(found.as_ref()) {
                Ok(()) => {
                    *self.renewed.lock().unwrap_or_else(PoisonError::into_inner) = began;
                    return Ok(());
                }
                // Another command was faster.
                Err(error) if mentions(&error, "(AlreadyExists)") || mentions(&error, "(Conflict)") => {
                    std::thread::sleep(POLL_INTERVAL);
                }
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Renews the Lease, unless that was done less than `age` ago.
    fn renew_after(&self, age: Duration) -> Result<()> {
        let (mut renewed, began) = (self.renewed.lock().unwrap_or_else(PoisonError::into_inner), SystemTime::now());
        if !renewed.elapsed().is_ok_and(|elapsed| elapsed < age) {
            let written = self.read_own().and_then(|own| self.write(Some(&own)));
            match &written {
                Ok(()) => *renewed = began,
                // No later check may rely on the last renewal.
                Err(Error::Concurrent(_)) => *renewed = SystemTime::UNIX_EPOCH,
                Err(_) => {}
            }
            return written;
        }
        Ok(())
    }

    fn read(&self) -> Result<Option<Value>> {
        self.kubectl.json(&["get", "lease", name_of(&self.object)])
    }

    /// Reads the Lease, and fails unless this command holds it. If it is missing, another command has taken and released it.
    fn read_own(&self) -> Result<Value> {
        let own = self.read()?.filter(|found| holder(found) == holder(&self.object));
        own.ok_or_else(|| Error::Concurrent(self.deployment.clone()))
    }

    /// Creates the Lease, or replaces the one that was `read`.
    fn write(&self, read: Option<&Value>) -> Result<()> {
        let mut object = self.object.clone();
        object["metadata"]["annotations"] = json!({ RENEWED: unix_time().as_millis().to_string() });
        let Some(read) = read else { return self.kubectl.write("create", &object) };
        object["metadata"]["resourceVersion"] = read["metadata"]["resourceVersion"].clone();
        self.kubectl.write("replace", &object)
    }
}

fn holder(lease: &Value) -> &str {
    lease["spec"]["holderIdentity"].as_str().unwrap_or("an unknown command")
}

fn mentions(error: &Error, words: &str) -> bool {
    error.details().iter().any(|line| line.contains(words))
}

/// Describes this process. The last number distinguishes containers with equal host names and process IDs.
fn describe(command: &str) -> String {
    let user = std::env::var("USER").map(|user| format!("{user}@")).unwrap_or_default();
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_else(|_| "an unknown host".into());
    let (process, run) = (std::process::id(), unix_time().as_micros());
    format!("`suki-opt {command}` of {user}{} (process {process}, run {run:x})", host.trim())
}
