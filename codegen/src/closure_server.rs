//! The `closure_server` crate: a program that calls closures, draws elements of the workload, judges histories and runs
//! processes on request, for an interpreter in another process.

use crate::client::input_variants;
use crate::closures::function_names;
use crate::plan::Plan;
use crate::workspace::{Files, package};
use crate::{embedded_processes, print, process_main};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::OperatorId;

/// The name of the crate and its program.
pub const NAME: &str = "closure_server";
const DEPENDENCIES: &str = "messages = { path = \"../messages\" }\n\
     closures = { path = \"../closures\" }\n";
/// The addition to the build profile. Most of the server's time goes into the conversions of arguments, which are compiled with the
/// closures.
pub(crate) const PROFILE: &str = "\n[profile.dev.package.closures]\nopt-level = 2\n";

/// The module that draws requests and checks the clauses of the workload.
const CLAUSES: &str = include_str!("../templates/clauses.rs");

/// The files of the crate; `workload`: it can draw elements.
pub(crate) fn files(plan: &Plan, workload: bool) -> Files {
    let client = if workload { "client = { path = \"../client\" }\n" } else { "" };
    let locations = embedded_processes::dependencies(plan);
    let mut files = embedded_processes::files(plan, NAME, process_main::Use::Interpreter);
    files.insert(format!("{NAME}/Cargo.toml"), package(NAME, &format!("{DEPENDENCIES}{client}{locations}")));
    files.insert(format!("{NAME}/src/main.rs"), main(plan, workload));
    files.extend(workload.then(|| (format!("{NAME}/src/clauses.rs"), CLAUSES.into())));
    files
}

fn main(plan: &Plan, workload: bool) -> String {
    let docs = format!(" The closures of `{}`, called on request.", plan.source.name);
    let arms = input_variants(plan).into_iter().map(|(port, variant, ty)| {
        let element = plan.forms.written(&ty, &quote!(element));
        quote!(::client::ClientInput::#variant(element) => Ok((#port, to_value(#element)?)))
    });
    let (module, element, functions) = if workload {
        (
            quote! {
                mod clauses;

                fn input(request: ::client::ClientInput) -> Result<(&'static str, Value), ValueError> { match request { #(#arms,)* } }
            },
            quote!(input(clauses::request(i, seed))),
            quote!(clauses::FUNCTIONS),
        )
    } else {
        (quote!(), quote!(Err(ValueError::new("the program has no workload"))), quote!(&[]))
    };
    let nodes = embedded_processes::nodes(plan);
    let (read, write) = elements(plan);
    let (imports, constant) = (crate::program_scope::imports(), plan.constant());
    print::file(
        quote! {
            #![doc = #docs]
            #![allow(unused, non_snake_case)]

            #imports
            use suki_runtime::value::{Processes, Value, ValueError, received, sent, to_value};

            #module
            #nodes

            fn element(i: u64, seed: u64) -> Result<(&'static str, Value), ValueError> { #element }

            fn read(channel: u16, payload: &[u8]) -> Result<Value, ValueError> {
                match channel { #(#read)* _ => Err(ValueError::new(format!("unknown channel {channel}"))) }
            }

            fn write(channel: u16, element: &Value) -> Result<Vec<u8>, ValueError> {
                match channel { #(#write)* _ => Err(ValueError::new(format!("unknown channel {channel}"))) }
            }

            fn main() -> std::process::ExitCode {
                let processes = Processes { plan: &#constant, node, read, write };
                let functions = [closures::dynamic::CLOSURES, #functions].concat();
                suki_runtime::value::serve_pipes(&functions, element, processes)
            }
        },
        &[],
    )
}

/// Code that decodes and code that encodes an element of each channel, and of each log after them.
fn elements(plan: &Plan) -> (Vec<TokenStream>, Vec<TokenStream>) {
    let payloads = embedded_processes::payloads(plan);
    let read = |ty: &syn::Type| plan.forms.reader(ty).0;
    let write = payloads.iter().map(|(index, ty)| (index, read(ty)));
    let write = write.map(|(index, ty)| quote!(#index => sent::<#ty>(element),)).collect();
    let channels = plan.topology.channels.len();
    let logs = plan.topology.logs.iter().map(|log| log.id).enumerate();
    let logs = logs.map(|(log, id)| (Literal::usize_unsuffixed(channels + log), plan.types.element(id).clone()));
    let read = payloads.into_iter().chain(logs).map(|(index, ty)| (index, read(&ty)));
    (read.map(|(index, ty)| quote!(#index => received::<#ty>(payload),)).collect(), write)
}

/// The operators by the numbers that the processes use: channels followed by logs, and timers.
pub(crate) fn numbers(plan: &Plan) -> (Vec<OperatorId>, Vec<OperatorId>) {
    let suki_physical::Topology { channels, logs, timers, .. } = &plan.topology;
    let sent = channels.iter().map(|channel| channel.id).chain(logs.iter().map(|log| log.id));
    (sent.collect(), timers.iter().map(|timer| timer.id).collect())
}

/// By operator: the names of its closures in the order of `Op::closures`. Operators without generated code are left
/// out.
pub(crate) fn names(plan: &Plan) -> Vec<(OperatorId, Vec<String>)> {
    plan.order().map(|id| (id, function_names(plan, id))).collect()
}
