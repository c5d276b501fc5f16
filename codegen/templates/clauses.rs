//! The workload of a program for the model check: draws requests that conflict, and judges their histories.

use ::client::{ClientInput, Clients, spec};
use suki_runtime::client::check::{Linearizability, Operation, Shared, Spec, Verdict};
use suki_runtime::client::program::Program;
use suki_runtime::client::rng::Rng;
use suki_runtime::client::workload::{Call, Meaning, Workload};
use suki_runtime::value::{Dynamic, Value, ValueError, argument};

/// The functions that the server offers beside the program's closures.
pub const FUNCTIONS: &[(&str, Dynamic)] = &[
    ("workload variants", variants),
    ("workload history", history),
    ("workload attempt", attempt),
    ("workload reply", reply),
];

/// The seeds that draw only the numbers 0 and 1, so that requests share their keys.
const NARROW_SEEDS: u64 = 32;
/// All seeds. The others often draw the ends of a range, which finds the rare kind of request in `rng.below(100) < 90`.
const SEEDS: u64 = 128;

/// Draws request number `i`.
pub fn request(i: u64, seed: u64) -> ClientInput {
    let rng = Rng::new(seed, 0, i);
    let mut rng = if seed <= NARROW_SEEDS { rng.within(2) } else { rng.with_extremes(true) };
    Clients.request(&Call { i, acked: 0, attempt: 0, target: 0 }, &mut rng)
}

/// The seed of a random schedule, followed by the fields of a [`Call`].
type Attempt = (u64, u64, u64, u64, u32);

/// Draws a request of a random schedule. Half of the schedules have only small numbers, so that requests share their keys.
fn scheduled((seed, i, acked, attempt, target): Attempt) -> ClientInput {
    let rng = Rng::new(seed, 0, i);
    let mut rng = match seed % 8 {
        narrow @ 0..4 => rng.within([2, 2, 3, 8][narrow as usize]),
        other => rng.with_extremes(other > 5),
    };
    Clients.request(&Call { i, acked, attempt, target: target % Clients.targets().max(1) }, &mut rng)
}

/// Takes an [`Attempt`], and returns its input, its element, and whether it expects an answer.
fn attempt(arguments: &mut [Value]) -> Result<Value, ValueError> {
    let request = scheduled(argument(arguments, 0)?);
    let is_awaited = Clients.expects_answer(&request);
    let (port, element) = crate::input(request)?;
    Ok(Value::Sequence(vec![Value::Text(port.into()), element, Value::Bool(is_awaited)]))
}

/// Takes the channel and the element of an output, and the unanswered attempts of its client. Returns the number of the request that it
/// answers, or the number and the member of a redirect, or an empty list.
fn reply(arguments: &mut [Value]) -> Result<Value, ValueError> {
    let (channel, waiting): (u16, Vec<Attempt>) = (argument(arguments, 0)?, argument(arguments, 2)?);
    let reply = Clients.receive(channel, &crate::write(channel, &arguments[1])?);
    let reply = reply.map_err(|error| ValueError::new(error.to_string()))?;
    let numbers = match Clients.meaning(&reply) {
        Meaning::Answer(_) => {
            waiting.iter().filter(|it| Clients.answers(&scheduled(**it), &reply)).map(|it| it.1).take(1).collect()
        }
        Meaning::Redirect { i, member } => vec![i, member.into()],
        Meaning::Notice => Vec::new(),
    };
    Ok(Value::Sequence(numbers.into_iter().map(|number| Value::Unsigned(number.into())).collect()))
}

/// Takes a number of requests, and returns the seeds of one or two variants of each.
///
/// All variants have the same key if possible. Two variants of a request preferably go to different inputs, or are a read and a write.
/// The first variants are a write and then reads, because the search begins with them and most faults need both.
fn variants(arguments: &mut [Value]) -> Result<Value, ValueError> {
    let (count, spec) = (argument::<u64>(arguments, 0)?, spec());
    let drawn = |i| (1..=SEEDS).map(move |seed| (seed, request(i, seed)));
    let keys: Vec<_> = drawn(0).filter_map(|(_, request)| spec.key(&request)).collect();
    let key = keys.iter().rev().max_by_key(|key| keys.iter().filter(|other| other == key).count());
    let kind = |request: &ClientInput| {
        let mut state = spec.init();
        if spec.key(request).is_some() {
            spec.apply(&mut state, request);
        }
        (std::mem::discriminant(request), state == spec.init())
    };
    let seeds = |i| {
        let (on_key, others): (Vec<_>, Vec<_>) =
            drawn(i).partition(|(_, request)| spec.key(request).is_none_or(|own| Some(&own) == key));
        let candidates = if on_key.is_empty() { others } else { on_key };
        let first = candidates.iter().find(|(_, request)| kind(request).1 == (i > 0)).unwrap_or(&candidates[0]);
        let of_other_kind = candidates.iter().find(|other| kind(&other.1) != kind(&first.1));
        let text = format!("{:?}", first.1);
        let second = of_other_kind.or_else(|| candidates.iter().find(|other| format!("{:?}", other.1) != text));
        Value::Sequence([first].into_iter().chain(second).map(|(seed, _)| Value::Unsigned((*seed).into())).collect())
    };
    Ok(Value::Sequence((0..count).map(seeds).collect()))
}

/// Takes the events of a history, and returns the violation as text, or the unit value.
///
/// Client `i` sends only request `i`, which is the event `(i, seed)`. An output is the event `(client, channel, element)`.
fn history(events: &mut [Value]) -> Result<Value, ValueError> {
    let mut invariants = Shared::new(Clients.invariants(), Vec::new());
    let mut check = Linearizability::new(spec());
    let mut waiting: Vec<(u64, u64, ClientInput)> = Vec::new();
    for (time, event) in (0..).zip(events.iter()) {
        let Value::Sequence(event) = event else { return Err(ValueError::new("expected an event")) };
        let client: u64 = argument(event, 0)?;
        let held = if let Some(element) = event.get(2) {
            let channel = argument(event, 1)?;
            let reply = Clients.receive(channel, &crate::write(channel, element)?);
            let reply = reply.map_err(|error| ValueError::new(error.to_string()))?;
            let is_answer = matches!(Clients.meaning(&reply), Meaning::Answer(_));
            let answered =
                waiting.iter().position(|(own, _, it)| *own == client && is_answer && Clients.answers(it, &reply));
            let mut held = invariants.told(&reply);
            if let Some((_, invoked, request)) = answered.map(|at| waiting.remove(at)) {
                held = held.and_then(|()| invariants.answered(&request, &reply));
                check.over(Operation { invoked, request, answer: Some((time, reply)) });
            }
            held
        } else {
            let request = request(client, argument(event, 1)?);
            let held = invariants.asked(&request);
            waiting.extend(Clients.expects_answer(&request).then_some((client, time, request)));
            held
        };
        if let Err(breach) = held {
            return Ok(Value::Text(format!("invariant: {}", breach.into_why())));
        }
    }
    waiting.into_iter().for_each(|(_, invoked, request)| check.over(Operation { invoked, request, answer: None }));
    match check.finish().verdict {
        Verdict::Holds => Ok(Value::Unit),
        Verdict::Violated(why) => Ok(Value::Text(format!("linearizable: {why}"))),
        Verdict::Unknown(why) => Err(ValueError::new(format!("cannot decide linearizability: {why}"))),
    }
}
