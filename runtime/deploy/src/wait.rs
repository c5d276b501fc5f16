//! Waits until pods are ready, and diagnoses those that are not.
//!
//! Restart counts and events outlive the rollout that caused them. They are compared with their values at the start of this
//! rollout, which needs no agreement between clocks.

mod job;
mod workloads;

pub use workloads::Workloads;

use crate::absence::Absence;
use crate::objects::{component, is_paused, is_ready, is_started, is_terminating, is_usable, main, main_status};
use crate::{Error, Kubectl, Result, name_of};
use serde_json::Value;
use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use suki_supervisor::{Context, Progress};
use workloads::{is_current, is_observed};

/// The time between two queries while waiting.
pub const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The time that a StatefulSet gets to create its pod or to replace an unready one.
const CONTROLLER_TIMEOUT: Duration = Duration::from_secs(10);
/// The time that a StatefulSet gets to replace a paused pod. It is shorter, because the service is stopped meanwhile.
const RESUME_TIMEOUT: Duration = Duration::from_secs(3);
/// The time for which an error may persist that the kubelet retries. It pulls an image three times in this period.
const RETRY_TIMEOUT: Duration = Duration::from_secs(45);
/// The time that a `#[rejoin]` member which was down before the rollout gets to become ready with a new template.
const ABSENT_TIMEOUT: Duration = Duration::from_secs(30);
/// The time in which a pod normally terminates.
const TERMINATION_TIMEOUT: Duration = Duration::from_secs(30);
/// The number of restarts after which a pod is considered broken.
const RESTARTS_MAX: u64 = 3;
/// The number of consecutive queries that may fail.
const QUERY_FAILURES_MAX: u32 = 3;

impl Workloads {
    /// Returns why a StatefulSet has no running container, unless it has one.
    pub fn obstacle(&self, set: &str) -> Option<String> {
        Some(match self.current_pod(set) {
            Some(pod) if is_started(pod) => return None,
            Some(pod) => match health(pod, None, Restarts::Allowed) {
                Health::Pending(why) | Health::Exited(why) => why,
                Health::Blocked(reason, message) => format!("{reason}: {message}"),
                Health::Ready | Health::Missing | Health::Stale => return None,
            },
            None if self.pod(set).is_some() => "the previous pod is terminating".into(),
            None => "its StatefulSet has not created it".into(),
        })
    }
}

/// Describes a terminating pod, given a function that reads a node. Kubernetes does not replace a pod whose node is unreachable.
fn terminating(kubectl: &Kubectl, pod: &Value, read_node: impl FnOnce(&str) -> Option<Value>) -> String {
    // A node reports its readiness in the same condition as a pod.
    let advice = |node: &str| match read_node(node).map(|node| is_ready(&node)) {
        Some(true) => String::new(),
        Some(false) => {
            let delete = kubectl.advice("kubectl delete node").arg(node);
            format!(" on the node {node}; if that node is lost, run `{delete}`")
        }
        None => format!(" on the node {node}, which cannot be read; ask an administrator whether that node is ready"),
    };
    format!("the previous pod is terminating{}", pod["spec"]["nodeName"].as_str().map(advice).unwrap_or_default())
}

/// Whether a pod may fail and restart a few times.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Restarts {
    Allowed,
    Forbidden,
}

#[derive(Debug, PartialEq, Eq)]
enum Health {
    Ready,
    /// Its StatefulSet has not created it.
    Missing,
    /// It has an earlier template, and is not ready.
    Stale,
    /// It is not ready yet, for this reason.
    Pending(String),
    /// The kubelet cannot start it, for this reason and with this message, but retries.
    Blocked(String, String),
    /// Its process has failed, in this way.
    Exited(String),
}

/// Observes the pods of a deployment during one rollout.
pub struct Watch<'a> {
    kubectl: &'a Kubectl,
    selector: String,
    context: &'a Context,
    timeout: Duration,
    /// The restart count of each pod and the count of each event at the start, by UID.
    earlier: BTreeMap<String, u64>,
    /// Whether a stop signal ends a wait. It does not while the previous version is being restored.
    pub is_interruptible: Cell<bool>,
    /// The members without which the rollout continues, as of the last wait.
    absence: RefCell<Absence>,
}

impl<'a> Watch<'a> {
    /// Creates a watch for the pods that match `selector`. Each wait lasts for at most `timeout`.
    pub fn new(kubectl: &'a Kubectl, selector: String, context: &'a Context, timeout: Duration) -> Self {
        let (earlier, absence) = (BTreeMap::new(), RefCell::default());
        Watch { kubectl, selector, context, timeout, earlier, is_interruptible: Cell::new(true), absence }
    }

