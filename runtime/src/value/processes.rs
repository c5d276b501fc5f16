//! Runs generated processes on request: the client sends the arrivals of a process, and gets the messages that it
//! sends.

use super::{Value, ValueError};
use crate::environment::choose_random;
use crate::host::{Host, Receiver};
use crate::wire::WireError;
use crate::{ClientId, Instance, Node, Place, Plan, Recovered, Sender};

/// The processes of a program, as generated code provides them.
#[derive(Clone, Copy)]
pub struct Processes {
    /// The plan.
    pub plan: &'static Plan,
    /// Creates the node of a process.
    pub node: fn(Place) -> Box<dyn Node>,
    /// Decodes an element of a channel; logs have the numbers after the channels.
    pub read: fn(u16, &[u8]) -> Result<Value, ValueError>,
    /// Encodes an element of a channel.
    pub write: fn(u16, &Value) -> Result<Vec<u8>, ValueError>,
}

/// A running process, and whether its next turn has to handle stored log records.
struct Hosted {
    place: Place,
    host: Host,
    has_logged: bool,
}

/// The running processes.
pub(super) struct Running {
    processes: Processes,
    hosted: Vec<Hosted>,
}

fn failed(error: &WireError) -> ValueError {
    ValueError::new(error.to_string())
}

impl Running {
    pub fn new(processes: Processes) -> Self {
        Running { processes, hosted: Vec::new() }
    }

    /// Starts all processes anew, with the given number of clients.
    pub fn start(&mut self, arguments: &[Value]) -> Result<Value, ValueError> {
        let Processes { plan, node, .. } = self.processes;
        let clients = number(arguments.first())?;
        let outside = plan.roles.iter().enumerate().filter(|(_, role)| role.process.is_none());
        let clients: Vec<(u16, ClientId)> = outside
            .flat_map(|(role, _)| (0..clients).map(move |client| (role as u16, ClientId::new(client))))
            .collect();
        let start = |place| {
            let disk = Recovered::new(vec![Vec::new(); plan.logs.len()]);
            let host = Host::start(plan, place, 1, node(place), &disk, &clients).map_err(|error| failed(&error))?;
            Ok(Hosted { place, host, has_logged: false })
        };
        self.hosted = plan.places().map(start).collect::<Result<_, ValueError>>()?;
        Ok(Value::Unit)
    }

    /// Runs a turn of one process. Arguments: role, member and part; timers with numbers; messages with channel, sender
    /// and element. Returns the messages sent, with channel, receiver and element.
    pub fn turn(&mut self, arguments: &[Value]) -> Result<Value, ValueError> {
        let Processes { plan, read, write, .. } = self.processes;
        let [role, member, part, timers, messages] = arguments else {
            return Err(ValueError::new("need 5 arguments"));
        };
        let place = plan.place(Instance::new(small(Some(role))?, wide(Some(member))?, wide(Some(part))?));
        let Some(hosted) = self.hosted.iter_mut().find(|hosted| Some(hosted.place) == place) else {
            return Err(ValueError::new("unknown process"));
        };
        if std::mem::take(&mut hosted.has_logged) {
            hosted.host.persisted();
        }
        for timer in items(timers) {
            choose_random(number(items(timer).get(1))?);
            hosted.host.fire(small(items(timer).first())?);
        }
        for message in items(messages) {
            let [channel, member, part, element] = items(message) else {
                return Err(ValueError::new("expected a message"));
            };
            let channel = small(Some(channel))?;
            let from = plan.channels.get(channel as usize).map_or(0, |channel| channel.from);
            let sender = match plan.roles[from as usize].process {
                None => Sender::Client(ClientId::new(number(Some(member))?)),
                Some(_) => Sender::Peer(Instance::new(from, wide(Some(member))?, wide(Some(part))?)),
            };
            hosted.host.receive(channel, sender, &write(channel, element)?).map_err(|error| failed(&error))?;
        }
        let mut sent = Vec::new();
        hosted.host.turn(|receiver, frame| {
            let (member, part) = match receiver {
                Receiver::Place(place) => (place.member.into(), place.part),
                Receiver::Client(client) => (client.number(), 0),
            };
            sent.push(read(frame.channel, frame.payload).map(|element| message(frame.channel, member, part, element)));
        });
        if let Some(ended) = hosted.host.ended() {
            return Err(ValueError::new(ended.to_string()));
        }
        for (log, records) in hosted.host.take_records() {
            hosted.has_logged = true;
            let number = plan.channels.len() as u16 + log;
            let Place { member, part, .. } = hosted.place;
            let kept = |record: Vec<u8>| Ok(message(number, member.into(), part, read(number, &record)?));
            sent.extend(records.into_iter().map(kept));
        }
        Ok(Value::Sequence(sent.into_iter().collect::<Result<_, _>>()?))
    }
}

fn message(channel: u16, member: u64, part: u32, element: Value) -> Value {
    let number = |n: u64| Value::Unsigned(n.into());
    Value::Sequence(vec![number(channel.into()), number(member), number(part.into()), element])
}

fn items(value: &Value) -> &[Value] {
    match value {
        Value::Sequence(items) => items,
        _ => &[],
    }
}

fn number(value: Option<&Value>) -> Result<u64, ValueError> {
    match value {
        Some(Value::Unsigned(n)) => u64::try_from(*n).map_err(|_| ValueError::new("a number is too large")),
        _ => Err(ValueError::new("a number is missing")),
    }
}

fn wide(value: Option<&Value>) -> Result<u32, ValueError> {
    u32::try_from(number(value)?).map_err(|_| ValueError::new("a number is too large"))
}

fn small(value: Option<&Value>) -> Result<u16, ValueError> {
    u16::try_from(number(value)?).map_err(|_| ValueError::new("a number is too large"))
}
