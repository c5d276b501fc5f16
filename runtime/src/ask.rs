//! Requests to a separately deployed program: the state of the `ask` operator.
//!
//! The asking process is a client of the callee, with one session for each process behind the two ports. Its side of these sessions
//! is operator state (`ledger`), which changes only through logged events. Replay therefore rebuilds the same byte streams, and the
//! callee sees a crash as a broken connection. A task of the event loop finds the callee (`lookup`, `connect`), moves the bytes
//! (`transfer`), and leaves events in a mailbox that the operator polls (`exchange`).
//!
//! **Invariant:** the task sends and acknowledges only what the state has after all turns so far are on disk.
//!
//! The asker has none of the callee's code. Every process describes its ports by name (`Node::interface`), and a root process
//! computes the partition of a request, so either program can change its plan alone.

mod connect;
pub(crate) mod exchange;
pub(crate) mod interface;
mod ledger;
pub(crate) mod lookup;
mod transfer;

pub(crate) use exchange::attach;

pub use crate::flags::callee_variables as variables;

use crate::answers;
use crate::ids::{JSON_INTEGER_MAX, random_id};
use crate::wire::decode;
use exchange::Exchange;
use ledger::{Ledger, Outcome};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::marker::PhantomData;

/// The result of a request that has no usable reply. It has taken effect once or not at all, and is never sent again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize, thiserror::Error)]
#[error("the request has no reply, and may or may not have been applied")]
pub struct Undecided;

/// The state of an `ask` whose elements are of type `T`.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(bound(serialize = "T: Serialize, Request: Serialize"))]
#[serde(bound(deserialize = "T: Deserialize<'de>, Request: Deserialize<'de>"))]
pub struct AskState<T, Request, Reply> {
    /// The ID of the next request. The first is drawn at random, because a callee may rely on IDs that differ between clients.
    next: Option<u64>,
    /// The elements without a result, by the IDs of their requests.
    waiting: BTreeMap<u64, T>,
    /// The requests that belong to no session yet. They keep their type, so that an upgrade can migrate them.
    unsent: BTreeMap<u64, Request>,
    exchange: Exchange,
    #[serde(skip)]
    reply: PhantomData<fn() -> Reply>,
}

impl<T, Request, Reply> Default for AskState<T, Request, Reply> {
    fn default() -> Self {
        let exchange = Exchange::from(Ledger::default());
        AskState { next: None, waiting: BTreeMap::new(), unsent: BTreeMap::new(), exchange, reply: PhantomData }
    }
}

impl<T, Request: Serialize, Reply: DeserializeOwned> AskState<T, Request, Reply> {
    /// Handles an element, or a timer event if `event` is `None`. Returns the elements whose results have arrived, and never waits.
    ///
    /// `target` names the callee, its input and its output. `request` builds a request with the given ID, and `id` reads that ID
    /// from a reply.
    pub fn ask(
        &mut self,
        target: [&str; 3],
        event: Option<T>,
        request: impl Fn(u64, &T) -> Request,
        id: impl Fn(&Reply) -> u64,
    ) -> Vec<(T, Result<Reply, Undecided>)> {
        let mut results = Vec::new();
        if let Some(element) = event {
            let next = self.next.unwrap_or_else(first_id);
            self.unsent.insert(next, request(next, &element));
            self.waiting.insert(next, element);
            self.next = Some(next + 1);
            self.exchange.poll_often();
        } else {
            if !self.waiting.is_empty() {
                self.poll(&id, &mut results);
            }
            self.exchange.drive(target, self.waiting.len() - self.unsent.len());
        }
        while let Some((id, request)) = self.exchange.wanted().and_then(|from| self.unsent.range(from..).next()) {
            self.exchange.offer(*id, request);
        }
        results
    }

    fn poll(&mut self, id: &impl Fn(&Reply) -> u64, results: &mut Vec<(T, Result<Reply, Undecided>)>) {
        for event in self.exchange.poll() {
            let (id, result) = match self.exchange.apply(event) {
                None => continue,
                Some(Outcome::Sent(id)) => {
                    self.unsent.remove(&id);
                    continue;
                }
                Some(Outcome::Failed(id)) => {
                    self.unsent.remove(&id);
                    (id, Err(Undecided))
                }
                Some(Outcome::Reply { payload, is_whole }) => match decode::<Reply>(&payload.0) {
                    Ok(reply) => (id(&reply), if is_whole { Ok(reply) } else { Err(Undecided) }),
                    // Its request is not known, and would wait forever.
                    Err(error) => {
                        self.exchange.abandon(&error);
                        self.give_up(results);
                        return;
                    }
                },
                Some(Outcome::Lost) => {
                    self.give_up(results);
                    continue;
                }
            };
            let element = if self.unsent.contains_key(&id) { None } else { self.waiting.remove(&id) };
            match element {
                Some(element) => results.push((element, result)),
                None => self.exchange.report_stray(id),
            }
        }
    }

    /// Ends the requests of a lost session. The others wait for the next session.
    fn give_up(&mut self, results: &mut Vec<(T, Result<Reply, Undecided>)>) {
        let unsent = self.unsent.keys().next().map(|first| self.waiting.split_off(first)).unwrap_or_default();
        let sent = std::mem::replace(&mut self.waiting, unsent);
        results.extend(sent.into_values().map(|element| (element, Err(Undecided))));
    }
}

/// Draws the ID of the first request. The upper half of the IDs that JSON represents exactly is left for counting.
fn first_id() -> u64 {
    let bytes = answers::io(|| (random_id() & (JSON_INTEGER_MAX >> 1)).to_le_bytes().to_vec());
    bytes.try_into().map_or(0, u64::from_le_bytes)
}
