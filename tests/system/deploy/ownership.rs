//! `deploy` and `undeploy` leave the objects of other applications alone. A shell script stands in for kubectl.

use super::{deploy_with, path_with};
use crate::support::{Run, command, run};
use serde_json::{Value, json};

const OURS: &str = "app.kubernetes.io/name=voting,app.kubernetes.io/managed-by=suki-opt";

/// Returns a kubectl that logs its calls to `kubectl.calls`, and prints each object for the calls that contain its pattern.
fn kubectl(answers: &[(&str, Value)]) -> String {
    let cases: String = answers.iter().map(|(call, object)| format!("*'{call}'*) printf %s '{object}';;\n")).collect();
    format!("echo \"$*\" >> \"$0.calls\"\ncase \"$*\" in *current-context*) echo test;;\n{cases}esac")
}

/// Deploys `voting.ir`, and checks that it is refused before anything in the cluster is changed.
#[track_caller]
fn refusal(name: &str, answers: &[(&str, Value)]) -> Run {
    let path = path_with(name, Some(&kubectl(answers)));
    let run = deploy_with(&path, &["--plan", "source", "--load", "true", "--build", "dev"]);
    let calls = std::fs::read_to_string(path.join("kubectl.calls")).expect("kubectl was called");
    let changes = |call: &str| call.contains("apply") || (call.contains("delete") && !call.contains("can-i"));
    assert!(run.code == 2 && !calls.lines().any(changes), "{run:?}\n{calls}");
    run
}

#[test]
fn objects_of_other_applications_are_not_overwritten() {
    let object = |name: &str| json!({ "metadata": { "name": name } });
    let answers = [
        ("get service voting ", object("voting")),
        ("get secret voting-ca ", object("voting-ca")),
        ("get persistentvolumeclaim data-voting-leader-0-0-0 ", object("data-voting-leader-0-0-0")),
        (&format!("get statefulsets -l {OURS} "), json!({ "items": [object("voting-leader-0-0")] })),
        ("get statefulset voting-leader-0-0 ", object("voting-leader-0-0")),
    ];
    let foreign = ["service/voting", "secret/voting-ca", "persistentvolumeclaim/data-voting-leader-0-0-0"];
    let said = refusal("foreign", &answers).reports(2, &foreign).stderr;
    assert!(!said.contains("statefulset/"), "{said}");
}

#[test]
fn volume_claims_with_earlier_names_are_not_abandoned() {
    let labels = json!({ "app": "voting", "instance": "leader-0-0", "location": "leader" });
    let claims = json!({ "items": [{ "metadata": { "name": "leader-0-0", "labels": labels } }] });
    let said = refusal("claims", &[("get persistentvolumeclaims -l app=voting ", claims)]).stderr;
    assert!(said.contains("`leader-0-0` is now called `data-voting-leader-0-0-0`"), "{said}");
}

/// Returns the ConfigMap that a deployment of `voting.ir` leaves.
fn record(name: &str) -> Value {
    let list = deploy_with(&path_with(name, None), &["--plan", "source", "--dry-run"]).json();
    json!({ "data": { "manifest.json": list["items"][0]["data"]["manifest.json"] } })
}

#[test]
fn undeploy_deletes_only_objects_with_both_labels() {
    let record = record("record");
    let path = path_with("undeploy", Some(&kubectl(&[("get configmap voting ", record)])));
    run(command(&["undeploy", "voting", "--delete-data", "--yes"]).env("PATH", &path)).succeeds();
    let calls = std::fs::read_to_string(path.join("kubectl.calls")).expect("kubectl was called");
    let deletions: Vec<&str> =
        calls.lines().filter(|call| call.contains(" delete ") && !call.contains("can-i")).collect();
    assert!(deletions.len() == 3 && deletions.iter().all(|call| call.contains(&format!("-l {OURS} "))), "{calls}");
}

/// Runs `undeploy --delete-data` with a kubectl that always lists one volume, unless `deletes` has succeeded for it.
fn undeploy_with(name: &str, deletes: &str) -> Run {
    let record = record(&format!("{name}-record"));
    let claims = json!({ "items": [{ "kind": "PersistentVolumeClaim", "metadata": { "name": "data" } }] });
    let script = format!(
        r#"case "$*" in
        *' delete persistentvolumeclaims'*) if {deletes}; then : > "$0.deleted"; fi;;
        *' get persistentvolumeclaims'*) [ -e "$0.deleted" ] || printf %s '{claims}';;
        esac
        {}"#,
        kubectl(&[("get configmap voting ", record)])
    );
    run(command(&["undeploy", "voting", "--delete-data", "--yes"]).env("PATH", path_with(name, Some(&script))))
}

/// With `delete --interactive` in its preferences, kubectl cancels a deletion if its input is closed, and exits with 0.
#[test]
fn undeploy_deletes_data_with_any_version_and_preferences_of_kubectl() {
    let has_flag = r#"{ all="$*"; [ "${all%--interactive=false}" != "$all" ]; }"#;
    let old = format!("{has_flag} && echo 'error: unknown flag: --interactive' >&2 && exit 1; true");
    for (name, deletes) in [("preferences", has_flag), ("old-kubectl", &old)] {
        let ended = undeploy_with(name, deletes);
        assert!(ended.code == 0 && (ended.stdout.clone() + &ended.stderr).contains("1 volume"), "{ended:?}");
    }
}

#[test]
fn undeploy_fails_if_a_volume_remains() {
    undeploy_with("remains", "false").fails("persistentvolumeclaim/data still exists");
}

#[test]
fn undeploy_deletes_the_volumes_of_a_deployment_without_its_configmap() {
    let claims = json!({ "items": [{ "kind": "PersistentVolumeClaim", "metadata": { "name": "data" } }] });
    let undeploy = |name: &str, answers: &[(&str, Value)]| {
        let path = path_with(name, Some(&kubectl(answers)));
        let ended = run(command(&["undeploy", "voting", "--delete-data", "--yes"]).env("PATH", &path));
        let calls = std::fs::read_to_string(path.join("kubectl.calls")).expect("kubectl was called");
        (ended, calls.contains(&format!("delete persistentvolumeclaims,configmaps,secrets -l {OURS} ")))
    };
    let (ended, has_deleted) = undeploy("orphans", &[("get persistentvolumeclaims,statefulsets ", claims)]);
    assert!(ended.code == 0 && has_deleted, "{ended:?}");
    let (ended, has_deleted) = undeploy("no-orphans", &[]);
    assert!(ended.stderr.contains("no program called `voting`") && !has_deleted, "{ended:?}");
}
