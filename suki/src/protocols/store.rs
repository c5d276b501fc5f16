//! A replicated key-value store with compare-and-swap.

use super::{Members, Redirect, Repeated, Reply, Storing, replicated_by_key};
use crate::prelude::*;
use crate::{Data, Key};

/// An operation on one key of a [`store`].
#[suki::data]
pub enum StoreOp<Value> {
    /// Reads the value.
    Read,
    /// Sets the value.
    Write(Value),
    /// Removes the value.
    Remove,
    /// Compare-and-swap: sets the second value if the current value equals the first. `None` expects the key to be absent.
    Replace(Option<Value>, Value),
}

/// Applies `op` to the value of a key, and returns the previous value.
///
/// A [`StoreOp::Replace`] succeeded if the returned value equals the expected one.
///
/// ```
/// use suki::protocols::{StoreOp, stored};
///
/// let mut value = None;
/// assert_eq!(stored(&mut value, StoreOp::Write(1)), None);
/// assert_eq!(stored(&mut value, StoreOp::Replace(Some(2), 3)), Some(1));
/// assert_eq!(stored(&mut value, StoreOp::Replace(Some(1), 3)), Some(1));
/// assert_eq!(stored(&mut value, StoreOp::Remove), Some(3));
/// assert_eq!(stored(&mut value, StoreOp::Read), None);
/// ```
pub fn stored<Value: Clone + PartialEq>(value: &mut Option<Value>, op: StoreOp<Value>) -> Option<Value> {
    match op {
        StoreOp::Write(new) => value.replace(new),
        StoreOp::Remove => value.take(),
        StoreOp::Replace(old, new) if *value == old => value.replace(new),
        StoreOp::Read | StoreOp::Replace(..) => value.clone(),
    }
}

/// Runs a linearizable key-value store with reads, writes, removal and compare-and-swap.
///
/// It returns the same streams and tolerates the same failures as [`replicated`](super::replicated).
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
    P: Members,
    A: Members,
    R: Members,
{
    let (replies, redirects) = replicated_by_key(
        requests,
        proposers,
        acceptors,
        replicas,
        |request: &Request| request.key(),
        |value: &mut Option<Value>, request: Request| stored(value, request.op()),
    );
    (replies, redirects)
}
