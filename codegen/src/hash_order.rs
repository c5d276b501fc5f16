//! Detects programs that depend on the iteration order of a hash map in their state. A restored map has another order, so
//! replayed turns could differ from the original ones. Generated code saves such a state only for a migration.
//!
//! The analysis is based on names, and assumes a dependency when in doubt. Native operators do not use it: their state types are
//! not available as syntax, and its false positives would reject Rust programs whose snapshots work.

use crate::plan::Plan;
use crate::program_items::items;
use proc_macro2::{TokenStream, TokenTree};
use quote::ToTokens;
use std::collections::BTreeSet;
use suki_ir::syntax::{bound_names, identifiers, member_name};
use suki_ir::{LocationId, Op};
use syn::punctuated::Punctuated;
use syn::visit::{self, Visit};
use syn::{BinOp, Expr, FnArg, Pat, ReturnType, Token, Type};

const HASHED: &[&str] = &["HashMap", "HashSet"];
/// Methods whose result has the order of the map.
const ORDERED: &[&str] = &[
    "iter",
    "iter_mut",
    "into_iter",
    "keys",
    "into_keys",
    "values",
    "values_mut",
    "into_values",
    "drain",
    "retain",
    "extract_if",
    "union",
    "intersection",
    "difference",
    "symmetric_difference",
];
/// Methods that take a map and go through it.
const TAKING: &[&str] = &["extend", "chain", "zip", "from_iter"];
/// Methods that change nothing, in the condition of a `retain`.
const PURE: &[&str] =
    &["contains", "contains_key", "get", "is_empty", "is_none", "is_some", "is_none_or", "is_some_and", "len"];
/// Methods whose result is the map itself.
const ITSELF: &[&str] = &["clone", "as_ref", "as_mut", "take", "unwrap", "expect", "borrow", "to_owned"];
/// Types around a map that are not more than it.
const WRAPPERS: &[&str] = &["Option", "Box"];

/// Returns a description of a hash map in `state` whose iteration order the location `at` depends on.
pub(crate) fn used(plan: &Plan, at: LocationId, state: &TokenStream) -> Option<String> {
    let has_map = |text: &str| HASHED.iter().any(|name| text.contains(name));
    let has_map_at = |id| plan.op(id).closures().into_iter().any(|closure| has_map(closure.text()));
    if !plan.program.items.iter().any(|item| has_map(&item.text)) && !plan.order().any(has_map_at) {
        return None;
    }
    let items = items(plan.program);
    let names = Names::read(|names| {
        items.iter().for_each(|item| names.visit_item(item));
        for id in plan.order().filter(|id| plan.at(*id) == at) {
            let op = plan.op(id);
            if let Op::Scan { step, .. } | Op::Fold { step, .. } = op
                && let Some(first) = step.closure().inputs.into_iter().next()
            {
                names.define(&first, plan.types.state(id));
            }
            op.closures().into_iter().for_each(|closure| names.visit_expr_closure(&closure.closure()));
        }
    });
    if !mentions(&names.types, state) {
        return None;
    }
    let sent = plan.exits(at).into_iter().find(|id| mentions(&names.types, plan.types.element(plan.input(*id, 0))));
    let sent = sent.map(|id| format!("a value sent on `{}`", plan.names.get(id)));
    names.used.map(|name| format!("`{name}`")).or(sent)
}

/// What is known of the names in a program.
#[derive(Default)]
struct Names {
    /// The names of hash maps.
    hashed: BTreeSet<String>,
    /// The same, and types that have one somewhere.
    types: BTreeSet<String>,
    /// Variables, fields and functions that are a hash map.
    maps: BTreeSet<String>,
    /// Those that have one somewhere.
    holders: BTreeSet<String>,
    has_grown: bool,
    /// A map whose order is used.
    used: Option<String>,
}

impl Names {
    /// Passes the code to all names that are known, until there are no more.
    fn read(code: impl Fn(&mut Names)) -> Names {
        let hashed: BTreeSet<String> = HASHED.iter().map(ToString::to_string).collect();
        let mut names = Names { types: hashed.clone(), hashed, has_grown: true, ..Names::default() };
        while std::mem::take(&mut names.has_grown) {
            code(&mut names);
        }
        names
    }

