//! Generates Rust from programs: a Cargo workspace with one transducer for each location.
//!
//! **Scope**: the text of all files for a checked `suki_ir::Program`, with or without helpers: [`rust`]. The
//! [`Types`] of elements come from the checks of `suki-ir`, or from rustc through a [`TypeProbe`]. Simulations for
//! `suki-simulator`: [`simulation`].
//! **Out of scope**: checks and optimization, which come before; the libraries of generated code (`suki-runtime`
//! and `suki-simulator`); files and processes (`src/build`).

mod arrays;
mod client;
mod closure_server;
mod closures;
mod codecs;
mod connectors;
pub mod deploy;
mod embedded_processes;
mod hash_order;
mod hashed;
mod identity;
mod laws;
pub mod limits;
mod manifest;
mod messages;
mod names;
mod network;
mod plan;
mod print;
mod process_main;
mod program_items;
mod program_scope;
mod readme;
mod runtime;
mod simulation;
mod source;
mod stamp;
mod state;
mod stored_names;
mod transducer;
mod type_probe;
mod types;
mod untyped_closures;
mod versions;
mod workspace;

pub use identity::{identities, metrics_identity};
pub use laws::{Laws, laws};
pub use manifest::{
    ChannelEntry, ChannelKind, HopEntry, Identity, Instance, LogEntry, Manifest, PortEntry, ProcessEntry,
    ResourceRequest, RoleEntry, TimerEntry,
};
pub use source::Source;
pub use stamp::Stamp;
use suki_ir::{OperatorId, Program};
pub use type_probe::{TypeProbe, type_probe};
pub use types::Types;
pub use workspace::Files;
use workspace::Form;

/// Options of the generated workspace.
#[derive(Clone, Copy, Debug)]
pub struct Options<'a> {
    /// The text that the program was parsed from.
    pub source: Source<'a>,
    /// Generates transducers only, for users with their own event loop: no processes and no client.
    pub library: bool,
}

/// The workspace of a checked program: path and text of each file. The output is deterministic.
pub fn rust(program: &Program, types: &Types, options: &Options) -> Files {
    workspace::files(&plan::Plan::new(program, types, options.source), form(options))
}

/// The same with a gateway: a program that serves HTTP and JSON.
pub fn served(program: &Program, types: &Types, options: &Options) -> Files {
    let form = if options.library { Form::Library } else { Form::Served };
    workspace::files(&plan::Plan::new(program, types, options.source), form)
}

/// Generates the workspace of [`served`], with a load driver that calls the gateway.
pub fn served_with_load_driver(program: &Program, types: &Types, options: &Options) -> Files {
    let plan = plan::Plan::new(program, types, options.source);
    let mut files = workspace::files(&plan, Form::Served);
    files.extend(client::exists(&plan).then(|| client::gateway::load_driver(&plan)));
    files
}

/// The crates in the workspace of `program` that applications depend on, and that serves HTTP and JSON.
pub fn client_crates(program: &str) -> [String; 2] {
    [client::application::name(program), client::gateway::name(program)]
}

/// The simulation of one plan: all processes of a checked program in one crate, for `suki-simulator`. None if the
/// program has no external location and does not end by itself, since nothing is observable then.
pub fn simulation(program: &Program, types: &Types, source: Source<'_>) -> Option<Files> {
    let plan = plan::Plan::new(program, types, source).simulated();
    (client::exists(&plan) || plan.is_finite()).then(|| workspace::files(&plan, Form::Simulation))
}

/// The workspace that combines the simulations of several plans, given by their names and the folders of their
/// [`simulation`] workspaces.
pub fn simulations(plans: &[(&str, &std::path::Path)]) -> Files {
    simulation::of_all(plans)
}

/// The program of the workspace made by [`closures`].
pub use closure_server::NAME as CLOSURE_SERVER;

/// The workspace of a server that calls the closures of a checked program, runs turns of its processes, and draws
/// elements of its workload if it has one.
pub fn closures(program: &Program, types: &Types, source: Source<'_>) -> Files {
    let plan = plan::Plan::new(program, types, source);
    let drives = program.clauses().any(|clause| matches!(clause, suki_ir::Clause::Drive { .. }));
    workspace::files(&plan, workspace::Form::Closures { workload: drives && client::exists(&plan) })
}

/// The names of the closures of each operator in the generated code, in the order of `Op::closures`.
pub fn closure_names(program: &Program, types: &Types, source: Source<'_>) -> Vec<(OperatorId, Vec<String>)> {
    closure_server::names(&plan::Plan::new(program, types, source))
}

/// What each stream with a name means, as a hash that is the same wherever it is computed, and whatever it is called.
pub fn meanings(program: &Program, types: &Types, source: Source<'_>) -> std::collections::BTreeMap<String, u64> {
    let meanings = suki_physical::meanings(program, &plan::Plan::new(program, types, source).streams);
    let named = program.operator_ids().filter_map(|id| Some((program.operator(id).name.clone()?, meanings.get(id))));
    named.collect()
}

/// The operators by the numbers that the processes of [`closures`] use: channels followed by logs, and timers.
pub fn numbers(program: &Program, types: &Types, source: Source<'_>) -> (Vec<OperatorId>, Vec<OperatorId>) {
    closure_server::numbers(&plan::Plan::new(program, types, source))
}

/// The workspace of a checked program whose processes count the elements of named streams. `streams` in their counters
/// has the sums, by the number of the operator.
pub fn counting(program: &Program, types: &Types, options: &Options) -> Files {
    workspace::files(&plan::Plan::new(program, types, options.source).counting(), form(options))
}

fn form(options: &Options) -> Form {
    if options.library { Form::Library } else { Form::Processes }
}

/// The contents of `manifest.json` of a generated workspace.
pub fn manifest(program: &Program, types: &Types, options: &Options) -> Manifest {
    manifest::of(&plan::Plan::new(program, types, options.source))
}

/// The same of a program in Rust, which is compiled already, and whose processes are called after its locations.
pub fn compiled_manifest(program: &Program, source: Source<'_>) -> Manifest {
    let types = Types::said(program);
    let plan = plan::Plan::new(program, &types, source);
    let mut manifest = manifest::of(&plan);
    manifest.processes.iter_mut().for_each(|process| process.name = process.roles.join("_"));
    for (hop, (signature, _)) in manifest.hops.iter_mut().zip(state::annex(&plan).hops) {
        // It has no code that makes up for operators which another plan applies after a hop.
        hop.variants.clear();
        if signature == 0 {
            hop.signature.clear();
        }
    }
    manifest
}

/// What such a program needs to take over the state of another plan, and to work with its processes and clients meanwhile.
pub fn compiled_annex(program: &Program, source: Source<'_>) -> suki_ir::state::Annex {
    state::annex(&plan::Plan::new(program, &Types::said(program), source))
}
