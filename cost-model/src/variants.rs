//! Filters that select variants of an enum. Those that read one stream share its rate if the variants of its elements are unknown.

use crate::cases::Items;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, Op, OperatorId, Program};
use suki_subset::code::{Code, Expr, Pattern, Statement};

/// Returns the assumed selectivity of each operator that selects some of the variants which the readers of its input select.
///
/// All these variants are assumed to be equally frequent. Filters for which `is_stated` holds take no share.
pub(crate) fn variant_shares(program: &Program, is_stated: impl Fn(OperatorId) -> bool) -> Vec<Option<f64>> {
    let mut by_input: BTreeMap<OperatorId, Vec<(OperatorId, Vec<String>)>> = BTreeMap::new();
    for id in program.operator_ids().filter(|id| !is_stated(*id)) {
        if let Some((input, variants)) =
            input_before_exchange(program, id).zip(selected_variants(program, &program.operator(id).op))
        {
            by_input.entry(input).or_default().push((id, variants));
        }
    }
    let mut shares = vec![None; program.operators.len()];
    for filters in by_input.values() {
        let all: BTreeSet<&String> = filters.iter().flat_map(|(_, variants)| variants).collect();
        for (id, variants) in filters.iter().filter(|(_, variants)| variants.len() < all.len()) {
            shares[id.index()] = Some(variants.len() as f64 / all.len() as f64);
        }
    }
    shares
}

/// Returns the stream that `id` reads, before any exchange within its fault domain.
pub(crate) fn input_before_exchange(program: &Program, id: OperatorId) -> Option<OperatorId> {
    let input = |at: &OperatorId| program.operator(*at).inputs.first().copied();
    let mut upstream = std::iter::successors(input(&id), input).take(program.operators.len());
    upstream.find(|at| program.operator(*at).op.kind() != Kind::Move)
}

/// Returns the variants that a filter can pass, as `Enum::Variant`, if its closure is a `match`, `if let`, `let else` or
/// `matches!` that drops all others.
pub(crate) fn selected_variants(program: &Program, op: &Op) -> Option<Vec<String>> {
    let (Op::Filter(closure) | Op::FilterMap(closure) | Op::FlatMap(closure)) = op else { return None };
    let (code, mut variants) = (&Items::of(program).code, BTreeSet::new());
    for pattern in passing_patterns(&code.closure(closure)?.body)? {
        variants.extend(variants_of(code, pattern)?);
    }
    (!variants.is_empty()).then(|| Vec::from_iter(variants))
}

/// Returns patterns of which one must match for `body` to yield anything.
fn passing_patterns(body: &Expr) -> Option<Vec<&Pattern>> {
    match deciding(body) {
        Expr::Match(_, arms) => Some(arms.iter().filter(|arm| !drops(&arm.body)).map(|arm| &arm.pattern).collect()),
        Expr::If(condition, _, Some(otherwise)) if drops(otherwise) => {
            if let Expr::Test(pattern, _) = &**condition {
                Some(vec![pattern])
            } else {
                None
            }
        }
        Expr::Block(statements, tail) => {
            let required = statements.iter().find_map(|statement| match statement {
                Statement::Let { pattern, otherwise: Some(otherwise), .. } if drops(otherwise) => Some(vec![pattern]),
                _ => None,
            });
            required.or_else(|| passing_patterns(tail.as_ref()?))
        }
        _ => None,
    }
}

/// Returns the expression that decides whether `result` is `None`: the `x` in `Some((tag, x?))` or `(|| x)()`, or else all of it.
pub(crate) fn deciding(result: &Expr) -> &Expr {
    let Expr::Call(callee, arguments) = result else { return result };
    match (&**callee, &arguments[..]) {
        (Expr::Closure(closure), []) => &closure.body,
        (Expr::Path(_), [Expr::Tuple(pair)]) => {
            if let [_, Expr::Try(inner)] = &pair[..] {
                inner
            } else {
                result
            }
        }
        _ => result,
    }
}

/// Returns whether `result` is `None`, `false` or an empty vector.
pub(crate) fn drops(result: &Expr) -> bool {
    match result {
        Expr::Path(path) => *path == ["None"],
        Expr::Literal(text, _) => text == "false",
        Expr::List { items, .. } => items.is_empty(),
        Expr::Call(callee, _) => callee.to_string().ends_with("Vec::new"),
        Expr::Return(Some(result)) | Expr::Cast(result, _) => drops(result),
        Expr::Block(statements, tail) => match (&statements[..], tail.as_deref()) {
            ([Statement::Expr(result)], None) | ([], Some(result)) => drops(result),
            _ => false,
        },
        _ => false,
    }
}

/// Returns the outermost variants that `pattern` requires, or `None` if it may match any.
fn variants_of(code: &Code, pattern: &Pattern) -> Option<Vec<String>> {
    let named = |path: &[String]| {
        let (owner, name) = code.resolve(path);
        (!owner.is_empty()).then(|| vec![format!("{owner}::{name}")])
    };
    match pattern {
        Pattern::Fields(path, fields) => {
            path.as_deref().and_then(named).or_else(|| fields.iter().find_map(|(_, it)| variants_of(code, it)))
        }
        Pattern::Or(cases) => Some(cases.iter().map(|it| variants_of(code, it)).collect::<Option<Vec<_>>>()?.concat()),
        Pattern::Reference(inner) | Pattern::Name { inner: Some(inner), .. } => variants_of(code, inner),
        Pattern::Name { name, .. } => named(std::slice::from_ref(name)),
        Pattern::Unplaced(path, _) => named(path.as_ref()?),
        Pattern::Any | Pattern::Compare(_) | Pattern::Typed(..) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::{Closure, Span};

    #[track_caller]
    fn check(closure: &str, expected: &str) {
        let program = suki_ir::parse("enum G { A, B } type H = G; use G::B;").0;
        let found = selected_variants(&program, &Op::FilterMap(Closure::from_canonical(closure, Span::NONE)));
        assert_eq!(found.unwrap_or_default().join(" "), expected);
    }

    #[test]
    fn patterns_select_variants() {
        check("|e| match e { E::A(x) => Some(x), _ => None }", "E::A");
        check("|e| match e { E::A { x } | E::B(x) => Some(x), E::C => { None } }", "E::A E::B");
        check("|e| match e { (_, E::A(x)) if x > 1 => vec![x], _ => vec![] }", "E::A");
        check("|e| { log(&e); if let E::A(x) = e { x } else { Vec::new() } }", "E::A");
        check("|e| { let E::A(x) = e else { return None; }; Some(F::B(x)) }", "E::A");
        check("|e| matches!(e.op, E::A(x) if *x > 0)", "E::A");
        check("|e| matches!(e, H::A | B)", "G::A G::B");
    }

    #[test]
    fn closures_that_may_pass_any_variant_select_none() {
        check("|e| match e { E::A(_) => None, other => Some(other) }", "");
        check("|e| if let E::A(x) = e { Some(x) } else { Some(0) }", "");
        check("|e| !matches!(e, E::A(_))", "");
        check("|x| Some(E::A(x))", "");
    }
}