    /// Whether a type is a hash map with nothing like it inside.
    fn is_map_type(&self, ty: &Type) -> bool {
        match ty {
            Type::Reference(reference) => self.is_map_type(&reference.elem),
            Type::Path(path) => path.path.segments.last().is_some_and(|last| {
                let name = last.ident.to_string();
                if WRAPPERS.contains(&name.as_str()) {
                    return crate::types::arguments(last).any(|inner| self.is_map_type(inner));
                }
                self.hashed.contains(&name) && !mentions(&self.hashed, &last.arguments)
            }),
            _ => false,
        }
    }

    fn add(&mut self, name: String, is_map: bool) {
        let names = if is_map { &mut self.maps } else { &mut self.holders };
        self.has_grown |= names.insert(name);
    }

    fn define_name(&mut self, name: &impl ToString, ty: &Type) {
        if mentions(&self.hashed, ty) {
            self.add(name.to_string(), self.is_map_type(ty));
        }
    }

    fn define(&mut self, pattern: &Pat, ty: &Type) {
        bound_names(pattern).into_iter().for_each(|name| self.define_name(&name, ty));
    }

    /// The names in `pattern` stand for `value` or parts of it.
    fn bind(&mut self, pattern: &Pat, value: &Expr) {
        let (is_map, is_holder) = (self.map(value).is_some(), self.holder(value).is_some());
        if is_map || is_holder {
            bound_names(pattern).into_iter().for_each(|name| self.add(name, is_map));
        }
    }

    /// The name of the map that `value` is.
    fn map(&self, value: &Expr) -> Option<String> {
        let known = |name: String| Some(name).filter(|name| self.maps.contains(name));
        match value {
            Expr::Path(path) => known(path.path.segments.last()?.ident.to_string()),
            Expr::Field(field) => known(member_name(&field.member)),
            Expr::Reference(inner) => self.map(&inner.expr),
            Expr::Paren(inner) => self.map(&inner.expr),
            Expr::Unary(inner) => self.map(&inner.expr),
            Expr::MethodCall(call) if ITSELF.contains(&call.method.to_string().as_str()) => self.map(&call.receiver),
            Expr::MethodCall(call) => known(call.method.to_string()),
            Expr::Call(call) => {
                let is_new = HASHED.iter().find(|name| {
                    let text = call.func.to_token_stream();
                    text.into_iter().any(|token| matches!(token, TokenTree::Ident(ident) if ident == *name))
                });
                let given = || call.args.first().and_then(|first| self.map(first));
                is_new.map(ToString::to_string).or_else(|| self.map(&call.func)).or_else(given)
            }
            _ => None,
        }
    }

    /// The name of the holder that `value` is a part of.
    fn holder(&self, value: &Expr) -> Option<String> {
        let known = |name: String| Some(name).filter(|name| self.holders.contains(name));
        match value {
            Expr::Path(path) => known(path.path.segments.last()?.ident.to_string()),
            // A field is what it was declared to be.
            Expr::Field(field) => known(member_name(&field.member)),
            Expr::Reference(inner) => self.holder(&inner.expr),
            Expr::Paren(inner) => self.holder(&inner.expr),
            Expr::Unary(inner) => self.holder(&inner.expr),
            Expr::Index(index) => self.holder(&index.expr),
            Expr::Try(inner) => self.holder(&inner.expr),
            Expr::MethodCall(call) => known(call.method.to_string()).or_else(|| self.holder(&call.receiver)),
            Expr::Call(call) => self.holder(&call.func).or_else(|| self.holder(call.args.first()?)),
            _ => None,
        }
    }

    fn goes_through(&mut self, value: &Expr) {
        if self.used.is_none() {
            self.used = self.map(value).or_else(|| self.holder(value));
        }
    }
}

impl<'a> Visit<'a> for Names {
    fn visit_item_struct(&mut self, item: &'a syn::ItemStruct) {
        if mentions(&self.types, &item.fields) {
            self.has_grown |= self.types.insert(item.ident.to_string());
        }
        visit::visit_item_struct(self, item);
    }

