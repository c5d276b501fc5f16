//! A simulated cluster behind a `kubectl` script, for quick tests of rollouts.
//!
//! The script passes each call to a thread of the test. The cluster stores objects, and gives each StatefulSet and Deployment one
//! pod at once. Pods run nothing, but their volumes are real directories, on which `kubectl exec` runs the real `suki-opt pod`.

use super::path_with;
use crate::support::command;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, Mutex, MutexGuard};

const SCRIPT: &str = r#"call=$0.$$
printf '%s\n' "$@" > "$call.args"; cat > "$call.in"; mkfifo "$call.code"
echo "$call" > "$0.calls"
read -r code < "$call.code"
cat "$call.out"; cat "$call.err" >&2; rm "$call".*
exit "$code""#;
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

/// The standard output of a call that succeeds, or the error output of one that fails.
pub type Reply = Result<Vec<u8>, String>;
type Hook<T> = Box<dyn FnMut(&str, &Value) -> Option<T> + Send>;

pub struct Cluster {
    dir: PathBuf,
    pub objects: Vec<Value>,
    /// All calls, without the namespace and the context.
    pub calls: Vec<String>,
    /// For each `apply` that has replaced pods of processes: its position in `calls`, and those pods.
    pub replaced: Vec<(usize, Vec<String>)>,
    /// The gateways that hold requests.
    pub held: BTreeSet<String>,
    /// Returns the status of a new pod, given its name and its template. By default it has [`started`].
    pub status: Hook<Value>,
    /// Returns another reply to a call, given its input.
    pub intercept: Hook<Reply>,
    /// Whether a StatefulSet leaves a pod with an earlier template alone unless it is ready.
    pub keeps_unready_pods: bool,
}

/// A cluster with one node and a default storage class.
pub struct StandIn {
    pub dir: PathBuf,
    cluster: Arc<Mutex<Cluster>>,
}

impl StandIn {
    pub fn new(name: &str) -> Self {
        let dir = path_with(&format!("stand-in-{name}"), Some(SCRIPT));
        assert!(Command::new("mkfifo").arg(dir.join("kubectl.calls")).status().expect("mkfifo starts").success());
        let architecture = if cfg!(target_arch = "x86_64") { "amd64" } else { "arm64" };
        let labels = json!({ "kubernetes.io/os": "linux", "kubernetes.io/arch": architecture });
        let default = json!({ "storageclass.kubernetes.io/is-default-class": "true" });
        let objects = vec![
            json!({ "kind": "Namespace", "metadata": { "name": "default" } }),
            json!({ "kind": "Node", "metadata": { "name": "node", "labels": labels }, "status": { "allocatable": { "cpu": "64" } } }),
            json!({ "kind": "StorageClass", "metadata": { "name": "standard", "annotations": default } }),
        ];
        let cluster = Arc::new(Mutex::new(Cluster {
            dir: dir.clone(),
            objects,
            calls: Vec::new(),
            replaced: Vec::new(),
            held: BTreeSet::new(),
            status: Box::new(|_, _| None),
            intercept: Box::new(|_, _| None),
            keeps_unready_pods: false,
        }));
        // With a writer of its own, the pipe does not end between two calls.
        let calls = File::options().read(true).write(true).open(dir.join("kubectl.calls")).expect("it exists");
        let served = Arc::clone(&cluster);
        std::thread::spawn(move || {
            for call in BufReader::new(calls).lines().map_while(Result::ok).take_while(|call| !call.is_empty()) {
                served.lock().expect("no panic").serve(&call);
            }
        });
        StandIn { dir, cluster }
    }

