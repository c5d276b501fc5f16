//! The machine budget that a price limit allows where prices differ between regions.

use super::{Failure, Planner};

impl Planner<'_> {
    /// Lowers the machine budget by bisection until its best plan meets the price limit.
    ///
    /// # Errors
    /// Fails if even the smallest plan is too expensive.
    pub(super) fn limit_price(&mut self) -> Result<(), Failure> {
        let Some(limit) = self.goal.price_per_hour_max.filter(|_| self.target.regions.is_some()) else { return Ok(()) };
        let mut low = 0;
        let mut high = self.machines_max;
        let mut too_expensive = None;
        let mut has_plan = false;
        while low < high {
            match self.candidate() {
                Err(Failure::Unmet(plan)) if plan.price_per_hour.is_some_and(|price| price > limit) => {
                    high = self.machines_max - 1;
                    too_expensive = Some(plan);
                }
                result => {
                    low = self.machines_max;
                    has_plan = !matches!(result, Err(Failure::Budget { .. }));
                }
            }
            self.machines_max = low + (high - low).div_ceil(2);
        }
        too_expensive.filter(|_| !has_plan).map_or(Ok(()), |plan| Err(Failure::Unmet(plan)))
    }
}
