//! The operators of MultiPaxos, in the order of `ir/std/replicated.ir`.

use super::{
    Answer, Call, Control, Effect, Event, Hint, Log, Mark, News, Piece, Receipt, Redirect, Reign, Replica, Reply,
    Sequencer, Shift, Step, Task, Vote, has_proxies, shard_of,
};
use crate::Key;
use crate::prelude::*;
use crate::protocols::machine::Arguments;
use crate::protocols::{AnyMembers, Repeated};

/// The inputs of the protocol.
pub(super) enum Intake<Request, P, A, R> {
    /// The requests of clients, as in the language's library.
    Requests(Stream<(ClientId, Request), P>),
    /// Requests whose shards are known, and reads that go straight to the local replica. Each shard has its own order, so there
    /// are no proxies.
    Sharded { tasks: Stream<(u32, Task<P, A, Request>), P>, local_reads: Stream<(u32, News<R, Request>), R> },
}

/// Builds the operators of all flows. `task_part` and `news_part` return the key that separates independent orders.
#[rustfmt::skip] // Closures are written as in the language's library.
#[allow(non_snake_case, reason = "facts can only name constants")]
#[suki::flow]
pub(super) fn multi_paxos<Request, State, Value, P, A, R, K>(
    intake: Intake<Request, P, A, R>,
    proposers: P,
    acceptors: A,
    replicas: R,
    READ_SHARE: f64,
    PROXY_SHARE: f64,
    arguments: Arguments,
    task_part: impl Fn(&(u32, Task<P, A, Request>)) -> K + Send + Sync + 'static,
    news_part: impl Fn(&(u32, News<R, Request>)) -> K + Send + Sync + 'static,
) -> (Stream<(ClientId, Reply<Value>), R>, Stream<(ClientId, Redirect<P>), P>)
where
    Request: Data + Repeated,
    State: crate::State + Default,
    Value: Data,
    P: AnyMembers,
    A: AnyMembers,
    R: AnyMembers,
    K: Key,
{
    let (beats, define_beats) = later::<Stream<(MemberId<P>, Control<P, Request>), P>>();
    let (told, define_told) = later::<Stream<(MemberId<A>, Control<P, Request>), P>>();
    let (reported, define_reported) = later::<Stream<(MemberId<A>, Control<P, Request>), P>>();
    let (fenced, define_fenced) = later::<Stream<(MemberId<R>, Control<P, Request>), P>>();
    let (complaints, define_complaints) = later::<Stream<Control<P, Request>, P>>();
    let (voted, define_voted) = later::<Stream<(MemberId<P>, Vote), A>>();
    let (votes, define_votes) = later::<Stream<(MemberId<A>, Vote), P>>();
    let (receipts, define_receipts) = later::<Stream<(MemberId<A>, (u32, Receipt)), P>>();
    let (marks, define_marks) = later::<Stream<(u32, Mark), R>>();
    let (hinting, define_hinting) = later::<Stream<(MemberId<R>, (u32, Hint)), R>>();
    let (gifts, define_gifts) = later::<Stream<(MemberId<R>, (u32, Piece)), R>>();

    let heard = beats.map(|(_, control)| control)
        .union(told.map(|(_, control)| control))
        .union(reported.map(|(_, control)| control))
        .union(fenced.map(|(_, control)| control));
    #[volatile]
    let control = heard.map(|control| Event::Heard(control))
        .union(proposers.interval(Duration::from_millis(20)).map(|_| Event::Beat))
        .union(proposers.interval(Duration::from_secs(60)).map(|_| Event::Minute))
        .union(proposers.members(proposers).map(|change| Event::Proposers(change)))
        .union(proposers.members(acceptors).map(|change| Event::Acceptors(change)))
        .union(proposers.members(replicas).map(|change| Event::Replicas(change)))
        .arrival_order();

    #[rate(0.0)]
    let shifts = control.scan_with::<Reign<P, Request>, Shift<P, A, R, Request>>(
        || Reign::new(self_id()),
        |reign, event, out| reign.step(event, out),
        arguments.clone(),
    );

    let directives = shifts.filter_map(|shift| {
        if let Shift::Task(order, task) = shift { Some((order, task)) } else { None }
    });
    let prepares = shifts.filter_map(|shift| {
        if let Shift::Call(shard, call) = shift { Some((shard, call)) } else { None }
    });
    let pinging = shifts.filter_map(|shift| {
        if let Shift::Ping(ping) = shift { Some((0, ping)) } else { None }
    });
    let reigns = shifts.filter_map(|shift| {
        if let Shift::Beat(ballot) = shift { Some(Control::Saw(ballot)) } else { None }
    });
    let beats = define_beats.is(reigns.union(complaints).broadcast(proposers));
    let ready_acceptors = shifts.filter_map(|shift| {
        if let Shift::AcceptorReady(to, id, version) = shift { Some((to, (id, version))) } else { None }
    });
    let _acceptors_ready = ready_acceptors.demux(acceptors)
        .filter_map(|(_, (id, version))| (id == self_incarnation().id).then_some(version))
        .ready();
    let ready_replicas = shifts.filter_map(|shift| {
        if let Shift::ReplicaReady(to, id, version) = shift { Some((to, (id, version))) } else { None }
    });
    let _replicas_ready = ready_replicas.demux(replicas)
        .filter_map(|(_, (id, version))| (id == self_incarnation().id).then_some(version))
        .ready();

    let asked = match intake {
        Intake::Requests(requests) => requests.key_by_with(|(_, request)| -> u32 { shard_of(request) }, arguments.clone())
            .entries()
            .map(|(shard, (client, request))| (shard, Task::Request(client, request))),
        Intake::Sharded { tasks, .. } => tasks,
    };
    #[volatile]
    let tasks = asked.union(votes.map(|(from, vote)| (vote.shard, Task::Vote(from, vote))))
        .union(receipts.map(|(from, (shard, receipt))| (shard, Task::Receipt(from, receipt))))
        .union(directives.unordered());
    #[rate(2.0 - PROXY_SHARE)] #[keys(32)]
    let steps = tasks.key_by(task_part)
        .arrival_order()
        .scan_with::<Sequencer<P, Request>, Step<P, A, R, Request>>(
            || Sequencer::new(self_id()),
            #[cost_ns(80)] |sequencer, (shard, task), out| sequencer.step(shard, task, out),
            arguments.clone(),
        )
        .values();

    #[rate(0.0)]
    let strays = steps.filter(|step| matches!(step, Step::Redirect(..) | Step::Complaint));
    let complaints = define_complaints.is(strays.filter_map(|step| {
        if let Step::Complaint = step { Some(Control::Complaint(self_id())) } else { None }
    }));
    let redirects = strays.filter_map(|step| {
        if let Step::Redirect(client, redirect) = step { Some((client, redirect)) } else { None }
    });
    #[rate(2.0 * READ_SHARE)]
    let reading = steps.filter(|step| matches!(step, Step::Probe(_) | Step::Query(..)));
    #[rate(READ_SHARE)]
    let probing = reading.filter_map(|step| if let Step::Probe(probe) = step { Some(probe) } else { None });
    #[rate(READ_SHARE)]
    let confirmed = reading.filter_map(|step| {
        if let Step::Query(to, shard, query) = step { Some((to, (shard, query))) } else { None }
    });

    let writes = match intake {
        Intake::Sharded { .. } => steps,
        Intake::Requests(_) => {
            #[rate(PROXY_SHARE)]
            let delegating = steps.filter(|step| matches!(step, Step::Delegate(..)));
            #[rate(PROXY_SHARE)]
            let delegated = delegating.filter_map(|step| {
                if let Step::Delegate(shard, task) = step { Some((shard, task)) } else { None }
            });
            #[rate(3.0 * PROXY_SHARE)]
            let for_proxies = voted.filter_with(|_| has_proxies(), arguments.clone());
            #[synced]
            let proxy_votes = for_proxies.demux(proposers);
            #[volatile]
            let proxy_tasks = delegated.unordered().union(proxy_votes.map(|(from, vote)| (vote.shard, Task::Vote(from, vote))));
            #[rate(2.0 * PROXY_SHARE)] #[keys(32)]
            let proxy_steps = proxy_tasks.key_by(|(shard, _)| *shard)
                .arrival_order()
                .scan_with::<Sequencer<P, Request>, Step<P, A, R, Request>>(
                    || Sequencer::proxy(self_id()),
                    #[cost_ns(80)] |proxy, (shard, task), out| proxy.step(shard, task, out),
                    arguments.clone(),
                )
                .values();
            #[rate(2.0 * (1.0 - READ_SHARE - PROXY_SHARE))]
            let own_writes = steps.filter(|step| matches!(step, Step::Offer(_) | Step::Chosen(..)));
            own_writes.union(proxy_steps)
        }
    };
    #[rate(1.0 - READ_SHARE)]
    let offering = writes.filter(|step| matches!(step, Step::Offer(_)));
    #[rate(1.0 - READ_SHARE)] #[fd((ballot, slot) -> command)]
    let accepts = offering.filter_map(|step| {
        if let Step::Offer(accept) = step { Some(accept) } else { None }
    });
    #[rate(1.0 - READ_SHARE)] #[agree((0, 1) -> 2)]
    let chosen = writes.filter_map(|step| {
        if let Step::Chosen(shard, slot, command) = step { Some((shard, slot, command)) } else { None }
    });
    let committed = chosen.broadcast(replicas);

    #[volatile]
    let pings = pinging.broadcast(acceptors);
    #[volatile]
    let probes = probing.broadcast(acceptors);
    #[synced]
    let marked = marks.broadcast(acceptors);
    let calls = accepts.broadcast(acceptors)
        .map(|(_, accept)| (accept.shard, Call::Offer(accept)))
        .union(prepares.broadcast(acceptors).map(|(_, call)| call))
        .union(marked.map(|(from, (shard, mark))| (shard, Call::Mark(from, mark))))
        .union(pings.map(|(_, (shard, ping))| (shard, Call::Ping(ping))))
        .union(probes.map(|(_, probe)| (probe.shard, Call::Probe(probe))));
    #[rate(3.0)] #[keys(32)]
    let answers = calls.key_by(|(shard, _)| *shard)
        .arrival_order()
        .scan::<Log<P, A, R, Request>, Answer<P, Request>>(
            || Log::new(self_id()),
            #[cost_ns(80)] |log, (shard, call), out| log.step(shard, call, out),
        )
        .values();

    #[rate(0.0)]
    let controls = answers.filter(|answer| matches!(answer, Answer::Report(..) | Answer::Tell(..)));
    let reporting = controls.filter_map(|answer| {
        if let Answer::Report(to, control) = answer { Some((to, *control)) } else { None }
    });
    #[synced]
    let reported = define_reported.is(reporting.demux(proposers));
    let telling = controls.filter_map(|answer| {
        if let Answer::Tell(to, control) = answer { Some((to, *control)) } else { None }
    });
    let told = define_told.is(telling.demux(proposers));
    #[rate(3.0 * READ_SHARE)]
    let receipted = answers.filter(|answer| matches!(answer, Answer::Receipt(..)));
    #[rate(3.0 * READ_SHARE)]
    let confirming = receipted.filter_map(|answer| {
        if let Answer::Receipt(to, shard, receipt) = answer { Some((to, (shard, receipt))) } else { None }
    });
    let receipts = define_receipts.is(confirming.demux(proposers));
    #[rate(3.0 - 3.0 * READ_SHARE)]
    let voted = define_voted.is(answers.filter_map(|answer| {
        if let Answer::Vote(to, vote) = answer { Some((to, vote)) } else { None }
    }));
    let for_sequencers = match intake {
        Intake::Sharded { .. } => voted,
        Intake::Requests(_) => {
            #[rate(3.0 * (1.0 - READ_SHARE - PROXY_SHARE))]
            let for_sequencers = voted.filter_with(|_| !has_proxies(), arguments.clone());
            for_sequencers
        }
    };
    #[synced]
    let votes = define_votes.is(for_sequencers.demux(proposers));

    #[volatile]
    let queries = confirmed.demux(replicas);
    #[volatile]
    let hints = hinting.demux(replicas);
    let pieces = gifts.demux(replicas);
    let ticking = replicas.interval(Duration::from_millis(100))
        .scan_with::<(), (u32, News<R, Request>)>(|| (), |_, _, out| out.extend(News::beats()), arguments.clone());
    let news = committed.map(|(_, (shard, slot, command))| (shard, News::Chosen(slot, command)))
        .union(queries.map(|(_, (shard, query))| (shard, News::Query(query))))
        .union(hints.map(|(from, (shard, hint))| (shard, News::Hint(from, hint))))
        .union(pieces.map(|(from, (shard, piece))| (shard, News::Piece(from, piece))))
        .union(match intake {
            Intake::Requests(_) => ticking.unordered(),
            Intake::Sharded { local_reads, .. } => ticking.unordered().union(local_reads),
        });
    #[rate(1.05)] #[keys(32)]
    let effects = news.key_by(news_part)
        .arrival_order()
        .scan_with::<Replica<R, Request, State, Value>, Effect<R, Value>>(
            || Replica::new(self_id()),
            #[cost_ns(200)] |replica, (shard, news), out| replica.step(shard, news, out),
            arguments,
        )
        .values();

    #[rate(0.05)]
    let internal = effects.filter(|effect| effect.is_internal());
    #[rate(0.05)]
    let marks = define_marks.is(internal.filter_map(|effect| {
        if let Effect::Mark(shard, mark) = effect { Some((shard, mark)) } else { None }
    }));
    #[rate(0.0)]
    let fencing = internal.filter_map(|effect| {
        if let Effect::Fenced(member, round, order) = effect { Some(Control::Fenced(member, round, order)) } else { None }
    });
    #[synced]
    let fenced = define_fenced.is(fencing.broadcast(proposers));
    #[rate(0.0)]
    let hinting = define_hinting.is(internal.filter_map(|effect| {
        if let Effect::Hint(to, shard, hint) = effect { Some((to, (shard, hint))) } else { None }
    }));
    #[rate(0.0)]
    let gifts = define_gifts.is(internal.filter_map(|effect| {
        if let Effect::Piece(to, shard, piece) = effect { Some((to, (shard, piece))) } else { None }
    }));
    #[rate(1.0)]
    let replies = effects.filter_map(|effect| {
        effect.notify();
        if let Effect::Reply(client, reply) = effect { Some((client, reply)) } else { None }
    });
    (replies, redirects)
}
