//! A Kustomize base, which installs a service and rolls it to new versions with `kubectl apply` alone.
//!
//! Applying the base changes the templates of all StatefulSets at once, so they do not replace their pods. A Job in the base does
//! that, one fault domain at a time: see [`Rollout::follow`](crate::Rollout::follow). It also creates everything that must stay out
//! of version control: the record, the founders, the certificates and the secret of the gateways.
//!
//! A pod may be recreated from a new template at any time. Its init container therefore waits until the Job has *admitted* the
//! version of that template in the record. A version that needs a migration is never admitted.
//!
//! The other objects that depend on the version are [`draft`]s until then. The Services and the NetworkPolicy are the same in all
//! versions, and the number of gateways does not fall before the admission.

pub(crate) mod draft;
mod job;
#[cfg(test)]
mod tests;

use crate::image::{self, Image};
use crate::members::slots;
use crate::objects::{self, ON_DELETE, VERSION, container, is_set};
use crate::record::Record;
use crate::rollout::takes_part;
use crate::{ImageLoader, Kubectl, Patches, Result, quantity};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use std::io;
use std::path::Path;
use suki_codegen::deploy::Deployment;
use suki_codegen::{Files, Manifest};
use suki_supervisor::IoContext;

const KUSTOMIZATION: &str = "kustomization.yaml";
const OBJECTS: &str = "objects.json";
/// The directory of the nested kustomization with the drafts.
const DRAFTS: &str = "drafts";
/// The first line of the kustomization, without which it is not overwritten.
const MARKER: &str = "# Written by `suki-opt deploy --kustomize`. Put your changes in an overlay.\n";
/// The annotation of the Service with the result of the last Job, as text. Unlike the record, the Service exists before any Job runs.
const OUTCOME: &str = "suki-opt/rollout";
/// The number of characters of that text.
const OUTCOME_MAX: usize = 4_000;
const SYNC_OPTIONS: &str = "argocd.argoproj.io/sync-options";
/// The resources whose limits a quota can require of every container.
const RESOURCES: [&str; 2] = ["cpu", "memory"];
/// The smallest limits of these resources for an init container whose process has none.
const GATE_LIMITS_MIN: [&str; 2] = ["200m", "64Mi"];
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
        let is_own =
            std::fs::read_to_string(dir.join(KUSTOMIZATION)).is_ok_and(|text| text.starts_with(MARKER.trim_end()));
        let is_empty = match std::fs::read_dir(dir) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => true,
            entries => entries.context("write a base to", dir)?.next().is_none(),
        };
        let taken = || io::Error::other("it has other files; name a directory for the base alone");
        Ok((is_own || is_empty).then_some(()).ok_or_else(taken).context("write a base to", dir)?)
    }

    /// Evaluates the Kustomize component in `dir` like [`Patches::read`], and for the Job too.
    pub fn patch(&mut self, dir: &Path, manifest: &Manifest, scratch: &Path) -> Result<()> {
        self.patches = Patches::of(dir, &self.patchable(manifest), scratch)?;
        Ok(())
    }

    /// Returns the objects that patches see.
    fn patchable(&self, manifest: &Manifest) -> Vec<Value> {
        let mut objects = Patches::targets(&self.deployment, manifest);
        objects.push(self.unpatched_job(&objects, manifest));
        objects
    }

    /// Records the `failure` or the success of the Job where it outlives the Job, unless another base has replaced this one.
    pub fn record_outcome(&self, kubectl: &Kubectl, failure: Option<&str>) -> Result<()> {
        let (name, version) = (&self.deployment.name, self.version());
        let outcome = failure.map_or("is running".into(), |cause| format!("has failed: {cause}"));
        let text: String = format!("version {version} {outcome}").chars().take(OUTCOME_MAX).collect();
        let service = kubectl.json(&["get", "service", name])?.unwrap_or_default();
        if objects::version(&service) == Some(&version) && service["metadata"]["annotations"][OUTCOME] != text {
            // Flux removes the fields of kubectl's own managers.
            let manager = "--field-manager=suki-opt";
            kubectl.run(&["annotate", "--overwrite", manager, "service", name, &format!("{OUTCOME}={text}")])?;
        }
        Ok(())
    }

    /// Delivers the `image` through the file `archive`, and makes it the image of this version.
    pub fn deliver(&mut self, image: &Image, loader: &ImageLoader, archive: &Path) -> Result<()> {
        self.deployment.image.clone_from(&image.name);
        image.write(archive)?;
        loader.load(archive, &image.name)
    }

    /// Writes the [`files`](Self::files) of the base to `dir`. It overwrites those of an earlier base, even if they have been edited.
    pub fn write(&self, manifest: &Manifest, cluster: Option<&Kubectl>, dir: &Path) -> Result<()> {
        Self::check_directory(dir)?;
        let files = self.files(manifest, cluster, dir)?;
        std::fs::create_dir_all(dir.join(DRAFTS)).context("create", dir)?;
        Ok(files
            .iter()
            .try_for_each(|(name, text)| std::fs::write(dir.join(name), text).context("write", dir.join(name)))?)
    }

    /// Returns the files of the base for `dir`. With a `cluster`, it has the members and volumes that the service has there.
    ///
    /// A lower number of gateways would apply even if this version is refused. Unless the cluster has admitted it, the base therefore
    /// retains the number in the cluster, or without one, that of the earlier base in `dir`.
    pub fn files(&self, manifest: &Manifest, cluster: Option<&Kubectl>, dir: &Path) -> Result<Files> {
        let (mut deployment, mut present) = (self.deployment.clone(), Vec::new());
        let mut retained = gateways(&read_objects(dir).unwrap_or_default());
        if let Some(kubectl) = cluster {
            present = kubectl.list("statefulsets,deployments", &deployment.selector())?;
            retained = gateways(&present);
            if let Some(configmap) = kubectl.json(&["get", "configmap", &deployment.name])? {
                let record = Record::parse(&configmap, &manifest.program, kubectl)?;
                deployment.slots = slots(&record.members, &record.clusters(), takes_part);
                retained = retained.filter(|_| record.admitted("gateway") != Some(&self.version()));
            }
        }
        if let (Some((_, pods)), Some(retained)) = (&mut deployment.gateway, retained) {
            *pods = retained.max(*pods);
        }
        let (drafts, mut objects): (Vec<_>, Vec<_>) =
            self.objects(&deployment, manifest).into_iter().partition(draft::is_deferred);
        objects::retain_volumes(&mut objects, &present);
        let own = self.kustomization("", &objects, &format!("- {DRAFTS}"));
        let nested = self.kustomization(&format!("{DRAFTS}/"), &drafts, &format!("nameSuffix: {}", draft::SUFFIX));
        Ok(own.into_iter().chain(nested).collect())
    }

    /// Returns the file with the `objects`, and a kustomization whose `last_line` follows its list of resources. Both paths get a `prefix`.
    fn kustomization(&self, prefix: &str, objects: &[Value], last_line: &str) -> [(String, String); 2] {
        let namespace = self.deployment.namespace.as_ref();
        let namespace = namespace.map(|name| format!("namespace: {}\n", json!(name))).unwrap_or_default();
        let header = "apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization";
        let files = [
            (KUSTOMIZATION, format!("{MARKER}{header}\n{namespace}resources:\n- {OBJECTS}\n{last_line}\n")),
            (OBJECTS, format!("{:#}\n", json!({ "apiVersion": "v1", "kind": "List", "items": objects }))),
        ];
        files.map(|(name, text)| (format!("{prefix}{name}"), text))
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
        image::configure(&mut objects, &self.pull_secrets);
        self.patches.apply(&mut objects);
        let (version, job) = (self.version(), self.job(&objects, manifest));
        objects.iter_mut().filter(|object| !container(object).is_null()).for_each(|it| gate(it, &version));
        for object in &mut objects {
            // Every version has the Service of the processes, so its annotation shows which base was applied last.
            object["metadata"]["annotations"][VERSION] = json!(version);
            match draft::is_deferred(object) {
                true => draft::deactivate(object, &deployment.scope()),
                false => protect(object),
            }
        }
        objects.extend(self.permissions());
        objects.push(job);
        objects
    }
}

