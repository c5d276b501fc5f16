//! Processes, roles, channels, timers and logs. The position of each is its number in the runtime and on the wire.

use crate::manifest::Rejoin;
use crate::{Channel, PhysicalPlan};
use suki_ir::check::transparency::declared_channels;
use suki_ir::{Closure, Kind, LocationId, Op, OperatorId, dataflow};

/// The processes of a plan and their connections.
///
/// Names come from the program. A back end may replace them by its own identifiers before it computes fingerprints.
#[derive(Clone, Debug, Default)]
pub struct Topology {
    /// The kinds of processes.
    pub processes: Vec<Process>,
    /// The locations, including external ones.
    pub roles: Vec<Role>,
    /// Network operators, exchanges and outputs, in textual order.
    pub channels: Vec<Channel>,
    /// Intervals and random sources, in textual order.
    pub timers: Vec<Timer>,
    /// Logs on disk, in textual order.
    pub logs: Vec<Log>,
}

/// A kind of process: one location, or several that are fused. It runs `members * parts` times.
#[derive(Clone, Debug)]
pub struct Process {
    /// The names of its locations, joined by `_`.
    pub name: String,
    /// Its locations.
    pub locations: Vec<LocationId>,
    /// The number of members of its largest location, including vacant slots.
    pub members: u32,
    /// The number of partitions of each member.
    pub parts: u32,
    /// Whether it persists its state when it has a data directory, which is the case if one of its locations does.
    pub is_durable: bool,
    /// The attributes of its `#[rejoin]` cluster, if it runs or helps one.
    pub rejoin: Option<Rejoin>,
}

/// A location as the runtime sees it.
#[derive(Clone, Debug)]
pub struct Role {
    /// The number of its process; none for an external location.
    pub process: Option<u16>,
    /// The role of the root of its fault domain.
    pub domain: u16,
    /// Whether it can restart after a crash, because it recovers its state from logs.
    pub is_restartable: bool,
    members: u32,
    partitions: Partitions,
}

/// The partitions of each member of a location, and the assignment of keys to them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Partitions {
    /// The number of partitions.
    pub count: u32,
    /// Whether keys are striped over them instead of hashed.
    pub is_striped: bool,
}

impl Partitions {
    /// One partition, which has all keys.
    pub const ONE: Self = Self { count: 1, is_striped: false };

    /// Returns the text that identifies how `key` splits a log. Files that were split in another way are redistributed.
    pub fn log_key(self, key: &Closure) -> String {
        format!("{}{}", key.text(), self.marker())
    }

    /// Returns the text that fingerprints include. It is empty for hashed keys, whose fingerprints are already stored.
    pub(crate) fn marker(self) -> &'static str {
        if self.is_striped { " striped" } else { "" }
    }
}

/// An interval or a random source.
#[derive(Clone, Debug)]
pub struct Timer {
    /// The operator.
    pub id: OperatorId,
    /// The name of its stream.
    pub name: String,
    /// The time between two events.
    pub period_ms: u64,
}

/// A log on disk.
#[derive(Clone, Debug)]
pub struct Log {
    /// The `persist_to` that writes it.
    pub id: OperatorId,
    /// Its name, which is also that of its file.
    pub name: String,
    /// The operators that recover it.
    pub readers: Vec<OperatorId>,
}

/// Returns the number of a location's role.
pub fn role(at: LocationId) -> u16 {
    number(at.index())
}

impl Process {
    /// Returns whether the `#[durable]` attributes of `program` make this process durable by default.
    ///
    /// That includes a `#[rejoin]` member without a disk, which learns from the default that others have one.
    pub fn is_declared_durable(&self, program: &suki_ir::Program) -> bool {
        program.names_durable() && (self.is_durable || self.rejoin.is_some())
    }
}

pub(crate) fn number(index: usize) -> u16 {
    u16::try_from(index).unwrap_or(u16::MAX)
}

