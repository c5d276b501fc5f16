//! `deploy` requests the CPU of its prediction, and reports what a cluster cannot provide. A shell script stands in for kubectl.

use super::{compiled, path_with};
use crate::support::runs::cache;
use crate::support::{command, run, scratch, utf8};
use serde_json::{Value, json};
use std::path::PathBuf;

pub(super) const GCP: [&str; 2] = ["--target", "gcp-n2-standard-4"];

/// Returns a directory with a kubectl for the context `test`. It logs its calls to `kubectl.calls`, and prints the first answer
/// whose pattern a call contains. A kind that has been deleted by a label is no longer listed.
pub(super) fn stand_in(name: &str, answers: &[(&str, String)]) -> PathBuf {
    let cases: String = answers.iter().map(|(call, text)| format!("*'{call}'*) printf %s '{text}';;\n")).collect();
    let deletions = r#"all="$*"; case "$all" in
        *'delete '*' -l '*) kind=${all#*delete }; : > "$0.deleted.${kind%% *}";;
        *'get '*' -l '*) kind=${all#*get }; [ -e "$0.deleted.${kind%% *}" ] && exit;;
        esac"#;
    let fixed = "*get-contexts*|*current-context*) echo test;; *can-i*) echo yes;;";
    path_with(name, Some(&format!("echo \"$*\" >> \"$0.calls\"\n{deletions}\ncase \"$*\" in {fixed}\n{cases}esac")))
}

/// Returns the path of a target whose gateways cost nearly nothing, so that a budget goes to the processes.
pub(super) fn light_gateway(test: &str) -> String {
    let target = "base = \"emulated-cluster\"\nname = \"light\"\n[runtime]\ngateway_ns = 1\n";
    scratch(&format!("{test}.light.toml"), target).display().to_string()
}

pub(super) fn list(items: &[Value]) -> String {
    json!({ "apiVersion": "v1", "kind": "List", "items": items }).to_string()
}

/// Returns a node of type n2-standard-4 with this allocatable CPU.
pub(super) fn node(name: &str, cpu: &str) -> Value {
    let labels = json!({
        "kubernetes.io/hostname": name, "node.kubernetes.io/instance-type": "n2-standard-4", "kubernetes.io/os": "linux",
        "kubernetes.io/arch": if cfg!(target_arch = "aarch64") { "arm64" } else { "amd64" },
    });
    let room = json!({ "cpu": cpu, "memory": "16Gi", "pods": "110" });
    json!({
        "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "labels": labels },
        "status": { "capacity": room, "allocatable": room },
    })
}

/// Returns the objects and the warnings of a dry run. It reads a cluster with these `answers`, if there are any.
#[track_caller]
pub(super) fn dry_run(name: &str, args: &[&str], answers: &[(&str, String)]) -> (Vec<Value>, String) {
    let context: &[&str] = if answers.is_empty() { &[] } else { &["--context", "test"] };
    let mut deploy = command(&[&["deploy", "--dry-run"], args, context].concat());
    let path = format!("{}:{}", stand_in(name, answers).display(), std::env::var("PATH").unwrap_or_default());
    // A separate cache, so that it never waits for a build.
    let shown =
        run(deploy.env("PATH", path).env("SUKI_CACHE", cache().with_file_name("cache-of-placement"))).succeeds();
    let list = shown.json();
    (list["items"].as_array().expect("it has items").clone(), shown.stderr)
}

pub(super) fn of_kind<'a>(objects: &'a [Value], kind: &str) -> Vec<&'a Value> {
    objects.iter().filter(|object| object["kind"] == kind).collect()
}

/// Returns the CPU request of each process, in thousandths of a core.
fn requests(objects: &[Value]) -> Vec<u32> {
    let request = |set: &&Value| {
        let cpu = set["spec"]["template"]["spec"]["containers"][0]["resources"]["requests"]["cpu"].as_str()?;
        cpu.strip_suffix('m')?.parse().ok()
    };
    of_kind(objects, "StatefulSet").iter().map(|set| request(set).expect("it has a request")).collect()
}

