//! Bottleneck analysis: the throughput is limited by the hottest instance or, on a single machine, by the total of its cores.

use crate::{Isolation, Target};
use serde::Serialize;

/// The CPU load of one role per unit of workload.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct RoleLoad {
    /// The name of the role.
    pub name: String,
    /// The number of members, each of which is a fault domain.
    pub members: u32,
    /// The number of partitions of each member.
    pub parts: u32,
    /// The CPU time at each partition of the hottest member that more partitions do not reduce, such as that for replicated streams.
    pub fixed_ns: f64,
    /// The CPU time of the hottest member that is divided among its partitions.
    pub divisible_ns: f64,
    /// The CPU time summed over all members and partitions.
    pub total_ns: f64,
    /// The share of a core that each instance of the hottest member spends on system calls that the messages of a turn share. The
    /// number of these calls per second does not depend on the load.
    pub calls: f64,
    /// The number of cores spent on shared system calls, summed over all members and partitions.
    pub total_calls: f64,
}

impl RoleLoad {
    /// Returns the CPU time of the hottest instance, excluding shared system calls.
    pub fn instance_ns(&self) -> f64 {
        self.fixed_ns + self.divisible_ns / f64::from(self.parts.max(1))
    }

    /// Returns the throughput, in units of workload per second, if each instance may use `share` of a core.
    fn per_s(&self, share: f64) -> f64 {
        per_s(share - self.calls, self.instance_ns())
    }
}

/// The resource that limits the throughput.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Bound {
    /// One instance has used up its share of a core.
    Instance,
    /// All instances together saturate the cores of the one machine.
    Cores,
    /// The network link of one machine is saturated.
    Network,
    /// A cycle has reached its limit of elements in flight.
    Cycle,
}

/// The throughput of a set of roles, and its bottleneck.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Throughput {
    /// The throughput in units of workload per second. It is infinite if there is no load.
    pub per_s: f64,
    /// The index of the bottleneck role, or 0 if there are no roles. It has the hottest instance or, for [`Bound::Cores`], the largest total.
    pub bottleneck: usize,
    /// The resource that limits the throughput.
    pub bound: Bound,
    /// The CPU time of each role's hottest instance, per unit of workload.
    pub loads_ns: Vec<f64>,
}

/// Returns the highest throughput that the CPUs of `target` allow for `roles`.
pub fn throughput(roles: &[RoleLoad], target: &Target) -> Throughput {
    let share = target.machine.process_share();
    let (mut bottleneck, mut least_per_s) = first_minimum(roles.iter().map(|role| role.per_s(share)));
    let mut bound = Bound::Instance;
    if target.isolation != Isolation::Machine {
        let (cores, calls) = (target.machine.cores, roles.iter().map(|role| role.total_calls).sum::<f64>());
        let total_ns = roles.iter().map(|role| role.total_ns).sum();
        let by_cores = per_s(cores - calls, total_ns);
        if by_cores < least_per_s {
            (bottleneck, _) = first_minimum(roles.iter().map(|role| -role.total_ns));
            (least_per_s, bound) = (by_cores, Bound::Cores);
        }
    }
    let loads_ns = roles.iter().map(|role| role.instance_ns() + role.calls * 1e9 / least_per_s).collect();
    Throughput { per_s: least_per_s, bottleneck, bound, loads_ns }
}

fn per_s(cores: f64, load_ns: f64) -> f64 {
    if load_ns > 0.0 { cores.max(0.0) * 1e9 / load_ns } else { f64::INFINITY }
}

