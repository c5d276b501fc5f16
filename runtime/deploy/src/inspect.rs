//! Runs the commands `quarantine` and `admin` in the pods of a deployment.

use crate::objects::{self, is_live, is_paused, is_started};
use crate::wait::{POLL_INTERVAL, Workloads};
use crate::{Deployed, Error, Kubectl, Result, base, name_of, unix_time};
use serde_json::{Value, json};
use std::io;
use std::process::Output;
use std::time::{Duration, Instant};
use suki_codegen::deploy::DATA;
use suki_supervisor::{IoContext, in_parallel};

const CONCURRENT_QUERIES: usize = 8;
/// The time that a temporary pod gets to start, and the time after which it ends if this command was killed.
const START_TIMEOUT: Duration = Duration::from_secs(120);
const LIFETIME_S: u32 = 600;

impl Deployed<'_> {
    /// Runs `suki-opt quarantine list` on the volume of each process, and returns all messages as that command prints them in JSON.
    pub fn quarantine(&self) -> Result<Vec<Value>> {
        let (kubectl, pods) = (self.kubectl, self.process_pods(|_| true)?);
        let list = |pod: &Value| {
            let text = on_volume(kubectl, pod, &["quarantine", "list", DATA, "--message-format", "json"])?;
            let listing: Value = serde_json::from_str(&text).map_err(io::Error::from).context("list", name_of(pod))?;
            Ok::<_, Error>(listing["messages"].as_array().cloned().unwrap_or_default())
        };
        Ok(in_parallel(&pods, CONCURRENT_QUERIES, list)?.concat())
    }

    /// Skips the message `id` of a process. Restarts that process if it is down, because the kubelet may wait for five minutes.
    pub fn skip(&self, process: &str, id: &str) -> Result<()> {
        for pod in self.process_pods(|name| name == process)? {
            match on_volume(self.kubectl, &pod, &["quarantine", "skip", DATA, "--yes", "--", id]) {
                // The image of an earlier release does not ask. Its held message may be what keeps it from being upgraded.
                Err(error) if error.details().iter().any(|line| line.contains("unexpected argument '--yes'")) => {
                    on_volume(self.kubectl, &pod, &["quarantine", "skip", DATA, "--", id])?
                }
                result => result?,
            };
            self.kubectl.delete(&Vec::from_iter((!is_live(&pod)).then(|| objects::id(&pod))))?;
        }
        Ok(())
    }

    /// Runs the `admin` command of a Rust program with these arguments, in the pod of a process and with the certificate of clients.
    pub fn admin(&self, arguments: &[String]) -> Result<Output> {
        let (name, all) = (&self.deployment.name, self.workloads()?);
        let is_running = |pod: &&Value| objects::component(pod) == "instance" && is_live(pod) && !is_paused(pod);
        let running = all.pods.iter().filter(is_running).max_by_key(|pod| objects::is_ready(pod));
        let pod = running.ok_or_else(|| io::Error::other("none of its processes is running")).context("reach", name)?;
        let mut files = json!({});
        if objects::uses_tls(objects::main(&pod["spec"]["containers"])) {
            for file in ["ca.crt", "tls.crt", "tls.key"] {
                files[file] = json!(self.kubectl.secret_file(&self.deployment.client_secret(), file)?);
            }
        }
        let words = ["pod", "admin", "--"].into_iter().chain(arguments.iter().map(String::as_str));
        self.kubectl.output_in_pod(name_of(pod), &words.collect::<Vec<_>>(), files.to_string())
    }

    fn workloads(&self) -> Result<Workloads> {
        let all = Workloads::read(self.kubectl, &self.deployment.selector())?;
        if all.sets.is_empty() { Err(Error::Undeployed(self.deployment.name.clone())) } else { Ok(all) }
    }

    /// Returns the pods of the processes that are `selected` and have a disk. Fails if one has no node, and so no volume to read.
    fn process_pods(&self, selected: impl Fn(&str) -> bool) -> Result<Vec<Value>> {
        let (deployment, all) = (&self.deployment, self.workloads()?);
        let with_disk =
            deployment.instances(&self.manifest).filter(|it| deployment.claim_name(&self.manifest, it).is_some());
        let pod = |process: String| {
            let set = deployment.set_name(&process);
            let pod = all.pod(&set).filter(|pod| pod["spec"]["nodeName"].is_string()).cloned();
            let missing = || io::Error::other(all.obstacle(&set).unwrap_or_default());
            Ok(pod.ok_or_else(missing).context("read the volume of", &process)?)
        };
        with_disk.map(|it| it.name()).filter(|name| selected(name)).map(pod).collect()
    }
}

/// Runs `suki-opt` with the volume of a `pod`. A process that keeps crashing has no container for that, so it gets a temporary pod.
fn on_volume(kubectl: &Kubectl, pod: &Value, words: &[&str]) -> Result<String> {
    // The process may exit at any moment.
    if let Some(Ok(text)) = is_started(pod).then(|| kubectl.run_in_pod(name_of(pod), words)) {
        return Ok(text);
    }
    let beside = beside(pod);
    kubectl.write("create", &beside)?;
    let result =
        wait_until_started(kubectl, name_of(&beside)).and_then(|()| kubectl.run_in_pod(name_of(&beside), words));
    // Otherwise it ends after its lifetime, and is deleted with the pod.
    let _ = kubectl.delete(&[objects::id(&beside)]);
    result
}

/// Returns an idle pod with the volume of `pod`. Pods on one node can share a `ReadWriteOnce` volume.
fn beside(pod: &Value) -> Value {
    let (main, list) =
        (objects::main(&pod["spec"]["containers"]), |it: &Value| it.as_array().cloned().unwrap_or_default());
    let mount = list(&main["volumeMounts"]).into_iter().find(|mount| mount["mountPath"] == DATA).unwrap_or_default();
    let mut container = base::auxiliary(main, "main", &["wait"]);
    // The processes may have reserved nearly all of their node.
    container["resources"]["requests"] = json!({ "cpu": "10m", "memory": "1Mi" });
    let mut spec = objects::copy(&pod["spec"], &[&objects::SCHEDULING[..], &["nodeName"]].concat());
    spec["volumes"] = list(&pod["spec"]["volumes"]).into_iter().filter(|it| it["name"] == mount["name"]).collect();
    container["volumeMounts"] = json!([mount]);
    spec["containers"] = json!([container]);
    spec["restartPolicy"] = json!("Never");
    spec["activeDeadlineSeconds"] = json!(LIFETIME_S);
    let owner = json!({ "apiVersion": "v1", "kind": "Pod", "name": name_of(pod), "uid": pod["metadata"]["uid"] });
    let name = format!("{}-read-{:x}", name_of(pod), unix_time().as_millis());
    json!({ "apiVersion": "v1", "kind": "Pod", "metadata": { "name": name, "ownerReferences": [owner] }, "spec": spec })
}

fn wait_until_started(kubectl: &Kubectl, name: &str) -> Result<()> {
    let began = Instant::now();
    while !kubectl.json(&["get", "pod", name])?.is_some_and(|pod| is_started(&pod)) {
        if began.elapsed() > START_TIMEOUT {
            let events = kubectl.advice("kubectl get events");
            let why = io::Error::other(format!("it has not started in time; `{events}` shows the cause"));
            return Ok(Err(why).context("use the temporary pod", name)?);
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}
