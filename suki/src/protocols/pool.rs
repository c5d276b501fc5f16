//! A pool of workers that may join and leave.

#![allow(clippy::redundant_closure, reason = "closures are written as in the language's library")]

use super::AnyMembers;
use super::machine::{Arguments, given};
use crate::prelude::*;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

include!("generated/pool.rs");

fn arguments<Job: 'static, Output: 'static>(work: impl Fn(Job) -> Output + Send + Sync + 'static) -> Arguments {
    Arc::new([Box::new(PoolWork::<Job, Output>(Box::new(work)))])
}

/// Runs each job on a member of `workers`, and returns exactly one result for each, in any order.
///
/// A job goes to the least busy worker, and to another one if that worker is lost or retired first. `work` may therefore run more
/// than once for a job. `front` holds the open jobs, so it must be durable if it restarts.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn pool<Job: Data, Output: Data, F: Process, W: AnyMembers>(
    jobs: Stream<Job, F>,
    front: F,
    workers: W,
    work: impl Fn(Job) -> Output + Send + Sync + 'static,
) -> Stream<Output, F> {
    let (done, define_done) = later::<Stream<(MemberId<W>, (u64, Output)), F>>();
    let staffs = front.members(workers)
        .scan::<Roll<W>, Staff<W>>(|| Roll::new(), |roll, change, out| out.push(roll.after(change)));
    let events = jobs.map(|job| Event::Submitted(job))
        .union(done.map(|(slot, (id, output))| Event::Done(slot, id, output)))
        .union(staffs.map(|staff| Event::Staffed(staff)));
    #[rate(2.0)]
    let actions = events.arrival_order()
        .scan::<Pool<W, Job>, Action<W, Job, Output>>(|| Pool::new(), |pool, event, out| pool.step(event, out));
    #[balanced] #[rate(1.0)]
    let assigned = actions.filter_map(|action| {
        if let Action::Assign(slot, id, job) = action { Some((slot, (id, job))) } else { None }
    }).demux(workers);
    let performed = assigned.map_with::<(u64, Output)>(|(id, job)| (id, perform(job)), arguments(work));
    let done = define_done.is(performed.send(front));
    #[rate(1.0)]
    let outputs = actions.filter_map(|action| {
        if let Action::Finish(output) = action { Some(output) } else { None }
    });
    outputs
}
