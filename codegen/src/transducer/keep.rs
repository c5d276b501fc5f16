//! Code that saves and loads the state, for durable processes. It is compiled only with the feature `durable`.

use super::freeing::frees_keys;
use super::{Field, Transducer, omission};
use crate::hash_order;
use crate::plan::Plan;
use crate::state::{Routes, Share};
use crate::stored_names::stored;
use proc_macro2::{Ident, Literal, TokenStream};
use quote::{ToTokens, quote};
use std::collections::BTreeMap;
use suki_ir::locks::LockedScan;
use suki_ir::state::has_pure_initializer;
use suki_ir::{Closure, Op, OperatorId, Shape};
use suki_physical::{Partitioning, State, Storage, WATERMARK, fingerprint};

/// The sections that an operator's state can have besides the main one.
const SECTIONS: [&str; 3] = [WATERMARK, "all", "is_over"];

/// The reason why no state is migrated to a barrier that the checker would refuse.
const NO_LAYOUT: &str = "the layout of a state behind a barrier is not known: plan the program again";

/// Returns the statement that begins a `section` of an operator's state in a snapshot. Its entries have the type `entry`.
pub(crate) fn descriptor(plan: &Plan, id: OperatorId, section: &str, entry: TokenStream) -> TokenStream {
    describe(plan, (id, section), plan.layout().state(plan, id, section), entry)
}

