//! Rollouts of a Rust program against a simulated cluster, in which each step can be made to fail.

mod operation;

use super::stand_in::{LAST_APPLIED, StandIn, name, ready, waiting};
use crate::program::Compiled;
use crate::support::{Run, command, in_rust, run, utf8};
use harness::{Child, Signal, build_once, wait_until};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

const FRONT: &str = "shop-front-0-0-0";
const STORE: &str = "shop-store-0-0-0";

/// Calls `build` unless another test has written the files called `name` with the same executables. Returns the path of that name.
fn shared(name: &str, build: impl FnOnce(&Path)) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let inputs = [&in_rust("suki-versions"), Path::new(env!("CARGO_BIN_EXE_suki-opt"))];
    build_once(&path.with_extension("stamp"), &inputs, || build(&path));
    path
}

/// Returns a version of the shop that all tests of rollouts share.
fn shop(number: u8, is_planned: bool) -> Compiled {
    let executable = shared(&format!("rollout-version-{number}"), |path| {
        let shop = Compiled::shop("rollout", number);
        assert_eq!(shop.executable, path);
        if is_planned {
            shop.plan("4");
        }
    });
    Compiled { plan: executable.with_extension("plan"), executable }
}

static FIRST: LazyLock<Compiled> = LazyLock::new(|| shop(1, false));
/// It has the processes and messages of [`FIRST`].
static COMPATIBLE: LazyLock<Compiled> = LazyLock::new(|| shop(2, false));
/// It has helpers, so the state of [`FIRST`] needs a migration.
static PLANNED: LazyLock<Compiled> = LazyLock::new(|| shop(3, true));
/// It has the processes and messages of [`PLANNED`].
static PLANNED_NEXT: LazyLock<Compiled> = LazyLock::new(|| shop(4, true));

/// A data directory that [`FIRST`] has written.
static DATA: LazyLock<PathBuf> = LazyLock::new(|| {
    shared("rollout-data", |data| {
        let _ = std::fs::remove_dir_all(data);
        let mut service = harness::Service::stopped();
        let at = service.folder.at("at");
        service.start(&mut FIRST.command(&["run", "--plan", "source", "--serve", &at, "--data", utf8(data)]));
        assert!(service.stop(Signal::TERM).success());
    })
});

fn deploying(cluster: &StandIn, version: &Compiled, args: &[&str]) -> Command {
    let all = ["deploy", utf8(&version.executable), "--without-tls", "--http"];
    let load: &[&str] = if args.contains(&"--load") { &[] } else { &["--load", "true"] };
    let mut command = cluster.command(&[&all, load, args].concat());
    command.env("SUKI_PLAN", &version.plan);
    command
}

#[track_caller]
fn deploy(cluster: &StandIn, version: &Compiled, args: &[&str]) -> Run {
    run(&mut deploying(cluster, version, args)).succeeds()
}

/// Deploys with a short timeout, and checks that it fails with these `words`.
#[track_caller]
fn fails(cluster: &StandIn, version: &Compiled, args: &[&str], words: &[&str]) {
    run(&mut deploying(cluster, version, &[args, &["--timeout", "2"]].concat())).reports(2, words);
}

/// Returns a cluster that runs [`FIRST`], with its state in the volumes.
fn running(name: &str) -> StandIn {
    let cluster = StandIn::new(name);
    deploy(&cluster, &FIRST, &[]);
    for (pod, process) in [(FRONT, "front-0-0"), (STORE, "store-0-0")] {
        run(Command::new("cp").arg("-al").args([DATA.join(process), DATA.join("programs"), cluster.volume(pod)]))
            .succeeds();
    }
    cluster
}

/// Everything that a failed rollout must leave as it was.
#[derive(Debug, PartialEq)]
struct Service {
    objects: BTreeMap<String, Value>,
    /// The contents of the state files, and the lengths of the executables.
    files: BTreeMap<PathBuf, Vec<u8>>,
    held_gateways: usize,
}

