//! Code that lets a simulation reorder the input of operators (`suki_simulator::open_order`). Real processes contain none of it.
//!
//! Shuffles are fields of `State` that are empty between turns, so snapshots and schema fingerprints ignore them.

use super::Transducer;
use super::element::Element;
use super::variables::Variable;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use suki_ir::dataflow::Edge;
use suki_ir::{Op, OperatorId};
use suki_physical::Siblings;

impl Transducer<'_> {
    /// Returns the operators outside ticks that have a shuffle here, upstream ones first.
    fn shuffled(&self) -> impl Iterator<Item = OperatorId> + '_ {
        let is_shuffled = |id: &OperatorId| self.plan.reordered.contains_key(id) && !self.plan.is_fed_in_tick(*id);
        self.plan.order().filter(is_shuffled).filter(|id| self.is_here(*id))
    }

    pub(super) fn has_shuffles(&self) -> bool {
        !self.plan.reordered.is_empty() && self.shuffled().next().is_some()
    }

    /// Checks whether an operator is a `batch` that stores its elements at once.
    pub(super) fn is_plain_batch(&self, id: OperatorId) -> bool {
        matches!(self.plan.op(id), Op::Batch(_)) && !self.plan.reordered.contains_key(&id)
    }

    /// Returns the field with an operator's buffer.
    fn shuffle(&self, id: OperatorId) -> Ident {
        crate::print::ident(&self.plan.names.part(id, "shuffle"))
    }

    /// Returns the names of the methods that release and resume all shuffles.
    fn shuffle_methods(&self) -> [Variable; 2] {
        let first = self.shuffled().next().expect("the location has shuffles");
        ["release_all", "resume_all"].map(|name| self.method(first, name))
    }

    /// Returns the arguments that identify an operator and its treatment of siblings.
    fn shuffle_arguments(&self, id: OperatorId) -> TokenStream {
        let siblings = match self.plan.reordered[&id].siblings {
            Siblings::Separable => quote!(Separable),
            Siblings::Together => quote!(Together),
            Siblings::Nested => quote!(Nested),
        };
        let operator = Literal::u32_unsuffixed(id.0);
        quote!(#operator, suki_simulator::open_order::Siblings::#siblings)
    }

    /// Returns the variable for a reordered element of an operator, and the code that handles it.
    fn consume_reordered(&self, reader: OperatorId) -> (Variable, TokenStream) {
        let name = self.variable(reader, "next_in_order");
        let code = self.consumed(Edge { reader, position: 0 }, self.plan.input(reader, 0), &Element::owned(&name));
        (name, code)
    }

    /// Returns the code that collects an element for `reader`, if its input is reordered.
    pub(super) fn collect_for_reordering(&self, reader: OperatorId, element: &Element) -> Option<TokenStream> {
        self.plan.reordered.get(&reader)?;
        let (shuffle, whole) =
            (self.shuffle(reader), self.take(element, self.element_type(self.plan.input(reader, 0))));
        if self.plan.is_fed_in_tick(reader) {
            let buffer = self.variable(reader, "unordered");
            return Some(quote!(#buffer.push(#whole);));
        }
        let (name, method, outputs) =
            (self.variable(reader, "offered"), self.method(reader, "reordered"), &self.outputs);
        let order = suki_ir::key_order::start(self.plan.program, reader);
        let order = order.map(|_| quote!(suki_simulator::open_order::keep_order_of(&#name.0);));
        Some(quote! {
            let #name = #whole;
            #order
            if let Some(#name) = self.#shuffle.offer(#name) { self.#method(#name, #outputs); }
        })
    }

    /// Completes `code` of a tick, if it collects the input of the fold `id`: declares the buffer, and folds its elements at the end.
    pub(super) fn with_reordered_fold(&self, id: OperatorId, code: TokenStream) -> TokenStream {
        let is_reordered = self.plan.reordered.contains_key(&id) && self.plan.is_fed_in_tick(id);
        if !is_reordered || !self.variable(id, "unordered").occurs_in(&code) {
            return code;
        }
        let (shuffle, arguments) = (self.variable(id, "unordered"), self.shuffle_arguments(id));
        let (name, fold) = self.consume_reordered(id);
        quote! {
            let mut #shuffle = Vec::new();
            #code
            suki_simulator::open_order::permute(#arguments, &mut #shuffle);
            for #name in #shuffle { #fold }
        }
    }

    /// Returns the statement before each input of the process.
    pub(super) fn begin_siblings(&self) -> Option<TokenStream> {
        self.has_shuffles().then(|| quote!(suki_simulator::open_order::begin_siblings();))
    }

    /// Returns the code after the elements of the entry `id`, if these must be handled before all later entries.
    pub(super) fn finish_initial_elements(&self, id: OperatorId) -> TokenStream {
        let op = self.plan.op(id);
        let is_initial = op.recovers().is_some() || matches!(op, Op::SourceIter { .. });
        if is_initial && self.has_shuffles() { self.shuffling_loop(&[]) } else { TokenStream::new() }
    }

    /// Returns the loop that empties the shuffles and runs the ticks, each of which is given by its condition and its code.
    pub(super) fn shuffling_loop(&self, ticks: &[(TokenStream, TokenStream)]) -> TokenStream {
        let ticks = ticks.iter().map(|(pending, run)| quote!(if #pending { #run } else));
        let ([release, resume], outputs) = (self.shuffle_methods(), &self.outputs);
        quote!(loop { self.#release(#outputs); #(#ticks)* if !self.#resume() { break; } })
    }

    /// Returns the declarations of the shuffles, their initial values, and their methods.
    pub(super) fn shuffles(&self) -> [TokenStream; 3] {
        if !self.has_shuffles() {
            return Default::default();
        }
        let ids = Vec::from_iter(self.shuffled());
        let names = Vec::from_iter(ids.iter().map(|id| self.shuffle(*id)));
        let types = Vec::from_iter(ids.iter().map(|id| self.element_type(self.plan.input(*id, 0))));
        let arguments = ids.iter().map(|id| self.shuffle_arguments(*id));
        let may_wait = ids.iter().map(|id| self.plan.reordered[id].may_wait);
        let (elements, bodies): (Vec<_>, Vec<_>) = ids.iter().map(|id| self.consume_reordered(*id)).unzip();
        let handlers = Vec::from_iter(ids.iter().map(|id| self.method(*id, "reordered")));
        let ([release, resume], outputs) = (self.shuffle_methods(), &self.outputs);
        let methods = quote! {
            #(fn #handlers(&mut self, #elements: #types, #outputs: &mut Outputs) { #bodies })*

            #[doc = " Passes on the reordered elements, except for those that wait for the ticks."]
            fn #release(&mut self, #outputs: &mut Outputs) {
                #(for #elements in self.#names.release() { self.#handlers(#elements, #outputs); })*
                suki_simulator::open_order::begin_siblings();
            }

            #[doc = " Ends the waiting, and returns whether any element has waited."]
            fn #resume(&mut self) -> bool { #(self.#names.resume())|* }
        };
        [
            quote!(#(#names: suki_simulator::open_order::Shuffle<#types>,)*),
            quote!(#(#names: suki_simulator::open_order::Shuffle::new(#arguments, #may_wait),)*),
            methods,
        ]
    }
}
