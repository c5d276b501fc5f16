//! The objects of a program in Kubernetes.
//!
//! Each instance is a set of one pod, with a volume that outlives both: all processes are durable there, so a pod may end at any
//! time and come back wherever its volume can go. A rollout decides which sets are replaced together.

use super::certificates::{self, Certificates};
use super::members::{STORAGE_ANNOTATION, VOLUME, storage_text};
use super::place::{self, Apart, FaultDomain, INSTANCE_LABEL};
use super::{ADMIN_PORT, DATA, Environment, MEMBERSHIP, PORT, STOP_S, names, object};
use crate::manifest::{Instance, Manifest};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use suki_physical::assignment::Assignment;
use suki_runtime_base::exposure::WITHOUT_TLS;

/// The label `suki-opt/plan` of pods that run nothing while their states are exchanged.
pub const PAUSED: &str = "paused";
/// The name under which the text of a plan is kept beside what runs.
pub const PLAN: &str = "plan.ir";
/// The port of the gateway in its pods.
pub const GATEWAY_PORT: u16 = 8080;
/// The user that processes run as: not root.
const USER: u32 = 10_001;
/// Memory that is asked for where the program does not say.
const MEMORY_MIB: u64 = 64;
/// Thousandths of a core that are asked for where neither the program nor a prediction says.
const CPU_MILLI: u32 = 50;
/// How often a starting process is asked whether it has read its state, every two seconds: for half an hour.
const START_PROBES: u32 = 900;

/// The labels of all objects of a deployment. Other tools use the first one too, with the same values.
const NAME: &str = "app.kubernetes.io/name";
pub(super) const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
pub(super) const MANAGER: &str = "suki-opt";
/// The label that distinguishes processes from gateways.
pub(super) const COMPONENT: &str = "app.kubernetes.io/component";

/// What a program in Kubernetes has besides the program itself.
///
/// The cluster stores it as JSON for the members that are added later, so a new field needs a default.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Deployment {
    /// What all objects are called after: a host name.
    pub name: String,
    /// The image with all programs, and its tag.
    pub image: String,
    /// The namespace, for addresses that other namespaces can use as well.
    pub namespace: Option<String>,
    /// Thousandths of a core that each kind of process is predicted to need.
    pub cpu_milli: BTreeMap<String, u32>,
    /// The CPU request of each gateway, in thousandths of a core.
    pub gateway_cpu_milli: u32,
    /// For each process, the first process of the node that it should run on.
    pub machines: BTreeMap<String, String>,
    /// Whether [`Self::machines`] is fitted to the nodes of a cluster. Otherwise there may be fewer nodes than it needs.
    pub has_known_nodes: bool,
    /// The type of machine for processes that wish for none; none: any.
    pub machine: Option<String>,
    /// The memory request of each process that declares none, in MiB.
    #[serde(default)]
    pub memory_mib: Option<u64>,
    /// The variables of processes and gateways.
    #[serde(default)]
    pub environment: Environment,
    /// The volume claim that all processes share as their working directory.
    #[serde(default)]
    pub volume: Option<String>,
    /// For each program that this one asks, the name of its deployment in the same namespace.
    #[serde(default)]
    pub callees: BTreeMap<String, String>,
    /// The ID of the run, if the program is finite. Its processes are then Jobs, and need the shared volume.
    #[serde(skip)]
    pub job: Option<String>,
    /// How large the volume of an instance is.
    pub disk: String,
    /// The class of volumes; none: that of the cluster.
    pub storage_class: Option<String>,
    /// What fails as a whole.
    pub domain: FaultDomain,
    /// Whether members of a cluster may share it.
    pub apart: Apart,
    /// The program that serves HTTP and JSON, where that is wanted, and how many pods it has.
    pub gateway: Option<(String, u32)>,
    /// Who may connect.
    pub certificates: Certificates,
    /// Whether certificates from an issuer also accept peers without a scope, because some may still have such certificates.
    pub accepts_unscoped: bool,
    /// Whether to create a PodMonitor for the Prometheus operator.
    pub has_pod_monitor: bool,
    /// The text of the plan, which `suki-opt profile` needs.
    #[serde(skip)]
    pub plan: Option<String>,
    /// A program that all instances run instead of theirs, while their states are exchanged.
    #[serde(skip)]
    pub pause: Option<Vec<String>>,
    /// A program in Rust, which is every kind of process and the gateway; none: each has a program of its own.
    pub one: Option<OneProgram>,
    /// By `#[rejoin]` location: its occupied slots, each with the ID of the member. A location that is not listed has its founders.
    ///
    /// A member without a disk has an ID only while it is being replaced.
    #[serde(skip)]
    pub slots: BTreeMap<String, BTreeMap<u32, Option<u64>>>,
}

