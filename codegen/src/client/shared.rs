//! The clauses about all clients together: `invariant(..)` and `deliver(..)`.

use super::functions::{Functions, inlined, key_hash, place, written};
use super::ports::{Port, Ports};
use super::workload::view;
use crate::plan::Plan;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::{Clause, Closure};

/// `fn invariants` and `fn deliveries` of the workload, as far as there are such clauses.
pub(super) fn tokens(plan: &Plan, ports: &Ports, functions: &mut Functions) -> TokenStream {
    let (mut invariants, mut deliveries) = (Vec::new(), Vec::new());
    for clause in plan.program.clauses() {
        match clause {
            Clause::Invariant { port, init, holds } => {
                invariants.extend(ports.output(port).map(|port| invariant(plan, ports, port, (init, holds))));
            }
            Clause::Deliver { input, output, matches, times } => {
                if let (Some(input), Some(output)) = (ports.input(input), ports.output(output)) {
                    deliveries.push(delivery(plan, (input, output), (matches, *times), functions));
                }
            }
            _ => {}
        }
    }
    let invariants = (!invariants.is_empty()).then(|| {
        quote! {
            fn invariants(&self) -> Vec<suki_runtime::client::check::Invariant<ClientInput, ClientOutput>> {
                vec![#(#invariants),*]
            }
        }
    });
    let deliveries = (!deliveries.is_empty()).then(|| {
        quote! {
            fn deliveries(&self) -> Vec<suki_runtime::client::check::Delivery<ClientInput, ClientOutput>> {
                vec![#(#deliveries),*]
            }
        }
    });
    quote!(#invariants #deliveries)
}

/// The closures are written where they are used, since rustc can infer the type of the state only there.
fn invariant(plan: &Plan, ports: &Ports, port: &Port, (init, holds): (&Closure, &Closure)) -> TokenStream {
    let (name, told) = (format!("the invariant at{}", place(plan, holds)), &port.variant);
    let [state, request, reply] = ["state", "request", "reply"].map(|name| plan.unused(name));
    let (seen, variables) = match (written(holds).inputs.len(), asks(plan, ports, port)) {
        (3, Some(input)) => {
            let asked = &input.variant;
            let seen = quote! {
                suki_runtime::client::check::Seen::Asked(ClientInput::#asked(request)) => (&mut kept, request, None),
                suki_runtime::client::check::Seen::Answered(ClientInput::#asked(request), ClientOutput::#told(reply)) => {
                    (&mut kept, request, Some(reply))
                }
            };
            (seen, vec![state, request, reply])
        }
        _ => (
            quote!(suki_runtime::client::check::Seen::Told(ClientOutput::#told(reply)) => (&mut kept, reply),),
            vec![state, reply],
        ),
    };
    let (init, holds) = (inlined(plan, init, &[]), inlined(plan, holds, &variables));
    quote! {
        {
            let mut kept = #init;
            suki_runtime::client::check::Invariant::new(#name, move |seen| {
                let (#(#variables),*) = match seen { #seen _ => return true };
                #holds
            })
        }
    }
}

/// The input that an output answers.
fn asks<'a>(plan: &Plan, ports: &'a Ports<'a>, port: &Port) -> Option<&'a Port<'a>> {
    let mut inputs = plan.program.clauses().filter_map(|clause| match clause {
        Clause::Answer { input, output, .. } if output == port.name => ports.input(input),
        _ => None,
    });
    inputs.next()
}

fn delivery(
    plan: &Plan,
    (input, output): (&Port, &Port),
    (matches, times): (&Closure, Option<u32>),
    functions: &mut Functions,
) -> TokenStream {
    let (types, element) = ([&input.element, &output.element].map(|ty| quote!(&#ty)), plan.unused("element"));
    let name =
        functions.add(&format!("delivers_{}_{}", input.function, output.function), matches, &types, quote!(bool));
    // Without a key all messages are compared with what clients get.
    let keys = suki_calls::keys(matches);
    let key =
        |position, key: Option<&syn::Expr>| key.map_or(quote!(0), |key| key_hash(matches, position, key, &element));
    let message = key(0, keys.as_ref().map(|keys| &keys.request));
    let told = key(1, keys.as_ref().map(|keys| &keys.reply));
    let times = times.map_or(quote!(None), |times| {
        let times = Literal::u32_unsuffixed(times);
        quote!(Some(#times))
    });
    let (input, view, output) = (&input.variant, view(plan, output), &output.variant);
    quote! {
        suki_runtime::client::check::Delivery {
            message: Box::new(|request| match request { ClientInput::#input(#element) => Some(#message), _ => None }),
            got: Box::new(|reply| match reply { ClientOutput::#output(#element) => Some(#told), _ => None }),
            matches: Box::new(|request, reply| match (request, reply) {
                (ClientInput::#input(request), ClientOutput::#output(reply)) => #name(request, reply),
                _ => false,
            }),
            times: #times,
            view: View::#view,
        }
    }
}
