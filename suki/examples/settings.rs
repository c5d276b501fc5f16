//! Settings with compare-and-swap: a client's update succeeds only if the value has not changed meanwhile.

use suki::prelude::*;
use suki::protocols::{Redirect, Reply, StoreOp, store, stored};

#[suki::data]
struct Request { seq: u64, acked: u64, attempt: u64, key: u64, op: StoreOp<u64> }

#[suki::cluster(2)]
pub struct Proposers;
#[suki::cluster(3)]
pub struct Acceptors;
#[suki::cluster(3)]
pub struct Replicas;
#[suki::external]
pub struct Clients;

/// Settings with compare-and-swap: a client's update succeeds only if the value has not changed meanwhile.
#[suki::flow]
pub fn settings(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
    let (replies, redirects) = store(requests, proposers, acceptors, replicas);
    clients.output("replies", replies);
    clients.output("redirects", redirects);

    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Proposers>, rng| {
        let op = match rng.below(4) {
            0 => StoreOp::Read,
            1 => StoreOp::Remove,
            2 => StoreOp::Write(rng.below(3)),
            _ => StoreOp::Replace(Some(rng.below(3)), rng.below(3)),
        };
        (target, Request { seq: i, acked, attempt, key: rng.below(10), op })
    });
    let answers = clients.answer(
        "requests",
        "replies",
        |(_, request): &(MemberId<Proposers>, Request), reply: &Reply<Option<u64>>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    answers
        .linearizable(|| None, |value, (_, r)| stored(value, r.op.clone()), |reply| reply.value)
        .per_key(|(_, r)| r.key);
}
