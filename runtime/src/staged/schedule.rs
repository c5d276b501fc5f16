//! The stages of a plan, as `suki_physical::Schedule` writes them. Channels, roles and timers are indices into the [`Plan`](crate::Plan).

use serde::Deserialize;
use std::path::PathBuf;

/// The scopes, finite sources and epoch outputs of a plan.
#[derive(Debug, Deserialize)]
pub struct Schedule {
    /// Each loop follows its parent.
    pub scopes: Vec<Scope>,
    pub files: Vec<File>,
    pub sinks: Vec<Sink>,
    /// The timers that give a process a turn while it waits for its disk or a slow peer.
    pub polls: Vec<u16>,
    /// Whether the program ends by itself.
    pub is_finite: bool,
    /// Whether finite sources cause work whose end cannot be detected.
    #[serde(default)]
    pub is_end_blocked: bool,
    #[serde(default)]
    pub outer: Vec<Outer>,
    /// The files of late elements, which each run replaces. Each follows the role that writes it.
    #[serde(default)]
    pub late_files: Vec<(u16, PathBuf)>,
    /// The semantic hashes of the operators behind a `persist`, each with whether it retains its own state.
    #[cfg(feature = "durable")]
    #[serde(default)]
    pub histories: Vec<(u64, bool)>,
    #[serde(default)]
    pub split_inputs: Vec<SplitInput>,
    #[serde(default)]
    pub split_outputs: Vec<SplitOutput>,
    #[serde(default)]
    pub tick_holders: Vec<TickHolder>,
}

/// A file that partitions parse.
#[derive(Clone, Debug, Deserialize)]
pub struct SplitInput {
    /// The sources at the root process and at the partitions, as indices into [`Schedule::files`].
    pub cutter: usize,
    pub parser: usize,
    /// The channels to the partitions and back.
    pub blocks: u16,
    pub reports: u16,
    /// Whether it has an entry of `whole`, which always needs more rows.
    pub feeds_whole: bool,
    pub windows: Vec<SplitWindow>,
}

/// A `window` at the partitions that parse a file. Its [`Entry`] has the role of the clock.
#[derive(Clone, Debug, Deserialize)]
pub struct SplitWindow {
    pub operator: u32,
    /// An index into [`Schedule::scopes`].
    pub scope: usize,
    pub size_ms: u64,
    pub late_after_ms: u64,
    /// The channels that gather its late elements.
    pub late: Vec<u16>,
}

/// A file whose rows partitions format.
#[derive(Debug, Deserialize)]
pub struct SplitOutput {
    /// The `write_to` operators at the root process and at the partitions.
    pub writer: u32,
    pub formatter: u32,
    /// The channel of the formatted rows.
    pub rows: u16,
    /// The channel on which the root process deals the elements, if it does.
    pub dealt: Option<u16>,
}

/// A channel outside scopes that carries the end of its stream.
#[derive(Debug, Deserialize)]
pub struct Outer {
    pub channel: u16,
    /// The origins of its elements at the sender.
    pub upstream: Upstream,
}

/// The origins of the elements of a stream within its process.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Upstream {
    /// Indices into [`Schedule::files`].
    pub files: Vec<usize>,
    /// Indices into [`Schedule::scopes`].
    pub epochs: Vec<usize>,
    pub channels: Vec<u16>,
}

/// The handling of windows without elements.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Gaps {
    pub carriers: Vec<Carrier>,
    /// The channels on which processes report their carriers to the clock.
    pub requests: Vec<u16>,
    /// The number of windows after the end of the input in which carriers may request another one.
    pub requested_max: u64,
    pub queries: Vec<Query>,
}

/// An output of `windows`. See `suki_ir::scope::Query`.
#[derive(Debug, Deserialize)]
pub struct Query {
    pub output: u32,
    pub name: String,
    pub depth: u64,
    /// Indices into [`Gaps::carriers`].
    pub carriers: Vec<usize>,
    /// Indices into [`Gaps::carriers`].
    pub pending: Vec<usize>,
    pub is_dense: bool,
}

/// A `defer_tick` on a cycle.
#[derive(Debug, Deserialize)]
pub struct Carrier {
    pub operator: u32,
    pub role: u16,
    pub name: String,
    /// Whether it may hold elements back for a later window.
    pub is_filtered: bool,
    /// Whether it may release them after any number of windows without a change.
    pub is_timed: bool,
}

/// A `defer_tick` outside `windows` that holds elements back from an output.
#[derive(Debug, Deserialize)]
pub struct Holder {
    pub operator: u32,
    pub role: u16,
    pub name: String,
    /// Whether its last elements are certainly missing from a result. Otherwise they may be state.
    pub is_lost: bool,
}

