//! Names a partitioning key that is a field of a tuple.

use suki_ir::view::field_name;
use suki_ir::{Kind, Op, OperatorId, Program, Stream};
use syn::Pat;

/// Names the field at `path` in the output of `operator`.
///
/// Prefers the expression that computes the field. If that has only a position, uses the variable that a later closure binds to it.
pub fn key_name(plan: &Program, streams: &[Stream], operator: OperatorId, path: &[String]) -> String {
    let name = field_name(plan, streams, operator, path);
    let is_position = name.rsplit('.').next().is_some_and(|last| last.parse::<usize>().is_ok());
    is_position.then(|| bound_name(plan, &plan.consumers(), operator, path)).flatten().unwrap_or(name)
}

/// Finds the variable that a reader of `stream` binds to the field at `path`.
fn bound_name(plan: &Program, consumers: &[Vec<OperatorId>], stream: OperatorId, path: &[String]) -> Option<String> {
    consumers[stream.index()].iter().find_map(|reader| {
        let (closure, path) = match &plan.operator(*reader).op {
            Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f) | Op::KeyBy(f) => (f, path),
            // Its closure gets the vote without the sender.
            Op::Quorum { key, .. } if path.first()? == "1" => (key, &path[1..]),
            op if op.kind() == Kind::Move || matches!(op, Op::Union | Op::ArrivalOrder | Op::Unordered) => {
                return bound_name(plan, consumers, *reader, path);
            }
            _ => return None,
        };
        binding(closure.parsed()?.inputs.first()?, path)
    })
}

fn binding(pattern: &Pat, path: &[String]) -> Option<String> {
    match (pattern, path) {
        (Pat::Ident(name), []) => Some(name.ident.to_string()).filter(|name| !name.starts_with('_')),
        (Pat::Type(typed), _) => binding(&typed.pat, path),
        (Pat::Reference(reference), _) => binding(&reference.pat, path),
        (Pat::Tuple(tuple), [first, rest @ ..]) if !tuple.elems.iter().any(|it| matches!(it, Pat::Rest(_))) => {
            binding(tuple.elems.get(first.parse().ok()?)?, rest)
        }
        _ => None,
    }
}
