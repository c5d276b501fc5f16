//! The loads of individual processes. A step of the search changes only a few, so the others need not be recomputed.

use super::{Load, Tally};
use crate::problem::{HostId, IdVec, Problem, SlotId};

/// An index of the slots and hosts that the load of each process depends on.
pub struct Processes {
    /// The slots of each process, in ascending order.
    slots: IdVec<HostId, Vec<SlotId>>,
    /// For each host, the processes whose loads depend on its number of partitions.
    changed_by_parts: IdVec<HostId, Vec<HostId>>,
}

impl Processes {
    /// Builds the index for a problem.
    pub fn of(problem: &Problem) -> Self {
        let mut slots = IdVec::filled(Vec::new(), problem.hosts.len());
        let mut changed_by_parts: IdVec<HostId, Vec<HostId>> = problem.hosts.ids().map(|host| vec![host]).collect();
        for (position, slot) in problem.slots.entries() {
            for process in [problem.hosts[slot.host].process].into_iter().chain(problem.gateway_of(slot)) {
                slots[process].push(position);
                let peer = slot.shared.map_or(HostId::NONE, |shared| shared.with());
                for host in [slot.host, slot.each_part_of, peer] {
                    if let Some(changed) = changed_by_parts.find_mut(host)
                        && !changed.contains(&process)
                    {
                        changed.push(process);
                    }
                }
            }
        }
        Self { slots, changed_by_parts }
    }

    /// Returns the processes whose loads depend on the number of partitions of `host`.
    pub fn changed_by_parts(&self, host: HostId) -> &[HostId] {
        &self.changed_by_parts[host]
    }

    /// Returns the CPU time of the busiest instance of a process, which is its entry in [`Tally::loads_ns`].
    pub fn load_ns(
        &self,
        (tally, problem): (&Tally, &Problem),
        process: HostId,
        parts: &IdVec<HostId, u32>,
        period_ns: f64,
    ) -> f64 {
        self.loads_ns((tally, problem), process, parts, period_ns)[0]
    }

    /// Returns the CPU time of the hottest instance of a process, and that of all its instances together.
    pub(crate) fn loads_ns(
        &self,
        (tally, problem): (&Tally, &Problem),
        process: HostId,
        parts: &IdVec<HostId, u32>,
        period_ns: f64,
    ) -> [f64; 2] {
        let mut load = Load::default();
        for slot in self.slots[process].iter().filter(|slot| tally.total_ns[**slot] != 0.0) {
            if problem.gateway_of(&problem.slots[*slot]) == Some(process) {
                tally.add_to_gateway(problem, (process, &mut load), *slot, parts, period_ns);
            } else {
                tally.add_to_load(problem, &mut load, (*slot, &problem.slots[*slot]), parts, period_ns);
            }
        }
        [load.instance_ns(parts[process]), load.total_ns]
    }
}
