//! `deploy/` of a workspace: files for container platforms. One image has all programs. Each instance has a name, which
//! is also its address, and the resources that the program requests. JSON is valid YAML, so all files are JSON.
//!
//! All of it is made of the [`Manifest`], so that `suki-opt deploy` makes the same objects for a program that is built.

mod access;
mod budgets;
mod certificates;
mod compose;
mod environment;
mod job;
mod kubernetes;
mod members;
mod monitor;
mod mounts;
mod names;
mod place;
mod systemd;

pub use certificates::{CertificateOf, Certificates};
pub use environment::Environment;
pub use job::INTERRUPTED_EXIT_CODE;
pub use kubernetes::{Deployment, GATEWAY_PORT, OneProgram, PAUSED, PLAN};
pub use members::{LOST_EXIT_CODE, MEMBER_RECORD, STORAGE_ANNOTATION};
pub use mounts::FILES;
pub use names::host_name;
pub use place::{Apart, DOMAIN_LABEL, FaultDomain, ROOT_LABEL, machine_owner, place_label};

use crate::manifest::{Instance, Manifest};
use crate::workspace::Files;
use serde_json::Value;
use suki_ir::{Program, ask, connectors};
use suki_physical::Ending;
use suki_physical::assignment::Assignment;
use suki_runtime_base::{Address, ProcessArgs};

/// The port for other instances and clients.
const PORT: u16 = 7000;
/// The port of `/metrics`, `/counters` and probes.
pub const ADMIN_PORT: u16 = 9000;
/// The path of the membership file in a container.
const MEMBERSHIP: &str = "/etc/suki/membership.toml";
/// The path of the manifest in a container.
pub const MANIFEST: &str = "/etc/suki/manifest.json";
/// The folder of states and logs in a container.
pub const DATA: &str = "/data";
/// The seconds that a process gets to drain and write a snapshot when it is stopped.
const STOP_S: u32 = 300;
/// The directories of a workspace that hold build output, addresses, state and keys. They must stay out of an image.
const IGNORED: [&str; 4] = ["target", "at", "data", "tls"];

/// Returns the command line of a process in a container. It listens on all IPv4 and IPv6 interfaces.
fn command(instance: &Instance, data: Option<&str>, durable: bool) -> Vec<String> {
    let args = ProcessArgs {
        member: instance.member,
        part: instance.part,
        membership: MEMBERSHIP.into(),
        listen: Some(Address::Tcp(format!("*:{PORT}"))),
        admin: Some(Address::Tcp(format!("*:{ADMIN_PORT}"))),
        data: data.map(Into::into),
        durable,
        ..ProcessArgs::default()
    };
    [vec![instance.kind.name.clone()], args.to_args()].concat()
}

/// Returns why static files for Compose and Kubernetes cannot run a program, if they cannot. The text is a clause about those files.
pub fn static_obstacle(program: &Program) -> Option<&'static str> {
    let is_file = |used: &connectors::Use| !["program", "stdout"].contains(&used.function.as_str());
    if Ending::of(program) == Some(Ending::ByItself) {
        Some("they would not detect the end of the job")
    } else if ask::is_used(program) {
        Some("they would lack the addresses of the programs that it asks")
    } else if program.has_scopes() && connectors::uses(program).iter().any(is_file) {
        Some("they would lack a volume for its files")
    } else {
        None
    }
}

/// Returns the files that can run `program`.
pub(crate) fn files(program: &Program, (manifest, assignment): (&Manifest, &Assignment), has_client: bool) -> Files {
    let mut programs: Vec<&str> = manifest.processes.iter().map(|process| process.name.as_str()).collect();
    programs.extend(has_client.then_some("client"));
    let file = |name: &str, text: String| (format!("deploy/{name}"), text);
    let name = host_name(&manifest.program, names::LABEL_MAX);
    let image = format!("{name}:{}", manifest.hash);
    let deployment = Deployment { certificates: Certificates::Secrets, ..Deployment::new(&manifest.program, &image) };
    let list = serde_json::json!({ "apiVersion": "v1", "kind": "List", "items": deployment.objects(manifest) });
    let mut files = Files::from([
        file("Dockerfile", dockerfile(&programs)),
        file("Dockerfile.dockerignore", dockerignore(manifest)),
        file("membership.toml", membership(manifest, assignment, compose::host)),
    ]);
    if static_obstacle(program).is_none() {
        // Each container has an address of its own, even if the plan shares machines.
        let addresses = if assignment.machines.is_empty() { "membership.toml" } else { "compose-membership.toml" };
        files.extend([
            file(addresses, membership(manifest, &Assignment::default(), compose::host)),
            file("compose.json", written(&compose::file((&name, &image), addresses, manifest, has_client))),
            file("kubernetes.json", written(&list)),
            file("secrets.sh", deployment.secrets_script(manifest)),
        ]);
    }
    if Ending::of(program) != Some(Ending::ByItself) {
        files.extend([file("instance@.service", systemd::unit(&name))]);
    }
    files
}

/// Returns the addresses of all instances. Those that share a machine have consecutive ports, and any other has its `own_host`.
fn membership(manifest: &Manifest, assignment: &Assignment, own_host: impl Fn(&Instance) -> String) -> String {
    let line = |it: Instance| {
        let (host, position) = match assignment.place_of(&it.name()) {
            Some((machine, position)) => (host_name(&machine.name.replace('/', "_"), names::LABEL_MAX), position),
            None => (own_host(&it), 0),
        };
        format!("{:?} = \"{host}:{}\"\n", it.name(), usize::from(PORT) + position)
    };
    format!("[addresses]\n{}", manifest.instances().map(line).collect::<String>())
}

fn dockerfile(programs: &[&str]) -> String {
    let built: Vec<String> = programs.iter().map(|name| format!("/src/target/release/{name}")).collect();
    format!(
        "FROM rust:1-slim-bookworm AS build\nCOPY . /src\nWORKDIR /src\nRUN cargo build --release --features durable,tls\n\n\
         FROM debian:bookworm-slim\nCOPY --from=build {} /usr/local/bin/\n",
        built.join(" ")
    )
}

/// Excludes the [`IGNORED`] directories, except the sources of a location with such a name.
///
/// Renaming its crate instead would also rename its process, and so abandon its state.
fn dockerignore(manifest: &Manifest) -> String {
    let is_crate = |name: &str| {
        manifest.processes.iter().any(|process| process.name == name)
            || manifest.roles.iter().any(|role| role.crate_name.as_deref() == Some(name))
    };
    let lines = |name| match is_crate(name) {
        true => format!("{name}\n!{name}/Cargo.toml\n!{name}/src\n"),
        false => format!("{name}\n"),
    };
    IGNORED.map(lines).concat()
}

fn written(value: &Value) -> String {
    format!("{value:#}\n")
}

/// Appends `items` to an array, which may be `null` so far.
fn append(array: &mut Value, items: impl IntoIterator<Item = Value>) {
    *array = array.as_array().into_iter().flatten().cloned().chain(items).collect();
}

/// An object of the entries that have a value.
fn object(entries: impl IntoIterator<Item = (&'static str, Option<Value>)>) -> Value {
    entries.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
}
