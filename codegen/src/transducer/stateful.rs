//! Operators outside ticks that keep state for each key.

use super::Transducer;
use super::element::{Element, Hold, Part};
use super::freeing::frees_keys;
use crate::limits::WORD_MEMBERS_MAX;
use crate::types::{components, pair};
use proc_macro2::{Delimiter, Ident, Literal, TokenStream, TokenTree};
use quote::quote;
use suki_ir::{Op, OperatorId, Shape};
use syn::Type;

impl Transducer<'_> {
    pub(super) fn unique(&self, id: OperatorId, element: &Element, ty: &Type) -> TokenStream {
        let field = self.field(
            self.plan.names.get(id),
            quote!(suki_runtime::op::Unique<#ty>),
            quote!(suki_runtime::op::Unique::new()),
        );
        let (lent, next) = (self.lend(element, ty), self.emit(id, element));
        let check = self.check_key(id, 0, &lent);
        quote!(if self.#field.insert(#lent) { #check #next })
    }

    pub(super) fn join(&self, id: OperatorId, position: usize, element: &Element, ty: &Type) -> TokenStream {
        let (key, sides) = pair(self.element_type(id));
        let (left, right) = pair(&sides);
        let kind = if self.plan.frees(id) { quote!(UniqueJoin) } else { quote!(Join) };
        let name = self.plan.names.get(id);
        let field = self.field(
            name,
            quote!(suki_runtime::op::#kind<#key, #left, #right>),
            quote!(suki_runtime::op::#kind::new()),
        );
        if position == 2 {
            return self.advance(id, position, &field, element, ty);
        }
        let side = if position == 0 { quote!(left) } else { quote!(right) };
        let (bind, key_part, value) = self.split(id, element, ty);
        let lent = key_part.lent();
        let check = self.check_new_key(id, position, &field, &lent);
        let bind = quote!(#bind #check);
        let (key, value) = (self.take_part(&key_part, &key), self.take_part(&value, [&left, &right][position]));
        let joined = self.result(id);
        let next = self.emit(id, &Element::owned(&joined));
        let passes = self.passes(id, 2, &lent);
        if self.plan.frees(id) {
            let passes = passes.map(|passes| quote!(#passes &&));
            let repeat = self.repeat(id, position);
            return quote!(#bind if #passes let Some(#joined) = self.#field.#side(#key, #value, #repeat) { #next });
        }
        let pairs = quote!(self.#field.#side(#key, #value); while let Some(#joined) = self.#field.pop() { #next });
        if let Some(passes) = passes { quote!(#bind if #passes { #pairs }) } else { quote!(#bind #pairs) }
    }

    pub(super) fn quorum(&self, id: OperatorId, position: usize, element: &Element, ty: &Type) -> TokenStream {
        let Op::Quorum { key, members: count, until, .. } = self.plan.op(id) else { return TokenStream::new() };
        let own = self.element_type(id);
        let members = self.voters(id).max(*count);
        let (wanted, all) = (Literal::u32_unsuffixed(*count), Literal::u32_unsuffixed(members));
        let voters = if members <= WORD_MEMBERS_MAX { None } else { Some(quote!(, suki_runtime::op::Many)) };
        let field = self.field(
            self.plan.names.get(id),
            quote!(suki_runtime::op::Quorum<#own #voters>),
            quote!(suki_runtime::op::Quorum::new(#wanted, #all)),
        );
        if position == 1 {
            return self.advance(id, position, &field, element, ty);
        }
        let lent = self.lend(element, ty);
        let [member, vote, found, stored] = ["member", "vote", "key", "new_key"].map(|role| self.variable(id, role));
        let (name, call) = (self.result(id), self.call(id, "", key, &[quote!(#vote)]));
        let next = self.emit(id, &Element::owned(&name));
        let repeat = self.plan.frees(id).then(|| self.repeat(id, 0));
        let frees = repeat.map_or_else(|| quote!(None), |repeat| quote!(Some(#repeat)));
        let check = self.check_key(id, 0, &quote!(#stored));
        let bind = if self.clones_argument(key) {
            let whole = self.take(element, ty);
            quote!(let (#member, #found) = #whole;)
        } else {
            quote!(let (#member, #vote) = #lent; let #found = #call;)
        };
        let vote = |position| quote!(let Some(#name) = self.#field.vote_at(#position, #found, #member.index(), #frees, |#stored| { #check }));
        let Some(until) = until else {
            let vote = vote(quote!(&()));
            return quote!(#bind if #vote { #next });
        };
        let (mark, low) = (self.call(id, "until", until, &[quote!(&#found)]), self.watermark(id, 1));
        let position = self.variable(id, "position");
        let vote = vote(if self.plan.has_window(id) { quote!(&#position) } else { quote!(&()) });
        quote!(#bind let #position = #mark; if self.#low.passes(&#position) && #vote { #next })
    }

    /// Returns the meaning of a repeated key at the input `position` of an operator that frees its state.
    fn repeat(&self, id: OperatorId, position: usize) -> TokenStream {
        if self.plan.allows_repeats(id, position) {
            return quote!(suki_runtime::op::Repeat::Allowed);
        }
        let name = self.plan.names.get(id);
        quote!(suki_runtime::op::Repeat::Violation(#name))
    }

    /// Returns the number of members that can vote. It is read from the type that rustc inferred for the votes.
    fn voters(&self, id: OperatorId) -> u32 {
        let last = |ty: &Type| if let Type::Path(path) = ty { path.path.segments.last().cloned() } else { None };
        let voter = components(self.element_type(self.plan.input(id, 0)), 2).and_then(|items| last(&items[0]));
        let marker = voter.and_then(|voter| last(crate::types::arguments(&voter).next()?));
        let at = marker.and_then(|marker| self.plan.program.location_named(&marker.ident.to_string()));
        at.map_or(0, |at| self.plan.topology.members(at))
    }

    /// Returns the test that a `key` is not below the watermark, the input at `position`; none if the operator has no watermark.
    fn passes(&self, id: OperatorId, position: usize, key: &TokenStream) -> Option<TokenStream> {
        let Op::Join { until } = self.plan.op(id) else { return None };
        let mark = self.call(id, "until", until.as_ref()?, std::slice::from_ref(key));
        let low = self.watermark(id, position);
        Some(quote!(self.#low.passes(&#mark)))
    }

    /// The field of an operator's watermark, its argument at `position`.
    fn watermark(&self, id: OperatorId, position: usize) -> Ident {
        let ty = self.element_type(self.plan.input(id, position));
        let name = self.plan.names.part(id, suki_physical::WATERMARK);
        self.field(&name, quote!(suki_runtime::op::Until<#ty>), quote!(suki_runtime::op::Until::new()))
    }

    /// Code for a new watermark: drops the state of keys below it.
    fn advance(&self, id: OperatorId, position: usize, field: &Ident, element: &Element, ty: &Type) -> TokenStream {
        let low = self.watermark(id, position);
        let (mark, until) = (self.take(element, ty), crate::closures::name(self.plan, id, "until"));
        quote!(self.#low.advance(#mark, &mut self.#field, closures::#until);)
    }

    /// Returns whether a `scan` is that of `in_order`, whose state the runtime implements.
    pub(super) fn has_window(&self, id: OperatorId) -> bool {
        suki_ir::slots::is_in_order(self.plan.op(id)) && self.plan.shape(id) != Shape::Keyed
    }

    /// Returns the code of `in_order`. It does not use the buffer `out`, which remains because snapshots have a section for it.
    fn release_in_order(
        &self,
        id: OperatorId,
        init: TokenStream,
        out: &Ident,
        element: &Element,
        ty: &Type,
    ) -> TokenStream {
        let (own, state, item) = (self.element_type(id), self.plan.types.state(id), self.result(id));
        let declared = [quote!(suki_runtime::op::InOrder<#own>), quote!(suki_runtime::op::InOrder::default())];
        let field = self.field_stored_as(self.plan.names.get(id), declared, quote!(#state), init);
        let (whole, next) = (self.take(element, ty), self.emit(id, &Element::owned(&item)));
        let [pair, released] = ["pair", "released"].map(|role| self.variable(id, role));
        quote! {
            debug_assert!(self.#out.is_empty());
            let #pair = #whole;
            let mut #released = self.#field.add(#pair.0, #pair.1);
            while let Some(#item) = #released { #next #released = self.#field.pop(); }
        }
    }

    pub(super) fn scan(&self, id: OperatorId, element: &Element, ty: &Type) -> TokenStream {
        let Op::Scan { init, step } = self.plan.op(id) else { return TokenStream::new() };
        let state = self.plan.types.state(id);
        let name = self.plan.names.get(id);
        let (item, results) = (self.result(id), self.variable(id, "results"));
        let keyed = self.plan.shape(id) == Shape::Keyed;
        let out_type = if keyed { pair(self.element_type(id)).1 } else { self.element_type(id).clone() };
        let out = self.buffer(&self.plan.names.part(id, "out"), &out_type);
        if self.has_window(id) {
            return self.release_in_order(id, self.first(id, init), &out, element, ty);
        }
        let call = |state, argument| self.call(id, "", step, &[state, argument, quote!(#results)]);
        let (bind, call, made, after) = if keyed {
            let key_type = pair(ty).0;
            let field = self.field(
                name,
                quote!(suki_runtime::op::Keyed<#key_type, #state>),
                quote!(suki_runtime::op::Keyed::new()),
            );
            let (bind, key, value) = self.split(id, element, ty);
            let argument = self.take_part(&value, &pair(ty).1);
            let lent = key.lent();
            let init_name = crate::closures::name(self.plan, id, "init");
            let member = self.variable(id, "member");
            let me = crate::closures::uses_self_id(init).then(|| self.me()).map(|me| quote!(let #member = #me;));
            let first =
                if me.is_some() { quote!(closures::#init_name(#member)) } else { quote!(closures::#init_name()) };
            // Only a new key is initialized, so the guard costs the others nothing.
            let init = match self.check_key(id, 0, &lent) {
                Some(check) => quote!(|| { #check #first }),
                None if me.is_some() => quote!(|| #first),
                None => quote!(closures::#init_name),
            };
            let made = Element::Pair(key.shared(), Part::new(&item, Hold::Owned));
            let call = if frees_keys(self.plan, id) {
                let state = self.variable(id, "state");
                let call = call(quote!(#state), argument);
                quote!(self.#field.update(#lent, #init, |#state| #call))
            } else {
                call(quote!(self.#field.state(#lent, #init)), argument)
            };
            (quote!(#bind #me), call, made, TokenStream::new())
        } else {
            let first = self.first(id, init);
            let field = self.field(name, quote!(#state), first);
            let [before, after] = self.check_step(id, &field);
            let call = self.at_partition(id, &field, call(quote!(&mut self.#field), self.take(element, ty)));
            (before, call, Element::owned(&item), after)
        };
        let next = self.emit(id, &made);
        let body = quote!(#call; #after for #item in #results.drain(..) { #next });
        // Moving the buffer out and back takes a measurable share of a short step.
        if needs_all_of_self(&body) {
            quote!(#bind let #results = &mut std::mem::take(&mut self.#out); #body self.#out = std::mem::take(#results);)
        } else {
            quote!(#bind let #results = &mut self.#out; #body)
        }
    }
}

/// Checks whether `code` uses `self` other than to access a field.
fn needs_all_of_self(code: &TokenStream) -> bool {
    let tokens: Vec<TokenTree> = code.clone().into_iter().collect();
    (0..tokens.len()).any(|at| match &tokens[at..] {
        [TokenTree::Group(group), ..] => needs_all_of_self(&group.stream()),
        [TokenTree::Ident(name), rest @ ..] if name == "self" => match rest {
            [_, _, TokenTree::Group(group), ..] if group.delimiter() == Delimiter::Parenthesis => true,
            [TokenTree::Punct(dot), TokenTree::Ident(_), ..] => dot.as_char() != '.',
            _ => true,
        },
        _ => false,
    })
}

#[cfg(test)]
mod tests {
    use crate::plan::Plan;
    use crate::transducer::Transducer;
    use crate::{Source, Types};

    /// The fingerprint of stored state covers these texts.
    #[test]
    fn a_window_is_stored_like_the_scan_that_it_replaces() {
        let text = "process p; external clients;
            let log = clients.input::<u64>(\"in\").send(p).in_order(|x| x.1);
            clients.output(\"out\", log);";
        let program = suki_ir::parse(text).0;
        let id = program.operator_ids().find(|id| program.operator(*id).op.name() == "scan").expect("it has one");
        let mut types = Types::said(&program);
        types.set_state(id, syn::parse_quote!(Waiting));
        let plan = Plan::new(&program, &types, Source { name: "a.ir", text });
        let transducer = Transducer::new(&plan, plan.at(id));
        let _ = transducer.scan(id, &super::Element::owned(&transducer.variable(id, "input")), &syn::parse_quote!(u64));
        let fields = transducer.fields.borrow();
        let [_buffer, state] = &fields[..] else { panic!("a scan has two fields") };
        assert!(state.declared[0].to_string().contains("InOrder"));
        assert_eq!(format!("{} = {}", state.ty, state.init), format!("Waiting = closures :: {}_init ()", state.name));
    }
}
