//! Checks that a deployment overwrites nothing that belongs to another application, and abandons no data of its own.
//!
//! Kubernetes identifies an object by kind and name alone, so `kubectl apply` overwrites whatever has the same name. An object
//! belongs to a deployment only if it has both labels of [`Deployment::selector`].

use crate::addons::ISSUED_FOR;
use crate::{Error, Kubectl, Result, name_of, pod_name};
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, Deployment};

pub(crate) const CLAIM: &str = "persistentvolumeclaim";
const SECRET: &str = "secret";

/// Refuses to deploy if an object that the deployment would write or mount exists and is not its own.
///
/// # Errors
/// Lists those objects. Also fails if the cluster cannot be read.
pub fn check_names(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest) -> Result<()> {
    let (selector, mut foreign) = (deployment.selector(), Vec::new());
    let has_issuer = matches!(deployment.certificates, Certificates::Issuer { .. });
    for (kind, names) in needed(deployment, manifest) {
        // Other projects also define a kind called `Certificate`.
        let (one, all) = match kind.as_str() {
            "certificate" => (format!("{kind}.cert-manager.io"), format!("{kind}s.cert-manager.io")),
            "networkpolicy" => (kind.clone(), "networkpolicies".into()),
            _ => (kind.clone(), format!("{kind}s")),
        };
        let own = kubectl.list(&all, &selector)?;
        for name in names.iter().filter(|name| !own.iter().any(|object| name_of(object) == *name)) {
            let Some(object) = kubectl.json(&["get", &one, name])? else { continue };
            if !(has_issuer && kind == SECRET && object["metadata"]["annotations"][ISSUED_FOR] == name.as_str()) {
                foreign.push(format!("{kind}/{name}"));
            }
        }
    }
    if foreign.is_empty() {
        return Ok(());
    }
    let (name, namespace) = (deployment.name.clone(), kubectl.namespace.clone());
    Err(Error::ForeignObjects { name, namespace, selector, objects: foreign })
}

/// Returns the names of all objects that the deployment writes or mounts, by kind.
fn needed(deployment: &Deployment, manifest: &Manifest) -> BTreeMap<String, BTreeSet<String>> {
    let mut needed: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    let mut add = |kind: &str, name: String| needed.entry(kind.to_lowercase()).or_default().insert(name);
    for object in deployment.objects(manifest) {
        add(object["kind"].as_str().unwrap_or_default(), name_of(&object).into());
    }
    // A vacant slot may be filled later.
    for instance in manifest.instances() {
        add("statefulset", deployment.set_name(&instance.name()));
    }
    for name in deployment.instances(manifest).filter_map(|instance| deployment.claim_name(manifest, &instance)) {
        add(CLAIM, name);
    }
    if deployment.certificates != Certificates::None {
        for certificate in deployment.certificates_of(manifest) {
            add(SECRET, certificate.secret);
        }
    }
    if deployment.certificates == Certificates::Secrets {
        add(SECRET, crate::secrets::authority_name(deployment));
    }
    if let Some(secret) = deployment.gateway_secret() {
        add(SECRET, secret);
    }
    needed
}

/// Returns the name of the volume claim of an instance without `#[rejoin]`.
pub(crate) fn claim_name(deployment: &Deployment, instance: &str) -> String {
    format!("data-{}", pod_name(deployment, instance))
}