/// A program that is every kind of process, as variables tell it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OneProgram {
    /// Its name on the PATH.
    pub name: String,
    /// The file with the plan that it follows.
    pub plan: String,
}

impl OneProgram {
    /// What makes it the process called `kind`; without one it reads a command.
    fn variables(&self, kind: Option<&str>) -> Value {
        let all = [("SUKI_PROCESS", kind), ("SUKI_PLAN", Some(self.plan.as_str()))];
        all.iter().filter_map(|(name, value)| Some(json!({ "name": name, "value": (*value)? }))).collect()
    }
}

impl Deployment {
    /// The deployment of `program`, whose programs are in `image`.
    pub fn new(program: &str, image: &str) -> Self {
        Deployment {
            // Names of instances begin with it.
            name: names::host_name(program, names::SET_MAX / 2),
            image: image.into(),
            namespace: None,
            cpu_milli: BTreeMap::new(),
            gateway_cpu_milli: CPU_MILLI,
            machines: BTreeMap::new(),
            has_known_nodes: false,
            machine: None,
            memory_mib: None,
            environment: Environment::default(),
            volume: None,
            callees: BTreeMap::new(),
            job: None,
            disk: "10Gi".into(),
            storage_class: None,
            domain: FaultDomain::default(),
            apart: Apart::default(),
            gateway: None,
            certificates: Certificates::None,
            accepts_unscoped: false,
            has_pod_monitor: false,
            plan: None,
            pause: None,
            one: None,
            slots: BTreeMap::new(),
        }
    }

    /// All objects, in the order in which they are made.
    pub fn objects(&self, manifest: &Manifest) -> Vec<Value> {
        let mut objects = vec![self.addresses(manifest), self.service(), self.network_policy()];
        objects.extend(self.certificate_objects(manifest));
        if let Some(run) = &self.job {
            objects.extend(self.pod_monitor());
            objects.extend(self.instances(manifest).flat_map(|it| self.job_objects(manifest, &it, run)));
            return objects;
        }
        objects.extend(self.budgets(manifest));
        objects.extend(self.pod_monitor());
        objects.extend(self.sets(manifest));
        objects.extend(self.gateway.iter().flat_map(|(program, pods)| self.gateway_objects(manifest, program, *pods)));
        objects
    }

    /// Returns the sets of all [`instances`](Self::instances).
    pub fn sets(&self, manifest: &Manifest) -> Vec<Value> {
        self.instances(manifest).map(|it| self.set(manifest, &it)).collect()
    }

    /// The name of the set of an instance, given by its name in the membership. Its pod has `-0` after it, its volume `data-`
    /// before that.
    pub fn set_name(&self, instance: &str) -> String {
        names::host_name(&format!("{}_{}", self.name, instance.replace('/', "_")), names::SET_MAX)
    }

    /// The label selector for all objects of the deployment, and for none of another application with the same name.
    pub fn selector(&self) -> String {
        format!("{NAME}={},{MANAGED_BY}={MANAGER}", self.name)
    }

    /// The name of an object of the deployment, with its labels.
    pub fn metadata(&self, name: &str, more: Value) -> Value {
        json!({ "name": name, "labels": self.labels(&more) })
    }

    /// The labels of all objects, and `more`.
    pub(super) fn labels(&self, more: &Value) -> Value {
        let mut labels =
            Map::from_iter([(NAME.to_string(), json!(self.name)), (MANAGED_BY.to_string(), json!(MANAGER))]);
        labels.extend(more.as_object().cloned().unwrap_or_default());
        Value::Object(labels)
    }

