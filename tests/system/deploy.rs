//! `suki-opt deploy`. What it says without a cluster is tested with a kubectl that is none. On a real one programs are driven
//! while their pods are deleted, and get other plans and versions:
//!
//!     tests/kubernetes/cluster up
//!     tests/kubernetes/cluster run cargo test --workspace --test system on_kubernetes -- --ignored
//!     tests/kubernetes/cluster down
//!
//! Run no other tests meanwhile: an upgrade under load would wait for their builds.

mod access;
mod addons;
mod admission;
mod capacity;
mod compiled;
mod endless;
mod gitops;
mod growth;
mod history;
mod jobs;
mod members;
mod ownership;
mod placement;
mod replacement;
mod replicated;
mod resources;
mod rollout;
mod stand_in;

use crate::support::runs::{assert_all_answered, cache, cached, wait_until};
use crate::support::{Run, command, copy_executable, empty_folder, in_rust, read, root, run, scratch, suki_opt, utf8};
use harness::{Failure, Gateway, Response, write};
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

/// The pause between two polls of a real cluster. Each call of kubectl takes about 0.1 s of CPU time.
const POLL_INTERVAL: Duration = Duration::from_millis(1_500);

/// A folder with nothing but a program called kubectl, which does what `script` says; without one it is empty.
fn path_with(name: &str, script: Option<&str>) -> PathBuf {
    let folder = empty_folder(&format!("path-{name}"));
    if let Some(script) = script {
        let text = scratch(&format!("path-{name}.sh"), format!("#!/bin/sh\n{script}\n"));
        copy_executable(&text, &folder.join("kubectl"));
    }
    folder
}

/// Runs it with no other programs than those in a folder.
fn deploy_with(path: &Path, args: &[&str]) -> Run {
    let mut command = command(&[&["deploy", "examples/voting.ir"], args].concat());
    run(command.env("PATH", path).env_remove("KUBERNETES_SERVICE_HOST").env("SUKI_CACHE", cache()))
}

#[track_caller]
fn refused(name: &str, script: Option<&str>, args: &[&str], words: &[&str]) {
    deploy_with(&path_with(name, script), args).refuses(2, words);
}

/// Checks the exit code, and that the output contains all `words`.
#[track_caller]
fn assert_fails(run: &Run, code: i32, words: &[&str]) {
    let has = |word: &&str| run.stderr.contains(word) || run.stdout.contains(word);
    assert!(run.code == code && words.iter().all(has), "{run:?}");
}

#[test]
fn what_is_missing_is_said_before_anything_is_built() {
    refused("none", None, &[], &["could not run kubectl: no such file", "https://kubernetes.io", "--dry-run"]);
    let no_cluster = "kubectl has no cluster configured";
    let no_context = "echo 'error: current-context is not set' >&2; exit 1";
    refused("context", Some(no_context), &[], &[no_cluster, "kind create cluster", "minikube start"]);
    let unreadable = Some("echo 'error: yaml: line 2: did not find it' >&2; exit 1");
    let named = ["--context", "kind-test"];
    refused("unreadable", unreadable, &[], &[no_cluster, "yaml: line 2"]);
    refused("unreadable", unreadable, &named, &["`kubectl config get-contexts` failed", "yaml: line 2"]);
    refused("contexts", Some("exit 0"), &named, &[no_cluster, "no contexts"]);
    let cluster = "case \"$*\" in *current-context*) echo kind-test;; *get-contexts*) echo kind-test;; *can-i*)";
    let forbidden = format!("{cluster} echo no; exit 1;; esac");
    let words = ["cannot create statefulsets.apps in namespace `here` of cluster `kind-test`", "administrator"];
    refused("rights", Some(&forbidden), &["-n", "here"], &words);
    let silent = format!("{cluster} echo 'dial tcp: i/o timeout' >&2; exit 1;; esac");
    refused(
        "silent",
        Some(&silent),
        &[],
        &["could not reach cluster `kind-test`", "i/o timeout", "kubectl cluster-info"],
    );
    refused("unknown", Some(&silent), &["--context", "kind-tset"], &["no context called `kind-tset`", "`kind-test`?"]);
    let open = format!("{cluster} echo yes;; esac");
    refused("image", Some(&open), &[], &["`kind-test`: kind is not installed", "--load"]);
    refused("local", Some(&open.replace("kind-test", "gke")), &[], &["`gke` is not a known local", "--image registry"]);
    refused("tag", Some(&open), &["--image", "there/x:1"], &["it has the tag `1`"]);
    refused("name", Some(&open), &["--image", "There:80/My App"], &["`There:80/My App` is not an image name"]);
    refused("disk", Some(&open), &["--disk", "10GB"], &["`10GB` is not a size", "`10Gi`"]);
    refused("folder", Some(&open), &["--image", "there/"], &["`there/` is not an image name"]);
    refused("load", Some(&open), &["--load", " "], &["--load: the command is empty"]);
    refused("empty", Some(&open), &["--name", ""], &["--name: it is empty"]);
    for flag in ["--namespace", "--storage-class", "--cert-manager"] {
        refused("names", Some(&open), &[flag, "My Own"], &[flag, "`My Own` is not a Kubernetes name"]);
    }
    run(&mut command(&["deploy", "examples/nothing.ir"])).exits(2, "could not read examples/nothing.ir");
    refused(
        "issuer",
        Some(&open),
        &["--cert-manager", "Ours/ca"],
        &["unknown issuer kind `Ours`", "`ClusterIssuer/NAME`"],
    );
}