/// A [`Holder`] in a local tick.
#[derive(Debug, Deserialize)]
pub struct TickHolder {
    pub holder: Holder,
    /// The name of the tick.
    pub tick: String,
    /// The origins of the tick's inputs. It has run for the last time once they have ended.
    pub upstream: Upstream,
}

/// An epoch or a loop.
#[derive(Debug, Deserialize)]
pub struct Scope {
    /// Its number in [`Action`](super::Action)s.
    pub id: u32,
    pub name: String,
    pub kind: Kind,
    /// The roles that take part in it or in one of its loops.
    pub roles: Vec<u16>,
    /// The role that cuts its epochs.
    pub clock: u16,
    pub stages: Vec<Stage>,
    /// The channels for the announcements of the clock, or for the votes of a loop.
    pub control: Vec<u16>,
    /// The timer that ends a batch, or detects idle entries.
    pub timer: Option<u16>,
    /// The `batch` and `window` operators of an epoch.
    pub entries: Vec<Entry>,
    /// The `next_round` operators of a loop, each after its role.
    pub votes: Vec<(u16, u32)>,
    #[serde(default)]
    pub gaps: Gaps,
    #[serde(default)]
    pub holders: Vec<Holder>,
    /// The semantic hashes of the results of a `whole`.
    #[cfg(feature = "durable")]
    #[serde(default)]
    pub results: Vec<u64>,
}

/// The rule that ends an epoch or a loop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    Whole,
    Batches,
    Windows {
        size_ms: u64,
        /// The number of windows that run after one with elements, even if they are empty.
        trailing: u64,
        /// The timer events without elements after which an entry is idle.
        idle_events: Option<u32>,
        /// The time between two timer events.
        #[serde(default)]
        period_ms: u64,
    },
    Rounds {
        at_most: Option<u32>,
    },
}

impl Kind {
    pub fn is_epoch(self) -> bool {
        !matches!(self, Kind::Rounds { .. })
    }
}

/// The operators of a scope that lie behind the same number of channels and inner loops.
#[derive(Debug, Deserialize)]
pub struct Stage {
    /// The channels from the previous stage.
    pub channels: Vec<u16>,
    /// The ticks with the blocking operators, each after its role.
    pub ticks: Vec<(u16, u32)>,
    /// The loops that run after it, as indices into [`Schedule::scopes`].
    pub loops: Vec<usize>,
}

/// An operator that moves elements into an epoch.
#[derive(Debug, Deserialize)]
pub struct Entry {
    pub operator: u32,
    pub name: String,
    pub role: u16,
    pub upstream: Upstream,
    /// Whether it ends with these origins.
    pub is_finite: bool,
    /// Whether its input may pause for any time, which that of files does not.
    #[serde(default)]
    pub is_live: bool,
    /// Whether it ends and has a constant time. It is then never idle, because all of its remaining elements would be late.
    #[serde(default)]
    pub is_table: bool,
}

/// A source that ends: a file or an external program.
#[derive(Debug, Deserialize)]
pub struct File {
    pub operator: u32,
    pub role: u16,
    /// The timer whose events make the operators read it, if they do not perform [`Action::Read`](super::Action::Read) for it.
    pub timer: Option<u16>,
    /// The name of its stream.
    #[cfg(feature = "durable")]
    pub name: Option<String>,
    /// The text of its connector.
    #[cfg(feature = "durable")]
    #[serde(default)]
    pub connector: String,
}

/// A `write_to` in an epoch.
#[derive(Debug, Deserialize)]
pub struct Sink {
    pub operator: u32,
    pub role: u16,
    /// An index into [`Schedule::scopes`].
    pub scope: usize,
    /// The stage that completes its input.
    pub stage: usize,
}

impl Scope {
    /// Returns its data and control channels.
    pub fn channels(&self) -> impl Iterator<Item = u16> + '_ {
        self.stages.iter().flat_map(|stage| &stage.channels).chain(&self.control).copied()
    }
}

impl Schedule {
    /// Returns all channels with markers.
    pub fn channels(&self) -> impl Iterator<Item = u16> + '_ {
        self.scopes
            .iter()
            .flat_map(Scope::channels)
            .chain(self.outer.iter().map(|it| it.channel))
            .chain(self.scopes.iter().flat_map(|it| it.gaps.requests.iter().copied()))
            .chain(self.block_channels())
    }

    /// Returns the channels between the root processes and the partitions of split inputs.
    pub fn block_channels(&self) -> impl Iterator<Item = u16> + '_ {
        self.split_inputs.iter().flat_map(|input| [input.blocks, input.reports])
    }

    /// Returns whether a source is either side of a split input.
    pub fn is_split(&self, file: usize) -> bool {
        self.split_inputs.iter().any(|input| input.cutter == file || input.parser == file)
    }
}