#[test]
fn a_small_cluster_gets_smaller_requests_and_a_prediction() {
    let args = [&["examples/echo.ir", "--max-machines", "8", "--without-tls"][..], &GCP].concat();
    let nodes: Vec<Value> = (0..10).map(|number| node(&format!("n{number}"), "3920m")).collect();
    let (objects, warnings) = dry_run("ten-nodes", &args, &[("get nodes", list(&nodes))]);
    // The root process is idle. The partitions are the bottleneck, and three of them fit on each of the eight machines.
    let full = requests(&objects);
    assert!(full[1] > 400 && full[1..] == [full[1]; 24] && warnings.is_empty(), "{full:?} {warnings}");

    // Only two cores of one node are free. The deployment's own pods are about to be replaced.
    let mut nodes = [node("n0", "4"), node("cordoned", "4"), node("tainted", "4"), node("other-architecture", "4")];
    nodes[1]["spec"] = json!({ "unschedulable": true });
    nodes[2]["spec"] = json!({ "taints": [{ "key": "gpu", "effect": "NoSchedule" }] });
    nodes[3]["metadata"]["labels"]["kubernetes.io/arch"] = json!("s390x");
    let pod = |name: &str| {
        let labels = json!({ "app.kubernetes.io/name": name, "app.kubernetes.io/managed-by": "suki-opt" });
        let spec = json!({ "nodeName": "n0", "containers": [{ "resources": { "requests": { "cpu": "2" } } }] });
        json!({ "metadata": { "namespace": "default", "labels": labels }, "spec": spec })
    };
    let mut answers = vec![("get nodes", list(&nodes)), ("get pods", list(&[pod("other"), pod("echo")]))];
    let (objects, warnings) = dry_run("one-node", &args, &answers);
    assert!((1_000..=2_000).contains(&requests(&objects).iter().sum::<u32>()), "{:?}", requests(&objects));
    let remaining = format!("requests/s ({:.0} %)", 100.0 * 2_000.0 / f64::from(24 * full[1]));
    for words in ["assumes 8 machines, and the cluster provides 1 node", &remaining, "requests are divided by"] {
        assert!(warnings.contains(words), "{words:?} is missing in {warnings}");
    }

    answers.push(("cluster-autoscaler-status", "{}".into()));
    let (objects, warnings) = dry_run("growing", &args, &answers);
    assert!(requests(&objects) == full && warnings.contains("node autoscaler"), "{warnings}");
}

#[test]
fn a_rust_program_is_fitted_too() {
    let program = compiled();
    let args = [&[utf8(&program), "--without-tls"][..], &GCP].concat();
    assert!(requests(&dry_run("rust-alone", &args, &[]).0).into_iter().max() > Some(400));
    let (objects, warnings) = dry_run("rust-fitted", &args, &[("get nodes", list(&[node("n0", "400m")]))]);
    assert!(requests(&objects).iter().sum::<u32>() <= 400);
    assert!(
        warnings.contains("assumes 3 machines") && warnings.contains("members of `members` share a node"),
        "{warnings}"
    );
}

#[test]
fn autoscaled_pods_request_the_cpu_at_which_they_scale_up() {
    let target = light_gateway("autoscaled");
    let args = ["examples/echo.ir", "--http", "--autoscale", "2..3", "--cpu-percent", "60", "--target", &target];
    assert_eq!(requests(&dry_run("autoscaled", &args, &[]).0), [600]);
}

#[test]
fn gateways_have_a_budget_and_avoid_each_other() {
    let (objects, _) = dry_run("gateways", &["examples/echo.ir", "--plan", "source", "--http"], &[]);
    let (budget, gateway) =
        (&of_kind(&objects, "PodDisruptionBudget")[0]["spec"], &of_kind(&objects, "Deployment")[0]["spec"]);
    assert_eq!([&budget["maxUnavailable"], &gateway["replicas"]], [1, 2]);
    assert_eq!(budget["selector"]["matchLabels"]["app.kubernetes.io/component"], "gateway");
    let rule = &gateway["template"]["spec"]["affinity"]["podAntiAffinity"]["preferredDuringSchedulingIgnoredDuringExecution"]
        [0];
    assert_eq!(rule["podAffinityTerm"]["labelSelector"]["matchExpressions"][0]["values"][0], "gateway");
}

#[test]
fn as_many_gateways_run_as_the_plan_needs_and_at_least_two() {
    let pods = |args: &[&str]| {
        let (objects, _) = dry_run("gateway-count", &[args, &["--http", "--without-tls"]].concat(), &[]);
        of_kind(&objects, "Deployment")[0]["spec"]["replicas"].as_u64().expect("it is a number")
    };
    assert_eq!(pods(&["examples/echo.ir", "--max-machines", "1"]), 2);
    assert!((5..8).contains(&pods(&["examples/echo.ir", "--max-machines", "8"])));
    let program = compiled();
    assert_eq!([pods(&[utf8(&program)]), pods(&[utf8(&program), "--max-machines", "6"])], [2, 3]);
}
