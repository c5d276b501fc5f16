//! The volumes and objects that earlier releases have left in a cluster.

use crate::objects::{container, is_paused};
use crate::ownership::{CLAIM, claim_name};
use crate::{Error, Kubectl, LABEL_MAX, Result, name_of};
use serde_json::Value;
use suki_codegen::deploy::{Deployment, Environment};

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

/// Infers the flags of a deployment of 0.1.4 or earlier from its `workloads`.
pub(crate) fn infer_flags(workloads: &[Value]) -> Vec<String> {
    let main = workloads.iter().min_by_key(|it| is_paused(it)).map_or(&Value::Null, container);
    let entries = |list: &str| main[list].as_array().into_iter().flatten();
    let variables = entries("env").filter_map(|variable| {
        let name = variable["name"].as_str().filter(|name| !Environment::RESERVED.contains(name))?;
        // The cluster omits an empty value.
        let value = variable["value"].as_str().unwrap_or_default().replace("$$", "$");
        variable["valueFrom"].is_null().then(|| format!("--env={name}={value}"))
    });
    let secrets = entries("envFrom").filter_map(|source| source["secretRef"]["name"].as_str());
    let http = workloads.iter().any(|it| it["kind"] == "Deployment").then(|| "--http".into());
    variables.chain(secrets.map(|name| format!("--env-from-secret={name}"))).chain(http).collect()
}
