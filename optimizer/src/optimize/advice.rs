//! Searches that need no plan: those that cannot gain enough, and those under a lifted condition.

use super::candidate::AsWritten;
use super::{Choice, Failure, Purpose};
use crate::extract::staircase::choose;
use crate::goal::{Constraints, Goal};
use crate::limits::GAIN_TOLD_MIN;
use crate::outcome::Outcome;
use crate::saturate::Saturated;
use crate::score::Score;
use suki_ir::LocationId;
use suki_rewrites::condition::Conditions;

impl Choice<'_> {
    /// Returns the outcome if the purpose of the search needs no plan. `lawful` saturates the program under all conditions.
    pub(super) fn without_plan(
        &mut self,
        written: &AsWritten<'_>,
        fusions: &[Vec<Vec<LocationId>>],
        lawful: &dyn Fn() -> Saturated,
    ) -> Result<Option<Outcome>, Failure> {
        let gain = match self.purpose {
            Purpose::Inspect(inspect) => {
                inspect(&self.saturated);
                None
            }
            Purpose::Advice { per_s_min, .. } if self.purpose.is_hypothetical() => {
                let allowed = super::fusions(written.program, self.goal, Conditions::all())?;
                self.blocked_gain(fusions, (lawful(), &allowed), per_s_min)
            }
            Purpose::Advice { per_s_min, .. } if self.rough_bound_per_s(fusions) < per_s_min => None,
            Purpose::Advice { .. } | Purpose::Plan => return Ok(None),
        };
        let mut outcome = written.alone(&Goal::default(), u32::MAX)?;
        if let Some(Score { per_s, machines, .. }) = gain {
            (outcome.after.throughput_per_s, outcome.after.machines) = (per_s, machines);
        }
        Ok(Some(outcome))
    }

    /// Returns the best score, if it reaches `per_s_min` and only the lifted condition allows it.
    ///
    /// A score may exceed the estimate of its plan, so it is compared with the lawful score too.
    fn blocked_gain(
        &mut self,
        fusions: &[Vec<Vec<LocationId>>],
        (lawful, allowed): (Saturated, &[Vec<Vec<LocationId>>]),
        per_s_min: f64,
    ) -> Option<Score> {
        if fusions == allowed && offers_the_same(&self.saturated, &lawful)
            || self.rough_bound_per_s(fusions) < per_s_min
        {
            return None;
        }
        let lifted = self.best_score(fusions).filter(|score| score.per_s >= per_s_min)?;
        self.go_to(lawful);
        self.best_score(allowed).is_none_or(|score| lifted.per_s >= score.per_s * GAIN_TOLD_MIN).then_some(lifted)
    }

    fn best_score(&self, fusions: &[Vec<Vec<LocationId>>]) -> Option<Score> {
        let steps = self.search(fusions)?.steps;
        let score = |step: usize| Some((steps[step].0.found.score.clone(), ()));
        choose(steps.iter().map(|(step, _)| step), &Constraints::from(self.goal), score).map(|(_, best, ())| best)
    }
}

/// Returns whether extraction has the same choices in two e-graphs of one program.
fn offers_the_same(one: &Saturated, other: &Saturated) -> bool {
    let [one, other] = [one, other].map(|Saturated { space, encoded, .. }| {
        space.sites.iter().map(|site| (&site.place, &site.choices, encoded.constraints(site.stream).is_single))
    });
    one.eq(other)
}
