//! The part of a plan that the runtime needs. Generated code has one [`Plan`] as a constant, the same in every process.

use crate::Instance;

/// A plan as seen by the network. References are indices.
#[derive(Debug)]
pub struct Plan {
    /// The name of the program.
    pub program: &'static str,
    /// Processes with another hash are refused.
    pub hash: u64,
    /// The kinds of processes: a location, or several that are fused.
    pub processes: &'static [Process],
    /// The locations, externals included.
    pub roles: &'static [Role],
    /// The streams between locations; the index is the channel's number on the wire.
    pub channels: &'static [Channel],
    /// The timers; the index is what `Node::fire` gets.
    pub timers: &'static [Timer],
    /// The logs on disk; the index is what `Net::persist` takes.
    pub logs: &'static [Log],
}

/// One kind of process; it runs `members * parts` times.
#[derive(Debug)]
pub struct Process {
    /// Its name, as in the membership.
    pub name: &'static str,
    /// Number of members; for fused locations that of the largest.
    pub members: u32,
    /// Processes for each member.
    pub parts: u32,
}

/// One location.
#[derive(Debug)]
pub struct Role {
    /// Its name in the program.
    pub name: &'static str,
    /// Index of its process in [`Plan::processes`]; none for clients outside.
    pub process: Option<u16>,
    /// Members of the source program.
    pub members: u32,
    /// Parts of each member.
    pub parts: u32,
    /// The location whose member this role helps, which forms a fault domain with all of its helpers; its own index if it is
    /// no helper.
    pub domain: u16,
    /// Whether it may restart after a crash, since it recovers its state from disk.
    pub restartable: bool,
}

/// One stream between two roles.
#[derive(Debug)]
pub struct Channel {
    /// The stream's name.
    pub name: &'static str,
    /// Index of the sending role.
    pub from: u16,
    /// Index of the receiving role.
    pub to: u16,
    /// Which members it connects.
    pub reach: Reach,
    /// Whether elements may be dropped if a queue is full. Otherwise the receiver is declared failed.
    pub lossy: bool,
    /// Whether elements need no write of their own: they are written with the next message to the same process, at the
    /// latest at the end of the turn.
    pub piggyback: bool,
    /// The hash of all that its two ends must have alike, whatever else differs in their programs. Without one, they must run the same plan.
    pub form: Option<u64>,
    /// Its identity in other plans of the program. Without one, the process works with none of them.
    pub hop: Option<Hop>,
}

impl Channel {
    /// Returns a reliable channel between all members of two roles, which only processes of the same plan can use.
    pub const fn new(name: &'static str, from: u16, to: u16) -> Channel {
        Channel { name, from, to, reach: Reach::Everyone, lossy: false, piggyback: false, form: None, hop: None }
    }
}

/// A channel as other plans of the program know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Hop {
    signature: u64,
    is_ordered: bool,
}

impl Hop {
    /// `signature` is the hash of the locations at its ends and of what it carries; 0 for a channel that no other plan can use.
    pub const fn new(signature: u64) -> Hop {
        Hop { signature, is_ordered: false }
    }

    /// The same for an output whose order clients may rely on.
    pub const fn ordered(signature: u64) -> Hop {
        Hop { signature, is_ordered: true }
    }

    /// Returns this hop with another signature.
    pub fn with_signature(self, signature: u64) -> Hop {
        Hop { signature, ..self }
    }

    /// Returns the signature that identifies the channel across plans, if it has one.
    pub fn signature(self) -> Option<u64> {
        Some(self.signature).filter(|signature| *signature != 0)
    }

    /// Returns whether the channel must keep the order of its elements.
    pub fn is_ordered(self) -> bool {
        self.is_ordered
    }
}

/// Which members of two roles a channel connects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reach {
    /// Every member of one with every member of the other.
    Everyone,
    /// A member and its helpers.
    Domain,
}

/// A timer.
#[derive(Debug)]
pub struct Timer {
    /// The stream's name.
    pub name: &'static str,
    /// Index of its role.
    pub role: u16,
    /// Its period.
    pub period_ms: u64,
}

/// A log on disk. Its elements are handled after they have been stored.
#[derive(Debug)]
pub struct Log {
    /// Its name, and that of its file.
    pub name: &'static str,
    /// Index of its role.
    pub role: u16,
    /// The type of its elements as text, with the types that this names. If it is empty, any type reads what it can decode.
    pub element_type: &'static str,
    /// A description of the partitions that issue `UniqueIds` when the log is replayed. It is empty if none do.
    pub issuers: &'static str,
}

impl Log {
    /// Returns a log that is never recovered.
    pub const fn new(name: &'static str, role: u16) -> Log {
        Log { name, role, element_type: "", issuers: "" }
    }
}

/// One running process: a [`Process`] with its member and part.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Place {
    /// Index in [`Plan::processes`].
    pub process: u16,
    /// Its member.
    pub member: u32,
    /// Its part.
    pub part: u32,
}

impl Plan {
    /// Returns the [forms](Channel::form) of the channels that have one.
    pub fn forms(&self) -> Vec<u64> {
        self.channels.iter().filter_map(|channel| channel.form).collect()
    }

    /// Whether this process is one of the plan's.
    pub fn has(&self, place: Place) -> bool {
        self.processes
            .get(place.process as usize)
            .is_some_and(|process| place.member < process.members && place.part < process.parts)
    }

    /// All processes. The position in this order is the number of a peer in the runtime.
    pub fn places(&self) -> impl Iterator<Item = Place> + '_ {
        self.processes.iter().enumerate().flat_map(|(index, process)| {
            (0..process.members).flat_map(move |member| {
                (0..process.parts).map(move |part| Place { process: index as u16, member, part })
            })
        })
    }

    /// The process in which an instance runs; none for clients and unknown members.
    #[inline]
    pub fn place(&self, instance: Instance) -> Option<Place> {
        let role = self.roles.get(instance.role as usize)?;
        let process = role.process?;
        (instance.member < role.members && instance.part < role.parts).then_some(Place {
            process,
            member: instance.member,
            part: instance.part,
        })
    }

    /// The roles that run in `place`.
    pub fn roles_at(&self, place: Place) -> impl Iterator<Item = (u16, &'static Role)> + '_ {
        self.roles.iter().enumerate().map(|(index, role)| (index as u16, role)).filter(move |(_, role)| {
            role.process == Some(place.process) && place.member < role.members && place.part < role.parts
        })
    }

    /// The process that has the location which `place` runs, or helps.
    pub fn root_of(&self, place: Place) -> Place {
        let root = self.roles_at(place).find_map(|(_, role)| self.place(Instance::new(role.domain, place.member, 0)));
        root.unwrap_or(place)
    }

    /// The role that clients connect as.
    pub fn clients(&self) -> Option<u16> {
        (0..).zip(self.roles).find(|(_, role)| role.process.is_none()).map(|(index, _)| index)
    }

    /// Whether everything that runs in `place` may restart.
    pub fn is_restartable(&self, place: Place) -> bool {
        self.roles_at(place).all(|(_, role)| role.restartable)
    }

    /// The name of a process in the membership, in files and in logs: `name/member/part`.
    pub fn name(&self, place: Place) -> String {
        let name = self.processes.get(place.process as usize).map_or("?", |process| process.name);
        format!("{name}/{}/{}", place.member, place.part)
    }
}