    pub fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().expect("no panic")
    }

    /// Returns `suki-opt` with the script as its kubectl.
    pub fn command(&self, args: &[&str]) -> Command {
        let path = format!("{}:{}", self.dir.display(), std::env::var("PATH").expect("it is set"));
        let mut command = command(args);
        command.env("PATH", path).env("SUKI_CACHE", self.dir.join("cache")).env_remove("KUBERNETES_SERVICE_HOST");
        command
    }

    /// Lets the Lease that a command has left expire after one second.
    #[track_caller]
    pub fn shorten_lease(&self) {
        let mut cluster = self.cluster();
        let lease = cluster.objects.iter_mut().find(|object| object["kind"] == "Lease").expect("it remains");
        lease["spec"]["leaseDurationSeconds"] = json!(1);
    }

    /// Returns the volume of a pod.
    pub fn volume(&self, pod: &str) -> PathBuf {
        volume(&self.dir, pod)
    }
}

impl Drop for StandIn {
    fn drop(&mut self) {
        let _ = File::options()
            .read(true)
            .write(true)
            .open(self.dir.join("kubectl.calls"))
            .map(|mut it| it.write_all(b"\n"));
        let _ = fs::remove_dir_all(&self.dir);
    }
}

fn volume(dir: &Path, pod: &str) -> PathBuf {
    let path = dir.join("volumes").join(pod);
    fs::create_dir_all(&path).expect("a directory");
    path
}

pub fn name(object: &Value) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

/// Returns whether an object has this kind, which may be in the plural and have a group.
fn has_kind(object: &Value, kind: &str) -> bool {
    let own = object["kind"].as_str().unwrap_or_default().to_lowercase();
    let kind = kind.split('.').next().unwrap_or_default();
    let singular = kind.replace("policies", "policy");
    singular.strip_prefix(&own).is_some_and(|ending| ["", "s", "es"].contains(&ending))
}

/// Returns the status of a pod whose container waits for this reason, after so many failures.
pub fn waiting(reason: &str, restarts: u64) -> Value {
    let last = if restarts > 0 { json!({ "terminated": { "exitCode": 1 } }) } else { json!({}) };
    let state = json!({ "waiting": { "reason": reason, "message": "403 Forbidden" } });
    json!({ "containerStatuses": [{ "restartCount": restarts, "state": state, "lastState": last }] })
}

pub fn ready() -> Value {
    json!({ "conditions": [{ "type": "Ready", "status": "True" }] })
}

/// Returns the status of a pod that has started well. A paused pod listens on no port, so it fails a readiness probe.
pub fn started(pod: &Value) -> Value {
    let is_probed = !pod["spec"]["containers"][0]["readinessProbe"].is_null();
    match pod["metadata"]["labels"]["suki-opt/plan"] == "paused" && is_probed {
        true => json!({ "containerStatuses": [{ "started": true, "state": { "running": {} } }] }),
        false => ready(),
    }
}

impl Cluster {
    pub fn find(&mut self, kind: &str, wanted: &str) -> Option<&mut Value> {
        self.objects.iter_mut().find(|object| has_kind(object, kind) && name(object) == wanted)
    }

    fn serve(&mut self, call: &str) {
        let args = fs::read_to_string(format!("{call}.args")).expect("the script has written it");
        let mut args: Vec<&str> = args.lines().collect();
        while ["--context", "--namespace"].contains(&args[0]) {
            args.drain(..2);
        }
        let input = PathBuf::from(format!("{call}.in"));
        let objects =
            serde_json::from_reader(BufReader::new(File::open(&input).expect("it exists"))).unwrap_or_default();
        self.calls.push(args.join(" "));
        let reply = (self.intercept)(&args.join(" "), &objects).unwrap_or_else(|| self.reply(&args, &objects, &input));
        fs::write(format!("{call}.out"), reply.as_deref().unwrap_or_default()).expect("a file");
        fs::write(format!("{call}.err"), reply.as_ref().err().map_or("", String::as_str)).expect("a file");
        fs::write(format!("{call}.code"), if reply.is_ok() { "0\n" } else { "1\n" }).expect("the script waits");
    }

