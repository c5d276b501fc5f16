//! The checks of declared facts in a simulation.

use super::Transducer;
use super::element::Element;
use crate::print;
use proc_macro2::TokenStream;
use quote::{ToTokens, quote};
use suki_ir::OperatorId;
use suki_ir::check::Constraint;

impl Transducer<'_> {
    /// Returns the code that checks the facts of stream `id` on one of its elements.
    pub(super) fn check_facts(&self, id: OperatorId, element: &Element) -> TokenStream {
        let own = (0_u32..).zip(&self.plan.constraints).filter(|(_, constraint)| constraint.stream == id);
        let check = |(number, constraint): (u32, &Constraint)| {
            let Constraint { name, spans_members, spans_restarts, determinant, dependent, .. } = constraint;
            let (lent, checked) = (self.lend(element, self.element_type(id)), self.variable(id, "checked"));
            let encoded = |paths: &[Vec<String>]| {
                let fields = paths.iter().map(|path| path.iter().map(|name| member(name)).collect::<TokenStream>());
                quote!(suki_simulator::facts::Fields((#(&#checked #fields,)*)).encoded())
            };
            let (is_unique, determinant) = (dependent.is_none(), encoded(determinant));
            let dependent = encoded(dependent.as_deref().unwrap_or_default());
            quote!({
                #[allow(unused_imports)]
                use suki_simulator::facts::Opaque as _;
                let #checked = #lent;
                suki_simulator::facts::check(
                    &suki_simulator::facts::Fact::new(#number, #name, #is_unique, #spans_members, #spans_restarts),
                    &|| #determinant.zip(#dependent),
                    &|| suki_simulator::facts::Fields(#checked).text(),
                );
            })
        };
        own.map(check).collect()
    }
}

/// Returns the access to a field of a struct or a tuple, with its dot.
fn member(name: &str) -> TokenStream {
    let member = match name.parse::<usize>() {
        Ok(position) => syn::Index::from(position).into_token_stream(),
        Err(_) => print::ident(name).into_token_stream(),
    };
    quote!(.#member)
}
