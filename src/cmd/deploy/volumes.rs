//! Warns that `--disk` and `--storage-class` do not change existing volumes.

use crate::text::counted;
use crate::ui::Ui;
use suki_codegen::Manifest;
use suki_codegen::deploy::Deployment;
use suki_deploy::claims::{self, Claim};
use suki_deploy::{Kubectl, bytes};

/// Reports the existing volumes whose size or class is not that of the `deployment`.
pub fn warn(kubectl: &Kubectl, deployment: &Deployment, manifest: &Manifest, ui: &Ui) {
    let (claims, disk) = (claims::existing(kubectl, deployment, manifest), &deployment.disk);
    let select = |differs: &dyn Fn(&Claim) -> bool| claims.iter().filter(|claim| differs(claim)).collect::<Vec<_>>();
    let ignored = |flag: &str, all: &[&Claim], value: &str| {
        let count = counted(all.len(), "existing volume");
        format!("{flag} applies only to new volumes, and not to {count}: {} has {value}", all[0].name)
    };
    let smaller = select(&|claim| bytes(&claim.size) < bytes(disk));
    if let Some(first) = smaller.first() {
        let names = smaller.iter().map(|claim| claim.name.as_str());
        let patch = serde_json::json!({ "spec": { "resources": { "requests": { "storage": disk } } } });
        let command = kubectl.advice("kubectl patch pvc").args(names).flag("-p", patch.to_string());
        ui.warning(
            &ignored(&format!("--disk {disk}"), &smaller, &first.size),
            &format!("if the storage class allows expansion, run `{command}`"),
        );
    }
    let larger = select(&|claim| bytes(&claim.size) > bytes(disk));
    if let Some(first) = larger.first() {
        ui.warning(
            &ignored(&format!("--disk {disk}"), &larger, &first.size),
            &format!("a volume cannot shrink; pass `--disk {}` to give new volumes the same size", first.size),
        );
    }
    let Some(class) = &deployment.storage_class else { return };
    let others = select(&|claim| claim.class.as_ref() != Some(class));
    if let Some(first) = others.first() {
        let value = first.class.as_ref().map_or("no named class".into(), |class| format!("the class {class}"));
        ui.warning(
            &ignored(&format!("--storage-class {class}"), &others, &value),
            "the class of a volume cannot change; run `undeploy`, and copy each volume to a claim with the same name and labels",
        );
    }
}
