//! Chooses the next turn: which process, and what has arrived.

use super::ProcessId;
use crate::layout::{ChannelIx, InstanceIx};
use crate::machine::{Arrived, Machine, Sent, State, Step};
use crate::{Bounds, Choices, EvalContext, InterpretError, Store};
use suki_ir::{AffinityKind, LocationKind, Op, OperatorId};

/// One of so many choices is a crash, as long as members may crash.
const CRASH_ONE_IN: usize = 100;

/// One turn.
pub(super) struct NextTurn {
    pub place: ProcessId,
    pub instances: Vec<InstanceIx>,
    /// The state without the arrivals.
    pub state: State,
    /// All arrivals.
    pub arrived: Vec<Arrived>,
    /// Those from other processes.
    pub messages: Vec<Sent>,
    pub beats: Vec<(OperatorId, u64)>,
    pub is_first: bool,
}

/// A process with its instances; several if locations are fused.
struct Process {
    place: ProcessId,
    instances: Vec<InstanceIx>,
    /// Queues to itself and to its disks: all of their elements are handled in its next turn.
    own: Vec<ChannelIx>,
    /// Queues from other processes.
    from_others: Vec<ChannelIx>,
    timers: Vec<usize>,
}

/// Chooses turns.
pub(super) struct Schedule<'m, 'p> {
    machine: &'m Machine<'p>,
    randoms: Vec<u64>,
    clients: usize,
    processes: Vec<Process>,
    /// Processes that have had a turn. The first turn of each has no arrivals.
    begun: usize,
}

enum Action {
    Client(usize),
    Turn(usize),
    Crash(usize),
}

impl<'m, 'p> Schedule<'m, 'p> {
    pub fn new(machine: &'m Machine<'p>, bounds: &Bounds, has: &dyn Fn(OperatorId) -> bool) -> Self {
        Schedule {
            machine,
            randoms: bounds.randoms.clone(),
            clients: bounds.inputs.len(),
            processes: processes(machine, has),
            begun: 0,
        }
    }

    /// Whether an element stays within a process, so that it is not sent over the network.
    pub fn stays(&self, sent: &Sent) -> bool {
        stays(self.machine, &self.processes, sent.id, sent.from, sent.to)
    }

    /// The next turn; none if no process has work to do.
    pub fn next(
        &mut self,
        mut state: State,
        choices: &mut dyn Choices,
        context: &mut EvalContext,
    ) -> Result<Option<NextTurn>, InterpretError> {
        if self.begun < self.processes.len() {
            self.begun += 1;
            return Ok(Some(self.turn(self.begun - 1, state, true, choices, context)));
        }
        loop {
            let mut actions: Vec<Action> = Vec::new();
            let clients =
                (0..self.clients).filter(|client| self.machine.next_input(&state, *client, context).is_some());
            actions.extend(clients.map(Action::Client));
            let able =
                |process: &usize| self.is_up(*process, &state, context) && self.has_work(*process, &state, context);
            actions.extend((0..self.processes.len()).filter(able).map(Action::Turn));
            if actions.is_empty() {
                return Ok(None);
            }
            let crashes: Vec<usize> = self.machine.crashes(&state, context).collect();
            if !crashes.is_empty() && choices.choose(CRASH_ONE_IN) == CRASH_ONE_IN - 1 {
                actions = crashes.into_iter().map(Action::Crash).collect();
            }
            let step = match actions[choices.choose(actions.len())] {
                Action::Turn(process) => return Ok(Some(self.turn(process, state, false, choices, context))),
                Action::Client(client) => Step::Send { client: u32::try_from(client).unwrap_or(u32::MAX) },
                Action::Crash(who) => Step::Crash { who },
            };
            state = self.machine.after(&state, &step, context)?.0;
        }
    }

    fn is_up(&self, process: usize, state: &State, context: &EvalContext) -> bool {
        !self.processes[process].instances.iter().any(|instance| self.machine.is_down(state, *instance, context))
    }

    fn has_work(&self, process: usize, state: &State, context: &EvalContext) -> bool {
        let Process { own, from_others, timers, .. } = &self.processes[process];
        let waits = |channel: &ChannelIx| state.0[self.machine.layout.channels[*channel].slot] != Store::EMPTY;
        let beats = |timer: &usize| context.store.as_number(state.0[self.machine.layout.timers[*timer].2]) > 0;
        own.iter().chain(from_others).any(waits) || timers.iter().any(beats)
    }

