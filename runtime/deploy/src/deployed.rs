//! Inspection and removal of an existing deployment.

use crate::job::{JobState, Jobs};
use crate::members::slots;
use crate::objects::{is_lost, is_paused, is_ready, main_status};
use crate::record::{SharedVolume, Upgrade, members_of};
use crate::volumes::Volumes;
use crate::wait::Workloads;
use crate::{Error, KINDS, Kubectl, Result, name_of, pod_name, unix_time};
use serde::Serialize;
use serde_json::Value;
use std::path::Path;
use std::time::{Duration, Instant};
use suki_codegen::Manifest;
use suki_codegen::deploy::{Deployment, PLAN};
use suki_supervisor::members::Cluster;
use suki_supervisor::{admin, in_parallel};

/// The annotation of the ConfigMap with the autoscaler's last status: seconds since 1970, a space, and text.
const AUTOSCALE: &str = "suki-opt/autoscale";
/// The time between the two samples from which the load is computed.
const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);
const CONCURRENT_QUERIES: usize = 16;

/// A deployment as its ConfigMap records it.
pub struct Deployed<'a> {
    pub(crate) kubectl: &'a Kubectl,
    /// The names of its objects, and its occupied slots. The other settings are defaults.
    pub deployment: Deployment,
    /// The manifest of its plan.
    pub manifest: Manifest,
    /// The text of its plan, if the cluster has recorded it. That of a Rust program, or one that is too long, is never recorded.
    pub plan: Option<String>,
    /// The age and the text of the autoscaler's last status.
    pub autoscale: Option<(Duration, String)>,
    /// The effect on the service of a rollout that is in progress or was interrupted.
    pub unfinished: Option<&'static str>,
    shared_volume: Option<SharedVolume>,
}

/// The status of one process.
#[derive(Clone, Debug, Serialize)]
pub struct ProcessStatus {
    /// Its name in the membership.
    pub name: String,
    /// The node of its pod.
    pub node: Option<String>,
    /// `ready`, `paused`, `lost`, or the reason that Kubernetes gives.
    pub state: String,
    /// The restart count of its container.
    pub restarts: u64,
    /// The fraction of a core that it uses; `None` if it does not respond.
    pub load: Option<f64>,
    /// The size of its longest send queue.
    pub queued_bytes: u64,
    /// The peers to which it has no connection.
    pub missing: Vec<String>,
}

impl ProcessStatus {
    /// Returns the name of its kind.
    pub fn kind(&self) -> &str {
        self.name.split('/').next().unwrap_or_default()
    }
}

/// The counters of a process with the time of the response, if there was one.
type Sample = Option<(Instant, Value)>;

impl<'a> Deployed<'a> {
    /// Finds the deployment called `name`. It may have been removed without its data.
    pub fn find(kubectl: &'a Kubectl, name: &str) -> Result<Self> {
        let mut deployment = Deployment::new(name, "");
        let record = kubectl.json(&["get", "configmap", &deployment.name])?.unwrap_or_default();
        let Some(manifest) = record["data"]["manifest.json"].as_str().and_then(|text| serde_json::from_str(text).ok())
        else {
            let managed = kubectl.list("configmaps", "app.kubernetes.io/managed-by=suki-opt")?;
            let known = managed.iter().map(|one| name_of(one).into()).collect();
            return Err(Error::NotDeployed { name: deployment.name, namespace: kubectl.namespace.clone(), known });
        };
        // A deployment whose members are unreadable can still be removed.
        let members = members_of(&record, &manifest).unwrap_or_default();
        deployment.slots = slots(&members, &Cluster::all(&manifest, true), |_| true);
        let autoscale = record["metadata"]["annotations"][AUTOSCALE].as_str().map(|status| {
            let (time, text) = status.split_once(' ').unwrap_or_default();
            (unix_time().saturating_sub(Duration::from_secs(time.parse().unwrap_or(0))), text.into())
        });
        let plan = record["data"][PLAN].as_str().map(Into::into);
        let unfinished = Upgrade::of(&record).ok().flatten().map(|upgrade| upgrade.phase.effect());
        Ok(Deployed {
            kubectl,
            deployment,
            manifest,
            plan,
            autoscale,
            unfinished,
            shared_volume: SharedVolume::read(&record),
        })
    }

