//! Compares the processes of a program of pairs with the interpreter, turn by turn. It is compiled into each batch.
//!
//! The interpreter gets its own implementation of the closures, so that a fault in their generated code shows too.

use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Closure, Op, OperatorId, Program, Ty};
use suki_meaning::{
    Arrivals, Bounds, Closures, EvalContext, FunctionId, InterpretError, Message, ProcessId, Transducers, Value,
};
use suki_runtime::host::{Host, Receiver};
use suki_runtime::{ClientId, Instance, Node, Place, Plan, Recovered, Sender};

const SEEDS: u64 = 4;
const REQUESTS: u64 = 12;
const TURNS_MAX: usize = 400;

/// A program with its processes, as one back end has built them.
pub struct Subject<'a> {
    pub program: &'a Program,
    pub plan: &'static Plan,
    pub node: &'a dyn Fn(Place) -> Box<dyn Node>,
    /// The operator of each channel, followed by that of each log.
    pub channels: Vec<OperatorId>,
    pub timers: Vec<OperatorId>,
}

fn digest(value: &Value) -> u64 {
    fn add(sum: u64, value: &Value) -> u64 {
        value.as_number().map_or_else(|| value.items().iter().fold(sum, add), |next| (sum * 31 + next + 1) % 1_000_003)
    }
    add(0, value)
}

fn numbers<const N: usize>(numbers: [u64; N]) -> Value {
    Value::Sequence(numbers.map(Value::number).into())
}

/// The step of `in_order`. Its state is the next slot, followed by the waiting pairs of a slot and an element.
fn release_in_order(arguments: &mut [Value]) -> Value {
    let (next, waiting) = arguments[0].items().split_first().expect("the state has a slot");
    let (mut next, mut waiting) = (next.as_number().expect("it is a number"), waiting.to_vec());
    waiting.push(arguments[1].clone());
    let mut released = Vec::new();
    while let Some(pair) = waiting.iter().find(|pair| pair.items()[0] == Value::number(next)) {
        released.push(pair.items()[1].clone());
        next += 1;
    }
    arguments[0] = Value::Sequence([vec![Value::number(next)], waiting].concat());
    arguments[2] = Value::Sequence(released);
    Value::Unit
}

type Function = fn(&mut [Value]) -> Value;

/// The closures, each with a part of its text that no earlier one has.
const FUNCTIONS: [(&str, Function); 19] = [
    ("BTreeMap::new()", |_| numbers([0])),
    ("waiting", release_in_order),
    ("(*next, element)", |x| {
        x[2] = Value::Sequence(vec![Value::pair(x[0].clone(), x[1].clone())]);
        x[0] = Value::number(x[0].as_number().expect("it is a count") + 1);
        Value::Unit
    }),
    ("MemberId::<()>", |x| Value::pair(Value::number(0), x[0].clone())),
    ("|| 0u64", |_| Value::number(0)),
    ("|| both(&2u64)", |_| numbers([3, 0])),
    (".clone()", |x| x[0].clone()),
    ("number(", |x| Value::number(digest(&x[0]) % 4)),
    ("pair(", |x| numbers([digest(&x[0]) % 4, digest(&x[0]) % 3])),
    ("vote(", |x| numbers([digest(&x[0]) % 2, digest(&x[0]) % 3])),
    ("point(", |x| Value::number(digest(&x[0]) % 7)),
    ("keeps(", |x| Value::Bool(!digest(&x[0]).is_multiple_of(3))),
    ("some(", |x| Value::Option((!digest(&x[0]).is_multiple_of(3)).then(|| Value::number(digest(&x[0]) % 4).into()))),
    ("both(", |x| numbers([digest(&x[0]) % 4, digest(&x[0]) % 3])),
    ("describe(", |x| Value::Text(digest(&x[0]).to_string())),
    ("reply(", |x| numbers([0, digest(&x[0])])),
    ("tally(", |x| {
        let seen = x[0].as_number().expect("it is a count") + 1;
        (x[0], x[2]) = (Value::number(seen), numbers([seen, digest(&x[1]) % 4]));
        Value::Unit
    }),
    ("add(", |x| {
        x[0] = Value::number(x[0].as_number().expect("it is a sum") + digest(&x[1]));
        Value::Unit
    }),
    ("choose(", |x| {
        if digest(&x[1]) > digest(&x[0]) {
            x.swap(0, 1);
        }
        Value::Unit
    }),
];

