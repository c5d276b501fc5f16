//! Primary and backups: every answer is about a state that all backups have, so that it outlives all machines but one.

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

/// Every answer is about a state that all backups have.
///
/// `apply` is the machine. Its state begins as `State::default()`, and it must give the same everywhere. A client hears back when
/// all backups have its request. While one of the processes is gone, nothing is answered. A request that makes `apply` panic fails
/// without effect.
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
