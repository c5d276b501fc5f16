//! Targets: the prices of machines, messages and operators. `TARGETS.md` documents the file format.

use crate::limits::GATEWAY_CONNECTIONS_MAX;
use crate::{Cloud, Regions, Runtime};
use serde::{Deserialize, Deserializer, Serialize};

/// Machines and a network, as a TOML file describes them.
///
/// ```
/// let target = suki_cost_model::Target::shipped("emulated-cluster").unwrap();
/// assert_eq!(target.machine.share, 0.05);
/// ```
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Target {
    /// The name of the target.
    pub name: String,
    /// The unit that isolates failures.
    pub isolation: Isolation,
    /// The maximum number of machines that a plan may use, or `None` for no limit.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "one_if_any")]
    pub machines_max: Option<u32>,
    /// The specification of each machine.
    pub machine: Machine,
    /// The cost of messages between two processes.
    pub link: Link,
    /// The cost of operators.
    pub operators: Operators,
    /// The cost of logs, large payloads and the HTTP gateway.
    #[serde(default, skip_serializing_if = "Runtime::is_default")]
    pub runtime: Runtime,
    /// The regions, or `None` if all machines are in one place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub regions: Option<Regions>,
    /// The cloud in which to provision the machines, or `None` if they already exist.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cloud: Option<Cloud>,
    /// The requested load in units of workload per second, at which queues and the price of traffic are evaluated.
    #[serde(skip)]
    pub load_per_s: Option<f64>,
}

/// The unit that isolates failures on a target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Isolation {
    /// Every fault domain has its own machines.
    Machine,
    /// All processes share the cores of one machine, as in development.
    Process,
    /// There is one machine and no isolation, so any two locations may be fused.
    None,
}

/// The specification of one machine.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Machine {
    /// The number of cores. Processes are single-threaded, so each core can run one more of them.
    #[serde(deserialize_with = "positive")]
    pub cores: f64,
    /// The fraction of one core that a process may use, above 0, at most 1.
    #[serde(deserialize_with = "fraction")]
    pub share: f64,
    /// The hourly price in US dollars, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub price_per_hour: Option<f64>,
    /// The network bandwidth in each direction, or `None` if it is never the bottleneck.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "positive_if_any")]
    pub network_bytes_per_s: Option<f64>,
    /// The utilization of the busiest process at which latencies are predicted if no load is requested: at least 0 and below 1. Defaults to 0.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "below_one_if_any")]
    pub utilisation: Option<f64>,
}

/// The cost of messages between two processes.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Link {
    /// The CPU time of one write system call.
    #[serde(deserialize_with = "not_negative")]
    pub write_ns: f64,
    /// The CPU time of one read system call.
    #[serde(deserialize_with = "not_negative")]
    pub read_ns: f64,
    /// The CPU time for encoding or decoding one small message.
    #[serde(deserialize_with = "not_negative")]
    pub codec_ns: f64,
    /// The additional CPU time for each byte of a message, at either end.
    #[serde(deserialize_with = "not_negative")]
    pub codec_ns_per_byte: f64,
    /// The median time from the end of the write to the start of the read.
    #[serde(deserialize_with = "not_negative")]
    pub delay_ns_p50: f64,
    /// The CPU time for passing one element through a queue within a process, for both ends together.
    #[serde(deserialize_with = "not_negative")]
    pub queue_ns: f64,
    /// The CPU time that encryption adds to a system call, at either end, or 0 if unknown. See [`Target::encrypted`].
    #[serde(default, deserialize_with = "not_negative")]
    pub tls_ns_per_call: f64,
    /// The CPU time that encryption adds for each byte, at either end.
    #[serde(default, deserialize_with = "not_negative")]
    pub tls_ns_per_byte: f64,
    /// The prices that apply at saturation when a process flushes once per turn.
    pub turn: Turn,
    /// The cost of system calls at low load, when receivers are asleep. Defaults to the cost at high load.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle: Option<Calls>,
    /// The time until a durable process has a message on disk, or 0 if no process is durable. See [`Target::durable`].
    #[serde(skip)]
    pub sync_ns: f64,
}

/// The CPU time of the system calls for a small message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Calls {
    /// The time of one write.
    #[serde(deserialize_with = "not_negative")]
    pub write_ns: f64,
    /// The time of one read.
    #[serde(deserialize_with = "not_negative")]
    pub read_ns: f64,
}

