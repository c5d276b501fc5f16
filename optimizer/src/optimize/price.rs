//! The machine budget that a price limit allows where prices differ between regions.

use super::candidate::AsWritten;
use super::{Failure, Planner, Purpose};
use suki_ir::LocationId;

impl Planner<'_> {
    /// Lowers the machine budget by bisection until its best plan meets the price limit.
    ///
    /// # Errors
    /// Fails if even the smallest plan is too expensive.
    pub(super) fn limit_price(
        &mut self,
        fusions: &[Vec<Vec<LocationId>>],
        source: &AsWritten<'_>,
    ) -> Result<(), Failure> {
        let applies = self.target.regions.is_some() && !matches!(self.purpose, Purpose::Inspect(_));
        let Some(limit) = self.goal.price_per_hour_max.filter(|_| applies) else { return Ok(()) };
        let (mut low, mut high) = (0, self.machines_max);
        let (mut too_expensive, mut has_plan) = (None, false);
        while low < high {
            match self.candidate(fusions, source) {
                Err(Failure::Unmet(plan)) if plan.price_per_hour.is_some_and(|price| price > limit) => {
                    (high, too_expensive) = (self.machines_max - 1, Some(plan));
                }
                result => (low, has_plan) = (self.machines_max, !matches!(result, Err(Failure::Budget { .. }))),
            }
            self.machines_max = low + (high - low).div_ceil(2);
        }
        too_expensive.filter(|_| !has_plan).map_or(Ok(()), |plan| Err(Failure::Unmet(plan)))
    }
}
