//! Translates uses of `multi_paxos` with the signatures of earlier releases to its current one.

use super::{Call, Given, Signature};
use crate::text::fragment::Expression;
use crate::text::groups::Tokens;
use crate::text::tokens::canonical;
use crate::{Constant, ElementType, Span};

/// Adds the arguments that a use of `multi_paxos` lacks if it was written for an earlier release. Other uses stay unchanged.
pub(super) fn complete_multi_paxos(call: &mut Call, signature: &Signature) {
    if signature.name.text == "multi_paxos" {
        if let Some(translated) = with_key_and_reads(call, signature) {
            *call = translated;
        }
        add_proxy_share(call, signature);
    }
}

/// Translates a use with the signature of 0.1.1 to that of 0.1.2. Returns `None` for any other use.
///
/// That signature was `<Request, State, Value>(requests, proposers, acceptors, replicas, orders_in, order_of, part, apply)`.
fn with_key_and_reads(call: &Call, Signature { types, parameters, .. }: &Signature) -> Option<Call> {
    let names = parameters.iter().skip(4).map(|parameter| parameter.text.as_str());
    let is_current = types.len() == 4
        && names.eq(["read_share", "proxy_share", "orders_in", "key", "part", "apply", "is_read", "read"]);
    if !is_current || call.types.len() != 3 || usize::from(call.has_receiver) + call.arguments.len() != 8 {
        return None;
    }
    let (mut call, span) = (call.clone(), call.span);
    let orders_in = call.arguments.len() - 4;
    call.arguments[orders_in + 1] = key_for(&call.types[0], &call.arguments[orders_in + 1])?;
    call.arguments.insert(orders_in, constant("0.0", span)?);
    call.arguments.extend([constant("|_| false", span)?, constant("|_, _| unreachable!()", span)?]);
    call.types.insert(1, ElementType::from_canonical("u64", span));
    Some(call)
}

/// Returns a `key` that puts each request into the order that `order_of` selects.
///
/// `order_of` itself would be wrong: a key is hashed, so requests of one order could get different states. The result instead
/// searches for a key whose hash selects the shard `order_of(request) % SHARDS`.
fn key_for(request: &ElementType, order_of: &Given) -> Option<Given> {
    let function = match order_of {
        Given::Name(name) => name.text.as_str(),
        Given::Constant(expression) => expression.quoted.text(),
        Given::Chain(_) => return None,
    };
    let request = request.text();
    let closure = format!(
        "|ordered_request| {{
            let order_of: fn(&{request}) -> u64 = {function};
            let shard = order_of(ordered_request) % 32;
            (0u64..).find(|key| suki_runtime::route::stable_hash(key, |key| *key) % 32 == shard).unwrap_or(0)
        }}"
    );
    constant(&closure, order_of.span())
}

/// Completes a use that omits `proxy_share`, which releases before 0.1.4 did not have. It affects only predicted rates.
fn add_proxy_share(call: &mut Call, Signature { parameters, .. }: &Signature) {
    let receivers = usize::from(call.has_receiver);
    if receivers + call.arguments.len() + 1 == parameters.len()
        && let Some(at) = parameters.iter().skip(receivers).position(|parameter| parameter.text == "proxy_share")
        && let Some(share) = constant("0.0", call.span)
    {
        call.arguments.insert(at, share);
    }
}

/// Returns the Rust expression `text` as an argument at `span`.
fn constant(text: &str, span: Span) -> Option<Given> {
    let tokens = Tokens::of_rust(text)?;
    let quoted = Constant::from_canonical(canonical(&tokens, 0..tokens.list.len()), span);
    Some(Given::Constant(Expression { tree: syn::parse_str(quoted.text()).ok()?, quoted, offset: None }))
}
