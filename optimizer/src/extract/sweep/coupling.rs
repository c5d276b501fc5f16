//! Assembly of whole plans from the frontiers of a decomposition.
//!
//! A frontier assumes the cheapest case for its neighbors. The real cost of a combination also depends on their partitions, and on the
//! forms that cross between them. Combinations are therefore evaluated as whole plans, as long as any has a higher estimate than the
//! best plan.

use super::best::{Best, Shape};
use crate::extract::climb::Aim;
use crate::extract::decomposition::Decomposition;
use crate::extract::frontier::DETOURS_MAX;
use crate::limits::GAP_TOLERANCE;
use crate::problem::Form;
use rustc_hash::FxHashMap;
use std::rc::Rc;

/// The number of sites, over all plans, that one number of machines may spend on alternatives to the first combination.
const SITES_MAX: usize = 200_000;

/// A decomposition with the plans that were assembled from it.
pub(super) struct Combinations<'a> {
    pub decomposition: Decomposition<'a>,
    /// The machines that the decomposition may count twice, because fused locations share them.
    pub shared: usize,
    /// The plan for one placement of each domain.
    shapes: FxHashMap<Vec<usize>, Option<Rc<Shape>>>,
    /// The result of a local search from such a plan.
    climbed: FxHashMap<Vec<usize>, Rc<Shape>>,
}

/// The combination with the highest estimated throughput.
pub(super) struct Promise {
    pub per_s: f64,
    /// The forms that its senders prefer, and those that its receivers prefer.
    pub forms: [Vec<Form>; 2],
}

impl<'a> Combinations<'a> {
    pub fn of(decomposition: Decomposition<'a>) -> Self {
        Self { decomposition, shared: 0, shapes: FxHashMap::default(), climbed: FxHashMap::default() }
    }

    pub fn shape(&mut self, best: &Best, picks: &[usize]) -> Option<Rc<Shape>> {
        if !self.shapes.contains_key(picks) {
            self.shapes.insert(picks.to_vec(), self.decomposition.assemble(picks).map(|plan| best.shape(plan)));
        }
        self.shapes[picks].clone()
    }

    /// Offers the combinations for the machines of `best`. Returns the one with the highest estimate, unless that is too low to
    /// compete.
    pub fn offer(&mut self, best: &mut Best) -> Option<Promise> {
        let promise = self.offer_within(best, DETOURS_MAX);
        if best.constraints.needs_latency() {
            for detours in 0..DETOURS_MAX {
                self.offer_within(best, detours);
            }
        }
        promise
    }

    fn offer_within(&mut self, best: &mut Best, detours: u32) -> Option<Promise> {
        let machines = best.machines as usize + self.shared;
        let allotment = self.decomposition.allot(machines, 1, |row| row.best(detours).map_or(0.0, |entry| entry.per_s));
        if allotment.per_s == 0.0 || allotment.per_s < best.per_s_to_beat() * (1.0 - 1e-9) {
            return None;
        }
        let domains = self.decomposition.frontiers.iter_mut().zip(&allotment.instances);
        let picks = domains.map(|(frontier, instances)| Some(frontier.row(*instances).best(detours)?.placement));
        let first: Vec<usize> = picks.collect::<Option<_>>()?;
        let mut local = best.fresh();
        let shape = self.shape(best, &first);
        let mut trials = SITES_MAX / shape.as_ref().map_or(SITES_MAX / 64, |shape| shape.plan.0.len().max(1));
        shape.into_iter().for_each(|shape| _ = local.offer(&shape));
        let is_short = |best: &Best| best.per_s_to_beat() < allotment.per_s * (1.0 - GAP_TOLERANCE);
        let (mut picks, mut is_improved) = (first.clone(), true);
        while std::mem::take(&mut is_improved) && is_short(&local) && is_short(best) {
            for (domain, instances) in allotment.instances.iter().enumerate() {
                let frontier = &mut self.decomposition.frontiers[domain];
                let entries = frontier.entries_near(*instances);
                for entry in entries.iter().filter(|entry| entry.detours <= detours) {
                    if trials == 0 || entry.placement == picks[domain] || entry.per_s <= local.per_s_to_beat() {
                        continue;
                    }
                    trials -= 1;
                    let before = std::mem::replace(&mut picks[domain], entry.placement);
                    if self.shape(best, &picks).is_some_and(|shape| local.offer(&shape)) {
                        is_improved = true;
                    } else {
                        picks[domain] = before;
                    }
                }
            }
        }
        // A domain that is not the bottleneck should do the least work that keeps up.
        for (domain, instances) in allotment.instances.iter().enumerate() {
            let Some(per_s) = local.found.as_ref().map(|found| found.score.per_s).filter(|_| trials > 0) else { break };
            for placement in self.decomposition.frontiers[domain].leaner(picks[domain], *instances, per_s) {
                trials = trials.saturating_sub(1);
                let before = std::mem::replace(&mut picks[domain], placement);
                if self.shape(best, &picks).is_some_and(|shape| local.offer(&shape)) {
                    break;
                }
                picks[domain] = before;
            }
        }
        if let Some(climbed) = self.climbed.get(&picks) {
            local.offer(climbed);
        } else if is_short(&local) && is_short(best) {
            local.climb(Aim::Balance);
            self.climbed.extend(local.found.as_ref().map(|found| (picks, found.shape.clone())));
        }
        local.found.into_iter().for_each(|found| _ = best.offer(&found.shape));
        Some(Promise { per_s: allotment.per_s, forms: self.decomposition.forms(&first) })
    }
}
