//! The `closures` crate: each closure of the program as a function with a signature.

use crate::hashed::FixedOrder;
use crate::plan::Plan;
use crate::print;
use crate::program_scope::identifiers;
use crate::types::{borrows, components, pair, with_lifetime};
use proc_macro2::{Ident, TokenStream};
use quote::quote;
use std::collections::BTreeSet;
use suki_ir::{Closure, Op, OperatorId, Shape, connectors};
use syn::Type;
use syn::visit_mut::VisitMut;

/// `closures/src/lib.rs`. Only the closure server needs the module `dynamic`.
pub(crate) fn file(plan: &Plan, is_dynamic: bool) -> String {
    let operators = plan.order().collect::<BTreeSet<_>>();
    let functions: Vec<Function> = operators.into_iter().flat_map(|id| functions_of(plan, id)).collect();
    let dynamic = is_dynamic.then(|| crate::untyped_closures::module(plan, &functions));
    let names = BTreeSet::from_iter(functions.iter().map(|function| function.name.clone()));
    let functions = functions.iter().map(|function| function.tokens(plan, &names));
    let docs = format!(
        " The closures of `{}`, one function each, named after the streams that they define.",
        plan.source.name
    );
    print::file(
        quote! {
            #![doc = #docs]
            #![allow(non_snake_case, unused, clippy::all, reason = "closures are written as in the program")]

            // An import would also take these names from the functions.
            type ClientId = suki_runtime::ClientId;
            type MemberId<L> = suki_runtime::MemberId<L>;
            #(#functions)*
            #dynamic
        },
        &[],
    )
}

/// One closure with its signature.
pub(crate) struct Function<'a> {
    pub name: String,
    closure: &'a Closure,
    /// The location whose member `self_id()` returns.
    domain: Type,
    pub parameters: Vec<Type>,
    /// Whether the first parameter is a reference that lasts only for the call.
    lends_first: bool,
    pub result: Returned,
    /// Whether the first parameter is a state that no other closure or operator reads.
    pub has_private_state: bool,
    /// Whether only the fields of that state issue the IDs of a partition.
    pub confines_ids: bool,
}

/// The result of a closure.
pub(crate) enum Returned {
    /// A value of this type.
    Type(Type),
    /// `impl IntoIterator<Item = T>`
    Items(Type),
    /// A key of which only the hash is used.
    Key,
}

/// The name of the function for a closure of an operator; `part` is empty if there is only one.
pub(crate) fn name(plan: &Plan, id: OperatorId, part: &str) -> Ident {
    print::ident(&if part.is_empty() { plan.names.get(id).to_string() } else { plan.names.part(id, part) })
}

/// The names of an operator's functions, in the order of its closures.
pub(crate) fn function_names(plan: &Plan, id: OperatorId) -> Vec<String> {
    functions_of(plan, id).into_iter().map(|function| function.name).collect()
}

/// Whether the closure uses `self_id()`; the member is then its first argument.
pub(crate) fn uses_self_id(closure: &Closure) -> bool {
    closure.mentions("self_id")
}

