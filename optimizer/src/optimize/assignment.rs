//! Decides how many processes of a plan share each machine.

use super::Planner;
use crate::goal::Objective;
use crate::limits::MACHINE_GAIN_MIN;
use std::collections::BTreeMap;
use suki_cost_model::{Bound, Estimate, estimate_within, machines_on, usable_cores};
use suki_ir::check::Vocabulary;
use suki_ir::machines::{Machine, assign, domain_of};
use suki_ir::{Program, Stream};

impl Planner<'_> {
    /// Puts the processes of `plan` on the fewest machines.
    pub(super) fn use_all_cores(&self, plan: &mut Program) {
        assign(plan, |plan, domain| usable_cores(plan, self.target, domain));
    }

    /// Assigns the processes of `plan` to machines, and returns its estimate. The search has counted the `fewest` machines for it.
    ///
    /// While the network of a machine is the bottleneck, its processes are spread over more machines of the `budget`.
    pub(super) fn assign_machines(
        &self,
        plan: &mut Program,
        streams: &[Stream],
        items: &Vocabulary,
        fewest: u64,
        budget: u32,
    ) -> Estimate {
        let &Self { profile, target, goal, .. } = self;
        let estimate =
            |plan: &Program, machines| estimate_within(plan, streams, items, profile, target, goal.flush, machines);
        self.use_all_cores(plan);
        let mut best = estimate(plan, u32::try_from(fewest).unwrap_or(u32::MAX));
        let is_too_slow = |it: &Estimate| goal.throughput_per_s_min.is_some_and(|least| it.throughput_per_s < least);
        let mut best_cores = plan.metadata.cores.clone();
        let mut last = best.clone();
        let mut limits = BTreeMap::new();
        while last.bound == Bound::Network && (goal.objective == Objective::Throughput || is_too_slow(&best)) {
            let Some(role) = last.roles.iter().find(|role| role.name == last.bottleneck) else { break };
            let domain = domain_of(plan, role.location);
            let machines = machines_on(plan, streams, target);
            let cores = machines.iter().filter(|it| it.domain == domain).map(Machine::cores).max();
            let Some(cores) = cores.filter(|cores| *cores > 1) else { break };
            limits.insert(domain, cores - 1);
            assign(plan, |plan, at| limits.get(&at).copied().unwrap_or_else(|| usable_cores(plan, target, at)));
            last = estimate(plan, budget);
            if last.machines > budget.into() {
                break;
            }
            if last.throughput_per_s > best.throughput_per_s * (1.0 + MACHINE_GAIN_MIN) {
                best = last.clone();
                best_cores = plan.metadata.cores.clone();
            }
        }
        plan.metadata.cores = best_cores;
        best
    }
}
