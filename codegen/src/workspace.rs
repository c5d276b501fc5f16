//! The files of a workspace.

use crate::manifest;
use crate::plan::Plan;
use crate::{
    client, closure_server, closures, connectors, deploy, messages, process_main, readme, runtime, simulation,
    transducer,
};
use std::collections::BTreeMap;
use suki_physical::assignment::Assignment;

/// Generated files: path relative to the workspace, and text.
pub type Files = BTreeMap<String, String>;

pub(crate) const SERDE: &str = "serde = { version = \"1\", features = [\"derive\"] }\n";
pub(crate) const MESSAGES: &str = "messages = { path = \"../messages\" }\n";
pub(crate) const CLOSURES: &str = "closures = { path = \"../closures\" }\n";
pub(crate) const CLIENT: &str = "client = { path = \"../client\" }\n";
/// The feature of crates that connect: certificates.
const TLS: &str = "# TCP connections with certificates, for `--tls`.\ntls = [\"suki-runtime/tls\"]\n";

/// Settings of every workspace: no lints for the embedded runtime, and short build times without losing much speed.
///
/// Panics unwind in `release`, so that programs with and without guards share one build of their dependencies. Panic hooks end the
/// executables instead.
const WORKSPACE: &str = "\n[workspace.lints]\n\n[profile.release]\ncodegen-units = 4\n\n\
    [profile.dev]\ndebug = false\n\n\
    # What is measured: the fastest code, built at leisure.\n\
    [profile.measure]\ninherits = \"release\"\nlto = \"fat\"\ncodegen-units = 1\n";

/// The setting that programs with `suki_runtime::poison` must not have, because guards catch panics.
const ABORT: &str = "panic = \"abort\"\n";

/// The form of a workspace.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Form {
    /// Processes, their load driver, and the client for applications.
    Processes,
    /// The same with a gateway.
    Served,
    /// Transducers alone.
    Library,
    /// All processes in one, simulated.
    Simulation,
    /// A server for interpreters with the closures and processes.
    Closures {
        /// Whether it can draw elements of the workload.
        workload: bool,
    },
}

pub(crate) fn files(plan: &Plan, form: Form) -> Files {
    let has_processes = matches!(form, Form::Processes | Form::Served);
    let mut files = runtime::files();
    let mut add = |path: String, text: String| files.insert(path, text);
    let mut members = vec![String::from("closures"), String::from("messages")];
    // The members that have no code of the program.
    let mut embedded = vec!["runtime"];
    if matches!(form, Form::Processes | Form::Served | Form::Library) {
        add("README.md".into(), readme::file(plan, form));
    }
    let manifest = manifest::of(plan);
    let assignment = Assignment::of(plan.written(), &manifest);
    add("manifest.json".into(), assignment.json_with(&manifest));
    add(plan.source.name.to_string(), plan.source.text.to_string());
    let (dependencies, _) = suki_ir::dependencies(plan.program);
    let named: String = dependencies.iter().map(|one| format!("{} = {}\n", one.name, one.requirement)).collect();
    // Each crate with code of the program needs them, because a macro may expand to a path such as `::name::Type`.
    let crates = if dependencies.iter().any(|one| one.name == "serde") { named } else { format!("{SERDE}{named}") };
    let connectors = connectors::dependency(plan.program);
    add("messages/Cargo.toml".into(), package("messages", &format!("{crates}{connectors}")));
    add("messages/src/lib.rs".into(), messages::file(plan, form == Form::Simulation));
    add("closures/Cargo.toml".into(), package("closures", &format!("{MESSAGES}{crates}")));
    add("closures/src/lib.rs".into(), closures::file(plan, matches!(form, Form::Closures { .. })));
    let code = format!("{CLOSURES}{MESSAGES}");
    for (index, process) in plan.topology.processes.iter().enumerate() {
        for at in &process.locations {
            let name = plan.crates.get(*at).to_string();
            let dependencies = format!("{code}{}", if plan.calls_simulator(*at) { simulation::SIMULATOR } else { "" });
            add(format!("{name}/Cargo.toml"), format!("{}{}", package(&name, &dependencies), durable(&[])));
            add(format!("{name}/src/lib.rs"), transducer::file(plan, *at));
            members.push(name);
        }
        if !has_processes {
            continue;
        }
        let names: Vec<_> = process.locations.iter().map(|at| plan.crates.get(*at).to_string()).collect();
        if !names.contains(&process.name) {
            let manifest = format!("{}{}", package(&process.name, &fused(&names)), durable(&names));
            add(format!("{}/Cargo.toml", process.name), manifest);
            members.push(process.name.clone());
        }
        add(
            format!("{}/src/main.rs", process.name),
            process_main::file(plan, process, process_main::Use::Process(index)),
        );
    }
    if !matches!(form, Form::Library | Form::Closures { workload: false }) && client::exists(plan) {
        add("client/Cargo.toml".into(), connecting("client", &format!("{code}{crates}")));
        add("client/src/lib.rs".into(), client::file(plan));
        if has_processes {
            add("client/src/main.rs".into(), client::main(plan));
            let name = client::application::name(plan.source.stem());
            add(format!("{name}/Cargo.toml"), connecting(&name, &format!("{CLIENT}{MESSAGES}")));
            add(format!("{name}/src/lib.rs"), client::application::file(plan));
            members.push(name);
        }
        if form == Form::Served {
            for (path, text) in client::gateway::files(plan).into_iter().chain(runtime::gateway()) {
                add(path, text);
            }
            members.push(client::gateway::name(plan.source.stem()));
            embedded.push("suki-gateway");
        }
        members.push("client".into());
    }
    if form == Form::Simulation {
        for (path, text) in simulation::files(plan).into_iter().chain(runtime::simulator()) {
            add(path, text);
        }
        members.push(simulation::NAME.into());
        embedded.push("simulator");
    }
    if connectors::are_used(plan.program) {
        for (path, text) in runtime::connectors(connectors::read_parquet(plan.program)) {
            add(path, text);
        }
        embedded.push("connectors");
    }
    // The platforms cannot create, replace or add members yet.
    if has_processes && !plan.program.has_rejoin() {
        for (path, text) in deploy::files(plan.written(), (&manifest, &assignment), client::exists(plan)) {
            add(path, text);
        }
    }
    if let Form::Closures { workload } = form {
        for (path, text) in closure_server::files(plan, workload) {
            add(path, text);
        }
        members.push(closure_server::NAME.into());
    }
    members.sort();
    let checks = overflow_checks(&members);
    members.extend(embedded.into_iter().map(String::from));
    members.sort();
    let members: Vec<String> = members.iter().map(|member| format!("\"{member}\"")).collect();
    let head = format!("[workspace]\nresolver = \"3\"\nmembers = [{}]\n", members.join(", "));
    let panics = matches!(form, Form::Simulation | Form::Closures { .. });
    let with_abort = |header: &str| WORKSPACE.replace(header, &format!("{header}{ABORT}"));
    let profile = match (panics, uses_guards(plan.written())) {
        (true, _) => format!("\n[workspace.lints]\n{}", simulation::PROFILE),
        (false, true) => format!("{WORKSPACE}{checks}"),
        // The user's event loop has no panic hook.
        (false, false) if form == Form::Library => with_abort("[profile.release]\n") + &checks,
        (false, false) => with_abort("[profile.measure]\n") + &checks,
    };
    let server = if matches!(form, Form::Closures { .. }) { closure_server::PROFILE } else { "" };
    add("Cargo.toml".into(), format!("{head}{profile}{server}"));
    runtime::enable_used_modules(&mut files);
    files
}

