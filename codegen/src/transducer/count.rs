//! Instrumentation: counts the elements of streams and times operators.

use super::Transducer;
use super::element::Element;
use crate::types::is_unit;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::OperatorId;

impl Transducer<'_> {
    /// Code that counts elements of stream `id`, if instrumentation is on and the stream has a name.
    pub(super) fn count(&self, id: OperatorId, elements: &TokenStream) -> TokenStream {
        let number = self.number(id).filter(|_| self.plan.operator(id).name.is_some());
        number.map_or_else(TokenStream::new, |number| quote!(suki_runtime::profile::count(#number, #elements);))
    }

    /// Returns the code that reports an element of stream `id` to the simulator, if the stream has a name.
    pub(super) fn report(&self, id: OperatorId, element: &Element) -> Option<TokenStream> {
        let name = self.plan.operator(id).name.as_ref().filter(|_| self.plan.reports_elements)?;
        let parts = match element {
            _ if is_unit(self.element_type(id)) => Vec::new(),
            Element::One(whole) => vec![whole.lent()],
            Element::Pair(key, value) => vec![key.lent(), value.lent()],
        };
        Some(quote! {
            suki_simulator::count::element(#name, &|| {
                #[allow(unused_imports)]
                use suki_simulator::count::WithoutEncoding as _;
                suki_simulator::count::Element((#(#parts,)*)).size()
            });
        })
    }

    /// Code that starts the timing of an operator, if instrumentation is on.
    pub(super) fn begin(&self, id: OperatorId) -> TokenStream {
        self.number(id).map_or_else(TokenStream::new, |number| quote!(suki_runtime::profile::begin(#number);))
    }

    /// Code that ends the timing at the end of a step, if instrumentation is on.
    pub(super) fn end(&self) -> Option<TokenStream> {
        self.plan.counts.then(|| quote!(suki_runtime::profile::end();))
    }

    fn number(&self, id: OperatorId) -> Option<Literal> {
        u16::try_from(id.index()).ok().filter(|_| self.plan.counts).map(Literal::u16_unsuffixed)
    }
}
