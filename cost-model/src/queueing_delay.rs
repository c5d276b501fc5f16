//! The queueing delay of messages at busy processes.

use crate::charge::{Costs, What};
use crate::{RoleLoad, Target, Throughput};

/// The highest utilization at which queues are evaluated. They have no bound at 1.
const UTILISATION_MAX: f64 = 0.999;

/// Returns the utilization of the busiest process if it is saturated at `capacity_per_s`, or `None` if queues are left out.
///
/// A program that cannot carry the requested load has no steady latency there, so it gets that of a low load.
pub(crate) fn utilisation(target: &Target, capacity_per_s: f64) -> Option<f64> {
    let Some(load_per_s) = target.load_per_s else { return target.machine.utilisation };
    (load_per_s <= capacity_per_s * (1.0 + 1e-9)).then(|| (load_per_s / capacity_per_s).min(UTILISATION_MAX))
}

/// Returns the time that a message waits in the queue of each role.
///
/// The busiest process runs at `utilisation`, and the others in proportion to their load.
///
/// Each process is modeled as an M/M/1 queue: at a utilization of 50 %, a message waits for one other message on average.
pub(crate) fn waits_ns(costs: &Costs, loads: &[RoleLoad], found: &Throughput, utilisation: f64) -> Vec<f64> {
    let mut messages = vec![0.0; loads.len()];
    for charge in costs.charges().iter().filter(|charge| charge.what == What::Receive && !charge.is_by_time) {
        if let Some(role) = costs.roles.role(charge.at) {
            messages[role] += costs.at_instance(charge);
        }
    }
    let hottest_ns = found.loads_ns.iter().copied().fold(0.0, f64::max);
    let wait_ns = |(load_ns, messages): (&f64, &f64)| {
        let busy = if hottest_ns > 0.0 { utilisation * load_ns / hottest_ns } else { 0.0 };
        if *messages > 0.0 { busy / (1.0 - busy) * load_ns / messages } else { 0.0 }
    };
    found.loads_ns.iter().zip(&messages).map(wait_ns).collect()
}

#[cfg(test)]
mod tests {
    use crate::Flush;
    use crate::testing::{cluster, voting};

    #[test]
    fn the_requested_load_sets_the_utilisation() {
        let idle = voting().estimate(&cluster(), Flush::Each);
        let [mut half, mut loaded] = [cluster(), cluster()];
        half.machine.utilisation = Some(0.5);
        loaded.load_per_s = Some(idle.throughput_per_s / 2.0);
        let [half, loaded] = [half, loaded].map(|target| voting().estimate(&target, Flush::Each).latency_ns_p50);
        assert!(half == loaded && loaded > idle.latency_ns_p50, "{half} {loaded}");
    }

    #[test]
    fn latency_grows_with_utilisation() {
        let latency_ns = |utilisation| {
            let mut target = cluster();
            target.machine.utilisation = utilisation;
            voting().estimate(&target, Flush::Each).latency_ns_p50
        };
        let free = latency_ns(None);
        assert_eq!(latency_ns(Some(0.0)), free);
        let (half, most) = (latency_ns(Some(0.5)), latency_ns(Some(0.9)));
        assert!(free < half && half < most, "{free} {half} {most}");
        // A request and a vote wait at the leader, each for one of its four messages on average.
        let target = cluster();
        let leader_ns = voting().estimate(&target, Flush::Each).roles[0].load_ns;
        assert!(half - free >= 2.0 * leader_ns / 4.0, "{half} {free} {leader_ns}");
    }
}