    /// Where all instances are; clients use it, too. The manifest tells `suki-opt` what runs.
    fn addresses(&self, manifest: &Manifest) -> Value {
        let mut metadata = self.metadata(&self.name, json!({}));
        metadata["annotations"] = json!({ "suki-opt/program": manifest.program, "suki-opt/plan": manifest.hash });
        let within = self.namespace.as_ref().map_or(String::new(), |namespace| format!(".{namespace}.svc"));
        let host = |it: &Instance| format!("{}-0.{}{within}", self.set_name(&it.name()), self.name);
        let data = object([
            ("membership.toml", Some(json!(super::membership(manifest, &Assignment::default(), host)))),
            ("manifest.json", Some(json!(manifest.json()))),
            (PLAN, self.plan.as_ref().map(|text| json!(text))),
        ]);
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": data })
    }

    /// Gives each pod a name in the network. It must have one before it is ready: the others wait for it.
    fn service(&self) -> Value {
        json!({
            "apiVersion": "v1", "kind": "Service", "metadata": self.metadata(&self.name, json!({})),
            "spec": {
                "clusterIP": "None", "publishNotReadyAddresses": true,
                "selector": self.labels(&json!({ "app.kubernetes.io/component": "instance" })),
                "ports": [{ "name": "peers", "port": PORT }, { "name": "admin", "port": ADMIN_PORT }],
            },
        })
    }

    pub(super) fn set(&self, manifest: &Manifest, it: &Instance) -> Value {
        let name = self.set_name(&it.name());
        let mut labels = json!({ COMPONENT: "instance" });
        for (key, value) in self.placement_labels(manifest, it) {
            labels[key] = json!(value);
        }
        let selector = json!({ NAME: self.name, INSTANCE_LABEL: labels[INSTANCE_LABEL] });
        labels["suki-opt/plan"] = json!(if self.pause.is_some() { PAUSED } else { &manifest.hash });
        let annotations = json!({ "kubectl.kubernetes.io/default-container": "main" });
        let pod = json!({ "labels": self.labels(&labels), "annotations": annotations });
        let wanted = object([
            ("accessModes", Some(json!(["ReadWriteOnce"]))),
            ("storageClassName", self.storage_class.as_ref().map(|class| json!(class))),
            ("resources", Some(json!({ "requests": { "storage": self.disk } }))),
        ]);
        let claim = |volume: String| json!({ "metadata": self.metadata(&volume, json!({})), "spec": wanted });
        let claims: Vec<Value> = self.claimed_volume(manifest, it).map(claim).into_iter().collect();
        let mut metadata = self.metadata(&name, labels);
        if it.kind.rejoin.is_some() {
            let storage = self.storage(manifest, it).map(storage_text).unwrap_or_default();
            metadata["annotations"] = json!({ STORAGE_ANNOTATION: storage });
        }
        json!({
            "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata,
            "spec": {
                "replicas": 1, "serviceName": self.name, "selector": { "matchLabels": selector },
                // Otherwise a pod that does not get ready is never replaced by a better one.
                "podManagementPolicy": "Parallel",
                "template": { "metadata": pod, "spec": self.pod(manifest, it) },
                "volumeClaimTemplates": claims,
            },
        })
    }

