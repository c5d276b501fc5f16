//! The manifest of a plan (`manifest.json`), for tools that start, monitor and upgrade its processes.

mod compatibility;

use serde::{Deserialize, Serialize};

/// The name of the load driver that calls HTTP gateways. No location can have this name.
pub const HTTP_LOAD: &str = "http-load";

/// The processes, channels and ports of a plan.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Manifest {
    /// The version of this format: [`Manifest::FORMAT`]. A manifest of another version cannot be deserialized.
    #[serde(deserialize_with = "known_format")]
    pub format: u32,
    /// The name of the program.
    pub program: String,
    /// The hash of the plan, 16 hexadecimal digits. Processes with different hashes refuse to connect.
    pub hash: String,
    /// The fingerprint of all message schemas, 16 hexadecimal digits; empty if unknown.
    #[serde(default)]
    pub forms: String,
    /// The kinds of processes, in the runtime's order.
    pub processes: Vec<ProcessEntry>,
    /// Locations, externals included, in the runtime's order.
    pub roles: Vec<RoleEntry>,
    /// Streams between locations; the index is the number on the wire.
    pub channels: Vec<ChannelEntry>,
    /// The plan-independent identity of each channel; empty if unknown.
    #[serde(default)]
    pub hops: Vec<HopEntry>,
    /// Timers in the runtime's order.
    pub timers: Vec<TimerEntry>,
    /// Logs in the runtime's order.
    pub logs: Vec<LogEntry>,
    /// The ports of clients.
    pub ports: Vec<PortEntry>,
}

/// One kind of process; it runs `members * parts` times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProcessEntry {
    /// Its name: that of its crate and binary.
    pub name: String,
    /// Members, including vacant slots.
    pub members: u32,
    /// Processes for each member.
    pub parts: u32,
    /// The names of the roles in it.
    pub roles: Vec<String>,
    /// Whether it persists its whole state when it has a data directory.
    #[serde(default = "yes")]
    pub durable: bool,
    /// The resources that it requests.
    #[serde(default, skip_serializing_if = "ResourceRequest::is_empty")]
    pub wishes: ResourceRequest,
    /// The attributes of its `#[rejoin]` cluster, if it runs or helps one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rejoin: Option<Rejoin>,
}

/// The attributes of a cluster whose members come and go.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Rejoin {
    /// The number of slots that are occupied when the service is created. They are the first ones.
    pub founders: u32,
    /// Whether the members sync their logs in the background.
    pub lazy: bool,
    /// Whether the process has a `ready` sink, so that a change of its members depends on the program.
    #[serde(default)]
    pub reports_ready: bool,
}

/// The resources and the placement that a program requests for a process.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ResourceRequest {
    /// Thousandths of a core.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cpu_milli: Option<u32>,
    /// Memory in MiB.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub memory_mib: Option<u64>,
    /// Additional thousandths of a core for the external programs that it starts.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub programs_cpu_milli: u32,
    /// Additional memory in MiB for the external programs that it starts.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub programs_memory_mib: u32,
    /// The type of machine.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub machine: Option<String>,
    /// The region or zone, or a [list for the members](suki_ir::member_region).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// Whether the program explicitly requests a disk for the whole state.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub durable: bool,
    /// Whether partition 0 of each member shares its core with the member's root process.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub with_root: bool,
}

fn yes() -> bool {
    true
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde calls it")]
fn is_zero(number: &u32) -> bool {
    *number == 0
}

/// One process of one member.
#[derive(Clone, Copy, Debug)]
pub struct Instance<'a> {
    /// The kind of process.
    pub kind: &'a ProcessEntry,
    /// Its member.
    pub member: u32,
    /// Its partition within the member.
    pub part: u32,
}

impl Instance<'_> {
    /// Returns `KIND/MEMBER/PART`, the name of the process in the membership.
    pub fn name(&self) -> String {
        format!("{}/{}/{}", self.kind.name, self.member, self.part)
    }
}

/// One location.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RoleEntry {
    /// Its name in the program.
    pub name: String,
    /// The crate of its transducer; none for clients outside.
    pub crate_name: Option<String>,
    /// The source location that it helps; its own name if it is no helper.
    #[serde(rename = "family")]
    pub domain: String,
    /// Whether its source location is a cluster: elements then arrive with the id of the sending member.
    pub is_cluster: bool,
    /// Members of the source program, including vacant slots; 0 for clients.
    pub members: u32,
    /// Parts of each member.
    pub parts: u32,
    /// Whether it may restart after a crash with the contents of its disk.
    pub restartable: bool,
    /// Whether it writes log lines: field `log` of its `Outputs`.
    pub inspects: bool,
}

/// How a channel chooses its receivers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ChannelKind {
    /// To a process, or to the part selected by the key.
    Send,
    /// To all members; for helpers to one part of each.
    Broadcast,
    /// To the member in the element; for helpers to one part.
    Demux,
    /// Within a member: to the part selected by the key.
    Exchange,
    /// Within a member: to its only receiver.
    Gather,
    /// Within a member: to all parts.
    Replicate,
    /// To a client.
    Reply,
}

/// One stream between two roles.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChannelEntry {
    /// Its name: that of the field in the receiver's `Inputs`, or in the sender's `Outputs`.
    pub name: String,
    /// The sending role.
    pub from: String,
    /// The receiving role.
    pub to: String,
    /// How receivers are chosen.
    pub kind: ChannelKind,
    /// Whether the part of the receiver is chosen by a key.
    pub keyed: bool,
    /// Whether elements arrive in the order in which they were sent.
    pub ordered: bool,
    /// Whether elements may be lost.
    pub lossy: bool,
    /// The Rust type of an element on the wire.
    pub element: String,
    /// Its position in the program.
    pub place: String,
}

