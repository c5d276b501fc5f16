//! What a deployment has in the cluster, compared with what it should have.

use super::KINDS;
use super::kubectl::Kubectl;
use crate::problem::Problem;
use crate::ui::Ui;
use serde_json::Value;
use std::collections::BTreeSet;
use suki_codegen::deploy::Deployment;

/// Whether an object is as it was. Where nothing counts changes of what is wanted, all changes count.
pub fn is_same(before: &Value, after: &Value) -> bool {
    let [before_is, after_is] = [before, after].map(|object| {
        let metadata = &object["metadata"];
        let version =
            if metadata["generation"].is_null() { &metadata["resourceVersion"] } else { &metadata["generation"] };
        (&metadata["uid"], version)
    });
    before_is == after_is
}

/// Deletes the objects of the deployment that are not among `objects`, and lists them. Volumes stay.
pub fn prune(kubectl: &Kubectl, deployment: &Deployment, objects: &[Value], ui: &Ui) -> Result<(), Problem> {
    let name = |object: &Value| {
        let kind = object["kind"].as_str().unwrap_or_default().to_lowercase();
        format!("{kind}/{}", object["metadata"]["name"].as_str().unwrap_or_default())
    };
    let wanted: BTreeSet<String> = objects.iter().map(name).collect();
    let present = kubectl.list(KINDS, &deployment.selector())?;
    let gone: Vec<String> = present.iter().map(name).filter(|name| !wanted.contains(name)).collect();
    if !gone.is_empty() {
        let names: Vec<&str> = gone.iter().map(String::as_str).collect();
        kubectl.run(&[&["delete", "--wait=false"], &names[..]].concat())?;
        ui.say(&format!("deleted what this version no longer needs: {}", names.join(", ")));
    }
    Ok(())
}