fn functions_of<'a>(plan: &'a Plan<'_>, id: OperatorId) -> Vec<Function<'a>> {
    let input = |position| plan.types.element(plan.input(id, position)).clone();
    let function = |part: &str, closure: &'a Closure, parameters: Vec<Type>, result: Returned| Function {
        name: name(plan, id, part).to_string(),
        closure,
        domain: plan.marker(plan.program.root_of(plan.at(id))),
        parameters,
        lends_first: !matches!(plan.op(id), Op::Map(_) | Op::FilterMap(_) | Op::FlatMap(_)),
        result,
        has_private_state: false,
        confines_ids: false,
    };
    let reference = |ty: &Type| -> Type { syn::parse_quote!(&#ty) };
    let mutable = |ty: &Type| -> Type { syn::parse_quote!(&mut #ty) };
    let own = || plan.types.element(id).clone();
    match plan.op(id) {
        Op::Map(f) => vec![function("", f, vec![input(0)], Returned::Type(own()))],
        Op::Filter(f) => vec![function("", f, vec![reference(&input(0))], Returned::Type(syn::parse_quote!(bool)))],
        Op::FilterMap(f) => {
            let own = own();
            vec![function("", f, vec![input(0)], Returned::Type(syn::parse_quote!(Option<#own>)))]
        }
        Op::FlatMap(f) => vec![function("", f, vec![input(0)], Returned::Items(own()))],
        Op::SourceIter { items, .. } => vec![function("", items, vec![], Returned::Items(own()))],
        Op::Inspect(f) => vec![function("", f, vec![reference(&input(0))], Returned::Type(syn::parse_quote!(String)))],
        Op::Reduce(step) => {
            let element = if plan.is_keyed(id) { pair(&input(0)).1 } else { input(0) };
            let unit = Returned::Type(syn::parse_quote!(()));
            vec![function("", step, vec![mutable(&element), element], unit)]
        }
        Op::KeyBy(f) => vec![function("", f, vec![reference(&input(0))], Returned::Type(pair(&own()).0))],
        Op::Scan { init, step } => {
            let state = plan.types.state(id).clone();
            let keyed = plan.shape(id) == Shape::Keyed;
            let (element, out) = if keyed { (pair(&input(0)).1, pair(&own()).1) } else { (input(0), own()) };
            let out: Type = syn::parse_quote!(&mut Vec<#out>);
            let step = function("", step, vec![mutable(&state), element, out], Returned::Type(syn::parse_quote!(())));
            let step = Function { has_private_state: true, confines_ids: plan.confines_ids(id), ..step };
            vec![function("init", init, vec![], Returned::Type(state)), step]
        }
        Op::Fold { init, step } => {
            let state = plan.types.state(id).clone();
            let element = if plan.is_keyed(id) { pair(&input(0)).1 } else { input(0) };
            let parameters = vec![mutable(&state), element];
            vec![
                function("init", init, vec![], Returned::Type(state)),
                function("", step, parameters, Returned::Type(syn::parse_quote!(()))),
            ]
        }
        Op::Quorum { key, until, .. } => {
            let vote = pair(&input(0)).1;
            let mut functions = vec![function("", key, vec![reference(&vote)], Returned::Type(own()))];
            if let Some(until) = until {
                functions.push(function("until", until, vec![reference(&own())], Returned::Type(input(1))));
            }
            functions
        }
        Op::Join { until: Some(until) } => {
            let key = pair(&own()).0;
            vec![function("until", until, vec![reference(&key)], Returned::Type(input(2)))]
        }
        Op::Read { source: made, .. } | Op::Write(made) => {
            vec![function("init", made, vec![], Returned::Type(connector(plan, id).0))]
        }
        Op::Window { time, .. } => {
            vec![function("", time, vec![reference(&own())], Returned::Type(syn::parse_quote!(u64)))]
        }
        Op::DeferTick { init: Some(init) } => vec![function("init", init, vec![], Returned::Type(own()))],
        Op::Send { key: Some(key), .. } | Op::Broadcast { key: Some(key), .. } | Op::Demux { key: Some(key), .. } => {
            vec![function("route", key, vec![reference(&own())], Returned::Key)]
        }
        Op::Exchange { key, .. } | Op::RecoverPart { key, .. } => {
            vec![function("route", key, vec![reference(&own())], Returned::Key)]
        }
        _ => Vec::new(),
    }
}

impl Function<'_> {
    /// The location whose member the closure uses, if it does: the type of its first parameter.
    pub fn own_id(&self) -> Option<&Type> {
        uses_self_id(self.closure).then_some(&self.domain)
    }

    /// Returns the function, given the `names` of all functions of its crate.
    fn tokens(&self, plan: &Plan, names: &BTreeSet<String>) -> TokenStream {
        let name = print::ident(&self.name);
        let mut closure = self.closure.closure();
        FixedOrder.visit_expr_closure_mut(&mut closure);
        let syn::ExprClosure { inputs, body, .. } = closure;
        // The references in elements and states have the lifetime `'a`, and the result may contain them too.
        let mut types = self.parameters.clone();
        let mut lends = false;
        for (position, ty) in types.iter_mut().enumerate() {
            let ty = match ty {
                Type::Reference(lent) if position == 0 && self.lends_first => &mut *lent.elem,
                ty => ty,
            };
            lends |= borrows(ty);
            *ty = with_lifetime(ty);
        }
        let types = Vec::from_iter(types.iter().map(|ty| quote!(#ty)));
        let (parameters, scoped) = plan.function(&inputs, &types, &body);
        let generics = lends.then(|| quote!(<'a>));
        let result = match &self.result {
            Returned::Type(ty) if crate::types::is_unit(ty) => quote!(),
            Returned::Type(ty) if borrows(ty) => {
                let ty = with_lifetime(ty);
                quote!(-> #ty)
            }
            Returned::Type(ty) => quote!(-> #ty),
            Returned::Items(ty) => {
                let ty = with_lifetime(ty);
                quote!(-> impl IntoIterator<Item = #ty>)
            }
            Returned::Key => quote!(-> impl serde::Serialize + use<>),
        };
        let member = plan.unused("own_id");
        let own = self.own_id().map(|domain| quote!(#member: MemberId<#domain>,));
        let bind = self.own_id().map(|_| quote!(let self_id = move || #member;));
        // The function of a stream that is called `drop` or `Some` would hide that name of the prelude.
        let prelude = (!identifiers(quote!(#inputs #body)).is_disjoint(names)).then(|| {
            quote!(
                use ::std::prelude::rust_2024::*;
            )
        });
        let body = if bind.is_none() && prelude.is_none() { scoped } else { quote!({ #prelude #bind #scoped }) };
        let place = format!(" {}", plan.source.place(self.closure.span()));
        quote! {
            #[doc = #place]
            #[inline]
            pub fn #name #generics(#own #parameters) #result #body
        }
    }
}

/// Returns the type of the connector of an [`Op::Read`] or [`Op::Write`], and its stored spelling.
pub(crate) fn connector(plan: &Plan, id: OperatorId) -> (Type, Type) {
    let name = connectors::uses_of(plan.op(id)).first().and_then(|used| connectors::function_type(&used.function));
    let name = print::ident(name.expect("the operator has a connector"));
    let library = plan.unused("connectors");
    (syn::parse_quote!(::messages::#library::#name), syn::parse_quote!(messages::#name))
}

/// The second component of the elements of a demux.
pub(crate) fn payload(plan: &Plan, id: OperatorId) -> Type {
    let sent = plan.types.element(plan.input(id, 0));
    match plan.op(id) {
        Op::Demux { .. } => components(sent, 2).and_then(|mut items| items.pop()).unwrap_or_else(|| sent.clone()),
        _ => sent.clone(),
    }
}
