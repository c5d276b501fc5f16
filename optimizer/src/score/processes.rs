//! The loads of individual processes. A step of the search changes only a few, so the others need not be recomputed.

use super::{Load, Tally};
use crate::problem::{HostId, IdVec, Problem, SlotId};

/// An index of the slots that the load of each process depends on.
pub struct Processes {
    /// The slots of each process, in ascending order.
    slots: IdVec<HostId, Vec<SlotId>>,
}

impl Processes {
    /// Builds the index for a problem.
    pub fn of(problem: &Problem) -> Self {
        let mut slots = IdVec::filled(Vec::new(), problem.hosts.len());
        for (position, slot) in problem.slots.entries() {
            for process in [problem.hosts[slot.host].process].into_iter().chain(problem.gateway_of(slot)) {
                slots[process].push(position);
            }
        }
        Self { slots }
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
