//! The `simulated` crate: all processes of a program as modules, with the tables that `suki-simulator` needs. The
//! crates of several plans can be combined to one simulation.

use crate::plan::Plan;
use crate::workspace::{CLOSURES, Files, durable, package};
use crate::{embedded_processes, print, process_main};
use proc_macro2::{Literal, TokenStream};
use quote::{format_ident, quote};
use std::path::Path;

/// The crate of one plan.
pub(crate) const NAME: &str = "simulated";
/// The build profile of simulations: panics are caught and reported.
pub(crate) const PROFILE: &str =
    "\n[profile.release]\ncodegen-units = 4\nopt-level = 2\noverflow-checks = true\n\n[profile.dev]\ndebug = false\n";
/// What runs all seeds is compiled once for all programs: it may take longer.
const SIMULATOR_PROFILE: &str = "\n[profile.dev.package.suki-simulator]\nopt-level = 1\n";
pub(crate) const SIMULATOR: &str = "suki-simulator = { path = \"../simulator\" }\n";

/// The crate's files.
pub(crate) fn files(plan: &Plan) -> Files {
    let dependencies = embedded_processes::dependencies(plan);
    let client = if plan.is_finite() { "" } else { "client = { path = \"../client\" }\n" };
    let others = format!("messages = {{ path = \"../messages\" }}\n{client}");
    let mut files = embedded_processes::files(plan, NAME, process_main::Use::Simulation);
    let locations = plan.topology.processes.iter().flat_map(|process| &process.locations);
    let features = durable(&locations.map(|at| plan.crates.get(*at).to_string()).collect::<Vec<_>>());
    let manifest = package(NAME, &format!("{dependencies}{CLOSURES}{others}{SIMULATOR}"));
    files.insert(format!("{NAME}/Cargo.toml"), format!("{manifest}{features}"));
    files.insert(format!("{NAME}/src/lib.rs"), print::file(main(plan), &[]));
    files
}

/// The workspace that combines several plans, given by name and workspace folder. `--plan NAME` selects one; the first
/// is the default.
pub(crate) fn of_all(plans: &[(&str, &Path)]) -> Files {
    let dependencies = plans.iter().map(|(name, folder)| {
        let path = folder.join(NAME).display().to_string();
        format!("{name} = {{ package = \"{NAME}\", path = {path:?} }}\n")
    });
    let head =
        "[workspace]\n\n[package]\nname = \"simulation\"\nversion = \"0.0.0\"\nedition = \"2024\"\npublish = false\n";
    let dependencies: String = dependencies.collect();
    let snapshots: Vec<String> = plans.iter().map(|(name, _)| format!("{name}/durable")).collect();
    let features = format!("\n[features]\ndurable = {snapshots:?}\n");
    let manifest = format!("{head}\n[dependencies]\n{dependencies}{features}{PROFILE}{SIMULATOR_PROFILE}");
    let names = plans.iter().skip(1).map(|(name, _)| {
        let plan = format_ident!("{name}");
        quote!(Some(#name) => #plan::main(&callees),)
    });
    let programs = plans.iter().map(|(name, _)| {
        let plan = format_ident!("{name}");
        quote!((#name, #plan::program()))
    });
    let first: Vec<_> = plans.iter().take(1).map(|(name, _)| format_ident!("{name}")).collect();
    let main = quote! {
        #![doc = " All plans of a program, simulated."]

        fn main() -> std::process::ExitCode {
            let mut words = #(#first::arguments())*.flat_map(|it| it.splitn(2, '=').map(String::from).collect::<Vec<_>>());
            let plan = words.find(|word| word == "--plan").and_then(|_| words.next());
            // A plan asks the plans of the same kind, whose names differ only in a number.
            let kind = plan.as_deref().unwrap_or_default().split('_').next().unwrap_or_default();
            let callees = [#(#programs),*].into_iter().filter(|(name, _)| name.starts_with(kind));
            let callees: Vec<_> = callees.map(|(_, program)| program).collect();
            match plan.as_deref() { #(#names)* _ => #(#first::main(&callees))* }
        }
    };
    Files::from([("Cargo.toml".into(), manifest), ("src/main.rs".into(), print::file(main, &[]))])
}

fn main(plan: &Plan) -> TokenStream {
    let docs = format!(" All processes of `{}`, simulated.", plan.source.name);
    let nodes = embedded_processes::nodes(plan);
    let channels = &plan.topology.channels;
    let ordered = plan.fifo_channels();
    let shown = channels.iter().map(|channel| {
        let (index, ty) = (Literal::u16_unsuffixed(channel.number), plan.forms.reader(&plan.wire_type(channel.id)).0);
        match plan.has_runs(channel.id) {
            true => quote!(#index => suki_runtime::staged::describe_frame(payload, suki_simulator::text::<Vec<#ty>>),),
            false => quote!(#index => suki_simulator::text::<#ty>(payload),),
        }
    });
    let controls = (channels.len()..ordered.len()).map(Literal::usize_unsuffixed);
    let shown = shown
        .chain(controls.map(
            |index| quote!(#index => suki_runtime::staged::describe_frame(payload, suki_simulator::hexadecimal),),
        ));
    let count = ordered.len();
    let (imports, constant) = (crate::program_scope::imports(), plan.constant());
    let simulate = match plan.is_finite() {
        true => quote!(let _ = callees; suki_simulator::epochs::main(&program())),
        false => quote!(suki_simulator::main(&program(), callees, ::client::Clients, ::client::spec)),
    };
    quote! {
        #![doc = #docs]
        #![allow(unused, non_snake_case)]

        #imports
        use std::process::ExitCode;
        use suki_simulator::SimulatedProgram;

        pub use suki_runtime::host::arguments;

        #nodes

        fn show(channel: u16, payload: &[u8]) -> String {
            match channel { #(#shown)* _ => suki_simulator::hexadecimal(payload) }
        }

        #[doc = " Returns all processes."]
        pub fn program() -> SimulatedProgram {
            SimulatedProgram {
                plan: &#constant,
                ordered: &[#(#ordered),*],
                claimed: &[false; #count],
                node: Box::new(node),
                show: Box::new(show),
                claims: Box::new(|_, _| Vec::new()),
            }
        }

        #[doc = " Reads the flags, simulates, and prints a report. The program may ask any of the `callees`."]
        pub fn main(callees: &[SimulatedProgram]) -> ExitCode {
            #simulate
        }
    }
}
