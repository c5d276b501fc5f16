//! A replicated store of strings on three nodes, which can be replaced, added and removed while it serves.

use suki::prelude::*;
use suki::protocols::{Redirect, Reply, StoreOp, store_service, stored};

#[suki::data]
pub struct Request { pub seq: u64, pub acked: u64, pub attempt: u64, pub key: String, pub op: StoreOp<String> }

#[suki::cluster(3, rejoin, slots = 7, durable = lazy)]
pub struct Nodes;
#[suki::external]
pub struct Clients;

/// A replicated store of strings on three nodes, which can be replaced, added and removed while it serves.
#[suki::flow]
pub fn store(nodes: Nodes, clients: Clients) {
    let requests = clients.input::<(MemberId<Nodes>, Request)>("requests").demux(nodes);
    let (replies, redirects) = store_service(requests, nodes);
    clients.output("replies", replies);
    clients.output("redirects", redirects);

    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Nodes>, rng| {
        let key = format!("user{:012}", rng.below(10_000));
        let op = if rng.below(2) == 0 { StoreOp::Read } else { StoreOp::Write(format!("{i:0100}")) };
        (target, Request { seq: i, acked, attempt, key, op })
    });
    let answers = clients.answer(
        "requests",
        "replies",
        |(_, request): &(MemberId<Nodes>, Request), reply: &Reply<Option<String>>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Nodes>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    answers
        .linearizable(|| None, |value, (_, r)| stored(value, r.op.clone()), |reply| reply.value.clone())
        .per_key(|(_, r)| r.key.clone());
}
