//! Searches whose results are figures, not checked plans: those for other budgets, and those under a lifted condition.

use super::search::Accuracy;
use super::{Failure, Planner, fusions};
use crate::extract::staircase::choose;
use crate::goal::Constraints;
use crate::limits::GAIN_TOLD_MIN;
use crate::outcome::Outcome;
use crate::saturate::Saturated;
use crate::score::Score;
use suki_cost_model::Estimate;
use suki_ir::{LocationId, Program};
use suki_rewrites::language::condition::Conditions;

/// The number of ways of fusing locations up to which all are searched again for other budgets.
const REPEATED_FUSIONS_MAX: usize = 8;

impl Planner<'_> {
    /// Predicts the throughput of the best plan that fuses all of `fused`. If no plan can reach `per_s_min`, nothing is searched, and
    /// the result is the throughput of the source.
    ///
    /// # Errors
    /// Fails if no plan meets the goal.
    pub fn throughput_per_s(mut self, fused: &[LocationId], per_s_min: f64) -> Result<f64, Failure> {
        self.limit_price()?;
        self.fusions
            .retain(|groups| fused.is_empty() || groups.iter().any(|group| fused.iter().all(|at| group.contains(at))));
        if self.rough_bound_per_s(&self.fusions) < per_s_min {
            return Ok(self.source.estimate.throughput_per_s);
        }
        Ok(self.extract(&mut |_| Ok(()))?.0.after.throughput_per_s)
    }

    /// Returns the best plan without checking it. With `must_fuse`, only plans that fuse some locations are searched.
    ///
    /// # Errors
    /// Fails if no such plan meets the goal.
    pub fn unchecked_plan(mut self, must_fuse: bool) -> Result<Outcome, Failure> {
        self.fusions.retain(|groups| !(must_fuse && groups.is_empty()));
        self.limit_price()?;
        Ok(self.candidate()?.outcome)
    }

    /// Predicts the best plan within each of `budgets`, if there is one. None may exceed the budget of the goal, because the one
    /// search for that passes every smaller budget.
    ///
    /// If there are many ways of fusing locations, it tries only that of the `known` plan, and none.
    ///
    /// # Errors
    /// Fails if even the smallest plan exceeds the price limit.
    pub fn estimates_within<const N: usize>(
        mut self,
        budgets: [u32; N],
        known: &Program,
    ) -> Result<[Option<Estimate>; N], Failure> {
        self.limit_price()?;
        if self.fusions.len() > REPEATED_FUSIONS_MAX {
            let fused = known.fused_roots();
            self.fusions.retain(|groups| groups.is_empty() || *groups == fused);
        }
        let found = self.search(&self.fusions);
        let best = |budget: u32| self.best_within(found.as_ref()?, self.machines_max.min(budget)).ok();
        Ok(budgets.map(|budget| best(budget).map(|best| best.outcome.after)))
    }

    /// Predicts the throughput under each of the `lifted` conditions, where that gains and reaches `per_s_min`.
    ///
    /// # Errors
    /// Fails if even the smallest plan exceeds the price limit.
    pub fn throughputs_under(mut self, lifted: &[Conditions], per_s_min: f64) -> Result<Vec<Option<f64>>, Failure> {
        self.limit_price()?;
        self.accuracy = Accuracy::Score;
        let mut found = Vec::new();
        for conditions in lifted.iter().copied() {
            let saturated = self.encoder.saturate(&self.source, &self.rules, conditions);
            let allowed = fusions(self.source.program, self.goal, conditions)?;
            if allowed == self.fusions && have_same_choices(&saturated, &self.saturated) {
                found.push(None);
                continue;
            }
            let baseline = std::mem::replace(&mut self.saturated, saturated);
            let score = (self.rough_bound_per_s(&allowed) >= per_s_min).then(|| self.best_score(&allowed)).flatten();
            found.push(score.map(|it| it.per_s).filter(|per_s| *per_s >= per_s_min));
            self.saturated = baseline;
        }
        // A score may exceed the estimate of its plan, so it is also compared with the best score under all conditions.
        let baseline = found.iter().any(Option::is_some).then(|| self.best_score(&self.fusions)).flatten();
        let gains = |per_s: &f64| *per_s >= baseline.as_ref().map_or(0.0, |score| score.per_s) * GAIN_TOLD_MIN;
        Ok(found.into_iter().map(|per_s| per_s.filter(gains)).collect())
    }

    fn best_score(&self, fusions: &[Vec<Vec<LocationId>>]) -> Option<Score> {
        let steps = self.search(fusions)?.steps;
        let score = |step: usize| Some((steps[step].0.found.score.clone(), ()));
        choose(steps.iter().map(|(step, _)| step), &Constraints::from(self.goal), score).map(|chosen| chosen.score)
    }
}

/// Returns whether extraction has the same choices in two e-graphs of one program.
fn have_same_choices(one: &Saturated, other: &Saturated) -> bool {
    let [one, other] = [one, other].map(|Saturated { space, encoded, .. }| {
        space.sites.iter().map(|site| (&site.place, &site.choices, encoded.constraints(site.stream).is_single))
    });
    one.eq(other)
}
