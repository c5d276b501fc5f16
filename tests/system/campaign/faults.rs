//! What can happen to processes.

use super::processes::Processes;
use super::proxies::Link;
use fastrand::Rng;

/// One kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// A process is killed.
    Kill,
    /// All are killed at once.
    KillAll,
    /// A process stands still.
    Pause,
    /// A process does not hear the others, nor they it.
    Cut,
    /// No process hears another one.
    Outage,
    /// Connections of a process break, and cannot be made.
    Reset,
    /// A process is started that runs already.
    SecondStart,
    /// The disk of all is full.
    FullDisk,
    /// Each sync of a process takes half a second.
    SlowDisk,
}

impl Fault {
    pub const ALL: [Fault; 9] = [
        Fault::Kill,
        Fault::KillAll,
        Fault::Pause,
        Fault::Cut,
        Fault::Outage,
        Fault::Reset,
        Fault::SecondStart,
        Fault::FullDisk,
        Fault::SlowDisk,
    ];

    /// Strikes; in words. It lasts until [`Processes::heal`].
    pub fn begin(self, processes: &mut Processes, dice: &mut Rng) -> String {
        let count = processes.len();
        let victim = dice.usize(..count);
        let clients_too = dice.bool();
        let spares = |one: usize| one == count && !clients_too;
        match self {
            Fault::Kill => processes.kill(victim),
            Fault::KillAll => (0..count).for_each(|one| processes.kill(one)),
            Fault::Pause => processes.pause(victim),
            Fault::Cut | Fault::Reset => {
                let link = if self == Fault::Cut { Link::Silent } else { Link::Refused };
                let is_meant = |one, other| (one == victim || other == victim) && !spares(one) && !spares(other);
                processes.proxies.set(link, is_meant);
            }
            Fault::Outage => processes.proxies.set(Link::Silent, |one, other| !spares(one) && !spares(other)),
            Fault::SecondStart => processes.start_twice(victim, clients_too),
            Fault::FullDisk => processes.fill_disk(),
            Fault::SlowDisk => processes.slow_disk(victim),
        }
        format!("{self:?} {}{}", processes.name(victim), if clients_too { ", clients too" } else { "" })
    }
}
