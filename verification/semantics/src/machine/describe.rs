//! Steps as text.

use super::{Decision, Machine, State, Step, StepEvent};
use crate::layout::InstanceIx;
use crate::refine::Line;
use crate::{EvalContext, Store, ValueId};
use suki_ir::{LocationId, LocationKind, Op, OperatorId, TickId};

impl Machine<'_> {
    /// Describes a part of a step. Observable events are described when they are seen.
    pub(crate) fn line(&self, event: &StepEvent, context: &EvalContext) -> Option<Line> {
        let alone = |instance: InstanceIx, what: String| {
            let at = self.instance_name(instance);
            Some(Line { from: at.clone(), to: at, what })
        };
        match event {
            StepEvent::Take { channel, element } | StepEvent::Lose { channel, element } => {
                let queue = &self.layout.channels[*channel];
                let what = format!("{}: {:#}", self.stream_name(queue.id), context.store.value(*element));
                let what = match (event, queue.from == queue.to) {
                    (StepEvent::Lose { .. }, _) => format!("loses {what}"),
                    (_, true) => format!("takes {what}"),
                    _ => what,
                };
                Some(Line { from: self.instance_name(queue.from), to: self.instance_name(queue.to), what })
            }
            StepEvent::Tick { tick, instance } => {
                alone(*instance, format!("tick {}", self.layout.program.tick(*tick).name))
            }
            StepEvent::TimerFired { timer, choice } => {
                let (id, instance, _) = self.layout.timers[*timer];
                let number = match self.layout.op(id) {
                    Op::Random { .. } => format!(": {}", self.bounds.randoms[*choice]),
                    _ => String::new(),
                };
                alone(instance, format!("timer{number}"))
            }
            StepEvent::Decided { .. } | StepEvent::Ignored | StepEvent::Output { .. } | StepEvent::Observed(_) => None,
        }
    }

    /// Names the elements that `step` passes over, if it chooses among several that wait for one operator.
    pub(crate) fn passed_over(&self, state: &State, step: &Step, store: &Store) -> Option<String> {
        let (&Step::Take { channel, position }, layout) = (step, &self.layout) else { return None };
        let taken = &layout.channels[channel];
        if taken.from != taken.to && layout.delivery.is_fifo(&layout.streams, taken.id) {
            return None;
        }
        let queues = layout.channels.iter().enumerate();
        let mut waiting = queues
            .filter(|(_, it)| (it.id, it.from, it.to) == (taken.id, taken.from, taken.to))
            .flat_map(|(queue, it)| (0..store.items(state.0[it.slot]).len()).map(move |at| (queue, at)))
            .filter(|other| *other != (channel, position));
        let (queue, at) = waiting.next()?;
        let first = store.value(self.queued(state, queue, at, store));
        Some(match waiting.count() {
            0 => format!(", ahead of {first:#}"),
            more => format!(", ahead of {first:#} and {more} more"),
        })
    }

    /// The port of an output, and the name of the sender.
    pub(crate) fn output_name(&self, id: OperatorId, from: InstanceIx) -> (&str, String) {
        let port = self.layout.outputs.iter().find(|port| port.id == id);
        (port.map_or("", |port| &port.name), self.instance_name(from))
    }

    /// The name of a member in traces: `leader`, `acceptors[1]`.
    pub(crate) fn member_name(&self, location: &str, member: u32) -> String {
        let at = self.layout.program.location_named(location).map(|at| &self.layout.program.location(at).kind);
        match at {
            Some(LocationKind::Cluster { .. }) => format!("{location}[{member}]"),
            Some(LocationKind::External) => format!("client {member}"),
            _ => location.to_string(),
        }
    }

    /// Describes the decision of an operator to take an element.
    pub(crate) fn decision(&self, id: OperatorId, instance: InstanceIx, element: ValueId) -> Decision {
        let instance = &self.layout.instances[instance];
        let domain = self.layout.program.root_of(instance.location);
        let who = match self.layout.op(id) {
            Op::Batch(tick) => format!("batch {}", self.layout.program.tick(*tick).name),
            Op::Snapshot(tick) => format!("snapshot {}", self.layout.program.tick(*tick).name),
            op => format!("{} at {}", op.name(), self.layout.program.location(domain).name),
        };
        Decision { who, member: instance.member, element: Some(element) }
    }

    pub(super) fn tick_decision(&self, tick: TickId, instance: InstanceIx) -> Decision {
        let who = format!("tick {}", self.layout.program.tick(tick).name);
        Decision { who, member: self.layout.instances[instance].member, element: None }
    }

    pub(super) fn timer_decision(&self, timer: usize, choice: usize) -> Decision {
        let (id, instance, _) = self.layout.timers[timer];
        let instance = &self.layout.instances[instance];
        let name = &self.layout.program.location(instance.location).name;
        let period = match self.layout.op(id) {
            Op::Interval { period_ms, .. } => format!("every {period_ms} ms"),
            _ => format!("number {choice}"),
        };
        Decision { who: format!("{name} {period}"), member: instance.member, element: None }
    }

    /// The observed view of each output.
    pub(crate) fn views(&self) -> Vec<(String, suki_ir::View)> {
        self.layout.outputs.iter().map(|port| (port.name.clone(), port.view)).collect()
    }

    /// The position of a crash in the bounds.
    pub(crate) fn crash_named(&self, location: &str, member: u32) -> Option<usize> {
        self.bounds.crashes.iter().position(|(name, number)| name == location && *number == member)
    }

    fn instance_name(&self, instance: InstanceIx) -> String {
        let instance = &self.layout.instances[instance];
        self.process_name(instance.location, instance.member, instance.part)
    }

    /// Names a process or a client: `leader`, `acceptors[1]`, `fan[1].0`, `client 0`.
    pub(crate) fn process_name(&self, location: LocationId, member: u32, part: u32) -> String {
        let program = self.layout.program;
        let name = &program.location(location).name;
        let member = match program.location(program.root_of(location)).kind {
            LocationKind::External => return format!("client {member}"),
            LocationKind::Cluster { .. } => format!("[{member}]"),
            LocationKind::Process | LocationKind::Helper { .. } => String::new(),
        };
        let part = match program.location(location).kind {
            LocationKind::Helper { parts, .. } if parts > 1 => format!(".{part}"),
            _ => String::new(),
        };
        format!("{name}{member}{part}")
    }

    /// The name of the stream that an operator belongs to, or that of the operator.
    pub(crate) fn stream_name(&self, id: OperatorId) -> String {
        let operators = self.layout.program.operators.iter().skip(id.index());
        let named = operators.clone().take(32).find_map(|operator| operator.name.clone());
        match self.layout.op(id) {
            Op::Output { port, .. } => format!("\"{port}\""),
            op => named.unwrap_or_else(|| op.name().to_string()),
        }
    }
}
