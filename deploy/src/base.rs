//! A Kustomize base, which installs a service and rolls it to new versions with `kubectl apply` alone.
//!
//! Applying the base changes the templates of all StatefulSets at once, so they do not replace their pods. A Job in the base does
//! that, one fault domain at a time: see [`Rollout::follow`](crate::Rollout::follow). It also creates everything that must stay out
//! of version control: the record, the founders and the certificates.
//!
//! A pod may be recreated from a new template at any time. Its init container therefore waits until the Job has *admitted* the
//! version of that template in the record. A version that needs a migration is never admitted.

use crate::image::{self, Image};
use crate::members::slots;
use crate::objects::{self, ON_DELETE, VERSION, container, is_set};
use crate::record::Record;
use crate::rollout::takes_part;
use crate::{ImageLoader, Kubectl, Patches, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::io;
use std::path::Path;
use suki_codegen::Manifest;
use suki_codegen::deploy::{ADMIN_PORT, Certificates, Deployment};
use suki_supervisor::IoContext;

const KUSTOMIZATION: &str = "kustomization.yaml";
const OBJECTS: &str = "objects.json";
/// The first line of the kustomization, without which it is not overwritten.
const MARKER: &str = "# Written by `suki-opt deploy --kustomize`. Put your changes in an overlay.\n";
/// The time after which a completed Job is deleted, so that the next `kubectl apply` runs it again.
const JOB_TTL_S: u32 = 15;
/// The number of bytes of the hash that identifies a version.
const VERSION_BYTES: usize = 5;

/// The settings of a version, which its Job gets as JSON. That Job runs the `suki-opt` that has written them.
#[derive(Serialize, Deserialize)]
#[non_exhaustive]
pub struct Base {
    /// The deployment, with its image.
    pub deployment: Deployment,
    /// The secrets with which nodes pull the image.
    pub pull_secrets: Vec<String>,
    /// The version of the runtime in the executables.
    pub runtime: Option<String>,
    /// The flags that the deployment remembers.
    pub flags: Vec<String>,
    /// The changes that the objects of the base already include.
    pub patches: Patches,
}

impl Base {
    /// The variable in which the Job gets the settings.
    pub const VARIABLE: &str = "SUKI_BASE";
    /// The file of the record with a line `COMPONENT=VERSION` for the pods that may start. If it is missing, all may.
    pub const ADMITTED: &str = "admitted-v1";

    /// Returns the version that the `text` of that file admits for a `component`.
    pub(crate) fn admitted<'t>(text: &'t str, component: &str) -> &'t str {
        text.lines().find_map(|line| line.strip_prefix(component)?.strip_prefix('=')).unwrap_or_default()
    }

    /// Describes a version without optional settings.
    pub fn new(deployment: Deployment) -> Self {
        Self { deployment, pull_secrets: Vec::new(), runtime: None, flags: Vec::new(), patches: Patches::default() }
    }

    /// Fails if writing a base to `dir` would overwrite other files.
    pub fn check_directory(dir: &Path) -> Result<()> {
        let is_own = std::fs::read_to_string(dir.join(KUSTOMIZATION)).is_ok_and(|text| text.starts_with(MARKER));
        let is_empty = match std::fs::read_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => true,
            entries => entries.context("write a base to", dir)?.next().is_none(),
        };
        let taken = || io::Error::other("it has other files; name a directory for the base alone");
        Ok((is_own || is_empty).then_some(()).ok_or_else(taken).context("write a base to", dir)?)
    }

    /// Delivers the `image` through the file `archive`, and makes it the image of this version.
    pub fn deliver(&mut self, image: &Image, loader: &ImageLoader, archive: &Path) -> Result<()> {
        self.deployment.image.clone_from(&image.name);
        image.write(archive)?;
        loader.load(archive, &image.name)
    }

    /// Writes the base to `dir`. With a `cluster`, it has the members and volumes that the service has there.
    pub fn write(&self, manifest: &Manifest, cluster: Option<&Kubectl>, dir: &Path) -> Result<()> {
        let (mut deployment, mut present) = (self.deployment.clone(), Vec::new());
        if let Some(kubectl) = cluster {
            present = kubectl.list("statefulsets", &deployment.selector())?;
            if let Some(configmap) = kubectl.json(&["get", "configmap", &deployment.name])? {
                let record = Record::parse(&configmap, &manifest.program, kubectl)?;
                deployment.slots = slots(&record.members, &record.clusters(), takes_part);
            }
        }
        let mut objects = self.objects(&deployment, manifest);
        objects::retain_volumes(&mut objects, &present);
        let namespace = deployment.namespace.map(|name| format!("namespace: {}\n", json!(name))).unwrap_or_default();
        let header = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization";
        let files = [
            (KUSTOMIZATION, format!("{MARKER}{header}\n{namespace}resources:\n- {OBJECTS}\n")),
            (OBJECTS, format!("{:#}\n", json!({ "apiVersion": "v1", "kind": "List", "items": objects }))),
        ];
        Self::check_directory(dir)?;
        std::fs::create_dir_all(dir).context("create", dir)?;
        for (name, text) in files {
            std::fs::write(dir.join(name), text).context("write", dir.join(name))?;
        }
        Ok(())
    }

    /// Returns the ID of this version. It changes with the image and with every setting.
    pub fn version(&self) -> String {
        image::hex(&Sha256::digest(json!(self).to_string())[..VERSION_BYTES])
    }

    /// Returns the name of the Job.
    pub fn job_name(&self) -> String {
        format!("{}-rollout-{}", self.deployment.name, self.version())
    }

    /// Returns all objects, for the members in the slots of `deployment`.
    fn objects(&self, deployment: &Deployment, manifest: &Manifest) -> Vec<Value> {
        let mut objects = deployment.objects(manifest).split_off(1);
        objects.push(network_policy(deployment));
        image::configure(&mut objects, &self.pull_secrets);
        self.patches.apply(&mut objects);
        let pod =
            objects.iter().find(|it| is_set(it)).map_or(Value::Null, |set| set["spec"]["template"]["spec"].clone());
        let version = self.version();
        objects.iter_mut().filter(|object| !container(object).is_null()).for_each(|it| gate(it, &version));
        // Every version has this Service, so it shows which base was applied last.
        objects[0]["metadata"]["annotations"][VERSION] = json!(version);
        objects.extend(self.job_objects(&pod));
        objects
    }

    /// Returns the Job with its permissions. It is scheduled and confined like the `pod` of a process.
    fn job_objects(&self, pod: &Value) -> [Value; 4] {
        let deployment = &self.deployment;
        let (name, labels) =
            (format!("{}-rollout", deployment.name), json!({ "app.kubernetes.io/component": "rollout" }));
        let metadata = deployment.metadata(&name, labels.clone());
        let rule = |group: &str, resources: &[&str], verbs: &[&str]| json!({ "apiGroups": [group], "resources": resources, "verbs": verbs });
        let mut rules = vec![
            rule("", &["configmaps"], &["get", "create", "patch"]),
            rule("", &["pods"], &["get", "list", "patch", "delete"]),
            rule("", &["pods/exec"], &["get", "create"]),
            rule("", &["pods/log", "events", "services", "persistentvolumeclaims"], &["get", "list"]),
            rule("apps", &["statefulsets", "deployments"], &["get", "list", "watch"]),
            rule("batch", &["jobs"], &["get", "list", "delete"]),
            rule("coordination.k8s.io", &["leases"], &["get", "create", "update", "delete"]),
        ];
        if deployment.certificates == Certificates::Secrets {
            rules.push(rule("", &["secrets"], &["get", "list", "create", "patch"]));
        }

        let mut container = auxiliary(objects::main(&pod["containers"]), "main", &["roll-out"]);
        // Kubernetes would expand `$(NAME)`, and reduce `$$` to `$`.
        let settings = json!(self).to_string().replace('$', "$$");
        let variables = [(Self::VARIABLE, settings.as_str()), ("HOME", "/tmp"), ("SUKI_CACHE", "/tmp/cache")];
        container["env"] = variables.iter().map(|(name, value)| json!({ "name": name, "value": value })).collect();
        container["volumeMounts"] = json!([{ "name": "tmp", "mountPath": "/tmp" }]);
        container["resources"] = json!({ "requests": { "cpu": "50m", "memory": "64Mi" } });
        container["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
        let mut spec = objects::copy(pod, &objects::SCHEDULING);
        spec["serviceAccountName"] = json!(name);
        spec["automountServiceAccountToken"] = json!(true);
        spec["restartPolicy"] = json!("OnFailure");
        spec["containers"] = json!([container]);
        spec["volumes"] = json!([{ "name": "tmp", "emptyDir": {} }]);
        let mut job = deployment.metadata(&self.job_name(), labels);
        // Argo CD would report the deleted Job as missing, unless it is a hook.
        job["annotations"] = json!({ "argocd.argoproj.io/hook": "Sync" });
        let template = json!({ "metadata": { "labels": metadata["labels"] }, "spec": spec });
        // It retries until it succeeds or another version replaces it, so its log always has the cause.
        let spec = json!({ "backoffLimit": 1_000_000, "ttlSecondsAfterFinished": JOB_TTL_S, "template": template });
        let rbac = "rbac.authorization.k8s.io";
        [
            json!({ "apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata }),
            json!({ "apiVersion": format!("{rbac}/v1"), "kind": "Role", "metadata": metadata, "rules": rules }),
            json!({
                "apiVersion": format!("{rbac}/v1"), "kind": "RoleBinding", "metadata": metadata,
                "roleRef": { "apiGroup": rbac, "kind": "Role", "name": name },
                "subjects": [{ "kind": "ServiceAccount", "name": name }],
            }),
            json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": job, "spec": spec }),
        ]
    }
}

/// Returns a container called `name` that runs `suki-opt pod ACTION..`, with the image and the confinement of `main`.
pub(crate) fn auxiliary(main: &Value, name: &str, action: &[&str]) -> Value {
    let mut container = objects::copy(main, &["image", "imagePullPolicy", "resources", "securityContext"]);
    container["name"] = json!(name);
    container["command"] = json!([&["suki-opt", "pod"], action].concat());
    container
}

/// Makes the pods of a StatefulSet or Deployment wait until `version` is admitted. No running pod stops before that.
fn gate(object: &mut Value, version: &str) {
    let (main, line) =
        (container(object), format!("{}={version}", objects::component(object).as_str().unwrap_or_default()));
    let mut gate = auxiliary(main, "admit", &["admit", "--upgrade", &line]);
    let mounts = main["volumeMounts"].as_array().into_iter().flatten();
    gate["volumeMounts"] = mounts.filter(|mount| mount["name"] == "addresses").cloned().collect();
    let all = &mut object["spec"]["template"]["spec"]["initContainers"];
    *all = all.as_array().into_iter().flatten().cloned().chain([gate]).collect();
    object["metadata"]["annotations"][VERSION] = json!(version);
    if is_set(object) {
        object["spec"]["updateStrategy"] = json!({ "type": ON_DELETE });
        // A version that lacks this process is refused, so the process must outlive its base.
        object["metadata"]["annotations"]["argocd.argoproj.io/sync-options"] = json!("Prune=false");
        object["metadata"]["annotations"]["kustomize.toolkit.fluxcd.io/prune"] = json!("disabled");
    } else {
        object["spec"]["strategy"] = json!({ "type": "RollingUpdate", "rollingUpdate": { "maxUnavailable": 0 } });
    }
}

/// Returns the policy that admits only suki-opt's pods and labelled clients of the namespace. Metrics stay open to all.
pub(crate) fn network_policy(deployment: &Deployment) -> Value {
    let metadata = deployment.metadata(&deployment.name, json!({}));
    let from = [
        json!({ "app.kubernetes.io/managed-by": "suki-opt" }),
        json!({ format!("suki-opt/client-of-{}", deployment.name): "true" }),
    ];
    let from = from.map(|labels| json!({ "podSelector": { "matchLabels": labels } }));
    let spec = json!({
        "podSelector": { "matchLabels": metadata["labels"] }, "policyTypes": ["Ingress"],
        "ingress": [{ "from": from }, { "ports": [{ "port": ADMIN_PORT }] }],
    });
    json!({ "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_job_computes_the_version_of_its_base() {
        let mut base = Base::new(Deployment::new("store", "store:1"));
        let first = base.version();
        base.deployment.environment.variables.insert("A".into(), "$(B)".into());
        let read: Base = serde_json::from_str(&json!(base).to_string()).expect("it is valid");
        assert!(read.version() == base.version() && base.version() != first);
    }

    #[test]
    fn only_a_base_is_overwritten() {
        let parent = tempfile::tempdir().expect("a directory");
        let dir = parent.path().join("base");
        assert!(Base::check_directory(&dir).is_ok());
        std::fs::create_dir_all(&dir).expect("a directory");
        for (text, is_allowed) in [("resources: []\n", false), (MARKER, true)] {
            std::fs::write(dir.join(KUSTOMIZATION), text).expect("a file");
            assert_eq!(Base::check_directory(&dir).is_ok(), is_allowed, "{text}");
        }
    }
}
