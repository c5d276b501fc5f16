//! The operator's changes to the generated objects, such as tolerations and limits.
//!
//! They are given as a Kustomize component, so that an overlay can use the same files. Kustomize runs once, and only its effect on
//! each object is retained. That effect also applies to later forms of the object: a paused pod, or the pod of a new member.

use crate::objects::{self, container};
use crate::{Error, Kubectl, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_supervisor::IoContext;
use suki_supervisor::members::Cluster;

/// The fields that rollouts rely on, in an object and in its main container.
const FIXED: [&str; 3] = ["/spec/selector", "/spec/serviceName", "/spec/updateStrategy"];
const FIXED_IN_CONTAINER: [&str; 4] = ["name", "image", "command", "args"];
/// The labels by which commands find objects, pods and volumes. Patches may only add to them.
const LABELS: [&str; 3] =
    ["/metadata/labels", "/spec/template/metadata/labels", "/spec/volumeClaimTemplates/0/metadata/labels"];

/// The effect of a Kustomize component on each object of a deployment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Patches(BTreeMap<String, Change>);

/// The difference between two JSON values.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Change {
    Set(Value),
    Remove,
    /// The changes to the fields of an object.
    Fields(BTreeMap<String, Change>),
    /// The changes to a list whose items have names. New items are appended in this order.
    Named(Vec<(String, Change)>),
    /// The changes to the items of any other list whose length is unchanged.
    Positions(Vec<(usize, Change)>),
}

fn item_name(item: &Value) -> Option<&str> {
    item["name"].as_str()
}

impl Change {
    /// Returns the change from `old` to `new`, unless they are equal.
    fn between(old: Option<&Value>, new: Option<&Value>) -> Option<Self> {
        let has_names = |items: &[Value]| {
            let is_unique = |name| items.iter().filter(|item| item_name(item) == Some(name)).count() == 1;
            items.iter().all(|item| item_name(item).is_some_and(is_unique))
        };
        Some(match (old, new) {
            _ if old == new => return None,
            (Some(Value::Object(old)), Some(Value::Object(new))) => {
                let change = |key: &String| Some((key.clone(), Self::between(old.get(key), new.get(key))?));
                Self::Fields(old.keys().chain(new.keys()).filter_map(change).collect())
            }
            (Some(Value::Array(old)), Some(Value::Array(new))) if has_names(old) && has_names(new) => {
                let at = |items: &[Value], name| items.iter().position(|item| item_name(item) == Some(name));
                let removed = old.iter().filter_map(item_name).filter(|name| at(new, name).is_none());
                let change = |name| {
                    let [before, after] = [old, new].map(|items| at(items, name).map(|at| &items[at]));
                    Some((name.to_string(), Self::between(before, after)?))
                };
                Self::Named(removed.chain(new.iter().filter_map(item_name)).filter_map(change).collect())
            }
            (Some(Value::Array(old)), Some(Value::Array(new))) if old.len() == new.len() => {
                let change = |at: usize| Some((at, Self::between(old.get(at), new.get(at))?));
                Self::Positions((0..old.len()).filter_map(change).collect())
            }
            (_, Some(new)) => Self::Set(new.clone()),
            (_, None) => Self::Remove,
        })
    }

    /// Returns the changed value. A change to a part of a missing value has no effect.
    fn apply(&self, value: Option<Value>) -> Option<Value> {
        Some(match (self, value) {
            (Self::Set(new), _) => new.clone(),
            (Self::Remove, _) => return None,
            (Self::Fields(changes), Some(Value::Object(mut fields))) => {
                for (key, change) in changes {
                    let changed = change.apply(fields.remove(key));
                    fields.extend(changed.map(|value| (key.clone(), value)));
                }
                fields.into()
            }
            (Self::Named(changes), Some(Value::Array(mut items))) => {
                for (name, change) in changes {
                    match items.iter().position(|item| item_name(item) == Some(name)) {
                        Some(at) => drop(items.splice(at..=at, change.apply(Some(items[at].clone())))),
                        None => items.extend(change.apply(None)),
                    }
                }
                items.into()
            }
            (Self::Positions(changes), Some(Value::Array(mut items))) => {
                for (at, change) in changes {
                    if let Some(item) = items.get_mut(*at) {
                        *item = change.apply(Some(item.take())).unwrap_or_default();
                    }
                }
                items.into()
            }
            (_, value) => value?,
        })
    }
}

