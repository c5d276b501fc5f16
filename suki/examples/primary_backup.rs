//! Primary-backup replication: a store that replies to an operation only when all backups have it.

use std::collections::BTreeMap;
use suki::prelude::*;
use suki::protocols::{Reply, backed_up};

#[suki::data]
enum Op { Get, Put(u64) }
#[suki::data]
struct Request { seq: u64, key: u64, op: Op }

fn apply(store: &mut BTreeMap<u64, u64>, request: Request) -> Option<u64> {
    match request.op {
        Op::Get => store.get(&request.key).copied(),
        Op::Put(value) => store.insert(request.key, value),  // returns the previous value
    }
}

#[suki::process(name = "primary")]
pub struct PrimaryServer;
#[suki::cluster(2)]
pub struct Backups;
#[suki::external]
pub struct Clients;

/// Primary-backup replication: a store that replies to an operation only when all backups have it.
#[suki::flow]
pub fn primary_backup(primary: PrimaryServer, backups: Backups, clients: Clients) {
    let requests = clients.input::<Request>("requests").send(primary);
    let replies = backed_up(requests, primary, backups, apply);
    clients.output("replies", replies);

    clients.drive("requests", |i, rng| Request {
        seq: i,
        key: rng.below(1_000),
        op: if rng.below(2) == 0 { Op::Get } else { Op::Put(i) },
    });
    let answers = clients.answer("requests", "replies", |request: &Request, reply: &Reply<Option<u64>>| request.seq == reply.seq);
    clients.observe("replies", View::Bag);
    answers
        .linearizable(
            || None,
            |register, request| match request.op {
                Op::Get => *register,
                Op::Put(new) => register.replace(new),
            },
            |reply| reply.value,
        )
        .per_key(|request| request.key);
}
