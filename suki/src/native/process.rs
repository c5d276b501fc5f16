//! One process: the instances of its locations, as the runtime drives them.

use super::builder::{Builder, Instance, Queues};
use super::data;
use super::entry::Entry;
use super::graph::Graph;
use super::make::Make;
use super::pick::Picks;
use super::store::{Kept, keep};
use std::rc::Rc;
use std::sync::Arc;
use suki_ir::{HASH_START, hash_text};
use suki_ir::{LocationId, Op, OperatorId};
use suki_runtime::keep::{KeepError, Parts};
use suki_runtime::route::part_of_encoded;
use suki_runtime::wire::WireError;
use suki_runtime::{LogKey, Net, Node, Place, Recovered, Sender};

/// What all processes of a program share.
pub(super) struct Shared {
    pub graph: Graph,
    /// By operator: its code; none for those that no process runs.
    pub makes: Vec<Option<Make>>,
    /// The locations of each kind of process.
    pub processes: Vec<Vec<LocationId>>,
    /// Whether channels start at clients.
    pub from_clients: Vec<bool>,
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
        let build = |at: &LocationId| Builder::new(graph, &shared.makes, *at, me, locations, &queues).build();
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

    /// Everything that is there between two turns.
    pub fn kept(&self) -> Vec<(String, &dyn Kept)> {
        let mut all: Vec<(String, &dyn Kept)> = Vec::new();
        for instance in &self.instances {
            all.extend(instance.kept.iter().map(|(name, kept)| (name.clone(), &**kept)));
            let queue = |id: &OperatorId| format!("the queue of operator {}", id.index());
            all.extend(instance.entries.iter().filter_map(|(id, entry)| Some((queue(id), entry.kept()?))));
        }
        all
    }

    /// The hash of what the saved parts are made of.
    fn form(&self) -> u64 {
        let mut parts: Vec<&str> = self.shared.makes.iter().flatten().map(Make::element).collect();
        parts.extend(self.instances.iter().flat_map(|instance| &instance.kept).map(|(name, _)| name.as_str()));
        hash_text(HASH_START, &parts.join("\n"))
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

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.form(self.form())?;
        self.kept().into_iter().try_for_each(|(name, kept)| keep(kept, &name, parts))
    }
}