impl Patches {
    /// Evaluates the component in the directory `dir` for the objects of a deployment, including those of vacant slots.
    ///
    /// It writes two files to the directory `scratch`, and needs no cluster.
    ///
    /// # Errors
    /// Fails if Kustomize does, and if the component adds, removes or renames an object, or changes what a pod runs.
    pub fn read(dir: &Path, deployment: &Deployment, manifest: &Manifest, scratch: &Path) -> Result<Self> {
        Self::of(dir, &Self::targets(deployment, manifest), scratch)
    }

    /// Returns the objects of a deployment that patches see.
    pub(crate) fn targets(deployment: &Deployment, manifest: &Manifest) -> Vec<Value> {
        let mut deployment = deployment.clone();
        for cluster in Cluster::all(manifest, true) {
            let slots = BTreeMap::from_iter((0..cluster.slots).map(|slot| (slot, None)));
            deployment.slots.extend(cluster.names.iter().map(|name| (name.clone(), slots.clone())));
        }
        let mut objects = deployment.objects(manifest);
        crate::image::configure(&mut objects, &[]);
        // The ConfigMap is the record of the deployment, which a base does not have either.
        objects.remove(0);
        objects
    }

    /// Evaluates the component for these `objects`.
    pub(crate) fn of(dir: &Path, objects: &[Value], scratch: &Path) -> Result<Self> {
        let patched = kustomize(dir, objects, scratch)?;
        Ok(Self::between(objects, patched).map_err(io::Error::other).context("use the patches in", dir)?)
    }

    /// Returns the changes from `objects` to their `patched` forms, or the reason why one is not allowed.
    pub(crate) fn between(objects: &[Value], mut patched: Vec<Value>) -> Result<Self, String> {
        if let Some(added) = patched.iter().find(|object| objects::find(objects, object).is_none()) {
            return Err(format!("they add or rename {}; create other objects yourself", objects::id(added)));
        }
        for object in &mut patched {
            object["metadata"].as_object_mut().map(|metadata| metadata.remove("namespace"));
        }
        let mut changes = BTreeMap::new();
        for old in objects {
            let id = objects::id(old);
            let new = objects::find(&patched, old).ok_or_else(|| format!("they remove {id}"))?;
            let in_container = FIXED_IN_CONTAINER.into_iter().find(|key| container(old)[key] != container(new)[key]);
            let fixed = FIXED.into_iter().find(|path| old.pointer(path) != new.pointer(path)).or(in_container);
            let is_scaled = objects::is_set(old) && old["spec"]["replicas"] != new["spec"]["replicas"];
            if let Some(path) = fixed.or(is_scaled.then_some("replicas")) {
                let field = path.rsplit('/').next().unwrap_or_default();
                return Err(format!("they change the `{field}` of {id}, which only suki-opt may set"));
            }
            for path in LABELS {
                let mut labels = old.pointer(path).and_then(Value::as_object).into_iter().flatten();
                if let Some((label, _)) =
                    labels.find(|(key, value)| new.pointer(path).map(|all| &all[key]) != Some(value))
                {
                    return Err(format!("they change the label `{label}` of {id}, which only suki-opt may set"));
                }
            }
            changes.extend(Change::between(Some(old), Some(new)).map(|change| (id, change)));
        }
        Ok(Self(changes))
    }

    /// Adds the changes of `other` to the objects for which this has none.
    pub(crate) fn extend(&mut self, other: Self) {
        for (id, change) in other.0 {
            self.0.entry(id).or_insert(change);
        }
    }

    /// Changes the `objects`.
    pub fn apply(&self, objects: &mut [Value]) {
        for object in objects {
            if let Some(change) = self.0.get(&objects::id(object)) {
                *object = change.apply(Some(object.take())).unwrap_or_default();
            }
        }
    }
}

