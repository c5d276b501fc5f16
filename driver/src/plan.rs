//! A plan whose certificate holds.

use crate::{Options, PlanError, Request};
use suki_cost_model::Estimate;
use suki_ir::{OperatorId, Program};
use suki_optimizer::{Goal, Outcome, RefusedCandidate};
use suki_rewrites::Certificate;
use suki_verification::Checked;

/// The best plan that is found for a program without errors.
///
/// # Errors
/// When no plan keeps to the goal, or the options speak of what is not there.
pub fn plan(program: &Program, options: &Options) -> Result<CheckedPlan, PlanError> {
    Request::new(program, options)?.plan()
}

/// A plan that means what its source means: the independent checker has accepted its certificate. Only planning makes
/// one.
pub struct CheckedPlan {
    request: Request,
    goal: Goal,
    outcome: Outcome,
    checked: Checked,
    refused: Vec<RefusedCandidate>,
}

impl CheckedPlan {
    /// For [`Request`] alone, which has checked the certificate.
    pub(crate) fn new(
        request: Request,
        goal: Goal,
        outcome: Outcome,
        (checked, refused): (Checked, Vec<RefusedCandidate>),
    ) -> Self {
        Self { request, goal, outcome, checked, refused }
    }

    /// The plan, as a program with helpers.
    pub fn program(&self) -> &Program {
        &self.outcome.plan
    }

    /// The program that was planned, without placement.
    pub fn source(&self) -> &Program {
        self.request.program()
    }

    /// Why both mean the same.
    pub fn certificate(&self) -> &Certificate {
        &self.outcome.certificate
    }

    /// Returns the streams that the certificate equates, as pairs of an operator of the plan and one of the source.
    pub fn equated(&self) -> Vec<(OperatorId, OperatorId)> {
        // The checker has accepted this certificate before.
        let permissions = self.request.permissions();
        suki_verification::equated(self.source(), self.program(), self.certificate(), permissions).unwrap_or_default()
    }

    /// The certificate as JSON, as `suki-opt verify` reads it.
    pub fn certificate_json(&self) -> String {
        // Its maps have string keys and its numbers are finite, so writing it cannot fail.
        serde_json::to_string(self.certificate()).expect("certificates have a JSON form")
    }

    /// What the program does as it is written, as predicted.
    pub fn before(&self) -> &Estimate {
        &self.outcome.before
    }

    /// What the plan does, as predicted.
    pub fn after(&self) -> &Estimate {
        &self.outcome.after
    }

    /// Predicted throughput of the plan over that of the source.
    pub fn gain(&self) -> f64 {
        self.after().throughput_per_s / self.before().throughput_per_s
    }

    /// What was asked of it.
    pub fn goal(&self) -> &Goal {
        &self.goal
    }

    /// What it was made for.
    pub fn options(&self) -> &Options {
        self.request.options()
    }

    /// The request that it answers.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// How it was found: rules, e-graph, bounds, assumptions.
    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }

    /// What the checker has checked.
    pub fn checked(&self) -> Checked {
        self.checked
    }

    /// Plans that promised more and whose certificates were refused, best first: a defect of suki-opt each.
    pub fn refused(&self) -> &[RefusedCandidate] {
        &self.refused
    }
}
