//! Certificates that `deploy` makes, and keeps in secrets of the cluster.

use super::kubectl::Kubectl;
use crate::cmd::certificates::authority::Authority;
use crate::problem::Problem;
use serde_json::{Value, json};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;

/// How long a certificate is valid: nothing renews it but the next deployment.
const DAYS: u32 = 3_640;
/// One that is older than this is made anew.
const AGE_MAX: Duration = Duration::from_secs(365 * 86_400);
/// When a certificate was made, in seconds since 1970.
const MADE: &str = "suki-opt/made";

/// Sees to it that all instances and the clients of a program have certificates.
///
/// # Errors
/// The secrets cannot be read or written, or certificates cannot be made.
pub fn provide(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest) -> Result<(), Problem> {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let present = kubectl.list("secrets", &deployment.selector())?;
    let is_new_enough = |secret: &Value| {
        let made = secret["metadata"]["annotations"][MADE].as_str().and_then(|made| made.parse().ok());
        made.is_some_and(|made| now.saturating_sub(Duration::from_secs(made)) < AGE_MAX)
    };
    let has = |name: &str| present.iter().any(|one| one["metadata"]["name"] == name && is_new_enough(one));
    let missing: Vec<_> =
        deployment.certificates_of(manifest).into_iter().filter(|certificate| !has(&certificate.secret)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let wrong = |error: rcgen::Error| Problem::could_not_run(format!("could not make a certificate: {error}"));
    let name = authority_name(deployment);
    let mut secrets = Vec::new();
    let authority = match present.iter().any(|one| one["metadata"]["name"] == name.as_str()) {
        true => {
            let read = |file: &str| {
                let template = format!("go-template={{{{index .data \"{file}\" | base64decode}}}}");
                kubectl.run(&["get", "secret", &name, "-o", &template])
            };
            let unusable = |error: rcgen::Error| {
                Problem::could_not_run(format!("the authority in the secret {name} cannot be used: {error}"))
                    .help("delete this secret, and those with certificates, to begin with another one")
            };
            Authority::read(read("ca.crt")?, &read("ca.key")?).map_err(unusable)?
        }
        false => {
            let authority = Authority::new().map_err(wrong)?;
            let files = json!({ "ca.crt": authority.certificate, "ca.key": authority.key() });
            secrets.push(secret(deployment, &name, "Opaque", &files, now));
            authority
        }
    };
    for one in missing {
        let issued = authority.issue(&[one.identity.uri], &one.hosts, DAYS).map_err(wrong)?;
        let files = json!({ "ca.crt": authority.certificate, "tls.crt": issued.certificate, "tls.key": issued.key });
        secrets.push(secret(deployment, &one.secret, "kubernetes.io/tls", &files, now));
    }
    kubectl.apply_secrets(&secrets)
}

/// Returns the name of the secret that holds the certificate authority.
pub fn authority_name(deployment: &Deployment) -> String {
    format!("{}-ca", deployment.name)
}

fn secret(deployment: &Deployment, name: &str, kind: &str, files: &Value, now: Duration) -> Value {
    let mut metadata = deployment.metadata(name, json!({}));
    metadata["annotations"] = json!({ MADE: now.as_secs().to_string() });
    json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": kind, "stringData": files })
}