/// Returns the `objects` as the component in `dir` leaves them.
fn kustomize(dir: &Path, objects: &[Value], scratch: &Path) -> Result<Vec<Value>> {
    let (dir, scratch) = (dir.canonicalize().context("read", dir)?, scratch.canonicalize().context("read", scratch)?);
    // Kustomize refuses an absolute path.
    let relative: PathBuf = scratch.iter().skip(1).map(|_| "..".as_ref()).chain(dir.iter().skip(1)).collect();
    let files = [
        ("objects.json", json!({ "apiVersion": "v1", "kind": "List", "items": objects })),
        ("kustomization.yaml", json!({ "resources": ["objects.json"], "components": [relative.to_string_lossy()] })),
    ];
    for (name, value) in files {
        std::fs::write(scratch.join(name), value.to_string()).context("write", scratch.join(name))?;
    }
    // Unlike `kubectl kustomize`, this prints JSON.
    let args = ["patch", "--local", "-k", &scratch.to_string_lossy(), "--type=merge", "--patch={}", "-o", "json"];
    let failed = |output| Error::Kubectl { command: format!("kustomize {}", dir.display()), output };
    let text = Kubectl { context: None, namespace: String::new() }.run(&args).map_err(|error| match error {
        Error::Kubectl { output, .. } => failed(output),
        error => error,
    })?;
    let all = serde_json::Deserializer::from_str(&text).into_iter().collect::<Result<_, _>>();
    all.map_err(|error| failed(vec![format!("its output is not JSON: {error}")]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn set(containers: Value, claim: &str) -> Value {
        let claims = json!([{ "metadata": { "name": claim }, "spec": {} }]);
        let spec = json!({ "template": { "spec": { "containers": containers } }, "volumeClaimTemplates": claims });
        json!({ "kind": "StatefulSet", "metadata": { "name": "a" }, "spec": spec })
    }

    #[test]
    fn a_patch_applies_to_a_paused_pod_and_to_the_claim_of_a_new_member() {
        let generated = set(json!([{ "name": "main", "command": ["run"], "livenessProbe": { "a": 1 } }]), "data");
        let main = json!({ "name": "main", "command": ["run"], "livenessProbe": { "a": 2 }, "limits": 3 });
        let mut patched = set(json!([{ "name": "proxy" }, main]), "data");
        patched["spec"]["volumeClaimTemplates"][0]["spec"]["class"] = json!("fast");
        let patches = Patches::between(&[generated], vec![patched]).expect("they are allowed");

        let mut later = [set(json!([{ "name": "main", "command": ["wait"] }]), "data-7")];
        patches.apply(&mut later);
        let main = json!({ "name": "main", "command": ["wait"], "limits": 3 });
        let mut expected = set(json!([main, { "name": "proxy" }]), "data-7");
        expected["spec"]["volumeClaimTemplates"][0]["spec"]["class"] = json!("fast");
        assert_eq!(later, [expected]);
    }

    #[test]
    fn patches_may_only_add_labels() {
        let labelled = |labels: Value| json!({ "kind": "Service", "metadata": { "name": "a", "labels": labels } });
        let is_allowed = |labels| Patches::between(&[labelled(json!({ "name": "a" }))], vec![labelled(labels)]).is_ok();
        let patched = [json!({ "name": "a", "team": "b" }), json!({ "name": "b" }), json!({}), Value::Null];
        assert_eq!(patched.map(is_allowed), [true, false, false, false]);
    }

    #[test]
    fn patches_may_not_change_which_processes_run() {
        let generated = [set(json!([{ "name": "main", "image": "a:1" }]), "data")];
        let check = |patched: Vec<Value>, expected: &str| {
            let error = Patches::between(&generated, patched).expect_err("they are refused");
            assert!(error.contains(expected), "{error}");
        };
        let mut scaled = generated[0].clone();
        scaled["spec"]["replicas"] = json!(2);
        check(vec![scaled], "the `replicas` of statefulset/a");
        check(vec![set(json!([{ "name": "main", "image": "a:2" }]), "data")], "the `image` of statefulset/a");
        check(Vec::new(), "remove statefulset/a");
        let account = json!({ "kind": "ServiceAccount", "metadata": { "name": "b" } });
        check(vec![generated[0].clone(), account], "add or rename serviceaccount/b");
    }
}