#[test]
fn permission_to_exec_is_checked_as_a_subresource() {
    let script =
        "case \"$*\" in *current-context*) echo test;; *'create pods --subresource exec') echo no; exit 1;; esac";
    refused("exec", Some(script), &[], &["permission denied: cannot create pods/exec"]);
}

#[test]
fn a_denial_is_reported_with_its_reason() {
    let script =
        "case \"$*\" in *current-context*) echo test;; *can-i*) echo 'no - requires the role admin'; exit 1;; esac";
    refused("reason", Some(script), &[], &["permission denied: cannot create", "requires the role admin"]);
}

#[test]
fn manifests_are_shown_without_a_cluster() {
    let args = ["--plan", "source", "--dry-run", "--http", "--cert-manager", "ClusterIssuer/ours", "--name", "votes"];
    deploy_with(&path_with("dry", None), &args).exits(0, "names the namespace `default`");
    let run = deploy_with(&path_with("dry", None), &[&args[..], &["--namespace", "staging"]].concat());
    assert_eq!((run.code, run.stderr.lines().count()), (0, 1), "{run:?}");
    assert!(run.stderr.contains("the secrets of the gateways are omitted"), "{run:?}");
    let list = run.json();
    let items = list["items"].as_array().expect("it has items");
    let count = |kind: &str| items.iter().filter(|item| item["kind"] == kind).count();
    // The leader and three participants; clients and scrapers have a certificate, too.
    assert_eq!((count("StatefulSet"), count("Certificate"), count("Deployment")), (4, 6, 1));
    assert!(items.iter().all(|item| item["metadata"]["name"].as_str().is_some_and(|name| name.starts_with("votes"))));
    let certificate = items.iter().find(|item| item["kind"] == "Certificate").expect("there are some");
    assert_eq!(certificate["spec"]["issuerRef"]["kind"], "ClusterIssuer");
    assert!(certificate["spec"]["uris"][0].as_str().is_some_and(|uri| uri.starts_with("suki://voting/")));
}

/// The smallest program in Rust, compiled.
fn compiled() -> PathBuf {
    in_rust("suki-begin")
}

#[test]
fn pods_get_variables_secrets_and_memory() {
    let deploy = |flags: &str| {
        let mut deploy =
            command(&["deploy", &compiled().display().to_string(), "--dry-run", "--without-tls", "--http"]);
        run(deploy.args(flags.split(' ')).env("PATH", path_with("variables", None)))
    };
    let list = deploy("--env A=1 --env A=b=$(C) --env-from-secret keys --memory 1.5Gi").json();
    for (kind, memory) in [("StatefulSet", "1536Mi"), ("Deployment", "64Mi")] {
        let item = list["items"].as_array().into_iter().flatten().find(|item| item["kind"] == kind);
        let container = &item.expect("there is one")["spec"]["template"]["spec"]["containers"][0];
        assert_eq!([&container["env"][2]["name"], &container["env"][2]["value"]], ["A", "b=$$(C)"]);
        assert_eq!(container["envFrom"][0]["secretRef"]["name"], "keys");
        assert_eq!(container["resources"]["requests"]["memory"], memory);
        assert!(container["volumeMounts"].to_string().contains("/tmp"));
    }
    for wrong in ["--env A", "--env =1", "--env SUKI_PLAN=x", "--env-from-secret A", "--memory 512"] {
        deploy(wrong).exits(2, "invalid");
    }
}

