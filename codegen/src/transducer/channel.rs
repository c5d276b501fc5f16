//! The fields of `Inputs` and `Outputs`.

use super::Transducer;
use super::element::Element;
use crate::closures::payload;
use crate::state::part_of;
use proc_macro2::TokenStream;
use quote::quote;
use suki_ir::{Op, OperatorId};
use suki_physical::{Members, Tag};
use syn::Type;

impl Transducer<'_> {
    /// Returns the element type of an operator's field of `Outputs`: the member and partition, if they vary, and the payload.
    fn outgoing_type(&self, id: OperatorId) -> TokenStream {
        let sent = payload(self.plan, id);
        let Some(channel) = self.plan.is_channel(id).then(|| self.plan.topology.channel(id)) else {
            return quote!(#sent);
        };
        let to = self.plan.marker(self.plan.program.root_of(channel.to));
        let member = (channel.route.members == Members::Addressed).then(|| quote!(MemberId<#to>,));
        let part = channel.key().map(|_| quote!(u32,));
        if member.is_some() || part.is_some() { quote!((#member #part #sent)) } else { quote!(#sent) }
    }

    /// Code that adds an element to the field of its channel.
    pub(super) fn leave(&self, id: OperatorId, element: &Element, ty: &Type) -> TokenStream {
        let (field, whole, channel) = (self.plan.outgoing(id), self.take(element, ty), self.plan.topology.channel(id));
        let outputs = &self.outputs;
        let Some(key) = channel.key() else { return quote!(#outputs.#field.push(#whole);) };
        let [member, sent, part] = ["member", "sent", "part"].map(|role| self.variable(id, role));
        let member = (channel.route.members == Members::Addressed).then(|| quote!(#member,));
        let me = (channel.tag == Some(Tag::Member)).then(|| self.me());
        // The key is computed from the element as it arrives: with its sender, without its receiver.
        let bind = match (&member, &me) {
            (None, None) => quote!(let #sent = #whole;),
            (None, Some(me)) => quote!(let #sent = (#me, #whole);),
            (Some(_), None) => quote!(let (#member #sent) = #whole;),
            (Some(_), Some(me)) => quote!(let (#member #sent) = #whole; let #sent = (#me, #sent);),
        };
        let route = self.call(id, "route", key, &[quote!(&#sent)]);
        let chosen = part_of(&quote!(&#route), self.plan.topology.partitions(channel.to));
        let payload = if me.is_some() { quote!(#sent.1) } else { quote!(#sent) };
        quote! {
            #bind
            let #part = #chosen;
            #outputs.#field.push((#member #part, #payload));
        }
    }

    /// The methods that [`log_part`](super::log_part) names.
    pub(super) fn log_parts(&self) -> TokenStream {
        let methods = self.plan.entries(self.at).into_iter().filter_map(|id| {
            let Op::RecoverPart { log, key, .. } = self.plan.op(id) else { return None };
            let (name, ty) = (super::log_part(self.plan, id), self.element_type(id));
            let element = self.result(id);
            let key = self.call(id, "route", key, &[quote!(#element)]);
            let part = part_of(&quote!(&#key), self.plan.topology.partitions(self.at));
            let docs = format!(" The part that has an element in its log `{log}`.");
            Some(quote! {
                #[doc = #docs]
                pub fn #name(&self, #element: &#ty) -> u32 { #part }
            })
        });
        methods.collect()
    }

    /// The struct `Inputs`.
    pub(super) fn inputs(&self) -> TokenStream {
        let fields = self.plan.entries(self.at).into_iter().map(|id| {
            let (name, ty) = (self.field_name(id), self.element_type(id));
            let place = self.plan.source.place(self.plan.operator(id).span);
            let list = quote!(Vec<#ty>);
            let (what, ty) = match self.plan.op(id) {
                Op::Interval { period_ms, .. } => {
                    (format!("How often the timer of {period_ms} ms has fired"), quote!(u32))
                }
                Op::PersistTo { log } => (format!("Stored in log `{log}`"), list),
                Op::Recover { log, .. } | Op::RecoverPart { log, .. } => {
                    (format!("Found in log `{log}` at the start"), list)
                }
                Op::Random { period_ms, .. } => (format!("A random number every {period_ms} ms"), quote!(Vec<u64>)),
                Op::Members { of, .. } => (format!("Changes of `{}`", self.plan.location_name(*of)), list),
                Op::SourceIter { .. } => ("Set before the first step, which emits the items".into(), quote!(bool)),
                _ => (format!("Arrived from `{}`", self.plan.location_name(self.plan.from(id))), list),
            };
            let docs = format!(" {what}, {place}.");
            quote!(#[doc = #docs] pub #name: #ty)
        });
        quote! {
            #[doc = " The inputs of the next step, which drains them."]
            #[derive(Clone, Debug, Default)]
            pub struct Inputs { #(#fields,)* }
        }
    }

    /// The struct `Outputs`.
    pub(super) fn outputs(&self) -> TokenStream {
        let fields = self.plan.exits(self.at).into_iter().map(|id| {
            let (name, ty) = (self.plan.outgoing(id), self.outgoing_type(id));
            let place = self.plan.source.place(self.plan.operator(id).span);
            let what = match self.plan.op(id) {
                Op::Output { port, .. } => format!("Leaves by port `{port}`"),
                Op::PersistTo { log } => format!("Goes to disk, to log `{log}`"),
                op => {
                    let to = op.target().map_or("", |to| self.plan.location_name(to));
                    match op {
                        Op::Broadcast { key: None, .. } => format!("A copy to each of `{to}`"),
                        Op::Broadcast { .. } => format!("A copy to this part of each of `{to}`"),
                        Op::Demux { .. } => format!("Each to its member of `{to}`"),
                        Op::Replicate { .. } => format!("A copy to each part of `{to}`"),
                        Op::Exchange { .. } | Op::Send { key: Some(_), .. } => format!("Each to its part of `{to}`"),
                        _ => format!("To `{to}`"),
                    }
                }
            };
            let docs = format!(" {what}, {place}.");
            quote!(#[doc = #docs] pub #name: Vec<#ty>)
        });
        let versions = self.plan.reports_at(self.at).map(|id| {
            let name = self.plan.outgoing(id);
            quote!(#[doc = " The latest version of the cluster that this member has completed."] pub #name: Option<u64>,)
        });
        let log = self.plan.inspects(self.at).then(|| self.plan.log_field(self.at));
        let log = log.map(|log| quote!(#[doc = " Lines for the log of the process."] pub #log: Vec<String>,));
        quote! {
            #[doc = " The outputs of all steps since it was last emptied."]
            #[derive(Clone, Debug, Default)]
            pub struct Outputs { #(#fields,)* #(#versions)* #log }
        }
    }
}
