//! Disruption budgets, which limit the evictions of a node drain.
//!
//! A member serves only while all of its helpers do. The eviction API counts pods, and refuses any pod that two budgets select, so
//! each cluster has one budget over the pods of all members and helpers. A ready pod can be evicted only if all of them are ready.
//!
//! A pod that is not ready can always be evicted: its member has stopped already. Otherwise, evicting one pod would make the others
//! of its member unready, and they would block the drain of their node for as long as the first has nowhere to go.

use super::kubernetes::{COMPONENT, Deployment};
use super::names::{LABEL_MAX, SET_MAX, host_name};
use super::place::{ROOT_LABEL, root_kind};
use crate::manifest::{Instance, Manifest};
use serde_json::{Value, json};

impl Deployment {
    /// Returns the budgets of all clusters and of the gateways.
    pub fn budgets(&self, manifest: &Manifest) -> Vec<Value> {
        let mut budgets = Vec::new();
        for root in manifest.processes.iter().map(|kind| &kind.name).filter(|name| root_kind(manifest, name) == *name) {
            let is_own = |it: &Instance| root_kind(manifest, &it.kind.name) == root;
            if manifest.instances().filter(is_own).any(|it| it.member > 0) {
                let pods = self.instances(manifest).filter(is_own).count();
                // `maxUnavailable` counts the StatefulSets of existing pods, so it would miss a pod that was not recreated yet.
                let spec = json!({ "minAvailable": pods.saturating_sub(1) });
                // Without the suffix, a budget with `maxUnavailable` may exist already, and server-side apply cannot replace that field.
                let name = host_name(&format!("{}_{root}_members", self.name), SET_MAX);
                budgets.push(self.budget(&name, &json!({ ROOT_LABEL: host_name(root, LABEL_MAX) }), spec));
            }
        }
        if self.gateway.is_some() {
            let name = format!("{}-http", self.name);
            budgets.push(self.budget(&name, &json!({ COMPONENT: "gateway" }), json!({ "maxUnavailable": 1 })));
        }
        budgets
    }

    fn budget(&self, name: &str, labels: &Value, mut spec: Value) -> Value {
        spec["selector"] = json!({ "matchLabels": self.labels(labels) });
        spec["unhealthyPodEvictionPolicy"] = json!("AlwaysAllow");
        let metadata = self.metadata(name, json!({}));
        json!({ "apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": spec })
    }
}
