//! The operators of a barrier (`suki_runtime::op::barrier`).

use super::Transducer;
use super::element::Element;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::quote;
use suki_ir::OperatorId;
use suki_ir::barrier::Step;
use syn::Type;

impl Transducer<'_> {
    /// Returns the code for an element of the input at `position`.
    pub(super) fn barrier(
        &self,
        id: OperatorId,
        step: Step,
        position: usize,
        element: &Element,
        ty: &Type,
    ) -> TokenStream {
        let partition = self.own_field("barrier_partition");
        let (name, take) = (self.result(id), || self.take(element, ty));
        let field = |ty, init| self.field(self.plan.names.get(id), ty, init);
        let version = || field(quote!(suki_runtime::op::barrier::Version), quote!(Default::default()));
        let next = || self.emit(id, &Element::owned(&name));
        match (step, position) {
            (Step::Begin, _) => {
                let (version, next) = (version(), next());
                quote!(let #name = (self.#partition, self.#version.advance()); #next)
            }
            (Step::End, _) => {
                let next = next();
                quote!(let #name = (self.#partition, 0u64); #next)
            }
            (Step::Raise, _) => {
                let (version, value, next) = (version(), take(), next());
                quote!(let #name = (self.#partition, #value); if self.#version.raise(#name.1) { #next })
            }
            (Step::Version, _) => {
                let (signal, next) = (take(), next());
                quote!(let (_, #name) = #signal; #next)
            }
            (Step::Hold, _) => {
                let (held, parts) = (self.element_type(id), Literal::u32_unsuffixed(self.plan.topology.parts(self.at)));
                let hold = field(
                    quote!(suki_runtime::op::barrier::Hold<#held>),
                    quote!(suki_runtime::op::barrier::Hold::new(#parts)),
                );
                let (input, next) = (take(), next());
                match position {
                    0 => quote!(if let Some(#name) = self.#hold.offer(#input) { #next }),
                    _ => quote!(self.#hold.signal(#input); while let Some(#name) = self.#hold.pop() { #next }),
                }
            }
            (Step::Mute, 0) => {
                let (is_muted, next) = (field(quote!(bool), quote!(false)), self.emit(id, element));
                quote!(if !self.#is_muted { #next })
            }
            (Step::Mute, _) => {
                let (is_muted, signal) = (field(quote!(bool), quote!(false)), take());
                quote!(self.#is_muted = matches!(#signal, (1.., 1..));)
            }
            (Step::Once, _) => {
                let next = self.emit(id, element);
                quote!(if self.#partition == 0 { #next })
            }
        }
    }

    /// Returns whether a field of `State` belongs to a barrier.
    pub(super) fn is_barrier_field(&self, field: &Ident) -> bool {
        self.plan.order().any(|id| self.plan.belongs_to_barrier(id) && self.field_name(id) == *field)
    }
}
