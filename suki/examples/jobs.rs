//! Jobs run on a pool of workers that grows, shrinks and loses members.

use suki::prelude::*;
use suki::protocols::pool;

#[suki::data]
struct Job { id: u64, n: u64 }
#[suki::data]
struct Square { id: u64, value: u64 }

#[suki::process]
pub struct Front;
#[suki::cluster(2, rejoin, slots = 16)]
pub struct Workers;
#[suki::external]
pub struct Clients;

/// Jobs run on a pool of workers that grows, shrinks and loses members.
#[suki::flow]
pub fn jobs(front: Front, workers: Workers, clients: Clients) {
    let jobs = clients.input::<Job>("jobs").send(front);
    let squares = pool(jobs, front, workers, |(client, job): (ClientId, Job)| {
        (client, Square { id: job.id, value: job.n * job.n })
    });
    clients.output("squares", squares);

    clients.drive("jobs", |i, rng| Job { id: i, n: rng.below(1_000) });
    clients.answer("jobs", "squares", |job: &Job, square: &Square| job.id == square.id && job.n * job.n == square.value);
    clients.observe("squares", View::Bag);
}
