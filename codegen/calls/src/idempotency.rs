//! Finds the inputs whose requests may have an idempotency key.
//!
//! A key travels in the fields `acked` and `attempt`, where only `std::replicated` understands it. Any other reader would take it
//! for an acknowledgement, so clients refuse a key unless the program shows that the protocol gets these fields.

use crate::{Part, items};
use quote::ToTokens;
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{Op, OperatorId, Program};

/// Returns whether the requests on the input `port` go to `std::replicated`, with numbers that the client library fills in.
pub fn accepts_idempotency_key(program: &Program, port: &str) -> bool {
    program.operator_ids().any(|id| match &program.operator(id).op {
        Op::Input { port: name, element, .. } if name == port => {
            let part = syn::parse_str(element.text()).ok().map(|element| Part::of(program, port, &element));
            part.as_ref().and_then(numbered_struct).is_some_and(|request| is_logged(program, &request))
                && reaches_stored_keys(program, id)
        }
        _ => false,
    })
}

/// Returns the name of the struct in which the client fills in `seq`, `acked` and `attempt`.
fn numbered_struct(part: &Part) -> Option<String> {
    match part {
        Part::Tuple(parts) => parts.iter().find_map(numbered_struct),
        Part::Struct(name, fields) => {
            let has = |(name, number): (&str, &str)| {
                let is_number = |part: &Part| matches!(part, Part::Number { field, .. } if *field == number);
                fields.iter().any(|(field, part)| field == name && is_number(part))
            };
            [("seq", "i"), ("acked", "acked"), ("attempt", "attempt")].into_iter().all(has).then(|| name.to_string())
        }
        Part::Number { .. } | Part::Given { .. } => None,
    }
}

/// Returns whether `request` is the type in the commands of a version of the protocol that stores keys.
fn is_logged(program: &Program, request: &str) -> bool {
    let items = items(program);
    let has_struct = |fields: &[(&str, &str)]| {
        let has = |item: &syn::ItemStruct, (name, ty): &(&str, &str)| {
            let mut named = item.fields.iter().filter(|field| field.ident.as_ref().is_some_and(|it| it == name));
            named.any(|field| field.ty.to_token_stream().to_string().replace(' ', "").contains(ty))
        };
        items.iter().any(|item| matches!(item, syn::Item::Struct(item) if fields.iter().all(|it| has(item, it))))
    };
    has_struct(&[("era", "u64"), ("request", &format!("Option<{request}>"))])
        && has_struct(&[("era", "u64"), ("keyed", "IdempotencyTable<")])
}

/// Returns whether `input` leads to a `scan` whose state has the runtime's table of keys.
fn reaches_stored_keys(program: &Program, input: OperatorId) -> bool {
    let holders = holders(program, "IdempotencyTable");
    let readers = program.consumers();
    reached([input], |id| readers[id.index()].iter().copied()).into_iter().any(|id| match &program.operator(id).op {
        Op::Scan { init, step } => holders.iter().any(|it| init.mentions(it) || step.mentions(it)),
        _ => false,
    })
}

/// Returns the name `ty`, those of the types that contain it, and those of the functions that return one of them.
fn holders(program: &Program, ty: &str) -> BTreeSet<String> {
    let definition = |item: &syn::Item| match item {
        syn::Item::Struct(item) => Some((item.ident.to_string(), item.fields.to_token_stream().to_string())),
        syn::Item::Enum(item) => Some((item.ident.to_string(), item.variants.to_token_stream().to_string())),
        syn::Item::Type(item) => Some((item.ident.to_string(), item.ty.to_token_stream().to_string())),
        syn::Item::Fn(item) => Some((item.sig.ident.to_string(), item.sig.output.to_token_stream().to_string())),
        _ => None,
    };
    let definitions = Vec::from_iter(items(program).iter().filter_map(definition));
    let containers = |inner: &str| {
        let has = |types: &str| types.split(|it: char| !it.is_alphanumeric() && it != '_').any(|name| name == inner);
        Vec::from_iter(definitions.iter().filter(|(_, types)| has(types)).map(|(name, _)| name.as_str()))
    };
    reached([ty], containers).into_iter().map(String::from).collect()
}

#[cfg(test)]
mod tests {
    use super::accepts_idempotency_key;

    const PROGRAM: &str = "use std::replicated;
        struct Add { seq: u64, acked: u64, attempt: u64 }
        cluster nodes[3]; external clients;
        let adds = clients.input::<(MemberId<nodes>, Add)>(\"adds\").demux(nodes);
        let (sums, redirects) = adds.replicated::<Add, u64, u64>(nodes, nodes, nodes, |sum, _| *sum);
        clients.output(\"sums\", sums);
        clients.output(\"redirects\", redirects);
        clients.output(\"echoes\", clients.input::<(MemberId<nodes>, Add)>(\"other\").demux(nodes));
        workload {
            drive(\"adds\", |i, acked, attempt, target, rng| (target, Add { seq: i, acked, attempt }));
            answer(\"adds\", \"sums\", |(_, add), sum| add.seq == sum.seq);
            drive(\"other\", |i, acked, attempt, target, rng| (target, Add { seq: i, acked, attempt }));
            answer(\"other\", \"echoes\", |(_, add), echo| add.seq == echo.seq);
        }";

    #[test]
    fn only_numbered_requests_to_the_log_accept_a_key() {
        let accepts = |text: &str, port| {
            let (program, errors) = suki_ir::parse(text);
            assert_eq!(errors, []);
            accepts_idempotency_key(&program, port)
        };
        assert!(accepts(PROGRAM, "adds"));
        let copied = suki_ir::parse(PROGRAM).0.to_string();
        assert!(copied.contains("|sequencer, ") && accepts(&copied.replace("sequencer", "leader_state"), "adds"));
        assert!(!accepts(PROGRAM, "other") && !accepts(PROGRAM, "sums"));
        assert!(!accepts(&PROGRAM.replace("seq: i, acked,", "seq: i, acked: 0,"), "adds"));
    }
}
