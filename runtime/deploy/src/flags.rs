//! Reads the flags of `deploy` with which a deployment was made.

use crate::objects::{container, is_paused};
use crate::record::{FLAGS, PROGRAM};
use crate::{Kubectl, Result};
use serde_json::Value;
use suki_codegen::deploy::{Deployment, Environment};

/// Returns the flags that the last rollout of the deployment `name` has [stored](crate::Rollout::set_flags), if any.
///
/// Releases up to 0.1.4 stored none, so the flags for their gateways and variables are inferred from the objects. An annotation that
/// is not a list of words is returned as one word, so that the caller rejects it like any invalid flag.
pub fn stored_flags(kubectl: &Kubectl, name: &str) -> Result<Vec<String>> {
    let configmap = kubectl.json(&["get", "configmap", name])?.unwrap_or_default();
    let annotations = &configmap["metadata"]["annotations"];
    Ok(match annotations[FLAGS].as_str() {
        Some(text) => serde_json::from_str(text).unwrap_or_else(|_| vec![text.into()]),
        None if annotations[PROGRAM].is_null() => Vec::new(),
        None => infer(&kubectl.list("statefulsets,deployments", &Deployment::new(name, "").selector())?),
    })
}

fn infer(workloads: &[Value]) -> Vec<String> {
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