impl Calls {
    /// Returns both times multiplied by `factor`.
    pub fn times(self, factor: f64) -> Calls {
        Calls { write_ns: self.write_ns * factor, read_ns: self.read_ns * factor }
    }
}

impl Link {
    /// Returns the cost of the system calls for a message that shares them with no other.
    pub fn calls(&self) -> Calls {
        Calls { write_ns: self.write_ns, read_ns: self.read_ns }
    }

    /// Returns this link with the system call prices for low load.
    pub fn at_low_load(mut self) -> Self {
        if let Some(Calls { write_ns, read_ns }) = self.idle {
            (self.write_ns, self.read_ns) = (write_ns, read_ns);
        }
        self
    }
}

/// The cost of messages at saturation when a process flushes once per turn.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Turn {
    /// The number of turns per second of a busy process, if a request takes at most four hops. Each further hop up to ten adds a
    /// quarter. In each turn the process reads and writes each active connection once.
    #[serde(deserialize_with = "not_negative")]
    pub turns_per_s: f64,
    /// The number of clients connected to each process that serves clients.
    #[serde(deserialize_with = "not_negative")]
    pub clients: f64,
    /// The CPU time of one read or write, including polling for the next event and waking the receiver. Defaults to the link's
    /// `write_ns` and `read_ns`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub call_ns: Option<f64>,
    /// The CPU time of one write to a client, which is usually asleep. Defaults to `call_ns`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub client_write_ns: Option<f64>,
    /// The CPU time for encoding or decoding one small message in a batch. Defaults to the link's `codec_ns`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub codec_ns: Option<f64>,
    /// The additional CPU time for each byte, at either end. Defaults to the link's `codec_ns_per_byte`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub codec_ns_per_byte: Option<f64>,
}

/// The CPU time of operators per input element.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Operators {
    /// The cost of `map`, `filter`, `filter_map`, `flat_map`, `union`, `key_by`, `values` and `arrival_order`, and of hashing a key to
    /// a partition.
    #[serde(deserialize_with = "not_negative")]
    pub stateless_ns: f64,
    /// The cost of `join`, `quorum` and `unique`.
    #[serde(deserialize_with = "not_negative")]
    pub hash_ns: f64,
    /// The cost of `scan`.
    #[serde(deserialize_with = "not_negative")]
    pub scan_ns: f64,
    /// The cost of tick boundaries, aggregates and operators that exist only inside ticks.
    #[serde(deserialize_with = "not_negative")]
    pub tick_ns: f64,
    /// The CPU time of `persist_to` for one record.
    #[serde(deserialize_with = "not_negative")]
    pub disk_ns: f64,
    /// The median time until a record of `persist_to` is on disk.
    #[serde(deserialize_with = "not_negative")]
    pub disk_delay_ns_p50: f64,
    /// The CPU time of `persist_to` for one record when the records of a turn share a write, without the write and its sync.
    /// Defaults to 60.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub disk_turn_ns: Option<f64>,
    /// The median time in microseconds until a durable process has the input of a turn on disk. Defaults to `disk_delay_ns_p50`.
    #[serde(default, skip_serializing_if = "Option::is_none", deserialize_with = "not_negative_if_any")]
    pub sync_us: Option<f64>,
}

/// An error in a target file.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {message}")]
pub struct TargetError {
    /// The line number, starting at 1.
    pub line: usize,
    /// The description of the error.
    pub message: String,
}

const SHIPPED: [(&str, &str); 5] = [
    ("aws-five-regions", include_str!("../targets/aws-five-regions.toml")),
    ("aws-three-regions", include_str!("../targets/aws-three-regions.toml")),
    ("emulated-cluster", include_str!("../targets/emulated-cluster.toml")),
    ("gcp-n2-standard-4", include_str!("../targets/gcp-n2-standard-4.toml")),
    ("loopback", include_str!("../targets/loopback.toml")),
];

impl Machine {
    /// Returns the share of a core that one process may use. Processes are single-threaded, so further cores do not raise it.
    pub fn process_share(&self) -> f64 {
        self.share.min(self.cores)
    }
}

impl Target {
    /// Parses a target. Its base, if it has one, must be a built-in target.
    pub fn parse(text: &str) -> Result<Target, TargetError> {
        Target::read("it", text, &mut |_| Err("only a target file can use another file as its base".into()))
    }

    /// Returns the built-in target called `name`, if there is one.
    ///
    /// # Panics
    /// Never: a test reads every shipped file.
    pub fn shipped(name: &str) -> Option<Target> {
        shipped_text(name).map(|text| Target::parse(text).expect("shipped targets are read by a test"))
    }