    /// Disregards all restarts and events until now, and notes the members that are down.
    pub fn begin(&mut self) -> Result<()> {
        let (all, events) = (self.workloads()?, self.events());
        self.absence = Absence::new(&all).into();
        let restarts = all.pods.iter().map(|pod| (uid(pod), restart_count(pod)));
        self.earlier = restarts.chain(events.iter().map(|event| (uid(event), event_count(event)))).collect();
        Ok(())
    }

    /// Begins like [`Watch::begin`], but allows for an earlier attempt that has broken some pods.
    ///
    /// It never continues without a member that is down, and counts all restarts of the pods that have been [replaced](Workloads::replaced).
    pub(crate) fn begin_strictly(&mut self) -> Result<()> {
        self.begin()?;
        self.absence = Absence::never().into();
        let all = self.settled_workloads()?;
        for pod in all.replaced().iter().filter_map(|set| all.pod(set)) {
            self.earlier.remove(&uid(pod));
        }
        Ok(())
    }

    /// Reads the StatefulSets and pods, once the status of each StatefulSet reflects its template.
    pub(crate) fn settled_workloads(&self) -> Result<Workloads> {
        let problems = Problems::new();
        loop {
            let all = self.workloads()?;
            let Some(set) = all.sets.iter().find(|set| !is_observed(set)) else { return Ok(all) };
            self.check_deadline(&problems, vec![format!("{}: its controller has not seen it", name_of(set))])?;
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Returns whether the rollout continues without the member that a StatefulSet belongs to.
    pub fn is_absent(&self, set: &str) -> bool {
        self.absence.borrow().skips(set)
    }

    /// Reads the StatefulSets and pods.
    pub fn workloads(&self) -> Result<Workloads> {
        retried(|| Workloads::read(self.kubectl, &self.selector))
    }

    /// Returns the reason to give up a wait that `began` then, if there is one.
    pub(crate) fn reason_to_stop(&self, began: Instant) -> Option<&'static str> {
        let signal = self.context.stop.received();
        if signal.is_some() && !self.is_interruptible.get() {
            self.context.stop.make_fatal();
        }
        signal.filter(|_| self.is_interruptible.get()).or((began.elapsed() > self.timeout).then_some("timed out"))
    }

    /// Waits until each of the StatefulSets `sets` has a ready pod with its current template. Fails early if one never will.
    ///
    /// Does not wait for [absent](Watch::is_absent) members.
    pub fn wait(&self, sets: &[String], restarts: Restarts) -> Result<()> {
        self.wait_for(sets, |pod| self.health(pod, restarts))
    }

    /// Waits like [`Watch::wait`], but only until the containers run.
    pub(crate) fn wait_until_started(&self, sets: &[String]) -> Result<()> {
        self.wait_for(sets, |pod| if is_started(pod) { Health::Ready } else { self.health(pod, Restarts::Allowed) })
    }

    fn wait_for(&self, sets: &[String], diagnose: impl Fn(&Value) -> Health) -> Result<()> {
        let (_step, mut problems) = (self.context.working("waiting for pods"), Problems::new());
        loop {
            let (all, mut pending) = (self.workloads()?, Vec::new());
            self.absence.borrow_mut().update(&all, ABSENT_TIMEOUT.min(self.timeout * 3 / 4));
            for name in sets.iter().filter(|name| !self.is_absent(name)) {
                let (set, pod) = (all.set(name).unwrap_or(&Value::Null), all.pod(name));
                let health = match pod {
                    None => Health::Missing,
                    Some(pod) if is_terminating(pod) => self.terminating(pod, &problems),
                    Some(pod) if is_current(set, pod) => diagnose(pod),
                    Some(pod) if is_ready(pod) => Health::Pending("waiting to be replaced".into()),
                    Some(_) => Health::Stale,
                };
                pending.extend(match self.judge(&format!("{name}-0"), pod.unwrap_or(set), health, &mut problems) {
                    Err(error) if self.absence.borrow().tolerates(name) => Some(error.to_string()),
                    judged => judged?,
                });
            }
            let Some(first) = pending.first() else { return Ok(()) };
            let (ready, all) = (sets.len() - pending.len(), sets.len());
            self.context.report(Progress::Working(&format!("{ready} of {all} pods are ready; {first}")));
            self.check_deadline(&problems, pending)?;
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Diagnoses a terminating pod. Its node is suspected only once the wait has lasted longer than a normal termination.
    fn terminating(&self, pod: &Value, problems: &Problems) -> Health {
        let is_late = problems.began.elapsed() > TERMINATION_TIMEOUT.min(self.timeout / 2);
        let read_node = |node: &str| self.kubectl.json(&["get", "node", node]).ok().flatten();
        Health::Pending(terminating(self.kubectl, if is_late { pod } else { &Value::Null }, read_node))
    }

    /// Waits until the Deployment `gateway` has replaced all its pods. Fails early if a new one never will be ready.
    pub(crate) fn wait_for_gateway(&self, gateway: &Value) -> Result<()> {
        let (_step, mut problems) = (self.context.working("waiting for the gateway"), Problems::new());
        let image = &crate::objects::container(gateway)["image"];
        loop {
            let status = self.kubectl.run(&["rollout", "status", &crate::objects::id(gateway), "--timeout=3s"]);
            let Err(error) = status else { return Ok(()) };
            let mut pending = Vec::new();
            for pod in self.workloads()?.pods.iter().filter(|pod| component(pod) == "gateway") {
                if main(&pod["spec"]["containers"])["image"] == *image && !is_terminating(pod) {
                    pending.extend(self.judge(
                        name_of(pod),
                        pod,
                        self.health(pod, Restarts::Allowed),
                        &mut problems,
                    )?);
                }
            }
            pending.extend(error.details().iter().map(|line| format!("{}: {line}", name_of(gateway))));
            self.check_deadline(&problems, pending)?;
            std::thread::sleep(POLL_INTERVAL);
        }
    }

    /// Fails if the pod called `name` will not become ready. Otherwise returns why it is not ready yet, unless it is.
    ///
    /// `object` is the pod, or its StatefulSet if it is missing.
    fn judge(&self, name: &str, object: &Value, health: Health, problems: &mut Problems) -> Result<Option<String>> {
        let age = problems.age(name, &health);
        let why = match health {
            Health::Ready => return Ok(None),
            Health::Exited(cause) => {
                return Err(Error::PodFailed { pod: name.into(), cause, log: self.log_tail(name) });
            }
            Health::Pending(why) => why,
            Health::Missing => {
                if age > CONTROLLER_TIMEOUT || self.reason_to_stop(problems.began).is_some() {
                    self.check_events(name_of(object))?;
                }
                "being created".into()
            }
            Health::Stale => {
                // Some releases of Kubernetes never replace a pod that is not ready.
                let patience = if is_paused(object) { RESUME_TIMEOUT } else { CONTROLLER_TIMEOUT };
                if age > patience.min(self.timeout / 2) && self.kubectl.delete(&[format!("pod/{name}")]).is_ok() {
                    problems.since.remove(name);
                }
                "waiting to be replaced".into()
            }
            Health::Blocked(reason, message) if age > RETRY_TIMEOUT || problems.began.elapsed() > self.timeout => {
                let image = text(&main(&object["spec"]["containers"])["image"]);
                return Err(match reason.contains("Image") {
                    true => Error::ImagePull { image, reason, output: vec![message] },
                    false => {
                        Error::PodFailed { pod: name.into(), cause: format!("{reason}: {message}"), log: Vec::new() }
                    }
                });
            }
            Health::Blocked(reason, message) => format!("{reason}: {message}"),
        };
        Ok(Some(format!("{name}: {why}")))
    }

    fn check_deadline(&self, problems: &Problems, mut pending: Vec<String>) -> Result<()> {
        pending.truncate(5);
        self.reason_to_stop(problems.began).map_or(Ok(()), |cause| Err(Error::NotReady { cause, pending }))
    }

    fn health(&self, pod: &Value, restarts: Restarts) -> Health {
        health(pod, self.earlier.get(&uid(pod)).copied(), restarts)
    }

    fn log_tail(&self, pod: &str) -> Vec<String> {
        // The current container may not have reached the failure yet.
        let log = ["--previous", "--previous=false"]
            .iter()
            .find_map(|which| self.kubectl.run(&["logs", pod, "-c", "main", "--tail=8", which]).ok());
        log.unwrap_or_default().lines().map(Into::into).collect()
    }

    /// Returns the events about pods that could not be created. They only explain a failure, so an error is ignored.
    fn events(&self) -> Vec<Value> {
        let events = self.kubectl.json(&["get", "events", "--field-selector", "reason=FailedCreate"]).ok().flatten();
        events.and_then(|list| list["items"].as_array().cloned()).unwrap_or_default()
    }

    /// Fails if a quota or a policy of the namespace has prevented the StatefulSet or Job `set` from creating its pod.
    fn check_events(&self, set: &str) -> Result<()> {
        let is_new = |event: &Value| self.earlier.get(&uid(event)).is_none_or(|count| event_count(event) > *count);
        let event = self.events().into_iter().rfind(|event| event["involvedObject"]["name"] == set && is_new(event));
        event.map_or(Ok(()), |event| Err(Error::PodsRefused(text(&event["message"]))))
    }
}

/// Repeats a query that fails, up to [`QUERY_FAILURES_MAX`] times.
fn retried<T>(query: impl Fn() -> Result<T>) -> Result<T> {
    for _ in 0..QUERY_FAILURES_MAX {
        match query() {
            Err(_) => std::thread::sleep(POLL_INTERVAL),
            found => return found,
        }
    }
    query()
}

/// The duration of one wait, and of each pod's current condition.
struct Problems {
    began: Instant,
    since: BTreeMap<String, (std::mem::Discriminant<Health>, Instant)>,
}

impl Problems {
    fn new() -> Self {
        Problems { began: Instant::now(), since: BTreeMap::new() }
    }

    /// Returns how long a pod has had this kind of health.
    fn age(&mut self, pod: &str, health: &Health) -> Duration {
        let now = (std::mem::discriminant(health), Instant::now());
        let since = self.since.entry(pod.into()).or_insert(now);
        if since.0 != now.0 {
            *since = now;
        }
        since.1.elapsed()
    }
}

/// Diagnoses a pod that has the current template. `earlier` is its restart count before the rollout, if it existed then.
fn health(pod: &Value, earlier: Option<u64>, restarts: Restarts) -> Health {
    let container = main_status(pod);
    let (waiting, count) = (&container["state"]["waiting"], restart_count(pod).saturating_sub(earlier.unwrap_or(0)));
    let failure = |state: &str| container[state].get("terminated").filter(|ended| ended["exitCode"] != 0);
    let failure = failure("state").or(failure("lastState")).filter(|_| earlier.is_none() || count > 0);
    if let Some(ended) = failure.filter(|_| restarts == Restarts::Forbidden) {
        let reason = ended["reason"].as_str().filter(|reason| *reason != "Error");
        let reason = reason.map_or(String::new(), |reason| format!(" ({reason})"));
        return Health::Exited(format!("it exited with code {}{reason}", ended["exitCode"]));
    }
    if is_usable(pod) {
        return Health::Ready;
    }
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    if let Some(condition) = conditions.find(|condition| condition["reason"] == "Unschedulable") {
        return Health::Pending(format!("unschedulable: {}", text(&condition["message"])));
    }
    match waiting["reason"].as_str() {
        Some(reason) if reason.contains("Image") || reason.starts_with("Create") => {
            Health::Blocked(reason.into(), text(&waiting["message"]))
        }
        _ if count >= RESTARTS_MAX => Health::Exited(format!("it exited {count} times")),
        Some(reason) => Health::Pending(reason.into()),
        None => Health::Pending("starting, catching up, or not connected to all peers yet".into()),
    }
}

fn uid(object: &Value) -> String {
    object["metadata"]["uid"].as_str().unwrap_or_default().into()
}

fn restart_count(pod: &Value) -> u64 {
    main_status(pod)["restartCount"].as_u64().unwrap_or(0)
}

fn event_count(event: &Value) -> u64 {
    event["count"].as_u64().or(event["series"]["count"].as_u64()).unwrap_or(1)
}

fn text(value: &Value) -> String {
    value.as_str().unwrap_or("no reason given").to_string()
}

#[cfg(test)]
mod tests {
    use super::*;
    use Restarts::{Allowed, Forbidden};
    use serde_json::json;

    #[track_caller]
    fn check(status: &Value, earlier: Option<u64>, restarts: Restarts, expected: Health) {
        assert_eq!(health(&json!({ "status": status }), earlier, restarts), expected);
    }

    fn waiting(reason: &str, restarts: u64) -> Value {
        let (waiting, ended) =
            (json!({ "reason": reason, "message": "m" }), json!({ "exitCode": 137, "reason": "OOMKilled" }));
        let last = if restarts > 0 { json!({ "terminated": ended }) } else { json!({}) };
        json!({ "containerStatuses": [{ "restartCount": restarts, "state": { "waiting": waiting }, "lastState": last }] })
    }

    #[test]
    fn a_pod_says_why_it_is_not_ready() {
        check(&json!({ "conditions": [{ "type": "Ready", "status": "True" }] }), None, Forbidden, Health::Ready);
        let full = json!({ "conditions": [{ "reason": "Unschedulable", "message": "Insufficient cpu" }] });
        check(&full, None, Allowed, Health::Pending("unschedulable: Insufficient cpu".into()));
        check(&waiting("ErrImagePull", 0), None, Allowed, Health::Blocked("ErrImagePull".into(), "m".into()));
        check(&waiting("CrashLoopBackOff", 1), None, Allowed, Health::Pending("CrashLoopBackOff".into()));
        check(&waiting("CrashLoopBackOff", 3), None, Allowed, Health::Exited("it exited 3 times".into()));
        let killed = Health::Exited("it exited with code 137 (OOMKilled)".into());
        check(&waiting("CrashLoopBackOff", 1), None, Forbidden, killed);
    }

    #[test]
    fn restarts_before_the_rollout_do_not_count() {
        check(&waiting("CrashLoopBackOff", 7), Some(7), Forbidden, Health::Pending("CrashLoopBackOff".into()));
        check(&waiting("CrashLoopBackOff", 10), Some(7), Allowed, Health::Exited("it exited 3 times".into()));
    }
}
