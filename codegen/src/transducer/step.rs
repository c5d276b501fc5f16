//! The `step` function: handles all inputs, then runs ticks until no batch is left.

use super::Transducer;
use super::element::Element;
use super::tick::Tick;
use proc_macro2::{TokenStream, TokenTree};
use quote::quote;
use suki_ir::{Op, OperatorId};

impl Transducer<'_> {
    pub(super) fn step(&self, ticks: &[Tick]) -> TokenStream {
        let arrival = |id| [self.arrival(id), self.finish_initial_elements(id)];
        let mut body: TokenStream = self.plan.entries(self.at).into_iter().flat_map(arrival).collect();
        let runs: Vec<(TokenStream, TokenStream)> = ticks.iter().map(|tick| self.run(tick)).collect();
        match runs.as_slice() {
            _ if self.has_shuffles() => body.extend(self.shuffling_loop(&runs)),
            [] => {}
            [(pending, run)] => body.extend(quote!(while #pending { #run })),
            several => {
                let branches = several.iter().map(|(pending, run)| quote!(if #pending { #run } else));
                body.extend(quote!(loop { #(#branches)* { break; } }));
            }
        }
        body.extend(self.end());
        let (inputs, outputs) = (&self.inputs, &self.outputs);
        quote! {
            #[doc = " Handles all inputs and adds to the outputs."]
            pub fn step(&mut self, #inputs: &mut Inputs, #outputs: &mut Outputs) { #body }
        }
    }

    /// Code for one field of `Inputs`.
    fn arrival(&self, id: OperatorId) -> TokenStream {
        let (name, note, begin) = (self.result(id), self.note(id), self.begin_siblings());
        let (inputs, field) = (&self.inputs, self.field_name(id));
        if matches!(self.plan.op(id), Op::Interval { .. }) {
            let next = self.emit(id, &Element::owned(&name));
            return quote!(#note for _ in 0..std::mem::take(&mut #inputs.#field) { let #name = (); #begin #next });
        }
        if let Op::SourceIter { items, .. } = self.plan.op(id) {
            let (items, next) = (self.call(id, "", items, &[]), self.emit(id, &Element::owned(&name)));
            return quote! {
                #note
                if std::mem::take(&mut #inputs.#field) {
                    for #name in #items { #begin #next }
                }
            };
        }
        if let [edge] = self.readers(id).as_slice()
            && self.is_plain_batch(edge.reader)
            && self.plan.constraints.iter().all(|constraint| constraint.stream != id)
        {
            let batch = self.buffer(self.plan.names.get(edge.reader), self.element_type(id));
            let count = self.count(id, &quote!(#inputs.#field.len()));
            let report = self.report(id, &Element::borrowed(&name));
            let report = report.map(|report| quote!(for #name in &#inputs.#field { #report }));
            return quote!(#note #count #report self.#batch.append(&mut #inputs.#field););
        }
        let next = self.emit(id, &Element::owned(&name));
        quote!(#note for #name in #inputs.#field.drain(..) { #begin #next })
    }

    /// The condition for running a tick, and its code.
    fn run(&self, tick @ Tick { id, batches, .. }: &Tick) -> (TokenStream, TokenStream) {
        let pending = match batches.as_slice() {
            [] => {
                let due = self.due(*id);
                quote!(std::mem::take(&mut self.#due))
            }
            [one] => quote!(!self.#one.is_empty()),
            several => quote!(!(#(self.#several.is_empty())&&*)),
        };
        (pending, self.run_once(tick))
    }

    /// Returns the code that runs a tick, and then passes on the elements that leave it.
    pub(super) fn run_once(&self, Tick { id: tick, leaving, .. }: &Tick) -> TokenStream {
        let mut leaving = leaving.clone();
        leaving.sort_by_key(|id| !suki_ir::barrier::leaves_first(self.plan.program, *id));
        let pushed = leaving.iter().map(|id| {
            let (name, field, buffer) = (self.result(*id), self.field_name(*id), self.variable(*id, "buffer"));
            let next = self.emit(*id, &Element::owned(&name));
            quote! {
                let mut #buffer = std::mem::take(&mut self.#field);
                for #name in #buffer.drain(..) { #next }
                self.#field = #buffer;
            }
        });
        let (method, outputs) = (self.tick_method(*tick), &self.outputs);
        quote!(self.#method(#outputs); #(#pushed)*)
    }

    /// The methods of streams with several sources.
    pub(super) fn methods(&self) -> TokenStream {
        let mut ids: Vec<OperatorId> = self.plan.order().filter(|id| self.is_method(*id)).collect();
        ids.sort();
        let method = |id: OperatorId| {
            let (name, parameter, ty) = (self.method(id, "element"), self.result(id), self.element_type(id));
            let (body, outputs) = (self.fan_out(id, &Element::owned(&parameter)), &self.outputs);
            let docs =
                format!(" `{}`, {}.", self.plan.names.get(id), self.plan.source.place(self.plan.operator(id).span));
            quote!(#[doc = #docs] #[inline] fn #name(&mut self, #parameter: #ty, #outputs: &mut Outputs) { #body })
        };
        ids.into_iter().map(method).collect()
    }
}

/// Whether a name occurs in the code.
pub(super) fn uses(code: &TokenStream, name: &str) -> bool {
    code.clone().into_iter().any(|tree| match tree {
        TokenTree::Ident(ident) => ident == name,
        TokenTree::Group(group) => uses(&group.stream(), name),
        TokenTree::Punct(_) | TokenTree::Literal(_) => false,
    })
}
