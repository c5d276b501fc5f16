//! The objects of cert-manager and of the Prometheus operator, whose kinds not every cluster has.

use crate::objects::find;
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
    let present = certificates(kubectl, deployment)?;
    deployment.accepts_unscoped = of_clients(deployment, &present).is_some_and(|it| scopes(it).is_empty());
    Ok(())
}

/// Adds a former scope of the deployment to the Certificates among `objects`, until all have been issued with the current one.
///
/// Peers need one scope in common, and their certificates are not renewed at the same instant. Returns a note if a scope was added.
pub fn retain_scopes(kubectl: &Kubectl, deployment: &Deployment, objects: &mut [Value]) -> Result<Option<String>> {
    Ok(merge_scopes(deployment, objects, &certificates(kubectl, deployment)?, false))
}

/// Implements [`retain_scopes`] for the `present` Certificates. With `always`, a former scope also outlasts the renewal.
pub(crate) fn merge_scopes(
    deployment: &Deployment,
    objects: &mut [Value],
    present: &[Value],
    always: bool,
) -> Option<String> {
    let (mut former, wanted) = (scopes(of_clients(deployment, present)?), scopes(of_clients(deployment, objects)?));
    former.retain(|scope| !wanted.contains(scope));
    let is_renewed = |it: &Value| is_issued(it) && scopes(it).iter().any(|scope| wanted.contains(scope));
    let certificates = objects.iter().filter(|object| object["kind"] == "Certificate");
    if former.is_empty() || (!always && certificates.filter_map(|it| find(present, it)).all(is_renewed)) {
        return None;
    }
    for uris in objects.iter_mut().filter_map(|object| object.pointer_mut("/spec/uris")?.as_array_mut()) {
        uris.extend(former.iter().map(|scope| Value::from(scope.as_str())));
    }
    Some(format!(
        "the certificates still accept their former scope {}; deploy again once all clients have reloaded the secret {}",
        former.join(" and "),
        deployment.client_secret()
    ))
}

/// Returns the deployment's Certificates in the cluster, if it uses cert-manager.
pub(crate) fn certificates(kubectl: &Kubectl, deployment: &Deployment) -> Result<Vec<Value>> {
    match deployment.certificates {
        Certificates::Issuer { .. } => own(kubectl, deployment, CERTIFICATES),
        Certificates::None | Certificates::Secrets => Ok(Vec::new()),
    }
}

/// Returns the deployment's PodMonitors in the cluster, if it uses the Prometheus operator.
pub(crate) fn pod_monitors(kubectl: &Kubectl, deployment: &Deployment) -> Result<Vec<Value>> {
    if deployment.has_pod_monitor { own(kubectl, deployment, POD_MONITORS) } else { Ok(Vec::new()) }
}

/// Returns the Certificate for clients. Every plan has it, whereas those of an earlier plan's processes are never updated.
fn of_clients<'a>(deployment: &Deployment, objects: &'a [Value]) -> Option<&'a Value> {
    objects.iter().find(|object| name_of(object) == deployment.client_secret())
}

fn scopes(certificate: &Value) -> Vec<String> {
    let uris = certificate["spec"]["uris"].as_array().into_iter().flatten().filter_map(Value::as_str);
    uris.filter(|uri| uri.starts_with("suki-scope://")).map(Into::into).collect()
}

/// Returns whether the secret of a Certificate matches its current specification.
fn is_issued(certificate: &Value) -> bool {
    let generation = &certificate["metadata"]["generation"];
    let mut conditions = certificate["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|it| it["type"] == "Ready" && it["status"] == "True" && it["observedGeneration"] == *generation)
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

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    const OLD: &str = "suki-scope://default/kvs";
    const NEW: &str = "suki-scope://production/kvs";

    /// Returns the second generation of a Certificate, of which the generation `issued` is in its secret.
    fn certificate(name: &str, uris: &[&str], issued: u32) -> Value {
        let status = json!({ "conditions": [{ "type": "Ready", "status": "True", "observedGeneration": issued }] });
        json!({ "kind": "Certificate", "metadata": { "name": name, "generation": 2 }, "spec": { "uris": uris }, "status": status })
    }

    #[test]
    fn a_former_scope_remains_until_all_certificates_are_renewed() {
        let check = |client: &[&str], process: &[&str], issued, always, expected: &[&str]| {
            let removed = certificate("kvs-removed-0-0", &[OLD], 2);
            let budget = json!({ "kind": "PodDisruptionBudget", "metadata": { "name": "kvs" } });
            let present = [
                certificate("kvs-client", client, 2),
                certificate("kvs-a-0-0", process, issued),
                removed,
                budget.clone(),
            ];
            let mut objects = [certificate("kvs-client", &[NEW], 0), certificate("kvs-a-0-0", &[NEW], 0), budget];
            merge_scopes(&Deployment::new("kvs", ""), &mut objects, &present, always);
            assert_eq!(objects.each_ref().map(scopes), [expected, expected, &[]], "{present:?}");
        };
        let both = &[NEW, OLD];
        check(&[OLD], &[OLD], 2, false, both);
        check(both, &[OLD], 2, false, both);
        check(both, both, 1, false, both);
        check(both, both, 2, true, both);
        check(both, both, 2, false, &[NEW]);
        check(&[NEW], &[NEW], 1, true, &[NEW]);
    }
}
