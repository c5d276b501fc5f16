//! One run without faults: messages arrive in the order in which they are sent, and timers fire when nothing else happens.

use crate::Flow;
use crate::clients::Value;
use crate::native::Executable;
use std::collections::VecDeque;
use suki_ir::TickKind;
use suki_runtime::host::{self, Host, Receiver};
use suki_runtime::{ClientId, Instance, Place, Plan, Recovered, Sender};

/// Rounds of all timers, at most.
const ROUNDS_MAX: usize = 1_000;
/// After so many rounds without a reply nothing more is expected.
const SILENT_ROUNDS_MAX: usize = 50;
/// The client that sends everything.
const CLIENT: ClientId = ClientId::new(0);

/// A message on its way.
struct Message {
    to: Place,
    channel: u16,
    from: Sender,
    payload: Vec<u8>,
}

/// All processes, and what clients were told.
pub(super) struct Play<'a> {
    flow: &'a Flow,
    executable: &'a Executable,
    plan: &'static Plan,
    processes: Vec<(Place, Host)>,
    messages: VecDeque<Message>,
    told: Vec<(usize, Value)>,
}

impl<'a> Play<'a> {
    pub fn new(flow: &'a Flow, executable: &'a Executable) -> Self {
        let plan = executable.plan();
        Self { flow, executable, plan, processes: Vec::new(), messages: VecDeque::new(), told: Vec::new() }
    }

    /// Sends the inputs; gives what clients were told, with the number of the output.
    pub fn all(mut self, inputs: &[(&'static str, Value)]) -> Result<Vec<(usize, Value)>, String> {
        let outside: Vec<(u16, ClientId)> =
            (0..).zip(self.plan.roles).filter(|(_, role)| role.process.is_none()).map(|(at, _)| (at, CLIENT)).collect();
        for (process, kind) in (0..).zip(self.plan.processes) {
            for (member, part) in (0..kind.members).flat_map(|member| (0..kind.parts).map(move |part| (member, part))) {
                let place = Place { process, member, part };
                let node = self.executable.node(place, host::random);
                let host = Host::start(self.plan, place, 0, node, &Recovered::default(), &outside);
                self.processes.push((place, host.map_err(|error| error.to_string())?));
            }
        }
        for at in 0..self.processes.len() {
            self.turn(at)?;
        }
        for (port, value) in inputs {
            let (plan, messages) = (self.plan, &mut self.messages);
            let sent = |channel, to: Instance, payload: &[u8]| {
                messages.extend(place(plan, to).map(|to| Message {
                    to,
                    channel,
                    from: Sender::Client(CLIENT),
                    payload: payload.into(),
                }));
            };
            if !self.executable.send(port, CLIENT, value.any(), sent) {
                return Err(format!("unknown input `{port}` for {value:?}"));
            }
            self.settle()?;
        }
        self.beat()?;
        Ok(self.told)
    }

    /// Until all messages have been handled.
    fn settle(&mut self) -> Result<(), String> {
        while let Some(Message { to, channel, from, payload }) = self.messages.pop_front() {
            let Some(at) = self.processes.iter().position(|(place, _)| *place == to) else { continue };
            self.processes[at].1.receive(channel, from, &payload).map_err(|error| error.to_string())?;
            self.turn(at)?;
        }
        Ok(())
    }

    /// Returns the rounds of timers in which the watermarks of idle entries pass all open windows.
    fn idle_rounds(&self) -> usize {
        let rounds = self.flow.program.ticks.iter().filter_map(|tick| {
            let TickKind::Windows { size_ms, late_after_ms, idle_after_ms: Some(_) } = tick.kind else { return None };
            let timer = self.plan.timers.iter().find(|timer| timer.name == format!("{}_clock", tick.name))?;
            Some((size_ms.saturating_add(late_after_ms) / timer.period_ms) as usize)
        });
        rounds.sum()
    }

    /// Fires all timers until nobody tells clients anything any more.
    fn beat(&mut self) -> Result<(), String> {
        let (mut silent, idle_rounds) = (0, self.idle_rounds());
        for _ in 0..ROUNDS_MAX + idle_rounds {
            if self.plan.timers.is_empty() || silent == SILENT_ROUNDS_MAX + idle_rounds {
                break;
            }
            let before = self.told.len();
            for at in 0..self.processes.len() {
                let process = Some(self.processes[at].0.process);
                let own = (0..)
                    .zip(self.plan.timers)
                    .filter(|(_, timer)| self.plan.roles[timer.role as usize].process == process);
                for (timer, _) in own {
                    self.processes[at].1.fire(timer);
                    self.turn(at)?;
                }
            }
            self.settle()?;
            silent = if self.told.len() > before { 0 } else { silent + 1 };
        }
        Ok(())
    }

    /// Lets a process handle what it has, and write what it logs.
    fn turn(&mut self, at: usize) -> Result<(), String> {
        loop {
            let (plan, me) = (self.plan, self.processes[at].0);
            let mut replies = Vec::new();
            let messages = &mut self.messages;
            let again = self.processes[at].1.turn(|receiver, frame| match receiver {
                Receiver::Place(to) => {
                    let from = Instance::new(plan.channels[frame.channel as usize].from, me.member, me.part);
                    let payload = frame.payload.to_vec();
                    messages.push_back(Message { to, channel: frame.channel, from: Sender::Peer(from), payload });
                }
                Receiver::Client(_) => replies.push((frame.channel, frame.payload.to_vec())),
            });
            for (channel, payload) in replies {
                let port =
                    self.executable.output(channel).map_or(usize::MAX, |name| self.flow.workload.port(name, false));
                if let Some(of) = self.flow.workload.ports.get(port) {
                    self.told.push((port, (of.decode)(&payload).map_err(|error| error.to_string())?));
                }
            }
            let has_written = !self.processes[at].1.take_records().is_empty();
            if has_written {
                self.processes[at].1.persisted();
            }
            if !again && !has_written {
                return Ok(());
            }
        }
    }
}

/// The process in which an instance runs.
fn place(plan: &Plan, Instance { role, member, part }: Instance) -> Option<Place> {
    Some(Place { process: plan.roles[role as usize].process?, member, part })
}
