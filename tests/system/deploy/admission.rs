//! The Job of a base against a simulated cluster. The tests call the library, because the command runs only inside an image.
//!
//! The tests of overlays need the Kustomize of the real kubectl, so they belong to the Kubernetes tier.

use super::stand_in::{StandIn, name, waiting};
use super::{assert_fails, path_with};
use crate::support::{command, read_json, root, run, utf8};
use serde_json::{Value, json};
use std::process::Command;
use std::time::Duration;
use suki_codegen::deploy::{Certificates, Deployment};
use suki_codegen::{Manifest, Source};
use suki_deploy::{Base, ImageLoader, Kubectl, Lease, LeaseError, Rollout, RolloutOptions};
use suki_supervisor::{Context, RunDirectory, StopSignal, StreamChanges};

const SOURCE: &str = "examples/voting.ir";
const PLAN: &str = "tests/golden/voting.plan.ir";

/// Runs the body of the test called `test` in a child process, whose PATH begins with the simulated kubectl.
fn with_cluster(test: &str, body: impl FnOnce(&StandIn)) {
    let (cluster, path) = (StandIn::new(test), std::env::var("PATH").expect("it is set"));
    if path.starts_with(utf8(&cluster.dir)) {
        return body(&cluster);
    }
    let path = format!("{}:{path}", cluster.dir.display());
    drop(cluster);
    let mut child = Command::new(std::env::current_exe().expect("it exists"));
    let ended =
        run(child.args(["--include-ignored", "--exact", &format!("deploy::admission::{test}")]).env("PATH", path));
    assert!(ended.code == 0 && ended.stdout.contains("1 passed"), "{}{}", ended.stdout, ended.stderr);
}

fn kubectl() -> Kubectl {
    Kubectl { context: None, namespace: "production".into() }
}

/// A base without a namespace, and its manifest.
struct Version(Base, Manifest);

impl Version {
    fn new(file: &str, change: impl FnOnce(&mut Deployment)) -> Self {
        let text = &std::fs::read_to_string(root().join(file)).expect("it exists");
        let manifest = suki_codegen::compiled_manifest(&suki_ir::parse(text).0, Source { name: "v.ir", text });
        let mut base =
            Base::new(Deployment { certificates: issuer("ca"), has_pod_monitor: true, ..Deployment::new("v", "v:1") });
        base.flags.push(file.into());
        change(&mut base.deployment);
        Version(base, manifest)
    }

    /// Lets the cluster run this version as `deploy` would leave it, but with the certificate scope of the namespace `default`.
    fn install(self, cluster: &StandIn) -> Self {
        let mut objects = self.0.deployment.objects(&self.1);
        let placed = Deployment { namespace: Some(kubectl().namespace), ..self.0.deployment.clone() };
        objects[0] = placed.objects(&self.1).remove(0);
        cluster.cluster().apply(&objects, false);
        self
    }

    /// Writes the base, and returns its objects with the names that Kustomize would give them.
    fn write(&self, cluster: &StandIn, context: Option<&Kubectl>) -> Vec<Value> {
        self.0.write(&self.1, context, &cluster.dir.join("base")).expect("it is written");
        let [objects, mut drafts] = ["base/objects.json", "base/drafts/objects.json"]
            .map(|file| read_json(cluster.dir.join(file))["items"].as_array().expect("a list").clone());
        drafts.iter_mut().for_each(|draft| draft["metadata"]["name"] = json!(format!("{}.draft", name(draft))));
        [objects, drafts].concat()
    }

    /// Applies the base like [`Version::apply`], through an overlay with these `patches`.
    fn apply_with(&self, cluster: &StandIn, patches: &Value) -> Result<bool, String> {
        self.write(cluster, None);
        let overlay = json!({ "resources": ["base"], "namespace": kubectl().namespace, "patches": patches });
        std::fs::write(cluster.dir.join("kustomization.yaml"), overlay.to_string()).expect("a file");
        let path = std::env::var("PATH").expect("it is set");
        let args = ["patch", "--local", "-k", utf8(&cluster.dir), "--type=merge", "--patch={}", "-o", "json"];
        let ended = run(Command::new("kubectl").args(args).env("PATH", path.split_once(':').expect("it has more").1))
            .succeeds();
        let objects = serde_json::Deserializer::from_str(&ended.stdout).into_iter::<Value>();
        self.run_job(cluster, &Vec::from_iter(objects.map(|object| object.expect("it is JSON"))))
    }

