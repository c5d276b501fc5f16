//! The `closures` crate: each closure of the program as a function with a signature.

use crate::hashed::FixedOrder;
use crate::plan::Plan;
use crate::print;
use crate::types::{borrows, components, pair, with_lifetime};
use proc_macro2::{Ident, TokenStream};
use quote::quote;
use suki_ir::{Closure, Op, OperatorId, Shape, connectors};
use syn::Type;
use syn::visit_mut::VisitMut;

/// `closures/src/lib.rs`.
pub(crate) fn file(plan: &Plan) -> String {
    let operators = plan.order().collect::<std::collections::BTreeSet<_>>();
    let functions: Vec<Function> = operators.into_iter().flat_map(|id| functions_of(plan, id)).collect();
    let dynamic = crate::untyped_closures::module(plan, &functions);
    // A function hides an item of the program that has its name.
    let is_hidden = |name: &str| plan.functions.contains(name) || connectors::is_function(plan.program, name);
    let hides = functions.iter().any(|function| is_hidden(&function.name));
    // This crate declares no types, so only its imports can hide one of the program.
    let scope = if hides || plan.declares_standard_name() {
        quote! { use messages::*; }
    } else {
        TokenStream::new()
    };
    let (functions, imports) = (functions.iter().map(|function| function.tokens(plan, &scope)), plan.imports());
    let docs = format!(
        " The closures of `{}`, one function each, named after the streams that they define.",
        plan.source.name
    );
    print::file(
        quote! {
            #![doc = #docs]
            #![allow(non_snake_case, unused, clippy::all, reason = "closures are written as in the program")]

            #imports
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
    family: Type,
    pub parameters: Vec<Type>,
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
        family: plan.marker(plan.program.family(plan.at(id))),
        parameters,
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
            vec![function("init", made, vec![], Returned::Type(connector(plan, id)))]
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
        uses_self_id(self.closure).then_some(&self.family)
    }

    /// The function; its body begins with `scope` if that has any imports.
    fn tokens(&self, plan: &Plan, scope: &TokenStream) -> TokenStream {
        let name = print::ident(&self.name);
        let mut closure = self.closure.closure();
        FixedOrder.visit_expr_closure_mut(&mut closure);
        let syn::ExprClosure { inputs, body, .. } = closure;
        let lends = self.parameters.iter().any(lends);
        let types = self.parameters.iter().map(|ty| if lends { with_lifetime(ty) } else { ty.clone() });
        let types: Vec<TokenStream> = types.map(|ty| quote!(#ty)).collect();
        let (parameters, start) = Plan::parameters(scope, inputs.iter(), &types);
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
        let own = self.own_id().map(|family| quote!(own_id: MemberId<#family>,));
        let bind = self.own_id().map(|_| quote!(let self_id = move || own_id;));
        let place = format!(" {}", plan.source.place(self.closure.span()));
        let start = if start.is_empty() { scope.clone() } else { start };
        let body = match (&*body, &bind) {
            (syn::Expr::Block(block), None) if block.label.is_none() => {
                let statements = &block.block.stmts;
                quote!(#(#statements)*)
            }
            _ => quote!(#bind #body),
        };
        // The body of a closure without result may end in an expression of another type: `marks.note(..)` returns a
        // `bool`.
        quote! {
            #[doc = #place]
            #[inline]
            pub fn #name #generics(#own #parameters) #result { #start #body }
        }
    }
}

/// Whether a parameter contains references that the result may contain too.
fn lends(ty: &Type) -> bool {
    match ty {
        Type::Reference(reference) => borrows(&reference.elem),
        other => borrows(other),
    }
}

/// Returns the type of the connector of an [`Op::Read`] or [`Op::Write`].
pub(crate) fn connector(plan: &Plan, id: OperatorId) -> Type {
    let name = connectors::uses_of(plan.op(id)).first().and_then(|used| connectors::function_type(&used.function));
    let name = print::ident(name.expect("the operator has a connector"));
    syn::parse_quote!(messages::#name)
}

/// The second component of the elements of a demux.
pub(crate) fn payload(plan: &Plan, id: OperatorId) -> Type {
    let sent = plan.types.element(plan.input(id, 0));
    match plan.op(id) {
        Op::Demux { .. } => components(sent, 2).and_then(|mut items| items.pop()).unwrap_or_else(|| sent.clone()),
        _ => sent.clone(),
    }
}