/// Returns the index and value of the first minimum, or 0 and infinity if there are no values.
fn first_minimum(values: impl Iterator<Item = f64>) -> (usize, f64) {
    let less = |best: (usize, f64), next: (usize, f64)| if next.1 < best.1 { next } else { best };
    values.enumerate().fold((0, f64::INFINITY), less)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn role(name: &str, parts: u32, fixed_ns: f64, divisible_ns: f64, total_ns: f64) -> RoleLoad {
        RoleLoad {
            name: name.into(),
            members: 1,
            parts,
            fixed_ns,
            divisible_ns,
            total_ns,
            calls: 0.0,
            total_calls: 0.0,
        }
    }

    #[test]
    fn the_hottest_machine_is_the_bottleneck() {
        let target = Target::shipped("emulated-cluster").unwrap();
        let roles = [role("leader", 1, 0.0, 10_000.0, 10_000.0), role("proxies", 3, 1_000.0, 27_000.0, 30_000.0)];
        let found = throughput(&roles, &target);
        assert_eq!((found.per_s, found.bottleneck, found.bound), (5_000.0, 0, Bound::Instance));
        assert_eq!(found.loads_ns, [10_000.0, 10_000.0]);
    }

    #[test]
    fn total_cores_limit_a_single_machine() {
        let target = Target::shipped("loopback").unwrap();
        let roles = [role("leader", 1, 0.0, 10_000.0, 10_000.0), role("acceptors", 1, 0.0, 4_000.0, 30_000.0)];
        let found = throughput(&roles, &target);
        assert_eq!((found.per_s, found.bottleneck, found.bound), (50_000.0, 1, Bound::Cores));
        assert_eq!(throughput(&roles[..1], &target).per_s, 100_000.0);
    }

    #[test]
    fn shared_calls_reduce_the_available_cpu() {
        let target = Target::shipped("emulated-cluster").unwrap();
        let front = RoleLoad { calls: 0.02, total_calls: 0.02, ..role("front", 1, 0.0, 3_000.0, 3_000.0) };
        let back = role("back", 1, 0.0, 4_000.0, 4_000.0);
        let found = throughput(&[back, front.clone()], &target);
        assert_eq!((found.per_s.round(), found.bottleneck), (10_000.0, 1));
        assert_eq!(found.loads_ns.iter().map(|ns| ns.round()).collect::<Vec<_>>(), [4_000.0, 5_000.0]);
        // On a single machine, the calls of all instances use the same cores.
        let target = Target::shipped("loopback").unwrap();
        let all = RoleLoad { calls: 0.5, total_calls: 1.0, ..role("all", 4, 0.0, 40_000.0, 40_000.0) };
        let found = throughput(&[all], &target);
        assert_eq!((found.per_s, found.bound), (25_000.0, Bound::Cores));
        // An instance whose calls use up its share has no throughput.
        assert_eq!(throughput(&[RoleLoad { calls: 9.0, ..front }], &target).per_s, 0.0);
    }

    #[test]
    fn zero_load_gives_infinite_throughput() {
        let target = Target::shipped("loopback").unwrap();
        assert_eq!(throughput(&[], &target).per_s, f64::INFINITY);
        assert_eq!(throughput(&[role("idle", 1, 0.0, 0.0, 0.0)], &target).per_s, f64::INFINITY);
    }

    fn roles() -> impl Strategy<Value = Vec<RoleLoad>> {
        let cost = 0.0..1e5f64;
        proptest::collection::vec((1..20u32, cost.clone(), cost.clone(), cost), 1..8).prop_map(|roles| {
            roles
                .into_iter()
                .map(|(parts, fixed, divisible, total)| role("r", parts, fixed, divisible, total))
                .collect()
        })
    }

    proptest! {
        #[test]
        fn more_partitions_never_lower_throughput(roles in roles(), which in 0..8usize, name in 0..2usize) {
            let target = Target::shipped(Target::names()[name]).unwrap();
            let mut more = roles.clone();
            let which = which % more.len();
            more[which].parts += 1;
            prop_assert!(throughput(&more, &target).per_s >= throughput(&roles, &target).per_s);
        }

        #[test]
        fn costs_scale_throughput(roles in roles(), factor in 0.1..10.0f64, name in 0..2usize) {
            let target = Target::shipped(Target::names()[name]).unwrap();
            let scaled: Vec<RoleLoad> = roles.iter().map(|role| RoleLoad {
                fixed_ns: role.fixed_ns * factor,
                divisible_ns: role.divisible_ns * factor,
                total_ns: role.total_ns * factor,
                ..role.clone()
            }).collect();
            let (before, after) = (throughput(&roles, &target).per_s, throughput(&scaled, &target).per_s);
            prop_assert!((after * factor / before - 1.0).abs() < 1e-9);
        }
    }
}
