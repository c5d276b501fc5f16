//! One process: the instances of its locations, as the runtime drives them.

use super::builder::{Builder, Instance, Queues};
use super::data;
use super::entry::Entry;
use super::graph::Graph;
use super::hop;
use super::kept::{Described, Kept, Sharing, WAITING};
use super::make::Make;
use super::pick::Picks;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use suki_ir::state::Annex;
use suki_ir::{LocationId, Op, OperatorId, hash_text};
use suki_runtime::keep::{KeepError, Parts, Stream};
use suki_runtime::route::part_of_encoded;
use suki_runtime::wire::WireError;
use suki_runtime::{Hop, LogKey, Net, Node, Place, Plan, Recovered, Sender};

/// What all processes of a program share.
pub(super) struct Shared {
    pub graph: Graph,
    /// By operator: its code; none for those that no process runs.
    pub makes: Vec<Option<Make>>,
    /// The locations of each kind of process.
    pub processes: Vec<Vec<LocationId>>,
    /// Whether channels start at clients.
    pub from_clients: Vec<bool>,
    pub plan: &'static Plan,
    /// It takes a moment to make, and simulations do without it.
    pub described: OnceLock<Described>,
    /// The metadata of the plan, if it has any.
    pub annex: OnceLock<Annex>,
    pub hops: OnceLock<&'static [Hop]>,
}

impl Shared {
    pub fn described(&self) -> &Described {
        self.described.get_or_init(|| Described::of(&self.graph, self.plan))
    }
}

/// A running process.
pub(super) struct Process {
    shared: Arc<Shared>,
    me: Place,
    instances: Vec<Instance>,
    /// By channel: what gets its messages, and whether these come from clients.
    channels: Vec<Option<(Rc<dyn Entry>, bool)>>,
    timers: Vec<Option<Rc<dyn Entry>>>,
    /// The next number of random sources.
    random: fn() -> u64,
}

impl Process {
    pub fn new(shared: Arc<Shared>, me: Place, random: fn() -> u64) -> Self {
        data::enter(me.member);
        let (graph, queues) = (&shared.graph, Queues::default());
        let locations: &[LocationId] = shared.processes.get(me.process as usize).map_or(&[], Vec::as_slice);
        let build = |at: &LocationId| Builder::new(&shared, *at, me, locations, &queues).build();
        // Of fused locations one may have fewer members than others.
        let here = locations.iter().filter(|at| me.member < graph.program.members(**at));
        let instances: Vec<Instance> = here.map(build).collect();
        let entry = |id: &OperatorId| {
            let mut entries = instances.iter().flat_map(|instance| &instance.entries);
            entries.find(|(other, _)| other == id).map(|(_, entry)| entry.clone())
        };
        let channels = graph.channels.iter().zip(&shared.from_clients);
        let channels = channels.map(|(id, from_clients)| Some((entry(id)?, *from_clients))).collect();
        let timers = graph.timers.iter().map(entry).collect();
        Process { channels, timers, instances, me, random, shared }
    }

    fn entries(&self) -> impl Iterator<Item = &(OperatorId, Rc<dyn Entry>)> {
        self.instances.iter().flat_map(|instance| &instance.entries)
    }

    /// Everything that is there between two turns: states, and elements from this process or from its disk.
    fn kept(&self) -> Vec<(OperatorId, &'static Stream, &dyn Kept)> {
        let Shared { graph, makes, processes, .. } = &*self.shared;
        let states = self.instances.iter().flat_map(|instance| &instance.kept);
        let states = states.map(|(id, part, kept)| (*id, *part, &**kept));
        let is_own = |id: OperatorId| processes[usize::from(self.me.process)].contains(&graph.from(id));
        let queues =
            self.entries().filter_map(|(id, entry)| Some((*id, WAITING, entry.kept().filter(|_| is_own(*id))?)));
        let described = states.chain(queues).map(|(id, part, kept)| {
            (id, self.shared.described().stream(graph, makes[id.index()].as_ref(), (id, part), kept), kept)
        });
        described.collect()
    }
}

impl Node for Process {
    #[inline]
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        match self.channels.get(channel as usize) {
            Some(Some((entry, from_clients))) if *from_clients == matches!(from, Sender::Client(_)) => {
                entry.receive(from, payload)
            }
            _ => Err(WireError::Channel(channel)),
        }
    }

    fn fire(&mut self, timer: u16) {
        if let Some(Some(entry)) = self.timers.get(timer as usize) {
            entry.fire(self.random);
        }
    }

    fn start(&mut self, disk: &Recovered) -> Result<(), WireError> {
        data::enter(self.me.member);
        self.entries().try_for_each(|(_, entry)| entry.start(disk))
    }

    fn log_keys(&self) -> Vec<LogKey<'_>> {
        let Shared { graph, makes, .. } = &*self.shared;
        let keys = self.entries().filter_map(|(id, _)| {
            let Op::RecoverPart { key, at, .. } = graph.op(*id) else { return None };
            let (picks, ty, parts) = (Picks::of(key)?, makes[id.index()].as_ref()?.element, graph.program.parts(*at));
            Some(LogKey::new(graph.log(*id), key.text(), move |element| match (ty.key)(element, &picks) {
                Some(key) => Ok(part_of_encoded(&key, parts)),
                None => Err(WireError::Message(format!("it is no `{}`", ty.name))),
            }))
        });
        keys.collect()
    }

    fn turn(&mut self, net: &mut Net) {
        data::enter(self.me.member);
        self.instances.iter().for_each(|instance| instance.step(net));
        self.entries().for_each(|(_, entry)| entry.settle());
    }

    fn persisted(&mut self) {
        self.entries().for_each(|(_, entry)| entry.persisted());
    }

    fn forms(&self) -> &'static [u64] {
        self.shared.described().forms
    }

    fn hops(&self) -> &'static [Hop] {
        self.shared.hops.get().copied().unwrap_or_default()
    }

    fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
        let Shared { graph, makes, .. } = &*self.shared;
        let id = *graph.channels.get(usize::from(channel)).ok_or(WireError::Channel(channel))?;
        let carried = makes[id.index()].as_ref().and_then(|make| make.carried);
        carried.map_or(Ok(0), |carried| hop::part(graph, id, carried, from, payload))
    }

    fn log_types(&self) -> &'static [&'static str] {
        self.shared.described().log_types
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        let (Shared { graph, annex, .. }, described, kept) = (&*self.shared, self.shared.described(), self.kept());
        parts.clients(described.clients)?;
        parts.form(kept.iter().fold(described.types, |hash, (_, Stream { name, part, op, key, .. }, _)| {
            hash_text(hash, &format!("{name} {part} {op} {key};"))
        }))?;
        kept.into_iter().try_for_each(|(id, stream, kept)| {
            let route = annex.get().and_then(|annex| annex.routes.get(&id.0)).filter(|_| stream.part.is_empty());
            parts.of(stream);
            kept.keep(parts, &Sharing::new(graph.program.parts(graph.at(id)), route))
        })
    }
}
