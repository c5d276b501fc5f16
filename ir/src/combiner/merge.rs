//! The step of a `fold` that merges partial results part by part. Stored plans and certificates contain its text.

use crate::syntax::plain_member_name;
use crate::{Closure, Span};
use std::collections::BTreeMap;
use syn::{BinOp, Expr, Stmt};

/// The way from an accumulator or element to a part of it: fields, indices such as `[0]`, [`ITEMS`], [`VALUES`] and [`CONTENT`].
pub type FieldPath = Vec<String>;

/// The segment of a path for all items of an array or `Vec`.
pub const ITEMS: &str = "[]";
/// The segment of a path for all values of a map.
pub const VALUES: &str = "{}";
/// The segment of a path for the content of an `Option`.
pub const CONTENT: &str = "?";

/// An associative and commutative operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Combine {
    /// `+`, and `-` on signed integers.
    Add,
    /// `wrapping_add`.
    WrappingAdd,
    /// `saturating_add` on unsigned integers.
    SaturatingAdd,
    /// `^`.
    Xor,
    /// `|`.
    Or,
    /// `&`.
    And,
    /// `max`.
    Max,
    /// `min`.
    Min,
    /// The union of sets.
    Union,
}

impl Combine {
    /// Returns whether combining a value with itself leaves it unchanged.
    pub fn is_idempotent(self) -> bool {
        matches!(self, Combine::Or | Combine::And | Combine::Max | Combine::Min | Combine::Union)
    }
}

/// Returns the code that selects the fields of `path`, such as `.0.r#type`.
pub fn field_access(path: &[String]) -> String {
    let access = |field: &String| match field.as_str() {
        plain if plain != "gen" && syn::parse_str::<syn::Member>(plain).is_ok() => format!(".{plain}"),
        keyword => format!(".r#{keyword}"),
    };
    path.iter().map(access).collect()
}

/// Returns the step that merges a partial result into the accumulator, by one operation for each of its disjoint `parts`.
pub fn merging_step(parts: &BTreeMap<FieldPath, Combine>, is_keyed: bool) -> String {
    let parts: Vec<Part<'_>> = parts.iter().map(|(path, combine)| (path.as_slice(), *combine)).collect();
    let partial = if is_keyed { "(_, partial)" } else { "partial" };
    format!("#[commutative] |merged, {partial}| {{ {} }}", statements(&parts))
}

type Part<'a> = (&'a [String], Combine);

/// Splits a path before the segment that enters its first collection.
fn split(path: &[String]) -> (&[String], &[String]) {
    path.split_at(path.iter().take_while(|segment| !segment.starts_with(['[', '{', '?'])).count())
}

