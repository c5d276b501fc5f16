//! Readable names for fields of stream elements.

use crate::syntax::member_name;
use crate::{Closure, LocationKind, Op, OperatorId, Program, Stream};
use quote::ToTokens;
use syn::Expr;

/// Names the field at `path` in the output of `operator` by tracing it back to where it is computed.
///
/// Returns the expression that a `map` or `key_by` puts there, such as `request.queue`, or `client` or `sender` for the ID
/// that a network operator adds. Otherwise returns the path within the nearest named stream, such as `votes.0`.
pub fn field_name(program: &Program, streams: &[Stream], operator: OperatorId, path: &[String]) -> String {
    let mut path: Vec<&str> = path.iter().map(String::as_str).collect();
    let (mut at, mut named) = (program.operator(operator), None);
    // The bound ends the walk in a cycle.
    for _ in &program.operators {
        named = named.or_else(|| Some([&[at.name.as_deref()?], &path[..]].concat().join(".")));
        let Some(input) = at.inputs.first() else { break };
        match &at.op {
            Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => {
                let sender = &program.location(program.root_of(streams[input.index()].at)).kind;
                match (sender, path.first()) {
                    (LocationKind::Process, _) => {}
                    (_, Some(&"1")) => path = path.split_off(1),
                    (LocationKind::External, Some(_)) => return "client".into(),
                    (_, Some(_)) => return "sender".into(),
                    (_, None) => break,
                }
                if matches!(at.op, Op::Demux { .. }) {
                    path.insert(0, "1");
                }
            }
            Op::KeyBy(_) if path.first() == Some(&"1") => path = path.split_off(1),
            Op::KeyBy(closure) | Op::Map(closure) => {
                let path = if matches!(at.op, Op::KeyBy(_)) { path.get(1..) } else { Some(&path[..]) };
                match closure.parsed().and_then(|closure| select(&closure.body, path?)) {
                    Some(name) => return name,
                    None => break,
                }
            }
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => {}
            Op::Filter(_) | Op::Unique | Op::ArrivalOrder | Op::Unordered | Op::Batch(_) | Op::AllTicks => {}
            _ => break,
        }
        at = program.operator(*input);
    }
    named.unwrap_or_else(|| [&["element"], &path[..]].concat().join("."))
}

/// Names a key by the expression that its closure returns, such as `shard_of(request)`.
pub fn key_name(key: &Closure) -> String {
    let Some(closure) = key.parsed() else { return key.to_string() };
    let mut result = &*closure.body;
    while let Expr::Block(block) = result
        && let Some(syn::Stmt::Expr(last, None)) = block.block.stmts.last()
    {
        result = last;
    }
    select(result, &[]).unwrap_or_else(|| crate::text::tokens(result.to_token_stream()))
}

/// Returns the field at `path` of `expr`, if it is a variable or a field of one.
fn select(expr: &Expr, path: &[&str]) -> Option<String> {
    match expr {
        Expr::Tuple(tuple) => select(tuple.elems.get(path.first()?.parse().ok()?)?, &path[1..]),
        Expr::Unary(unary) if matches!(unary.op, syn::UnOp::Deref(_)) => select(&unary.expr, path),
        Expr::MethodCall(call) if call.method == "clone" => select(&call.receiver, path),
        Expr::Field(field) => select(&field.base, &[&[member_name(&field.member).as_str()], path].concat()),
        Expr::Path(name) => Some([&[name.path.get_ident()?.to_string().as_str()], path].concat().join(".")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROGRAM: &str = "process leader; cluster nodes[3]; external clients;
        struct Request { queue: u64, id: u64 }
        let requests = clients.input::<Request>(\"in\").send(leader);
        let keyed = requests.map(|(_, request)| request).key_by(|request| request.queue.clone());
        let pairs = requests.map(|(_, request)| (request.id + 1, request.id));
        let votes = pairs.broadcast(nodes).send(leader);";

    #[test]
    fn fields_are_named_after_the_expressions_that_compute_them() {
        let program = crate::text::tests::sound(PROGRAM);
        let (streams, _) = crate::infer(&program);
        let name = |stream: &str, path: &[&str]| {
            let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some(stream));
            let path: Vec<String> = path.iter().map(ToString::to_string).collect();
            field_name(&program, &streams, id.expect("the stream exists"), &path)
        };
        assert_eq!(name("requests", &["0"]), "client");
        assert_eq!(name("keyed", &["0"]), "request.queue");
        assert_eq!(name("votes", &["0"]), "sender");
        assert_eq!(name("votes", &["1", "1"]), "request.id");
        assert_eq!(name("votes", &["1", "0"]), "votes.1.0");
    }
}
