//! Draws a schedule while the plan runs it.
//!
//! Uniformly random steps would use up all timer events at once, and lose every other message. Time therefore passes in *rounds*, each as
//! long as the shortest period. The requests and timer events of a round are interleaved with the plan's steps until none is left. Faults
//! last for many rounds, so that timeouts expire.

use super::clients::Clients;
use super::pair::{MemberIx, Pair};
use super::plan_run::PlanRun;
use super::script::Action;
use crate::layout::InstanceIx;
use crate::machine::StepEvent;
use crate::{Bounds, Choices, EvalContext, InterpretError, Seeded, Step};
use std::ops::Range;
use std::rc::Rc;
use suki_ir::LocationKind;

/// The most rounds for which a schedule waits for answers after its last request.
const WAITING_ROUNDS_MAX: usize = 48;
/// The most rounds between two events of a timer.
const PERIOD_ROUNDS_MAX: u64 = 24;
/// The durations of pauses and outages, in rounds.
const FAULT_ROUNDS: [usize; 4] = [2, 8, 32, 32];
/// The most rounds before a member that can recover restarts.
const DOWN_ROUNDS_MAX: usize = 3;

/// The faults of one schedule.
#[derive(Default)]
struct Faults {
    /// The members that crash in the first of the rounds.
    victims: Vec<usize>,
    paused: Rc<[InstanceIx]>,
    cut: Rc<[(MemberIx, MemberIx)]>,
    /// Whether every lossy channel loses single messages.
    loses_some: bool,
    rounds: Range<usize>,
}

impl Faults {
    /// Draws crashes for a third of the schedules, and a pause or an outage for another third. Most others lose single messages.
    fn draw(pair: &Pair, bounds: &Bounds, first_round: usize, random: &mut Seeded) -> Self {
        let (plan, layout) = (&pair.plan, &pair.plan.machine.layout);
        let mut faults = Faults {
            rounds: first_round..first_round + FAULT_ROUNDS[random.choose(FAULT_ROUNDS.len())],
            ..Faults::default()
        };
        // The member that gets the first request is often a leader, whose failure begins an election if there are timers.
        let entry =
            layout.channels.iter().find(|channel| is_client(pair, channel.from) && !is_client(pair, channel.to));
        let entry =
            entry.map(|channel| channel.to).filter(|_| random.choose(4) < if pair.clocks.is_empty() { 1 } else { 3 });
        let member = entry.map_or(random.choose(pair.source_members), |instance| plan.members[instance]);
        let lossy: Vec<usize> = (0..layout.channels.len()).filter(|ix| plan.is_lossy(*ix)).collect();
        let own: Vec<usize> =
            lossy.iter().copied().filter(|ix| plan.link(*ix).0 == member || plan.link(*ix).1 == member).collect();
        match random.choose(9) {
            0..3 if !bounds.crashes.is_empty() && bounds.crashes_max > 0 => {
                let preferred = entry.and_then(|instance| layout.instances[instance].crashed_by.first().copied());
                let has_several = bounds.crashes_max > 1 && random.choose(3) == 0;
                faults.victims = if has_several {
                    several_victims(bounds, random)
                } else {
                    vec![preferred.unwrap_or(random.choose(bounds.crashes.len()))]
                };
            }
            3 | 4 if !own.is_empty() => {
                // A quorum that is too small shows when a member reaches only one of its peers.
                let (one, kind) = (own[random.choose(own.len())], random.choose(4));
                let cut = own.iter().filter(|ix| kind == 0 || layout.channels[**ix].id == layout.channels[one].id);
                let links: Vec<_> = cut.map(|ix| plan.link(*ix)).collect();
                let has_spare = kind > 0 && links.iter().any(|link| *link != plan.link(one));
                faults.cut = links.into_iter().filter(|link| !has_spare || *link != plan.link(one)).collect();
            }
            6 | 7 if !lossy.is_empty() => faults.loses_some = true,
            3..6 => {
                let is_whole = random.choose(3) > 0;
                let instances = (0..plan.members.len()).filter(|instance| plan.members[*instance] == member);
                faults.paused = instances.filter(|_| is_whole || random.choose(2) == 0).collect();
            }
            _ => faults.rounds = 0..0,
        }
        faults
    }
}

