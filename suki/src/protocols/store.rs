//! A replicated key-value store with compare-and-swap.

use super::replicated::keyed_paxos;
use super::{AnyMembers, Redirect, Repeated, Reply, Storing};
use crate::prelude::*;
use crate::{Data, Key};

include!("generated/store.rs");

/// Runs a linearizable key-value store with reads, writes, removal and compare-and-swap.
///
/// It returns the same streams and tolerates the same failures as [`replicated`](super::replicated). Reads take no slot.
#[allow(clippy::type_complexity, reason = "the results are those of the replicated log")]
#[suki::flow]
pub fn store<Request, K, Value, P, A, R>(
    requests: Stream<(ClientId, Request), P>,
    proposers: P,
    acceptors: A,
    replicas: R,
) -> (Stream<(ClientId, Reply<Option<Value>>), R>, Stream<(ClientId, Redirect<P>), P>)
where
    Request: Data + Repeated + Storing<K, StoreOp<Value>>,
    K: Key + Ord,
    Value: Data + PartialEq,
    P: AnyMembers,
    A: AnyMembers,
    R: AnyMembers,
{
    let (replies, redirects) = keyed_paxos(
        requests,
        proposers,
        acceptors,
        replicas,
        0.5,
        |request: &Request| request.key(),
        |value: &mut Option<Value>, request: Request| stored(value, request.op()),
        |request: &Request| matches!(request.op(), StoreOp::Read),
        |value: &Option<Value>, _| value.clone(),
    );
    (replies, redirects)
}

/// Runs a [`store()`] on `nodes` that have all three roles. With 2f + 1 nodes, f may crash.
#[allow(clippy::type_complexity, reason = "the results are those of the replicated log")]
#[suki::flow]
pub fn store_service<Request, K, Value, N>(
    requests: Stream<(ClientId, Request), N>,
    nodes: N,
) -> (Stream<(ClientId, Reply<Option<Value>>), N>, Stream<(ClientId, Redirect<N>), N>)
where
    Request: Data + Repeated + Storing<K, StoreOp<Value>>,
    K: Key + Ord,
    Value: Data + PartialEq,
    N: AnyMembers,
{
    let (replies, redirects) = store(requests, nodes, nodes, nodes);
    (replies, redirects)
}
