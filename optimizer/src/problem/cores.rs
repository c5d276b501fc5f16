//! Converts numbers of processes to machines, on targets whose machines have several cores.
//!
//! The search counts processes, because the fewest processes for a throughput also need the fewest machines. Only its results are
//! converted.

use super::{Domains, HostId, Id, Plan, Problem};
use crate::score::{Score, Tally};
use std::collections::BTreeSet;

impl Problem {
    /// Returns the largest number of processes on one machine.
    pub(crate) fn cores_max(&self) -> u64 {
        self.usable_cores.iter().copied().max().unwrap_or(1).into()
    }

    /// Returns the number of processes that may share a machine with `host`. A gateway has no entry, and shares none.
    pub(crate) fn usable_cores_of(&self, host: HostId) -> u32 {
        self.usable_cores.get(host.index()).copied().unwrap_or(1)
    }

    /// Returns the number of machines that a plan may use.
    pub(crate) fn machines_max(&self) -> u64 {
        u64::from(self.machines.instances_max) / self.cores_max()
    }

    /// Returns the fewest machines for the processes that `score` gives to `plan`.
    pub(crate) fn machines_of(&self, plan: &Plan, score: &Score) -> u64 {
        if self.cores_max() == 1 {
            return score.machines;
        }
        let (members, domains) = (Tally::of(self, plan).members(self), Domains::of(self));
        let cores_of = |host: &HostId| u64::from(score.parts[*host]) - u64::from(score.with_root.contains(host));
        let mut machines = 0;
        for domain in 0..domains.members.len() as u32 {
            let hosts = Vec::from_iter(self.hosts.ids().filter(|host| domains.of_host[*host] == domain));
            let usable = hosts.iter().map(|host| self.usable_cores_of(*host)).min();
            let mut start = 0;
            for end in BTreeSet::from_iter(hosts.iter().map(|host| members[*host]).filter(|members| *members > 0)) {
                let cores: u64 = hosts.iter().filter(|host| members[**host] >= end).map(cores_of).sum();
                machines += cores.div_ceil(usable.unwrap_or(1).into()) * u64::from(end - start);
                start = end;
            }
        }
        machines
    }
}