/// Draws members that crash together: at least two of a cluster, but not all, which shows the size of its quorums. If no cluster has three
/// members that may crash, draws two of any location.
fn several_victims(bounds: &Bounds, random: &mut Seeded) -> Vec<usize> {
    let all: Vec<usize> = (0..bounds.crashes.len()).collect();
    let clusters: Vec<&[usize]> =
        all.chunk_by(|a, b| bounds.crashes[*a].0 == bounds.crashes[*b].0).filter(|it| it.len() > 2).collect();
    let (mut victims, count) = match clusters.get(random.choose(clusters.len())) {
        Some(cluster) => (cluster.to_vec(), 2 + random.choose(cluster.len() - 2)),
        None => (all.clone(), 2),
    };
    while victims.len() > count.min(bounds.crashes_max as usize) {
        victims.swap_remove(random.choose(victims.len()));
    }
    victims
}

fn is_client(pair: &Pair, instance: InstanceIx) -> bool {
    let layout = &pair.plan.machine.layout;
    layout.program.location(layout.instances[instance].location).kind == LocationKind::External
}

struct Scheduler<'a, 'p> {
    pair: &'a mut Pair<'p>,
    clients: Clients<'a>,
    run: PlanRun,
    random: Seeded,
    /// The relative speed of each queue, and of the ticks and timers of each instance after them.
    speeds: Vec<usize>,
    /// The number of events that the clients have seen.
    seen: usize,
    /// Whether single messages are lost in this round.
    loses_some: bool,
}

/// Runs the plan under the schedule of a seed.
pub(super) fn draw<'a>(
    pair: &'a mut Pair<'_>,
    clients: Clients<'a>,
    bounds: &Bounds,
    seed: u64,
    steps_max: usize,
    context: &mut EvalContext,
) -> Result<PlanRun, InterpretError> {
    let mut random = Seeded::new(seed);
    let faults = Faults::draw(pair, bounds, clients.busy_round(&mut random), &mut random);
    let shortest = pair.clocks.iter().map(|clock| clock.period_ms).min().unwrap_or(1);
    let periods: Vec<usize> =
        pair.clocks.iter().map(|it| (it.period_ms / shortest).min(PERIOD_ROUNDS_MAX) as usize).collect();
    // For each clock, the round of its next event and the number of events that are left.
    let mut clocks: Vec<(usize, u32)> =
        periods.iter().map(|period| (random.choose(*period), bounds.beats_max)).collect();
    let (layout, spread) = (&pair.plan.machine.layout, random.choose(4));
    let speeds =
        (0..layout.channels.len() + layout.instances.len()).map(|_| 64 >> (spread * random.choose(3))).collect();
    let recovers = faults.victims.iter().any(|who| pair.source.machine.layout.recovers[*who]);
    let restart = faults.rounds.end.min(faults.rounds.start + DOWN_ROUNDS_MAX);
    let mut idle_rounds = random.choose(3);
    let run = PlanRun::start(pair, &faults.victims, steps_max, context);
    let (mut scheduler, mut last_round) =
        (Scheduler { pair, clients, run, random, speeds, seen: 0, loses_some: false }, 0);
    for round in 0.. {
        let mut actions = Vec::new();
        if round == faults.rounds.start && !faults.cut.is_empty() {
            scheduler.perform(&Action::Cut(faults.cut.clone()), context);
        } else if round == faults.rounds.end && !faults.cut.is_empty() {
            scheduler.perform(&Action::Cut(Rc::default()), context);
        } else if round == restart {
            faults.victims.iter().for_each(|who| scheduler.perform(&Action::Restart(*who), context));
        }
        let paused = if faults.rounds.contains(&round) { faults.paused.clone() } else { Rc::default() };
        for (clock, (due, left)) in clocks.iter_mut().enumerate().filter(|(_, (due, left))| *due <= round && *left > 0)
        {
            let plan = &scheduler.pair.plan;
            if !plan.clocks[clock].iter().any(|timer| paused.contains(&plan.machine.layout.timers[*timer].1)) {
                (*due, *left) = (round + periods[clock], *left - 1);
                actions.push(Action::Clock(clock));
            }
        }
        if scheduler.clients.has_unsent() {
            last_round = round + WAITING_ROUNDS_MAX;
        }
        let victims = if round == faults.rounds.start { faults.victims.clone() } else { Vec::new() };
        scheduler.loses_some = faults.loses_some && faults.rounds.contains(&round);
        scheduler.round(round, actions, victims, paused, context)?;
        let is_busy = scheduler.clients.has_unsent()
            || scheduler.clients.is_waiting() && round < last_round
            || recovers && round < restart;
        if scheduler.run.is_over() || !is_busy && idle_rounds == 0 {
            break;
        }
        idle_rounds -= usize::from(!is_busy);
    }
    scheduler.round(0, Vec::new(), Vec::new(), Rc::default(), context)?;
    Ok(scheduler.run.finish(scheduler.pair, context))
}

