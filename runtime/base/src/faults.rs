//! The faults and levels of simulations, and the programs in which each fault can occur.
//!
//! The simulator applies these rules when it starts. `suki-opt` applies them before it compiles a simulation.

use std::fmt;
use std::str::FromStr;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultKind {
    /// A location with its helpers stops for good; part of what it has sent is lost.
    Crash,
    /// A location that recovers from disk stops, and restarts with what had reached the disk.
    Restart,
    /// A process makes no progress for a while, and then finds all messages that arrived meanwhile.
    Pause,
    /// Two groups of locations and clients cannot reach each other; messages between them are delayed.
    Partition,
    /// Clocks run at very different speeds.
    Drift,
    /// Single messages take very long.
    Delay,
    /// Channels that are declared lossy lose messages.
    Loss,
    /// The connections of a client break, and messages in flight are lost; only if clients retry.
    Reset,
    /// Some links of a fault domain are cut, in one direction or both. If the program tolerates the crash of that domain, some cuts
    /// last until all requests are answered.
    Link,
    /// A client sends hundreds of requests at once, and reads the replies late.
    Burst,
    /// A client leaves, with or without outstanding requests, and one with a new id arrives.
    Churn,
    /// The workload often draws the ends of its ranges, so that values are empty or as large as it allows.
    Extreme,
    /// A `#[rejoin]` member loses its disk, and is replaced by an empty one.
    Wipe,
    /// A `#[rejoin]` member is replaced while it keeps running.
    Zombie,
    /// The number of wanted slots of a `#[rejoin]` cluster changes.
    Resize,
    /// All processes with a disk and all `#[rejoin]` members crash at once; unsynced log tails are cut.
    Blackout,
    /// One machine loses power, and with it the data and names that are not synced.
    Power,
    /// A disk is full for a while, or one operation on it fails.
    Full,
    /// A disk completes no sync for a while.
    Stall,
    /// The wall clock of one fault domain jumps, and is corrected later.
    Clock,
    /// The state migrates to another version or plan.
    Upgrade,
}

impl FaultKind {
    /// All kinds, in the order in which they are printed.
    pub const ALL: [FaultKind; 21] = [
        FaultKind::Crash,
        FaultKind::Restart,
        FaultKind::Pause,
        FaultKind::Partition,
        FaultKind::Drift,
        FaultKind::Delay,
        FaultKind::Loss,
        FaultKind::Reset,
        FaultKind::Link,
        FaultKind::Burst,
        FaultKind::Churn,
        FaultKind::Extreme,
        FaultKind::Wipe,
        FaultKind::Zombie,
        FaultKind::Resize,
        FaultKind::Blackout,
        FaultKind::Power,
        FaultKind::Full,
        FaultKind::Stall,
        FaultKind::Clock,
        FaultKind::Upgrade,
    ];

    /// Returns whether it occurs only at the level of processes.
    pub fn needs_processes(self) -> bool {
        matches!(self, FaultKind::Power | FaultKind::Full | FaultKind::Stall | FaultKind::Clock | FaultKind::Upgrade)
    }

    /// Returns whether it occurs only in programs with a `#[rejoin]` cluster.
    fn needs_rejoin(self) -> bool {
        matches!(self, FaultKind::Wipe | FaultKind::Zombie | FaultKind::Resize | FaultKind::Blackout)
    }

    /// Its name.
    pub fn as_str(self) -> &'static str {
        match self {
            FaultKind::Crash => "crash",
            FaultKind::Restart => "restart",
            FaultKind::Pause => "pause",
            FaultKind::Partition => "partition",
            FaultKind::Drift => "drift",
            FaultKind::Delay => "delay",
            FaultKind::Loss => "loss",
            FaultKind::Reset => "reset",
            FaultKind::Link => "link",
            FaultKind::Burst => "burst",
            FaultKind::Churn => "churn",
            FaultKind::Extreme => "extreme",
            FaultKind::Wipe => "wipe",
            FaultKind::Zombie => "zombie",
            FaultKind::Resize => "resize",
            FaultKind::Blackout => "blackout",
            FaultKind::Power => "power",
            FaultKind::Full => "full",
            FaultKind::Stall => "stall",
            FaultKind::Clock => "clock",
            FaultKind::Upgrade => "upgrade",
        }
    }
}

/// The kinds of faults that are enabled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FaultKinds(Vec<FaultKind>);

impl FaultKinds {
    /// No faults.
    pub const NONE: FaultKinds = FaultKinds(Vec::new());

    /// Whether a kind is enabled.
    #[inline]
    pub fn has(&self, kind: FaultKind) -> bool {
        self.0.contains(&kind)
    }

    /// Returns the kinds that the user has selected. There are none if all are enabled.
    fn selected(&self) -> &[FaultKind] {
        if self.0 == FaultKind::ALL { &[] } else { &self.0 }
    }
}

impl Default for FaultKinds {
    fn default() -> Self {
        FaultKinds(FaultKind::ALL.to_vec())
    }
}

