//! Checks that a cluster has what a deployment needs, before anything is built or applied.
//!
//! Most of these objects are cluster-wide, and many users may not read them. A check therefore fails only if the cluster
//! confirms that something is missing.

use crate::image::{ARCHITECTURE_LABEL, OS_LABEL, architecture};
use crate::objects::{container, is_set};
use crate::record::PROGRAM;
use crate::{Error, Kubectl, Result, name_of};
use serde_json::Value;
use std::collections::BTreeSet;
use suki_codegen::Manifest;
use suki_codegen::deploy::{Certificates, Deployment};

/// The annotations that mark the default storage class.
const DEFAULT_CLASS: [&str; 2] =
    ["storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class"];
/// The driver for the volumes of Amazon EBS. A new EKS cluster has a class that needs it, but not the driver.
const EBS_DRIVER: &str = "ebs.csi.aws.com";

/// Checks the namespace, the secrets, the issuer, the nodes and the storage class that the `objects` of a deployment need.
pub fn check(kubectl: &Kubectl, deployment: &Deployment, objects: &[Value], pull_secrets: &[String]) -> Result<()> {
    if kubectl.lacks("namespace", &kubectl.namespace) {
        return Err(Error::NoNamespace(kubectl.namespace.clone()));
    }
    if let Some(secret) = pull_secrets.iter().find(|secret| kubectl.lacks("secret", secret)) {
        return Err(Error::NoPullSecret(secret.clone()));
    }
    if let Some(secret) = deployment.environment.secrets.iter().find(|secret| kubectl.lacks("secret", secret)) {
        return Err(Error::NoSecret(secret.clone()));
    }
    if let Certificates::Issuer { kind, name } = &deployment.certificates
        && kubectl.lacks(&format!("{}.cert-manager.io", kind.to_lowercase()), name)
    {
        return Err(Error::Issuer { issuer: format!("{kind} `{name}`"), cause: "cert-manager is not installed" });
    }
    let nodes = kubectl.all("nodes").unwrap_or_default();
    let mut selectors = objects.iter().filter_map(|object| object.pointer("/spec/template/spec/nodeSelector"));
    selectors.try_for_each(|selector| check_nodes(&nodes, selector))?;
    check_storage(kubectl, deployment, objects)
}

/// Checks that the shared volume exists, and that all processes can write to it.
pub(crate) fn check_shared_volume(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest) -> Result<()> {
    let Some(name) = &deployment.volume else { return Ok(()) };
    let unusable = |cause| Err(Error::SharedVolume { claim: name.clone(), cause });
    let Some(claim) = kubectl.json(&["get", "persistentvolumeclaim", name])? else {
        return unusable("it does not exist in the namespace");
    };
    if claim["metadata"]["labels"]["app.kubernetes.io/managed-by"] == "suki-opt" {
        return unusable("it belongs to a deployment, and would be deleted with its state");
    }
    let has = |mode: &str| claim["spec"]["accessModes"].as_array().is_some_and(|all| all.contains(&mode.into()));
    let has_one_node = || kubectl.all("nodes").is_some_and(|nodes| nodes.len() == 1);
    if has("ReadWriteMany") || manifest.names().len() == 1 || (has("ReadWriteOnce") && has_one_node()) {
        return Ok(());
    }
    unusable("its access mode does not let all processes write to it")
}

/// Returns the callees that are not running.
///
/// # Errors
/// Fails if the deployment of a callee has another program, or differs in its use of TLS.
pub(crate) fn missing_callees(kubectl: &Kubectl, deployment: &Deployment) -> Result<Vec<String>> {
    let mut missing = Vec::new();
    for (program, name) in &deployment.callees {
        let callee = Deployment::new(name, "");
        let unusable = |cause| Err(Error::Callee { program: program.clone(), name: callee.name.clone(), cause });
        let record = kubectl.json(&["get", "configmap", &callee.name])?;
        if record.is_some_and(|record| record["metadata"]["annotations"][PROGRAM] != **program) {
            return unusable("is another program");
        }
        let sets = kubectl.list("statefulsets", &callee.selector())?;
        let mut commands = sets.iter().filter_map(|set| container(set)["command"].as_array());
        // Paused pods and trials run no process.
        let command = commands.find(|words| words.contains(&"--membership".into()));
        match (command.map(|words| words.contains(&"--tls".into())), deployment.certificates != Certificates::None) {
            (None, _) => missing.push(callee.name),
            (Some(true), false) => return unusable("requires TLS"),
            (Some(false), true) => return unusable("runs without TLS"),
            _ => {}
        }
    }
    Ok(missing)
}

/// Fails if only the platform keeps a pod with this `selector` from the nodes. An autoscaler may add nodes of any other kind.
fn check_nodes(nodes: &[Value], selector: &Value) -> Result<()> {
    let others = || {
        let all = selector.as_object().into_iter().flatten();
        all.filter(|(key, _)| ![OS_LABEL, ARCHITECTURE_LABEL].contains(&key.as_str()))
    };
    let labels = nodes.iter().map(|node| &node["metadata"]["labels"]);
    let eligible = labels.filter(|labels| others().all(|(key, value)| labels[key] == *value));
    let platform =
        |labels: &Value| Some(format!("{}/{}", labels[OS_LABEL].as_str()?, labels[ARCHITECTURE_LABEL].as_str()?));
    let found: BTreeSet<String> = eligible.filter_map(platform).collect();
    match found.is_empty() || found.contains(&format!("linux/{}", architecture())) {
        true => Ok(()),
        false => Err(Error::Architecture { architecture: architecture(), found: found.into_iter().collect() }),
    }
}

/// Fails if a process needs a new volume that the cluster can neither provision nor has in stock.
fn check_storage(kubectl: &Kubectl, deployment: &Deployment, objects: &[Value]) -> Result<()> {
    let claims = kubectl.list("persistentvolumeclaims", &deployment.selector())?;
    let is_bound = |set: &Value| {
        let name = format!("data-{}-0", name_of(set));
        claims.iter().any(|claim| name_of(claim) == name && claim["status"]["phase"] == "Bound")
    };
    if deployment.job.is_none() && objects.iter().filter(|object| is_set(object)).all(is_bound) {
        return Ok(());
    }
    let Some(classes) = kubectl.all("storageclasses") else { return Ok(()) };
    let wanted = deployment.storage_class.as_deref();
    let is_default = |class: &Value| DEFAULT_CLASS.iter().any(|key| class["metadata"]["annotations"][key] == "true");
    let error =
        match classes.iter().find(|class| wanted.map_or_else(|| is_default(class), |name| name_of(class) == name)) {
            Some(class) => {
                let is_ebs = class["provisioner"] == EBS_DRIVER || class["provisioner"] == "kubernetes.io/aws-ebs";
                if !(is_ebs && kubectl.lacks("csidriver", EBS_DRIVER)) {
                    return Ok(());
                }
                Error::NoStorageDriver { class: name_of(class).into(), driver: EBS_DRIVER }
            }
            None => {
                let known = classes.iter().map(|class| name_of(class).into()).collect();
                Error::NoStorageClass { class: wanted.map(Into::into), known }
            }
        };
    // Volumes that an administrator has created need no class.
    let is_usable = |volume: &Value| {
        volume["status"]["phase"] == "Available"
            && volume["spec"]["storageClassName"].as_str().unwrap_or_default() == wanted.unwrap_or_default()
    };
    if kubectl.all("persistentvolumes").unwrap_or_default().iter().any(is_usable) { Ok(()) } else { Err(error) }
}