/// The identity of a channel across the plans of a program.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HopEntry {
    /// The hash of the locations at its ends and of what it carries, 16 hexadecimal digits; empty if no other plan can use it.
    pub signature: String,
    /// Whether it is an output whose order clients may rely on.
    pub is_ordered: bool,
    /// The signatures that it has in plans which send its elements before some stateless operators. The receiver takes these, too.
    pub variants: Vec<String>,
}

/// One timer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimerEntry {
    /// The field of `Inputs` that counts how often it has fired.
    pub name: String,
    /// Its role.
    pub role: String,
    /// Its period.
    pub period_ms: u64,
    /// Whether the field gets random numbers instead of a count.
    pub is_random: bool,
}

/// One log on disk.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEntry {
    /// Its name in the program.
    pub name: String,
    /// The field of `Outputs` with new records, and of `Inputs` with stored ones.
    pub field: String,
    /// Its role.
    pub role: String,
}

/// One port of clients.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortEntry {
    /// Its name.
    pub name: String,
    /// The external role.
    pub role: String,
    /// Whether it is an input; else an output.
    pub is_input: bool,
    /// The Rust type of its elements, as clients see them.
    pub element: String,
    /// The channels of an input, or the channel of an output.
    pub channels: Vec<u16>,
}

/// The subject of a TLS certificate: one process, or all clients. `suki-runtime` checks the URI.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// `LOCATION/MEMBER/PART` for a process, and `client` for clients.
    pub name: String,
    /// `suki://PROGRAM/NAME`, which the certificate must contain.
    pub uri: String,
}

impl Identity {
    /// Returns the subdirectory in which `suki-opt certificates` stores the files of the identity with this `name`.
    pub fn directory(name: &str) -> String {
        name.replace('/', "-")
    }

    /// Returns the identities of the named `processes` of a program, followed by that of its clients.
    pub fn all(program: &str, processes: impl Iterator<Item = String>) -> Vec<Identity> {
        let program = suki_calls::encoded(program);
        let identity = |name: String| Identity { uri: format!("suki://{program}/{name}"), name };
        processes.chain(["client".into()]).map(identity).collect()
    }
}

impl Manifest {
    /// The version of the format that this crate writes.
    pub const FORMAT: u32 = 1;

    /// Returns all processes in start order.
    pub fn instances(&self) -> impl Iterator<Item = Instance<'_>> {
        self.processes.iter().flat_map(|kind| {
            (0..kind.members).flat_map(move |member| (0..kind.parts).map(move |part| Instance { kind, member, part }))
        })
    }

    /// Returns the partition with which the plan has a root process share its machine.
    pub fn host_of(&self, root: &Instance<'_>) -> Option<Instance<'_>> {
        let mut helpers = self.processes.iter().filter(|kind| kind.wishes.with_root && root.member < kind.members);
        let kind = helpers.find(|kind| self.root(kind).name == root.kind.name)?;
        Some(Instance { kind, member: root.member, part: 0 })
    }

    /// Returns the processes that run when the service is created, in start order.
    pub fn founders(&self) -> impl Iterator<Item = Instance<'_>> {
        self.instances().filter(|instance| instance.member < instance.kind.founders())
    }

    /// Returns whether a cluster is `#[rejoin]`.
    pub fn has_rejoin(&self) -> bool {
        self.processes.iter().any(|kind| kind.rejoin.is_some())
    }

    /// Returns the names of all processes in start order.
    pub fn names(&self) -> Vec<String> {
        self.instances().map(|instance| instance.name()).collect()
    }

    /// Returns the identities of all processes, followed by that of the clients.
    pub fn identities(&self) -> Vec<Identity> {
        Identity::all(&self.program, self.names().into_iter())
    }

    /// Returns the contents of `manifest.json`.
    pub fn json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a manifest has only string keys") + "\n"
    }
}

impl ProcessEntry {
    /// Returns the number of members that run when the service is created.
    pub fn founders(&self) -> u32 {
        self.rejoin.map_or(self.members, |rejoin| rejoin.founders)
    }

    /// Returns whether it writes `persist_to` logs.
    pub fn has_logs(&self, manifest: &Manifest) -> bool {
        manifest.logs.iter().any(|log| self.roles.contains(&log.role))
    }

    /// Returns whether it can recover from a crash with its logs alone.
    pub fn is_restartable(&self, manifest: &Manifest) -> bool {
        manifest.roles.iter().filter(|role| self.roles.contains(&role.name)).all(|role| role.restartable)
    }
}

impl ResourceRequest {
    fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Adds the CPU of external programs to the process's `own`, in thousandths of a core.
    pub fn cpu_with_programs(&self, own: u32) -> u32 {
        own.saturating_add(self.programs_cpu_milli)
    }

    /// Adds the memory of external programs to the process's `own`, in MiB.
    pub fn memory_with_programs(&self, own: u64) -> u64 {
        own.saturating_add(self.programs_memory_mib.into())
    }
}

impl RoleEntry {
    /// Returns whether it is an external location.
    pub fn is_external(&self) -> bool {
        self.crate_name.is_none()
    }
}

fn known_format<'de, D: serde::Deserializer<'de>>(from: D) -> Result<u32, D::Error> {
    match u32::deserialize(from)? {
        Manifest::FORMAT => Ok(Manifest::FORMAT),
        other => Err(serde::de::Error::custom(format!(
            "the manifest has format {other}, and this suki-opt reads format {}: use the version that wrote it",
            Manifest::FORMAT
        ))),
    }
}
