//! One process: the instances of its locations, as the runtime drives them.

use super::builder::{Builder, Instance, Queues};
use super::data;
use super::entry::Entry;
use super::facts::Check;
use super::hop;
use super::kept::{Descriptors, Kept, Partitioner, RoutingMarker};
use super::make::Make;
use super::pick::{self, Picks};
use crate::service::Phase;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::{Arc, OnceLock};
use suki_ir::state::Annex;
use suki_ir::{Op, OperatorId, TickId};
use suki_physical::{OpenOrder, Partitions, PhysicalPlan, WAITING, fingerprint, role};
use suki_runtime::keep::{KeepError, Parts, Stream};
use suki_runtime::rejoin::Layout;
use suki_runtime::staged::{Action, Handle, Operators};
use suki_runtime::wire::{Run, WireError};
use suki_runtime::{Change, LogKey, Net, Node, Place, Plan, Recovered, Sender};

/// What all processes of a program share.
pub(super) struct Shared {
    pub plan: PhysicalPlan,
    /// By operator: its code; none for those that no process runs.
    pub makes: Vec<Option<Make>>,
    /// The name of the program.
    pub name: String,
    /// The topology, for the runtime. It is created on demand, because it depends on the metadata.
    pub constant: OnceLock<&'static Plan>,
    pub layout: Layout,
    pub descriptors: OnceLock<Descriptors>,
    /// The metadata of the plan, if it has any.
    pub annex: Option<Annex>,
    pub interface: OnceLock<&'static str>,
    /// Created by the first simulation that reorders elements.
    pub open_orders: OnceLock<BTreeMap<OperatorId, OpenOrder>>,
    /// The checks of the declared facts. The first simulation creates them.
    pub checks: OnceLock<Vec<Arc<Check>>>,
    pub services: Option<crate::Services>,
}

impl Shared {
    fn enter_services(&self, phase: Phase) {
        self.services.iter().for_each(|services| services.enter(phase));
    }

    pub fn descriptors(&self) -> &Descriptors {
        self.descriptors.get_or_init(|| Descriptors::of(&self.plan, RoutingMarker::of(&self.makes)))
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
        let (plan, queues) = (&shared.plan, Queues::default());
        let locations = plan.topology.processes.get(me.process as usize).into_iter().flat_map(|it| &it.locations);
        // A fused location may have fewer members than its process.
        let here = locations.filter(|at| me.member < plan.topology.members(**at));
        let instances: Vec<Instance> = here.map(|at| Builder::new(&shared, *at, me, &queues).build()).collect();
        let entry = |id: &OperatorId| {
            let mut entries = instances.iter().flat_map(|instance| &instance.entries);
            entries.find(|(other, _)| other == id).map(|(_, entry)| entry.clone())
        };
        let channels =
            plan.topology.channels.iter().map(|it| Some((entry(&it.id)?, plan.is_external(it.from)))).collect();
        let timers = plan.topology.timers.iter().map(|timer| entry(&timer.id)).collect();
        Process { channels, timers, instances, me, random, shared }
    }

    fn entries(&self) -> impl Iterator<Item = &(OperatorId, Rc<dyn Entry>)> {
        self.instances.iter().flat_map(|instance| &instance.entries)
    }

    /// Everything that is there between two turns: states, and elements from this process or from its disk.
    fn kept(&self) -> Vec<(OperatorId, &'static Stream, &dyn Kept)> {
        let Shared { plan, makes, .. } = &*self.shared;
        let states = self.instances.iter().flat_map(|instance| &instance.kept);
        let states = states.filter(|(id, ..)| !plan.is_parser(*id)).map(|(id, part, kept)| (*id, *part, &**kept));
        let queues = self
            .entries()
            .filter_map(|(id, entry)| Some((*id, WAITING, entry.kept().filter(|_| plan.has_queue(*id))?)));
        let described = states.chain(queues).map(|(id, part, kept)| {
            (id, self.shared.descriptors().stream(plan, makes[id.index()].as_ref(), (id, part), kept.entry()), kept)
        });
        described.collect()
    }

    /// Returns the selected operators to their initial state.
    fn reset(&self, is_selected: impl Fn(OperatorId) -> bool) {
        let initial = Process::new(self.shared.clone(), self.me, self.random);
        let [own, initial] = [self, &initial].map(|process| process.instances.iter().flat_map(|it| &it.kept));
        for ((id, _, own), (_, _, initial)) in own.zip(initial) {
            if is_selected(*id) {
                own.reset(&**initial);
            }
        }
    }
}

impl Operators for Process {
    fn perform(&mut self, action: Action, net: &mut Net) -> usize {
        data::enter(self.me.member);
        let plan = &self.shared.plan;
        if let Action::Clear { scope } = action {
            self.reset(|id| plan.scope(id) == Some(TickId(scope)) && plan.is_dropped_with_scope(id));
            return 0;
        }
        self.instances.iter().map(|instance| instance.perform(plan, action, net)).sum()
    }

    fn visit(&mut self, operator: u32, visit: &mut dyn FnMut(Handle<'_>)) {
        self.instances.iter().for_each(|instance| instance.visit(operator, visit));
    }
}

impl Node for Process {
    #[inline]
    fn receive(&mut self, channel: u16, from: Sender, payload: &[u8]) -> Result<(), WireError> {
        self.receive_run(from, &mut Run::single(channel, payload))
    }