    fn pod(&self, manifest: &Manifest, it: &Instance) -> Value {
        let wishes = &it.kind.wishes;
        let predicted = self.cpu_milli.get(&it.kind.name).copied().unwrap_or(CPU_MILLI);
        let cpu = |milli: u32| cpu(wishes.cpu_with_programs(milli));
        let memory = |mib: u64| memory(wishes.memory_with_programs(mib));
        let limits = object([("cpu", wishes.cpu_milli.map(cpu)), ("memory", wishes.memory_mib.map(memory))]);
        let requests = json!({
            "cpu": cpu(wishes.cpu_milli.unwrap_or(predicted)),
            "memory": memory(wishes.memory_mib.or(self.memory_mib).unwrap_or(MEMORY_MIB)),
        });
        let probe = |path: &str| json!({ "path": path, "port": "admin" });
        let runs = self.pause.is_none();
        let one = self.one.as_ref().filter(|_| runs);
        let mut command = self.pause.clone().unwrap_or_else(|| super::command(it, Some(DATA), true));
        if let Some(one) = one {
            command[0].clone_from(&one.name);
        }
        let is_supervised = runs && it.kind.rejoin.is_some();
        if is_supervised {
            command.splice(..0, self.start_command(manifest, it));
        }
        let volume = self.claimed_volume(manifest, it);
        let container = object([
            ("name", Some(json!("main"))),
            // The status of the pod then shows why a member is lost or failing.
            ("terminationMessagePolicy", is_supervised.then(|| json!("FallbackToLogsOnError"))),
            ("env", one.map(|one| one.variables(Some(&it.kind.name)))),
            ("image", Some(json!(self.image))),
            ("imagePullPolicy", Some(json!("IfNotPresent"))),
            ("command", Some(json!(command))),
            ("resources", Some(json!({ "requests": requests, "limits": limits }))),
            ("ports", Some(ports(&[("peers", PORT), ("admin", ADMIN_PORT)]))),
            // The first one waits while the state is read, the second finds a process that is stuck. The third says whether
            // the others can rely on it. That may need a majority, so neither starts nor addresses may depend on it.
            // A paused pod fails the third, so that no disruption budget counts it as a member that serves.
            ("startupProbe", runs.then(|| probed(probe("/live"), 2, 2, START_PROBES))),
            ("livenessProbe", runs.then(|| probed(probe("/live"), 10, 10, 6))),
            ("readinessProbe", Some(probed(probe("/ready"), 2, 5, 2))),
            ("securityContext", Some(confined())),
            ("volumeMounts", Some(json!([{ "name": volume.as_deref().unwrap_or(VOLUME), "mountPath": DATA }]))),
        ]);
        let place = wishes.region.as_deref().and_then(|list| suki_ir::member_region(list, it.member));
        let nodes = object([
            (
                "node.kubernetes.io/instance-type",
                wishes.machine.as_ref().or(self.machine.as_ref()).map(|machine| json!(machine)),
            ),
            (place::place_label(place.unwrap_or_default()), place.map(|place| json!(place))),
        ]);
        let mut spec = self.pod_spec(container, &self.set_name(&it.name()));
        if let Some(volumes) = spec["volumes"].as_array_mut().filter(|_| volume.is_none()) {
            volumes.push(json!({ "name": VOLUME, "emptyDir": {} }));
        }
        if runs {
            self.mount_external(&mut spec);
        }
        spec["terminationGracePeriodSeconds"] = json!(STOP_S);
        spec["nodeSelector"] = nodes;
        spec["affinity"] = self.affinity(manifest, it);
        spec
    }

    /// A pod that the profile `restricted` accepts. It knows where everybody is, and has the certificate in `secret`.
    fn pod_spec(&self, mut container: Value, secret: &str) -> Value {
        let mut volumes = vec![json!({ "name": "addresses", "configMap": { "name": self.name } })];
        let mut mounts = vec![json!({ "name": "addresses", "mountPath": folder(MEMBERSHIP), "readOnly": true })];
        if self.certificates != Certificates::None {
            volumes.push(json!({ "name": "tls", "secret": { "secretName": secret, "defaultMode": 0o440 } }));
            mounts.push(json!({ "name": "tls", "mountPath": certificates::FOLDER, "readOnly": true }));
        }
        if self.pause.is_none() {
            let flags: &[&str] = match self.certificates {
                Certificates::None => &[WITHOUT_TLS],
                _ => &["--tls", certificates::FOLDER],
            };
            super::append(&mut container["command"], flags.iter().map(|flag| json!(flag)));
            self.environment.add_to(&mut container);
        }
        // The effects of a Rust program may need temporary files, and the root file system is read-only.
        if self.one.is_some() {
            volumes.push(json!({ "name": "tmp", "emptyDir": {} }));
            mounts.push(json!({ "name": "tmp", "mountPath": "/tmp" }));
        }
        if let Some(own) = container["volumeMounts"].as_array_mut() {
            own.extend(mounts);
        }
        json!({
            "automountServiceAccountToken": false, "enableServiceLinks": false,
            "securityContext": {
                "runAsNonRoot": true, "runAsUser": USER, "runAsGroup": USER, "fsGroup": USER,
                "fsGroupChangePolicy": "OnRootMismatch", "seccompProfile": { "type": "RuntimeDefault" },
            },
            "containers": [container],
            "volumes": volumes,
        })
    }

