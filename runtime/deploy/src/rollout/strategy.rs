//! Decides whether an upgrade can replace one fault domain at a time, and otherwise names the difference that stops the service.

use super::{Rollout, Target, takes_part};
use crate::members::slots;
use crate::objects::{self, container, find, is_paused, named_sets};
use crate::record::{Record, Upgrade};
use crate::wait::Workloads;
use crate::{Kubectl, Result};
use serde_json::{Value, json};
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_supervisor::StreamChanges;

/// The file with the addresses of all processes.
const MEMBERSHIP: &str = "membership.toml";

/// The way in which a rollout replaces the processes of a running service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Strategy {
    /// One fault domain at a time. The built executables or the state may still rule that out.
    Roll,
    /// All processes stop for a migration, for this reason.
    Stop(String),
}

impl Strategy {
    /// Predicts the strategy before the executables are built. Returns `None` unless the service is running.
    ///
    /// `runtime` and `changes` are those of [`RolloutOptions`](super::RolloutOptions). Changes nothing in the cluster.
    pub fn predict(
        kubectl: &Kubectl,
        deployment: &Deployment,
        new: &Manifest,
        runtime: Option<&str>,
        changes: &StreamChanges,
    ) -> Result<Option<Self>> {
        let Some(configmap) = kubectl.json(&["get", "configmap", &deployment.name])? else { return Ok(None) };
        let old = Record::parse(&configmap, &new.program, kubectl)?;
        let deployment = Deployment { slots: slots(&old.members, &old.clusters(), takes_part), ..deployment.clone() };
        let names: Vec<String> = deployment.processes(&old.manifest).iter().map(|it| deployment.set_name(it)).collect();
        let all = Workloads::read(kubectl, &deployment.selector())?;
        let sets = all.as_running(named_sets(&all.sets, &names));
        if sets.is_empty() || sets.iter().any(is_paused) || old.upgrade.as_ref().is_some_and(Upgrade::is_migration) {
            return Ok(None);
        }
        let objects = deployment.objects(new);
        let difference = Difference {
            old: &old,
            sets: &sets,
            new,
            deployment: &deployment,
            objects: &objects,
            runtime,
            changes,
            has_new_code: old.manifest.hash != new.hash || old.runtime() != runtime || !changes.is_empty(),
            has_new_files: old.files().get(MEMBERSHIP) != objects[0]["data"].get(MEMBERSHIP),
        };
        Ok(Some(difference.reason_to_stop().map_or(Strategy::Roll, Strategy::Stop)))
    }
}

impl Rollout<'_> {
    /// Returns whether one of the running `sets` has another image. Even with the same plan, the new one may be unable to read the state.
    pub(super) fn has_new_code(&self, sets: &[Value]) -> bool {
        sets.iter().any(|set| container(set)["image"] != *self.deployment.image)
    }

    /// Compares the `old` version, whose StatefulSets are `sets`, with the `target`.
    pub(super) fn difference<'d>(
        &'d self,
        old: &'d Record,
        target: &'d Target,
        sets: &'d [Value],
        has_new_code: bool,
    ) -> Difference<'d> {
        Difference {
            old,
            sets,
            new: self.new,
            deployment: &self.deployment,
            objects: &target.objects,
            runtime: self.options.runtime,
            changes: self.options.changes,
            has_new_code,
            has_new_files: old.files() != target.record.files(),
        }
    }
}

/// The running version and the new one.
pub(super) struct Difference<'a> {
    pub old: &'a Record,
    /// The StatefulSets of the running version.
    pub sets: &'a [Value],
    pub new: &'a Manifest,
    pub deployment: &'a Deployment,
    /// The objects of the new version.
    pub objects: &'a [Value],
    pub runtime: Option<&'a str>,
    pub changes: &'a StreamChanges,
    pub has_new_code: bool,
    /// Whether the files that pods read from the ConfigMap differ.
    pub has_new_files: bool,
}

