//! The parts of a closure's argument that its variables stand for.

use crate::syntax::member_name;
use syn::visit::{self, Visit};
use syn::{Expr, Pat};

/// Field names from the outside in.
pub(in crate::check) type Path = Vec<String>;

/// How deep expressions and patterns are read.
pub(super) const DEPTH_MAX: usize = 64;

/// Where a value comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The part of the argument at this path.
    Part(Path),
    /// A tuple or struct of such values, by field.
    Fields(Vec<(String, Origin)>),
    /// Elsewhere.
    Other,
}

/// Whether a closure looks at nothing of its argument but the field `name`. What cannot be told is a no.
pub(in crate::check) fn reads_only(closure: &syn::ExprClosure, name: &str) -> bool {
    let Some(parameter) = closure.inputs.first() else { return true };
    let mut reads = Reads { name, names: Vec::new(), others: false };
    bind(parameter, Origin::Part(Path::new()), &mut reads.names, DEPTH_MAX);
    reads.visit_expr(&closure.body);
    !reads.others
}

/// Returns the variables that a parameter binds to parts of its argument, each with the path of its part.
pub(in crate::check) fn parameter_names(parameter: &Pat) -> Vec<(String, Path)> {
    let mut names = Vec::new();
    bind(parameter, Origin::Part(Path::new()), &mut names, DEPTH_MAX);
    let part = |(name, origin)| if let Origin::Part(path) = origin { Some((name, path)) } else { None };
    names.into_iter().filter_map(part).collect()
}

/// Returns the part of its argument that a closure returns at `path`, unchanged or with a literal added.
pub(in crate::check) fn returned_part(closure: &syn::ExprClosure, mut path: &[String]) -> Option<Path> {
    let (mut names, mut result) = (Vec::new(), &*closure.body);
    bind(closure.inputs.first()?, Origin::Part(Path::new()), &mut names, DEPTH_MAX);
    loop {
        result = match (result, path) {
            (Expr::Tuple(tuple), [first, rest @ ..]) => {
                path = rest;
                tuple.elems.iter().nth(first.parse().ok()?)?
            }
            (Expr::Binary(sum), []) if matches!((&sum.op, &*sum.right), (syn::BinOp::Add(_), Expr::Lit(_))) => {
                &sum.left
            }
            (Expr::MethodCall(call), _) if call.method == "clone" => &call.receiver,
            _ => break,
        };
    }
    let Origin::Part(part) = place(result, &names) else { return None };
    Some([&part[..], path].concat())
}

/// Looks for what is read of the argument besides one field.
struct Reads<'a> {
    name: &'a str,
    names: Vec<(String, Origin)>,
    others: bool,
}

impl<'ast> Visit<'ast> for Reads<'_> {
    fn visit_expr(&mut self, expression: &'ast Expr) {
        match expression {
            Expr::Path(_) | Expr::Field(_) => match place(expression, &self.names) {
                Origin::Part(path) => self.others |= path.first().is_none_or(|field| field != self.name),
                _ => visit::visit_expr(self, expression),
            },
            Expr::Macro(_) | Expr::Closure(_) => self.others = true,
            _ => visit::visit_expr(self, expression),
        }
    }
}

pub(super) fn field(origin: &Origin, name: &str) -> Origin {
    match origin {
        Origin::Part(path) => Origin::Part(path.iter().cloned().chain([name.to_string()]).collect()),
        Origin::Fields(fields) => {
            fields.iter().find(|(field, _)| field == name).map_or(Origin::Other, |(_, origin)| origin.clone())
        }
        Origin::Other => Origin::Other,
    }
}

/// Binds the names of a pattern; those of variants and slices come from elsewhere.
pub(super) fn bind(pattern: &Pat, value: Origin, names: &mut Vec<(String, Origin)>, depth: usize) {
    let Some(depth) = depth.checked_sub(1) else { return };
    match pattern {
        Pat::Ident(ident) => {
            if let Some((_, inner)) = &ident.subpat {
                bind(inner, value.clone(), names, depth);
            }
            names.push((ident.ident.to_string(), value));
        }
        Pat::Paren(inner) => bind(&inner.pat, value, names, depth),
        Pat::Reference(inner) => bind(&inner.pat, value, names, depth),
        Pat::Type(typed) => bind(&typed.pat, value, names, depth),
        Pat::Tuple(tuple) => {
            let rest = tuple.elems.iter().position(|item| matches!(item, Pat::Rest(_)));
            for (i, item) in tuple.elems.iter().enumerate() {
                let known = rest.is_none_or(|rest| i < rest);
                let part = if known { field(&value, &i.to_string()) } else { Origin::Other };
                bind(item, part, names, depth);
            }
        }
        Pat::Struct(path) if path.path.segments.len() == 1 => {
            for item in &path.fields {
                bind(&item.pat, field(&value, &member_name(&item.member)), names, depth);
            }
        }
        Pat::Struct(path) => path.fields.iter().for_each(|item| bind(&item.pat, Origin::Other, names, depth)),
        Pat::TupleStruct(path) => path.elems.iter().for_each(|item| bind(item, Origin::Other, names, depth)),
        Pat::Or(cases) => cases.cases.iter().for_each(|case| bind(case, Origin::Other, names, depth)),
        Pat::Slice(slice) => slice.elems.iter().for_each(|item| bind(item, Origin::Other, names, depth)),
        _ => {}
    }
}

/// Returns the origin of a variable or of one of its fields.
pub(super) fn place(expression: &Expr, names: &[(String, Origin)]) -> Origin {
    match expression {
        Expr::Path(path) => {
            let bound = |name: &syn::Ident| names.iter().rev().find(|(bound, _)| name == bound);
            path.path.get_ident().and_then(bound).map_or(Origin::Other, |(_, origin)| origin.clone())
        }
        Expr::Field(part) => field(&place(&part.base, names), &member_name(&part.member)),
        Expr::Paren(syn::ExprParen { expr, .. })
        | Expr::Unary(syn::ExprUnary { op: syn::UnOp::Deref(_), expr, .. }) => place(expr, names),
        _ => Origin::Other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tells_what_else_is_read() {
        let check = |closure: &str, expect: bool| {
            let closure = syn::parse_str(closure).expect("a closure");
            assert_eq!(reads_only(&closure, "0"), expect);
        };
        check("|x| x.0.clone()", true);
        check("|x| (x.0.slot.clone(), x.0.ballot.clone())", true);
        check("|(key, _)| bucket(key, 3) % 5", true);
        check("|_| ()", true);
        check("|x| x.clone()", false);
        check("|x| (x.0.clone(), x.1.amount.clone())", false);
        check("|(key, value)| key + value.amount", false);
        check("|x| { let (key, value) = x; key.clone() }", false);
        check("|x| hash!(x.0)", false);
    }
}
