//! A replicated state machine (MultiPaxos): clients see one machine, which answers whenever a majority can communicate.
//!
//! The proposers elect a leader, which gives each request a slot. A request is chosen once a quorum of the acceptors
//! has voted for it in one ballot; the replicas apply chosen requests in the order of their slots and answer the
//! clients. Acceptors discard the slots that enough replicas have applied. A replica that missed them copies the state.
//!
//! The slots are distributed over shards, each a log with its own promises and votes. This partitions the work of
//! proposers and acceptors by shard, and also that of replicas if requests with different keys are independent.
//!
//! In `#[rejoin]` clusters, members can be replaced, added and removed. The leader changes the voters between ballots,
//! with joint quorums.

#![allow(clippy::all, reason = "steps are written as in the language's library")]

mod flow;
mod operators;
mod services;
#[cfg(test)]
mod tests;

use super::machine::{Arguments, given};
use super::{AnyMembers, Repeated};
use crate::{Change as MemberChange, ClientId, Data, Incarnation as MemberIncarnation, MemberId, self_incarnation};
pub(super) use flow::keyed_paxos;
pub use flow::{replicated, replicated_by_key, replicated_service};
pub(crate) use services::services;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use suki_runtime::hashed::{HashMap, Hashed};
use suki_runtime::route::stable_hash;
use suki_runtime::sequence::SequenceMap;

include!("generated/replicated.rs");

/// Returns the closures that [`replicated`] passes to `multi_paxos`: all requests are applied in one order.
fn unkeyed<Request: 'static, State: 'static, Value: 'static>(
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
) -> Arguments {
    Arc::new([
        Box::new(MultiPaxosOrdersIn(Box::new(|_| 1))),
        Box::new(MultiPaxosKey::<Request>(Box::new(|_| 0))),
        Box::new(MultiPaxosIsRead::<Request>(Box::new(|_| false))),
        Box::new(MultiPaxosApply::<Request, State, Value>(Box::new(apply))),
    ])
}

/// Returns the closures that `keyed_paxos` passes to `multi_paxos`, and its own: each shard has its own order.
fn keyed<Request: 'static, Key: crate::Key + Ord, State: crate::State + Default + PartialEq, Value: 'static>(
    key: impl Fn(&Request) -> Key + Send + Sync + 'static,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
    is_read: impl Fn(&Request) -> bool + Send + Sync + 'static,
    read: impl Fn(&State, Request) -> Value + Send + Sync + 'static,
) -> Arguments {
    Arc::new([
        Box::new(MultiPaxosOrdersIn(Box::new(|shards| shards))),
        Box::new(MultiPaxosKey::<Request>(Box::new(|request| stable_hash(request, key_of::<Request, Key>)))),
        Box::new(MultiPaxosIsRead::<Request>(Box::new(is_read))),
        Box::new(MultiPaxosApply(Box::new(serve::<Request, Key, State, Value>))),
        Box::new(KeyedPaxosKey::<Request, Key>(Box::new(key))),
        Box::new(KeyedPaxosApply::<Request, State, Value>(Box::new(apply))),
        Box::new(MultiPaxosRead(Box::new(look_up::<Request, Key, State, Value>))),
        Box::new(KeyedPaxosRead::<Request, State, Value>(Box::new(read))),
    ])
}