    /// Applies the base and runs its Job. Returns whether that has ended early, or the reason for a refusal.
    fn apply(&self, cluster: &StandIn) -> Result<bool, String> {
        self.run_job(cluster, &self.write(cluster, None))
    }

    fn run_job(&self, cluster: &StandIn, applied: &[Value]) -> Result<bool, String> {
        cluster.cluster().apply(applied, true);
        let dir = RunDirectory::new().expect("a directory");
        let options = RolloutOptions {
            context: &Context { dir, stop: StopSignal::default(), on_progress: Box::new(|_| {}) },
            given_name: "v",
            loader: &ImageLoader::choose(Some("true"), false, "", |_| true).expect("it is a command"),
            pull_secrets: &[],
            runtime: None,
            changes: &StreamChanges::default(),
            timeout: Duration::from_secs(10),
            scratch: &cluster.dir,
            backup: None,
        };
        let kubectl = kubectl();
        let mut job = Rollout::of_base(&kubectl, &self.0, &self.1, options).expect("no error").expect("it is the last");
        if job.finish_if_current().expect("no error") {
            return Ok(true);
        }
        job.follow().expect("no error").map(|()| false)
    }
}

fn issuer(name: &str) -> Certificates {
    Certificates::Issuer { kind: "ClusterIssuer".into(), name: name.into() }
}

/// Returns whether an object has this kind, and is no draft.
fn is_real(object: &Value, kind: &str) -> bool {
    object["kind"] == kind && !name(object).ends_with(".draft")
}

/// Returns the sorted names and specifications of the real objects of one kind.
fn specs(cluster: &StandIn, kind: &str) -> Vec<(String, Value)> {
    let entry = |object: &Value| is_real(object, kind).then(|| (name(object).to_string(), object["spec"].clone()));
    let mut all = Vec::from_iter(cluster.cluster().objects.iter().filter_map(entry));
    all.sort_by(|one, other| one.0.cmp(&other.0));
    all
}

#[test]
fn a_refused_base_changes_no_budget_or_certificate() {
    with_cluster("a_refused_base_changes_no_budget_or_certificate", |cluster| {
        Version::new(PLAN, |_| {}).install(cluster);
        let needed = || ["PodDisruptionBudget", "Certificate"].map(|kind| specs(cluster, kind));
        let (before, smaller) = (needed(), Version::new(SOURCE, |_| {}));
        assert!(smaller.apply(cluster).is_err_and(|why| why.contains("is removed")));
        let reissued = Version::new(PLAN, |it| it.certificates = issuer("other")).apply(cluster);
        assert_eq!((reissued, &needed()), (Err("the issuer of the certificates changes".into()), &before));

        // A GitOps tool prunes the budgets of a base of release 0.1.5.
        cluster.cluster().objects.retain(|object| object["kind"] != "PodDisruptionBudget");
        assert!(smaller.apply(cluster).is_err());
        assert_eq!(needed(), before);
    });
}

#[test]
fn a_refused_base_changes_no_gateway_service_or_monitor() {
    with_cluster("a_refused_base_changes_no_gateway_service_or_monitor", |cluster| {
        let running = Version::new(SOURCE, |it| it.gateway = Some(("gateway".into(), 5))).install(cluster);
        let monitor = specs(cluster, "PodMonitor");
        assert_eq!((running.apply(cluster), specs(cluster, "PodMonitor")), (Ok(false), monitor));
        let needed = || ["Service", "NetworkPolicy", "PodMonitor"].map(|kind| specs(cluster, kind));
        let before = needed();
        let refused =
            Version::new(PLAN, |it| (it.gateway, it.certificates) = (Some(("gateway".into(), 2)), Certificates::None));
        assert!(refused.apply(cluster).is_err());
        assert_eq!((needed(), &specs(cluster, "Deployment")[0].1["replicas"]), (before, &json!(5)));
    });
}

