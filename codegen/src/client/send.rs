//! `impl Program`: the channels of inputs and outputs.

use super::ports::{Port, Ports};
use crate::closures;
use crate::plan::Plan;
use crate::program_scope::cloned;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::{Clause, Op, OperatorId};
use suki_physical::{Channel, Members};

/// `impl Program for Clients`.
pub(super) fn tokens(plan: &Plan, ports: &Ports) -> TokenStream {
    let role = ports.external.map_or(0, suki_physical::role);
    let (role, constant) = (Literal::u16_unsuffixed(role), plan.constant());
    let sends = ports.inputs.iter().map(|port| {
        let (variant, leaves) = (&port.variant, leaves(plan, port.id));
        let copy = cloned(&quote!(element));
        quote!(ClientInput::#variant(element) => { let element = #copy; #leaves })
    });
    let arrives = ports.outputs.iter().map(|port| {
        let (variant, channel, element) = (&port.variant, channel(plan, port.id), plan.forms.read(&port.element));
        quote!(#channel => Ok(ClientOutput::#variant(#element)))
    });
    let reads = ports.inputs.iter().map(|Port { name, variant, element, .. }| {
        let (read, element) = plan.forms.reader(element);
        quote!(#name => Ok(ClientInput::#variant(json::read::<#read>(value)? #element)))
    });
    let writes = ports.outputs.iter().map(|Port { name, variant, element, .. }| {
        let element = plan.forms.written(element, &quote!(*element));
        quote!(ClientOutput::#variant(element) => (#name, json::write(#element)))
    });
    let names: Vec<String> = ports.inputs.iter().map(|port| format!("`{}`", port.name)).collect();
    let known = names.join(", ");
    let groups = plan.program.clauses().filter_map(|clause| match clause {
        Clause::Atomic { logs } => Some(quote!(&[#(#logs),*])),
        _ => None,
    });
    let atomic: Vec<TokenStream> = groups.collect();
    let atomic = (!atomic.is_empty())
        .then(|| quote!(fn atomic(&self) -> &'static [&'static [&'static str]] { &[#(#atomic),*] }));
    let names_clients = ["ClientId(", "ClientId::new("].iter().any(|made| plan.source.text.contains(made));
    let names_clients = names_clients.then(|| {
        quote!(
            fn names_clients(&self) -> bool {
                true
            }
        )
    });
    let rejoining = (0..).zip(&plan.topology.processes).filter(|(_, process)| process.rejoin.is_some());
    let rejoining: Vec<Literal> = rejoining.map(|(index, _)| Literal::u16_unsuffixed(index)).collect();
    let can_rejoin = (!rejoining.is_empty())
        .then(|| quote!(fn can_rejoin(&self, process: u16) -> bool { [#(#rejoining),*].contains(&process) }));
    let keyed = ports.inputs.iter().filter(|port| suki_calls::accepts_idempotency_key(plan.program, port.name));
    let keyed: Vec<_> = keyed.map(|port| &port.variant).collect();
    let accepts_key = (!keyed.is_empty()).then(|| {
        quote!(
            fn accepts_idempotency_key(&self, request: &ClientInput) -> bool {
                matches!(request, #(ClientInput::#keyed(_))|*)
            }
        )
    });
    // A reference to an enum without variants has no arms to match.
    let sends = if ports.inputs.is_empty() { quote!(match *request {}) } else { quote!(match request { #(#sends)* }) };
    let writes = if ports.outputs.is_empty() { quote!(match *reply {}) } else { quote!(match reply { #(#writes,)* }) };
    quote! {
        impl Program for Clients {
            fn plan(&self) -> &'static Plan { &#constant }
            fn role(&self) -> u16 { #role }
            fn send(&self, client: ClientId, request: &ClientInput, out: &mut impl Outbox) {
                #sends
            }
            fn receive(&self, channel: u16, payload: &[u8]) -> Result<ClientOutput, WireError> {
                match channel { #(#arrives,)* other => Err(WireError::Channel(other)) }
            }
            #atomic
            #names_clients
            #can_rejoin
            #accepts_key
            fn read_json(&self, port: &str, value: &str) -> Result<ClientInput, String> {
                match port { #(#reads,)* _ => Err(format!("unknown input `{port}`: expected one of {}", #known)) }
            }
            fn write_json(&self, reply: &ClientOutput) -> (&'static str, String) {
                #writes
            }
        }
    }
}

fn channel(plan: &Plan, id: OperatorId) -> Literal {
    Literal::u16_unsuffixed(plan.topology.channel(id).number)
}

/// Code that handles `element`, a result of operator `id`, at the client.
fn leaves(plan: &Plan, id: OperatorId) -> TokenStream {
    let readers = plan.edges(id);
    let all = readers.iter().enumerate().map(|(position, edge)| {
        let passed = if position + 1 < readers.len() { cloned(&quote!(&element)) } else { quote!(element) };
        let then = reads(plan, edge.reader);
        quote!({ let element = #passed; #then })
    });
    quote!(#(#all)*)
}

/// Code for operator `id` applied to `element` at the client.
fn reads(plan: &Plan, id: OperatorId) -> TokenStream {
    let function = |part| closures::name(plan, id, part);
    match plan.op(id) {
        _ if plan.is_channel(id) => {
            let channel = plan.topology.channel(id);
            let (members, to) =
                (Literal::u32_unsuffixed(plan.topology.members(channel.to)), |to| sent(plan, channel, to));
            match channel.route.members {
                Members::Addressed => {
                    [quote!(let (member, element) = element;), to(quote!(member.index()))].into_iter().collect()
                }
                Members::All => {
                    let (sent, copy) = (to(quote!(member)), cloned(&quote!(&element)));
                    quote!(for member in 0..#members { let element = #copy; #sent })
                }
                Members::First | Members::Same => to(quote!(0)),
            }
        }
        Op::Map(_) => {
            let (function, then) = (function(""), leaves(plan, id));
            quote!(let element = closures::#function(element); #then)
        }
        Op::Filter(_) => {
            let (function, then) = (function(""), leaves(plan, id));
            quote!(if closures::#function(&element) { #then })
        }
        Op::FilterMap(_) => {
            let (function, then) = (function(""), leaves(plan, id));
            quote!(if let Some(element) = closures::#function(element) { #then })
        }
        Op::FlatMap(_) => {
            let (function, then) = (function(""), leaves(plan, id));
            quote!(for element in closures::#function(element) { #then })
        }
        Op::Union => leaves(plan, id),
        // Stateful operators cannot run at clients.
        _ => quote!(),
    }
}

/// Code that sends a message to `member`, or to the part selected by the key.
fn sent(plan: &Plan, to: &Channel, member: TokenStream) -> TokenStream {
    let (id, channel, role) = (to.id, Literal::u16_unsuffixed(to.number), Literal::u16_unsuffixed(to.roles[1]));
    let written = |element| plan.forms.written(&closures::payload(plan, id), &element);
    if to.key().is_none() {
        let element = written(quote!(element));
        return quote!(out.send(#channel, Instance::new(#role, #member, 0), #element););
    }
    let route = closures::name(plan, id, "route");
    let part = crate::state::part_of(&quote!(&closures::#route(&arrived)), plan.topology.partitions(to.to));
    let element = written(quote!(arrived.1));
    let check = plan.round_trip(id, &quote!(element));
    quote! {
        #check
        let arrived = (client, element);
        let part = #part;
        out.send(#channel, Instance::new(#role, #member, part), #element);
    }
}
