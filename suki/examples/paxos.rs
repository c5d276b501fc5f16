//! MultiPaxos: a replicated key-value store that tolerates F crashes in each cluster.

use suki::prelude::*;
use suki::protocols::{Redirect, Reply, replicated_by_key};

const F: usize = 1;

#[suki::data]
pub enum Op { Get(u64), Put(u64, u64) }

#[suki::data]
pub struct Request {
    pub seq: u64,                                    // numbers the client's requests
    pub acked: u64,                                  // the client has received every reply below this number
    pub attempt: u64,                                // the number of earlier attempts
    pub op: Op,
}

#[suki::cluster(F + 1)]
pub struct Proposers;
#[suki::cluster(2 * F + 1)]
pub struct Acceptors;
#[suki::cluster(3)]                                  // any number above F
pub struct Replicas;
#[suki::external]
pub struct Clients;

/// MultiPaxos: a replicated key-value store that tolerates F crashes in each cluster.
#[suki::flow]
pub fn paxos(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
    let (replies, redirects) = replicated_by_key(
        requests,
        proposers,
        acceptors,
        replicas,
        |request: &Request| match request.op { Op::Get(key) | Op::Put(key, _) => key },
        |register: &mut Option<u64>, request| match request.op {
            Op::Get(_) => *register,
            Op::Put(_, value) => register.replace(value),    // returns the previous value
        },
    );
    clients.output("replies", replies);
    clients.output("redirects", redirects);

    // A retry has the sequence number of the original request, and must have the same operation.
    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Proposers>, rng| {
        let op = if rng.below(2) == 0 { Op::Get(rng.below(100)) } else { Op::Put(rng.below(100), i) };
        (target, Request { seq: i, acked, attempt, op })
    });
    let answers = clients.answer(
        "requests",
        "replies",
        |(_, request): &(MemberId<Proposers>, Request), reply: &Reply<Option<u64>>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    clients.observe("replies", View::Bag);
    answers
        .linearizable(
            || None,
            |register, (_, request)| match request.op {
                Op::Get(_) => *register,
                Op::Put(_, value) => register.replace(value),
            },
            |reply| reply.value,
        )
        .per_key(|(_, request)| match request.op { Op::Get(key) | Op::Put(key, _) => key });
}
