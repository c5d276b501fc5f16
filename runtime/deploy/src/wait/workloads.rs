//! Relates the StatefulSets of a deployment to their pods.

use crate::objects::{is_live, is_on_delete, is_paused_by_undo, is_set, is_terminating, is_usable};
use crate::{Kubectl, Result, name_of};
use serde_json::Value;

/// The StatefulSets and pods of a deployment at one moment.
#[derive(Default)]
pub struct Workloads {
    pub sets: Vec<Value>,
    pub pods: Vec<Value>,
}

impl Workloads {
    /// Reads the objects that match a label selector.
    pub fn read(kubectl: &Kubectl, selector: &str) -> Result<Self> {
        let (sets, pods) = kubectl.list("statefulsets,pods", selector)?.into_iter().partition(is_set);
        Ok(Workloads { sets, pods })
    }

    /// Returns the StatefulSet with this name.
    pub fn set(&self, name: &str) -> Option<&Value> {
        self.sets.iter().find(|set| name_of(set) == name)
    }

    /// Returns the pod of a StatefulSet, whatever its template.
    pub fn pod(&self, set: &str) -> Option<&Value> {
        self.pods.iter().find(|pod| name_of(pod).strip_suffix("-0") == Some(set))
    }

    /// Returns the pod of a StatefulSet, if it has the current template and is not terminating.
    pub(crate) fn current_pod(&self, set: &str) -> Option<&Value> {
        let set = self.set(set)?;
        self.pod(name_of(set)).filter(|pod| is_current(set, pod) && !is_terminating(pod))
    }

    /// Returns whether a StatefulSet has a pod with its current template that is ready, or that a rollout has paused.
    pub fn is_ready(&self, set: &str) -> bool {
        self.current_pod(set).is_some_and(is_usable) && !self.set(set).is_some_and(is_paused_by_undo)
    }

    /// Returns whether a StatefulSet has a pod with its current template whose process has loaded its state.
    pub fn is_live(&self, set: &str) -> bool {
        self.current_pod(set).is_some_and(is_live)
    }

    /// Returns whether a StatefulSet has a pod with an earlier template, which is not terminating yet.
    pub fn is_outdated(&self, set: &str) -> bool {
        self.set(set).zip(self.pod(set)).is_some_and(|(set, pod)| !has_template(set, pod) && !is_terminating(pod))
    }

    /// Lists the StatefulSets that an unfinished rollout has reached: their pods have the current template, and an outdated pod is older.
    pub fn replaced(&self) -> Vec<String> {
        let created = |set: &str| self.pod(set)?["metadata"]["creationTimestamp"].as_str();
        let (outdated, others): (Vec<_>, Vec<_>) = self.sets.iter().map(name_of).partition(|set| self.is_outdated(set));
        let Some(oldest) = outdated.into_iter().filter_map(created).min() else { return Vec::new() };
        others.into_iter().filter(|set| created(set) > Some(oldest)).map(Into::into).collect()
    }

    /// Returns the `sets` with the containers that their pods run. Those of a base may have a newer template.
    pub(crate) fn as_running(&self, mut sets: Vec<Value>) -> Vec<Value> {
        for set in sets.iter_mut().filter(|set| is_on_delete(set)) {
            // A pod that waits in its init container has never run.
            if let Some(pod) = self.pod(name_of(set)).filter(|pod| pod["status"]["phase"] != "Pending") {
                set["spec"]["template"]["spec"]["containers"] = pod["spec"]["containers"].clone();
            }
        }
        sets
    }
}

/// Returns whether the status of a StatefulSet reflects its template.
pub(super) fn is_observed(set: &Value) -> bool {
    set["status"]["observedGeneration"].as_u64() >= set["metadata"]["generation"].as_u64()
}

fn has_template(set: &Value, pod: &Value) -> bool {
    is_observed(set) && pod["metadata"]["labels"]["controller-revision-hash"] == set["status"]["updateRevision"]
}

/// Returns whether a StatefulSet is not about to replace its pod.
pub(super) fn is_current(set: &Value, pod: &Value) -> bool {
    (is_on_delete(set) || has_template(set, pod))
        // A deleted StatefulSet of the same name may have had the same template.
        && pod["metadata"]["ownerReferences"][0]["uid"] == set["metadata"]["uid"]
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_current_pods_that_are_newer_than_an_outdated_one_count_as_replaced() {
        let pod = |(name, revision, created)| {
            let labels = json!({ "controller-revision-hash": revision });
            json!({ "metadata": { "name": name, "labels": labels, "creationTimestamp": created } })
        };
        let replaced = |revision: &str| {
            let set = |name| json!({ "metadata": { "name": name }, "status": { "updateRevision": revision } });
            let pods = [("a-0", "second", "10:05"), ("b-0", "first", "10:00"), ("c-0", "first", "10:01")];
            Workloads { sets: ["a", "b", "c"].map(set).into(), pods: pods.map(pod).into() }.replaced()
        };
        assert_eq!(["second", "first", "third"].map(replaced), [vec!["a"], vec![], vec![]]);
    }
}