impl FromStr for FaultKinds {
    type Err = String;

    fn from_str(words: &str) -> Result<Self, String> {
        if words == "none" {
            return Ok(FaultKinds::NONE);
        }
        let mut kinds = Vec::new();
        for word in words.split(',').map(str::trim) {
            let known = FaultKind::ALL.into_iter().find(|kind| kind.as_str() == word);
            let names: Vec<&str> = FaultKind::ALL.iter().map(|kind| kind.as_str()).collect();
            kinds.push(known.ok_or_else(|| format!("unknown fault `{word}`: use none, or {}", names.join(", ")))?);
        }
        Ok(FaultKinds(kinds))
    }
}

impl fmt::Display for FaultKinds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.0.iter().map(|kind| kind.as_str()).collect();
        f.write_str(if names.is_empty() { "none".into() } else { names.join(",") }.as_str())
    }
}

/// The kinds of faults that happen to whole processes at some time. Those that are listed twice are more frequent.
pub const PROCESS_EVENTS: [FaultKind; 12] = {
    use FaultKind::{Blackout, Clock, Full, Link, Partition, Pause, Power, Reset, Restart, Stall};
    [Restart, Power, Power, Blackout, Full, Stall, Pause, Partition, Link, Reset, Reset, Clock]
};

/// The part of the runtime that a simulation includes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// Only operators and codecs. Elements pass directly between nodes.
    Elements,
    /// Whole processes, with their connections, logs and snapshots.
    Processes,
    /// Elements, and then processes.
    Both,
}

/// The properties of a simulated program that decide its level and its possible faults.
#[derive(Clone, Copy, Debug)]
pub struct Features {
    /// Whether it has a `#[rejoin]` cluster.
    pub has_rejoin: bool,
    /// Whether such a cluster is durable, or all processes are made durable.
    pub has_disks: bool,
    /// Whether it reads files and ends by itself.
    pub is_finite: bool,
    /// Whether it asks another program.
    pub asks: bool,
    /// Whether it can be upgraded to another version or plan.
    pub has_successor: bool,
    /// Whether `--bounded` names one of its locations.
    pub is_bounded: bool,
}

impl Features {
    /// Returns whether a kind of fault can occur at `level`.
    pub fn can_occur(self, kind: FaultKind, level: Level) -> bool {
        match level {
            Level::Elements if self.is_finite => matches!(kind, FaultKind::Pause | FaultKind::Delay),
            Level::Elements => !kind.needs_processes() && (self.has_rejoin || !kind.needs_rejoin()),
            Level::Processes => match kind {
                FaultKind::Wipe | FaultKind::Clock => self.has_rejoin,
                FaultKind::Upgrade => self.has_successor,
                _ => kind == FaultKind::Delay || PROCESS_EVENTS.contains(&kind),
            },
            Level::Both => self.can_occur(kind, Level::Elements) || self.can_occur(kind, Level::Processes),
        }
    }

    /// Returns the level at which the program is simulated with these `kinds` of faults.
    ///
    /// # Errors
    /// Fails if the program cannot run at the `requested` level, or if the simulation would pass without the selected faults. One list
    /// may serve several programs, so it may have some faults of elements that this one lacks.
    pub fn level(self, requested: Option<Level>, kinds: &FaultKinds) -> Result<Level, String> {
        let (selected, has_companions) = (kinds.selected(), self.asks || self.has_successor);
        if has_companions && (requested == Some(Level::Elements) || self.is_bounded) {
            return Err("`ask` and upgrades need whole processes: remove `--level elements` and `--bounded`".into());
        }
        let level = match requested {
            _ if has_companions => Level::Processes,
            Some(level) => level,
            None if self.has_disks || self.is_finite || selected.iter().any(|kind| kind.needs_processes()) => {
                Level::Both
            }
            None => Level::Elements,
        };
        let can_occur = |kind: &FaultKind| self.can_occur(*kind, level);
        let has_possible = selected.iter().any(can_occur);
        let Some(kind) = selected.iter().find(|kind| !can_occur(kind) && (kind.needs_processes() || !has_possible))
        else {
            return Ok(level);
        };
        let others = FaultKinds(FaultKind::ALL.into_iter().filter(can_occur).collect());
        Err(format!("the fault `{}` cannot occur in this program at this level: choose among {others}", kind.as_str()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kinds_are_read_by_name() {
        let check =
            |words: &str, expect: &[FaultKind]| assert_eq!(words.parse(), Ok(FaultKinds(expect.to_vec())), "{words}");
        check("none", &[]);
        check("pause", &[FaultKind::Pause]);
        check("crash, loss", &[FaultKind::Crash, FaultKind::Loss]);
        assert!(
            "crsh".parse::<FaultKinds>().is_err_and(|error| error.contains("`crsh`") && error.contains("partition"))
        );
        assert_eq!(FaultKinds::default().to_string().parse(), Ok(FaultKinds::default()));
    }
}