    /// Returns this target with durable processes, which pay the costs of a [log](crate::LogCost).
    ///
    /// They send the output of a turn only after its sync, so they make fewer and larger turns.
    #[must_use]
    pub fn durable(mut self) -> Target {
        if !std::mem::replace(&mut self.runtime.is_durable, true) {
            let sync_ns = self.operators.sync_us.map_or(self.operators.disk_delay_ns_p50, |sync_us| sync_us * 1e3);
            self.link.sync_ns = sync_ns;
            self.link.turn.turns_per_s /= 1.0 + self.link.turn.turns_per_s * sync_ns / 1e9;
        }
        self
    }

    /// Returns whether this target is the result of [`Self::durable`].
    pub fn is_durable(&self) -> bool {
        self.runtime.is_durable
    }

    /// Returns this target with the HTTP [gateway](crate::Gateway) in front: its instances are the only clients.
    #[must_use]
    pub fn with_gateway(mut self) -> Target {
        self.runtime.has_gateway = true;
        self.link.turn.clients = self.link.turn.clients.min(GATEWAY_CONNECTIONS_MAX);
        self
    }

    /// Returns whether requests come through the HTTP gateway.
    pub fn has_gateway(&self) -> bool {
        self.runtime.has_gateway
    }

    /// Returns this target with encrypted connections, which make system calls and bytes more expensive.
    #[must_use]
    pub fn encrypted(mut self) -> Target {
        let link = &mut self.link;
        let (call_ns, byte_ns) = (std::mem::take(&mut link.tls_ns_per_call), std::mem::take(&mut link.tls_ns_per_byte));
        let idle = link.idle.iter_mut().flat_map(|idle| [&mut idle.write_ns, &mut idle.read_ns]);
        let shared = [&mut link.turn.call_ns, &mut link.turn.client_write_ns].into_iter().flatten();
        let calls = [&mut link.write_ns, &mut link.read_ns].into_iter().chain(idle).chain(shared);
        calls.for_each(|ns| *ns += call_ns);
        let bytes = [&mut link.codec_ns_per_byte].into_iter().chain(&mut link.turn.codec_ns_per_byte);
        bytes.for_each(|ns| *ns += byte_ns);
        self
    }

    /// Returns the time that a machine's network link takes for one byte in either direction.
    ///
    /// Returns `None` if the bandwidth is unlimited, or if all processes share one machine.
    pub fn network_ns_per_byte(&self) -> Option<f64> {
        let apart = self.isolation == Isolation::Machine;
        self.machine.network_bytes_per_s.filter(|_| apart).map(|bytes_per_s| 1e9 / bytes_per_s)
    }

    /// Returns the names of the built-in targets in sorted order.
    pub fn names() -> Vec<&'static str> {
        SHIPPED.iter().map(|(name, _)| *name).collect()
    }
}

/// Returns the TOML text of the built-in target called `name`.
pub(crate) fn shipped_text(name: &str) -> Option<&'static str> {
    SHIPPED.iter().find(|(shipped, _)| *shipped == name).map(|(_, text)| *text)
}

fn number<'de, D: Deserializer<'de>>(from: D, allowed: fn(f64) -> bool, expected: &str) -> Result<f64, D::Error> {
    let value = f64::deserialize(from)?;
    if value.is_finite() && allowed(value) {
        return Ok(value);
    }
    Err(serde::de::Error::custom(format!("{value} is out of range: {expected}")))
}

pub(crate) fn not_negative<'de, D: Deserializer<'de>>(from: D) -> Result<f64, D::Error> {
    number(from, |value| value >= 0.0, "expected 0 or more")
}

fn not_negative_if_any<'de, D: Deserializer<'de>>(from: D) -> Result<Option<f64>, D::Error> {
    not_negative(from).map(Some)
}

pub(crate) fn positive<'de, D: Deserializer<'de>>(from: D) -> Result<f64, D::Error> {
    number(from, |value| value > 0.0, "expected more than 0")
}

fn positive_if_any<'de, D: Deserializer<'de>>(from: D) -> Result<Option<f64>, D::Error> {
    positive(from).map(Some)
}

fn one_if_any<'de, D: Deserializer<'de>>(from: D) -> Result<Option<u32>, D::Error> {
    match u32::deserialize(from)? {
        0 => Err(serde::de::Error::custom("0 is out of range: expected 1 or more")),
        machines => Ok(Some(machines)),
    }
}

