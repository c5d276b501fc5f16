//! Rewrites chains of stateless operators to read a projection of their input.
//!
//! A projection, called `kept` here, is a [`Value`] that consists of fields and tuples of fields.

use super::parts;
use super::parts::Taking;
use super::value::Value;
use crate::limits::REWRITTEN_CLOSURE_MAX;
use suki_ir::syntax::text_size;
use suki_ir::{Closure, Op, Span};
use syn::Expr;

/// Returns the closure that projects an element to `kept`.
pub(crate) fn keep(kept: &Value) -> Option<Closure> {
    let x = unused_name("x", "", &[]);
    Some(closure(&x, &picked(kept, &mut |path| Some(at(&x, path)))?))
}

/// Returns the projection that a closure computes, or `None` if its text does anything but select fields and build tuples.
pub(crate) fn picks(f: &Closure) -> Option<Value> {
    if text_size(f.text()) > REWRITTEN_CLOSURE_MAX { None } else { parts::picked(&*f.parsed()?) }
}

/// Rewrites `stages` to compute the same results from the projection `kept` of their input. Returns `None` if they read other
/// fields, or cannot be analyzed.
///
/// Stages that are projections themselves are fused into the following ones.
pub(crate) fn remaining(kept: &Value, stages: &[Op]) -> Option<Vec<Op>> {
    let mut seen = Value::argument();
    let mut found = Vec::new();
    for (index, stage) in stages.iter().enumerate() {
        if let Op::Filter(f) = stage {
            found.push(Op::Filter(over_kept(f, Taking::Reference, &seen, kept)?));
            continue;
        }
        if let Op::Map(f) = stage
            && let Some(parts) = picks(f)
        {
            seen = parts.of(&seen)?;
            continue;
        }
        let by_value = |f: &Closure| over_kept(f, Taking::Value, &seen, kept);
        found.push(match stage {
            Op::Map(f) => Op::Map(by_value(f)?),
            Op::FilterMap(f) => Op::FilterMap(by_value(f)?),
            Op::FlatMap(f) => Op::FlatMap(by_value(f)?),
            _ => return None,
        });
        found.extend_from_slice(&stages[index + 1..]);
        return Some(found);
    }
    if seen != *kept {
        let x = unused_name("x", "", &[]);
        let left = picked(&within(kept, &seen)?, &mut |path| Some(at(&x, path)))?;
        found.push(Op::Map(closure(&x, &left)));
    }
    Some(found)
}

/// Rewrites the condition `f` of an element as a condition of its projection `kept`.
pub(crate) fn look(kept: &Value, f: &Closure) -> Option<Closure> {
    over_kept(f, Taking::Reference, &Value::argument(), kept)
}

/// Rewrites the condition `f` of a map's `result` as a condition of its argument.
pub(crate) fn look_before(result: &Value, f: &Closure) -> Option<Closure> {
    over_kept(f, Taking::Reference, result, &Value::argument())
}