impl Topology {
    pub(crate) fn of(plan: &PhysicalPlan) -> Self {
        let program = &plan.program;
        let all = dataflow::processes(program);
        // A fault domain is durable as a whole, even if its root process is so only because of another location.
        let is_durable = |at: &LocationId| {
            all.iter().filter(|root| root.contains(&program.root_of(*at))).flatten().any(|it| program.is_durable(*it))
        };
        let process = |locations: Vec<LocationId>| Process {
            name: locations.iter().map(|at| plan.location_name(*at)).collect::<Vec<_>>().join("_"),
            members: locations.iter().map(|at| program.slots(*at)).max().unwrap_or(1),
            parts: program.parts(locations[0]),
            is_durable: locations.iter().any(is_durable),
            rejoin: locations.iter().find(|at| program.rejoins(**at)).map(|at| Rejoin {
                founders: program.members(*at),
                lazy: program.is_lazy(*at),
                reports_ready: plan.order().any(|id| *plan.op(id) == Op::Ready && locations.contains(&plan.at(id))),
            }),
            locations,
        };
        let processes: Vec<Process> = all.iter().cloned().map(process).collect();
        let roles = program.location_ids().map(|at| Role {
            process: processes.iter().position(|process| process.locations.contains(&at)).map(number),
            domain: role(program.root_of(at)),
            is_restartable: dataflow::is_restartable(program, plan.order(), at),
            members: program.slots(at),
            partitions: Partitions { count: program.parts(at), is_striped: program.location(at).wishes.striped },
        });
        let roles: Vec<Role> = roles.collect();
        let declared = declared_channels(program, &plan.streams);
        let channels = dataflow::channels(program, plan.order()).into_iter().enumerate();
        let channels = channels.map(|(index, id)| Channel::of(plan, &roles, number(index), id, declared.get(&id)));
        let timers = dataflow::timers(program, plan.order()).into_iter().filter_map(|id| {
            let (Op::Interval { period_ms, .. } | Op::Random { period_ms, .. }) = plan.op(id) else { return None };
            Some(Timer { id, name: plan.label(id), period_ms: *period_ms })
        });
        let logs = dataflow::logs(program, plan.order()).into_iter().filter_map(|id| {
            let Op::PersistTo { log } = plan.op(id) else { return None };
            let readers = plan.order().filter(|reader| dataflow::writer(program, &plan.streams, *reader) == Some(id));
            Some(Log { id, name: log.clone(), readers: readers.collect() })
        });
        Self { channels: channels.collect(), timers: timers.collect(), logs: logs.collect(), processes, roles }
    }

    /// Returns the number of members of a location, including vacant slots: 1 for a process, 0 for clients.
    pub fn members(&self, at: LocationId) -> u32 {
        self.roles[at.index()].members
    }

    /// Returns the number of partitions of each member of a location.
    pub fn parts(&self, at: LocationId) -> u32 {
        self.partitions(at).count
    }

    /// Returns the partitions of a location, with the way in which keys are assigned to them.
    pub fn partitions(&self, at: LocationId) -> Partitions {
        self.roles[at.index()].partitions
    }

    /// Returns the channel of a network operator, an exchange or an output.
    ///
    /// # Panics
    /// Panics for other operators, and for those whose results are unused.
    pub fn channel(&self, id: OperatorId) -> &Channel {
        self.channels.iter().find(|channel| channel.id == id).expect("the operator has a channel")
    }

    /// Returns the number of the log that an operator writes or recovers.
    pub fn log(&self, id: OperatorId) -> Option<u16> {
        self.logs.iter().position(|log| log.id == id || log.readers.contains(&id)).map(number)
    }
}

impl PhysicalPlan {
    /// Returns the external location in whose role clients connect: the first one.
    ///
    /// A client has one connection to each process, whichever external locations its ports belong to.
    pub fn clients(&self) -> Option<LocationId> {
        self.program.location_ids().find(|at| self.is_external(*at))
    }

    /// Returns the operators at a location that get elements from a channel, a timer, a log or a constant, in the order in which
    /// a turn handles them. Those without readers are omitted.
    pub fn entries(&self, at: LocationId) -> Vec<OperatorId> {
        let arrives =
            |op: &Op| matches!(op, Op::PersistTo { .. }) || op.kind() == Kind::Source && !matches!(op, Op::Read { .. });
        let entries = self.order().filter(|id| self.at(*id) == at && !self.edges(*id).is_empty());
        let mut entries: Vec<OperatorId> = entries.filter(|id| self.is_channel(*id) || arrives(self.op(*id))).collect();
        entries.sort_by_key(|id| dataflow::arrival_rank(&self.program, *id));
        entries
    }

    /// Returns the operators that write from a location to a channel or a log, in textual order.
    pub fn exits(&self, at: LocationId) -> Vec<OperatorId> {
        let Topology { channels, logs, .. } = &self.topology;
        let all = channels.iter().map(|channel| channel.id).chain(logs.iter().map(|log| log.id));
        let mut exits: Vec<OperatorId> = all.filter(|id| self.from(*id) == at).collect();
        exits.sort();
        exits
    }

    /// Returns the name of a channel or a timer.
    pub(crate) fn label(&self, id: OperatorId) -> String {
        match (self.op(id), &self.program.operator(id).name) {
            (Op::Output { port: name, .. }, _) | (_, Some(name)) => name.clone(),
            (op, None) => format!("{}_{}", op.name(), id.index()),
        }
    }
}
