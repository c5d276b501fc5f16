//! Runtime costs that depend on how a program is deployed: logs, syncs, snapshots, payloads, wake-ups and the HTTP gateway.
//!
//! `TARGETS.md` gives the measurement behind each default.

use crate::target::not_negative;
use crate::{Flush, Isolation, PriceFactors, Target};
use serde::{Deserialize, Serialize};
use suki_ir::{AffinityKind, LocationId, LocationKind, Op, Program};

/// The `[runtime]` table of a target. All fields are optional, and all times are CPU nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Runtime {
    /// The cost of appending one received message to the log of a durable process.
    #[serde(deserialize_with = "not_negative")]
    pub log_ns: f64,
    /// The cost of each logged byte.
    #[serde(deserialize_with = "not_negative")]
    pub log_ns_per_byte: f64,
    /// The cost of replaying each logged byte into a snapshot.
    #[serde(deserialize_with = "not_negative")]
    pub snapshot_ns_per_byte: f64,
    /// The share of these three prices that a durable process pays unless it is lazy.
    #[serde(deserialize_with = "not_negative")]
    pub(crate) eager_log_share: f64,
    /// The cost of one write and sync of the log, without the wait for the disk.
    #[serde(deserialize_with = "not_negative")]
    pub sync_cpu_ns: f64,
    /// The receiver's additional cost of each byte beyond [`SMALL_MESSAGE_BYTES`](crate::limits::SMALL_MESSAGE_BYTES).
    #[serde(deserialize_with = "not_negative")]
    pub payload_ns_per_byte: f64,
    /// The cost of each further copy of a broadcast, as a share of the codec's cost for the first one.
    #[serde(deserialize_with = "not_negative")]
    pub copy_share: f64,
    /// The cost of waking an idle process for a timer or a ping, with the turn that follows.
    #[serde(deserialize_with = "not_negative")]
    pub wake_ns: f64,
    /// The cost of one request and its response at the HTTP gateway.
    #[serde(deserialize_with = "not_negative")]
    pub gateway_ns: f64,
    /// True if processes are durable. See [`Target::durable`].
    #[serde(skip)]
    pub(crate) is_durable: bool,
    /// True if requests come through the HTTP gateway. See [`Target::with_gateway`].
    #[serde(skip)]
    pub(crate) has_gateway: bool,
    /// See [`Target::with_exact_states`].
    #[serde(skip)]
    pub(crate) has_exact_states: bool,
    /// The fitted factors. See [`Target::with_factors`].
    #[serde(skip)]
    pub(crate) factors: Option<PriceFactors>,
}

impl Default for Runtime {
    fn default() -> Self {
        Self {
            log_ns: 300.0,
            log_ns_per_byte: 4.0,
            snapshot_ns_per_byte: 7.5,
            eager_log_share: 1.0,
            sync_cpu_ns: 132_000.0,
            payload_ns_per_byte: 1.2,
            copy_share: 1.0,
            wake_ns: 0.0,
            gateway_ns: 26_000.0,
            is_durable: false,
            has_gateway: false,
            has_exact_states: false,
            factors: None,
        }
    }
}

impl Runtime {
    pub(crate) fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Target {
    /// Returns a target whose plans store exactly the states of their source, as durable ones do. Its prices are unchanged.
    #[must_use]
    pub fn with_exact_states(mut self) -> Self {
        self.runtime.has_exact_states = true;
        self
    }

    /// Returns whether this target is a result of [`Self::with_exact_states`] or [`Self::durable`].
    pub fn has_exact_states(&self) -> bool {
        self.runtime.has_exact_states || self.runtime.is_durable
    }
}

/// The costs of the write-ahead log of a durable process.
///
/// The process logs every message from another process, or all messages of logged channels if it is lazy, and syncs once per turn.
/// Another thread waits for the disk, so a sync delays messages but takes no capacity beyond its CPU time.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LogCost {
    fixed_ns: f64,
    ns_per_byte: f64,
    /// The CPU time of one sync.
    pub sync_cpu_ns: f64,
    /// The number of syncs per second of a busy process. A process that receives fewer messages syncs once for each.
    pub syncs_per_s: f64,
    /// The time for which a sync delays a message.
    pub delay_ns: f64,
}

impl LogCost {
    /// Returns the costs at location `at`, or `None` if its process keeps no log.
    ///
    /// A process logs the messages of all its locations if any of them is durable.
    pub fn at(program: &Program, target: &Target, at: LocationId) -> Option<Self> {
        let runtime = &target.runtime;
        let is_durable = || {
            let has_log =
                |group: &Vec<LocationId>| group.contains(&at) && group.iter().any(|it| program.is_durable(*it));
            program.is_durable(at) || program.groups(AffinityKind::Fuse).iter().any(has_log)
        };
        if !runtime.is_durable || program.location(at).kind == LocationKind::External || !is_durable() {
            return None;
        }
        // A second process takes the snapshots, on a core of its own if the machine has one to spare.
        let has_spare_core = target.isolation == Isolation::Machine && target.machine.cores >= 2.0;
        let snapshot_ns_per_byte = if has_spare_core { 0.0 } else { runtime.snapshot_ns_per_byte };
        let share = if program.is_lazy(at) { 1.0 } else { runtime.eager_log_share };
        Some(Self {
            fixed_ns: share * runtime.log_ns,
            ns_per_byte: share * (runtime.log_ns_per_byte + snapshot_ns_per_byte),
            sync_cpu_ns: runtime.sync_cpu_ns,
            syncs_per_s: target.link.turn.turns_per_s,
            delay_ns: target.link.sync_ns,
        })
    }

    /// Returns the costs of the syncs of `op` at location `at`, if it is a `persist_to` whose log is synced once in each turn.
    ///
    /// A durable process needs none, because the sync of its own log covers the records. With [`Flush::Each`], the operator's
    /// [price](crate::op_ns) includes its syncs.
    pub fn of_operator(program: &Program, target: &Target, flush: Flush, op: &Op, at: LocationId) -> Option<Self> {
        let has_syncs = matches!(op, Op::PersistTo { .. }) && flush == Flush::Turn;
        (has_syncs && Self::at(program, target, at).is_none()).then_some(Self {
            fixed_ns: 0.0,
            ns_per_byte: 0.0,
            sync_cpu_ns: target.runtime.sync_cpu_ns,
            syncs_per_s: target.link.turn.turns_per_s,
            delay_ns: target.operators.disk_delay_ns_p50,
        })
    }

    /// Returns the time that a message waits for disks.
    ///
    /// A lazy sender, `synced_at`, delays only its synced channels. A receiver in another process, `received_at`, syncs before it
    /// acts on the message, unless it is lazy.
    pub fn wait_ns(
        program: &Program,
        target: &Target,
        synced_at: Option<LocationId>,
        received_at: Option<LocationId>,
    ) -> f64 {
        let waiting = synced_at.into_iter().chain(received_at.filter(|at| !program.is_lazy(*at)));
        waiting.filter_map(|at| Self::at(program, target, at)).fold(0.0, |sum, log| sum + log.delay_ns)
    }

    /// Returns the share of a channel's elements that their receiver logs, if the share `local` stays in the process of `from`.
    ///
    /// Replay recomputes local elements, so only a lazy process logs them.
    pub fn share(program: &Program, from: LocationId, local: f64) -> f64 {
        if program.is_lazy(from) { 1.0 } else { 1.0 - local }
    }

    /// Returns the CPU time for logging one message, and for replaying it into the next snapshot.
    pub fn message_ns(&self, bytes: f64) -> f64 {
        self.fixed_ns + bytes * self.ns_per_byte
    }
}
