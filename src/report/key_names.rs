//! Chooses the names under which the plan summary shows partitioning keys.

use suki_ir::view::field_name;
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream, shards};
use syn::Pat;

/// Names the field at `path` in the output of `operator`.
///
/// Prefers the expression that computes the field. If that has only a position, uses the variable that a later closure binds to it.
pub fn key_name(plan: &Program, streams: &[Stream], operator: OperatorId, path: &[String]) -> String {
    let name = field_name(plan, streams, operator, path);
    let bound = is_position(&name).then(|| bound_name(plan, streams, &plan.consumers(), operator, path));
    without_generated_name(bound.flatten().unwrap_or(name))
}

/// Replaces the name that the expansion of `#[shards]` gives to the shard, which the author has never seen.
pub fn without_generated_name(name: String) -> String {
    if shards::is_shard(&name) { "shard".into() } else { name }
}

/// Removes the aliases among the key names of one helper: tuple positions if there is a real name, and `x.id` beside `id`.
pub fn without_aliases(names: &[String]) -> Vec<String> {
    let has_real_name = names.iter().any(|name| !is_position(name));
    let is_alias = |name: &str| {
        let is_path = name.chars().all(|it| it.is_alphanumeric() || matches!(it, '_' | '.'));
        let ends_in = |other: &String| name.strip_suffix(other.as_str()).is_some_and(|rest| rest.ends_with('.'));
        is_path && ((has_real_name && is_position(name)) || names.iter().any(ends_in))
    };
    names.iter().filter(|name| !is_alias(name.as_str())).cloned().collect()
}

fn is_position(name: &str) -> bool {
    name.rsplit('.').next().is_some_and(|last| last.parse::<usize>().is_ok())
}

/// Finds the variable that a reader of `stream` binds to the field at `path`.
fn bound_name(
    plan: &Program,
    streams: &[Stream],
    consumers: &[Vec<OperatorId>],
    stream: OperatorId,
    path: &[String],
) -> Option<String> {
    consumers[stream.index()].iter().find_map(|reader| {
        let (closure, path) = match &plan.operator(*reader).op {
            Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f) | Op::KeyBy(f) => (f, path),
            // Its closure gets the vote without the sender.
            Op::Quorum { key, .. } if path.first()? == "1" => (key, &path[1..]),
            Op::Scan { step, .. } if streams[stream.index()].shape == Shape::Collection => {
                return binding(step.parsed()?.inputs.get(1)?, path);
            }
            op if op.kind() == Kind::Move || matches!(op, Op::Union | Op::ArrivalOrder | Op::Unordered) => {
                return bound_name(plan, streams, consumers, *reader, path);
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn aliases_of_a_key_are_dropped() {
        let check = |names: &str, expect: &str| {
            let names: Vec<String> = names.split(", ").map(str::to_string).collect();
            assert_eq!(without_aliases(&names).join(", "), expect);
        };
        check("account, passed.1.0", "account");
        check("request.id, id", "id");
        check("passed.1.0", "passed.1.0");
        check("id, valid, entry.number", "id, valid, entry.number");
        check("id, base + request.id", "id, base + request.id");
    }
}