impl Service {
    fn of(stand_in: &StandIn) -> Self {
        let cluster = stand_in.cluster();
        let entry = |object: &Value| {
            let annotations = object["metadata"]["annotations"].as_object().into_iter().flatten();
            let keys: Vec<&String> = annotations.map(|(key, _)| key).collect();
            (
                format!("{}/{}", object["kind"], name(object)),
                json!([object["spec"], object["data"], object["status"], keys]),
            )
        };
        let files = |dir: PathBuf| std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
        let contents = |path: &Path| match path.parent().is_some_and(|dir| dir.ends_with("programs")) {
            true => path.metadata().expect("it exists").len().to_string().into(),
            false => std::fs::read(path).unwrap_or_default(),
        };
        let dirs = [FRONT, STORE].into_iter().flat_map(|pod| files(stand_in.volume(pod)));
        let files =
            dirs.filter(|dir| !dir.ends_with("before")).flat_map(files).map(|path| (path.clone(), contents(&path)));
        Service {
            objects: cluster.objects.iter().map(entry).collect(),
            files: files.collect(),
            held_gateways: cluster.held.len(),
        }
    }
}

fn image(pod: &Value) -> &Value {
    &pod["spec"]["containers"][0]["image"]
}

fn runs_process(pod: &Value) -> bool {
    let labels = &pod["metadata"]["labels"];
    labels["app.kubernetes.io/component"] == "instance" && labels["suki-opt/plan"] != "paused"
}

/// Gives this `status` to the `selected` pods of any image but the running one.
fn break_new_pods(cluster: &StandIn, status: Value, selected: fn(&str, &Value) -> bool) {
    let mut cluster = cluster.cluster();
    let old = image(cluster.find("pod", STORE).expect("it runs")).clone();
    cluster.status = Box::new(move |name, pod| (*image(pod) != old && selected(name, pod)).then(|| status.clone()));
}

/// Returns the groups of pods that were replaced together.
fn replaced(cluster: &StandIn) -> Vec<Vec<String>> {
    cluster.cluster().replaced.iter().map(|(_, pods)| pods.clone()).collect()
}

/// Starts a migration to [`PLANNED`], and returns once the state is committed. The new store does not become ready.
fn stuck_migration(cluster: &StandIn) -> Child {
    break_new_pods(cluster, waiting("ContainerCreating", 0), |name, pod| name == STORE && runs_process(pod));
    let child = Child::start(deploying(cluster, &PLANNED, &[]).stdout(Stdio::null()).stderr(Stdio::piped()));
    let is_starting = |pod: &mut Value| runs_process(pod) && pod["status"] != ready();
    wait_until("it waits", || cluster.cluster().find("pod", STORE).is_some_and(is_starting));
    child
}

fn has_paused(run: &Run) -> bool {
    run.stderr.contains("stopping all processes")
}

#[test]
fn the_tag_is_the_hash_of_the_image() {
    let cluster = StandIn::new("tag");
    deploy(&cluster, &FIRST, &["--load", &format!("cp FILE {}", cluster.dir.join("image.tar").display())]);
    let mut hash = Command::new("sh");
    let hash = run(hash.args(["-c", "tar -xOf image.tar config.json | sha256sum"]).current_dir(&cluster.dir)).stdout;
    assert_eq!(*image(cluster.cluster().find("pod", STORE).expect("it runs")), format!("shop:{}", &hash[..16]));
}

#[test]
fn the_record_is_not_copied_to_an_annotation() {
    let cluster = StandIn::new("record");
    deploy(&cluster, &FIRST, &[]);
    let record = cluster.cluster().find("configmap", "shop").expect("it exists").clone();
    assert!(record["metadata"]["annotations"][LAST_APPLIED].is_null(), "{record}");
}

#[test]
fn every_pod_has_the_pull_secret_and_selects_the_architecture() {
    let cluster = running("secret");
    cluster.cluster().objects.push(json!({ "kind": "Secret", "metadata": { "name": "registry" } }));
    let node = cluster.cluster().find("node", "node").expect("it exists")["metadata"]["labels"].clone();
    cluster.cluster().status = Box::new(move |_, pod| {
        let fits =
            pod["spec"]["nodeSelector"] == node && pod["spec"]["imagePullSecrets"] == json!([{ "name": "registry" }]);
        (!fits).then(|| waiting("CrashLoopBackOff", 3))
    });
    deploy(&cluster, &PLANNED, &["--image-pull-secret", "registry"]);
}

#[test]
fn an_image_that_cannot_be_pulled_stops_nothing() {
    let cluster = running("unpullable");
    let before = Service::of(&cluster);
    break_new_pods(&cluster, waiting("ErrImagePull", 0), |_, _| true);
    for version in [&COMPATIBLE, &PLANNED] {
        let words = [
            "cannot pull the image shop:",
            "403 Forbidden",
            "the previous version is still running",
            "--image-pull-secret",
        ];
        fails(&cluster, version, &[], &words);
        assert_eq!((&Service::of(&cluster), replaced(&cluster)), (&before, vec![]));
    }
}

