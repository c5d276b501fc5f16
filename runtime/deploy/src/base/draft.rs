//! Drafts: the inert forms in which a base contains its disruption budgets, Certificates and PodMonitor.
//!
//! These objects depend on the version, so they must not take effect before its admission. Overlays must still be able to patch
//! them, so the base cannot omit them. A draft has another name, and selects no pod or fills a secret that no pod mounts. The Job
//! reads the patched drafts from the cluster, and writes the real objects.
//!
//! Kustomize appends the suffix to the names, because it then still matches patches against the original ones.

use crate::name_of;
use crate::objects::{self, LAST_APPLIED};
use serde_json::{Value, json};

/// The suffix of the name, the secret and the scope of a draft. Generated names have no dot, so it causes no conflict.
pub(super) const SUFFIX: &str = ".draft";
/// The label that a draft selects, and that no pod has. In a budget, its value is the real `minAvailable`.
const LABEL: &str = "suki-opt/draft";

/// Returns whether a base contains only a draft of an object.
pub(crate) fn is_deferred(object: &Value) -> bool {
    ["PodDisruptionBudget", "Certificate", "PodMonitor"].iter().any(|kind| object["kind"] == *kind)
}

/// Returns whether an object in the cluster is a draft.
pub(crate) fn is_draft(object: &Value) -> bool {
    name_of(object).ends_with(SUFFIX)
}

fn uris(spec: &mut Value) -> impl Iterator<Item = &mut Value> {
    spec.get_mut("uris").and_then(Value::as_array_mut).into_iter().flatten()
}

/// Turns an object into its draft, except for the name. `scope` is that of the generated Certificates.
pub(super) fn deactivate(object: &mut Value, scope: &str) {
    let spec = &mut object["spec"];
    match spec["secretName"].as_str() {
        Some(secret) => spec["secretName"] = json!(format!("{secret}{SUFFIX}")),
        None => spec["selector"]["matchLabels"][LABEL] = json!("true"),
    }
    // A budget that cannot be met may block the upgrade of a managed cluster, so a draft requires no pods. The value is null
    // because an overlay may set 0 or remove the field, and because Kustomize quotes a number that replaces a quoted string.
    if let Some(pods) = spec["minAvailable"].as_u64() {
        (spec["minAvailable"], spec["selector"]["matchLabels"][LABEL]) = (Value::Null, json!(pods.to_string()));
    }
    uris(spec).filter(|uri| **uri == scope).for_each(|uri| *uri = json!(format!("{scope}{SUFFIX}")));
}

/// Returns the real object of a `draft` in the cluster, with this certificate `scope`.
///
/// Returns `None` if an overlay has replaced the selector or the secret, because both objects would then compete for it.
pub(crate) fn activate(draft: &Value, scope: &str) -> Option<Value> {
    let mut object = objects::copy(draft, &["apiVersion", "kind", "spec"]);
    let spec = &mut object["spec"];
    let pods = spec["selector"]["matchLabels"][LABEL].as_str().and_then(|pods| pods.parse::<u64>().ok());
    if let Some(pods) = pods.filter(|_| spec["minAvailable"].is_null() && spec["maxUnavailable"].is_null()) {
        spec["minAvailable"] = json!(pods);
    }
    match spec["secretName"].as_str() {
        Some(secret) => spec["secretName"] = json!(secret.strip_suffix(SUFFIX)?),
        None => drop(spec.pointer_mut("/selector/matchLabels")?.as_object_mut()?.remove(LABEL)?),
    }
    uris(spec).filter(|uri| uri.as_str().is_some_and(|it| it.ends_with(SUFFIX))).for_each(|uri| *uri = json!(scope));

    let mut metadata = objects::copy(&draft["metadata"], &["labels", "annotations"]);
    metadata["name"] = json!(name_of(draft).strip_suffix(SUFFIX)?);
    // The copied labels may tell Argo CD that the object is its own, although no commit contains it.
    metadata["annotations"]["argocd.argoproj.io/compare-options"] = json!("IgnoreExtraneous");
    metadata["annotations"].as_object_mut()?.remove(LAST_APPLIED);
    object["metadata"] = metadata;
    super::protect(&mut object);
    Some(object)
}