/// Returns the settings that check for overflow in the `members` with code of the program.
///
/// `closures` and `messages` would not suffice: functions such as `Iterator::sum` follow the crate into which they are inlined.
fn overflow_checks(members: &[String]) -> String {
    let settings: String = members.iter().map(|name| format!("\"{name}\".overflow-checks = true\n")).collect();
    format!(
        "\n# An overflow in the program's code is a panic. A workspace that takes these crates needs the same settings.\n\
         [profile.dev.package]\n{settings}\n[profile.release.package]\n{settings}"
    )
}

/// Whether a program may use `suki_runtime::poison`, by a path or an import.
pub(crate) fn uses_guards(program: &suki_ir::Program) -> bool {
    program.to_string().split(|letter: char| !letter.is_alphanumeric()).any(|word| word == "poison")
}

/// The dependencies of a process that runs several locations.
fn fused(names: &[String]) -> String {
    let lines = names.iter().map(|name| format!("{name} = {{ path = \"../{name}\" }}\n"));
    format!("{CLOSURES}{MESSAGES}{}", lines.collect::<String>())
}

/// The feature of crates with state, and of processes that run these locations.
pub(crate) fn durable(locations: &[String]) -> String {
    let crates = locations.iter().map(String::as_str).chain(["suki-runtime"]);
    let enabled: Vec<String> = crates.map(|name| format!("\"{name}/durable\"")).collect();
    format!(
        "\n[features]\n# Snapshots of the state, for processes with `--durable yes`.\ndurable = [{}]\n{TLS}",
        enabled.join(", ")
    )
}

/// The manifest of a crate that connects to processes.
pub(crate) fn connecting(name: &str, dependencies: &str) -> String {
    format!("{}\n[features]\n{TLS}", package(name, dependencies))
}

/// Returns a manifest. Every crate links the runtime, and has the dependencies that its code may use, whether it does or not.
pub(crate) fn package(name: &str, dependencies: &str) -> String {
    format!(
        "[package]\nname = \"{name}\"\nversion = \"0.0.0\"\nedition = \"2024\"\npublish = false\n\n\
         [lints.cargo]\nunused_dependencies = \"allow\"\n\n[dependencies]\n{dependencies}{}",
        runtime::NO_FEATURES
    )
}
