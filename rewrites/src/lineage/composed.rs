//! A computed key before a `map` that only wraps its elements: the same key of the fields that are wrapped.

use super::functions::Functions;
use super::reduced::{Reduced, is_field};
use super::{computed, parts};
use crate::limits::REWRITTEN_CLOSURE_MAX;
use quote::quote;
use suki_ir::{Closure, Span};
use syn::visit_mut::{self, VisitMut};
use syn::{Expr, Lit, Pat};

/// The closure that gives `key` of what `map` makes of an element; none if `map` computes something that the key reads.
pub(super) fn before(functions: &Functions, key: &Closure, map: &Closure) -> Option<Closure> {
    let (key, map) = (key.parsed().filter(|key| key.output == syn::ReturnType::Default)?, map.parsed()?);
    let mut field =
        |path: &[String]| syn::parse_str(&path.iter().fold("x".to_string(), |of, name| of + "." + name)).ok();
    let (mut made, pattern) = (parts::over(&map, parts::Taking::Value, &mut field)?, key.inputs.first()?);
    // What is not read is left out: it may be costly, or have no type here.
    if let (Expr::Tuple(tuple), Some(read)) = (&mut made, parts::read(&key)) {
        for (index, item) in tuple.elems.iter_mut().enumerate() {
            let is_read = read.iter().any(|path| path.first().is_none_or(|first| *first == index.to_string()));
            if !is_read && takes_any(pattern, index) {
                *item = syn::parse_quote!(());
            }
        }
    }
    let Reduced { names, body } = Reduced::of(functions, pattern, &key.body, &made)?;
    let (names, values): (Vec<_>, Vec<_>) = names.into_iter().unzip();
    if !values.iter().all(|value| wraps(functions, value, false)) {
        return None;
    }
    let values = values.into_iter().map(lent);
    let tokens = match names.len() {
        0 => return None,
        1 => quote!(|x| { let #(#names)* = #(#values)*; #body }),
        _ => quote!(|x| { let (#(#names),*) = (#(#values),*); #body }),
    };
    let text = suki_ir::text::tokens(tokens);
    let composed = (text.len() <= REWRITTEN_CLOSURE_MAX).then(|| Closure::from_canonical(text, Span::NONE))?;
    computed::is_followed(functions, &*composed.parsed()?).then_some(composed)
}

/// A reference to a value; `x` is one.
fn lent(mut value: Expr) -> Expr {
    match (is_field(&value), &value) {
        (true, Expr::Path(_)) => return value,
        (true, _) => {}
        (false, _) => Cloned.visit_expr_mut(&mut value),
    }
    syn::parse_quote!(&#value)
}

/// A key only borrows its element: it wraps copies of the fields.
struct Cloned;

impl VisitMut for Cloned {
    fn visit_expr_mut(&mut self, expression: &mut Expr) {
        if is_field(expression) {
            *expression = syn::parse_quote!(#expression.clone());
        } else {
            visit_mut::visit_expr_mut(self, expression);
        }
    }
}

/// Whether the pattern of a tuple fits whatever type is at `index`.
fn takes_any(pattern: &Pat, index: usize) -> bool {
    match pattern {
        Pat::Tuple(tuple) => matches!(tuple.elems.get(index), Some(Pat::Wild(_) | Pat::Ident(_))),
        other => matches!(other, Pat::Ident(_)),
    }
}

/// Whether an expression cannot fail, and has its type without what follows it. A key may be computed before a filter, and its
/// hash depends on its type. `is_typed`: it is a field of a type of the program.
fn wraps(functions: &Functions, expression: &Expr, is_typed: bool) -> bool {
    let is = |path: &syn::Path, name: &str| path.segments.last().is_some_and(|last| last.ident == name);
    match expression {
        Expr::Path(name) => is_typed || !is(&name.path, "None"),
        Expr::Lit(literal) => is_typed || matches!(literal.lit, Lit::Bool(_)),
        Expr::Field(field) => wraps(functions, &field.base, false),
        Expr::MethodCall(call) => call.method == "clone" && wraps(functions, &call.receiver, false),
        Expr::Tuple(tuple) => tuple.elems.iter().all(|item| wraps(functions, item, is_typed)),
        Expr::Struct(made) => {
            functions.makes(&made.path) && made.fields.iter().all(|field| wraps(functions, &field.expr, true))
        }
        Expr::Call(call) => match &*call.func {
            Expr::Path(made) if functions.makes(&made.path) => {
                call.args.iter().all(|item| wraps(functions, item, is_typed || !is(&made.path, "Some")))
            }
            _ => false,
        },
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ITEMS: &str = "struct Put { key: u64, kind: u8 } enum Event { Old(u64), New { by: u8, n: u64 }, Beat }
        impl Event { fn key(&self) -> u64 { match self { Event::Old(n) | Event::New { n, .. } => n % 8, Event::Beat => 0 } } }";

    #[track_caller]
    fn check(map: &str, key: &str, expect: Option<&str>) {
        let closure = |text| Closure::from_canonical(text, Span::NONE);
        let found = before(&Functions::of(&suki_ir::parse(ITEMS).0), &closure(key), &closure(map));
        assert_eq!(found.as_ref().map(|found| found.text()), expect);
    }

    #[test]
    fn keys_pass_maps_that_wrap() {
        check("|(_, n)| (None, n)", "|e| e.1 % 8", Some("|x| { let e = &((), x.1.clone()); e.1 % 8 }"));
        let put = "|x| { let e = &Put { key: x.clone(), kind: 0 }; e.key % 8 }";
        check("|key| Put { key, kind: 0 }", "|e| e.key % 8", Some(put));
        check("|(a, b)| (b, a)", "|(x, y)| x + y", Some("|x| { let (x, y) = (&x.1, &x.0); x + y }"));
        check("|a| (a, true)", "|(n, _)| n % 8", Some("|x| { let n = x; n % 8 }"));
    }

    /// A log is written and recovered by one key, though its elements are wrapped in two ways.
    #[test]
    fn one_function_has_one_text() {
        for map in ["|(_, old)| Event::Old(old)", "|(by, n)| Event::New { by, n }"] {
            check(map, "|event| event.key()", Some("|x| { let n = &x.1; n % 8 }"));
        }
    }

    #[test]
    fn what_could_fail_or_have_another_type_is_not_composed() {
        check("|(a, b)| (a, a / b)", "|e| e.1 % 8", None);
        check("|a| (a, 3)", "|e| e.1 % 8", None);
        check("|a| (a, None)", "|e| (e.0 % 8, e.1)", None);
        check("|_| Event::Beat", "|event| event.key()", None);
    }
}
