//! Checks that a deployment overwrites nothing that belongs to another application, and abandons no data of its own.
//!
//! Kubernetes identifies an object by kind and name alone, so `kubectl apply` overwrites whatever has the same name. An object
//! belongs to a deployment only if it has both labels of [`Deployment::selector`].

use crate::addons::ISSUED_FOR;
use crate::{Error, Kubectl, LABEL_MAX, Result, name_of, pod_name};
use std::collections::{BTreeMap, BTreeSet};
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, Deployment};

const CLAIM: &str = "persistentvolumeclaim";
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

/// Refuses to start on empty volumes while the logs are in claims with the earlier names, such as `keeper-0-0`.
///
/// `name` is the name of the deployment as the user gave it.
///
/// # Errors
/// Lists each such claim that has no successor. Also fails if the cluster cannot be read.
pub(crate) fn check_earlier_claims(kubectl: &Kubectl, deployment: &Deployment, name: &str) -> Result<()> {
    let letter = |letter: char| if letter.is_ascii_alphanumeric() { letter.to_ascii_lowercase() } else { '-' };
    let app: String = name.chars().map(letter).collect();
    let app = app.trim_matches('-');
    if app.len() > LABEL_MAX {
        return Ok(());
    }
    let claims = format!("{CLAIM}s");
    let mut earlier = kubectl.list(&claims, &format!("app={app}"))?;
    earlier.retain(|claim| {
        let labels = &claim["metadata"]["labels"];
        labels["instance"] == name_of(claim) && labels["location"].is_string()
    });
    if earlier.is_empty() {
        return Ok(());
    }
    let own = kubectl.list(&claims, &deployment.selector())?;
    let missing = earlier.iter().map(name_of).filter_map(|old| {
        let new = claim_name(deployment, &old.replace('-', "_"));
        (!own.iter().any(|claim| name_of(claim) == new)).then(|| format!("`{old}` is now called `{new}`"))
    });
    let missing: Vec<String> = missing.collect();
    if missing.is_empty() {
        Ok(())
    } else {
        Err(Error::EarlierClaims { name: deployment.name.clone(), claims: missing })
    }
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
fn claim_name(deployment: &Deployment, instance: &str) -> String {
    format!("data-{}", pod_name(deployment, instance))
}
