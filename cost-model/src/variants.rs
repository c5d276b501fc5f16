//! Filters that select variants of an enum. Those that read one stream share its rate if the variants of its elements are unknown.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, Op, OperatorId, Program};
use syn::parse::ParseStream;
use syn::{Expr, Pat, Stmt, Token};

/// Returns the assumed selectivity of each operator that selects some of the variants which the readers of its input select.
///
/// All these variants are assumed to be equally frequent. Filters for which `is_stated` holds take no share.
pub(crate) fn variant_shares(program: &Program, is_stated: impl Fn(OperatorId) -> bool) -> Vec<Option<f64>> {
    let mut by_input: BTreeMap<OperatorId, Vec<(OperatorId, Vec<String>)>> = BTreeMap::new();
    for id in program.operator_ids().filter(|id| !is_stated(*id)) {
        if let Some((input, variants)) =
            input_before_exchange(program, id).zip(selected_variants(&program.operator(id).op))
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
pub(crate) fn selected_variants(op: &Op) -> Option<Vec<String>> {
    let (Op::Filter(closure) | Op::FilterMap(closure) | Op::FlatMap(closure)) = op else { return None };
    let mut variants = Vec::new();
    let closure = closure.parsed()?;
    for pattern in passing_patterns(&closure.body)? {
        variants.extend(variants_of(&pattern)?);
    }
    variants.sort();
    variants.dedup();
    (!variants.is_empty()).then_some(variants)
}

/// Returns patterns of which one must match for `body` to yield anything.
fn passing_patterns(body: &Expr) -> Option<Vec<Pat>> {
    match body {
        Expr::Match(all) => Some(all.arms.iter().filter(|arm| !drops(&arm.body)).map(|arm| arm.pat.clone()).collect()),
        Expr::If(test) => match (&*test.cond, &test.else_branch) {
            (Expr::Let(binding), Some((_, otherwise))) if drops(otherwise) => Some(vec![(*binding.pat).clone()]),
            _ => None,
        },
        Expr::Macro(call) if call.mac.path.is_ident("matches") => {
            passing_patterns(&call.mac.parse_body_with(expand_matches).ok()?)
        }
        Expr::Block(block) => block.block.stmts.iter().find_map(|statement| match statement {
            Stmt::Local(local) => {
                let (_, otherwise) = local.init.as_ref()?.diverge.as_ref()?;
                drops(otherwise).then(|| vec![local.pat.clone()])
            }
            Stmt::Expr(result, None) => passing_patterns(result),
            _ => None,
        }),
        _ => None,
    }
}

/// Parses the arguments of `matches!`, and returns its expansion.
pub(crate) fn expand_matches(input: ParseStream) -> syn::Result<Expr> {
    let value: Expr = input.parse()?;
    input.parse::<Token![,]>()?;
    let pattern = Pat::parse_multi_with_leading_vert(input)?;
    let guard =
        input.parse::<Option<Token![if]>>()?.map(|word| input.parse().map(|guard| (word, guard))).transpose()?;
    input.parse::<Option<Token![,]>>()?;
    let mut expanded: syn::ExprMatch = syn::parse_quote!(match () {
        _ => true,
        _ => false,
    });
    (*expanded.expr, expanded.arms[0].pat, expanded.arms[0].guard) = (value, pattern, guard);
    Ok(expanded.into())
}

/// Returns whether `result` is `None`, `false` or an empty vector.
pub(crate) fn drops(result: &Expr) -> bool {
    match result {
        Expr::Path(path) => path.path.is_ident("None"),
        Expr::Lit(literal) => matches!(&literal.lit, syn::Lit::Bool(value) if !value.value),
        Expr::Macro(call) => call.mac.path.is_ident("vec") && call.mac.tokens.is_empty(),
        Expr::Call(call) => {
            matches!(&*call.func, Expr::Path(path) if qualified_name(&path.path).is_some_and(|name| name == "Vec::new"))
        }
        Expr::Return(result) => result.expr.as_deref().is_some_and(drops),
        Expr::Block(block) => matches!(block.block.stmts.as_slice(), [Stmt::Expr(result, _)] if drops(result)),
        _ => false,
    }
}

/// Returns the outermost variants that `pattern` requires, or `None` if it may match any.
fn variants_of(pattern: &Pat) -> Option<Vec<String>> {
    let named = |path: &syn::Path| qualified_name(path).map(|name| vec![name]);
    match pattern {
        Pat::Path(variant) => named(&variant.path),
        Pat::Struct(variant) => named(&variant.path),
        Pat::TupleStruct(variant) => named(&variant.path).or_else(|| variant.elems.iter().find_map(variants_of)),
        Pat::Tuple(tuple) => tuple.elems.iter().find_map(variants_of),
        Pat::Or(any) => any.cases.iter().map(variants_of).collect::<Option<Vec<_>>>().map(|all| all.concat()),
        Pat::Reference(inner) => variants_of(&inner.pat),
        Pat::Paren(inner) => variants_of(&inner.pat),
        Pat::Ident(binding) => variants_of(&binding.subpat.as_ref()?.1),
        _ => None,
    }
}

/// Returns the last two segments of a path.
fn qualified_name(path: &syn::Path) -> Option<String> {
    let mut segments = path.segments.iter().rev();
    let (item, owner) = (segments.next()?, segments.next()?);
    Some(format!("{}::{}", owner.ident, item.ident))
}

#[cfg(test)]
mod tests {
    use super::*;
    use suki_ir::{Closure, Span};

    #[track_caller]
    fn check(closure: &str, expected: &str) {
        let found = selected_variants(&Op::FilterMap(Closure::from_canonical(closure, Span::NONE)));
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
    }

    #[test]
    fn closures_that_may_pass_any_variant_select_none() {
        check("|e| match e { E::A(_) => None, other => Some(other) }", "");
        check("|e| if let E::A(x) = e { Some(x) } else { Some(0) }", "");
        check("|e| !matches!(e, E::A(_))", "");
        check("|x| Some(E::A(x))", "");
    }
}
