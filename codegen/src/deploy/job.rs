//! The objects of a finite program.
//!
//! Each process is a Job of its own, because the pods of one Job cannot differ in resources, volume and certificate. It has the host
//! name and the volume claim that its StatefulSet would have. It runs under `suki-opt pod job`, which exits with 0 only when all
//! processes have finished, so one complete Job implies that all results are written.

use super::DATA;
use super::kubernetes::Deployment;
use crate::manifest::{Instance, Manifest};
use serde_json::{Value, json};

/// The exit code of a pod that was stopped before the end of its job. Kubernetes replaces such a pod.
pub const INTERRUPTED_EXIT_CODE: u8 = 143;
/// The exit codes that another pod would repeat: those of errors, of a panic, and of the loader.
const FINAL_EXIT_CODES: [u8; 5] = [1, 2, 101, 126, 127];
/// The number of replacements of a pod. Deletions count too, so the pod itself limits restarts without progress.
const REPLACEMENTS_MAX: u32 = 1_000;

impl Deployment {
    /// Returns the volume claim and the Job of a process, in the run with this ID.
    pub(super) fn job_objects(&self, manifest: &Manifest, it: &Instance, run: &str) -> [Value; 2] {
        let (mut set, claim) = (self.set(manifest, it), self.claim_name(manifest, it).unwrap_or_default());
        let (mut pod, storage) = (set["spec"]["template"].take(), &set["spec"]["volumeClaimTemplates"][0]);
        let spec = &mut pod["spec"];
        spec["restartPolicy"] = json!("Never");
        spec["hostname"] = json!(format!("{}-0", self.set_name(&it.name())));
        spec["subdomain"] = json!(self.name);
        let volume = json!({ "name": storage["metadata"]["name"], "persistentVolumeClaim": { "claimName": claim } });
        super::append(&mut spec["volumes"], [volume]);

        let (container, shared) = (&mut spec["containers"][0], format!("suki-jobs/{}-{run}", self.name));
        let mut command = json!(["suki-opt", "pod", "job", DATA, "--process", it.name(), "--shared", shared, "--"]);
        super::append(&mut command, container["command"].as_array().cloned().unwrap_or_default());
        container["command"] = command;
        container["terminationMessagePolicy"] = json!("FallbackToLogsOnError");
        if let Some(fields) = container.as_object_mut() {
            // A process does not respond while it closes a large stage.
            fields.retain(|name, _| !name.ends_with("Probe"));
        }

        // With a failure policy, a pod is replaced only when it has terminated.
        let rule = json!({ "action": "FailJob", "onExitCodes": { "operator": "In", "values": FINAL_EXIT_CODES } });
        let spec =
            json!({ "backoffLimit": REPLACEMENTS_MAX, "podFailurePolicy": { "rules": [rule] }, "template": pod });
        let metadata = self.metadata(&claim, json!({}));
        [
            json!({ "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": metadata, "spec": storage["spec"] }),
            json!({ "apiVersion": "batch/v1", "kind": "Job", "metadata": set["metadata"], "spec": spec }),
        ]
    }
}
