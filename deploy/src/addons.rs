//! The objects of cert-manager and of the Prometheus operator, whose kinds not every cluster has.

use crate::{Error, Kubectl, Result, name_of};
use serde_json::Value;
use suki_codegen::deploy::{Certificates, Deployment};

const CERTIFICATES: &str = "certificates.cert-manager.io";
const POD_MONITORS: &str = "podmonitors.monitoring.coreos.com";
/// The annotation with which cert-manager marks the secrets that it writes. It gives them none of our labels.
pub(crate) const ISSUED_FOR: &str = "cert-manager.io/certificate-name";

/// Adapts a deployment to the add-ons of the cluster, and to the certificates that it already has.
///
/// # Errors
/// Fails if the issuer does not exist, or cannot issue certificates that verify each other.
pub fn adapt(kubectl: &Kubectl, deployment: &mut Deployment) -> Result<()> {
    let prints = |args: &[&str], line: &str| kubectl.run(args).is_ok_and(|text| text.lines().any(|it| it == line));
    deployment.has_pod_monitor =
        prints(&["api-resources", "--api-group=monitoring.coreos.com", "-o", "name"], POD_MONITORS)
            && prints(&["auth", "can-i", "create", POD_MONITORS], "yes");
    let Certificates::Issuer { kind, name } = &deployment.certificates else { return Ok(()) };
    // The user may lack the permission to read a ClusterIssuer.
    if let Ok(issuer) = kubectl.json(&["get", &format!("{}s.cert-manager.io", kind.to_lowercase()), name]) {
        let cause = match issuer.as_ref().map(|issuer| &issuer["spec"]) {
            None => Some("it does not exist"),
            Some(spec) if !spec["acme"].is_null() => Some("ACME supplies neither URI names nor a ca.crt"),
            Some(spec) if !spec["selfSigned"].is_null() => Some("self-signed certificates have no common authority"),
            Some(_) => None,
        };
        if let Some(cause) = cause {
            return Err(Error::Issuer { issuer: format!("{kind} `{name}`"), cause });
        }
    }
    // Certificates of processes that an earlier plan had are never updated, but every plan has the one for clients.
    let (client, scope) = (deployment.client_secret(), deployment.scope());
    let is_unscoped =
        |it: &Value| !it["spec"]["uris"].as_array().is_some_and(|uris| uris.contains(&scope.as_str().into()));
    deployment.accepts_unscoped =
        own(kubectl, deployment, CERTIFICATES)?.iter().any(|it| name_of(it) == client && is_unscoped(it));
    Ok(())
}

/// Returns the deployment's objects of one kind. It has none if the cluster lacks that kind, or if the user may not use it.
fn own(kubectl: &Kubectl, deployment: &Deployment, kind: &str) -> Result<Vec<Value>> {
    let is_absent = |line: &String| line.contains("doesn't have a resource type") || line.contains("(Forbidden)");
    match kubectl.list(kind, &deployment.selector()) {
        Err(error) if error.details().iter().any(is_absent) => Ok(Vec::new()),
        found => found,
    }
}

/// Deletes the PodMonitor. With `delete_data`, also deletes the Certificates, and labels their secrets as the deployment's own.
///
/// The caller deletes those secrets afterwards, because cert-manager recreates a secret as long as its Certificate exists.
pub(crate) fn remove(kubectl: &Kubectl, deployment: &Deployment, delete_data: bool) -> Result<()> {
    let selector = deployment.selector();
    let delete = |kind| kubectl.delete_selected(kind, &selector);
    if !own(kubectl, deployment, POD_MONITORS)?.is_empty() {
        delete(POD_MONITORS)?;
    }
    let certificates = if delete_data { own(kubectl, deployment, CERTIFICATES)? } else { Vec::new() };
    for name in certificates.iter().map(name_of) {
        let secret = kubectl.json(&["get", "secret", name])?;
        if secret.is_some_and(|secret| secret["metadata"]["annotations"][ISSUED_FOR] == name) {
            let args = ["label", "--overwrite", "secret", name].into_iter().chain(selector.split(','));
            kubectl.run(&args.collect::<Vec<_>>())?;
        }
    }
    if !certificates.is_empty() {
        delete(CERTIFICATES)?;
    }
    Ok(())
}