#[test]
fn a_failed_pull_is_retried() {
    let cluster = StandIn::new("pull");
    cluster.cluster().status = Box::new(|name, _| (name == STORE).then(|| waiting("ErrImagePull", 0)));
    let mut deploy = Child::start(deploying(&cluster, &FIRST, &[]).stdout(Stdio::null()).stderr(Stdio::null()));
    wait_until("the pod exists", || cluster.cluster().find("pod", STORE).is_some());
    std::thread::sleep(std::time::Duration::from_secs(2));
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = ready();
    assert!(deploy.wait().success());
}

#[test]
fn a_compatible_version_replaces_one_fault_domain_at_a_time() {
    let cluster = StandIn::new("rolling");
    deploy(&cluster, &PLANNED, &[]);
    // The client of the first fault domain needs a while to find its new pod.
    let mut queries = 0;
    cluster.cluster().intercept = Box::new(move |call, _| {
        let is_query = call.contains(FRONT) && call.ends_with("counters");
        queries += usize::from(is_query);
        let is_away = is_query && (2..=3).contains(&queries);
        is_away.then(|| Ok(json!({ "peers": [], "clients_connected": 0 }).to_string().into()))
    });
    assert!(!has_paused(&deploy(&cluster, &PLANNED_NEXT, &[])));
    let groups = replaced(&cluster);
    assert!(groups.len() == 2 && groups[0].contains(&FRONT.into()), "{groups:?}");
    assert!(
        groups[1].contains(&STORE.into()) && groups[1].len() > 1,
        "helpers restart with their location: {groups:?}"
    );
    let cluster = cluster.cluster();
    let between = &cluster.calls[cluster.replaced[0].0..cluster.replaced[1].0];
    assert_eq!(between.iter().filter(|call| call.contains(FRONT) && call.ends_with("counters")).count(), 3);
}

#[test]
fn a_fault_domain_that_is_down_is_replaced_before_any_other_stops() {
    let cluster = running("down");
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = waiting("CrashLoopBackOff", 9);
    deploy(&cluster, &COMPATIBLE, &[]);
    assert_eq!(replaced(&cluster), [[STORE], [FRONT]]);
}

#[test]
fn an_unready_pod_that_the_cluster_never_replaces_is_deleted() {
    let cluster = running("stale");
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = waiting("CrashLoopBackOff", 9);
    cluster.cluster().keeps_unready_pods = true;
    deploy(&cluster, &COMPATIBLE, &["--timeout", "8"]);
    assert!(cluster.cluster().calls.iter().any(|call| call.starts_with("delete") && call.ends_with(STORE)));
}

#[test]
fn a_failed_rolling_upgrade_is_undone() {
    let cluster = running("undone");
    let before = Service::of(&cluster);
    break_new_pods(&cluster, waiting("CrashLoopBackOff", 3), |name, _| name == STORE);
    let words = [STORE, "exited with code 1", "the end of the log", "the previous version is running again"];
    fails(&cluster, &COMPATIBLE, &[], &words);
    assert_eq!(Service::of(&cluster), before);
    assert_eq!(replaced(&cluster), [[FRONT], [STORE], [STORE], [FRONT]]);
    break_new_pods(&cluster, waiting("CrashLoopBackOff", 3), |name, _| name.contains("http"));
    fails(&cluster, &COMPATIBLE, &[], &["shop-http", "the previous version is running again"]);
    assert_eq!(Service::of(&cluster), before);
}

#[test]
fn the_first_network_policy_comes_and_goes_with_its_upgrade() {
    let cluster = running("policy");
    let has_policy = || cluster.cluster().find("networkpolicy", "shop").is_some();
    assert!(has_policy());
    cluster.cluster().objects.retain(|object| object["kind"] != "NetworkPolicy");
    break_new_pods(&cluster, waiting("CrashLoopBackOff", 3), |name, _| name == STORE);
    fails(&cluster, &COMPATIBLE, &[], &["the previous version is running again"]);
    assert!(!has_policy(), "it would lock out the callers of the previous version");
    cluster.cluster().status = Box::new(|_, _| None);
    deploy(&cluster, &COMPATIBLE, &[]);
    assert!(has_policy());
}

