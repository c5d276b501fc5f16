//! A lock service with leases: a lock is released when its holder has not renewed it for a second.

use suki::prelude::*;
use suki::protocols::{LockAnswer, LockAsk, LockReply as Reply, leases};
use std::collections::BTreeMap;

#[suki::data]
struct Request { seq: u64, lock: u64, ask: LockAsk }

#[suki::process]
pub struct Server;
#[suki::external]
pub struct Clients;

/// A lock service with leases: a lock is released when its holder has not renewed it for a second.
#[suki::flow]
pub fn lock_service(server: Server, clients: Clients) {
    let requests = clients.input::<Request>("requests").send(server);
    let replies = leases(requests, server, 20);
    clients.output("replies", replies);

    clients.drive("requests", |i, rng| {
        let ask = match rng.below(4) {
            0 | 1 => LockAsk::Acquire,
            2 => LockAsk::Renew(rng.below(i + 1)),
            _ => LockAsk::Release(rng.below(i + 1)),
        };
        Request { seq: i, lock: rng.below(100), ask }
    });
    let answers = clients.answer("requests", "replies", |request: &Request, reply: &Reply| request.seq == reply.seq);
    clients.observe("replies", View::Bag);
    // A request sent after a grant was observed gets a larger token, and cannot renew a smaller one.
    answers.invariant(|| (BTreeMap::new(), BTreeMap::new()), |(newest, asked), request, reply| {
        let Some(reply) = reply else {
            asked.insert(request.seq, newest.get(&request.lock).copied());
            return true;
        };
        let before: Option<u64> = asked.remove(&request.seq).flatten();
        match (&request.ask, &reply.answer) {
            (_, LockAnswer::Granted(token)) => {
                let newest = newest.entry(request.lock).or_insert(*token);
                *newest = (*newest).max(*token);
                before < Some(*token)
            }
            (LockAsk::Renew(token), LockAnswer::Renewed) => before <= Some(*token),
            _ => true,
        }
    });
}
