//! Tries the new image in temporary pods, before any process stops.
//!
//! A trial pod is a process's pod without volumes and with minimal requests. It becomes ready once every executable of the image
//! has started. It belongs to a StatefulSet, so that it passes the same admission and needs no further permission.

use super::Rollout;
use crate::objects::{self, is_set};
use crate::wait::Restarts;
use crate::{Error, Result, base, name_of};
use serde_json::{Value, json};
use suki_codegen::deploy::ADMIN_PORT;

impl Rollout<'_> {
    /// Starts the image on one node for each node selector among the StatefulSets in `objects`.
    pub(super) fn try_image(&self, objects: &[Value]) -> Result<()> {
        let mut pods: Vec<&Value> = Vec::new();
        for pod in objects.iter().filter(|object| is_set(object)).map(|set| &set["spec"]["template"]["spec"]) {
            if !pods.iter().any(|other| other["nodeSelector"] == pod["nodeSelector"]) {
                pods.push(pod);
            }
        }
        match self.run_trials(&pods, true) {
            // A LimitRange, or a limit that the program declares, may not allow these requests.
            Err(Error::PodsRefused(cause))
                if ["minimum", "ratio", "Invalid"].iter().any(|word| cause.contains(word)) =>
            {
                self.run_trials(&pods, false)
            }
            result => result,
        }
    }

    fn run_trials(&self, pods: &[&Value], is_small: bool) -> Result<()> {
        let name = |at: usize| format!("{}-trial-{:x}-{at}", self.deployment.name, crate::unix_time().as_millis());
        let sets: Vec<Value> = pods.iter().enumerate().map(|(at, pod)| self.trial(&name(at), pod, is_small)).collect();
        let names: Vec<String> = sets.iter().map(|set| name_of(set).into()).collect();
        let result = self.kubectl.apply(&sets).and_then(|_| self.watch.wait(&names, Restarts::Forbidden));
        // Whatever remains is deleted as obsolete by the next rollout that succeeds.
        let _ = self.kubectl.delete(&sets.iter().map(objects::id).collect::<Vec<_>>());
        result
    }

    /// Returns the StatefulSet of a trial that resembles `pod`.
    fn trial(&self, name: &str, pod: &Value, is_small: bool) -> Value {
        let mut container = base::auxiliary(objects::main(&pod["containers"]), "main", &["try", crate::image::BIN]);
        container["readinessProbe"] = json!({ "tcpSocket": { "port": ADMIN_PORT }, "periodSeconds": 1 });
        if is_small {
            // The processes may have reserved nearly all of their nodes.
            container["resources"]["requests"] = json!({ "cpu": "10m", "memory": "1Mi" });
        }
        let mut spec = objects::copy(pod, &objects::SCHEDULING);
        spec["containers"] = json!([container]);
        spec["terminationGracePeriodSeconds"] = json!(1);
        let labels = json!({ "app.kubernetes.io/component": "trial", "suki-opt/trial": name });
        let metadata = self.deployment.metadata(name, labels);
        let template = json!({ "metadata": { "labels": metadata["labels"] }, "spec": spec });
        let selector = json!({ "matchLabels": metadata["labels"] });
        let spec = json!({ "replicas": 1, "serviceName": name, "selector": selector, "template": template });
        json!({ "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": metadata, "spec": spec })
    }
}