    fn reply(&mut self, args: &[&str], objects: &Value, input: &Path) -> Reply {
        let text = match args {
            ["config", "current-context" | "get-contexts", ..] => "test".into(),
            ["auth", ..] => "yes".into(),
            ["get", kinds, "-l", selector, ..] => self.list(kinds, selector),
            ["get", kinds, flag, ..] if flag.starts_with('-') => self.list(kinds, ""),
            ["get", kind, wanted, ..] => match self.find(kind, wanted) {
                Some(object) => object.to_string(),
                None if args.contains(&"--ignore-not-found") => String::new(),
                None => return Err(format!("Error from server (NotFound): {kind} \"{wanted}\" not found")),
            },
            ["apply", "set-last-applied", ..] => {
                for given in objects["items"].as_array().expect("a list") {
                    let found = self.find(&given["kind"].as_str().expect("it has a kind").to_lowercase(), name(given));
                    found.expect("it exists")["metadata"]["annotations"][LAST_APPLIED] = json!(given.to_string());
                }
                String::new()
            }
            ["apply", ..] => self.apply(objects["items"].as_array().expect("a list"), args.contains(&"--server-side")),
            [verb @ ("create" | "replace"), ..] => self.write(verb, objects)?,
            ["delete", rest @ ..] => {
                rest.iter().filter_map(|id| id.split_once('/')).for_each(|(kind, name)| self.delete(kind, name));
                String::new()
            }
            ["rollout", "status", id, ..] => match self.find("pod", &format!("{}-0", &id["deployment/".len()..])) {
                Some(pod) if pod["status"] == ready() => String::new(),
                _ => return Err("error: timed out waiting for the condition".into()),
            },
            ["exec", pod, rest @ ..] => {
                return self.exec(
                    pod,
                    &rest[rest.iter().position(|word| *word == "pod").expect("it is ours")..],
                    input,
                );
            }
            ["logs", ..] => "the end of the log".into(),
            _ => String::new(),
        };
        Ok(text.into())
    }

    fn list(&self, kinds: &str, selector: &str) -> String {
        let matches = |object: &&Value| {
            let mut wanted = selector.split(',').filter_map(|pair| pair.split_once('='));
            kinds.split(',').any(|kind| has_kind(object, kind))
                && wanted.all(|(key, value)| object["metadata"]["labels"][key] == value)
        };
        json!({ "items": self.objects.iter().filter(matches).collect::<Vec<_>>() }).to_string()
    }

    pub fn apply(&mut self, objects: &[Value], is_server_side: bool) -> String {
        let (mut stored, mut replaced) = (Vec::new(), Vec::new());
        for given in objects {
            let (mut object, kind) = (given.clone(), given["kind"].as_str().expect("it has a kind").to_lowercase());
            if !is_server_side {
                object["metadata"]["annotations"][LAST_APPLIED] = json!(given.to_string());
            }
            let revision = json!(suki_ir::hash_text(0, &given["spec"]["template"].to_string()).to_string());
            object["status"] = json!({ "updateRevision": revision });
            self.objects.retain(|other| !(has_kind(other, &kind) && name(other) == name(given)));
            self.objects.push(object.clone());
            let (pod, keeps) = (format!("{}-0", name(given)), self.keeps_unready_pods);
            let stays = |pod: &mut Value| {
                pod["metadata"]["labels"]["controller-revision-hash"] == revision
                    || given["spec"]["updateStrategy"]["type"] == "OnDelete"
                    || (keeps && pod["status"] != ready())
            };
            let stays = self.find("pod", &pod).map(stays);
            if !given["spec"]["template"].is_null() && stays != Some(true) {
                self.start(&object);
                replaced.extend((stays.is_some() && kind == "statefulset").then_some(pod));
            }
            stored.push(object);
        }
        if !replaced.is_empty() {
            self.replaced.push((self.calls.len() - 1, replaced));
        }
        json!({ "items": stored }).to_string()
    }

