//! Primary-backup replication.

mod copies;

use super::machine::{Machine, applied};
use super::{Members, Numbered, Reply};
use crate::prelude::*;
use std::sync::Arc;

#[suki::data]
struct Entry<Request, Value> {
    number: u64,
    client: ClientId,
    request: Request,
    reply: Reply<Value>,
}
#[suki::data]
struct Update<Request> {
    number: u64,
    request: Request,
}
#[suki::data]
struct Primary<State> {
    next: u64,
    state: suki_runtime::poison::Guarded<State>,
}

/// Runs a state machine with primary-backup replication. No acknowledged request is lost while one machine survives.
///
/// `apply` must be deterministic, and its state starts as `State::default()`. A client receives its reply once all backups
/// have the request. There is no failover: while any process is down, no request is answered.
/// If `apply` panics, that request fails and has no effect.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn backed_up<Request, State, Value, P, B>(
    requests: Stream<(ClientId, Request), P>,
    primary: P,
    backups: B,
    apply: impl Fn(&mut State, Request) -> Value + Send + Sync + 'static,
) -> Stream<(ClientId, Reply<Value>), P>
where
    Request: Data + Numbered,
    State: crate::State + Default,
    Value: Data,
    P: Process,
    B: Members,
{
    let machine: Machine<State, Request, Value> = Arc::new(apply);
    let same = machine.clone();
    #[unique(number)]
    #[selectivity(1.0)]
    let entries = requests.arrival_order()
        .scan_with::<Primary<State>, Entry<Request, Value>>(|| Primary { next: 0, state: Default::default() }, |primary, (client, request), out| {
            let (number, seq) = (primary.next, request.seq());
            let Some(value) = primary.state.apply(request.clone(), applied) else {
                return suki_runtime::poison::fail(client, seq);
            };
            primary.next += 1;
            out.push(Entry { number, client, request, reply: Reply { seq, value } });
        }, machine);

    let updates = entries.map(|entry| Update { number: entry.number, request: entry.request }).broadcast(backups);
    #[selectivity(1.0)]
    let stored = copies::stored(updates, same);
    let safe = stored.send(primary).quorum(|number| *number, B::members());

    let replies = entries.map(|entry| (entry.number, (entry.client, entry.reply)))
        .join(safe.map(|number| (number, ())))
        .map(|(_, (reply, ()))| reply);
    replies
}
