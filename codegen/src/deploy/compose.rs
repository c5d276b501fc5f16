//! `compose.json`, for one machine: `docker compose -f deploy/compose.json up --build`.
//!
//! The host and its other containers may reach the network of these, so each mounts its certificate from the workspace's `tls`.

use super::certificates::FOLDER;
use super::{DATA, MEMBERSHIP, STOP_S, names, object};
use crate::manifest::{Identity, Instance, Manifest};
use serde_json::{Map, Value, json};

/// The name of an instance's service, which is its host name.
pub(super) fn host(it: &Instance) -> String {
    names::host_name(&format!("{}_{}_{}", it.kind.name, it.member, it.part), names::LABEL_MAX)
}

/// The name of an instance's volume. Parts that recover logs have that of their root process, where every plan looks for these.
fn volume(manifest: &Manifest, it: &Instance) -> String {
    let role = manifest.roles.iter().find(|role| role.restartable && it.kind.roles.contains(&role.name));
    let root = role.and_then(|role| manifest.processes.iter().find(|kind| kind.roles.contains(&role.domain)));
    match root.filter(|_| it.kind.has_logs(manifest)) {
        Some(kind) => host(&Instance { kind, member: it.member, part: 0 }),
        None => host(it),
    }
}

/// Returns the mount of the certificate of an `identity`. If that is missing, Compose fails instead of creating an empty directory.
fn certificate(identity: &str) -> Value {
    let source = format!("../tls/{}", Identity::directory(identity));
    json!({ "type": "bind", "source": source, "target": FOLDER, "read_only": true, "bind": { "create_host_path": false } })
}

/// Returns the file, whose containers read the membership from the file `addresses` beside it.
pub(super) fn file((name, image): (&str, &str), addresses: &str, manifest: &Manifest, has_client: bool) -> Value {
    let members = json!(format!("./{addresses}:{MEMBERSHIP}:ro"));
    let has_data = |it: &Instance| it.kind.wishes.durable || it.kind.has_logs(manifest);
    let mut services: Map<String, Value> = Map::new();
    for it in manifest.instances() {
        let data = has_data(&it).then(|| json!(format!("{}:{DATA}", volume(manifest, &it))));
        let is_durable = it.kind.wishes.durable;
        let restarts = is_durable || it.kind.is_restartable(manifest);
        let wishes = &it.kind.wishes;
        // Building one image for several services at once fails. Those that do not build it must not look for it elsewhere.
        let builds = services.is_empty();
        let mut command = super::command(&it, data.is_some().then_some(DATA), is_durable);
        command.extend(["--tls".into(), FOLDER.into()]);
        let volumes = [Some(members.clone()), Some(certificate(&it.name())), data];
        let service = object([
            ("image", Some(json!(image))),
            ("build", builds.then(|| json!({ "context": "..", "dockerfile": "deploy/Dockerfile" }))),
            ("pull_policy", (!builds).then(|| json!("never"))),
            ("command", Some(json!(command))),
            ("volumes", Some(volumes.into_iter().flatten().collect())),
            // `on-failure` would not start it again after a restart of the Docker daemon.
            ("restart", Some(json!(if restarts { "unless-stopped" } else { "no" }))),
            ("stop_grace_period", Some(json!(format!("{STOP_S}s")))),
            ("cpus", wishes.cpu_milli.map(|own| json!(f64::from(wishes.cpu_with_programs(own)) / 1_000.0))),
            ("mem_limit", wishes.memory_mib.map(|own| json!(format!("{}m", wishes.memory_with_programs(own))))),
        ]);
        services.insert(host(&it), service);
    }
    if has_client {
        let command = ["client", "--membership", MEMBERSHIP, "--tls", FOLDER, "--seconds", "10"];
        let volumes = [members, certificate("client")];
        let client = json!({
            "image": image, "pull_policy": "never", "command": command, "volumes": volumes, "profiles": ["client"],
        });
        services.insert("client".into(), client);
    }
    let volumes: Map<String, Value> =
        manifest.instances().filter(has_data).map(|it| (volume(manifest, &it), json!({}))).collect();
    json!({ "name": name, "services": services, "volumes": volumes })
}