    /// Creates an object, or replaces the version that it names.
    fn write(&mut self, verb: &str, given: &Value) -> Result<String, String> {
        let kind = given["kind"].as_str().expect("it has a kind").to_lowercase();
        let version = self.find(&kind, name(given)).map(|found| found["metadata"]["resourceVersion"].clone());
        match (verb, version) {
            ("create", None) => {}
            ("create", Some(_)) => return Err("Error from server (AlreadyExists)".into()),
            (_, None) => return Err("Error from server (NotFound)".into()),
            (_, Some(version)) if version == given["metadata"]["resourceVersion"] => {}
            _ => return Err("Error from server (Conflict)".into()),
        }
        let mut object = given.clone();
        object["metadata"]["resourceVersion"] = json!(self.calls.len().to_string());
        self.remove(&kind, name(given));
        self.objects.push(object);
        Ok(String::new())
    }

    /// Replaces the pod of a StatefulSet or Deployment.
    pub fn start(&mut self, owner: &Value) {
        let (pod_name, mut pod) = (format!("{}-0", name(owner)), owner["spec"]["template"].clone());
        pod["status"] = (self.status)(&pod_name, &pod).unwrap_or_else(|| started(&pod));
        pod["kind"] = json!("Pod");
        pod["metadata"]["name"] = json!(pod_name);
        pod["metadata"]["uid"] = json!(format!("{pod_name}-{}", self.calls.len()));
        pod["metadata"]["labels"]["controller-revision-hash"] = owner["status"]["updateRevision"].clone();
        self.remove("pod", &pod_name);
        self.objects.push(pod);
    }

    fn delete(&mut self, kind: &str, deleted: &str) {
        self.remove(kind, deleted);
        match deleted.strip_suffix("-0").filter(|_| kind == "pod").and_then(|set| self.find("statefulset", set)) {
            Some(set) => {
                let set = set.clone();
                self.start(&set);
            }
            None if ["statefulset", "deployment"].contains(&kind) => self.remove("pod", &format!("{deleted}-0")),
            None => {}
        }
    }

    fn remove(&mut self, kind: &str, removed: &str) {
        self.objects.retain(|object| !(has_kind(object, kind) && name(object) == removed));
        self.held.remove(removed);
    }

    /// Returns the name of a pod's volume: that of the pod, after the ID of its member unless that is a founder.
    pub fn volume_name(&mut self, pod: &str) -> String {
        let mount =
            self.find("pod", pod).and_then(|pod| pod["spec"]["containers"][0]["volumeMounts"][0]["name"].as_str());
        mount.and_then(|name| name.strip_prefix("data-")).map_or(pod.into(), |id| format!("{id}-{pod}"))
    }

    fn exec(&mut self, pod: &str, action: &[&str], input: &Path) -> Reply {
        if self.find("pod", pod).is_none_or(|pod| pod["status"] != started(pod)) {
            return Err("command terminated with exit code 128".into());
        }
        match action[1] {
            "hold" => drop(self.held.insert(pod.into())),
            "go-on" => drop(self.held.remove(pod)),
            "counters" => return Ok(json!({ "peers": [], "clients_connected": 1 }).to_string().into()),
            "members" => {
                let status = json!({ "format": 1, "wanted": u64::MAX, "reports_ready": false, "clusters": {} });
                return Ok(status.to_string().into());
            }
            _ => {
                let name = self.volume_name(pod);
                let data = volume(&self.dir, &name).display().to_string();
                let record = self.dir.join("members").display().to_string();
                let mut args: Vec<&str> =
                    action.iter().map(|word| if *word == "/data" { &data } else { *word }).collect();
                if let Some(members) = self.objects.iter().find_map(|object| object["data"]["members"].as_str()) {
                    fs::write(&record, members).expect("a file");
                    args.extend(["--record", &record]);
                }
                let output = command(&args).stdin(File::open(input).expect("it exists")).output().expect("it starts");
                let error = format!("{}command terminated with exit code 2", String::from_utf8_lossy(&output.stderr));
                return if output.status.success() { Ok(output.stdout) } else { Err(error) };
            }
        }
        Ok(Vec::new())
    }
}