    fn visit_item_enum(&mut self, item: &'a syn::ItemEnum) {
        if mentions(&self.types, &item.variants) {
            self.has_grown |= self.types.insert(item.ident.to_string());
        }
        visit::visit_item_enum(self, item);
    }

    fn visit_item_type(&mut self, item: &'a syn::ItemType) {
        if mentions(&self.hashed, &item.ty) {
            self.has_grown |= self.hashed.insert(item.ident.to_string());
        }
        if mentions(&self.types, &item.ty) {
            self.has_grown |= self.types.insert(item.ident.to_string());
        }
    }

    fn visit_use_rename(&mut self, rename: &'a syn::UseRename) {
        if self.hashed.contains(&rename.ident.to_string()) {
            self.types.insert(rename.rename.to_string());
            self.has_grown |= self.hashed.insert(rename.rename.to_string());
        }
    }

    fn visit_field(&mut self, field: &'a syn::Field) {
        if let Some(name) = &field.ident {
            self.define_name(name, &field.ty);
        }
    }

    fn visit_fields_unnamed(&mut self, fields: &'a syn::FieldsUnnamed) {
        fields.unnamed.iter().enumerate().for_each(|(index, field)| self.define_name(&index, &field.ty));
    }

    fn visit_variant(&mut self, variant: &'a syn::Variant) {
        if mentions(&self.hashed, &variant.fields) {
            self.add(variant.ident.to_string(), false);
        }
        visit::visit_variant(self, variant);
    }

    fn visit_pat_tuple_struct(&mut self, pattern: &'a syn::PatTupleStruct) {
        let name = pattern.path.segments.last().map(|last| last.ident.to_string());
        if name.is_some_and(|name| self.holders.contains(&name)) {
            pattern.elems.iter().flat_map(bound_names).for_each(|name| self.add(name, false));
        }
        visit::visit_pat_tuple_struct(self, pattern);
    }

    fn visit_field_pat(&mut self, field: &'a syn::FieldPat) {
        let name = member_name(&field.member);
        let is_map = self.maps.contains(&name);
        if is_map || self.holders.contains(&name) {
            bound_names(&field.pat).into_iter().for_each(|name| self.add(name, is_map));
        }
        visit::visit_field_pat(self, field);
    }

    fn visit_signature(&mut self, signature: &'a syn::Signature) {
        if let ReturnType::Type(_, ty) = &signature.output {
            self.define_name(&signature.ident, ty);
        }
        for input in &signature.inputs {
            if let FnArg::Typed(input) = input {
                self.define(&input.pat, &input.ty);
            }
        }
    }

    fn visit_local(&mut self, local: &'a syn::Local) {
        if let Pat::Type(typed) = &local.pat {
            self.define(&typed.pat, &typed.ty);
        }
        if let Some(init) = &local.init {
            self.bind(&local.pat, &init.expr);
        }
        visit::visit_local(self, local);
    }

    fn visit_expr_let(&mut self, checked: &'a syn::ExprLet) {
        self.bind(&checked.pat, &checked.expr);
        visit::visit_expr_let(self, checked);
    }

    fn visit_expr_match(&mut self, chosen: &'a syn::ExprMatch) {
        chosen.arms.iter().for_each(|arm| self.bind(suki_ir::syntax::pattern_and_guard(arm).0, &chosen.expr));
        visit::visit_expr_match(self, chosen);
    }

    fn visit_expr_for_loop(&mut self, each: &'a syn::ExprForLoop) {
        self.goes_through(&each.expr);
        visit::visit_expr_for_loop(self, each);
    }

    fn visit_expr_method_call(&mut self, call: &'a syn::ExprMethodCall) {
        let method = call.method.to_string();
        let is_pure = method == "retain" && call.args.iter().all(is_pure);
        if ORDERED.contains(&method.as_str()) && !is_pure {
            self.goes_through(&call.receiver);
        }
        if TAKING.contains(&method.as_str()) {
            call.args.iter().for_each(|argument| self.goes_through(argument));
        }
        visit::visit_expr_method_call(self, call);
    }

