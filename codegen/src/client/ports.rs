//! The inputs and outputs of a program, as variants of two enums.

use crate::names::{Namespace, identifier};
use crate::plan::Plan;
use crate::print;
use crate::stored_names::stored_type;
use crate::types::components;
use proc_macro2::{Ident, TokenStream};
use quote::quote;
use suki_ir::{LocationId, Op, OperatorId};
use syn::Type;

/// One input or output.
pub(super) struct Port<'a> {
    pub name: &'a str,
    pub id: OperatorId,
    /// Its variant.
    pub variant: Ident,
    /// The end of the names of its functions.
    pub function: String,
    /// The type of its elements, as clients see them.
    pub element: Type,
}

impl<'a> Port<'a> {
    /// A port that is called like none of `others`.
    fn new(name: &'a str, id: OperatorId, element: Type, others: &[Port]) -> Self {
        let function = Namespace::from_iter(others.iter().map(|other| &other.function)).unused(&identifier(name));
        Port { name, id, variant: variant(name, others), function, element }
    }

    /// Returns the parts of an input's elements that the caller and the client library provide.
    pub fn part(&self, plan: &Plan) -> suki_calls::Part {
        suki_calls::Part::of(plan.program, self.name, &stored_type(&self.element))
    }
}

/// All of them, in textual order.
pub(super) struct Ports<'a> {
    /// The external location that clients connect as, if there are inputs or outputs.
    pub external: Option<LocationId>,
    pub inputs: Vec<Port<'a>>,
    pub outputs: Vec<Port<'a>>,
}

impl<'a> Ports<'a> {
    pub fn of(plan: &'a Plan) -> Self {
        let mut ports = Ports { external: None, inputs: Vec::new(), outputs: Vec::new() };
        let mut ids: Vec<OperatorId> = plan.program.operator_ids().collect();
        ids.sort();
        for id in ids {
            match plan.op(id) {
                Op::Input { port, .. } => {
                    ports.external = plan.clients();
                    let element = plan.types.element(id).clone();
                    ports.inputs.push(Port::new(port, id, element, &ports.inputs));
                }
                Op::Output { port, .. } => {
                    ports.external = plan.clients();
                    // Elements of outputs are `(ClientId, T)`; clients get the `T`.
                    let sent = plan.types.element(plan.input(id, 0));
                    let element = components(sent, 2).and_then(|mut items| items.pop()).unwrap_or_else(|| sent.clone());
                    ports.outputs.push(Port::new(port, id, element, &ports.outputs));
                }
                _ => {}
            }
        }
        ports
    }

    pub fn input(&self, name: &str) -> Option<&Port<'a>> {
        self.inputs.iter().find(|port| port.name == name)
    }

    pub fn output(&self, name: &str) -> Option<&Port<'a>> {
        self.outputs.iter().find(|port| port.name == name)
    }

    /// Generates the enums `ClientInput` and `ClientOutput`.
    pub fn enums(&self) -> TokenStream {
        let variants = |ports: &[Port], what: &str| {
            let variants: Vec<TokenStream> = ports
                .iter()
                .map(|Port { name, variant, element, .. }| {
                    let docs = format!(" {what} `{name}`.");
                    quote!(#[doc = #docs] #variant(#element))
                })
                .collect();
            variants
        };
        let inputs = variants(&self.inputs, "An element of the input");
        let outputs = variants(&self.outputs, "An element of the output");
        quote! {
            #[doc = " A message from a client."]
            #[derive(Clone, Debug)]
            pub enum ClientInput { #(#inputs,)* }

            #[doc = " A message to a client."]
            #[derive(Clone, Debug)]
            pub enum ClientOutput { #(#outputs,)* }
        }
    }
}

/// The variant of a port: `lease-requests` becomes `LeaseRequests`, with a number if that is in use.
fn variant(port: &str, taken: &[Port]) -> Ident {
    let words = identifier(port);
    let words = words.trim_start_matches("r#").split('_').filter(|word| !word.is_empty());
    let name: String = words.map(|word| word[..1].to_uppercase() + &word[1..]).collect();
    print::ident(&suki_ir::syntax::unused_name(&name, "", |name| taken.iter().any(|port| port.variant == name)))
}
