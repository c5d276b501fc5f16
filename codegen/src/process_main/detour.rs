//! Code for rerouting elements of another plan: the signatures of the channels, and their routes.

use super::Glue;
use crate::closures;
use crate::state::{Hop, Variant};
use crate::stored_names::stored;
use proc_macro2::{Literal, TokenStream};
use quote::quote;
use suki_ir::Op;
use suki_physical::{Channel, Tag};

impl Glue<'_> {
    /// Returns `Node::translate`, if this is a root process that needs it.
    pub(super) fn detour(&self) -> Option<TokenStream> {
        let is_here = |channel: &Channel| self.process.locations.contains(&self.plan.program.root_of(channel.to));
        let known = self.plan.topology.channels.iter().zip(self.plan.hops());
        let known: Vec<_> = known.filter(|(channel, hop)| hop.signature.is_some() && is_here(channel)).collect();
        let variants = known.iter().flat_map(|(channel, hop)| hop.variants.iter().map(|it| self.variant(channel, it)));
        let variants: Vec<TokenStream> = variants.collect();
        (!variants.is_empty()).then(|| {
            quote! {
                #[cfg(feature = "durable")]
                #[allow(clippy::all, reason = "types are those of the operators")]
                fn translate(&self, signature: u64, payload: &[u8], out: &mut Vec<u8>) -> Result<Option<u16>, WireError> {
                    match signature { #(#variants)* _ => Err(WireError::Control) }
                }
            }
        })
    }

    /// Returns `Node::interface`, and in a root process `Node::part`, which routes the elements of other plans and programs.
    pub(super) fn ports(&self) -> TokenStream {
        let plan = self.plan;
        let interface = plan.interface(|id| stored(plan.wire_type(id)).to_string());
        let is_routed = |(channel, hop): &(&Channel, &Hop)| {
            let is_keyed_input = channel.tag == Some(Tag::Client) && channel.key().is_some();
            (hop.signature.is_some() || is_keyed_input)
                && self.process.locations.contains(&plan.program.root_of(channel.to))
        };
        let routed = plan.topology.channels.iter().zip(plan.hops()).filter(is_routed);
        let is_durable_only = |channel: &Channel| channel.tag != Some(Tag::Client) || channel.key().is_none();
        let arms: Vec<TokenStream> = routed
            .filter_map(|(channel, _)| {
                let (arm, condition) =
                    (self.part(channel)?, is_durable_only(channel).then(|| quote!(#[cfg(feature = "durable")])));
                Some(quote!(#condition #arm))
            })
            .collect();
        let part = (!arms.is_empty()).then(|| {
            quote! {
                #[allow(clippy::match_single_binding, reason = "the arms depend on a feature")]
                fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
                    match (channel, from) { #(#arms)* _ => Ok(0) }
                }
            }
        });
        quote!(fn interface(&self) -> &'static str { #interface } #part)
    }

    /// The arm that makes an element of a channel from one of its variant.
    fn variant(&self, channel: &Channel, Variant { signature, stages }: &Variant) -> TokenStream {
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
        let (signature, number) = (Literal::u64_unsuffixed(*signature), Literal::u16_unsuffixed(channel.number));
        let written = plan.forms.written(&plan.wire_type(channel.id), &quote!(x));
        quote!(#signature => {
            let x = suki_runtime::decode_if_possible!(#read, payload)? #value;
            #(#stages)*
            <suki_runtime::wire::Wire as suki_runtime::wire::Codec>::encode(#written, out).map(|()| Some(#number))
        })
    }

    /// The arm for a hop to a fault domain whose root process is here; none if there is nothing to choose or to check.
    fn part(&self, channel: &Channel) -> Option<TokenStream> {
        let plan = self.plan;
        if channel.key().is_none() {
            let (number, ty) = (Literal::u16_unsuffixed(channel.number), plan.wire_type(channel.id));
            let value = plan.forms.read(&ty);
            let checked = quote!((#number, Sender::Client(_)) => { let _: #ty = #value; Ok(0) });
            return (channel.tag == Some(Tag::Client)).then_some(checked);
        }
        let decoded = plan.forms.decoded(&plan.wire_type(channel.id));
        let ((pattern, element), route) =
            (self.arrival(channel, quote!(#decoded?)), closures::name(plan, channel.id, "route"));
        let part = crate::state::part_of(&quote!(&::closures::#route(&#element)), plan.topology.partitions(channel.to));
        Some(quote!(#pattern => Ok(#part),))
    }
}