/// Returns the objects of the base in `dir`, except its drafts.
fn read_objects(dir: &Path) -> Option<Vec<Value>> {
    let list: Value = serde_json::from_slice(&std::fs::read(dir.join(OBJECTS)).ok()?).ok()?;
    list["items"].as_array().cloned()
}

/// Returns the number of gateways that the `objects` of a deployment specify.
fn gateways(objects: &[Value]) -> Option<u32> {
    objects.iter().find(|object| object["kind"] == "Deployment")?["spec"]["replicas"].as_u64()?.try_into().ok()
}

/// Protects an object from pruning, because a version that lacks it may be refused.
fn protect(object: &mut Value) {
    let annotations = &mut object["metadata"]["annotations"];
    let others = annotations[SYNC_OPTIONS].as_str().map(|options| format!("{options},")).unwrap_or_default();
    annotations[SYNC_OPTIONS] = json!(format!("{others}Prune=false"));
    annotations["kustomize.toolkit.fluxcd.io/prune"] = json!("disabled");
}

/// Returns the largest of some `quantities` and `least`.
fn largest(quantities: &[&Value], least: &str) -> Value {
    let is_larger = |one: &Value, other: &Value| quantity::amount(one) > quantity::amount(other);
    quantities.iter().fold(json!(least), |most, &next| if is_larger(next, &most) { next.clone() } else { most })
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
    // An overlay that satisfies a quota gives limits only to `main`.
    for (resource, least) in RESOURCES.into_iter().zip(GATE_LIMITS_MIN) {
        if main["resources"]["limits"][resource].is_null() {
            gate["resources"]["limits"][resource] = largest(&[&main["resources"]["requests"][resource]], least);
        }
    }
    let mounts = main["volumeMounts"].as_array().into_iter().flatten();
    gate["volumeMounts"] = mounts.filter(|mount| mount["name"] == "addresses").cloned().collect();
    let all = &mut object["spec"]["template"]["spec"]["initContainers"];
    *all = all.as_array().into_iter().flatten().cloned().chain([gate]).collect();
    if is_set(object) {
        object["spec"]["updateStrategy"] = json!({ "type": ON_DELETE });
    } else {
        object["spec"]["strategy"] = json!({ "type": "RollingUpdate", "rollingUpdate": { "maxUnavailable": 0 } });
    }
}
