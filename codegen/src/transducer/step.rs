//! The `step` function: handles all inputs, then runs ticks until no batch is left.

use super::Transducer;
use super::element::Element;
use super::tick::Tick;
use crate::types::is_unit;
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
        let inputs = if uses(&body, "inputs") { quote!(inputs) } else { quote!(_inputs) };
        let outputs = if uses(&body, "outputs") { quote!(outputs) } else { quote!(_outputs) };
        quote! {
            #[doc = " Handles all inputs and adds to the outputs."]
            pub fn step(&mut self, #inputs: &mut Inputs, #outputs: &mut Outputs) { #body }
        }
    }

    /// Code for one field of `Inputs`.
    fn arrival(&self, id: OperatorId) -> TokenStream {
        let (name, note) = (self.ident(id), self.note(id));
        let begin = self.begin_siblings();
        if matches!(self.plan.op(id), Op::Interval { .. }) {
            let next = self.emit(id, &Element::owned(quote!(())));
            return quote!(#note for _ in 0..std::mem::take(&mut inputs.#name) { #begin #next });
        }
        if let Op::SourceIter { items, .. } = self.plan.op(id) {
            let (items, next) = (self.call(id, "", items, &[]), self.emit(id, &Element::owned(&name)));
            return quote! {
                #note
                if std::mem::take(&mut inputs.#name) {
                    for #name in #items { #begin #next }
                }
            };
        }
        if let [edge] = self.readers(id).as_slice()
            && self.is_plain_batch(edge.reader)
        {
            let batch = self.buffer(self.plan.names.get(edge.reader), self.element_type(id));
            let count = self.count(id, &quote!(inputs.#name.len()));
            let report = self.report(id, &Element::borrowed(quote!(_element)));
            let report = report.map(|report| quote!(for _element in &inputs.#name { #report }));
            return quote!(#note #count #report self.#batch.append(&mut inputs.#name););
        }
        let next = self.emit(id, &Element::owned(&name));
        quote!(#note for #name in inputs.#name.drain(..) { #begin #next })
    }

    /// The condition for running a tick, and its code.
    fn run(&self, tick @ Tick { name, batches, .. }: &Tick) -> (TokenStream, TokenStream) {
        let pending = match batches.as_slice() {
            [] => {
                let due = self.due(name);
                quote!(std::mem::take(&mut self.#due))
            }
            [one] => quote!(!self.#one.is_empty()),
            several => quote!(!(#(self.#several.is_empty())&&*)),
        };
        (pending, self.run_once(tick))
    }

    /// Returns the code that runs a tick, and then passes on the elements that leave it.
    pub(super) fn run_once(&self, Tick { name, leaving, .. }: &Tick) -> TokenStream {
        let mut leaving = leaving.clone();
        leaving.sort_by_key(|id| !suki_ir::barrier::leaves_first(self.plan.program, *id));
        let pushed = leaving.iter().map(|id| {
            let name = self.ident(*id);
            let next = self.emit(*id, &Element::owned(&name));
            quote! {
                let mut left = std::mem::take(&mut self.#name);
                for #name in left.drain(..) { #next }
                self.#name = left;
            }
        });
        quote!(self.#name(outputs); #(#pushed)*)
    }

    /// The methods of streams with several sources.
    pub(super) fn methods(&self) -> TokenStream {
        let mut ids: Vec<OperatorId> = self.plan.order().filter(|id| self.is_method(*id)).collect();
        ids.sort();
        let method = |id: OperatorId| {
            let (name, ty) = (self.ident(id), self.element_type(id));
            let body = self.fan_out(id, &Element::owned(&name));
            let outputs = if uses(&body, "outputs") { quote!(outputs) } else { quote!(_outputs) };
            let docs =
                format!(" `{}`, {}.", self.plan.names.get(id), self.plan.source.place(self.plan.operator(id).span));
            let parameter = if is_unit(ty) { quote!(()) } else { quote!(#name) };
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
