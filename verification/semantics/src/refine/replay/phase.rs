//! Divides a phase of the plan's run into the observations that the source must repeat, and hints on how to do that.
//!
//! Hints are in the order in which one process could make the choices of all partitions. That differs from the plan's order in two cases:
//!
//! - The elements of a partitioned tick enter it just before it runs, so that the batches of different partitions stay apart.
//! - A replicated watermark or rare event is taken when the *last* partition takes it. Elements that another partition has meanwhile
//!   dropped because of the watermark, or handled after the event, follow then.

use super::pair::{Choice, MemberIx, Side};
use crate::layout::InstanceIx;
use crate::machine::StepEvent;
use crate::unique_ids::Issue;
use crate::{Event, Step, Store};
use suki_ir::barrier::is_announcement;
use suki_ir::{Op, OperatorId, TickId};

/// An event that is the same in both runs.
#[derive(Clone, Debug)]
pub(super) enum Observation {
    /// A request, a crash or a restart.
    External(Step),
    /// The timers of a clock become due.
    Clock(usize),
    /// An output.
    Output(Event),
}

/// A part of the plan's run, up to a quiescent state.
#[derive(Debug, Default)]
pub(super) struct Phase {
    /// The observations, each with the number of hints before it.
    pub observations: Vec<(Observation, usize)>,
    pub hints: Vec<Choice>,
    /// The senders and receivers of the lossy channels that have lost a message.
    pub lossy_links: Vec<(MemberIx, MemberIx)>,
    /// The links whose lossy channels have delivered nothing, because of an outage.
    pub cut: Vec<(MemberIx, MemberIx)>,
    pub issued: Vec<Issue>,
    /// Whether the plan has become quiescent. Only the last phase can end otherwise.
    pub is_settled: bool,
    /// The number of the run's actions up to the end of the phase.
    pub actions: usize,
    /// The number of the run's events up to the end of the phase.
    pub events: usize,
}

impl Phase {
    /// Lists the members that crash, as positions in the bounds.
    pub fn crashes(&self) -> impl Iterator<Item = usize> {
        self.observations.iter().filter_map(|(observation, _)| match observation {
            Observation::External(Step::Crash { who }) => Some(*who),
            _ => None,
        })
    }
}

/// A replicated element that only some partitions have taken.
#[derive(Debug)]
struct Replicated {
    id: OperatorId,
    choice: Choice,
    takers: Vec<InstanceIx>,
    /// The choices that must follow it.
    held: Vec<Choice>,
}

/// Builds a [`Phase`].
#[derive(Debug, Default)]
pub(super) struct PhaseRecorder {
    phase: Phase,
    /// The elements that have entered partitioned ticks which have not run yet.
    entered: Vec<((TickId, InstanceIx), Choice)>,
    replicated: Vec<Replicated>,
}

impl PhaseRecorder {
    pub fn is_empty(&self) -> bool {
        self.phase.observations.is_empty()
    }

    pub fn observe(&mut self, observation: Observation) {
        self.phase.observations.push((observation, self.phase.hints.len()));
    }

    /// Adds the parts of one step.
    pub fn add(&mut self, plan: &Side, events: &[StepEvent], issued: Vec<Issue>, store: &mut Store) {
        let layout = &plan.machine.layout;
        let parts = |instance: InstanceIx| layout.program.parts(layout.instances[instance].location) as usize;
        let (mut is_copy, mut is_rare) = (false, false);
        self.phase.issued.extend(issued);
        for (at, event) in events.iter().enumerate() {
            match (event, plan.choice(event, store)) {
                (StepEvent::Observed(output @ Event::Out { .. }), _) => {
                    self.observe(Observation::Output(output.clone()))
                }
                (StepEvent::Lose { channel, .. }, _) => {
                    if layout.channels[*channel].lossy && !self.phase.lossy_links.contains(&plan.link(*channel)) {
                        self.phase.lossy_links.push(plan.link(*channel));
                    }
                }
                (StepEvent::Take { channel, .. }, choice) => {
                    is_copy = matches!(layout.op(layout.channels[*channel].id), Op::Replicate { .. });
                    is_rare = is_copy && is_announcement(layout.program, layout.channels[*channel].id);
                    self.phase.hints.extend(choice);
                }
                (StepEvent::Tick { tick, instance }, choice) => {
                    let entered = self.entered.extract_if(.., |(at, _)| *at == (*tick, *instance));
                    let is_earlier =
                        |it: &&mut Replicated| layout.op(it.id).tick() == Some(*tick) && it.takers.contains(instance);
                    let hints =
                        self.replicated.iter_mut().rfind(is_earlier).map_or(&mut self.phase.hints, |it| &mut it.held);
                    hints.extend(entered.map(|(_, choice)| choice).chain(choice));
                }
                (&StepEvent::Decided { id, position, instance, .. }, Some(choice)) if parts(instance) > 1 => {
                    let has_watermark = matches!(layout.op(id), Op::Join { .. } | Op::Quorum { .. });
                    let is_watermark = has_watermark && position + 1 == layout.program.operator(id).inputs.len();
                    let is_affected = !has_watermark || events.get(at + 1) == Some(&StepEvent::Ignored);
                    let earlier = self.replicated.iter().rposition(|it| it.id == id && it.takers.contains(&instance));
                    if let Some(tick) =
                        layout.op(id).tick().filter(|_| !is_rare || matches!(layout.op(id), Op::Batch(_)))
                    {
                        self.entered.push(((tick, instance), choice));
                    } else if is_watermark || is_copy && !has_watermark {
                        self.add_copy(id, choice, instance, parts(instance));
                    } else if let Some(earlier) = earlier.filter(|_| is_affected) {
                        self.replicated[earlier].held.push(choice);
                    } else {
                        self.phase.hints.push(choice);
                    }
                }
                (_, choice) => self.phase.hints.extend(choice),
            }
        }
    }

    /// Records that one of `parts` partitions takes a replicated element.
    fn add_copy(&mut self, id: OperatorId, choice: Choice, taker: InstanceIx, parts: usize) {
        let is_same = |it: &Replicated| (it.id, it.choice) == (id, choice) && !it.takers.contains(&taker);
        let at = self.replicated.iter().position(is_same).unwrap_or_else(|| {
            self.replicated.push(Replicated { id, choice, takers: Vec::new(), held: Vec::new() });
            self.replicated.len() - 1
        });
        self.replicated[at].takers.push(taker);
        if self.replicated[at].takers.len() == parts {
            self.phase.hints.push(choice);
            self.phase.hints.extend(self.replicated.remove(at).held);
        }
    }

    pub fn finish(mut self) -> Phase {
        self.phase.hints.extend(self.entered.into_iter().map(|(_, choice)| choice));
        self.phase.hints.extend(self.replicated.into_iter().flat_map(|it| [it.choice].into_iter().chain(it.held)));
        self.phase
    }
}
