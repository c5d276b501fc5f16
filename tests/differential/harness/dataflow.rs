//! Executes a dataflow graph on the instances of its locations, with one FIFO channel for each hop, sender and receiver.

use crate::{Random, Verdict, caught, hash};
use std::any::Any;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Debug;

/// Schedules under which each source and plan runs.
const SCHEDULES: u64 = 3;
/// How much more often a fast channel delivers than a slow one.
const FAST: u64 = 40;
/// The average number of messages in the batch of a combiner.
const BATCH: u64 = 4;

/// An element of any type.
pub trait Data: Any + Debug {
    fn copy(&self) -> Value;
    fn equals(&self, other: &dyn Data) -> bool;
}

impl<T: Any + Debug + Clone + PartialEq> Data for T {
    fn copy(&self) -> Value {
        Box::new(self.clone())
    }

    fn equals(&self, other: &dyn Data) -> bool {
        (other as &dyn Any).downcast_ref() == Some(self)
    }
}

pub type Value = Box<dyn Data>;
/// Computes the position of a key, which is compared with a watermark.
pub type Position = Box<dyn Fn(&dyn Data) -> u64>;

/// A location: its fault domain, the number of members, and the number of parts of each member.
pub struct Location(pub &'static str, pub u32, pub u32);

/// The receivers of a hop. Except for `Replicate`, the routing key chooses the part.
#[derive(Clone, Copy)]
pub enum Hop {
    /// Every member of the target.
    Members,
    /// The sender's own member.
    Within,
    /// Every part of the sender's own member.
    Replicate,
}

/// How requests and messages interleave.
#[derive(Clone, Copy, PartialEq)]
pub enum Schedule {
    /// Each request is handled completely before the next one is sent.
    Sequential,
    /// All requests are sent at once, and some channels are slow.
    Concurrent,
}

pub enum Node {
    Input { at: usize, port: &'static str, requests: Vec<(u32, Value)> },
    Items { at: usize, items: Box<dyn Fn() -> Vec<Value>> },
    Each(Box<dyn Fn(Value, u32) -> Option<Value>>),
    Many(Box<dyn Fn(Value) -> Vec<Value>>),
    Route(Box<dyn Fn(&dyn Data) -> String>),
    Hop { to: usize, hop: Hop, codec: fn(Value) -> Value },
    Unique,
    Scan {
        key: fn(&dyn Data) -> Value,
        init: Box<dyn Fn() -> Box<dyn Any>>,
        step: Box<dyn Fn(&mut dyn Any, Value) -> Vec<Value>>,
    },
    Join { keys: [fn(&dyn Data) -> Value; 2], pair: fn(&dyn Data, &dyn Data) -> Value, frees: bool },
    Quorum { vote: Box<dyn Fn(&dyn Data) -> (u32, Value)>, members: usize },
    /// Adds an element to the result of its key. A partial aggregate emits and forgets its results at random times, and any other
    /// once, when no message is left.
    Aggregate { key: fn(&dyn Data) -> Value, add: Box<dyn Fn(Option<Value>, Value) -> Value>, is_partial: bool },
    /// Drops the results of a replicated element, except at the first part.
    Mute,
    /// Ends the muting for the current message. The filter before it is the first reader of that message.
    Unmute,
    Output(&'static str),
}

/// The input number of watermarks.
const WATERMARK: usize = 2;

struct Vertex {
    node: Node,
    /// Each reader, with the number of its input.
    readers: Vec<(usize, usize)>,
    position: Option<Position>,
}

/// A source or a plan.
pub struct Graph {
    locations: &'static [Location],
    vertices: RefCell<Vec<Vertex>>,
}

impl Graph {
    pub fn new(locations: &'static [Location]) -> Self {
        Self { locations, vertices: RefCell::default() }
    }

    pub(crate) fn add(&self, inputs: &[usize], node: Node) -> usize {
        let mut vertices = self.vertices.borrow_mut();
        let id = vertices.len();
        inputs.iter().enumerate().for_each(|(side, input)| vertices[*input].readers.push((id, side)));
        if matches!(node, Node::Unmute) {
            vertices.iter_mut().for_each(|vertex| vertex.readers.sort_by_key(|(reader, _)| *reader != inputs[0]));
        }
        vertices.push(Vertex { node, readers: Vec::new(), position: None });
        id
    }

    pub(crate) fn add_watermark(&self, id: usize, watermark: usize, position: Position) {
        let mut vertices = self.vertices.borrow_mut();
        vertices[watermark].readers.push((id, WATERMARK));
        vertices[id].position = Some(position);
    }

    fn run(&self, schedule: Schedule, seed: u64) -> Observed {
        let vertices = self.vertices.borrow();
        let mut run = Run {
            locations: self.locations,
            vertices: &vertices,
            seed,
            random: Random::new(seed),
            channels: BTreeMap::new(),
            states: BTreeMap::new(),
            is_copy: false,
            observed: Observed::default(),
        };
        run.start(schedule);
        run.drain();
        for ((id, _), state) in &run.states {
            let frees = matches!(vertices[*id].node, Node::Join { frees: true, .. });
            for [left, right] in state.entries.iter().map(|entry| entry.sides.each_ref().map(Vec::len)) {
                run.observed.retained += usize::from(!frees || left * right == 0);
                run.observed.has_false_key |= frees && left.max(right) > 1;
            }
        }
        run.flush(false, None);
        run.drain();
        run.observed.outputs.sort();
        run.observed
    }
}

/// A location, a member and a part.
type Instance = (usize, u32, u32);

/// The state of an operator for one key.
struct Entry {
    key: Value,
    scanned: Option<Box<dyn Any>>,
    sides: [Vec<Value>; 2],
    voters: BTreeSet<u32>,
}

#[derive(Default)]
struct State {
    entries: Vec<Entry>,
    watermark: u64,
}

impl State {
    /// Returns the index of the entry of `key`, and whether the entry is new.
    fn find(&mut self, key: Value) -> (usize, bool) {
        let found = self.entries.iter().position(|entry| entry.key.equals(&*key));
        if found.is_none() {
            self.entries.push(Entry { key, scanned: None, sides: Default::default(), voters: BTreeSet::new() });
        }
        (found.unwrap_or(self.entries.len() - 1), found.is_none())
    }
}

#[derive(Default, PartialEq)]
struct Observed {
    /// The outputs as a bag.
    outputs: Vec<String>,
    /// The fault domains in which a closure has panicked.
    panics: BTreeSet<&'static str>,
    /// The keys that all operators hold when no message is in flight.
    retained: usize,
    /// Whether a key has repeated at a join that the back ends free.
    has_false_key: bool,
}

struct Run<'a> {
    locations: &'a [Location],
    vertices: &'a [Vertex],
    seed: u64,
    random: Random,
    /// By hop, sender and receiver: the speed of the channel and the messages in flight.
    channels: BTreeMap<(usize, Instance, Instance), (u64, VecDeque<Value>)>,
    states: BTreeMap<(usize, Instance), State>,
    /// Whether the last message was replicated, and went to another part than the first.
    is_copy: bool,
    observed: Observed,
}

impl Run<'_> {
    fn start(&mut self, schedule: Schedule) {
        for (id, vertex) in self.vertices.iter().enumerate() {
            let Node::Items { at, items } = &vertex.node else { continue };
            for member in 0..self.locations[*at].1 {
                items().into_iter().for_each(|item| self.emit(id, (*at, member, 0), item, 0));
            }
        }
        // The inputs take turns, in the order of their names.
        let mut sent = Vec::new();
        for (id, vertex) in self.vertices.iter().enumerate() {
            let Node::Input { at, port, requests } = &vertex.node else { continue };
            sent.extend(requests.iter().enumerate().map(|(turn, request)| ((turn, *port), id, *at, request)));
        }
        sent.sort_by_key(|request| request.0);
        for (_, id, at, (client, request)) in sent {
            self.emit(id, (at, *client, 0), (**request).copy(), 0);
            if schedule == Schedule::Sequential {
                self.drain();
            }
        }
    }

    /// Emits the results of the partial or the other aggregates, at one instance or all. Returns whether there were any.
    fn flush(&mut self, partial: bool, instance: Option<Instance>) -> bool {
        let mut has_emitted = false;
        for (id, vertex) in self.vertices.iter().enumerate() {
            if !matches!(vertex.node, Node::Aggregate { is_partial, .. } if is_partial == partial) {
                continue;
            }
            let mut results = Vec::new();
            for ((_, at), state) in self.states.iter_mut().filter(|((of, at), _)| *of == id && instance.is_none_or(|it| it == *at)) {
                results.extend(state.entries.drain(..).filter_map(|mut entry| Some((*at, entry.sides[0].pop()?))));
            }
            has_emitted |= !results.is_empty();
            results.into_iter().for_each(|(at, result)| self.emit(id, at, result, 0));
        }
        has_emitted
    }

    /// Delivers messages until none is in flight.
    fn drain(&mut self) {
        loop {
            let ready = self.channels.values().filter(|(_, queue)| !queue.is_empty());
            let total: u64 = ready.map(|(speed, _)| speed).sum();
            if total == 0 {
                if self.flush(true, None) {
                    continue;
                }
                return;
            }
            let (drawn, mut sum) = (self.random.below(total), 0);
            let mut ready = self.channels.iter_mut().filter(|(_, (_, queue))| !queue.is_empty());
            let chosen = ready.find(|(_, (speed, _))| {
                sum += speed;
                sum > drawn
            });
            let (&(id, _, to), (_, queue)) = chosen.expect("the draw is below the total");
            let message = queue.pop_front().expect("the channel is not empty");
            self.is_copy = to.2 > 0 && matches!(self.vertices[id].node, Node::Hop { hop: Hop::Replicate, .. });
            self.emit(id, to, message, 0);
            if self.random.below(BATCH) == 0 {
                self.flush(true, Some(to));
            }
        }
    }

    /// Passes an output of node `id` to its readers. `route` is the hash of the routing key.
    fn emit(&mut self, id: usize, at: Instance, value: Value, route: u64) {
        for &(reader, side) in &self.vertices[id].readers {
            let mut route = route;
            match caught(|| self.apply(reader, side, at, (*value).copy(), &mut route)) {
                Some(results) => results.into_iter().for_each(|result| self.emit(reader, at, result, route)),
                None => drop(self.observed.panics.insert(self.locations[at.0].0)),
            }
        }
    }

    fn apply(&mut self, id: usize, side: usize, at: Instance, value: Value, route: &mut u64) -> Vec<Value> {
        let vertex = &self.vertices[id];
        match &vertex.node {
            Node::Each(each) => each(value, at.1).into_iter().collect(),
            Node::Many(many) => many(value),
            Node::Route(key) => {
                *route = hash(&key(&*value), self.seed);
                vec![value]
            }
            Node::Hop { to, hop, codec } => {
                self.send(id, at, (*to, *hop, *route), codec(value));
                Vec::new()
            }
            Node::Mute => Vec::from_iter((!self.is_copy).then_some(value)),
            Node::Unmute => {
                self.is_copy = false;
                Vec::new()
            }
            Node::Output(port) => {
                self.observed.outputs.push(format!("{port} {value:?}"));
                Vec::new()
            }
            _ => update(vertex, self.states.entry((id, at)).or_default(), side, value),
        }
    }

    fn send(&mut self, id: usize, from: Instance, (to, hop, route): (usize, Hop, u64), value: Value) {
        let Location(_, members, parts) = self.locations[to];
        let part = (route % u64::from(parts)) as u32;
        let (members, parts) = match hop {
            Hop::Members => (0..members, part..part + 1),
            Hop::Within => (from.1..from.1 + 1, part..part + 1),
            Hop::Replicate => (from.1..from.1 + 1, 0..parts),
        };
        for receiver in members.flat_map(|member| parts.clone().map(move |part| (to, member, part))) {
            let channel = self.channels.entry((id, from, receiver));
            channel.or_insert_with(|| (*self.random.pick(&[1, FAST]), VecDeque::new())).1.push_back((*value).copy());
        }
    }
}

/// Applies a stateful operator.
fn update(vertex: &Vertex, state: &mut State, side: usize, value: Value) -> Vec<Value> {
    let is_late = |key: &Value, watermark| vertex.position.as_ref().is_some_and(|position| position(&**key) < watermark);
    if side == WATERMARK {
        state.watermark = state.watermark.max(*(&*value as &dyn Any).downcast_ref().expect("watermarks are numbers"));
        state.entries.retain(|entry| !is_late(&entry.key, state.watermark));
        return Vec::new();
    }
    match &vertex.node {
        Node::Unique => state.find((*value).copy()).1.then_some(value).into_iter().collect(),
        Node::Scan { key, init, step } => {
            let (index, _) = state.find(key(&*value));
            step(&mut **state.entries[index].scanned.get_or_insert_with(init), value)
        }
        Node::Aggregate { key, add, .. } => {
            let (index, _) = state.find(key(&*value));
            let held = &mut state.entries[index].sides[0];
            *held = vec![add(held.pop(), value)];
            Vec::new()
        }
        Node::Join { keys, pair, .. } => {
            let key = keys[side](&*value);
            if is_late(&key, state.watermark) {
                return Vec::new();
            }
            let (index, _) = state.find(key);
            let sides = &mut state.entries[index].sides;
            let paired = |other: &Value| if side == 0 { pair(&*value, &**other) } else { pair(&**other, &*value) };
            let pairs: Vec<Value> = sides[1 - side].iter().map(paired).collect();
            sides[side].push(value);
            pairs
        }
        Node::Quorum { vote, members } => {
            let (member, key) = vote(&*value);
            if is_late(&key, state.watermark) {
                return Vec::new();
            }
            let (index, _) = state.find((*key).copy());
            let voters = &mut state.entries[index].voters;
            (voters.insert(member) && voters.len() == *members).then_some(key).into_iter().collect()
        }
        _ => unreachable!("sources have no input, and `apply` handles stateless nodes"),
    }
}

/// Compares each plan with its source, whose outputs and panics must not depend on the schedule.
///
/// A plan may keep a copy of the source's state on each of its instances, but no more. If the source panics, only the fault
/// domains of the panics are compared.
pub fn compare_plans(source: &Graph, plans: &[Graph], schedule: Schedule) -> Verdict {
    let (expected, again) = (source.run(schedule, 0), source.run(schedule, 1));
    if expected.panics != again.panics || expected.panics.is_empty() && expected.outputs != again.outputs {
        return Err("invalid: the outputs of the source depend on the schedule".into());
    }
    for (number, plan) in plans.iter().enumerate() {
        let instances: u32 = plan.locations.iter().map(|Location(_, members, parts)| members * parts).sum();
        for seed in 0..SCHEDULES {
            let found = plan.run(schedule, seed);
            if let Some(domain) = found.panics.difference(&expected.panics).next() {
                return Err(format!("panic: plan {number} panics at `{domain}`, and the source does not"));
            }
            if expected.has_false_key || found.has_false_key {
                return Err(format!("output: a join of the source or plan {number} frees its pairs, but a key repeats"));
            }
            if !expected.panics.is_empty() {
                continue;
            }
            let count = found.outputs.len().max(expected.outputs.len());
            let mut pairs = (0..count).map(|index| (found.outputs.get(index), expected.outputs.get(index)));
            if let Some((found, expected)) = pairs.find(|(found, expected)| found != expected) {
                return Err(format!("output: plan {number} has {found:?} where the source has {expected:?}"));
            }
            let (found, expected) = (found.retained, expected.retained);
            if found > expected * instances as usize {
                return Err(format!("memory: plan {number} retains {found} entries, and the source {expected}"));
            }
        }
    }
    Ok(())
}