    fn receive_run(&mut self, from: Sender, run: &mut Run<'_>) -> Result<(), WireError> {
        let channel = run.channel();
        match self.channels.get(channel as usize) {
            Some(Some((entry, from_clients))) if *from_clients == matches!(from, Sender::Client(_)) => {
                entry.receive(from, run)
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
        let Shared { plan, makes, .. } = &*self.shared;
        let keys = self.entries().filter_map(|(id, _)| {
            let Op::RecoverPart { key, at, .. } = plan.op(*id) else { return None };
            let make = makes[id.index()].as_ref()?;
            let (picks, ty, parts) = (make.key.clone()?, make.element, plan.topology.partitions(*at));
            let text = parts.log_key(key) + RoutingMarker::of(makes).0;
            Some(LogKey::new(plan.topology.log(*id)?, &text, move |element| ty.part(element, &picks, parts)))
        });
        keys.collect()
    }

    fn turn(&mut self, net: &mut Net) {
        data::enter(self.me.member);
        self.shared.enter_services(Phase::Turn);
        self.instances.iter().for_each(|instance| instance.step(net));
        self.entries().for_each(|(_, entry)| entry.settle());
    }

    fn persisted(&mut self) {
        self.entries().for_each(|(_, entry)| entry.persisted());
    }

    fn layout(&self) -> Layout {
        self.shared.layout
    }

    fn observe(&mut self, cluster: u16, change: &Change<()>) {
        let observers = self.entries().filter(|(id, _)| self.shared.plan.observed(*id).map(role) == Some(cluster));
        observers.for_each(|(_, entry)| entry.observe(change));
    }

    fn renew(&mut self) {
        *self = Process::new(self.shared.clone(), self.me, self.random);
    }

    fn reset_volatile(&mut self) {
        self.reset(|id| self.shared.plan.is_transient(id));
    }

    fn is_opaque(&self) -> bool {
        self.shared.services.is_some()
    }

    fn is_declared_durable(&self) -> bool {
        let plan = &self.shared.plan;
        plan.topology
            .processes
            .get(usize::from(self.me.process))
            .is_some_and(|it| it.is_declared_durable(&plan.program))
    }

    fn part(&self, channel: u16, from: Sender, payload: &[u8]) -> Result<u32, WireError> {
        let Shared { plan, makes, .. } = &*self.shared;
        let channel = plan.topology.channels.get(usize::from(channel)).ok_or(WireError::Channel(channel))?;
        let Some(carried) = makes[channel.id.index()].as_ref().and_then(|make| make.carried) else { return Ok(0) };
        let sender = match from {
            Sender::Peer(peer) => pick::Sender::Member(peer.member),
            Sender::Client(client) => pick::Sender::OtherClient(client.number()),
        };
        match hop::key(makes, channel, sender) {
            Some(key) => carried.part(payload, &key, plan.topology.partitions(channel.to)),
            // The payload is still checked.
            None => carried.part(payload, &Picks::Tuple(Vec::new()), Partitions::ONE),
        }
    }

    fn interface(&self) -> &'static str {
        let plan = &self.shared.plan;
        let payload = |id| match &plan.streams[plan.input(id, 0).index()].element {
            suki_ir::Ty::Tuple(pair) if pair.len() == 2 => pair[1].to_string(),
            other => other.to_string(),
        };
        self.shared.interface.get_or_init(|| &*plan.interface(payload).leak())
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        // Initializers may read `self_id()`.
        data::enter(self.me.member);
        self.shared.enter_services(Phase::Snapshot);
        if let Some((services, dropped)) = self.shared.services.zip(parts.dropped()) {
            services.begin_migration(dropped);
        }
        let (Shared { plan, annex, .. }, kept) = (&*self.shared, self.kept());
        let fingerprints = self.shared.descriptors().fingerprints;
        parts.clients(fingerprint::clients(plan, &fingerprints.channels))?;
        parts.states(self.shared.descriptors().state_list(plan, self.me.process))?;
        parts.form(fingerprints.state(kept.iter().map(|(_, it, _)| [it.name, it.part, it.op, it.key])))?;
        kept.into_iter().try_for_each(|(id, stream, kept)| {
            let (partitioning, partitions) =
                (plan.partitioning(id, stream.part), plan.topology.partitions(plan.at(id)));
            let route = annex.as_ref().and_then(|annex| annex.routes.get(&id.0));
            if !matches!(plan.op(id), Op::Barrier(_)) {
                parts.of(stream);
            }
            if plan.is_transient(id) {
                parts.skip();
                return Ok(());
            }
            parts.omits(|| crate::transparency::omission(kept.entry()));
            if plan.is_per_epoch(id) && !parts.per_epoch() {
                return Ok(());
            }
            let mut partitioner = Partitioner::new(partitioning, partitions, route);
            partitioner.has_copies = annex.as_ref().is_some_and(|annex| annex.shared.contains(&id.0));
            partitioner.is_split_window = plan.is_split_window(id);
            kept.keep(parts, &partitioner)
        })?;
        let locations = &plan.topology.processes[usize::from(self.me.process)].locations;
        for id in locations.iter().flat_map(|at| plan.split_windows_of(*at)) {
            parts.of(self.shared.descriptors().stream(
                plan,
                self.shared.makes[id.index()].as_ref(),
                (id, ""),
                "Watermark",
            ));
            parts.split_window(id.0);
        }
        if let Some(services) = self.shared.services.filter(|_| parts.dropped().is_some()) {
            services.report_migration(parts);
        }
        Ok(())
    }
}