    fn visit_expr_call(&mut self, call: &'a syn::ExprCall) {
        if let Expr::Path(path) = &*call.func
            && path.path.segments.last().is_some_and(|last| TAKING.contains(&last.ident.to_string().as_str()))
        {
            call.args.iter().for_each(|argument| self.goes_through(argument));
        }
        visit::visit_expr_call(self, call);
    }

    fn visit_macro(&mut self, call: &'a syn::Macro) {
        // Most macros have expressions between commas; a map among them is printed.
        let Ok(arguments) = call.parse_body_with(Punctuated::<Expr, Token![,]>::parse_terminated) else { return };
        for argument in &arguments {
            self.goes_through(argument);
            self.visit_expr(argument);
        }
    }
}

/// Whether one of `names` is in `tokens`.
fn mentions(names: &BTreeSet<String>, tokens: &impl ToTokens) -> bool {
    identifiers(tokens.to_token_stream()).iter().any(|name| names.contains(name))
}

/// Whether a condition is the same in whatever order it is asked for elements.
fn is_pure(condition: &Expr) -> bool {
    match condition {
        Expr::Closure(closure) => is_pure(&closure.body),
        Expr::Path(_) | Expr::Lit(_) => true,
        Expr::Field(field) => is_pure(&field.base),
        Expr::Paren(inner) => is_pure(&inner.expr),
        Expr::Reference(inner) => is_pure(&inner.expr),
        Expr::Unary(inner) => is_pure(&inner.expr),
        Expr::Tuple(tuple) => tuple.elems.iter().all(is_pure),
        Expr::Binary(binary) => {
            let is_change = binary.op.to_token_stream().to_string().ends_with('=')
                && !matches!(binary.op, BinOp::Eq(_) | BinOp::Ne(_) | BinOp::Le(_) | BinOp::Ge(_));
            !is_change && is_pure(&binary.left) && is_pure(&binary.right)
        }
        Expr::MethodCall(call) => {
            PURE.contains(&call.method.to_string().as_str()) && is_pure(&call.receiver) && call.args.iter().all(is_pure)
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(step: &str, expect: Option<&str>) {
        let text = format!(
            "use std::collections::{{BTreeMap, HashMap, HashSet as Names}};
             type Prices = HashMap<u64, u64>;
             enum Kind {{ Some(Names<u64>), None }}
             struct Shop {{ carts: HashMap<u64, u64>, names: Names<u64>, prices: Prices, sold: BTreeMap<u64, u64>, kind: Kind }}
             impl Shop {{
                 fn held(&self) -> &Prices {{ &self.prices }}
                 fn step(&mut self, n: u64, out: &mut Vec<u64>) {{ {step} }}
             }}"
        );
        let items = syn::parse_file(&text).expect("it is Rust").items;
        let names = Names::read(|names| items.iter().for_each(|item| names.visit_item(item)));
        assert_eq!(names.used.as_deref(), expect, "{step}");
        assert!(mentions(&names.types, &syn::parse_quote!(Vec<Shop>) as &Type));
    }

    #[test]
    fn looking_up_keys_uses_no_order() {
        check("*self.carts.entry(n).or_default() += 1; out.push(self.carts[&n]);", None);
        check("out.extend(self.sold.values()); out.push(self.names.len() as u64);", None);
        check("self.carts.retain(|key, _| *key > n && !self.names.contains(key));", None);
        check("while let Some(price) = self.prices.remove(&n) { out.push(price); }", None);
    }

    #[test]
    fn going_through_a_map_uses_its_order() {
        check("self.carts.retain(|key, _| { out.push(*key); true });", Some("carts"));
        check("out.extend(self.carts.keys());", Some("carts"));
        check("out.extend(&self.names);", Some("names"));
        check("for name in &self.names { out.push(*name); }", Some("names"));
        check("out.extend(self.held().values());", Some("held"));
        check("let Shop { names: all, .. } = self; out.extend(all.clone());", Some("all"));
        check("let all = std::mem::take(&mut self.prices); out.extend(all.into_values());", Some("all"));
        check("if let Kind::Some(all) = &self.kind { for name in all { out.push(*name); } }", Some("all"));
        check("out.push(format!(\"{:?}\", self.carts).len() as u64);", Some("carts"));
    }
}