fn statements(parts: &[Part<'_>]) -> String {
    let is_together = |one: &Part<'_>, other: &Part<'_>| {
        let (one, other) = (split(one.0), split(other.0));
        one.0 == other.0 && one.1.first() == other.1.first()
    };
    parts.chunk_by(is_together).map(statement).collect()
}

/// Returns the statement for one part, or for all parts within one collection.
fn statement(parts: &[Part<'_>]) -> String {
    let (fields, rest) = split(parts[0].0);
    let partial = format!("partial{}", field_access(fields));
    let target = if fields.is_empty() { "*merged".into() } else { format!("merged{}", field_access(fields)) };
    let merged = if fields.is_empty() { format!("({target})") } else { target.clone() };
    let inner =
        || statements(&Vec::from_iter(parts.iter().map(|(path, combine)| (&path[fields.len() + 1..], *combine))));
    let assign = |sign| format!("{target} {sign}= {partial};");
    let call = |method| format!("{target} = {merged}.{method}({partial});");
    match (rest.first().map(String::as_str), parts[0].1) {
        (Some(items), _) if items.starts_with('[') => {
            // An index may be out of bounds, in a branch that the step never takes.
            let selected = match items.trim_matches(['[', ']']) {
                "" => String::new(),
                "0" => ".take(1)".into(),
                index => format!(".skip({index}).take(1)"),
            };
            format!(
                "for (merged, partial) in {merged}.iter_mut().zip({partial}.iter().cloned()){selected} {{ {} }}",
                inner()
            )
        }
        (Some(VALUES), _) => format!(
            "for (key, partial) in {partial}.clone() {{ if let Some(merged) = {merged}.get_mut(&key) {{ {} }} \
             else {{ {merged}.insert(key, partial); }} }}",
            inner()
        ),
        (Some(_), _) => format!(
            "if let Some(partial) = {partial} {{ if let Some(merged) = {merged}.as_mut() {{ {} }} else {{ {target} = Some(partial); }} }}",
            inner()
        ),
        (None, Combine::Add) => assign("+"),
        (None, Combine::Xor) => assign("^"),
        (None, Combine::Or) => assign("|"),
        (None, Combine::And) => assign("&"),
        (None, Combine::WrappingAdd) => call("wrapping_add"),
        (None, Combine::SaturatingAdd) => call("saturating_add"),
        (None, Combine::Max) => call("max"),
        (None, Combine::Min) => call("min"),
        (None, Combine::Union) => format!("{merged}.extend({partial}.iter().cloned());"),
    }
}

/// Returns the parts for which `step` is the [`merging_step`], unless one of them is in a map or is a set.
pub fn merged_parts(step: &Closure, is_keyed: bool) -> Option<BTreeMap<FieldPath, Combine>> {
    let (step, mut parts) = (step.parsed()?, BTreeMap::new());
    let Expr::Block(body) = &*step.body else { return None };
    guess_parts(&body.block, &[], &mut parts)?;
    let is_nested = parts.keys().zip(parts.keys().skip(1)).any(|(one, next)| next.starts_with(one));
    let printed =
        Closure::from_canonical((!is_nested).then(|| merging_step(&parts, is_keyed))?, Span::NONE).parsed()?;
    (printed.inputs == step.inputs && printed.body == step.body).then_some(parts)
}

/// Collects the parts of a block, on the assumption that [`statements`] has printed it.
fn guess_parts(block: &syn::Block, before: &[String], parts: &mut BTreeMap<FieldPath, Combine>) -> Option<()> {
    for statement in &block.stmts {
        let Stmt::Expr(expr, _) = statement else { return None };
        let within = |place: &Expr, segment: &str| [before, &guess_path(place), &[segment.into()]].concat();
        match expr {
            Expr::ForLoop(each) => guess_parts(&each.body, &within(&each.expr, &guess_items(&each.expr)), parts)?,
            Expr::If(outer) => {
                let Stmt::Expr(Expr::If(inner), _) = outer.then_branch.stmts.first()? else { return None };
                guess_parts(&inner.then_branch, &within(&outer.cond, CONTENT), parts)?;
            }
            update => drop(parts.insert([before, &guess_path(update)].concat(), guess_operation(update)?)),
        }
    }
    Some(())
}

/// Returns the segment for the items that a loop visits.
fn guess_items(pairs: &Expr) -> String {
    match pairs {
        Expr::MethodCall(take) if take.method == "take" => match &*take.receiver {
            Expr::MethodCall(syn::ExprMethodCall { method, args, .. }) if method == "skip" => {
                format!("[{}]", quote::quote!(#args))
            }
            _ => "[0]".into(),
        },
        _ => ITEMS.into(),
    }
}

/// Returns the path of the place with which an expression starts.
fn guess_path(expr: &Expr) -> FieldPath {
    match expr {
        Expr::Field(field) => [guess_path(&field.base), vec![plain_member_name(&field.member)]].concat(),
        Expr::Assign(syn::ExprAssign { left, .. }) | Expr::Binary(syn::ExprBinary { left, .. }) => guess_path(left),
        Expr::MethodCall(call) => guess_path(&call.receiver),
        Expr::Let(test) => guess_path(&test.expr),
        _ => Vec::new(),
    }
}

fn guess_operation(update: &Expr) -> Option<Combine> {
    match update {
        Expr::Assign(assign) => guess_operation(&assign.right),
        Expr::Binary(binary) => Some(match binary.op {
            BinOp::BitXorAssign(_) => Combine::Xor,
            BinOp::BitOrAssign(_) => Combine::Or,
            BinOp::BitAndAssign(_) => Combine::And,
            _ => Combine::Add,
        }),
        Expr::MethodCall(call) => Some(match call.method.to_string().as_str() {
            "wrapping_add" => Combine::WrappingAdd,
            "saturating_add" => Combine::SaturatingAdd,
            "max" => Combine::Max,
            _ => Combine::Min,
        }),
        _ => None,
    }
}
