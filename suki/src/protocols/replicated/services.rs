//! The flow of every program of services.
//!
//! The client computes the shard of a key, so a plan can partition from the first channel on. The node that accepts a call stamps it
//! with its clock before it enters the log, so replicas and replay see the same time. The plan does not show the author's code, so
//! every new executable counts as another program (`Node::is_opaque`).

use super::operators::{Intake, multi_paxos};
use super::{
    MultiPaxosApply, MultiPaxosIsRead, MultiPaxosOrdersIn, MultiPaxosRead, News, Query, Redirect, Reply, Task,
};
use crate::prelude::*;
use crate::protocols::machine::Arguments;
use crate::service::command::{
    Applied, Callers, Nodes, Response, ServiceCommand, ServiceRequest, ShardReport, scheduler_at,
};
use crate::service::{Scheduler, Services, Shard, generate};
use std::sync::Arc;

const _: () = assert!(super::SHARDS == crate::service::SHARDS as u64);

/// Replicated services on three nodes.
#[suki::flow]
pub(crate) fn services(nodes: Nodes, clients: Callers) {
    let (reports, define_reports) = later::<Stream<(MemberId<Nodes>, ShardReport), Nodes>>();
    let requests = clients.input::<(MemberId<Nodes>, ServiceRequest)>("calls").demux(nodes);
    // The shard is a field of the request, so that the optimizer can partition by it as early as at the clients.
    #[rate(1.0)]
    let accepted = requests
        .filter(|(_, request)| request.is_at_own_shard())
        .map(|(client, request)| (request.shard, accept_call(client, request)));

    #[rate(0.0)]
    let chores = reports
        .map(|(_, report)| Some(report))
        .union(nodes.interval(Duration::from_millis(20)).map(|_| None))
        .arrival_order()
        .scan(|| Scheduler::default(), |scheduler, report, out| scheduler.step(self_id(), report, out));
    // Each chore is a request of its own, so those of one step need not arrive together. Otherwise all shards would share a process.
    let separate_chores = chores.unordered();
    let polls = separate_chores.filter(|(_, chore)| chore.is_poll()).map(|(client, poll)| local_read(client, poll));
    let submitted =
        separate_chores.filter(|(_, chore)| !chore.is_poll()).map(|(client, chore)| submit_chore(client, chore));

    let (results, redirects) = multi_paxos::<ServiceCommand, Shard, Applied, Nodes, Nodes, Nodes, _>(
        Intake::Sharded { tasks: accepted.union(submitted), local_reads: polls },
        nodes,
        nodes,
        nodes,
        0.5,
        0.0,
        state_machine(),
        |(shard, _)| *shard,
        |(shard, _)| *shard,
    );

    #[rate(0.0)]
    let reported_work = results.filter(|(_, result)| result.value.report.is_some());
    #[volatile]
    let _reports = define_reports
        .is(reported_work.filter_map(|(client, result)| route_report(client, result, self_id())).demux(nodes));
    #[rate(1.0)]
    let responses = results.filter_map(|(client, result)| respond_to(client, result));
    clients.output("responses", responses);
    clients.output("redirects", redirects.filter(|(client, _)| scheduler_at(*client).is_none()));

    clients.drive_again("calls", |i, acked, attempt, target: MemberId<Nodes>, rng| {
        let envelope = generate(rng);
        (target, ServiceRequest { seq: i, acked, attempt, shard: envelope.call.shard().into(), envelope })
    });
    clients.answer(
        "calls",
        "responses",
        |(_, request): &(MemberId<Nodes>, ServiceRequest), reply: &Reply<Response>| request.seq == reply.seq,
    );
    clients.redirect("redirects", |redirect: &Redirect<Nodes>| (redirect.seq, redirect.leader));
    clients.retry_after(Duration::from_millis(500));
}

fn state_machine() -> Arguments {
    Arc::new([
        Box::new(MultiPaxosOrdersIn(Box::new(|shards| shards))),
        Box::new(MultiPaxosApply(Box::new(|shard: &mut Shard, command| {
            shard.apply_isolated(Services::current(), command)
        }))),
        Box::new(MultiPaxosIsRead(Box::new(ServiceCommand::is_read))),
        Box::new(MultiPaxosRead(Box::new(|shard: &Shard, command: ServiceCommand| {
            shard.read_within_limit(Services::current(), &command)
        }))),
    ])
}

/// Stamps a request with the time. This reads the clock, which is sound because only the sequencer receives the result, and logs it.
fn accept_call(client: ClientId, request: ServiceRequest) -> Task<Nodes, Nodes, ServiceCommand> {
    Task::Request(client, ServiceCommand::accept(request))
}

fn submit_chore(client: ClientId, chore: ServiceCommand) -> (u32, Task<Nodes, Nodes, ServiceCommand>) {
    (chore.shard.into(), Task::Request(client, chore))
}

/// Returns a read that the local replica answers at once, however far behind it is.
fn local_read(client: ClientId, request: ServiceCommand) -> (u32, News<Nodes, ServiceCommand>) {
    (
        request.shard.into(),
        News::Query(Query { horizon: 0, generation: self_incarnation().generation, client, request }),
    )
}

/// Addresses a report to the scheduler that has caused it. The report on a client's call stays at `me`, which normally leads.
fn route_report(
    client: ClientId,
    result: Reply<Applied>,
    me: MemberId<Nodes>,
) -> Option<(MemberId<Nodes>, ShardReport)> {
    Some((scheduler_at(client).unwrap_or(me), *result.value.report?))
}

fn respond_to(client: ClientId, result: Reply<Applied>) -> Option<(ClientId, Reply<Response>)> {
    Some((client, Reply { seq: result.seq, value: result.value.response? }))
}