    /// Returns whether the program is finite.
    pub fn is_job(&self) -> bool {
        self.shared_volume.as_ref().is_some_and(|volume| volume.is_job)
    }

    /// Returns the state of the last run, if the program is finite.
    pub fn job_state(&self) -> Result<Option<JobState>> {
        Ok(self.jobs()?.map(|jobs| jobs.state(self.manifest.names().len())))
    }

    fn jobs(&self) -> Result<Option<Jobs>> {
        self.is_job().then(|| Jobs::read(self.kubectl, &self.deployment.selector())).transpose()
    }

    /// Refuses an `action` that runs processes on a copy of the state, if they need the shared volume.
    pub(crate) fn check_portable(&self, action: &'static str) -> Result<()> {
        let Some(SharedVolume { claim, .. }) = &self.shared_volume else { return Ok(()) };
        Err(Error::UsesFiles { action, name: self.deployment.name.clone(), claim: claim.clone() })
    }

    /// Records the status of the autoscaler, or that there is none. The status is informational, so a failure is ignored.
    pub fn set_autoscale_status(&self, text: Option<&str>) {
        let status = text.map(|text| format!("{} {text}", unix_time().as_secs()));
        let _ = self.kubectl.annotate(&self.deployment.name, AUTOSCALE, status.as_deref());
    }

    /// Copies the state of all processes to a local directory while they run. Leaves out `#[rejoin]` processes that are down.
    pub fn download(&self, to: &Path) -> Result<()> {
        self.check_portable("replay")?;
        let (deployment, all) = (&self.deployment, Workloads::read(self.kubectl, &self.deployment.selector())?);
        let instances = deployment.instances(&self.manifest);
        let available =
            instances.filter(|it| it.kind.rejoin.is_none() || all.is_live(&deployment.set_name(&it.name())));
        Volumes { kubectl: self.kubectl, deployment }.download(&available.map(|it| it.name()).collect::<Vec<_>>(), to)
    }

    /// Samples all processes twice, one second apart, and returns their status.
    pub fn status(&self) -> Result<Vec<ProcessStatus>> {
        let (kubectl, selector) = (self.kubectl, self.deployment.selector());
        let names = self.deployment.processes(&self.manifest);
        let vacant: Vec<String> = self.manifest.names().into_iter().filter(|name| !names.contains(name)).collect();
        let jobs = self.jobs()?;
        if jobs.is_none() && kubectl.list("statefulsets", &selector)?.is_empty() {
            return Err(Error::Undeployed(self.deployment.name.clone()));
        }
        let pods = kubectl.list("pods", &selector)?;
        let pod_of = |process: &str| match &jobs {
            Some(jobs) => jobs.pod(&self.deployment.set_name(process)),
            None => pods.iter().find(|pod| name_of(pod) == pod_name(&self.deployment, process)),
        };
        let sample = |name: &String| -> Result<Sample> {
            let text = pod_of(name).and_then(|pod| kubectl.query_pod(name_of(pod), "counters").ok());
            Ok(text.and_then(|text| Some((Instant::now(), serde_json::from_str(&text).ok()?))))
        };
        let before = in_parallel(&names, CONCURRENT_QUERIES, sample)?;
        std::thread::sleep(SAMPLE_INTERVAL);
        let after = in_parallel(&names, CONCURRENT_QUERIES, sample)?;
        let statuses = names.iter().zip(before.iter().zip(&after)).map(|(name, samples)| {
            let mut status = status(name, pod_of(name).unwrap_or(&Value::Null), samples);
            status.missing.retain(|peer| !vacant.contains(peer));
            status
        });
        Ok(statuses.collect())
    }

