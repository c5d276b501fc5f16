//! Accessors for Kubernetes objects, and the annotation with which a changed object remembers its previous form.

use crate::name_of;
use serde_json::{Value, json};
use suki_codegen::deploy::{LOST_EXIT_CODE, PAUSED, STORAGE_ANNOTATION};

/// The annotation with the ID of an unfinished upgrade, and with the object before that upgrade (`null` if it is new).
///
/// It is written together with the change, so an upgrade can be undone from the cluster alone.
const PREVIOUS: &str = "suki-opt/previous";
/// The annotation in which `kubectl apply` stores the applied form of an object.
pub const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";
/// The annotation of an object with the version of the [base](crate::Base) that it comes from.
pub const VERSION: &str = "suki-opt/version";
/// The update strategy of the StatefulSets of a base.
pub(crate) const ON_DELETE: &str = "OnDelete";
/// The fields of a pod that an auxiliary pod needs, to be admitted and scheduled like it.
pub(crate) const SCHEDULING: [&str; 8] = [
    "nodeSelector",
    "tolerations",
    "priorityClassName",
    "imagePullSecrets",
    "securityContext",
    "serviceAccountName",
    "automountServiceAccountToken",
    "enableServiceLinks",
];

/// Returns `KIND/NAME`, by which kubectl identifies an object.
pub fn id(object: &Value) -> String {
    format!("{}/{}", object["kind"].as_str().unwrap_or_default().to_lowercase(), name_of(object))
}

/// Returns the counterpart of `object` among `all`.
pub fn find<'a>(all: &'a [Value], object: &Value) -> Option<&'a Value> {
    all.iter().find(|one| one["kind"] == object["kind"] && name_of(one) == name_of(object))
}

/// Returns whether an object is a StatefulSet.
pub fn is_set(object: &Value) -> bool {
    object["kind"] == "StatefulSet"
}

/// Returns the label that says whether an object belongs to an `instance`, the `gateway` or a `trial`.
pub fn component(object: &Value) -> &Value {
    &object["metadata"]["labels"]["app.kubernetes.io/component"]
}

/// Returns the main container of a StatefulSet or Deployment.
pub fn container(object: &Value) -> &Value {
    main(&object["spec"]["template"]["spec"]["containers"])
}

/// Returns the entry of the process in a list of containers or of their statuses. Patches may have added others.
pub fn main(containers: &Value) -> &Value {
    containers.as_array().into_iter().flatten().find(|it| it["name"] == "main").unwrap_or(&containers[0])
}

/// Returns the status of the main container of a pod.
pub(crate) fn main_status(pod: &Value) -> &Value {
    main(&pod["status"]["containerStatuses"])
}

/// Returns whether the process in a container uses TLS.
pub fn uses_tls(container: &Value) -> bool {
    container["command"].as_array().is_some_and(|words| words.contains(&json!("--tls")))
}

/// Returns an object with those of the `keys` that `from` has.
pub fn copy(from: &Value, keys: &[&str]) -> Value {
    keys.iter().filter_map(|key| Some((*key, from.get(key)?.clone()))).collect()
}

/// Returns the version of the base that an object comes from, if any.
pub fn version(object: &Value) -> Option<&String> {
    if let Value::String(version) = &object["metadata"]["annotations"][VERSION] { Some(version) } else { None }
}

/// Returns whether a StatefulSet leaves its pod running when its template changes.
pub(crate) fn is_on_delete(set: &Value) -> bool {
    set["spec"]["updateStrategy"]["type"] == ON_DELETE
}

/// Makes a StatefulSet replace its pod, although its counterpart among `present` comes from a base.
fn take_over(set: &mut Value, present: &[Value]) {
    if find(present, set).is_some_and(is_on_delete) {
        set["spec"]["updateStrategy"] = json!({ "type": "RollingUpdate" });
    }
}

/// Returns whether a pod or StatefulSet only keeps its volume mounted, during a migration.
pub(crate) fn is_paused(object: &Value) -> bool {
    object["metadata"]["labels"]["suki-opt/plan"] == PAUSED
}

/// Returns whether `kubectl rollout undo` has returned a StatefulSet to the paused template of an earlier migration.
pub(crate) fn is_paused_by_undo(set: &Value) -> bool {
    is_paused(&set["spec"]["template"]) && !is_paused(set)
}

/// Returns whether an object is being deleted.
pub(crate) fn is_terminating(object: &Value) -> bool {
    !object["metadata"]["deletionTimestamp"].is_null()
}

/// Returns whether the cluster reports a pod as ready.
pub fn is_ready(pod: &Value) -> bool {
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}

/// Returns whether the container of a pod runs, so that commands can be executed in it.
pub(crate) fn is_started(pod: &Value) -> bool {
    is_ready(pod) || main_status(pod)["state"]["running"].is_object()
}

/// Returns whether a pod is ready, or is paused and can transfer its state. A paused pod never passes its readiness probe.
pub fn is_usable(pod: &Value) -> bool {
    if is_paused(pod) { is_started(pod) } else { is_ready(pod) }
}

/// Returns whether the process of a pod has loaded its state. Unlike readiness, this does not depend on other members.
pub fn is_live(pod: &Value) -> bool {
    is_ready(pod) || main_status(pod)["started"] == true
}

/// Returns the last termination of the container of a pod that is not [live](is_live).
pub(crate) fn last_exit(pod: &Value) -> Option<&Value> {
    let container = main_status(pod);
    container["state"].get("terminated").or(container["lastState"].get("terminated")).filter(|_| !is_live(pod))
}

/// Returns whether a pod has found that its volume lacks the state of its member.
pub fn is_lost(pod: &Value) -> bool {
    last_exit(pod).is_some_and(|exit| exit["exitCode"] == LOST_EXIT_CODE)
}