struct Reference;

impl Closures for Reference {
    fn function(&mut self, _: &Program, _: OperatorId, _: usize, it: &Closure) -> Result<FunctionId, InterpretError> {
        let position = FUNCTIONS.iter().position(|(part, _)| it.text().contains(part));
        position.map(|at| FunctionId(at as u32)).ok_or_else(|| InterpretError::new(format!("no function for `{it}`")))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        Ok(FUNCTIONS[function.0 as usize].1(arguments))
    }
}

/// Returns the number of bytes of a type that encodes as one number.
fn width(ty: &Ty) -> usize {
    if matches!(ty, Ty::Path(name, _) if name == "MemberId") { 4 } else { 8 }
}

fn encode(ty: &Ty, value: &Value, bytes: &mut Vec<u8>) {
    match ty.peeled() {
        Ty::Tuple(items) => items.iter().zip(value.items()).for_each(|(ty, item)| encode(ty, item, bytes)),
        ty => bytes.extend(&value.as_number().expect("it is a number").to_le_bytes()[..width(ty)]),
    }
}

fn decode(ty: &Ty, bytes: &mut &[u8]) -> Value {
    match ty.peeled() {
        Ty::Tuple(items) if items.is_empty() => Value::Unit,
        Ty::Tuple(items) => Value::Sequence(items.iter().map(|ty| decode(ty, bytes)).collect()),
        ty => {
            let number = bytes.split_off(..width(ty)).expect("the message is complete");
            Value::number(number.iter().rev().fold(0, |number, byte| number * 256 + u64::from(*byte)))
        }
    }
}

struct Processes<'a> {
    subject: &'a Subject<'a>,
    /// The type that each channel and log encodes.
    types: Vec<Ty>,
    numbers: BTreeMap<OperatorId, usize>,
    hosts: BTreeMap<Place, Host>,
    /// The outputs that have differed, and are no longer compared.
    ignored: BTreeSet<OperatorId>,
    /// The outputs that have had an element.
    used: BTreeSet<OperatorId>,
}

