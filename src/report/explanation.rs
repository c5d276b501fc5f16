//! Why a plan is as it is.

use super::{Limit, Suggestion, finite};
use serde::Serialize;
use suki_driver::CheckedPlan;
use suki_driver::explain::{self, Placed, UnknownPlace, Unreadable};
use suki_ir::Sources;
use suki_rewrites::rules::{Rule, rules};

/// Why a plan is as it is.
#[derive(Serialize)]
pub struct Explanation {
    /// For tools: `explanation`.
    pub reason: &'static str,
    /// The file.
    pub program: String,
    /// The location or stream that was asked for.
    pub place: Option<String>,
    /// The quantity by which the suggestions are ranked.
    pub objective: suki_driver::Objective,
    /// Units of workload per second, as written.
    pub before_per_s: Option<f64>,
    /// As planned.
    pub after_per_s: Option<f64>,
    /// The location of the plan that binds.
    pub bottleneck: String,
    /// The best plan with a machine less; none where the program needs all of them as it is written.
    pub runner_up: Option<RunnerUp>,
    /// The operators that were asked for, in order of the plan.
    pub operators: Vec<Placed>,
    /// The rules that put them there.
    #[serde(serialize_with = "by_name")]
    pub rules: Vec<&'static Rule>,
    /// Whether the page states these rules even without a `place`.
    #[serde(skip)]
    pub verbose: bool,
    /// The reasons why the bottleneck does not use more machines, the most fundamental first.
    pub obstacles: Vec<Limit>,
    /// What the author, the budget or the command could allow, best first.
    pub more: Vec<Suggestion>,
    /// What the conditions of the rules hold back, best first.
    pub laws: Vec<Suggestion>,
    /// The expressions that prevent a partition because the checker cannot read them.
    pub unreadable: Vec<Unreadable>,
    /// Whether the program has epochs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_epochs: bool,
    /// The conditions that prevent a barrier.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub barriers: Vec<Unreadable>,
    /// The reasons why aggregates have no combiner.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub combiners: Vec<Unreadable>,
}

/// What would have been planned instead.
#[derive(Serialize)]
pub struct RunnerUp {
    /// Units of workload per second.
    pub per_s: Option<f64>,
    /// Instances, all together.
    pub machines: u64,
    /// The location that binds.
    pub bottleneck: String,
}

fn by_name<S: serde::Serializer>(rules: &[&'static Rule], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_seq(rules.iter().map(|rule| rule.name))
}

impl Explanation {
    /// Explains the plan of `program`, a file: all of it, or one location or stream. `sources` reads its texts.
    ///
    /// # Errors
    /// When the plan has no such place.
    pub fn of(
        plan: &CheckedPlan,
        program: &str,
        sources: &dyn Fn() -> Option<Sources>,
        place: Option<&str>,
    ) -> Result<Self, UnknownPlace> {
        let operators = explain::placed(plan, place)?;
        let runner_up = explain::runner_up_estimate(plan).map(|other| RunnerUp {
            per_s: finite(other.throughput_per_s),
            machines: other.machines,
            bottleneck: other.bottleneck,
        });
        let (mut more, mut laws) = (explain::changes_that_gain(plan), explain::conditions_that_bind(plan));
        let longer = explain::longer_search(plan, [&mut more, &mut laws]);
        let in_words =
            |found: Vec<_>| Vec::from_iter(found.into_iter().filter_map(|found| Suggestion::of(plan, sources, found)));
        let restated = Suggestion::restatement(plan, sources);
        more.retain(|other| restated.as_ref().is_none_or(|it| !it.supersedes(other)));
        let mut more = in_words(longer.into_iter().chain(more).collect());
        more.extend(restated);
        more.sort_by(|one, other| other.alternative.gain.total_cmp(&one.alternative.gain));
        Ok(Self {
            reason: "explanation",
            program: program.to_string(),
            place: place.map(str::to_string),
            objective: plan.goal().objective,
            before_per_s: finite(plan.before().throughput_per_s),
            after_per_s: finite(plan.after().throughput_per_s),
            bottleneck: plan.after().bottleneck.clone(),
            runner_up,
            rules: rules().iter().filter(|rule| operators.iter().any(|placed| placed.rule == rule.name)).collect(),
            verbose: false,
            operators,
            obstacles: Limit::all(plan, sources),
            more,
            laws: in_words(laws),
            unreadable: explain::unreadable(plan),
            has_epochs: plan.source().has_scopes(),
            barriers: explain::barrier_obstacles(plan),
            combiners: explain::combiner_obstacles(plan),
        })
    }
}
