//! Expressions.

use super::pattern::{Match, Names};
use super::{Lineage, Value};
use crate::limits;
use quote::ToTokens;

impl Lineage<'_> {
    /// Pays for copying `value`; false when reading this closure has cost enough.
    pub(super) fn spend(&self, value: &Value) -> bool {
        let left = self.fuel.get().checked_sub(value.size());
        self.fuel.set(left.unwrap_or(0));
        left.is_some()
    }

    /// Everything that a closure of one parameter may yield.
    pub(super) fn applied(&self, closure: &syn::ExprClosure, argument: Value, depth: u32) -> Vec<Value> {
        let mut parameters = closure.inputs.iter();
        let (Some(parameter), None, None) = (parameters.next(), parameters.next(), &closure.asyncness) else {
            return vec![Value::Unknown];
        };
        let bound = self.bind(parameter, &argument, depth);
        self.in_each_way(&bound, &Names::new(), &closure.body, depth)
    }

    pub(super) fn in_each_way(&self, bound: &Match, names: &Names, body: &syn::Expr, depth: u32) -> Vec<Value> {
        let mut results = Vec::new();
        for way in &bound.ways {
            let inner: Names = names.iter().chain(way).cloned().collect();
            if !inner.iter().all(|(_, value)| self.spend(value)) {
                return vec![Value::Unknown];
            }
            results.extend(self.tail(body, &inner, depth));
            if results.len() > limits::LINEAGE_WAYS_MAX {
                return vec![Value::Unknown];
            }
        }
        results
    }

    /// Everything that an expression in tail position may yield.
    pub(super) fn tail(&self, expression: &syn::Expr, names: &Names, depth: u32) -> Vec<Value> {
        let Some(depth) = depth.checked_sub(1).filter(|_| self.spend(&Value::Unknown)) else {
            return vec![Value::Unknown];
        };
        match expression {
            syn::Expr::Paren(inner) => self.tail(&inner.expr, names, depth),
            syn::Expr::Group(inner) => self.tail(&inner.expr, names, depth),
            syn::Expr::Block(block) if block.label.is_none() => self.block(&block.block, names, depth),
            syn::Expr::If(branch) => {
                let (taken, tested) = self.condition(&branch.cond, names, depth);
                let body = syn::Expr::Block(syn::ExprBlock {
                    attrs: Vec::new(),
                    label: None,
                    block: branch.then_branch.clone(),
                });
                let mut results = self.in_each_way(&taken, names, &body, depth);
                let first = results.len();
                match &branch.else_branch {
                    Some((_, other)) if !taken.sure => results.extend(self.tail(other, names, depth)),
                    None if !taken.sure => results.push(Value::Unknown),
                    _ => {}
                }
                self.fork(tested, &[first, results.len() - first]);
                results
            }
            syn::Expr::Match(choice) => self.choice(choice, names, depth),
            syn::Expr::MethodCall(call) if matches!(call.method.to_string().as_str(), "then_some" | "then") => {
                self.then_some(call, names, depth)
            }
            syn::Expr::MethodCall(call) if !is_identity(call) => self.method(call, names, depth),
            syn::Expr::Call(call) => self.call(call, names, depth),
            other => vec![self.simple(other, names, depth)],
        }
    }

    /// The one value of an expression.
    pub(super) fn value(&self, expression: &syn::Expr, names: &Names, depth: u32) -> Value {
        // Its forks make no difference, or it is unknown.
        let forks = self.forks.take();
        let results = self.tail(expression, names, depth);
        self.forks.replace(forks);
        match results.split_first() {
            Some((first, rest)) if rest.iter().all(|other| other == first) => first.clone(),
            _ => Value::Unknown,
        }
    }

    fn simple(&self, expression: &syn::Expr, names: &Names, depth: u32) -> Value {
        match expression {
            syn::Expr::Reference(inner) if inner.mutability.is_none() => self.value(&inner.expr, names, depth),
            syn::Expr::Unary(unary) => {
                let value = self.value(&unary.expr, names, depth);
                match unary.op {
                    syn::UnOp::Deref(_) => value,
                    other => Value::Operation(other.to_token_stream().to_string(), vec![value]),
                }
            }
            syn::Expr::Path(path) if path.qself.is_none() => self.path(&path.path, names),
            syn::Expr::Lit(literal) => Value::Constant(literal.to_token_stream().to_string()),
            syn::Expr::Tuple(tuple) => {
                Value::Tuple(tuple.elems.iter().map(|element| self.value(element, names, depth)).collect())
            }
            syn::Expr::Field(field) => {
                let of = self.value(&field.base, names, depth);
                match &field.member {
                    syn::Member::Named(name) => of.field(&name.to_string()),
                    syn::Member::Unnamed(index) => of.field(&index.index.to_string()),
                }
            }
            syn::Expr::MethodCall(call) if is_identity(call) => self.value(&call.receiver, names, depth),
            syn::Expr::Struct(record) if record.rest.is_none() && record.qself.is_none() => {
                let Some(name) = self.items.constructor(&record.path) else { return Value::Unknown };
                let fields = record
                    .fields
                    .iter()
                    .map(|field| (field.member.to_token_stream().to_string(), self.value(&field.expr, names, depth)));
                Value::Made { name, fields: fields.collect() }
            }
            syn::Expr::Macro(call) if call.mac.path.is_ident("format") => self.text(&call.mac.tokens, names, depth),
            syn::Expr::Cast(cast) => {
                let value = self.value(&cast.expr, names, depth);
                Value::Operation(format!("as {}", cast.ty.to_token_stream()), vec![value])
            }
            syn::Expr::Binary(binary) if !is_assignment(&binary.op) => {
                let sides = [&binary.left, &binary.right].map(|side| self.value(side, names, depth));
                Value::Operation(binary.op.to_token_stream().to_string(), sides.to_vec())
            }
            _ => Value::Unknown,
        }
    }

    fn path(&self, path: &syn::Path, names: &Names) -> Value {
        if let Some(ident) = path.get_ident() {
            let name = ident.to_string();
            if let Some((_, value)) = names.iter().rev().find(|(known, _)| *known == name) {
                return if self.spend(value) { value.clone() } else { Value::Unknown };
            }
            if self.items.is_constant(&name) {
                return Value::Constant(name);
            }
        }
        match self.items.constructor(path) {
            Some(name) if name == "Option::None" || self.items.fields(&name).is_some_and(Vec::is_empty) => {
                Value::Made { name, fields: Vec::new() }
            }
            _ => Value::Unknown,
        }
    }
}

/// Whether a method yields its receiver.
fn is_identity(call: &syn::ExprMethodCall) -> bool {
    call.args.is_empty() && call.turbofish.is_none() && (call.method == "clone" || call.method == "to_owned")
}

pub(super) fn is_assignment(op: &syn::BinOp) -> bool {
    op.to_token_stream().to_string().ends_with('=')
        && !matches!(op, syn::BinOp::Eq(_) | syn::BinOp::Ne(_) | syn::BinOp::Le(_) | syn::BinOp::Ge(_))
}
