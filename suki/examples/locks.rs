//! Locks that survive crashes: a waiting client takes over a lock that its holder does not renew.

use suki::prelude::*;
use suki::protocols::{Hold, Lock, LockOp, LockResult, Redirect, Reply, replicated_by_key};
use std::collections::BTreeMap;

#[suki::data]
struct Request { seq: u64, acked: u64, attempt: u64, lock: u64, op: LockOp }

#[suki::cluster(2)]
pub struct Proposers;
#[suki::cluster(3)]
pub struct Acceptors;
#[suki::cluster(3)]
pub struct Replicas;
#[suki::external]
pub struct Clients;

/// Locks that survive crashes: a waiting client takes over a lock that its holder does not renew.
#[suki::flow]
pub fn locks(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
    let (replies, redirects) = replicated_by_key(
        requests,
        proposers,
        acceptors,
        replicas,
        |request: &Request| request.lock,
        |lock: &mut Lock, request| lock.turn(request.op),
    );
    clients.output("replies", replies);
    clients.output("redirects", redirects);

    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Proposers>, rng| {
        let hold = Hold { token: 1 + rng.below(1 + i / 16), renewals: rng.below(2) };
        let op = match rng.below(5) {
            0 | 1 => LockOp::TakeOver(hold),
            2 => LockOp::Acquire,
            3 => LockOp::Renew(hold.token),
            _ => LockOp::Release(hold.token),
        };
        (target, Request { seq: i, acked, attempt, lock: rng.below(4), op })
    });
    let answers = clients.answer(
        "requests",
        "replies",
        |(_, request): &(MemberId<Proposers>, Request), reply: &Reply<LockResult>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    // No token is granted twice, or after a larger one was observed.
    answers.invariant(|| (BTreeMap::new(), BTreeMap::new()), |(newest, asked), (_, request), reply| {
        let Some(reply) = reply else {
            asked.entry((request.lock, request.seq)).or_insert(newest.get(&request.lock).copied());
            return true;
        };
        let before: Option<u64> = asked.remove(&(request.lock, request.seq)).flatten();
        let LockResult::Granted(token) = reply.value else { return true };
        let newest = newest.entry(request.lock).or_insert(token);
        *newest = (*newest).max(token);
        before < Some(token)
    });
    answers
        .linearizable(|| Lock::default(), |lock, (_, request)| lock.turn(request.op), |reply| reply.value)
        .per_key(|(_, request)| request.lock);
}
