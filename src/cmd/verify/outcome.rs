//! The verdict that follows from the results of all checks.

use super::report::{Certificate, Report};
use super::schedules;
use serde::Serialize;

/// The most unused channels that a verdict names.
const NAMED_MAX: usize = 3;

/// The verdict of `verify`, with the clause that explains it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "verdict", content = "summary", rename_all = "lowercase")]
pub enum Outcome {
    /// The plan has answered requests, no check has failed, and its certificate or its refinement holds.
    Passed(String),
    /// A check has found a counterexample.
    Failed(String),
    /// No check has failed, but too little was checked.
    Inconclusive(String),
}

impl Report {
    /// Returns the verdict.
    pub fn outcome(&self) -> Outcome {
        if let Some(why) = self.failure() {
            return Outcome::Failed(why.into());
        }
        let simulated = self.simulation.iter().flatten().next_back();
        let open = self.refinement.skipped.as_ref().or(self.refinement.limit.as_ref());
        if self.coverage.schedules == 0 && simulated.is_none() {
            let reasons =
                [open.map_or("--schedules is 0", String::as_str), self.simulation_skipped.unwrap_or_default()];
            return Outcome::Inconclusive(format!("the plan was not run, because {}", reasons.join(", and ")));
        }
        let replies = if self.expects_answers { self.coverage.answered } else { self.coverage.outputs };
        if replies == 0 && !simulated.is_some_and(|it| it.has_results()) {
            return Outcome::Inconclusive("the plan answered no request in any run".into());
        }
        let unused = schedules::unused(&self.coverage);
        match (self.certificate, open) {
            (Certificate::Accepted { .. }, None) => {
                Outcome::Passed("the certificate holds, and the source matched every run of the plan".into())
            }
            (Certificate::Accepted { .. }, Some(why)) => {
                Outcome::Passed(format!("the certificate holds, but refinement is undecided: {why}"))
            }
            (Certificate::Absent, None) if !unused.is_empty() && !self.is_plan_source => {
                let names = unused[..unused.len().min(NAMED_MAX)].join(", ");
                let more = if unused.len() > NAMED_MAX { " and others" } else { "" };
                Outcome::Inconclusive(format!(
                    "the plan has no certificate, and no compared run has used {names}{more}"
                ))
            }
            (Certificate::Absent, None) => Outcome::Passed("the source matched every run of the plan".into()),
            (Certificate::Absent, Some(why)) => {
                Outcome::Inconclusive(format!("the plan has no certificate, and refinement is undecided: {why}"))
            }
        }
    }

    /// Returns the advice for an inconclusive verdict.
    pub fn remedy(&self) -> &'static str {
        if self.refinement.undecided > 0 {
            "raise --states to search longer, or name the members that may fail with --crash"
        } else if self.coverage.outputs > 0 && !schedules::unused(&self.coverage).is_empty() {
            "lower a timeout or a limit with --set, raise --schedules, or let the workload send the requests that are missing"
        } else {
            "keep --requests, --schedules and --seeds above 0, and check that the workload's requests can be answered"
        }
    }

    /// Returns what is wrong, if a check has failed.
    pub fn failure(&self) -> Option<&'static str> {
        let failures = [
            (self.panic.is_some(), "a run ends with a panic"),
            (self.clauses.violation.is_some(), "the source violates its workload"),
            (self.refinement.violation.is_some(), "the plan has a behavior that the source does not have"),
            (self.code_difference().is_some(), "the generated code differs from the reference interpreter"),
            (
                self.simulation.iter().flatten().next().is_some_and(|it| !it.shown.violations.is_empty()),
                "the simulation of the source found a violation",
            ),
            (self.failed_seed().is_some(), "the simulation of the plan found a violation"),
        ];
        failures.into_iter().find_map(|(is_found, why)| is_found.then_some(why))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::Render;

    #[test]
    fn a_pass_needs_answers_and_a_certificate_or_refinement() {
        for bits in 0..8 {
            let [has_answers, is_certified, is_decided] = [1, 2, 4].map(|bit| bits & bit != 0);
            let certificate =
                if is_certified { Certificate::Accepted { instances: 0, placements: 1 } } else { Certificate::Absent };
            let mut report = Report { certificate, expects_answers: true, ..Report::default() };
            (report.coverage.schedules, report.coverage.outputs, report.coverage.answered) = (1, 1, has_answers.into());
            report.refinement.limit = (!is_decided).then(|| "a limit".into());
            let expect = if has_answers && (is_certified || is_decided) { "passed" } else { "inconclusive" };
            assert!(report.json().contains(&format!("\"verdict\":\"{expect}\"")), "{bits}: {}", report.json());
            report.coverage.channels.insert("rare".into(), 0);
            assert_eq!(matches!(report.outcome(), Outcome::Passed(_)), has_answers && is_certified, "{bits}");
            report.refinement.violation = Some(String::new());
            assert!(matches!(report.outcome(), Outcome::Failed(_)));
        }
    }
}