#[test]
fn a_base_has_fewer_gateways_only_once_it_is_admitted() {
    with_cluster("a_base_has_fewer_gateways_only_once_it_is_admitted", |cluster| {
        Version::new(SOURCE, |it| it.gateway = Some(("gateway".into(), 5))).install(cluster);
        let smaller = Version::new(SOURCE, |it| it.gateway = Some(("gateway".into(), 2)));
        let gateways = || {
            let objects = smaller.write(cluster, Some(&kubectl()));
            objects.iter().find(|object| object["kind"] == "Deployment")?["spec"]["replicas"].as_u64()
        };
        assert_eq!((gateways(), smaller.apply(cluster), gateways()), (Some(5), Ok(false), Some(2)));
    });
}

/// The patches name the objects as in a base of release 0.1.5, with and without a target.
#[test]
#[ignore = "slow: needs kubectl"]
fn an_overlay_reaches_budgets_certificates_and_the_monitor_on_kubernetes() {
    with_cluster("an_overlay_reaches_budgets_certificates_and_the_monitor_on_kubernetes", |cluster| {
        Version::new(SOURCE, |it| it.certificates = issuer("ours")).install(cluster);
        let version = Version::new(SOURCE, |it| it.namespace = Some("staging".into()));
        let budget = json!({
            "apiVersion": "policy/v1", "kind": "PodDisruptionBudget",
            "metadata": { "name": specs(cluster, "PodDisruptionBudget")[0].0, "namespace": "staging" },
            "spec": { "minAvailable": 3 },
        });
        for team in ["a", "b"] {
            let label = json!([{ "op": "add", "path": "/metadata/labels/team", "value": team }]);
            let issuer = json!([{ "op": "replace", "path": "/spec/issuerRef/name", "value": "ours" }]);
            let patches = json!([
                { "patch": budget.to_string() },
                { "target": { "kind": "Certificate" }, "patch": issuer.to_string() },
                { "target": { "kind": "PodMonitor", "name": "v" }, "patch": label.to_string() },
            ]);
            assert_eq!(version.apply_with(cluster, &patches), Ok(false));
            assert_eq!(specs(cluster, "PodDisruptionBudget")[0].1["minAvailable"], 3);
            for (name, spec) in specs(cluster, "Certificate") {
                let found = [&spec["secretName"], &spec["issuerRef"]["name"], &spec["uris"][1]];
                assert_eq!(found, [name.as_str(), "ours", "suki-scope://production/v"]);
            }
            assert_eq!(
                cluster.cluster().find("podmonitor", "v").expect("it exists")["metadata"]["labels"]["team"],
                team
            );
        }
    });
}

#[test]
#[ignore = "slow: needs kubectl"]
fn a_budget_that_an_overlay_deletes_is_not_created_on_kubernetes() {
    with_cluster("a_budget_that_an_overlay_deletes_is_not_created_on_kubernetes", |cluster| {
        let version = Version::new(SOURCE, |_| {}).install(cluster);
        cluster.cluster().objects.retain(|object| object["kind"] != "PodDisruptionBudget");
        let patch = json!({ "$patch": "delete", "kind": "PodDisruptionBudget", "metadata": { "name": "any" } });
        let patches = json!([{ "target": { "kind": "PodDisruptionBudget" }, "patch": patch.to_string() }]);
        assert_eq!((version.apply_with(cluster, &patches), specs(cluster, "PodDisruptionBudget")), (Ok(false), vec![]));
    });
}

#[test]
fn the_previous_base_removes_what_a_refused_one_has_added() {
    with_cluster("the_previous_base_removes_what_a_refused_one_has_added", |cluster| {
        let previous = Version::new(SOURCE, |_| {}).install(cluster);
        assert_eq!(previous.apply(cluster), Ok(false));
        let workloads = || ["StatefulSet", "Deployment", "Service"].map(|kind| specs(cluster, kind));
        let before = workloads();
        cluster.cluster().status = Box::new(|_, _| Some(waiting("PodInitializing", 0)));
        assert!(Version::new(PLAN, |it| it.gateway = Some(("gateway".into(), 2))).apply(cluster).is_err());
        assert_eq!((previous.apply(cluster), workloads()), (Ok(false), before));
    });
}