#[test]
fn a_crash_of_the_previous_version_is_not_blamed_on_the_new_one() {
    let cluster = running("previous");
    break_new_pods(&cluster, waiting("ContainerCreating", 0), |name, _| name == FRONT);
    let deploy = Child::start(deploying(&cluster, &COMPATIBLE, &[]).stderr(Stdio::piped()));
    wait_until("it waits", || cluster.cluster().find("pod", FRONT).is_some_and(|pod| pod["status"] != ready()));
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = waiting("CrashLoopBackOff", 3);
    cluster.cluster().find("pod", FRONT).expect("it exists")["status"] = ready();
    let said = deploy.finish().stderr;
    assert!(said.contains(&format!("pod {STORE} of the previous version failed before the upgrade")), "{said}");
}

#[test]
fn a_fault_domain_that_cannot_go_back_stays_on_the_new_version() {
    let cluster = running("mixed");
    let old = image(cluster.cluster().find("pod", STORE).expect("it runs")).clone();
    // The new store fails, and the old front cannot read what the new one has written.
    cluster.cluster().status = Box::new(move |name, pod| {
        (name == if *image(pod) == old { FRONT } else { STORE }).then(|| waiting("CrashLoopBackOff", 3))
    });
    fails(&cluster, &COMPATIBLE, &[], &["the upgrade is unfinished: some processes may run the previous version"]);
    assert!(cluster.cluster().objects.iter().all(|object| object["kind"] != "Pod" || object["status"] == ready()));
}

#[test]
fn a_migration_is_undone_whichever_step_fails() {
    let cluster = running("migration");
    let (before, again) = (Service::of(&cluster), "the previous version is running again");
    let full = json!({ "conditions": [{ "reason": "Unschedulable", "message": "Insufficient cpu" }] });
    break_new_pods(&cluster, full, |name, _| name.starts_with("shop-store") && name != STORE);
    fails(&cluster, &PLANNED, &[], &["Insufficient cpu", again]);
    assert_eq!(Service::of(&cluster), before);

    break_new_pods(&cluster, waiting("CrashLoopBackOff", 3), |name, pod| name == STORE && runs_process(pod));
    fails(&cluster, &PLANNED, &[], &["exited with code 1", again]);
    assert_eq!(Service::of(&cluster), before);

    for action in ["receive", "exchange"] {
        cluster.cluster().intercept = Box::new(move |call, _| {
            let is_hit = call.contains(STORE) && call.contains(action);
            is_hit.then(|| Err("no space left\ncommand terminated with exit code 2".into()))
        });
        fails(&cluster, &PLANNED, &[], &["no space left", again]);
        assert_eq!(Service::of(&cluster), before, "{action}");
    }
}

#[test]
fn an_interrupted_migration_is_undone() {
    let cluster = running("interrupted");
    let before = Service::of(&cluster);
    let interrupt = |signal| {
        let mut deploy = stuck_migration(&cluster);
        deploy.signal(signal);
        deploy.finish().stderr
    };
    let said = interrupt(Signal::INT);
    assert!(said.contains("interrupted") && said.contains("the previous version is running again"), "{said}");
    assert_eq!(Service::of(&cluster), before);

    interrupt(Signal::KILL);
    cluster.shorten_lease();
    assert!(cluster.volume(STORE).join("store-0-0/closed").exists());
    let status = run(&mut cluster.command(&["status", "shop"]));
    assert!(status.stdout.contains("a rollout is unfinished: the service is stopped"), "{status:?}");
    deploy(&cluster, &FIRST, &[]);
    assert_eq!(Service::of(&cluster), before);

    cluster.cluster().status = Box::new(|_, _| None);
    deploy(&cluster, &PLANNED, &[]);
    let state = cluster.volume(STORE).join("store-0-0");
    assert!(state.exists() && !state.join("closed").exists() && cluster.cluster().held.is_empty());
}

#[test]
fn a_cluster_that_stops_responding_is_not_reported_as_restored() {
    let cluster = running("unreachable");
    let (before, mut is_down) = (Service::of(&cluster), false);
    cluster.cluster().intercept = Box::new(move |call, _| {
        is_down |= call.ends_with("hold");
        is_down.then(|| Err("connection refused".into()))
    });
    fails(&cluster, &PLANNED, &[], &["the state of the service is unknown", "deploy either version again"]);
    cluster.cluster().intercept = Box::new(|_, _| None);
    cluster.shorten_lease();
    deploy(&cluster, &FIRST, &[]);
    assert_eq!(Service::of(&cluster), before);
}