    /// A turn with all of a process's own elements, and some of those from others and of its timers.
    fn turn(
        &self,
        process: usize,
        mut state: State,
        is_first: bool,
        choices: &mut dyn Choices,
        context: &mut EvalContext,
    ) -> NextTurn {
        let Process { place, instances, own, from_others, timers } = &self.processes[process];
        let (mut arrived, mut messages, mut beats) = (Vec::new(), Vec::new(), Vec::new());
        let layout = &self.machine.layout;
        if !is_first {
            for channel in own {
                while let Some(sent) = self.taken(*channel, 0, &mut state, context) {
                    arrived.push(Arrived { id: sent.id, to: sent.to, element: sent.element });
                }
            }
            let count = |channel: &ChannelIx| context.store.items(state.0[layout.channels[*channel].slot]).len();
            let most = from_others.iter().map(count).sum::<usize>() + timers.len();
            for _ in 0..choices.choose(most + 1).max(usize::from(arrived.is_empty())) {
                let waiting = |channel: &&ChannelIx| state.0[layout.channels[**channel].slot] != Store::EMPTY;
                let waiting: Vec<ChannelIx> = from_others.iter().filter(waiting).copied().collect();
                let left = |timer: &&usize| context.store.as_number(state.0[layout.timers[**timer].2]) > 0;
                let left: Vec<usize> = timers.iter().filter(left).copied().collect();
                if waiting.is_empty() && left.is_empty() {
                    break;
                }
                let choice = choices.choose(waiting.len() + left.len());
                if let Some(channel) = waiting.get(choice) {
                    let position = self.position(*channel, &state, choices, context);
                    if let Some(sent) = self.taken(*channel, position, &mut state, context) {
                        arrived.push(Arrived { id: sent.id, to: sent.to, element: sent.element });
                        messages.push(sent);
                    }
                } else {
                    let (id, to, slot) = layout.timers[left[choice - waiting.len()]];
                    let more = context.store.as_number(state.0[slot]) - 1;
                    state.0[slot] = context.store.number(more);
                    let number = match layout.op(id) {
                        Op::Random { .. } => self.randoms.get(choices.choose(self.randoms.len())).copied().unwrap_or(0),
                        _ => 0,
                    };
                    let is_random = matches!(layout.op(id), Op::Random { .. });
                    let element = if is_random { context.store.number(number) } else { Store::UNIT };
                    arrived.push(Arrived { id, to, element });
                    beats.push((id, number));
                }
            }
        }
        NextTurn { place: *place, instances: instances.clone(), state, arrived, messages, beats, is_first }
    }

    /// Chooses one of the elements that may arrive next.
    fn position(&self, channel: ChannelIx, state: &State, choices: &mut dyn Choices, context: &EvalContext) -> usize {
        let (layout, channel) = (&self.machine.layout, &self.machine.layout.channels[channel]);
        match layout.delivery.is_fifo(&layout.streams, channel.id) {
            true => 0,
            false => choices.choose(context.store.items(state.0[channel.slot]).len()),
        }
    }

    fn taken(&self, channel: ChannelIx, position: usize, state: &mut State, context: &mut EvalContext) -> Option<Sent> {
        let channel = &self.machine.layout.channels[channel];
        if state.0[channel.slot] == Store::EMPTY {
            return None;
        }
        let (rest, element) = context.store.taken(state.0[channel.slot], position);
        state.0[channel.slot] = rest;
        Some(Sent { id: channel.id, from: channel.from, to: channel.to, element })
    }
}

/// All processes: fused locations share them, member by member.
fn processes(machine: &Machine, has: &dyn Fn(OperatorId) -> bool) -> Vec<Process> {
    let (layout, program) = (&machine.layout, machine.layout.program);
    let fused = program.groups(AffinityKind::Fuse);
    let mut processes: Vec<Process> = Vec::new();
    for at in program.location_ids().filter(|at| program.location(*at).kind != LocationKind::External) {
        let group = fused.iter().find(|group| group.contains(&at)).cloned().unwrap_or_else(|| vec![at]);
        if group[0] != at {
            continue;
        }
        let members = group.iter().map(|at| program.members(*at)).max().unwrap_or(1);
        for (member, part) in (0..members).flat_map(|member| (0..program.parts(at)).map(move |part| (member, part))) {
            let instances = group.iter().flat_map(|at| layout.instances_of(*at, Some(member), Some(part))).collect();
            let place = ProcessId { location: at, member, part };
            processes.push(Process { place, instances, own: Vec::new(), from_others: Vec::new(), timers: Vec::new() });
        }
    }
    for (ix, channel) in layout.channels.iter().enumerate().filter(|(_, channel)| has(channel.id)) {
        let own = channel.position.is_some() || stays(machine, &processes, channel.id, channel.from, channel.to);
        if let Some(process) = processes.iter_mut().find(|process| process.instances.contains(&channel.to)) {
            if own { process.own.push(ix) } else { process.from_others.push(ix) }
        }
    }
    for (ix, (_, instance, _)) in layout.timers.iter().enumerate().filter(|(_, (id, ..))| has(*id)) {
        if let Some(process) = processes.iter_mut().find(|process| process.instances.contains(instance)) {
            process.timers.push(ix);
        }
    }
    processes
}

fn stays(machine: &Machine, processes: &[Process], id: OperatorId, from: InstanceIx, to: InstanceIx) -> bool {
    let layout = &machine.layout;
    let is_direct = match layout.op(id) {
        Op::Send { to, key } | Op::Broadcast { to, key } | Op::Demux { to, key } => {
            key.is_none() || *to != layout.runs_at(id)
        }
        _ => false,
    };
    is_direct
        && !layout.program.is_lazy(layout.runs_at(id))
        && processes.iter().any(|process| process.instances.contains(&from) && process.instances.contains(&to))
}
