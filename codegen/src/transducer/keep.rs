//! Code that saves and loads the state, for durable processes. It is compiled only with the feature `durable`.

use super::{Field, Transducer};
use crate::hash_order;
use crate::state::{HASH_START, Routes, Share};
use proc_macro2::{Ident, Literal, TokenStream};
use quote::{ToTokens, quote};
use std::collections::BTreeMap;
use suki_ir::state::{Meanings, copied_state, hash_tokens, key_text, types_and_constants};
use suki_ir::{Kind, Op, OperatorId};

/// The states that an operator has besides the main one.
const PARTS: [&str; 3] = ["until", "all", "is_over"];

impl Transducer<'_> {
    /// The method `keep`, after all fields of `State` are known.
    pub(super) fn keep(&self) -> TokenStream {
        let fields = self.fields.borrow();
        let types = fields.iter().map(|field| &field.ty);
        let kept = match hash_order::used(self.plan, self.at, &quote!(#(#types)*)) {
            Some(map) => {
                let why =
                    format!("the program uses the order of {map}, a HashMap or HashSet: use a BTreeMap or BTreeSet");
                quote!(Err(suki_runtime::keep::KeepError::new(#why)))
            }
            None => {
                let form = Literal::u64_unsuffixed(self.form());
                let (meanings, routes, owners) =
                    (Meanings::of(self.plan.program, &self.plan.streams), Routes::new(self.plan), self.owners());
                let kept = fields.iter().map(|field| match owners.get(&field.name) {
                    Some((id, part)) => self.keep_stream(field, *id, part, &meanings, &routes),
                    None => keep_plain(field),
                });
                quote!(parts.form(#form)?; #(#kept)* Ok(()))
            }
        };
        quote! {
            #[cfg(feature = "durable")]
            impl State {
                #[doc = " Saves the state, or replaces it by a saved one."]
                pub fn keep(
                    &mut self,
                    parts: &mut suki_runtime::keep::Parts<'_>,
                ) -> Result<(), suki_runtime::keep::KeepError> {
                    #kept
                }
            }
        }
    }

    /// The operator of each field that has a state, and which of its states that is.
    fn owners(&self) -> BTreeMap<Ident, (OperatorId, &'static str)> {
        let here = self.plan.order().filter(|id| self.plan.at(*id) == self.at);
        let states = here.filter(|id| !matches!(self.plan.op(*id), Op::Batch(_) | Op::AllTicks));
        let names = states.flat_map(|id| {
            let own = (crate::print::ident(self.plan.names.get(id)), (id, ""));
            let parts = PARTS.map(|part| (crate::print::ident(&self.plan.names.part(id, part)), (id, part)));
            parts.into_iter().chain([own])
        });
        names.collect()
    }

    /// Code for the state of an operator.
    fn keep_stream(
        &self,
        field: &Field,
        id: OperatorId,
        part: &str,
        meanings: &Meanings,
        routes: &Routes<'_>,
    ) -> TokenStream {
        let op = self.plan.op(id);
        let is_buffer = arguments(&field.ty).is_some_and(|(kind, _)| kind == "Vec")
            && !matches!(op, Op::Persist | Op::DeferTick { .. } | Op::CrossProduct);
        if is_buffer {
            return keep_plain(field);
        }
        let (stream, place) = (self.plan.names.get(id), self.plan.source.place(self.plan.operator(id).span));
        let (op_name, location) = (op.name(), self.plan.location_name(self.plan.program.family(self.at)));
        let (program, streams) = (self.plan.program, &self.plan.streams);
        let (meaning, key) = (Literal::u64_unsuffixed(meanings.get(id)), key_text(program, streams, id));
        let copied = copied_state(program, streams, id).map(Literal::u8_unsuffixed);
        let copied = copied.map_or_else(|| quote!(None), |side| quote!(Some(#side)));
        let (entry, kept) = self.saved_entries(field, id, routes);
        let entry = suki_ir::text::tokens(entry);
        quote! {
            parts.of(&suki_runtime::keep::Stream {
                name: #stream, part: #part, op: #op_name, place: #place, location: #location, meaning: #meaning, key: #key, entry: #entry,
                copied: #copied,
            });
            #kept
        }
    }

    /// The type of an operator's entries, and code that keeps them.
    fn saved_entries(
        &self,
        Field { name, ty, .. }: &Field,
        id: OperatorId,
        routes: &Routes<'_>,
    ) -> (TokenStream, TokenStream) {
        let table = |key: &TokenStream, share: Share| {
            let variable = if share.reads_key() { quote!(key) } else { quote!(_) };
            quote!(suki_runtime::keep_table!(parts, self, #name, |#variable: &#key| #share);)
        };
        let op = self.plan.op(id);
        let is_lattice = match op {
            Op::Merge => true,
            Op::Snapshot(_) => {
                !self.plan.is_value(id) || self.plan.op(self.plan.input(id, 0)).kind() != Kind::Aggregate
            }
            _ => false,
        };
        match arguments(ty) {
            Some((kind, arguments)) => match (kind.as_str(), &arguments[..]) {
                ("Until", [mark]) => (quote!(#mark), table(mark, Share::All)),
                ("Vec" | "Unique" | "Delta", [key]) | ("Quorum", [key, ..]) => {
                    (quote!(#key), table(key, routes.of(id)))
                }
                (_, [key, rest @ ..]) => (quote!(#key: (#(#rest),*)), table(key, routes.of(id))),
                _ => (quote!(#ty), quote!(suki_runtime::keep!(parts, self, #name);)),
            },
            None if is_lattice => {
                let point = self.element_type(id);
                (quote!(#point), table(&quote!(#point), Share::All))
            }
            None => self
                .divided(name, ty, id, routes)
                .unwrap_or_else(|| (quote!(#ty), quote!(suki_runtime::keep!(parts, self, #name);))),
        }
    }

    /// For a scan whose state consists of tables that plans may divide. A single map is saved entry by entry, others as a whole.
    fn divided(
        &self,
        name: &Ident,
        ty: &TokenStream,
        id: OperatorId,
        routes: &Routes<'_>,
    ) -> Option<(TokenStream, TokenStream)> {
        let Op::Scan { init, step } = self.plan.op(id) else { return None };
        let (entry, share) = routes.entries(id, init, step).filter(|_| !self.plan.is_keyed(id))?;
        let reads_key = share.reads_key();
        let variable = if reads_key { quote!(key) } else { quote!(_) };
        // The key that tells them apart is a part of the table's own.
        let of = |place: &[String]| {
            let fields = place.iter().filter_map(|field| syn::parse_str::<syn::Member>(field).ok());
            let part = (reads_key && !place.is_empty()).then(|| quote!(let key = &key #(.#fields)*;));
            part.map_or_else(|| quote!(#share), |part| quote!({ #part #share }))
        };
        if let [(table, place)] = entry.tables.as_slice()
            && table.is_empty()
            && let Some((key, value)) = map_of(ty)
        {
            let share = of(place);
            let kept = quote!(suki_runtime::keep_table!(parts, self, #name, |#variable: &#key| #share););
            return Some((quote!(#key: (#value)), kept));
        }
        let taken = entry.tables.iter().map(|(table, place)| {
            let fields: Vec<syn::Member> = table.iter().filter_map(|field| syn::parse_str(field).ok()).collect();
            let share = of(place);
            let into = if fields.is_empty() { quote!(into) } else { quote!(&mut into #(.#fields)*) };
            quote!(suki_runtime::keep::take(#into, from #(.#fields)*, |#variable| is_own(#share));)
        });
        let kept = quote! {
            suki_runtime::keep_tables!(
                parts, self, #name,
                |into: &mut #ty, from: #ty, is_own: &mut dyn FnMut(suki_runtime::keep::Share) -> bool| { #(#taken)* }
            );
        };
        if self.plan.program.parts(self.at) > 1 {
            return Some((quote!(#ty), kept));
        }
        // Between two plans that leave the state whole, nothing depends on how its step is read.
        Some((
            quote!(#ty),
            quote!(if parts.has_one_state() { suki_runtime::keep!(parts, self, #name); } else { #kept }),
        ))
    }

    /// The hash of everything that a saved state depends on: its fields, what may wait for the next step, the types of the
    /// program, and its keys. Comments are not part of it.
    fn form(&self) -> u64 {
        let fields = self.fields.borrow();
        let fields = fields.iter().map(|field| {
            let (name, ty, init) = (&field.name, &field.ty, &field.init);
            quote!(#name: #ty = #init)
        });
        let inputs = self.entries().into_iter().map(|id| {
            let (name, ty) = (self.ident(id), self.element_type(id));
            quote!(#name: #ty)
        });
        let types = types_and_constants(self.plan.program).map(|(_, item)| item.into_token_stream());
        let keys =
            self.plan.order().filter(|id| self.plan.at(*id) == self.at).filter_map(|id| match self.plan.op(id) {
                Op::KeyBy(key) | Op::Quorum { key, .. } => Some(key.closure().into_token_stream()),
                _ => None,
            });
        hash_tokens(fields.chain(inputs).chain(types).chain(keys).collect(), HASH_START)
    }
}

/// The types of keys and values of a map.
fn map_of(ty: &TokenStream) -> Option<(TokenStream, TokenStream)> {
    let syn::Type::Path(path) = syn::parse2::<syn::Type>(ty.clone()).ok()? else { return None };
    let last = path.path.segments.last().filter(|last| last.ident == "BTreeMap" || last.ident == "HashMap")?;
    let mut arguments = crate::types::arguments(last).map(ToTokens::to_token_stream);
    Some((arguments.next()?, arguments.next()?))
}

/// Code for a field that belongs to no stream: a buffer, which is empty between two turns, or a flag.
fn keep_plain(Field { name, ty, .. }: &Field) -> TokenStream {
    match arguments(ty) {
        Some((kind, arguments)) if kind == "Vec" => {
            let element = &arguments[0];
            quote!(suki_runtime::keep_table!(parts, self, #name, |_: &#element| suki_runtime::keep::Share::All);)
        }
        _ => quote!(suki_runtime::keep!(parts, self, #name);),
    }
}

/// The name and the arguments of a type that has many entries: a `Vec`, or one of `suki_runtime::op`.
fn arguments(ty: &TokenStream) -> Option<(String, Vec<TokenStream>)> {
    let syn::Type::Path(path) = syn::parse2::<syn::Type>(ty.clone()).ok()? else { return None };
    let last = path.path.segments.last()?;
    let segments = &path.path.segments;
    let is_ours = segments.len() == 3 && segments[0].ident == "suki_runtime" && segments[1].ident == "op";
    let is_list = segments.len() == 1 && last.ident == "Vec";
    let arguments = crate::types::arguments(last).map(ToTokens::to_token_stream).collect();
    (is_ours || is_list).then(|| (last.ident.to_string(), arguments))
}
