//! Processes of compiled operators beside the reference meaning, turn by turn.

use super::saved::Saved;
use crate::native::untyped::Untyped;
use crate::native::{Executable, Make};
use std::cell::Cell;
use std::collections::BTreeMap;
use suki_ir::{Closure, LocationId, OperatorId, Program};
use suki_meaning::{
    Arrivals, Bounds, Closures, EvalContext, FunctionId, InterpretError, Message, ProcessId, Transducers, Value,
    compare,
};
use suki_runtime::host::{Host, Receiver};
use suki_runtime::value::{self, ValueError};
use suki_runtime::{ClientId, Instance, Node, Place, Recovered, Sender};

/// Turns of one schedule.
const TURNS_MAX: usize = 400;

thread_local! {
    static NUMBER: Cell<u64> = const { Cell::new(0) };
}

fn failed(error: impl ToString) -> InterpretError {
    InterpretError::new(error.to_string())
}

pub fn to_reference(value: &value::Value) -> Result<Value, InterpretError> {
    let mut bytes = Vec::new();
    value::bytes::put(value, &mut bytes);
    suki_meaning::bytes::get(&mut &bytes[..])
}

fn to_runtime(value: &Value) -> Result<value::Value, ValueError> {
    let mut bytes = Vec::new();
    suki_meaning::bytes::put(value, &mut bytes);
    value::bytes::get(&mut &bytes[..])
}

/// The closures of compiled operators.
pub struct Compiled<'a> {
    makes: &'a [Make],
    found: Vec<Untyped>,
}

impl<'a> Compiled<'a> {
    pub fn new(makes: &'a [Make]) -> Self {
        Compiled { makes, found: Vec::new() }
    }
}

impl Closures for Compiled<'_> {
    fn function(
        &mut self,
        _: &Program,
        id: OperatorId,
        position: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        let found = self.makes[id.index()].closures.get(position);
        let found = found.ok_or_else(|| failed(format!("`{}` is not compiled", closure.text())))?;
        self.found.push(found.clone());
        Ok(FunctionId(self.found.len() as u32 - 1))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        let mut called: Vec<value::Value> =
            arguments.iter().map(to_runtime).collect::<Result<_, _>>().map_err(failed)?;
        let result = self.found[function.0 as usize](&mut called).map_err(failed)?;
        for (argument, after) in arguments.iter_mut().zip(&called) {
            *argument = to_reference(after)?;
        }
        to_reference(&result)
    }
}

/// All processes of a program, which take turns on request.
struct Processes<'a> {
    executable: &'a Executable,
    hosts: BTreeMap<Place, (Host, bool)>,
    /// Whether they are saved and loaded after each turn.
    saves: bool,
}

impl Processes<'_> {
    /// The type of what a channel carries, or a log.
    fn carried(&self, id: OperatorId) -> crate::native::make::Type {
        self.executable.carried(id).expect("it runs")
    }

    fn place(&self, location: LocationId, member: u32, part: u32) -> Option<Place> {
        self.executable.plan().place(Instance::new(location.index() as u16, member, part))
    }
}

impl Transducers for Processes<'_> {
    fn has(&self, operator: OperatorId) -> bool {
        [self.executable.channels(), self.executable.timers(), self.executable.logs()].concat().contains(&operator)
    }

    fn start(&mut self, clients: u32) -> Result<(), InterpretError> {
        let plan = self.executable.plan();
        let outside = plan.roles.iter().enumerate().filter(|(_, role)| role.process.is_none());
        let clients: Vec<(u16, ClientId)> = outside
            .flat_map(|(role, _)| (0..clients).map(move |client| (role as u16, ClientId::new(client.into()))))
            .collect();
        self.hosts.clear();
        for place in plan.places() {
            let disk = Recovered::new(vec![Vec::new(); plan.logs.len()]);
            let node: Box<dyn Node> = match self.saves {
                true => Box::new(Saved::new(self.executable, place, || NUMBER.get())),
                false => self.executable.node(place, || NUMBER.get()),
            };
            let host = Host::start(plan, place, 1, node, &disk, &clients).map_err(failed)?;
            self.hosts.insert(place, (host, false));
        }
        Ok(())
    }

    fn turn(&mut self, process: ProcessId, arrivals: &Arrivals) -> Result<Vec<Message>, InterpretError> {
        let executable = self.executable;
        let place = self.place(process.location, process.member, process.part);
        let number = |all: &[OperatorId], id: OperatorId| all.iter().position(|other| *other == id).unwrap() as u16;
        let types: Vec<_> = arrivals.letters.iter().map(|letter| self.carried(letter.operator)).collect();
        let (host, has_logged) =
            place.and_then(|place| self.hosts.get_mut(&place)).ok_or_else(|| failed("no process"))?;
        if std::mem::take(has_logged) {
            host.persisted();
        }
        for (timer, random) in &arrivals.beats {
            NUMBER.set(*random);
            host.fire(number(executable.timers(), *timer));
        }
        for (letter, ty) in arrivals.letters.iter().zip(types) {
            let channel = number(executable.channels(), letter.operator);
            let from = executable.plan().channels[channel as usize].from;
            let (member, part) = letter.from;
            let sender = match executable.plan().roles[from as usize].process {
                None => Sender::Client(ClientId::new(member.into())),
                Some(_) => Sender::Peer(Instance::new(from, member, part)),
            };
            let payload = to_runtime(&letter.element).and_then(|value| (ty.write)(&value)).map_err(failed)?;
            host.receive(channel, sender, &payload).map_err(failed)?;
        }
        let mut sent = Vec::new();
        host.turn(|receiver, frame| {
            let to = match receiver {
                Receiver::Place(place) => (place.member, place.part),
                Receiver::Client(client) => (client.number() as u32, 0),
            };
            sent.push((executable.channels()[frame.channel as usize], to, frame.payload.to_vec()));
        });
        if let Some(ended) = host.ended() {
            return Err(failed(ended));
        }
        let from = (process.member, process.part);
        for (log, records) in host.take_records() {
            *has_logged = true;
            sent.extend(records.into_iter().map(|record| (executable.logs()[log as usize], from, record)));
        }
        let message = |(operator, to, payload): (OperatorId, (u32, u32), Vec<u8>)| {
            let element = to_reference(&(self.carried(operator).read)(&payload).map_err(failed)?)?;
            Ok(Message { operator, from, to, element })
        };
        sent.into_iter().map(message).collect()
    }
}

/// Runs both under the schedules of so many seeds; returns how many elements were sent, logged and answered.
pub fn same(name: &str, program: &Program, makes: &[Make], bounds: &Bounds, seeds: u64) -> usize {
    let executable = Executable::new(name, program, makes).expect("all code is there");
    let mut closures = Compiled::new(makes);
    let mut context = EvalContext::new(&mut closures);
    let mut processes = Processes { executable: &executable, hosts: BTreeMap::new(), saves: false };
    let mut letters = 0;
    for seed in 0..seeds {
        processes.saves = seed % 2 == 1;
        let compared = compare(program, bounds, seed, TURNS_MAX, &mut processes, &mut context);
        let compared = compared.unwrap_or_else(|error| panic!("{name}, seed {seed}: {error}"));
        if let Some(difference) = compared.difference {
            let (turn, reference, generated) = (difference.turn, difference.reference, difference.generated);
            panic!("{name}, seed {seed}, {turn}the program means:\n{reference}compiled operators say:\n{generated}");
        }
        letters += compared.letters;
    }
    letters
}
