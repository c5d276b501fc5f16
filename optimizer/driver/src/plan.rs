//! Plans with a checked certificate.

use crate::advice::findings::Reasons;
use crate::{Options, PlanError, Request};
use std::sync::OnceLock;
use suki_cost_model::Estimate;
use suki_ir::{OperatorId, Program, Stream};
use suki_optimizer::{Goal, Outcome, RefusedCandidate};
use suki_rewrites::{Certificate, Layouts};
use suki_verification::Checked;

/// Optimizes a program, and returns the best plan found. The program must be free of errors.
///
/// # Errors
/// Fails if no plan meets the goal, or if the options refer to a location, region or price that does not exist.
pub fn plan(program: &Program, options: &Options) -> Result<CheckedPlan, PlanError> {
    Request::new(program, options)?.plan()
}

/// A plan whose certificate the independent checker has accepted. Only planning can create one.
pub struct CheckedPlan {
    request: Request,
    goal: Goal,
    outcome: Outcome,
    layouts: Layouts,
    checked: Checked,
    refused: Vec<RefusedCandidate>,
    /// The streams of the source and of the plan, each with the number of warnings. Many analyses need them, and inference is slow.
    pub(crate) inferred: [OnceLock<(Vec<Stream>, usize)>; 2],
    other_budgets: OnceLock<[Option<Estimate>; 2]>,
    pub(crate) reasons: OnceLock<Reasons>,
}

impl CheckedPlan {
    /// Returns the inputs from which the optimizer has found this plan.
    pub(crate) fn inputs(&self) -> suki_optimizer::Inputs<'_> {
        let Options { profile, target, .. } = self.options();
        suki_optimizer::Inputs::new(self.source(), profile, target, self.goal())
    }

    /// Wraps an outcome. Only [`Request`] may call this, after it has checked the certificate.
    pub(crate) fn new(
        request: Request,
        goal: Goal,
        (outcome, layouts): (Outcome, Layouts),
        (checked, refused): (Checked, Vec<RefusedCandidate>),
    ) -> Self {
        let (inferred, other_budgets, reasons) = Default::default();
        Self { request, goal, outcome, layouts, checked, refused, inferred, other_budgets, reasons }
    }

    /// Returns the plan, which is a program with helpers.
    pub fn program(&self) -> &Program {
        &self.outcome.plan
    }

    /// Returns the source program, without any placement.
    pub fn source(&self) -> &Program {
        self.request.program()
    }

    /// Returns the certificate, which shows that the plan may replace its source.
    pub fn certificate(&self) -> &Certificate {
        &self.outcome.certificate
    }

    /// Returns the layout of partitioned state, which the checker has validated with the certificate.
    pub fn layouts(&self) -> &Layouts {
        &self.layouts
    }

    /// Returns the streams that the certificate equates, as pairs of an operator of the plan and one of the source.
    pub fn equated(&self) -> Vec<(OperatorId, OperatorId)> {
        // The checker has accepted this certificate before.
        let permissions = self.request.permissions();
        suki_verification::equated(self.source(), self.program(), self.certificate(), permissions).unwrap_or_default()
    }

    /// Returns whether the plan stores exactly the states of its source, as every plan for durable processes does.
    #[doc(hidden)]
    pub fn has_exact_states(&self) -> bool {
        let permissions = self.request.permissions();
        suki_verification::check_states(self.source(), self.program(), self.certificate(), permissions).is_ok()
    }

    /// Returns the certificate with its layouts as JSON, in the format that `suki-opt verify` reads.
    pub fn certificate_json(&self) -> String {
        #[derive(serde::Serialize)]
        struct Stated<'a> {
            #[serde(flatten)]
            certificate: &'a Certificate,
            #[serde(skip_serializing_if = "Layouts::is_empty")]
            layouts: &'a Layouts,
        }

        // The keys of its maps are strings or integers, and its numbers are finite, so writing it cannot fail.
        serde_json::to_string(&Stated { certificate: self.certificate(), layouts: &self.layouts })
            .expect("certificates have a JSON form")
    }

    /// Returns the saturated e-graph as JSON, in the format of the `egraph-serialize` crate.
    ///
    /// # Errors
    /// Fails if the program cannot be saturated again.
    pub fn egraph_json(&self) -> Result<String, PlanError> {
        let Options { profile, target, .. } = self.options();
        let graph = suki_optimizer::export::egraph(self.source(), profile, target, &self.goal)?;
        Ok(serde_json::to_string(&graph).expect("e-graphs have a JSON form"))
    }

    /// Returns the predicted performance of the source.
    pub fn before(&self) -> &Estimate {
        &self.outcome.before
    }

    /// Returns the predicted performance of the plan.
    pub fn after(&self) -> &Estimate {
        &self.outcome.after
    }

    /// Returns the predicted throughput of the plan divided by that of the source.
    pub fn gain(&self) -> f64 {
        self.after().throughput_per_s / self.before().throughput_per_s
    }

    /// Returns whether the plan uses nearly all of its budget. With only a few machines left over, a larger budget may still help.
    pub(crate) fn uses_budget(&self) -> bool {
        self.after().machines * 10 >= u64::from(self.outcome.machines_max) * 9
    }

    /// Returns the predictions for one machine fewer than the plan has, and for twice its budget.
    pub(crate) fn other_budgets(&self) -> &[Option<Estimate>; 2] {
        let fewer = u32::try_from(self.after().machines.saturating_sub(1)).unwrap_or(u32::MAX);
        self.other_budgets
            .get_or_init(|| self.request.estimates_within(self, [fewer, self.outcome.machines_max.saturating_mul(2)]))
    }

    /// Returns the goal for which this plan was optimized.
    pub fn goal(&self) -> &Goal {
        &self.goal
    }

    /// Returns the options of the request.
    pub fn options(&self) -> &Options {
        self.request.options()
    }

    /// Returns the request that produced this plan.
    pub fn request(&self) -> &Request {
        &self.request
    }

    /// Returns details of the search: rules used, e-graph size, bounds and assumptions.
    pub fn outcome(&self) -> &Outcome {
        &self.outcome
    }

    /// Returns a summary of the certificate check.
    pub fn checked(&self) -> Checked {
        self.checked
    }

    /// Returns better candidates that the checker rejected, best first. Each one indicates a bug in suki-opt.
    pub fn refused(&self) -> &[RefusedCandidate] {
        &self.refused
    }
}