fn below_one_if_any<'de, D: Deserializer<'de>>(from: D) -> Result<Option<f64>, D::Error> {
    number(from, |value| (0.0..1.0).contains(&value), "expected 0 or more, below 1").map(Some)
}

fn fraction<'de, D: Deserializer<'de>>(from: D) -> Result<f64, D::Error> {
    number(from, |value| value > 0.0 && value <= 1.0, "expected more than 0, at most 1")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shipped_targets_carry_their_names() {
        for name in Target::names() {
            let target = Target::shipped(name).unwrap();
            assert_eq!(target.name, name);
            assert_eq!(Target::parse(&toml::to_string(&target).unwrap()).unwrap(), target);
        }
        assert_eq!(Target::shipped("nowhere"), None);
        assert!(Target::names().is_sorted());
    }

    #[test]
    fn emulated_cluster_has_the_measured_constants() {
        let target = Target::shipped("emulated-cluster").unwrap();
        assert_eq!(target.isolation, Isolation::Machine);
        let link = target.link;
        assert_eq!((link.write_ns, link.read_ns, link.codec_ns, link.codec_ns_per_byte), (7_000.0, 200.0, 35.0, 0.1));
        assert_eq!((target.operators.disk_ns, target.operators.disk_turn_ns), (5_500.0, Some(60.0)));
    }

    #[test]
    fn durable_processes_make_fewer_turns_and_keep_their_cores() {
        let mut target = Target::shipped("loopback").unwrap();
        (target.operators.sync_us, target.link.turn.turns_per_s) = (Some(1_000.0), 1_000.0);
        let durable = target.clone().durable();
        // A turn takes a millisecond, and so does its sync.
        assert_eq!((durable.link.turn.turns_per_s, durable.machine.share), (500.0, 1.0));
        assert_eq!((durable.link.sync_ns, durable.clone().durable()), (1e6, durable));
        target.operators.sync_us = None;
        assert_eq!(target.durable().link.sync_ns, 180_000.0);
    }

    #[test]
    fn encryption_adds_to_calls_and_bytes() {
        let mut target = Target::shipped("emulated-cluster").unwrap();
        (target.link.tls_ns_per_call, target.link.tls_ns_per_byte) = (500.0, 0.25);
        target.link.turn.codec_ns_per_byte = Some(0.55);
        let link = target.clone().encrypted().link;
        let (idle, turn) = (link.idle.unwrap(), link.turn);
        let calls = [link.write_ns, link.read_ns, idle.write_ns, idle.read_ns, turn.call_ns.unwrap()];
        assert_eq!(calls, [7_500.0, 700.0, 2_400.0, 1_250.0, 3_800.0]);
        assert_eq!((turn.client_write_ns, turn.codec_ns_per_byte), (Some(6_500.0), Some(0.8)));
        assert_eq!(link.codec_ns_per_byte, 0.35);
        let encrypted = target.encrypted();
        assert_eq!(encrypted.clone().encrypted(), encrypted);
        let plain = Target::parse(&include_str!("../targets/loopback.toml").replace("tls_ns", "# tls_ns")).unwrap();
        assert_eq!(plain.clone().encrypted(), plain, "without the figures it costs nothing");
    }

    #[test]
    fn errors_name_the_line() {
        let text = include_str!("../targets/loopback.toml");
        let check = |from: &str, to: &str, expect: &str| {
            let line = 1 + text.lines().position(|line| line.contains(from)).unwrap();
            let error = Target::parse(&text.replacen(from, to, 1)).unwrap_err();
            assert_eq!(error.line, line, "{error}");
            assert!(error.message.contains(expect), "{error}");
        };
        check("write_ns = 10_000", "write_ns = -1", "expected 0 or more");
        check("write_ns = 10_000", "writes_ns = 10_000", "unknown field `writes_ns`");
        check("isolation = \"process\"", "machines_max = 0\nisolation = \"process\"", "1 or more");
        check("share = 1.0", "share = 2", "at most 1");
        check("share = 1.0", "share = nan", "out of range");
        check("cores = 2", "cores = 0", "more than 0");
        check("cores = 2", "utilisation = 1", "below 1");
        check("cores = 2", "network_bytes_per_s = 0", "more than 0");
        check("isolation = \"process\"", "isolation = \"room\"", "unknown variant");
        check("hash_ns = 42", "hash_ns = = 42", "");
    }
}
