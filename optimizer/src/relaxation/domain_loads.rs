//! Lower bounds on the work of each fault domain.
//!
//! One pass handles several domains, each in its own *lane*. On a large problem the traversal dominates the time of a pass, so another
//! lane is almost free.

use super::{Mask, Relaxation, is_less};
use crate::problem::{ConsumerId, Domains, IdVec, Implementation, Problem, SiteId, SlotId, WayId};

/// The number of domains that one pass handles.
pub const LANES: usize = 8;

/// The CPU time of all instances of each domain in a pass, in nanoseconds per unit of workload.
pub type Works = [f64; LANES];

/// The weights that give the work of a way, without its inputs, in each domain of a pass.
pub struct OwnWorks {
    /// For each slot, the weight of a nanosecond and its lane. The lane is [`LANES`] if the slot's domain is not in this pass.
    of_slots: IdVec<SlotId, (f64, usize)>,
}

impl OwnWorks {
    /// Computes the weights for the [`LANES`] domains from `first` on, with one partition for each host.
    pub fn of(problem: &Problem, domains: &Domains, first: u32) -> Self {
        let ones = IdVec::filled(1.0, problem.hosts.len());
        let of_slots = problem.slots.entries().map(|(position, slot)| {
            let members = f64::from(problem.hosts[slot.host].members);
            let lane = domains.of_host[slot.host].wrapping_sub(first) as usize;
            (problem.times(position, &ones) * members, lane.min(LANES))
        });
        Self { of_slots: of_slots.collect() }
    }

    /// Returns the work of a way, without that of its inputs.
    fn works(&self, problem: &Problem, way: WayId) -> Works {
        let mut works = [0.0; LANES];
        for amount in problem.amounts(way) {
            let (times, lane) = self.of_slots[amount.slot];
            if let Some(work) = works.get_mut(lane) {
                *work += times * amount.hottest_ns;
            }
        }
        works
    }
}

impl Relaxation<'_> {
    /// Returns for each site the least work that each domain does to fill it. Each domain is minimized independently. The work behind
    /// feedback variables is omitted, so the real work may be higher.
    pub fn works(&self, own: &OwnWorks, mask: &Mask, shares: &IdVec<ConsumerId, f64>) -> IdVec<SiteId, Works> {
        self.count_pass();
        let mut works = IdVec::filled([f64::INFINITY; LANES], self.problem.sites.len());
        self.fill_all(|site, way| {
            if !mask.allows(way) {
                return false;
            }
            let found = self.works_of(&works, own, way, (&self.sharing.payers, shares));
            lower(&mut works[site], &found)
        });
        works
    }

    /// Returns the least work of each domain for filling a site with `way`. `payers` has the consumer of each need, and `shares` the
    /// share that each consumer pays.
    pub(crate) fn works_of(
        &self,
        works: &IdVec<SiteId, Works>,
        own: &OwnWorks,
        way: WayId,
        (payers, shares): (&[ConsumerId], &IdVec<ConsumerId, f64>),
    ) -> Works {
        let mut sum = own.works(self.problem, way);
        if self.problem.means(way) != Implementation::Refer {
            let payers = &payers[self.problem.needs_range(way)];
            for (need, payer) in self.problem.needs(way).iter().zip(payers) {
                let share = if *payer == ConsumerId::NONE { 1.0 } else { shares[*payer] };
                for (sum, work) in sum.iter_mut().zip(&works[*need]) {
                    // An unfillable input stays infinitely expensive, even at a share of 0.
                    *sum += if work.is_finite() { share * work } else { f64::INFINITY };
                }
            }
        }
        sum
    }

    /// Returns the least work behind the feedback variables, which [`Self::works_of_roots`] leaves out.
    pub(crate) fn works_of_definitions(
        &self,
        works: &IdVec<SiteId, Works>,
        own: &OwnWorks,
        shares: &IdVec<ConsumerId, f64>,
    ) -> Works {
        let mut sum = [0.0; LANES];
        for (stream, payer) in self.problem.definitions.iter().zip(&self.sharing.variables) {
            let mut least = [f64::INFINITY; LANES];
            for (_, way) in &self.runs[*stream] {
                lower(&mut least, &self.works_of(works, own, *way, (&self.sharing.payers, shares)));
            }
            let finite = sum.iter_mut().zip(least).filter(|(_, work)| work.is_finite());
            finite.for_each(|(sum, work)| *sum += shares[*payer] * work);
        }
        sum
    }

    /// Returns the least work of each domain for filling the roots, which is a lower bound for every plan.
    pub fn works_of_roots(&self, works: &IdVec<SiteId, Works>) -> Works {
        let of_roots = self.problem.roots.iter().map(|root| works[*root]);
        of_roots.fold([0.0; LANES], |sum, works| std::array::from_fn(|lane| sum[lane] + works[lane]))
    }
}

/// Lowers each lane of `works` to that of `others` if this is less. Returns whether any lane changed.
pub fn lower(works: &mut Works, others: &Works) -> bool {
    let mut changed = false;
    for (work, other) in works.iter_mut().zip(others) {
        if is_less(*other, *work) {
            *work = *other;
            changed = true;
        }
    }
    changed
}
