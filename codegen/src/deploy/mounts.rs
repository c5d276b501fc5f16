//! The objects that processes mount but their deployment does not own: the shared volume, and the access to callees.

use super::append;
use super::certificates::Certificates;
use super::kubernetes::Deployment;
use serde_json::{Value, json};
use suki_runtime_base::flags::callee_variables;

/// The path of the shared volume in a container. It is the working directory.
pub const FILES: &str = "/files";

impl Deployment {
    /// Adds these mounts to the pod of a process.
    pub(super) fn mount_external(&self, pod: &mut Value) {
        if let Some(claim) = &self.volume {
            mount(pod, json!({ "name": "files", "persistentVolumeClaim": { "claimName": claim } }), FILES);
            pod["containers"][0]["workingDir"] = json!(FILES);
        }
        for (at, (program, name)) in self.callees.iter().enumerate() {
            let (callee, [membership, tls]) = (Deployment::new(name, ""), callee_variables(program));
            // The volumes are optional, so that the programs can be deployed in either order.
            let (path, source) = (format!("/etc/suki-callee-{at}"), json!({ "name": callee.name, "optional": true }));
            mount(pod, json!({ "name": format!("callee-{at}"), "configMap": source }), &path);
            let mut variables = vec![json!({ "name": membership, "value": format!("{path}/membership.toml") })];
            if self.certificates != Certificates::None {
                let source = json!({ "secretName": callee.client_secret(), "defaultMode": 0o440, "optional": true });
                let path = format!("{path}-tls");
                mount(pod, json!({ "name": format!("callee-{at}-tls"), "secret": source }), &path);
                variables.push(json!({ "name": tls, "value": path }));
            }
            variables.retain(|it| !self.environment.variables.keys().any(|given| it["name"] == **given));
            append(&mut pod["containers"][0]["env"], variables);
        }
    }
}

fn mount(pod: &mut Value, volume: Value, path: &str) {
    append(&mut pod["containers"][0]["volumeMounts"], [json!({ "name": volume["name"], "mountPath": path })]);
    append(&mut pod["volumes"], [volume]);
}