/// Returns the ID of the member that a StatefulSet was made for, if it belongs to a `#[rejoin]` cluster. It is empty without a disk.
pub fn storage(set: &Value) -> Option<&str> {
    set["metadata"]["annotations"][STORAGE_ANNOTATION].as_str()
}

/// Returns a value that changes when the specification of an object does. Objects without a generation count every change.
pub fn revision(object: &Value) -> [&Value; 2] {
    let metadata = &object["metadata"];
    [&metadata["uid"], &metadata[if metadata["generation"].is_null() { "resourceVersion" } else { "generation" }]]
}

/// Returns whether an object lacks the annotation from which `kubectl apply` learns the fields to remove. Flux deletes it.
pub(crate) fn lacks_applied_form(object: &Value) -> bool {
    object["metadata"]["annotations"][LAST_APPLIED].is_null()
}

/// Returns an object as it was last applied. If it [lacks that form](lacks_applied_form), the result includes the cluster's defaults.
pub(crate) fn as_applied(object: &Value) -> Value {
    let metadata = &object["metadata"];
    let given = metadata["annotations"][LAST_APPLIED].as_str().and_then(|text| serde_json::from_str(text).ok());
    given.unwrap_or_else(|| {
        let mut metadata = copy(metadata, &["name", "labels", "annotations"]);
        // The controller of a Deployment owns this annotation.
        let annotations = metadata.get_mut("annotations").and_then(Value::as_object_mut);
        annotations.map(|all| all.remove("deployment.kubernetes.io/revision"));
        json!({ "apiVersion": object["apiVersion"], "kind": object["kind"], "metadata": metadata, "spec": object["spec"] })
    })
}

/// Returns whether applying `object` would create it, or change the specification of its counterpart among `present`.
pub fn differs(object: &Value, present: &[Value]) -> bool {
    find(present, object).is_none_or(|found| as_applied(found)["spec"] != object["spec"] || is_paused_by_undo(found))
}

/// Returns the `present` StatefulSets with these `names`. One that is [paused by mistake](is_paused_by_undo) has its applied form.
pub(crate) fn named_sets(present: &[Value], names: &[String]) -> Vec<Value> {
    let named = present.iter().filter(|it| is_set(it) && names.iter().any(|name| name == name_of(it)));
    named.map(|set| if is_paused_by_undo(set) { as_applied(set) } else { set.clone() }).collect()
}

/// Returns an object as it was before the upgrade `id`, which is `null` if the upgrade has created it. `None`: it is unchanged.
pub fn previous(object: &Value, id: &str) -> Option<Value> {
    let mut saved: Value = serde_json::from_str(object["metadata"]["annotations"][PREVIOUS].as_str()?).ok()?;
    (saved["upgrade"] == id).then(|| saved["object"].take())
}

/// Returns `object` with the annotation from which [`previous`] restores its counterpart among `present`.
pub(crate) fn with_previous(object: &Value, present: &[Value], id: &str) -> Value {
    let original = |found: &Value| {
        let mut original = as_applied(found);
        // An earlier upgrade may have left its annotation.
        original.pointer_mut("/metadata/annotations").and_then(Value::as_object_mut).map(|all| all.remove(PREVIOUS));
        take_over(&mut original, present);
        original
    };
    let saved = find(present, object).map(|found| previous(found, id).unwrap_or_else(|| original(found)));
    let mut object = object.clone();
    take_over(&mut object, present);
    object["metadata"]["annotations"][PREVIOUS] = json!(json!({ "upgrade": id, "object": saved }).to_string());
    object
}

/// Copies the volume claim templates of the `present` StatefulSets, because Kubernetes forbids changing them.
pub(crate) fn retain_volumes(objects: &mut [Value], present: &[Value]) {
    for object in objects.iter_mut().filter(|object| is_set(object)) {
        if let Some(set) = find(present, object) {
            object["spec"]["volumeClaimTemplates"] = claims(set);
        }
    }
}

/// Returns the volume claim templates of a StatefulSet, without the fields that the cluster has added.
fn claims(set: &Value) -> Value {
    let claim = |claim: &Value| {
        let (mut metadata, mut spec) = (claim["metadata"].clone(), claim["spec"].clone());
        metadata.as_object_mut().map(|all| all.remove("creationTimestamp"));
        // This mode is the default.
        if spec["volumeMode"] == "Filesystem" {
            spec.as_object_mut().map(|all| all.remove("volumeMode"));
        }
        json!({ "metadata": metadata, "spec": spec })
    };
    // The cluster normalizes quantities, so only the applied form compares equal in the next rollout.
    as_applied(set)["spec"]["volumeClaimTemplates"].as_array().into_iter().flatten().map(claim).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_set_that_was_applied_on_the_server_is_restored_with_its_member() {
        let new = json!({ "kind": "StatefulSet", "metadata": { "name": "a" } });
        let mut live = new.clone();
        live["metadata"]["annotations"][STORAGE_ANNOTATION] = json!("7");
        let restored = previous(&with_previous(&new, &[live], "id"), "id").expect("it is saved");
        assert_eq!(storage(&restored), Some("7"));
    }

    #[test]
    fn patched_volume_claims_are_retained_whole() {
        let claim = json!({
            "metadata": { "name": "data", "annotations": { "backup": "daily" } },
            "spec": { "selector": { "matchLabels": { "disk": "fast" } }, "volumeAttributesClassName": "gold" },
        });
        let mut live = claim.clone();
        (live["status"], live["spec"]["volumeMode"]) = (json!({ "phase": "Pending" }), json!("Filesystem"));
        assert_eq!(claims(&json!({ "spec": { "volumeClaimTemplates": [live] } })), json!([claim]));
    }
}
