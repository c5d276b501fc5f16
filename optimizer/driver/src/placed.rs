//! Predictions for a plan as it is written, without a search.

use crate::{CostedProgram, Options, PlanError, Request};
use suki_cost_model::{Estimate, estimate_within};
use suki_ir::check::Vocabulary;
use suki_ir::{Program, infer};
use suki_optimizer::limits::MACHINES_DEFAULT;

/// A program with the placement that it states, and its predicted performance.
///
/// Unlike a [`CheckedPlan`](crate::CheckedPlan), it has no certificate: an edited plan may not be equivalent to its source.
pub struct PlacedProgram {
    request: Request,
    program: Program,
    before: Estimate,
    after: Estimate,
}

impl PlacedProgram {
    /// Prices `program`, which must be free of errors. Of the limits, only the budget has an effect: gateways get
    /// the machines that the program leaves.
    ///
    /// # Errors
    /// Fails as [`Request::new`] does.
    pub fn new(program: &Program, options: &Options) -> Result<Self, PlanError> {
        let request = Request::new(program, options)?;
        let mut placed = request.program().clone();
        if request.is_replanned() {
            placed = program.clone();
            for chosen in &request.program().locations {
                let own = placed.locations.iter_mut().find(|it| it.name == chosen.name);
                own.into_iter().for_each(|it| it.wishes.region.clone_from(&chosen.wishes.region));
            }
            options.profile.price(&mut placed, &mut options.target.clone());
        }
        let Options { profile, target, goal, .. } = request.options();
        let budget = goal.machines_max.or(target.machines_max).unwrap_or(MACHINES_DEFAULT);
        let [before, after] = [(request.program(), 0), (&placed, budget)].map(|(program, budget)| {
            estimate_within(program, &infer(program).0, &Vocabulary::of(program), profile, target, goal.flush, budget)
        });
        Ok(Self { request, program: placed, before, after })
    }

    /// Returns the request for the program without its helpers.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Returns the options, with the target that the program implies.
    pub fn options(&self) -> &Options {
        self.request.options()
    }

    /// Returns the costs of the program without its helpers.
    pub fn source(&self) -> CostedProgram<'_> {
        CostedProgram::of(self.options(), self.options().goal.flush, self.request.program(), &self.before)
    }

    /// Returns the costs of the program as it is placed.
    pub fn placed(&self) -> CostedProgram<'_> {
        CostedProgram::of(self.options(), self.options().goal.flush, &self.program, &self.after)
    }
}
