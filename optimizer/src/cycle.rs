//! The throughput limit of cycles with `#[in_flight]`.
//!
//! If only a fixed number of elements may be in flight around a cycle, its round-trip time limits throughput regardless of CPU capacity.

use crate::problem::{IdVec, Implementation, Plan, SiteId, StreamId, WayId};
use crate::relaxation::Relaxation;
use crate::score::Tally;

impl Relaxation<'_> {
    /// Returns the costs of a plan, including the limit that its cycles impose.
    pub fn tally(&self, plan: &Plan) -> Tally {
        let period_ns_min = self.cycles_ns(|site, way| plan.0[site] == way);
        Tally { period_ns_min, ..Tally::of(self.problem, plan) }
    }

    /// Returns a lower bound on the time per unit of workload, for all plans that use only the choices that `allows` accepts.
    ///
    /// The bound follows from the in-flight limits of the cycles, and is 0 if there are none.
    pub(crate) fn cycles_ns(&self, allows: impl Fn(SiteId, WayId) -> bool) -> f64 {
        let periods_ns = self.problem.cycles.iter().map(|cycle| {
            let around_ns = cycle.definitions.iter().map(|definition| self.round_trip_ns(*definition, &allows));
            // A cycle that no element completes imposes no limit.
            cycle.trips * around_ns.reduce(f64::min).filter(|ns| ns.is_finite()).unwrap_or(0.0)
        });
        periods_ns.fold(0.0, f64::max)
    }

    /// Returns the shortest time from any reader of a feedback variable, through its definition, back to that reader.
    ///
    /// If the variable is defined at several sites, one definition may read the output of another. Such a path is not yet a round trip.
    fn round_trip_ns(&self, definition: StreamId, allows: &impl Fn(SiteId, WayId) -> bool) -> f64 {
        let problem = self.problem;
        let refers = |way: WayId| {
            let defined = problem.needs(way).first().map(|need| problem.sites[*need].stream);
            problem.means(way) == Implementation::Refer && defined == Some(definition)
        };
        let allowed = |site: SiteId| problem.ways(site).filter(move |way| allows(site, *way));
        let readers = problem.sites.ids().flat_map(|site| allowed(site).map(move |way| (site, way)));
        let readers = readers.filter(|(_, way)| refers(*way));
        let trips_ns = readers.map(|(reader, reads)| {
            let mut at_ns = IdVec::filled(f64::INFINITY, problem.sites.len());
            at_ns[reader] = 0.0;
            let mut changed = true;
            while std::mem::take(&mut changed) {
                self.count_pass();
                for site in &self.order.sites {
                    for way in allowed(*site) {
                        let before_ns = problem.needs(way).iter().map(|need| at_ns[*need]);
                        let ns = before_ns.fold(f64::INFINITY, f64::min) + problem.delay(way).0;
                        if ns < at_ns[*site] * (1.0 - 1e-12) {
                            at_ns[*site] = ns;
                            changed = true;
                        }
                    }
                }
            }
            at_ns[problem.needs(reads)[0]]
        });
        trips_ns.fold(f64::INFINITY, f64::min)
    }
}
