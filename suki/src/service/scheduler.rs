//! The scheduler of a node, which turns due timers, messages and effects into commands.
//!
//! It polls the node's own replica, which writes nothing, and submits chores to the node's own proposer. Only the leader proposes
//! them, so no further election is needed. The scheduler may lose its state or any message: chores are idempotent, and a sweep over
//! all shards finds whatever is still due.
//!
//! An effect is leased to the leader's scheduler through the log. A scheduler runs only the attempts that are leased to its own ID,
//! which is new at each start, so a replay runs no handler.

use super::agenda::{Due, Lane, Run};
use super::call::SHARDS;
use super::command::{self, Action, Chore, Nodes, Poll, ServiceCommand, ShardNews, ShardReport};
use super::divergence::Comparison;
use super::executor::Executor;
use super::suspension::{Progress, Votes};
use super::{Services, audit};
use crate::{AnyCluster, ClientId, Incarnation, MemberId, Rng, self_incarnation};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_runtime::clock::{self, REWIND, SPREAD_MS_MAX};
use suki_runtime::control::is_draining;
use suki_runtime::log::{self, Level, Logger};
use suki_runtime::watchdog::{self, overdue};

/// The ticks after which a chore without progress is sent again.
const RETRY_TICKS: u64 = 25;
/// The ticks after which the sample of the next shard is sent.
const SAMPLE_TICKS: u64 = 2;

/// A command, with the client ID of its scheduler.
pub(super) type Submission = (ClientId, ServiceCommand);

/// The state of the operator that schedules. It is volatile, and so is never saved.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Scheduler {
    #[serde(skip)]
    dispatcher: Option<Dispatcher>,
}

impl Scheduler {
    /// Handles a report, or a tick of the timer if there is none.
    pub fn step(&mut self, me: MemberId<Nodes>, report: Option<ShardReport>, out: &mut Vec<Submission>) {
        // A migration may run on a copy of the state, so it must start no timer, message or effect.
        let Some(now_ms) = command::now_ms().filter(|_| !is_draining()) else { return };
        let dispatcher = self.dispatcher.get_or_insert_with(|| {
            // A new ID starts a new session, whose numbers may begin at zero again.
            let Incarnation { generation, id } = self_incarnation();
            let start = Rng::new(now_ms, generation, id).next_u64();
            let new = Dispatcher::new(Services::current(), command::scheduler_id(me, start), audit::is_simulated());
            Dispatcher { may_rewind: clock::may_rewind(), ..new }
        });
        dispatcher.now_ms = now_ms;
        match report {
            Some(report) => dispatcher.handle(report, out),
            None => dispatcher.tick(out),
        }
    }
}

/// The dispatcher's view of one shard.
#[derive(Default)]
struct View {
    wake_ms: Option<u64>,
    /// The mark of the last chore of each lane, and the tick at which it was sent.
    sent: BTreeMap<Lane, (u64, u64)>,
}

/// The logic of a scheduler, without a clock.
pub(super) struct Dispatcher {
    services: Services,
    id: ClientId,
    pub now_ms: u64,
    pub may_rewind: bool,
    has_reported_lead: bool,
    ticks: u64,
    next_seq: u64,
    shards: [View; SHARDS],
    mocks_effects: bool,
    executor: Option<Executor>,
    comparison: Comparison,
    votes: Votes,
}

impl Dispatcher {
    pub fn new(services: Services, id: ClientId, mocks_effects: bool) -> Self {
        let shards = Default::default();
        Dispatcher {
            services,
            id,
            now_ms: 0,
            may_rewind: false,
            has_reported_lead: false,
            ticks: 0,
            next_seq: 0,
            shards,
            mocks_effects,
            executor: None,
            comparison: Comparison::default(),
            votes: Votes::default(),
        }
    }

    /// Reports the effects that have ended, and polls the shards that are due and the next one of the sweep.
    pub fn tick(&mut self, out: &mut Vec<Submission>) {
        self.ticks += 1;
        if self.executor.as_ref().is_some_and(Executor::is_exhausted) {
            watchdog::exit("effects block all threads that they may use: give their blocking calls a timeout");
        }
        for (shard, chore) in self.executor.as_ref().map(Executor::finished).unwrap_or_default() {
            self.submit_chore(shard, chore, false, out);
        }
        self.wake(out);
        self.poll((self.ticks % SHARDS as u64) as u8, out);
        // Only whole processes act on the samples, so a simulation of elements takes none.
        if self.ticks.is_multiple_of(SAMPLE_TICKS) && suki_simulator::probe::now_ms().is_none() {
            self.share(
                (self.ticks / SAMPLE_TICKS % SHARDS as u64) as u8,
                Action::Sample { member: self.member() },
                out,
            );
        }
    }

    /// Asks the local replica in the name of each node's scheduler, so that each gets the report.
    fn share(&self, shard: u8, action: Action, out: &mut Vec<Submission>) {
        let (_, mut slots) = overdue::voters(Nodes::founders() as u32);
        // A retiring member may still lead, and so have to reach a verdict.
        slots.extend(self.comparison.peers().chain([self.member()]));
        for slot in slots.into_iter().filter(|slot| *slot < Nodes::slots() as u32) {
            let request =
                ServiceCommand { seq: 0, acked: 0, attempt: 0, now_ms: self.now_ms, shard, action: action.clone() };
            out.push((command::scheduler_id(MemberId::new(slot), 0), request));
        }
    }

    fn member(&self) -> u32 {
        command::scheduler_at(self.id).map_or(0, MemberId::index)
    }