#[test]
fn a_program_in_rust_is_all_of_its_processes() {
    let program = compiled().display().to_string();
    let deploy = |args: &[&str]| {
        run(command(&[&["deploy", &program, "--dry-run"], args].concat()).env("PATH", path_with("rust", None)))
    };
    let shown = deploy(&["--without-tls", "--http"]).succeeds();
    assert!(shown.stderr.contains("begin has no plan") && shown.stderr.contains("is a debug build"), "{shown:?}");
    let list = shown.json();
    let items = list["items"].as_array().expect("it has items");
    let container = |item: &Value| item["spec"]["template"]["spec"]["containers"][0].clone();
    let sets: Vec<Value> = items.iter().filter(|item| item["kind"] == "StatefulSet").map(container).collect();
    let kinds: Vec<&Value> = sets.iter().map(|container| &container["env"][0]["value"]).collect();
    assert_eq!(kinds, ["leader", "members", "members"]);
    assert!(sets.iter().all(|container| container["command"][0] == "begin"), "{sets:?}");
    let gateway = items.iter().find(|item| item["kind"] == "Deployment").map(container).expect("there is one");
    assert_eq!([&gateway["command"][0], &gateway["command"][1]], ["begin", "gateway"]);
    deploy(&[]).reports(2, &["begin: it was built without TLS support", "features = [\"tls\"]", "--without-tls"]);
    deploy(&["--max-machines", "4"]).exits(2, "planning flags");
    deploy(&["--without-tls", "--drop", "x"]).succeeds();
    run(&mut command(&["deploy", "/bin/true", "--dry-run"])).exits(2, "/bin/true is no program of suki-opt");
}

/// What `suki-opt` has to know of the namespace `name`.
fn within(name: &str) -> [&str; 2] {
    ["--namespace", name]
}

/// The cluster that `tests/kubernetes/cluster run` has brought this test to.
struct Cluster {
    /// The name of a deployment, and of the namespace that it has for itself.
    name: &'static str,
}

impl Cluster {
    /// Makes a namespace which accepts only pods that the profile `restricted` allows.
    fn new(name: &'static str) -> Self {
        let cluster = Cluster { name };
        // That of an earlier run may still be on its way out.
        cluster.kubectl(&["delete", "namespace", name, "--ignore-not-found"]);
        let label = json!({ "pod-security.kubernetes.io/enforce": "restricted" });
        let space = json!({ "apiVersion": "v1", "kind": "Namespace", "metadata": { "name": name, "labels": label } });
        let file = scratch(&format!("{name}.namespace.json"), space.to_string());
        cluster.kubectl(&["apply", "-f", utf8(&file)]);
        cluster
    }

    /// Deploys a program, and waits until it serves.
    #[track_caller]
    fn deploy(&self, file: &Path, args: &[&str]) -> Value {
        self.try_deploy(file, args).succeeds().json()
    }

    fn try_deploy(&self, file: &Path, args: &[&str]) -> Run {
        run(&mut self.command(file, args))
    }

    fn command(&self, file: &Path, args: &[&str]) -> Command {
        let load = format!("{} load", root().join("tests/kubernetes/cluster").display());
        let (file, load) = (utf8(file), ["--load", &load]);
        let all = ["deploy", file, "--build", "dev", "--disk", "100Mi"];
        let all = [&all[..], if args.contains(&"--load") { &[] } else { &load }].concat();
        let all = [all, if args.contains(&"--name") { vec![] } else { vec!["--name", self.name] }].concat();
        cached(&[&all[..], &within(self.name), args, &["--message-format", "json"]].concat())
    }

    /// Runs another command on the deployment.
    fn suki_opt(&self, args: &[&str]) -> Run {
        run(command(&[args, &within(self.name)].concat()).env("SUKI_CACHE", cache()))
    }

    #[track_caller]
    fn kubectl(&self, args: &[&str]) -> String {
        run(Command::new("kubectl").args(within(self.name)).args(args)).succeeds().stdout
    }

    /// The names of all pods with a process.
    fn pods(&self) -> Vec<String> {
        let selector = format!("app.kubernetes.io/name={},app.kubernetes.io/component=instance", self.name);
        let names = self.kubectl(&["get", "pods", "-l", &selector, "-o", "name"]);
        names.lines().map(str::to_string).collect()
    }

    /// Returns values that change when a process or the gateway gets another pod template.
    fn generations(&self) -> String {
        self.kubectl(&["get", "statefulsets,deployments", "-o", "jsonpath={.items[*].metadata['name','generation']}"])
    }

