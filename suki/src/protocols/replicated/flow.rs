//! The flows of a replicated state machine.

use super::operators::{Intake, multi_paxos};
use super::{Redirect, Reply, keyed, unkeyed};
use crate::Key;
use crate::prelude::*;
use crate::protocols::{AnyMembers, Repeated};
use std::collections::BTreeMap;

/// Replicates a state machine with MultiPaxos. The service is linearizable, and available whenever a majority can communicate.
///
/// `apply` must be deterministic, and its state starts as `State::default()`. If it panics, that request fails and has no effect.
/// Returns the replies, each from at least one replica, and the redirects that point clients to the leader.
///
/// With f + 1 proposers, 2f + 1 acceptors and more than f replicas, f of each may crash. If requests with different keys are
/// independent, [`replicated_by_key`] applies them in parallel. The members of clusters with `rejoin` can be replaced, added and
/// removed.
///
/// ```no_run
/// use suki::prelude::*;
/// use suki::protocols::replicated;
///
/// #[suki::data]
/// struct Request { seq: u64, acked: u64, attempt: u64, amount: u64 }
///
/// #[suki::cluster(2)]
/// struct Proposers;
/// #[suki::cluster(3)]
/// struct Acceptors;
/// #[suki::cluster(3)]
/// struct Replicas;
/// #[suki::external]
/// struct Clients;
///
/// fn serve(sum: &mut u64, request: Request) -> u64 {
///     *sum += request.amount;
///     *sum
/// }
///
/// #[suki::flow]
/// fn account(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
///     let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
///     let (replies, redirects) = replicated(requests, proposers, acceptors, replicas, serve);
///     clients.output("replies", replies);
///     clients.output("redirects", redirects);
/// }
/// suki::build(account).unwrap();
/// ```
#[suki::flow]
pub fn replicated<Request, State, Value, P, A, R>(
    requests: Stream<(ClientId, Request), P>,
    proposers: P,
    acceptors: A,
    replicas: R,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
) -> (Stream<(ClientId, Reply<Value>), R>, Stream<(ClientId, Redirect<P>), P>)
where
    Request: Data + Repeated,
    State: crate::State + Default,
    Value: Data,
    P: AnyMembers,
    A: AnyMembers,
    R: AnyMembers,
{
    let arguments = unkeyed(apply);
    let (replies, redirects) = multi_paxos::<Request, State, Value, P, A, R, _>(
        Intake::Requests(requests),
        proposers,
        acceptors,
        replicas,
        0.0,
        1.0,
        arguments,
        |_| (),
        |_| (),
    );
    (replies, redirects)
}

/// Replicates one state machine for each key, with the guarantees of [`replicated`].
///
/// `key` returns the key of a request, and `apply` receives only the state of that key. A plan can therefore partition the
/// replicas by key.
#[suki::flow]
pub fn replicated_by_key<Request, K, State, Value, P, A, R>(
    requests: Stream<(ClientId, Request), P>,
    proposers: P,
    acceptors: A,
    replicas: R,
    key: impl Fn(&Request) -> K + Send + Sync + 'static,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
) -> (Stream<(ClientId, Reply<Value>), R>, Stream<(ClientId, Redirect<P>), P>)
where
    Request: Data + Repeated,
    K: Key + Ord,
    State: crate::State + Default + PartialEq,
    Value: Data,
    P: AnyMembers,
    A: AnyMembers,
    R: AnyMembers,
{
    let (replies, redirects) =
        keyed_paxos(requests, proposers, acceptors, replicas, 0.0, key, apply, |_| false, |_, _| unreachable!());
    (replies, redirects)
}

/// Replicates one state machine for each key on `nodes` that have all three roles of [`replicated_by_key`].
///
/// A request for which `is_read` returns true is answered by `read`. It is linearizable, but takes no slot and writes nothing.
/// With 2f + 1 nodes, f may crash.
///
/// ```no_run
/// use suki::prelude::*;
/// use suki::protocols::replicated_service;
///
/// #[suki::data]
/// struct Request { seq: u64, acked: u64, attempt: u64, account: u64, amount: u64 }
///
/// #[suki::cluster(3, rejoin, slots = 7, durable = lazy)]
/// struct Nodes;
/// #[suki::external]
/// struct Clients;
///
/// #[suki::flow]
/// fn accounts(nodes: Nodes, clients: Clients) {
///     let requests = clients.input::<(MemberId<Nodes>, Request)>("requests").demux(nodes);
///     let (replies, redirects) = replicated_service(
///         requests,
///         nodes,
///         |request: &Request| request.account,
///         |balance: &mut u64, request| {
///             *balance += request.amount;
///             *balance
///         },
///         |request| request.amount == 0,
///         |balance, _| *balance,
///     );
///     clients.output("replies", replies);
///     clients.output("redirects", redirects);
/// }
/// suki::build(accounts).unwrap();
/// ```
#[suki::flow]
pub fn replicated_service<Request, K, State, Value, N>(
    requests: Stream<(ClientId, Request), N>,
    nodes: N,
    key: impl Fn(&Request) -> K + Send + Sync + 'static,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
    is_read: impl Fn(&Request) -> bool + Send + Sync + 'static,
    read: impl Fn(&State, Request) -> Value + Send + Sync + 'static,
) -> (Stream<(ClientId, Reply<Value>), N>, Stream<(ClientId, Redirect<N>), N>)
where
    Request: Data + Repeated,
    K: Key + Ord,
    State: crate::State + Default + PartialEq,
    Value: Data,
    N: AnyMembers,
{
    let (replies, redirects) = keyed_paxos(requests, nodes, nodes, nodes, 0.5, key, apply, is_read, read);
    (replies, redirects)
}

/// Builds the flows that have a state machine for each key. Plans assume that `read_share` of the requests are reads.
#[suki::flow]
pub(in crate::protocols) fn keyed_paxos<Request, K, State, Value, P, A, R>(
    requests: Stream<(ClientId, Request), P>,
    proposers: P,
    acceptors: A,
    replicas: R,
    read_share: f64,
    key: impl Fn(&Request) -> K + Send + Sync + 'static,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
    is_read: impl Fn(&Request) -> bool + Send + Sync + 'static,
    read: impl Fn(&State, Request) -> Value + Send + Sync + 'static,
) -> (Stream<(ClientId, Reply<Value>), R>, Stream<(ClientId, Redirect<P>), P>)
where
    Request: Data + Repeated,
    K: Key + Ord,
    State: crate::State + Default + PartialEq,
    Value: Data,
    P: AnyMembers,
    A: AnyMembers,
    R: AnyMembers,
{
    crate::lower::keyed_by(5, &key);
    let arguments = keyed(key, apply, is_read, read);
    let (replies, redirects) = multi_paxos::<Request, BTreeMap<K, State>, Value, P, A, R, _>(
        Intake::Requests(requests),
        proposers,
        acceptors,
        replicas,
        read_share,
        0.0,
        arguments,
        |(shard, _)| *shard,
        |(shard, _)| *shard,
    );
    (replies, redirects)
}
