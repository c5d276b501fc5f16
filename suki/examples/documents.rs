//! A document store that survives the crash of any one process.

use suki::prelude::*;
use suki::protocols::{Redirect, Reply, replicated_by_key};

#[suki::data]
struct Text { bytes: [u8; 1000] }
#[suki::data]
struct Request { seq: u64, acked: u64, attempt: u64, id: u64, write: Option<Text> }

/// Serves a request. A write replaces the document.
fn serve(document: &mut Option<Text>, request: Request) -> Option<Text> {
    match request.write { Some(text) => document.replace(text), None => document.clone() }
}

#[suki::cluster(2)]
pub struct Proposers;
#[suki::cluster(3)]
pub struct Acceptors;
#[suki::cluster(3)]
pub struct Replicas;
#[suki::external]
pub struct Clients;

/// A document store that survives the crash of any one process.
#[suki::flow]
pub fn documents(proposers: Proposers, acceptors: Acceptors, replicas: Replicas, clients: Clients) {
    let requests = clients.input::<(MemberId<Proposers>, Request)>("requests").demux(proposers);
    let (replies, redirects) =
        replicated_by_key(requests, proposers, acceptors, replicas, |r: &Request| r.id, serve);
    clients.output("replies", replies);
    clients.output("redirects", redirects);

    clients.drive_again("requests", |i, acked, attempt, target: MemberId<Proposers>, rng| {
        let write = if rng.below(2) == 0 { None } else { Some(Text { bytes: rng.bytes() }) };
        (target, Request { seq: i, acked, attempt, id: rng.below(100), write })
    });
    let answers = clients.answer(
        "requests",
        "replies",
        |(_, request): &(MemberId<Proposers>, Request), reply: &Reply<Option<Text>>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Proposers>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
    answers
        .linearizable(|| None, |document, (_, r)| serve(document, r.clone()), |reply| reply.value.clone())
        .per_key(|(_, r)| r.id);
}