fn describe(plan: &Plan, (id, section): (OperatorId, &str), state: State<'_>, entry: TokenStream) -> TokenStream {
    let State { op, location, meaning, key, copied } = state;
    let (name, place) = (plan.names.get(plan.saved_as(id)), plan.source.place(plan.operator(id).span));
    let (meaning, entry) = (Literal::u64_unsuffixed(meaning), suki_ir::text::tokens(stored(entry)));
    let copied = copied.map(Literal::u8_unsuffixed).map_or_else(|| quote!(None), |side| quote!(Some(#side)));
    quote! {
        parts.of(&suki_runtime::keep::Stream {
            name: #name, part: #section, op: #op, place: #place, location: #location, meaning: #meaning, key: #key, entry: #entry,
            copied: #copied,
        });
    }
}

impl Transducer<'_> {
    /// The method `keep`, after all fields of `State` are known.
    pub(super) fn keep(&self) -> TokenStream {
        let fields = self.fields.borrow();
        let types = fields.iter().map(|field| &field.ty);
        let hash_order = hash_order::used(self.plan, self.at, &quote!(#(#types)*)).map(|map| {
            format!(
                "the program depends on the iteration order of {map}, a HashMap or HashSet; use a BTreeMap or BTreeSet"
            )
        });
        let routes = Routes::new(self.plan);
        let kept = match hash_order {
            // Replicas must iterate alike, so each has to rebuild its tables by the same steps.
            Some(why) if self.plan.is_cluster(self.at) || routes.has_refused_barrier(self.at) => {
                quote!(Err(suki_runtime::keep::KeepError::new(#why)))
            }
            hash_order => {
                let hash_order = hash_order.map(|why| quote!(parts.reads_hash_order(#why);));
                let form = Literal::u64_unsuffixed(self.fingerprint());
                let (owners, staged) = (self.owners(), self.staged_owners());
                let kept = fields.iter().map(|field| match owners.get(&field.name) {
                    Some((id, part)) => self.keep_stream(field, *id, part, &routes),
                    None if self.is_mute_flag(&field.name) => TokenStream::new(),
                    None if self.is_barrier_field(&field.name) => {
                        let kept = keep_plain(field);
                        quote!(if !parts.is_migration() { #kept })
                    }
                    None => {
                        staged.get(&field.name).map_or_else(|| keep_plain(field), |id| self.keep_staged(field, *id))
                    }
                });
                let watermarks = self.plan.split_windows_of(self.at).map(|id| {
                    let descriptor = descriptor(self.plan, id, "", self.element_type(id).to_token_stream());
                    let operator = Literal::u32_unsuffixed(id.0);
                    quote!(#descriptor parts.split_window(#operator);)
                });
                let refusal = routes.has_refused_barrier(self.at).then(
                    || quote!(if parts.is_migration() { return Err(suki_runtime::keep::KeepError::new(#NO_LAYOUT)); }),
                );
                quote!(#refusal #hash_order parts.form(#form)?; #(#kept)* #(#watermarks)* Ok(()))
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
    pub(super) fn owners(&self) -> BTreeMap<Ident, (OperatorId, &'static str)> {
        let here = self.plan.order().filter(|id| self.plan.at(*id) == self.at);
        let states = here.filter(|id| self.plan.storage(*id) != Storage::None && !self.plan.belongs_to_barrier(*id));
        let names = states.flat_map(|id| {
            let own = (crate::print::ident(self.plan.names.get(id)), (id, ""));
            let parts = SECTIONS.map(|part| (crate::print::ident(&self.plan.names.part(id, part)), (id, part)));
            parts.into_iter().chain([own])
        });
        names.collect()
    }

    /// Returns the code for a field of [`Self::staged_owners`]. A snapshot may have it without a stream.
    fn keep_staged(&self, field: &Field, id: OperatorId) -> TokenStream {
        let (name, is_split) = (&field.name, self.plan.is_split_window(id));
        let kept = match self.plan.op(id) {
            _ if self.plan.is_parser(id) => return TokenStream::new(),
            Op::Window { .. } => quote!({
                #[allow(unused_imports, reason = "only elements without `Serialize` need it")]
                use suki_runtime::staged::UnsavableWindows as _;
                self.#name.keep(stringify!(#name), #is_split, parts)?;
            }),
            _ => keep_plain(field),
        };
        let omitted = omission::report(self.plan.program, &field.ty);
        if self.plan.is_per_epoch(id) {
            return quote!(#omitted if !parts.is_migration() { #kept });
        }
        let descriptor = descriptor(self.plan, id, "", self.element_type(id).to_token_stream());
        quote!(#descriptor #omitted parts.is_unnamed(stringify!(#name)); #kept)
    }

    /// Returns the code for a `section` of an operator's state.
    fn keep_stream(&self, field: &Field, id: OperatorId, section: &str, routes: &Routes<'_>) -> TokenStream {
        if let Some(kept) = self.keep_locked(field, id, routes) {
            return kept;
        }
        let Field { name, ty, .. } = field;
        let is_list = arguments(ty).is_some_and(|(kind, _)| kind == "Vec");
        // The state of these three operators is a value of the program, which may be a `Vec` that does not start empty.
        let (entry, saved) = match self.plan.op(id) {
            Op::Scan { .. } | Op::Fold { .. } if is_list => {
                let (unnamed, whole) = (keep_plain(field), quote!(suki_runtime::keep!(parts, self, #name);));
                let is_unnamed = quote!(parts.is_unnamed(stringify!(#name)));
                (ty.clone(), quote!(if #is_unnamed { self.#name.clear(); #unnamed } else { #whole }))
            }
            Op::DeferTick { init: Some(_) } if is_list => {
                let (entry, saved) = self.saved_entries(field, id, section, routes);
                (entry, quote!(if parts.is_saved() { self.#name.clear(); } #saved))
            }
            _ if is_list && self.plan.storage(id) != Storage::Elements => return keep_plain(field),
            _ => self.saved_entries(field, id, section, routes),
        };
        let mut state = self.plan.layout().state(self.plan, id, section);
        state.copied = state.copied.or((map_of(ty).is_some() && routes.has_copied_entries(id)).then_some(0));
        let descriptor = describe(self.plan, (id, section), state, entry);
        let saved = if self.plan.is_per_epoch(id) {
            quote!(if parts.per_epoch() { #saved })
        } else {
            let initial = self.keep_initial(id).filter(|_| section.is_empty());
            quote!(#initial #saved)
        };
        let omitted = omission::report(self.plan.program, ty);
        if self.plan.is_transient(id) { quote!(#descriptor parts.skip();) } else { quote!(#descriptor #omitted #saved) }
    }

    /// Returns the code that records or compares the initial value, if the operator is a keyed `scan`.
    fn keep_initial(&self, id: OperatorId) -> Option<TokenStream> {
        let Op::Scan { init, .. } = self.plan.op(id) else { return None };
        if self.plan.shape(id) != Shape::Keyed || self.has_window(id) {
            return None;
        }
        let name = crate::closures::name(self.plan, id, "init");
        let member = crate::closures::uses_self_id(init).then(|| self.me());
        let is_pure = has_pure_initializer(self.plan.program, id);
        let init = if is_pure { quote!(Some(&|| closures::#name(#member))) } else { quote!(None) };
        let state = self.plan.types.state(id);
        let frees_keys = frees_keys(self.plan, id);
        Some(quote!(suki_runtime::keep_initial!(parts, #state, #init, #frees_keys);))
    }

    /// Returns the code for a `scan` with locks. The program's state is saved as in any other plan, and no migration needs the locks.
    fn keep_locked(&self, Field { name, ty, .. }: &Field, id: OperatorId, routes: &Routes<'_>) -> Option<TokenStream> {
        let locked = LockedScan::of(self.plan.op(id))?;
        let own = syn::parse2::<syn::TypeTuple>(ty.clone()).ok()?.elems.first()?.to_token_stream();
        let (entry, saved) = self.divided(&quote!(self.#name, 0), &own, (id, &locked.init, &locked.step), routes)?;
        let (descriptor, omitted) = (descriptor(self.plan, id, "", entry), omission::report(self.plan.program, &own));
        let locks = format!("the locks of {}", self.plan.names.get(id));
        Some(quote!(#descriptor #omitted #saved parts.locks(#locks, &mut self.#name.1)?;))
    }

    /// Returns the type of a section's entries, and the code that saves or loads them.
    fn saved_entries(
        &self,
        Field { name, ty, .. }: &Field,
        id: OperatorId,
        section: &str,
        routes: &Routes<'_>,
    ) -> (TokenStream, TokenStream) {
        let table = |key: &TokenStream| {
            let share = match self.plan.partitioning(id, section) {
                Partitioning::Replicated => Share::All,
                Partitioning::ByKey => routes.of(id),
                Partitioning::Unknown => Share::Unknown,
            };
            let variable = if share.reads_key() { quote!(key) } else { quote!(_) };
            quote!(suki_runtime::keep_table!(parts, self, #name, |#variable: &#key| #share);)
        };
        let whole = || (quote!(#ty), quote!(suki_runtime::keep!(parts, self, #name);));
        match arguments(ty) {
            Some((kind, arguments)) => match (kind.as_str(), &arguments[..]) {
                ("Until" | "Vec" | "Unique" | "Delta", [key]) | ("Quorum", [key, ..]) => (quote!(#key), table(key)),
                (_, [key, rest @ ..]) => (quote!(#key: (#(#rest),*)), table(key)),
                _ => whole(),
            },
            None if self.plan.storage(id) == Storage::Lattice => {
                let point = self.element_type(id).to_token_stream();
                (point.clone(), table(&point))
            }
            None => match self.plan.op(id) {
                Op::Scan { init, step } if !self.has_window(id) => {
                    self.divided(&quote!(self, #name), ty, (id, init, step), routes)
                }
                _ => None,
            }
            .unwrap_or_else(whole),
        }
    }

    /// For a scan whose state consists of tables that plans may divide. A single map may be saved entry by entry, other
    /// states are saved as a whole. `field` names the value that has the state, and the field.
    fn divided(
        &self,
        field: &TokenStream,
        ty: &TokenStream,
        (id, init, step): (OperatorId, &Closure, &Closure),
        routes: &Routes<'_>,
    ) -> Option<(TokenStream, TokenStream)> {
        let (tables, share) = routes.tables(id, init, step).filter(|_| !self.plan.is_keyed(id))?;
        if let Some((key, value)) = map_of(ty).filter(|_| routes.has_copied_entries(id)) {
            let kept = quote!(suki_runtime::keep_table!(parts, #field, |_: &#key| suki_runtime::keep::Share::All););
            return Some((quote!(#key: (#value)), kept));
        }
        let reads_key = share.reads_key();
        let variable = if reads_key { quote!(key) } else { quote!(_) };
        // The key that tells them apart is a part of the table's own.
        let of = |place: &[String]| {
            let fields = place.iter().filter_map(|field| syn::parse_str::<syn::Member>(field).ok());
            let part = (reads_key && !place.is_empty()).then(|| quote!(let key = &key #(.#fields)*;));
            part.map_or_else(|| quote!(#share), |part| quote!({ #part #share }))
        };
        if let [(table, place)] = tables.as_slice()
            && table.is_empty()
            && routes.is_saved_by_entry(init, step)
            && let Some((key, value)) = map_of(ty)
        {
            let share = of(place);
            let kept = quote!(suki_runtime::keep_table!(parts, #field, |#variable: &#key| #share););
            return Some((quote!(#key: (#value)), kept));
        }
        let has_copies = routes.has_shared_state(id) && tables.iter().all(|(table, _)| !table.is_empty());
        let taken = tables.iter().map(|(table, place)| {
            let fields: Vec<syn::Member> = table.iter().filter_map(|field| syn::parse_str(field).ok()).collect();
            let share = of(place);
            if has_copies {
                // The saved state replaces the present one, except for its tables.
                return quote! {
                    std::mem::swap(&mut into #(.#fields)*, &mut from #(.#fields)*);
                    suki_runtime::keep::take(&mut into #(.#fields)*, std::mem::take(&mut from #(.#fields)*), |#variable| is_own(#share));
                };
            }
            let into = if fields.is_empty() { quote!(into) } else { quote!(&mut into #(.#fields)*) };
            quote!(suki_runtime::keep::take(#into, from #(.#fields)*, |#variable| is_own(#share));)
        });
        let names = tables.iter().map(|(table, _)| table.join("."));
        let declared = routes.has_shared_state(id).then(|| quote!(parts.copies_outside(&[#(#names),*]);));
        let replaced = match (has_copies, tables.is_empty()) {
            (true, true) => quote!(*into = from;),
            (true, false) => quote!(let mut from = std::mem::replace(into, from);),
            (false, _) => TokenStream::new(),
        };
        let accumulators = Vec::from_iter(routes.accumulators(id).iter().map(|words| quote!([#(#words),*])));
        let accumulators = (!accumulators.is_empty()).then(|| quote!(parts.accumulators(&[#(#accumulators),*])?;));
        let equal = routes.refused_tables(id).map(|_| quote!(parts.requires_equal_copies();));
        let kept = quote! {
            #declared
            #equal
            #accumulators
            suki_runtime::keep_tables!(
                parts, #field,
                |into: &mut #ty, from: #ty, is_own: &mut dyn FnMut(suki_runtime::keep::Share) -> bool| { #replaced #(#taken)* }
            );
        };
        if self.plan.topology.parts(self.at) > 1 {
            return Some((quote!(#ty), kept));
        }
        // Between two plans that leave the state whole, nothing depends on how its step is read.
        Some((quote!(#ty), quote!(if parts.has_one_state() { suki_runtime::keep!(parts, #field); } else { #kept })))
    }

    /// Returns the schema fingerprint of the state.
    fn fingerprint(&self) -> u64 {
        let fields = self.fields.borrow();
        let fields = fields.iter().filter(|field| !self.is_mute_flag(&field.name)).map(|field| {
            let (name, ty, init) = (&field.name, &field.ty, &field.init);
            quote!(#name: #ty = #init)
        });
        let inputs = self.plan.entries(self.at).into_iter().map(|id| {
            let (name, ty) = (self.field_name(id), self.element_type(id));
            quote!(#name: #ty)
        });
        fingerprint::generated_state(self.plan, self.at, stored(TokenStream::from_iter(fields.chain(inputs))))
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
pub(super) fn arguments(ty: &TokenStream) -> Option<(String, Vec<TokenStream>)> {
    let syn::Type::Path(path) = syn::parse2::<syn::Type>(ty.clone()).ok()? else { return None };
    let last = path.path.segments.last()?;
    let segments = &path.path.segments;
    let is_ours = segments.len() == 3 && segments[0].ident == "suki_runtime" && segments[1].ident == "op";
    let is_list = segments.len() == 1 && last.ident == "Vec";
    let arguments = crate::types::arguments(last).map(ToTokens::to_token_stream).collect();
    (is_ours || is_list).then(|| (last.ident.to_string(), arguments))
}
