//! Reads the flags of `deploy` with which a deployment was made.

use crate::record::{FLAGS, PROGRAM};
use crate::{Kubectl, Result};
use suki_codegen::deploy::Deployment;

/// Returns the flags that the last rollout of the deployment `name` has [stored](crate::Rollout::set_flags), if any.
///
/// If it has stored none, the flags for its gateways and variables are inferred from the objects. An annotation that
/// is not a list of words is returned as one word, so that the caller rejects it like any invalid flag.
pub fn stored_flags(kubectl: &Kubectl, name: &str) -> Result<Vec<String>> {
    let configmap = kubectl.json(&["get", "configmap", name])?.unwrap_or_default();
    let annotations = &configmap["metadata"]["annotations"];
    Ok(match annotations[FLAGS].as_str() {
        Some(text) => serde_json::from_str(text).unwrap_or_else(|_| vec![text.into()]),
        None if annotations[PROGRAM].is_null() => Vec::new(),
        None => crate::old_data::infer_flags(
            &kubectl.list("statefulsets,deployments", &Deployment::new(name, "").selector())?,
        ),
    })
}