impl Difference<'_> {
    /// Returns why processes of the two versions cannot run together, unless they can.
    pub(crate) fn reason_to_stop(&self) -> Option<String> {
        let Difference { old, new, has_new_code, .. } = *self;
        let uses_tls = |set: &Value| objects::uses_tls(container(set));
        let pairs = || self.sets.iter().filter_map(|set| Some((set, find(self.objects, set)?)));
        let reason = if !old.manifest.is_similar(new) {
            return Some(describe(&json!(old.manifest), &json!(new)));
        } else if has_new_code && new.forms.is_empty() {
            "the new executables do not describe their messages"
        } else if has_new_code && (old.runtime().is_none() || old.runtime().map(release) != self.runtime.map(release)) {
            "another version of suki-opt has built the running processes"
        } else if has_new_code && old.runtime() != self.runtime {
            "the executable of the service changes, and all replicas must run the same one"
        } else if pairs().any(|(old, new)| uses_tls(old) != uses_tls(new)) {
            "the use of TLS changes"
        } else if self.has_new_files || pairs().any(|(old, new)| container(old)["command"] != container(new)["command"])
        {
            "the processes connect in another way"
        } else if old.shared_volume().is_none() && self.deployment.volume.is_some() {
            "the processes get a shared volume"
        } else if has_new_code && !self.changes.is_empty() {
            "streams are dropped or renamed"
        } else {
            return None;
        };
        Some(reason.into())
    }
}

/// Returns the version of a runtime without its build metadata, which identifies the executable of a Rust service.
fn release(runtime: &str) -> &str {
    runtime.split_once('+').map_or(runtime, |(release, _)| release)
}

/// Describes the first difference between two manifests, given as JSON, that are not [similar](Manifest::is_similar).
fn describe(old: &Value, new: &Value) -> String {
    let lists = [
        ("processes", "process"),
        ("roles", "location"),
        ("channels", "channel"),
        ("ports", "port"),
        ("timers", "timer"),
        ("logs", "log"),
    ];
    let entries = |manifest: &Value, list: &str| manifest[list].as_array().cloned().unwrap_or_default();
    let found = lists.iter().find_map(|(list, noun)| describe_list(noun, &entries(old, list), &entries(new, list)));
    found.unwrap_or_else(|| "a type in the messages changes, or a channel without a name moves".into())
}

fn describe_list(noun: &str, old: &[Value], new: &[Value]) -> Option<String> {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), String::from);
    let only_in = |one: &[Value], other: &[Value]| {
        one.iter().find(|entry| !other.iter().any(|it| it["name"] == entry["name"])).map(|entry| text(&entry["name"]))
    };
    match (only_in(old, new), only_in(new, old)) {
        (Some(removed), Some(added)) => {
            return Some(format!("the {noun} `{removed}` is removed, and `{added}` is added"));
        }
        (Some(removed), None) => return Some(format!("the {noun} `{removed}` is removed")),
        (None, Some(added)) => return Some(format!("the {noun} `{added}` is added")),
        (None, None) if old.len() != new.len() => return Some(format!("a {noun} is added or removed")),
        (None, None) => {}
    }
    old.iter().zip(new).find_map(|(old, new)| {
        let keys = [old, new].into_iter().filter_map(Value::as_object).flat_map(|entry| entry.keys());
        // Similar manifests may differ in these.
        let mut keys = keys.filter(|key| !["place", "inspects", "wishes"].contains(&key.as_str()));
        let (key, name) = (keys.find(|key| old[key] != new[key])?, text(&old["name"]));
        Some(match old["name"] == new["name"] {
            true => {
                format!("the {noun} `{name}` changes its `{key}` from `{}` to `{}`", text(&old[key]), text(&new[key]))
            }
            false => format!("the {noun} `{name}` changes its position"),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_difference_is_named() {
        let channel = |name, element, place| json!({ "name": name, "element": element, "place": place });
        let (a, b) = (channel("a", "u32", "x.ir:1"), channel("b", "u32", "x.ir:2"));
        let check = |new: Value, expected: &str| {
            assert_eq!(describe(&json!({ "channels": [a, b] }), &json!({ "channels": new })), expected);
        };
        check(json!([a]), "the channel `b` is removed");
        check(json!([a, b, channel("c", "u32", "")]), "the channel `c` is added");
        check(json!([a, channel("b_demux", "u32", "")]), "the channel `b` is removed, and `b_demux` is added");
        check(json!([a, channel("b", "u64", "")]), "the channel `b` changes its `element` from `u32` to `u64`");
        check(json!([b, a]), "the channel `a` changes its position");
        check(
            json!([a, channel("b", "u32", "x.ir:3")]),
            "a type in the messages changes, or a channel without a name moves",
        );
    }
}
