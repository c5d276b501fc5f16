//! Creates the secrets of a deployment: its certificates, and the secret of its gateways.

use crate::certificates::{Authority, days_left};
use crate::{Error, Kubectl, Result, name_of, unix_time};
use serde_json::{Value, json};
use std::io::Read;
use std::time::Duration;
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_runtime_base::exposure::{METRICS_SECRET, PROXY_SECRET};
use suki_supervisor::{Context, IoContext, Progress};

/// The validity of a certificate. It is long, because only the next deployment renews it.
const DAYS: u32 = 3_640;
/// The age at which a deployment renews a certificate.
const AGE_MAX: Duration = Duration::from_secs(365 * 86_400);
/// The remaining validity of the authority below which issuing a certificate warns. That happens at least once a year.
const WARNING_DAYS: u32 = 730;
/// The annotation with the time of issue, in seconds since 1970.
const MADE: &str = "suki-opt/made";
/// The source of random secrets.
const RANDOM: &str = "/dev/urandom";

/// Issues the missing and the old certificates of all processes and clients, and creates the authority if there is none.
pub fn provide(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest, context: &Context) -> Result<()> {
    let now = unix_time();
    let present = kubectl.list("secrets", &deployment.selector())?;
    let is_new_enough = |secret: &Value| {
        let made = secret["metadata"]["annotations"][MADE].as_str().and_then(|made| made.parse().ok());
        made.is_some_and(|made| now.saturating_sub(Duration::from_secs(made)) < AGE_MAX)
    };
    let has = |name: &str| present.iter().any(|one| name_of(one) == name && is_new_enough(one));
    let missing: Vec<_> =
        deployment.certificates_of(manifest).into_iter().filter(|certificate| !has(&certificate.secret)).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let name = authority_name(deployment);
    let mut secrets = Vec::new();
    let authority = match present.iter().any(|one| name_of(one) == name) {
        true => {
            let read = |file: &str| kubectl.secret_file(&name, file);
            let unusable =
                |error: rcgen::Error| Error::Authority { location: format!("secret {name}"), cause: error.to_string() };
            Authority::read(read("ca.crt")?, &read("ca.key")?).map_err(unusable)?
        }
        false => {
            let authority = Authority::new()?;
            let files = json!({ "ca.crt": authority.certificate, "ca.key": authority.key() });
            secrets.push(secret(deployment, &name, "Opaque", &files, now));
            authority
        }
    };
    let days = days_left(&authority, &format!("secret {name}"))?;
    if days < WARNING_DAYS {
        context.report(Progress::Note(&format!(
            "the authority in secret {name} and all certificates expire in {days} days; the manual describes how to replace it"
        )));
    }
    for one in missing {
        let issued = authority.issue(&[one.identity.uri], &one.hosts, DAYS)?;
        let files = json!({ "ca.crt": authority.certificate, "tls.crt": issued.certificate, "tls.key": issued.key });
        secrets.push(secret(deployment, &one.secret, "kubernetes.io/tls", &files, now));
    }
    kubectl.apply_secrets(&secrets)
}

/// Creates the secret of the gateways, if they need one and it is missing. It is never replaced, because callers have copies.
pub(crate) fn provide_for_gateways(kubectl: &Kubectl, deployment: &Deployment) -> Result<()> {
    let Some(name) = deployment.gateway_secret() else { return Ok(()) };
    if kubectl.json(&["get", "secret", &name])?.is_some() {
        return Ok(());
    }
    let values = json!({ PROXY_SECRET: random_text()?, METRICS_SECRET: random_text()? });
    kubectl.write("create", &secret(deployment, &name, "Opaque", &values, unix_time()))
}

/// Returns 256 random bits as hexadecimal digits.
fn random_text() -> Result<String> {
    let mut bytes = [0; 32];
    std::fs::File::open(RANDOM).and_then(|mut source| source.read_exact(&mut bytes)).context("read", RANDOM)?;
    Ok(crate::image::hex(&bytes))
}

/// Returns the name of the secret that holds the certificate authority.
pub(crate) fn authority_name(deployment: &Deployment) -> String {
    format!("{}-ca", deployment.name)
}

fn secret(deployment: &Deployment, name: &str, kind: &str, files: &Value, now: Duration) -> Value {
    let mut metadata = deployment.metadata(name, json!({}));
    metadata["annotations"] = json!({ MADE: now.as_secs().to_string() });
    json!({ "apiVersion": "v1", "kind": "Secret", "metadata": metadata, "type": kind, "stringData": files })
}
