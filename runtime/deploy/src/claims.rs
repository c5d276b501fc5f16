//! The volume claims that a rollout retains as they are, because Kubernetes forbids changing them through a StatefulSet.

use crate::{Kubectl, name_of};
use suki_codegen::deploy::Deployment;
use suki_codegen::{Instance, Manifest};

/// The volume claim of a process.
#[derive(Debug)]
pub struct Claim {
    /// The name of the PersistentVolumeClaim.
    pub name: String,
    /// The requested size, as a Kubernetes quantity.
    pub size: String,
    /// The storage class, if it names one.
    pub class: Option<String>,
}

/// Returns the claims of those processes in `manifest` that already have one, or a StatefulSet that will create one.
///
/// The result only serves warnings, so it is empty if the cluster cannot be read.
pub fn existing(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest) -> Vec<Claim> {
    let list = |kind: &str| kubectl.list(kind, &deployment.selector()).unwrap_or_default();
    let (claims, sets) = (list("persistentvolumeclaims"), list("statefulsets"));
    let claim = |it: Instance<'_>| {
        let name = deployment.claim_name(manifest, &it)?;
        let set = sets.iter().find(|set| name_of(set) == deployment.set_name(&it.name()));
        let template = set.map(|set| &set["spec"]["volumeClaimTemplates"][0]);
        let spec = &claims.iter().find(|claim| name_of(claim) == name).or(template)?["spec"];
        let size = spec["resources"]["requests"]["storage"].as_str()?.into();
        Some(Claim { name, size, class: spec["storageClassName"].as_str().map(Into::into) })
    };
    deployment.instances(manifest).filter_map(claim).collect()
}