    /// The gateway keeps nothing: any number of pods do the same.
    fn gateway_objects(&self, manifest: &Manifest, program: &str, pods: u32) -> [Value; 2] {
        let name = format!("{}-http", self.name);
        // The selector of an existing Deployment cannot be changed, so only the Service selects by all labels.
        let selector = json!({ NAME: self.name, "app.kubernetes.io/component": "gateway" });
        let labels = json!({ "app.kubernetes.io/component": "gateway", "suki-opt/plan": manifest.hash });
        let listen = format!("*:{GATEWAY_PORT}");
        let answers = json!({ "path": "/openapi.json", "port": "http" });
        let mut command = vec![program, "--membership", MEMBERSHIP, "--listen", &listen, "--shared", "yes"];
        if let Some(one) = &self.one {
            command.splice(..1, [one.name.as_str(), "gateway"]);
        }
        let mut container = json!({
            "name": "main", "image": self.image, "imagePullPolicy": "IfNotPresent", "command": command,
            "resources": { "requests": { "cpu": cpu(self.gateway_cpu_milli), "memory": memory(MEMORY_MIB) } },
            "ports": ports(&[("http", GATEWAY_PORT)]),
            // It listens once it has found the processes.
            "readinessProbe": probed(answers, 2, 5, 2),
            "securityContext": confined(),
            "volumeMounts": [],
        });
        // This is a variable, because a Rust program refuses a flag that its version of `suki` lacks.
        let successor = json!({ "name": "SUKI_SUCCESSOR", "value": format!("{name}:80") });
        let own = self.one.as_ref().map(|one| one.variables(None)).unwrap_or_default();
        container["env"] = own.as_array().into_iter().flatten().cloned().chain([successor]).collect();
        if let Some(secret) = self.gateway_secret() {
            // The user's own secrets and variables follow, and override these.
            container["envFrom"] = json!([{ "secretRef": { "name": secret } }]);
        }
        let service = json!({
            "apiVersion": "v1", "kind": "Service", "metadata": self.metadata(&name, json!({})),
            "spec": {
                "selector": self.labels(&selector), "ports": [{ "name": "http", "port": 80, "targetPort": "http" }],
            },
        });
        let pod = json!({ "labels": self.labels(&labels) });
        let mut spec = self.pod_spec(container, &self.client_secret());
        spec["affinity"] = self.gateway_affinity();
        let deployment = json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": self.metadata(&name, labels),
            "spec": {
                "replicas": pods, "selector": { "matchLabels": selector },
                "template": { "metadata": pod, "spec": spec },
            },
        });
        [service, deployment]
    }
}

fn cpu(milli: u32) -> Value {
    json!(format!("{milli}m"))
}

fn memory(mib: u64) -> Value {
    json!(format!("{mib}Mi"))
}

fn ports(all: &[(&str, u16)]) -> Value {
    all.iter().map(|(name, port)| json!({ "name": name, "containerPort": port })).collect()
}

fn probed(get: Value, period_s: u32, timeout_s: u32, failures: u32) -> Value {
    json!({ "httpGet": get, "periodSeconds": period_s, "timeoutSeconds": timeout_s, "failureThreshold": failures })
}

/// What the profile `restricted` asks of a container.
fn confined() -> Value {
    json!({
        "allowPrivilegeEscalation": false, "readOnlyRootFilesystem": true, "capabilities": { "drop": ["ALL"] },
    })
}

fn folder(path: &str) -> &str {
    path.rsplit_once('/').map_or(path, |(folder, _)| folder)
}
