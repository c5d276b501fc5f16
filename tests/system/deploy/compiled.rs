//! A Rust program on the real cluster, beside a Helm release of the same name.

use super::{Cluster, post};
use crate::program::Compiled;
use crate::support::{root, run, scratch, utf8, version};
use serde_json::{Value, json};
use std::path::Path;
use std::process::Command;

/// Returns one object of each kind that `deploy` or `undeploy` deletes, with the labels of a Helm chart called `shop`.
fn helm_release() -> Value {
    let labels = json!({ "app.kubernetes.io/name": "shop", "app.kubernetes.io/managed-by": "Helm" });
    let metadata = json!({ "name": "release-shop", "labels": labels });
    let object = |version: &str, kind: &str, spec: Value| {
        let mut object = json!({ "apiVersion": version, "kind": kind, "metadata": metadata });
        if !spec.is_null() {
            object["spec"] = spec;
        }
        object
    };
    let selector = json!({ "matchLabels": labels });
    let pod =
        json!({ "metadata": { "labels": labels }, "spec": { "containers": [{ "name": "shop", "image": "shop:1" }] } });
    let workload = json!({ "replicas": 0, "selector": selector, "template": pod });
    let claim = json!({ "accessModes": ["ReadWriteOnce"], "resources": { "requests": { "storage": "1Mi" } } });
    json!([
        object("apps/v1", "Deployment", workload.clone()),
        object("apps/v1", "StatefulSet", workload),
        object("policy/v1", "PodDisruptionBudget", json!({ "maxUnavailable": 1, "selector": selector })),
        object("v1", "Service", json!({ "selector": labels, "ports": [{ "port": 80 }] })),
        object("v1", "PersistentVolumeClaim", claim),
        object("v1", "ConfigMap", Value::Null),
        object("v1", "Secret", Value::Null),
    ])
}

/// Runs `suki-opt status` in a pod whose service account has the role `edit`, and returns its output.
fn status_from_a_pod(cluster: &Cluster) -> String {
    let mut image = Command::new("sh");
    image.args(["-c", "\"$0\" image localhost/operator:1 \"$1\" \"$(command -v kubectl)\""]);
    run(image.arg(root().join("tests/kubernetes/cluster")).arg(env!("CARGO_BIN_EXE_suki-opt"))).succeeds();
    cluster.kubectl(&["create", "rolebinding", "operator", "--clusterrole=edit", "--serviceaccount=shop:default"]);
    let confined = json!({
        "allowPrivilegeEscalation": false, "capabilities": { "drop": ["ALL"] }, "runAsNonRoot": true, "runAsUser": 1_000,
        "seccompProfile": { "type": "RuntimeDefault" },
    });
    let container = json!({ "name": "main", "image": "localhost/operator:1", "args": ["status", "shop"], "securityContext": confined });
    let spec = json!({ "restartPolicy": "Never", "containers": [container] });
    cluster.create(
        "operator",
        &json!([{ "apiVersion": "v1", "kind": "Pod", "metadata": { "name": "operator" }, "spec": spec }]),
    );
    cluster.final_log("operator")
}

#[test]
#[ignore = "slow: needs a Kubernetes cluster"]
fn a_program_in_rust_goes_on_with_its_state_on_kubernetes() {
    let (cluster, flags) = (Cluster::new("shop"), ["--without-tls", "--http"]);
    let release = cluster.create("helm", &helm_release());
    let uids = || {
        cluster.kubectl(&[
            "get",
            "-f",
            utf8(&release),
            "-o",
            "jsonpath={.items[*].metadata['uid','deletionTimestamp']}",
        ])
    };
    let before = uids();
    // Orders item 7, and returns how often it was sold and the mark of the version.
    let order = || {
        let total = post(&cluster.gateway(), &json!({ "item": 7 })).unwrap_or_else(|response| panic!("{response}"));
        [&total["sold"], &total["mark"]].map(|number| number.as_u64().expect("it is a number"))
    };
    let [first, second, third, broken] = [1, 2, 3, 9].map(|number| version("deployed", number));
    let served = cluster.deploy(&first, &flags);
    assert_eq!((served["processes"].as_u64(), order()), (Some(2), [1, 1]), "{served}");
    for pod in cluster.pods() {
        cluster.kubectl(&["delete", &pod]);
    }
    let again = cluster.deploy(&first, &flags);
    assert_eq!((again["changed"].as_u64(), order()), (Some(0), [2, 1]), "{again}");
    let status = status_from_a_pod(&cluster);
    assert!(status.contains("shop in namespace shop") && status.contains("1/1"), "{status}");
    cluster.deploy(&second, &flags);
    assert_eq!(order(), [3, 2]);

    // Another version and another plan at once. The first attempt fails after the migrated state is installed.
    let plan = scratch("deployed.plan", "");
    Compiled { executable: third.clone(), plan: plan.clone() }.plan("4");
    let deploy_planned = |program: &Path| run(cluster.command(program, &flags).env("SUKI_PLAN", &plan));
    deploy_planned(&broken).reports(2, &["exited with code 1", "the previous version is running again"]);
    assert_eq!(order(), [4, 2]);
    let served = deploy_planned(&third).succeeds().json();
    assert!(served["processes"].as_u64() > Some(3), "{served}");
    assert_eq!(order(), [5, 30]);

    assert_eq!(cluster.suki_opt(&["undeploy", "shop", "--delete-data", "--yes"]).code, 0);
    assert_eq!(uids(), before);
}
