//! Lower bounds on latency, which are computed without decoding a plan into a program.

use crate::problem::{IdVec, Plan, SiteId, Waits, WayId};
use crate::relaxation::{Mask, Relaxation};

impl Relaxation<'_> {
    /// Returns a lower bound on the median latency of `plan` at low load, in nanoseconds.
    pub fn latency_least_ns(&self, plan: &Plan) -> f64 {
        self.critical_path_ns(|site, way| plan.0[site] == way)
    }

    /// Returns a lower bound on the median latency of all plans that `mask` allows, in nanoseconds.
    pub(crate) fn latency_least_of_all_ns(&self, mask: &Mask) -> f64 {
        self.critical_path_ns(|_, way| mask.allows(way))
    }

    /// Returns the delay of the critical path from inputs to outputs, if every site uses its fastest allowed choice.
    ///
    /// As in the cost model, rare streams and elements that return around a cycle are ignored.
    fn critical_path_ns(&self, allows: impl Fn(SiteId, WayId) -> bool) -> f64 {
        let problem = self.problem;
        let mut arrival = IdVec::filled(f64::INFINITY, problem.sites.len());
        let is_rare = |site: SiteId| problem.is_rare[problem.sites[site].stream];
        let mut changed = true;
        while std::mem::take(&mut changed) {
            self.count_pass();
            for site in &self.order.sites {
                for way in problem.ways(*site).filter(|way| allows(*site, *way)) {
                    let (delay_ns, waits) = problem.delay(way);
                    let needs = problem.needs(way);
                    let count = if let Waits::All(count) = waits { count.into() } else { needs.len() };
                    let usual = needs.iter().take(count).filter(|need| !is_rare(**need));
                    let usual = usual.map(|need| arrival[*need]);
                    let before = if waits == Waits::Any { usual.reduce(f64::min) } else { usual.reduce(f64::max) };
                    let at_ns = delay_ns + before.unwrap_or(0.0);
                    if at_ns < arrival[*site] * (1.0 - 1e-12) {
                        arrival[*site] = at_ns;
                        changed = true;
                    }
                }
            }
        }
        let roots = problem.roots.iter().filter(|root| !is_rare(**root)).map(|root| arrival[*root]);
        // An output that no element reaches has no latency.
        roots.filter(|at_ns| at_ns.is_finite()).fold(0.0, f64::max)
    }
}
