//! Searches that need no plan: those that cannot gain enough, those for other budgets, and those under a lifted condition.

use super::candidate::AsWritten;
use super::{Failure, Planner, Purpose};
use crate::extract::staircase::choose;
use crate::goal::{Constraints, Goal};
use crate::limits::GAIN_TOLD_MIN;
use crate::outcome::Outcome;
use crate::saturate::Saturated;
use crate::score::Score;
use suki_ir::LocationId;
use suki_rewrites::language::condition::Conditions;

/// The number of ways of fusing locations up to which all are searched again for other budgets.
const REPEATED_FUSIONS_MAX: usize = 8;

impl Planner<'_> {
    /// Returns the outcome if the purpose of the search needs no plan. Otherwise removes the `fusions` that it does not need.
    pub(super) fn without_plan(
        &mut self,
        written: &AsWritten<'_>,
        fusions: &mut Vec<Vec<Vec<LocationId>>>,
        saturate: &dyn Fn(Conditions) -> Saturated,
    ) -> Result<Option<Outcome>, Failure> {
        match self.purpose {
            Purpose::Inspect(inspect) => inspect(&self.saturated),
            Purpose::Budgets { budgets, fused, report } => {
                if let Some(fused) = fused.filter(|_| fusions.len() > REPEATED_FUSIONS_MAX) {
                    fusions.retain(|groups| groups.is_empty() || groups == fused);
                }
                let found = self.search(fusions);
                for (index, budget) in budgets.iter().enumerate() {
                    let best = |found| self.best_within(found, self.machines_max.min(*budget), written).ok();
                    found.as_ref().and_then(best).into_iter().for_each(|best| report(index, best.outcome.after));
                }
            }
            Purpose::Obstacles { lifted, per_s_min, report } => {
                let (baseline, mut found) = (saturate(Conditions::all()), Vec::new());
                for (index, conditions) in lifted.iter().copied().enumerate() {
                    let (saturated, allowed) =
                        (saturate(conditions), super::fusions(written.program, self.goal, conditions)?);
                    if allowed == *fusions && have_same_choices(&saturated, &baseline) {
                        continue;
                    }
                    self.saturated = saturated;
                    self.purpose = Purpose::Advice { conditions, per_s_min, fused: &[] };
                    if self.rough_bound_per_s(&allowed) >= per_s_min {
                        found.extend(
                            self.best_score(&allowed).filter(|it| it.per_s >= per_s_min).map(|it| (index, it.per_s)),
                        );
                    }
                }
                // A score may exceed the estimate of its plan, so it is also compared with the best score under all conditions.
                self.saturated = baseline;
                let baseline_per_s =
                    found.first().and_then(|_| self.best_score(fusions)).map_or(0.0, |score| score.per_s);
                found.retain(|(_, per_s)| *per_s >= baseline_per_s * GAIN_TOLD_MIN);
                found.into_iter().for_each(|(index, per_s)| report(index, per_s));
            }
            Purpose::Advice { per_s_min, fused, .. } => {
                fusions.retain(|groups| {
                    fused.is_empty() || groups.iter().any(|group| fused.iter().all(|at| group.contains(at)))
                });
                if self.rough_bound_per_s(fusions) >= per_s_min {
                    return Ok(None);
                }
            }
            Purpose::Plan => return Ok(None),
        }
        written.alone(&Goal::default(), u32::MAX).map(Some)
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