    /// Deletes the pod of each process, without waiting for the one before to return.
    fn delete_pods(&self) {
        for pod in self.pods() {
            self.kubectl(&["delete", "--wait=false", "--ignore-not-found", &pod]);
            std::thread::sleep(Duration::from_secs(1));
        }
    }

    /// Starts the program's load driver in a pod, and waits until it has connected.
    ///
    /// Its output is read from the log, because `kubectl run --attach` misses what a pod prints before kubectl has attached.
    #[track_caller]
    fn start_driver(&self, image: &Value, seconds: &str) {
        let args = ["--tls", "/t", "--seconds", seconds, "--settle", "300"];
        run(&mut self.client_with(&format!("{}-client", self.name), "driver", image, &args)).succeeds();
        wait_until("the driver starts", || self.phase("driver") != "Pending");
        wait_until("it connects", || {
            self.kubectl(&["logs", "driver"]).contains("\"ready\"") || self.has_ended("driver")
        });
    }

    /// Waits for the load driver, and checks that every request got exactly one correct reply.
    #[track_caller]
    fn check_driver(&self) {
        let log = self.final_log("driver");
        let report: Value = log.lines().rev().find_map(|line| serde_json::from_str(line).ok()).expect(&log);
        assert_all_answered(&report, "");
        assert!(report["linearizable"].is_null() || report["linearizable"]["verdict"] == "holds", "{report}");
    }

    fn phase(&self, pod: &str) -> String {
        std::thread::sleep(POLL_INTERVAL);
        self.kubectl(&["get", "pod", pod, "-o", "jsonpath={.status.phase}"])
    }

    fn has_ended(&self, pod: &str) -> bool {
        ["Succeeded", "Failed"].contains(&self.phase(pod).as_str())
    }

    /// Waits until a pod has ended, and returns its log.
    fn final_log(&self, pod: &str) -> String {
        wait_until("the pod ends", || self.has_ended(pod));
        self.kubectl(&["logs", pod])
    }

    /// Creates objects, and returns the file that lists them.
    fn create(&self, what: &str, items: &Value) -> PathBuf {
        let file = scratch(&format!("{}.{what}.json", self.name), capacity::list(items.as_array().expect("a list")));
        self.kubectl(&["create", "-f", utf8(&file)]);
        file
    }

    /// What starts the program's own client in a pod of this name, where `/t` has the certificate in `secret`.
    fn client_with(&self, secret: &str, pod: &str, image: &Value, args: &[&str]) -> Command {
        let command = [&["client", "--membership", "/m/membership.toml"], args].concat();
        let container = json!({
            "name": "main", "image": image, "command": command, "stdin": true, "stdinOnce": true,
            "securityContext": { "allowPrivilegeEscalation": false, "capabilities": { "drop": ["ALL"] } },
            "volumeMounts": [{ "name": "m", "mountPath": "/m" }, { "name": "t", "mountPath": "/t" }],
        });
        let volumes = json!([{ "name": "m", "configMap": { "name": self.name } }, { "name": "t", "secret": { "secretName": secret } }]);
        let user = json!({ "runAsNonRoot": true, "runAsUser": 1_000, "seccompProfile": { "type": "RuntimeDefault" } });
        let spec = json!({ "containers": [container], "volumes": volumes, "securityContext": user });
        let overrides = json!({ "spec": spec }).to_string();
        let image = image.as_str().expect("it is text");
        let mut kubectl = Command::new("kubectl");
        kubectl.args(within(self.name)).args(["run", pod, "--quiet", "--restart=Never", "--image", image]);
        kubectl.args(["--image-pull-policy=IfNotPresent", "--pod-running-timeout=2m", "--overrides", &overrides]);
        kubectl
    }