/// Returns `f` without the ID in its result, if `f` maps a `(MemberId, T)` to a pair with the same ID.
pub(crate) fn tagged(f: &Closure) -> Option<Closure> {
    let mut closure = (*f.parsed()?).clone();
    let Expr::Tuple(tuple) = &*closure.body else { return None };
    let [id, inner] = tuple.elems.iter().collect::<Vec<_>>()[..] else { return None };
    let (id, inner) = (id.clone(), inner.clone());
    *closure.body = id;
    if parts::picked(&closure)? != Value::argument().field("0") {
        return None;
    }
    *closure.body = inner;
    Some(Closure::from_canonical(suki_ir::text::tokens(quote::quote!(#closure)), Span::NONE))
}

/// Rewrites `f`, a function of the projection `seen`, as a function of the projection `kept`.
fn over_kept(f: &Closure, taking: Taking, seen: &Value, kept: &Value) -> Option<Closure> {
    let text = Some(f.text()).filter(|text| text_size(text) <= REWRITTEN_CLOSURE_MAX)?;
    let f = f.parsed()?;
    // The old parameter's names may be reused, so that rewriting twice gives the same text as rewriting once.
    let x = unused_name("x", text, &parts::names(&f)?);
    let body = parts::over(&f, taking, &mut |path| match seen.at(path) {
        Value::Field(part) => Some(match position(kept, &part)? {
            // Only a field access dereferences the parameter implicitly.
            whole if whole.is_empty() && matches!(taking, Taking::Reference) => syn::parse_quote!((*#x)),
            path => at(&x, &path),
        }),
        // Rebuilding a tuple would move its fields.
        _ => None,
    })?;
    Some(closure(&x, &body))
}

/// Expresses `value`, a projection of an element, in terms of the projection `kept`.
pub(crate) fn within(kept: &Value, value: &Value) -> Option<Value> {
    match value {
        Value::Field(part) => position(kept, part).map(Value::Field),
        Value::Tuple(items) => items.iter().map(|item| within(kept, item)).collect::<Option<_>>().map(Value::Tuple),
        Value::Made { .. } | Value::Unknown => None,
    }
}

/// Returns the path at which a field of the element is found in the projection `kept`.
fn position(kept: &Value, part: &[String]) -> Option<Vec<String>> {
    match kept {
        Value::Field(path) => part.strip_prefix(path.as_slice()).map(<[String]>::to_vec),
        Value::Tuple(items) => items.iter().enumerate().find_map(|(index, item)| {
            let inner = position(item, part)?;
            Some([vec![index.to_string()], inner].concat())
        }),
        Value::Made { .. } | Value::Unknown => None,
    }
}

/// Builds the expression for a projection. `part` returns the expression for each field.
fn picked(value: &Value, part: &mut dyn FnMut(&[String]) -> Option<Expr>) -> Option<Expr> {
    match value {
        Value::Field(path) => part(path),
        Value::Tuple(items) => {
            let items = items.iter().map(|item| picked(item, part)).collect::<Option<Vec<_>>>()?;
            Some(match items.as_slice() {
                [one] => syn::parse_quote!((#one,)),
                many => syn::parse_quote!((#(#many),*)),
            })
        }
        Value::Made { .. } | Value::Unknown => None,
    }
}

/// Returns a parameter name that does not occur in `text`, or that is one of the `free` names.
pub(crate) fn unused_name(stem: &str, text: &str, free: &[String]) -> syn::Ident {
    let words = text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let used = |name: &String| !free.contains(name) && words.clone().any(|word| word == name);
    let free =
        std::iter::once(stem.to_string()).chain((1..).map(|number| format!("{stem}{number}"))).find(|name| !used(name));
    quote::format_ident!("{}", free.unwrap_or_default())
}

/// Builds a field access, such as `x.1.slot`.
fn at(x: &syn::Ident, path: &[String]) -> Expr {
    path.iter().fold(syn::parse_quote!(#x), |base: Expr, field| {
        let member = match field.parse::<usize>() {
            Ok(index) => syn::Member::from(index),
            Err(_) => syn::parse_str(field).expect("fields are called as in the program"),
        };
        syn::parse_quote!(#base.#member)
    })
}

fn closure(x: &syn::Ident, body: &Expr) -> Closure {
    Closure::from_canonical(suki_ir::text::tokens(quote::quote!(|#x| #body)), Span::NONE)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stage(text: &str) -> Op {
        let (kind, f) = text.split_once(' ').expect("a kind and a closure");
        let f = Closure::from_canonical(f, Span::NONE);
        match kind {
            "map" => Op::Map(f),
            "filter" => Op::Filter(f),
            "filter_map" => Op::FilterMap(f),
            "flat_map" => Op::FlatMap(f),
            "key_by" => Op::KeyBy(f),
            other => panic!("{other} is no stage"),
        }
    }

    /// Checks the rewritten `stages` for the projection `kept`. `?` means that they cannot be rewritten.
    #[track_caller]
    fn check(kept: &str, stages: &[&str], expect: &str) {
        let kept = picks(&Closure::from_canonical(kept, Span::NONE)).expect("fields and tuples");
        let stages: Vec<Op> = stages.iter().map(|text| stage(text)).collect();
        let found = remaining(&kept, &stages).map(|stages| {
            let stages = stages.iter().map(|stage| format!("{} {}", stage.name(), stage.closures()[0]));
            stages.collect::<Vec<_>>().join("; ")
        });
        assert_eq!(found.as_deref().unwrap_or("?"), expect);
    }

    #[test]
    fn stages_are_rewritten_to_read_the_projection() {
        let kept = "|x| (x.0, x.1.id)";
        check(kept, &["map |(client, request)| (request.id, client)"], "map |x| (x.1, x.0)");
        check(
            kept,
            &["map |(_, request)| request", "map |request| Vote { id: request.id }"],
            "map |x| Vote { id: x.1 }",
        );
        check(kept, &["map |(_, Request { id, .. })| Vote { id }"], "map |x| Vote { id: x.1 }");
        check(kept, &["map |(_, request)| request.id + 1", "map |n| n * 2"], "map |x| x.1 + 1; map |n| n * 2");
        check(kept, &["map |(_, request)| request.id.max(x)"], "map |x1| x1.1.max(x)");
        check(kept, &["map |(client, _)| client"], "map |x| x.0");
        check(kept, &["map |x| (0, x.0)"], "map |x| (0, x.0)");
        check(kept, &["map |x| (x.0, x.1.id)"], "");
        check(
            kept,
            &["filter_map |(client, r)| (r.id > 3).then_some(client)"],
            "filter_map |x| (x.1 > 3).then_some(x.0)",
        );
        check(kept, &["flat_map |(_, r)| (0..r.id).map(|n| n + 1)"], "flat_map |x| (0..x.1).map(|n| n + 1)");
        check("|x| x.1.id", &["map |(_, r)| r.id"], "");
    }

    #[test]
    fn rewritten_filters_take_references() {
        let kept = "|x| (x.0, x.1.id)";
        check(kept, &["filter |(_, r)| r.id > 3", "map |(c, _)| c"], "filter |x| x.1 > 3; map |x| x.0");
        check(kept, &["filter |(c, _)| *c == ME", "map |(_, r)| r.id"], "filter |x| x.0 == ME; map |x| x.1");
        check(kept, &["filter |(c, _)| known(c)", "map |(_, r)| r.id"], "filter |x| known((&x.0)); map |x| x.1");
        check(kept, &["filter |(_, r)| r.id > 3"], "?");
        check("|x| x.1", &["map |(_, n)| n", "filter |n| *n > 3"], "filter |x| (*x) > 3");
        check("|x| x.1", &["map |(_, r)| r", "filter |r| r.id > 3"], "filter |x| x.id > 3");
        let asked = ["filter |(_, r)| matches!(r.id, 1..=3)", "flat_map |(c, r)| vec![(c, r.id), (c, 0)]"];
        check(kept, &asked, "filter |x| matches!(x.1, 1..=3); flat_map |x| vec![(x.0, x.1), (x.0, 0)]");
        check(kept, &["map |(c, r)| matches!(r.id, c)"], "?");
    }

    #[test]
    fn stages_that_read_dropped_fields_or_are_opaque_are_not_rewritten() {
        let kept = "|x| (x.0, x.1.id)";
        for f in [
            "|(_, request)| request",
            "|(_, request)| request.payload",
            "|(_, request)| send(request)",
            "|x| x",
            "|(_, request)| format!(\"{request:?}\")",
            "|(_, request)| { let request = request.id; request }",
            "|(_, mut request)| request.id",
            "|(_, ref request)| request.id",
            "|(_, request)| pairs().map(|(request, _)| request.id)",
            "|(.., request)| request.id",
            "|(_, request): (ClientId, Request)| -> u64 { request.id }",
            "#[monotone] |(_, request)| request.id",
            "|(_, request)| { fn id(request: u64) -> u64 { request } request.id }",
        ] {
            check(kept, &[&format!("map {f}")], "?");
        }
        check(kept, &["key_by |(_, r)| r.id"], "?");
        check(kept, &["map |(c, r)| (r.id, c)", "map |pair| first(pair)"], "?");
    }
}