impl Transducers for Processes<'_> {
    fn has(&self, id: OperatorId) -> bool {
        (self.numbers.contains_key(&id) || self.subject.timers.contains(&id)) && !self.ignored.contains(&id)
    }

    fn start(&mut self, _: u32) -> Result<(), InterpretError> {
        let Subject { plan, node, .. } = self.subject;
        let role = plan.roles.iter().position(|role| role.process.is_none()).expect("there are clients");
        let (disk, clients) = (Recovered::new(vec![Vec::new(); plan.logs.len()]), [(role as u16, ClientId::new(0))]);
        let start =
            |place| (place, Host::start(plan, place, 1, node(place), &disk, &clients).expect("disks are empty"));
        self.hosts = plan.places().map(start).collect();
        Ok(())
    }

    fn turn(&mut self, process: ProcessId, arrivals: &Arrivals) -> Result<Vec<Message>, InterpretError> {
        let (Subject { plan, channels, timers, .. }, from) = (self.subject, (process.member, process.part));
        let place = plan.place(Instance::new(process.location.index() as u16, from.0, from.1));
        let host = place.and_then(|place| self.hosts.get_mut(&place)).expect("it is a process of the plan");
        host.persisted();
        for (timer, _) in &arrivals.beats {
            host.fire(timers.iter().position(|id| id == timer).expect("it is a timer") as u16);
        }
        for Message { operator, from: (member, part), element, .. } in &arrivals.letters {
            let (channel, mut bytes) = (self.numbers[operator], Vec::new());
            let role = plan.channels[channel].from;
            let sender = match plan.roles[usize::from(role)].process {
                None => Sender::Client(ClientId::new(0)),
                Some(_) => Sender::Peer(Instance::new(role, *member, *part)),
            };
            encode(&self.types[channel], element, &mut bytes);
            host.receive(channel as u16, sender, &bytes).expect("the message has the channel's type");
        }
        let mut sent = Vec::new();
        host.turn(|receiver, frame| {
            let to = if let Receiver::Place(place) = receiver { (place.member, place.part) } else { (0, 0) };
            sent.push((usize::from(frame.channel), to, frame.payload.to_vec()));
        });
        for (log, records) in host.take_records() {
            sent.extend(records.into_iter().map(|bytes| (plan.channels.len() + usize::from(log), from, bytes)));
        }
        self.used.extend(sent.iter().map(|(channel, ..)| channels[*channel]));
        sent.retain(|(channel, ..)| !self.ignored.contains(&channels[*channel]));
        let message = |(channel, to, bytes): (usize, _, Vec<u8>)| Message {
            operator: channels[channel],
            from,
            to,
            element: decode(&self.types[channel], &mut &bytes[..]),
        };
        Ok(sent.into_iter().map(message).collect())
    }
}

/// Prints `differs N` for each output that differs from the interpreter's, and `silent N` for each that had no element. `N` counts the
/// outputs in the order of the text.
pub fn compare(subject: &Subject) {
    let (program, streams) = (subject.program, suki_ir::infer(subject.program).0);
    let ty = |id: &OperatorId| match (program.operator(*id), &streams[program.operator(*id).inputs[0].index()].element)
    {
        (operator, Ty::Tuple(pair)) if matches!(operator.op, Op::Output { .. } | Op::Demux { .. }) => pair[1].clone(),
        (_, element) => element.clone(),
    };
    let (types, numbers) =
        (subject.channels.iter().map(ty).collect(), subject.channels.iter().copied().zip(0..).collect());
    let (hosts, ignored, used) = Default::default();
    let mut processes = Processes { subject, types, numbers, hosts, ignored, used };
    let outputs = Vec::from_iter(program.operator_ids().filter_map(|id| match &program.operator(id).op {
        Op::Output { port, .. } => Some((id, format!("\"{port}\":"))),
        _ => None,
    }));
    let mut closures = Reference;
    let mut context = EvalContext::new(&mut closures);
    for seed in 0..SEEDS {
        let requests = (0..REQUESTS).map(|n| ("in".to_string(), Value::number((n + seed) * (n + 3) % 13)));
        // The random source of a hosted process yields 0.
        let bounds = Bounds { inputs: vec![requests.collect()], beats_max: 3, randoms: vec![0], ..Bounds::default() };
        loop {
            let compared = suki_meaning::compare(program, &bounds, seed, TURNS_MAX, &mut processes, &mut context);
            let Some(difference) = compared.unwrap_or_else(|error| panic!("{error}")).difference else { break };
            let lines = |text: &str, port: &str| String::from_iter(text.lines().filter(|line| line.contains(port)));
            let count = processes.ignored.len();
            for (number, (id, port)) in outputs.iter().enumerate() {
                if lines(&difference.reference, port) != lines(&difference.generated, port) {
                    println!("differs {number}");
                    eprintln!("{}\n{}", lines(&difference.reference, port), lines(&difference.generated, port));
                    processes.ignored.insert(*id);
                }
            }
            assert!(
                processes.ignored.len() > count,
                "a channel differs:\n{}\n{}",
                difference.reference,
                difference.generated
            );
        }
    }
    for (number, _) in outputs.iter().enumerate().filter(|(_, (id, _))| !processes.used.contains(id)) {
        println!("silent {number}");
    }
}