impl Scheduler<'_, '_> {
    fn perform(&mut self, action: &Action, context: &mut EvalContext) {
        self.run.perform(self.pair, action, context);
    }

    /// Interleaves the requests of a round, its timer `events` and the crashes of the `victims` with the steps of the plan.
    fn round(
        &mut self,
        round: usize,
        mut events: Vec<Action>,
        mut victims: Vec<usize>,
        paused: Rc<[InstanceIx]>,
        context: &mut EvalContext,
    ) -> Result<(), InterpretError> {
        // The mean number of steps before the next event from outside, and before the next crash.
        let (event_steps, crash_steps) = ([1, 2, 8][self.random.choose(3)], 4 << self.random.choose(4));
        let end = self.run.end_of_round(self.pair);
        while !self.run.is_over() {
            for event in &self.run.events[std::mem::replace(&mut self.seen, self.run.events.len())..] {
                if let StepEvent::Observed(event) = event {
                    self.clients.receive(event, round, &context.store);
                }
            }
            let mut steps =
                if self.run.steps < end { self.run.possible(self.pair, &paused, context) } else { Vec::new() };
            let may_lose = self.loses_some && self.random.choose(2) == 0;
            steps.retain(|step| may_lose || !self.run.is_stray_loss(self.pair, step, context));
            let outside = events.len() + usize::from(self.clients.is_due(round));
            let may_crash = steps.is_empty() && outside == 0 || self.random.choose(crash_steps) == 0;
            if let Some(who) = victims.pop_if(|_| may_crash) {
                self.crash(who, context);
            } else if outside > 0 && (steps.is_empty() || self.random.choose(event_steps) == 0) {
                let at = self.random.choose(outside);
                let action = if at < events.len() { Some(events.swap_remove(at)) } else { self.clients.send(round)? };
                action.iter().for_each(|action| self.perform(action, context));
            } else if let Some(step) = self.choose(&steps) {
                self.run.take(self.pair, step, context);
            } else {
                break;
            }
        }
        self.perform(&Action::Drain(paused), context);
        Ok(())
    }

    fn crash(&mut self, who: usize, context: &mut EvalContext) {
        self.perform(&Action::Crash(who), context);
        for (ix, instance) in self.pair.plan.machine.layout.instances.iter().enumerate() {
            if instance.crashed_by.contains(&who) && is_client(self.pair, ix) {
                self.clients.remove(instance.member);
            }
        }
    }

    /// Chooses a step in proportion to its speed.
    fn choose<'s>(&mut self, steps: &'s [Step]) -> Option<&'s Step> {
        let machine = &self.pair.plan.machine;
        let speed = |step: &Step| match step {
            Step::Take { channel, .. } | Step::Lose { channel, .. } => self.speeds[*channel],
            _ => self.speeds[machine.layout.channels.len() + machine.actor(step).unwrap_or(0)],
        };
        let (drawn, mut sum) = (self.random.choose(steps.iter().map(speed).sum()), 0);
        steps.iter().find(|step| {
            sum += speed(step);
            drawn < sum
        })
    }
}