    /// Returns the CPU use of the busiest process, as a fraction of one core or of its smaller limit. `None`: no process responds.
    pub fn load(&self) -> Result<Option<f64>> {
        let limit = |status: &ProcessStatus| {
            let kind = self.manifest.processes.iter().find(|kind| kind.name == status.kind());
            kind.and_then(|kind| kind.wishes.cpu_milli).map_or(1.0, |milli| (f64::from(milli) / 1_000.0).min(1.0))
        };
        Ok(self.status()?.iter().filter_map(|status| Some(status.load? / limit(status))).reduce(f64::max))
    }

    /// Removes the deployment, and waits until its pods are gone. Returns the number of its volumes.
    ///
    /// Unless `delete_data` is set, the volumes, secrets and ConfigMap of a service remain for the next rollout. The shared volume
    /// always remains.
    pub fn remove(&self, delete_data: bool) -> Result<usize> {
        remove(self.kubectl, &self.deployment, self.is_job(), delete_data || self.is_job())
    }

    /// Returns whether the cluster has processes or volumes of a `deployment`, even if its ConfigMap is missing.
    pub fn has_remains(kubectl: &Kubectl, deployment: &Deployment) -> Result<bool> {
        Ok(!kubectl.list("persistentvolumeclaims,statefulsets", &deployment.selector())?.is_empty())
    }

    /// Removes a `deployment` whose ConfigMap is missing, like [`Deployed::remove`].
    pub fn remove_remains(kubectl: &Kubectl, deployment: &Deployment, delete_data: bool) -> Result<usize> {
        remove(kubectl, deployment, false, delete_data)
    }
}

fn remove(kubectl: &Kubectl, deployment: &Deployment, is_job: bool, delete_data: bool) -> Result<usize> {
    let selector = &deployment.selector();
    // A base has a Job, too.
    if is_job || kubectl.list("jobs", selector).is_ok_and(|jobs| !jobs.is_empty()) {
        kubectl.delete_selected("jobs", selector)?;
    }
    // The NetworkPolicy protects the pods until they are gone.
    kubectl.delete_selected("statefulsets,deployments", selector)?;
    kubectl.run(&["wait", "pod", "-l", selector, "--for=delete", "--timeout=600s"])?;
    kubectl.delete_selected(KINDS, selector)?;
    let volumes = kubectl.list("persistentvolumeclaims", selector)?.len();
    crate::addons::remove(kubectl, deployment, delete_data)?;
    if delete_data {
        kubectl.delete_selected("persistentvolumeclaims,configmaps,secrets", selector)?;
        // Only a base has these, and the role `edit` may not list the last two.
        for kinds in ["serviceaccounts", "rolebindings,roles"] {
            if kubectl.list(kinds, selector).is_ok_and(|found| !found.is_empty()) {
                kubectl.delete_selected(kinds, selector)?;
            }
        }
    }
    Ok(volumes)
}

fn status(name: &str, pod: &Value, (before, after): (&Sample, &Sample)) -> ProcessStatus {
    let load = before.as_ref().zip(after.as_ref()).map(|((from, before), (to, after))| {
        let used = after["cpu_ns"].as_f64().unwrap_or(0.0) - before["cpu_ns"].as_f64().unwrap_or(0.0);
        (used / (*to - *from).as_nanos() as f64).max(0.0)
    });
    let counters = after.as_ref().map_or(&Value::Null, |(_, counters)| counters);
    let peers = counters["peers"].as_array().into_iter().flatten();
    let missing = peers.filter(|peer| peer["state"] != "here").filter_map(|peer| peer["name"].as_str());
    let status = &pod["status"];
    let container = main_status(pod);
    let waits = container["state"]["waiting"]["reason"].as_str().or(status["phase"].as_str());
    ProcessStatus {
        name: name.into(),
        node: pod["spec"]["nodeName"].as_str().map(str::to_string),
        state: match is_ready(pod) {
            _ if is_paused(pod) => "paused".into(),
            true => "ready".into(),
            false if is_lost(pod) => "lost".into(),
            false => waits.unwrap_or("no pod").to_string(),
        },
        restarts: container["restartCount"].as_u64().unwrap_or(0),
        load,
        queued_bytes: admin::longest_queue(counters),
        missing: missing.map(str::to_string).collect(),
    }
}