    /// Whoever has no certificate, that of an instance, or one of another authority learns why nobody serves it. The process in
    /// `pod` says once of each that it was there.
    #[track_caller]
    fn refuses_strangers(&self, image: &Value, file: &Path, pod: &str, instance: &str) {
        let theirs = scratch("theirs", "").with_extension("d");
        assert_eq!(suki_opt(&["certificates", utf8(file), "--out", utf8(&theirs)]).code, 0);
        let files = format!("--from-file={}", theirs.join("client").display());
        let foreign = format!("{}-theirs", self.name);
        self.kubectl(&["create", "secret", "generic", &foreign, &files]);
        let cases = [
            ("plain", instance, &[][..], "it needs `--tls`"),
            ("instance", instance, &["--tls", "/t"], "not for suki://"),
            ("foreign", &foreign, &["--tls", "/t"], "it was not issued by a CA in ca.crt"),
        ];
        let started = cases.map(|(name, secret, tls, why)| {
            let pod = format!("{}-{name}", self.name);
            run(&mut self.client_with(secret, &pod, image, &[tls, &["--seconds", "1"]].concat())).succeeds();
            (format!("pod/{pod}"), why)
        });
        // They may end before kubectl has attached: only their logs have all that they say.
        for (client, why) in started {
            self.kubectl(&["wait", &client, "--for=jsonpath={.status.phase}=Failed", "--timeout=3m"]);
            let said = self.kubectl(&["logs", &client]);
            assert!(said.contains(why), "{why:?} is missing in {said}");
        }
        self.kubectl(&["delete", "secret", &foreign]);
        let log = self.kubectl(&["logs", pod, "-c", "main"]);
        let refusals: Vec<&str> = log.lines().filter(|line| line.contains("_refused")).collect();
        // The client itself finds out that it has the certificate of an instance, and does not connect.
        assert_eq!(refusals.len(), 2, "{refusals:#?}");
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        // The cluster goes with all that is in it; this makes room for the other tests.
        let _ = Command::new("kubectl").args(["delete", "namespace", self.name, "--wait=false"]).output();
    }
}

/// The gateways of a deployment.
struct Endpoint {
    address: String,
    /// The value of the header `Suki-Proxy-Secret`, which a deployment without TLS does not need.
    secret: Option<String>,
}

fn post(address: &Endpoint, body: &Value) -> Result<Value, String> {
    post_to(address, "requests", body)
}

/// Sends a request to an input of a gateway, and returns the reply, or else the status and the body. Retries connecting,
/// and repeats a request that has timed out while it was held.
fn post_to(address: &Endpoint, input: &str, body: &Value) -> Result<Value, String> {
    post_with(address, input, &[], body)
}

/// Sends a request like [`post_to`], with further headers.
fn post_with(
    Endpoint { address, secret }: &Endpoint,
    input: &str,
    headers: &[(&str, &str)],
    body: &Value,
) -> Result<Value, String> {
    let (body, began) = (body.to_string(), Instant::now());
    let secret = secret.as_deref().map(|secret| ("suki-proxy-secret", secret));
    let headers = [headers, secret.as_slice()].concat();
    loop {
        assert!(began.elapsed() < Duration::from_secs(1_800), "no gateway accepts the request");
        match Gateway::new(address).try_send(&format!("POST /{input}"), &headers, &body) {
            Ok(Response { status: 200, body }) => return Ok(serde_json::from_str(&body).expect("it is JSON")),
            Ok(Response { status: 504, body }) if body.contains("stopped for an upgrade") => {}
            Ok(Response { status, body }) => return Err(format!("status {status}: {body}")),
            Err(Failure::NotConnected) => std::thread::sleep(Duration::from_millis(50)),
            Err(Failure::Broken(error)) => return Err(error),
        }
    }
}

/// Another version of a program, under the same name in a folder of its own.
fn changed_file(file: &Path, folder: &str, changes: &[(&str, &str)]) -> PathBuf {
    let mut text = read(file);
    for (before, after) in changes {
        assert!(text.contains(before), "{before}");
        text = text.replace(before, after);
    }
    let changed = scratch(folder, "").with_extension("d").join(file.file_name().expect("it has a name"));
    write(&changed, text);
    changed
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn two_phase_commit_is_upgraded_under_load_on_kubernetes() {
    let cluster = Cluster::new("commits");
    let file = root().join("examples/two_pc.ir");
    let served = cluster.deploy(&file, &["--max-machines", "6"]);
    let again = cluster.deploy(&file, &["--max-machines", "6"]);
    assert_eq!((&again["changed"], &again["image"]), (&json!(0), &served["image"]), "{again}");
    cluster.refuses_strangers(&served["image"], &file, "commits-coordinator-0-0-0", "commits-participants-0-0");
    // Clients notice no more than a pause.
    cluster.start_driver(&served["image"], "30");
    let filtered = "requests.filter(|(_, transaction)| transaction.id < u64::MAX).commit";
    let next = changed_file(&file, "two_pc-next", &[("requests.commit", filtered)]);
    let served = cluster.deploy(&next, &["--max-machines", "6"]);
    assert!(served["changed"].as_u64() > Some(0), "{served}");
    cluster.delete_pods();
    cluster.check_driver();
    let status = cluster.suki_opt(&["status", "commits", "--message-format", "json"]).json();
    assert_eq!(status["processes"].as_array().map(Vec::len), served["processes"].as_u64().map(|count| count as usize));
}