    /// Polls the shards that are due.
    pub fn wake(&mut self, out: &mut Vec<Submission>) {
        for shard in 0..SHARDS {
            if self.shards[shard].wake_ms.take_if(|wake_ms| *wake_ms <= self.now_ms).is_some() {
                self.poll(shard as u8, out);
            }
        }
    }

    /// Returns the next time at which a shard is known to be due.
    pub fn wake_ms(&self) -> Option<u64> {
        self.shards.iter().filter_map(|view| view.wake_ms).min()
    }

    pub fn handle(&mut self, ShardReport { shard, wake_ms, news }: ShardReport, out: &mut Vec<Submission>) {
        match news {
            Some(ShardNews::Due(chores)) => chores.into_iter().for_each(|due| self.submit_due(shard, due, out)),
            Some(ShardNews::Progressed { member, progress }) => self.handle_progress(shard, member, progress, out),
            Some(ShardNews::Delivered { from, next }) => {
                self.submit_chore(from, Chore::Acknowledge { to: shard, next }, false, out);
            }
            Some(ShardNews::Started { scheduler, runs }) if scheduler == self.id.number() => {
                runs.into_iter().for_each(|run| self.run(run, out));
            }
            Some(ShardNews::Ahead { stored_ms }) => self.handle_lead(shard, stored_ms, out),
            Some(ShardNews::Sampled { member, sample }) => {
                let (version, _) = overdue::voters(0);
                self.comparison.report(shard, (member != self.member()).then_some(member), sample, version);
            }
            // After a restart, a replica may apply the chore of an earlier scheduler again. Those effects may have ended long ago.
            Some(ShardNews::Started { .. }) | None => {}
        }
        if wake_ms.is_some_and(|wake_ms| wake_ms <= self.now_ms) {
            self.poll(shard, out);
        } else {
            let known = &mut self.shards[usize::from(shard)].wake_ms;
            *known = known.iter().copied().chain(wake_ms).min();
        }
    }

    /// Counts the report of a replica. If that is suspended, submits any verdict, and shares the progress of the local replica.
    fn handle_progress(&mut self, shard: u8, member: u32, progress: Progress, out: &mut Vec<Submission>) {
        if let Some(verdict) = self.votes.add(shard, member, progress, &overdue::voters(Nodes::founders() as u32)) {
            self.submit_chore(shard, verdict, false, out);
        }
        if progress.awaited.is_some() {
            self.share(shard, Action::Progress { member: self.member() }, out);
        }
    }

    /// Reports a shard whose time is ahead of the clocks, and rewinds it if that is allowed.
    fn handle_lead(&mut self, shard: u8, stored_ms: u64, out: &mut Vec<Submission>) {
        // The poll may have been delayed, so only a later reading of the clock shows a lead.
        let lead_ms = stored_ms.saturating_sub(self.now_ms);
        if lead_ms <= SPREAD_MS_MAX {
            return;
        }
        if self.may_rewind {
            self.submit_chore(shard, Chore::Rewind { from_ms: stored_ms }, false, out);
        }
        if !std::mem::replace(&mut self.has_reported_lead, true) {
            let outlook = match self.may_rewind {
                true => "and is being set back".into(),
                false => format!("so timers wait. If the clocks are right, start the nodes once with {REWIND}=1"),
            };
            let why = format!("the stored time is {} s ahead of the clocks, {outlook}", lead_ms / 1_000);
            Logger::here().line(Level::Warn, "clock_behind_state", &[("why", &why)]);
        }
    }

    fn poll(&mut self, shard: u8, out: &mut Vec<Submission>) {
        let View { wake_ms, sent } = &self.shards[usize::from(shard)];
        let in_flight = sent.iter().filter(|(_, (_, tick))| self.ticks < tick + RETRY_TICKS);
        let in_flight = in_flight.map(|(lane, (mark, _))| (*lane, *mark)).collect();
        let poll = Poll { scheduler: self.id.number(), in_flight, wake_ms: *wake_ms };
        self.submit(shard, Action::Poll(Box::new(poll)), out);
    }

    fn submit_due(&mut self, shard: u8, Due { lane, mark, chore }: Due, out: &mut Vec<Submission>) {
        let sent = &mut self.shards[usize::from(shard)].sent;
        let earlier = sent.get(&lane).filter(|(last, _)| *last == mark).map(|(_, tick)| *tick);
        // Two polls may have found the same chore.
        if earlier.is_none_or(|tick| self.ticks >= tick + RETRY_TICKS) {
            sent.insert(lane, (mark, self.ticks));
            let to = if let Lane::MessagesTo(to) = lane { to } else { shard };
            self.submit_chore(to, chore, earlier.is_some(), out);
        }
    }

    fn run(&mut self, run: Run, out: &mut Vec<Submission>) {
        if self.mocks_effects {
            let (shard, chore) = run.mock(self.services);
            return self.submit_chore(shard, chore, false, out);
        }
        match self.executor.take().map_or_else(|| Executor::start(self.services), Ok) {
            Ok(executor) => self.executor.insert(executor).run(run),
            Err(why) => log::plain(&format!("warning: cannot start the thread for effects: {why}")),
        }
    }

    fn submit_chore(&mut self, shard: u8, chore: Chore, is_retry: bool, out: &mut Vec<Submission>) {
        self.submit(shard, Action::Chore { chore: Box::new(chore), is_retry }, out);
    }

    /// Each command acknowledges all earlier ones, because none is ever sent again under its number.
    fn submit(&mut self, shard: u8, action: Action, out: &mut Vec<Submission>) {
        let (seq, now_ms) = (self.next_seq, self.now_ms);
        self.next_seq += 1;
        out.push((self.id, ServiceCommand { seq, acked: seq, attempt: 0, now_ms, shard, action }));
    }
}
