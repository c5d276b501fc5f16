//! The Job that rolls out a base, and its permissions.
//!
//! The Job always ends, because Argo CD applies no further commit while it runs.

use super::{Base, RESOURCES, auxiliary, largest};
use crate::objects::{self, is_set};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use suki_codegen::Manifest;
use suki_codegen::deploy::Certificates;

/// The time after which a finished Job is deleted, so that the next `kubectl apply` runs it again.
const TTL_S: u32 = 15;
/// The exit code of `suki-opt` for a version that no further attempt would admit.
const REFUSED: u8 = 1;
/// The number of further attempts after any other failure.
const RETRIES: u32 = 3;
/// The deadline of the Job, apart from its fault domains. It also ends a Job whose pod never starts.
const DEADLINE_S: usize = 1_200;
/// The time that each fault domain adds to the deadline.
const DOMAIN_S: usize = 600;
/// The smallest limits of the [`RESOURCES`], which leave room for several `kubectl` processes.
const LIMITS_MIN: [&str; 2] = ["500m", "512Mi"];

impl Base {
    /// Returns the metadata of the Job's account and role.
    fn rollout_metadata(&self) -> Value {
        let name = format!("{}-rollout", self.deployment.name);
        self.deployment.metadata(&name, json!({ "app.kubernetes.io/component": "rollout" }))
    }

    /// Returns the Job. It is scheduled, confined and limited like the processes among `objects`.
    pub(super) fn job(&self, objects: &[Value], manifest: &Manifest) -> Value {
        let mut job = self.unpatched_job(objects, manifest);
        self.patches.apply(std::slice::from_mut(&mut job));
        job["metadata"]["name"] = json!(self.job_name());
        // A patch for all pods must not take away the Job's permissions.
        let pod = &mut job["spec"]["template"]["spec"];
        pod["serviceAccountName"] = self.rollout_metadata()["name"].take();
        pod["automountServiceAccountToken"] = json!(true);
        job
    }

    /// Returns the Job as patches see it. Its name lacks the version, which depends on them.
    pub(super) fn unpatched_job(&self, objects: &[Value], manifest: &Manifest) -> Value {
        let sets = || objects.iter().filter(|object| is_set(object));
        let pod = &sets().next().unwrap_or(&Value::Null)["spec"]["template"]["spec"];
        let mut container = auxiliary(objects::main(&pod["containers"]), "main", &["roll-out"]);
        // Kubernetes would expand `$(NAME)`, and reduce `$$` to `$`.
        let settings = json!(self).to_string().replace('$', "$$");
        let variables = [(Self::VARIABLE, settings.as_str()), ("HOME", "/tmp"), ("SUKI_CACHE", "/tmp/cache")];
        container["env"] = variables.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
        container["volumeMounts"] = json!([{ "name": "tmp", "mountPath": "/tmp" }]);
        container["resources"] = json!({ "requests": { "cpu": "50m", "memory": "64Mi" }, "limits": {} });
        for (resource, least) in RESOURCES.into_iter().zip(LIMITS_MIN) {
            // A quota can require only those limits that all processes have.
            let limits = sets().map(|set| objects::container(set)["resources"]["limits"].get(resource));
            if let Some(limits) = limits.collect::<Option<Vec<_>>>() {
                container["resources"]["limits"][resource] = largest(&limits, least);
            }
        }
        container["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
        let mut spec = objects::copy(pod, &objects::SCHEDULING);
        spec["restartPolicy"] = json!("Never");
        spec["containers"] = json!([container]);
        spec["volumes"] = json!([{ "name": "tmp", "emptyDir": {} }]);

        let mut metadata = self.rollout_metadata();
        metadata["annotations"] = json!({
            // Argo CD would report the deleted Job as missing, unless it is a hook.
            "argocd.argoproj.io/hook": "Sync",
            // The template is immutable, so Flux must recreate the Job when an overlay changes it.
            "kustomize.toolkit.fluxcd.io/force": "enabled",
        });
        let rules = json!([
            { "action": "Ignore", "onPodConditions": [{ "type": "DisruptionTarget", "status": "True" }] },
            { "action": "FailJob", "onExitCodes": { "containerName": "main", "operator": "In", "values": [REFUSED] } },
        ]);
        let domains = BTreeSet::from_iter(manifest.instances().map(|it| manifest.root_of(&it))).len();
        let spec = json!({
            "backoffLimit": RETRIES, "podFailurePolicy": { "rules": rules },
            "activeDeadlineSeconds": DEADLINE_S + DOMAIN_S * domains, "ttlSecondsAfterFinished": TTL_S,
            "template": { "metadata": { "labels": metadata["labels"] }, "spec": spec },
        });
        json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": metadata, "spec": spec })
    }

    /// Returns the service account of the Job, its role, and their binding.
    pub(super) fn permissions(&self) -> [Value; 3] {
        let rule = |group: &str, resources: &[&str], verbs: &[&str]| json!({ "apiGroups": [group], "resources": resources, "verbs": verbs });
        let only = |name: String, mut rule: Value| {
            rule["resourceNames"] = json!([name]);
            rule
        };
        let service = &self.deployment.name;
        let mut rules = vec![
            rule("", &["configmaps"], &["get", "create", "patch"]),
            rule("", &["pods"], &["get", "list", "patch", "delete"]),
            rule("", &["pods/exec"], &["get", "create"]),
            rule("", &["pods/log", "events", "services", "persistentvolumeclaims"], &["get", "list"]),
            only(service.clone(), rule("", &["services"], &["patch"])),
            only(format!("{service}-http"), rule("", &["services"], &["delete"])),
            rule("apps", &["statefulsets", "deployments"], &["get", "list", "watch", "delete"]),
            rule("batch", &["jobs"], &["get", "list", "delete"]),
            rule("coordination.k8s.io", &["leases"], &["get", "create", "update", "delete"]),
            rule("policy", &["poddisruptionbudgets"], &["get", "list", "create", "patch", "delete"]),
            rule("networking.k8s.io", &["networkpolicies"], &["get", "list"]),
        ];
        if let Some(secret) = self.deployment.gateway_secret() {
            // A role cannot restrict `create` to a name.
            rules.extend([only(secret, rule("", &["secrets"], &["get"])), rule("", &["secrets"], &["create"])]);
        }
        let write = ["get", "list", "create", "patch"];
        match self.deployment.certificates {
            Certificates::Secrets => rules.push(rule("", &["secrets"], &write)),
            Certificates::Issuer { .. } => rules.push(rule("cert-manager.io", &["certificates"], &write)),
            Certificates::None => {}
        }
        rules.extend(self.deployment.has_pod_monitor.then(|| rule("monitoring.coreos.com", &["podmonitors"], &write)));
        let (metadata, rbac) = (self.rollout_metadata(), "rbac.authorization.k8s.io");
        [
            json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata }),
            json!({ "apiVersion": format!("{rbac}/v1"), "kind": "Role", "metadata": metadata, "rules": rules }),
            json!({
                "apiVersion": format!("{rbac}/v1"), "kind": "RoleBinding", "metadata": metadata,
                "roleRef": { "apiGroup": rbac, "kind": "Role", "name": metadata["name"] },
                "subjects": [{ "kind": "ServiceAccount", "name": metadata["name"] }],
            }),
        ]
    }
}