#[test]
fn the_scope_moves_to_the_real_namespace_with_two_versions() {
    with_cluster("the_scope_moves_to_the_real_namespace_with_two_versions", |cluster| {
        let check = |version: &Version, scopes: &[&str]| {
            version.apply(cluster).expect("it is admitted");
            let mut cluster = cluster.cluster();
            assert!(cluster.find("certificate", "v-client").is_some());
            for certificate in cluster.objects.iter_mut().filter(|object| is_real(object, "Certificate")) {
                assert_eq!(certificate["spec"]["uris"].as_array().expect("a list")[1..], *scopes);
                certificate["status"] = json!({ "conditions": [{ "type": "Ready", "status": "True" }] });
            }
        };
        let (first, scopes) =
            (Version::new(SOURCE, |_| {}).install(cluster), ["suki-scope://production/v", "suki-scope://default/v"]);
        check(&first, &scopes);
        check(&first, &scopes);
        check(&Version::new(SOURCE, |it| it.memory_mib = Some(100)), &scopes[..1]);
    });
}

#[test]
fn a_repeated_job_only_reads() {
    with_cluster("a_repeated_job_only_reads", |cluster| {
        let version = Version::new(SOURCE, |_| {}).install(cluster);
        assert_eq!(version.apply(cluster), Ok(false));
        let earlier = cluster.cluster().calls.len();
        assert_eq!(version.apply(cluster), Ok(true));
        let calls = cluster.cluster().calls.split_off(earlier);
        assert!(calls.iter().all(|call| call.starts_with("get ")), "{calls:?}");
    });
}

#[test]
fn the_job_creates_the_secret_of_the_gateways_once() {
    with_cluster("the_job_creates_the_secret_of_the_gateways_once", |cluster| {
        let version = Version::new(SOURCE, |it| it.gateway = Some(("gateway".into(), 2))).install(cluster);
        assert!(version.write(cluster, None).iter().all(|object| object["kind"] != "Secret"));
        let values = || {
            assert!(version.apply(cluster).is_ok());
            cluster.cluster().find("secret", "v-http").expect("it is created")["stringData"].clone()
        };
        let first = values();
        assert_eq!(first["SUKI_PROXY_SECRET"].as_str().map(str::len), Some(64));
        assert_ne!(first["SUKI_PROXY_SECRET"], first["SUKI_METRICS_SECRET"]);
        assert_eq!(values(), first);
    });
}

#[test]
fn an_exceeded_quota_is_not_blamed_on_the_role() {
    with_cluster("an_exceeded_quota_is_not_blamed_on_the_role", |cluster| {
        let error = r#"Error from server (Forbidden): leases.coordination.k8s.io "v.suki-opt" is forbidden: exceeded quota: all"#;
        cluster.cluster().intercept = Box::new(move |call, _| call.starts_with("create").then(|| Err(error.into())));
        let lease = Lease::acquire(&kubectl(), &Deployment::new("v", ""), "deploy", &StopSignal::default(), |_| {});
        assert!(matches!(lease, Err(LeaseError::Other(cause)) if cause.details() == [error]));
    });
}

/// Bash stands in for `snap`: it runs the script `version`, which answers only if bash was started as kubectl.
#[test]
fn a_launcher_is_not_copied_as_kubectl() {
    let (dir, program) = (path_with("launcher", None), root().join(SOURCE));
    std::os::unix::fs::symlink("/bin/bash", dir.join("kubectl")).expect("a link");
    let script = "read -rd '' name < /proc/$$/cmdline; [[ $name = *kubectl ]] && echo 'Client Version: v1.34.0'";
    std::fs::write(dir.join("version"), script).expect("a file");
    let mut deploy = command(&["deploy", utf8(&program), "--kustomize", "base"]);
    assert_fails(&run(deploy.env("PATH", &dir).current_dir(&dir)), 2, &["bash does not run as kubectl"]);
}