#[test]
fn processes_of_an_earlier_release_never_run_beside_new_ones() {
    let cluster = running("release");
    let forget = |record: &mut Value| record["metadata"]["annotations"]["suki-opt/runtime"] = Value::Null;
    cluster.cluster().find("configmap", "shop").map(forget).expect("it exists");
    assert!(has_paused(&deploy(&cluster, &COMPATIBLE, &[])));
    assert_eq!(replaced(&cluster), [[FRONT, STORE], [FRONT, STORE]]);
    assert!(cluster.volume(STORE).join("store-0-0").exists());
}

#[test]
fn earlier_restarts_and_events_do_not_fail_a_rollout() {
    let cluster = running("history");
    let store = json!({ "name": "shop-store-0-0" });
    let event =
        json!({ "kind": "Event", "metadata": { "uid": "e" }, "involvedObject": store, "message": "exceeded quota" });
    cluster.cluster().objects.push(event);
    cluster.cluster().find("pod", STORE).expect("it exists")["status"] = waiting("ContainerCreating", 7);
    fails(&cluster, &FIRST, &[], &["timed out", "ContainerCreating", "unchanged, with 1 of 2 processes ready"]);
    // The StatefulSet does not get to create its pod.
    cluster.cluster().objects.retain(|object| name(object) != STORE);
    cluster.cluster().intercept =
        Box::new(|call, objects| call.starts_with("apply").then(|| Ok(objects.to_string().into())));
    fails(&cluster, &FIRST, &[], &["timed out", "being created"]);
}

/// Changes a new cluster, and checks that `deploy` refuses it before it applies anything.
#[track_caller]
fn lacks(change: impl FnOnce(&mut Vec<Value>), args: &[&str], words: &[&str]) {
    let cluster = StandIn::new("prerequisites");
    change(&mut cluster.cluster().objects);
    fails(&cluster, &FIRST, args, words);
    assert!(!cluster.cluster().calls.iter().any(|call| call.starts_with("apply")));
}

#[test]
fn missing_prerequisites_are_reported_before_anything_is_applied() {
    let [node, class] = [1, 2];
    lacks(|_| (), &["-n", "other"], &["namespace `other` does not exist", "kubectl create namespace other"]);
    lacks(|_| (), &["--image-pull-secret", "registry"], &["secret `registry` does not exist"]);
    lacks(|_| (), &["--env-from-secret", "keys"], &["secret `keys` does not exist", "create secret generic keys"]);
    lacks(|_| (), &["--storage-class", "fast"], &["no storage class `fast`", "--storage-class: standard"]);
    lacks(|all| all[class]["metadata"]["annotations"] = json!({}), &[], &["no default storage class"]);
    lacks(|all| all[class]["provisioner"] = json!("kubernetes.io/aws-ebs"), &[], &["ebs.csi.aws.com", "add-on"]);
    lacks(|all| all[node]["metadata"]["labels"]["kubernetes.io/arch"] = json!("s390x"), &[], &["have linux/s390x"]);
}

#[test]
fn checks_that_need_more_permissions_are_skipped() {
    let cluster = StandIn::new("restricted");
    cluster.cluster().intercept = Box::new(|call, _| {
        let is_global =
            ["nodes", "storageclasses", "namespace"].iter().any(|kind| call.starts_with(&format!("get {kind} ")));
        is_global.then(|| Err("Error from server (Forbidden)".into()))
    });
    deploy(&cluster, &FIRST, &["--storage-class", "unseen"]);
}

#[test]
fn commands_use_the_service_account_and_the_namespace_of_their_pod() {
    let cluster = StandIn::new("pod");
    cluster.cluster().objects.push(json!({ "kind": "Namespace", "metadata": { "name": "ci" } }));
    // With this flag, kubectl ignores the service account.
    cluster.cluster().intercept = Box::new(|call, _| {
        (call.starts_with("config") || call.contains("--request-timeout"))
            .then(|| Err("it has no configuration".into()))
    });
    for mut command in [deploying(&cluster, &FIRST, &[]), cluster.command(&["status", "shop"])] {
        let run = run(command.env("KUBERNETES_SERVICE_HOST", "127.0.0.1").env("POD_NAMESPACE", "ci"));
        assert!(run.code == 0 && run.stdout.contains("in namespace ci"), "{run:?}");
    }
}

#[test]
fn the_trial_fails_if_an_executable_cannot_start() {
    let dir = super::path_with("trial", None);
    let mut broken = Command::new("sh");
    assert_eq!(run(broken.args(["-c", "head -c 2000 /bin/sh > server && chmod +x server"]).current_dir(&dir)).code, 0);
    run(&mut command(&["pod", "try", utf8(&dir)])).exits(2, "path-trial/server");
}
