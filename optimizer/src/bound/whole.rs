//! The bound that results from rounding to whole machines.
//!
//! The relaxation may give a fault domain half a machine, but a plan cannot. The least work of each domain is therefore rounded up to
//! whole instances, which it needs regardless of the other domains.

use super::Resources;
use crate::problem::{ConsumerId, Domains, IdVec};
use crate::relaxation::Mask;
use crate::relaxation::domain_loads::{LANES, OwnWorks};

impl Resources<'_> {
    /// Returns a lower bound on the period: any shorter one would need more machines than the budget. It is found by bisection.
    pub(super) fn period_in_whole_machines_ns(&self, shares: &IdVec<ConsumerId, f64>) -> f64 {
        let (domains, machines) = (Domains::of(self.problem()), self.problem().machines);
        let works_ns = self.works_ns(&domains, shares);
        let suffice = |limit_ns: f64| domains.instances(&works_ns, limit_ns) <= f64::from(machines.instances_max);
        // With this much time, each domain needs only one machine per member.
        let mut high: f64 = works_ns.iter().sum();
        let mut low = high / f64::from(machines.instances_max.max(1));
        if !low.is_normal() || !suffice(high) {
            return 0.0;
        }
        while high > low * (1.0 + 1e-9) {
            let middle = f64::midpoint(low, high);
            if suffice(middle) { high = middle } else { low = middle }
        }
        low / machines.share
    }

    /// Returns for each domain a lower bound on the total work of its instances, in nanoseconds per unit of workload.
    fn works_ns(&self, domains: &Domains, shares: &IdVec<ConsumerId, f64>) -> Vec<f64> {
        let mask = Mask::all(self.problem());
        domains.figures(|first| {
            let own = OwnWorks::of(self.problem(), domains, first);
            let works = self.relaxation.works(&own, &mask, shares);
            let [roots, definitions] =
                [self.relaxation.works_of_roots(&works), self.relaxation.works_of_definitions(&works, &own, shares)];
            std::array::from_fn::<_, LANES, _>(|lane| roots[lane] + definitions[lane])
        })
    }
}
