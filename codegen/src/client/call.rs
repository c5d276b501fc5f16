//! How an application calls an input: with all of the element but what the client knows.

use super::ports::{Port, Ports};
use crate::hashed::FixedOrder;
use crate::plan::Plan;
use crate::print;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use suki_calls::Part;
use suki_ir::Clause;
use syn::Type;
use syn::visit_mut::VisitMut;

/// What an application gives for an element.
pub(super) struct Parameter {
    pub name: Ident,
    pub ty: Type,
}

/// A call of an input.
pub(super) struct Call {
    pub parameters: Vec<Parameter>,
    /// The element, made of the parameters, with numbers that are 0.
    pub element: TokenStream,
    /// Statements that number `element`, a mutable reference, as `call` says.
    pub number: TokenStream,
}

/// The outputs that answer an input.
pub(super) fn answers<'a>(plan: &Plan, ports: &'a Ports<'a>, input: &Port) -> Vec<&'a Port<'a>> {
    let outputs = plan.program.clauses().filter_map(|clause| match clause {
        Clause::Answer { input: of, output, .. } if of == input.name => ports.output(output),
        _ => None,
    });
    outputs.collect()
}

/// How an application calls an input.
pub(super) fn call(plan: &Plan, port: &Port) -> Call {
    let part = port.part(plan);
    let mut call = Call { parameters: Vec::new(), element: TokenStream::new(), number: TokenStream::new() };
    call.element = call.add(plan, part, &quote!(element), true);
    call
}

impl Call {
    /// Adds a part that lies at `place`; its expression.
    fn add(&mut self, plan: &Plan, part: Part, place: &TokenStream, is_root: bool) -> TokenStream {
        match part {
            Part::Given { name, ty } => {
                let name = print::ident(&name);
                self.parameters.push(Parameter { name: name.clone(), ty: qualified(plan, *ty) });
                quote!(#name)
            }
            Part::Number { field, is_member } => {
                let place = if is_root { quote!(*#place) } else { place.clone() };
                let (value, zero) = match field {
                    "target" if is_member => {
                        (quote!(::messages::MemberId::new(call.target)), quote!(::messages::MemberId::new(0)))
                    }
                    _ => {
                        let field = print::ident(field);
                        (quote!(call.#field), quote!(0))
                    }
                };
                self.number.extend(quote!(#place = #value;));
                zero
            }
            Part::Tuple(parts) => {
                let parts = parts.into_iter().enumerate().map(|(position, part)| {
                    let position = Literal::usize_unsuffixed(position);
                    self.add(plan, part, &quote!(#place.#position), false)
                });
                let parts: Vec<TokenStream> = parts.collect();
                quote!((#(#parts,)*))
            }
            Part::Struct(name, parts) => {
                let parts = parts.into_iter().map(|(field, part)| {
                    let part = self.add(plan, part, &quote!(#place.#field), false);
                    quote!(#field: #part)
                });
                let parts: Vec<TokenStream> = parts.collect();
                quote!(::messages::#name { #(#parts),* })
            }
        }
    }
}

/// Converts the type of a field or an element for generated code.
fn qualified(plan: &Plan, mut ty: Type) -> Type {
    FixedOrder.visit_type_mut(&mut ty);
    plan.declared.qualified(ty)
}
