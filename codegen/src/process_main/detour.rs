//! What a process needs to pass on elements of another plan: the signatures of its channels, and their routes.

use super::Glue;
use crate::closures;
use crate::network::{self, target};
use crate::state::{Hop, Variant};
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::{Op, OperatorId};

impl Glue<'_> {
    /// `Node::hops`, and in a home `Node::part` and `Node::translate`.
    pub(super) fn detour(&self) -> TokenStream {
        let hops = self.plan.hops().iter().map(|Hop { signature, is_ordered, .. }| {
            let signature = Literal::u64_unsuffixed(signature.unwrap_or(0));
            let made = if *is_ordered { quote!(ordered) } else { quote!(new) };
            quote!(suki_runtime::Hop::#made(#signature))
        });
        let known = network::channels(self.plan).into_iter().zip(self.plan.hops()).enumerate();
        let is_here = |id| self.process.locations.contains(&self.plan.program.family(target(self.plan, id)));
        let known: Vec<_> = known.filter(|(_, (id, hop))| hop.signature.is_some() && is_here(*id)).collect();
        let variants =
            known.iter().flat_map(|(number, (id, hop))| hop.variants.iter().map(|it| self.variant(*number, *id, it)));
        let variants: Vec<TokenStream> = variants.collect();
        let translate = (!variants.is_empty()).then(|| {
            quote! {
                #[cfg(feature = "durable")]
                #[allow(clippy::all, reason = "types are those of the operators")]
                fn translate(&self, signature: u64, payload: &[u8], out: &mut Vec<u8>) -> Result<Option<u16>, WireError> {
                    match signature { #(#variants)* _ => Err(WireError::Control) }
                }
            }
        });
        let arms: Vec<TokenStream> = known.iter().filter_map(|(number, (id, _))| self.part(*number, *id)).collect();
        let part = (!arms.is_empty()).then(|| {
            quote! {
                #[cfg(feature = "durable")]
                fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
                    #[allow(unused_imports, reason = "`receive` may have it already")]
                    use suki_runtime::wire::decode;
                    match (channel, from) { #(#arms)* _ => Ok(0) }
                }
            }
        });
        quote! {
            #[cfg(feature = "durable")]
            fn hops(&self) -> &'static [suki_runtime::Hop] {
                const { &[#(#hops),*] }
            }

            #part

            #translate
        }
    }

    /// The arm that makes an element of the hop `id` from one of its variant.
    fn variant(&self, number: usize, id: OperatorId, Variant { signature, stages }: &Variant) -> TokenStream {
        let plan = self.plan;
        let (read, value) = plan.forms.reader(plan.types.element(plan.input(stages[0], 0)));
        let stages = stages.iter().map(|stage| {
            let function = closures::name(plan, *stage, "");
            match plan.op(*stage) {
                Op::Filter(_) => quote!(if !::closures::#function(&x) { return Ok(None); }),
                Op::FilterMap(_) => quote!(let Some(x) = ::closures::#function(x) else { return Ok(None) };),
                _ => quote!(let x = ::closures::#function(x);),
            }
        });
        let (signature, number) = (Literal::u64_unsuffixed(*signature), Literal::usize_unsuffixed(number));
        let written = plan.forms.written(&self.carried(id), &quote!(x));
        quote!(#signature => {
            let x = suki_runtime::decode_if_possible!(#read, payload)? #value;
            #(#stages)*
            <suki_runtime::wire::Wire as suki_runtime::wire::Codec>::encode(#written, out).map(|()| Some(#number))
        })
    }

    /// The arm for a hop to a family whose home is here; none if there is nothing to choose or to check.
    fn part(&self, number: usize, id: OperatorId) -> Option<TokenStream> {
        let (plan, from, to) = (self.plan, self.plan.from(id), target(self.plan, id));
        let (number, carried) = (Literal::usize_unsuffixed(number), self.carried(id));
        let value = plan.forms.read(&carried);
        if plan.op(id).closures().is_empty() {
            let checked = quote!((#number, Sender::Client(_)) => { let _: #carried = #value; Ok(0) });
            return plan.is_external(from).then_some(checked);
        }
        let (sender, arrived) = if plan.is_external(from) {
            (quote!(Sender::Client(client)), quote!((client, #value)))
        } else if plan.is_cluster(from) {
            (quote!(Sender::Peer(peer)), quote!((MemberId::new(peer.member), #value)))
        } else {
            (quote!(Sender::Peer(_)), value)
        };
        let (route, parts) = (closures::name(plan, id, "route"), Literal::u32_unsuffixed(plan.program.parts(to)));
        Some(quote!((#number, #sender) => Ok(suki_runtime::route::part_of(&::closures::#route(&#arrived), #parts)),))
    }
}
