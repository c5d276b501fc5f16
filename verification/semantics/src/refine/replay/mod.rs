//! Runs a plan under random schedules, and replays each run in the source.
//!
//! A run consists of *phases*, each of which ends when the plan is quiescent. In each phase, the source gets the same requests, timer
//! events and crashes, and must produce the same outputs before it is quiescent too. It may lose messages of a `#[lossy]` channel only in
//! a phase in which the plan has lost some, because a silent plan would otherwise match a source that loses everything. An outage of a
//! channel that both programs have affects both.
//!
//! The plan's decisions are only *hints*, which order the search for such a run. A match is therefore always a run of the source.
//!
//! | module | job |
//! | --- | --- |
//! | `pair` | names the operators, members and timers of both programs alike |
//! | `script`, `plan_run` | the actions of a schedule, and their execution by the plan |
//! | `clients`, `schedule` | draw these actions |
//! | `phase` | divides the plan's run into observations and hints |
//! | `moves`, `follow` | rank the steps of the source, and search its runs |
//! | `judge` | decides on one run, and shrinks it |

mod clients;
mod follow;
mod judge;
mod moves;
mod pair;
mod phase;
mod plan_run;
mod schedule;
mod script;

pub use clients::{Attempt, Reply, Workload};

use super::{Budget, Violation};
use crate::machine::StepEvent;
use crate::{Bounds, EvalContext, InterpretError, Seeded};
use judge::Judgement;
use pair::Pair;
use plan_run::PlanRun;
use script::Action;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, OperatorId, Program};

/// The number of undecided schedules after which the others are not run, because each takes a whole search.
const UNDECIDED_MAX: usize = 10;

/// The result of [`replay`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Replayed {
    /// The number of schedules that the source has followed to their end.
    pub matched: usize,
    /// The number of schedules without a result.
    pub undecided: usize,
    /// The limit that the first undecided schedule has reached.
    pub limit: Option<String>,
    /// The first difference, shrunk. No further schedules were run.
    pub violation: Option<Box<Violation>>,
    /// Whether all runs of the source were tried for the violation, and not only those near the plan's decisions.
    pub is_exhaustive: bool,
    /// The parts of the plan that the schedules have reached.
    pub coverage: Coverage,
}

/// The totals of the runs of a plan. `suki-opt verify` prints them as JSON, so tools rely on the field names.
#[derive(Clone, Debug, Default, serde::Serialize)]
#[non_exhaustive]
pub struct Coverage {
    /// The number of schedules that were run.
    pub schedules: usize,
    /// The number of requests, without their retries.
    pub requests: usize,
    /// The number of requests that were answered.
    pub answered: usize,
    /// The number of schedules in which a request was answered.
    pub schedules_with_answer: usize,
    /// The number of elements that clients have received.
    pub outputs: usize,
    /// The number of times that a request was sent again.
    pub retries: usize,
    /// The number of crashes.
    pub crashes: usize,
    /// The number of lost messages.
    pub lost: usize,
    /// For each channel and output, the number of schedules in which it has delivered an element.
    pub channels: BTreeMap<String, usize>,
}

/// Runs `plan` under the random schedules of `budget`, and checks that `source` can do the same.
///
/// The requests come from `workload`, for as many clients as `bounds` has. Without a workload they are the inputs of `bounds`. In the
/// budget, `source_states_max` limits the states that a search visits beside the plan's own decisions.
///
/// # Errors
/// Fails if a program cannot be interpreted, or if a closure [panics](InterpretError::is_panic).
pub fn replay(
    source: &Program,
    plan: &Program,
    bounds: &Bounds,
    mut workload: Option<&mut (dyn Workload + '_)>,
    budget: &Budget,
    context: &mut EvalContext,
) -> Result<Replayed, InterpretError> {
    let mut found = Replayed::default();
    if budget.schedules == 0 {
        return Ok(found);
    }
    let (pair, mut seeds) = (&mut Pair::new(source, plan, bounds, context)?, Seeded::new(budget.seed));
    let channels = channel_names(pair);
    found.coverage.channels = channels.values().map(|name| (name.clone(), 0)).collect();
    while found.coverage.schedules < budget.schedules {
        let mut coverage = found.coverage.clone();
        let clients =
            clients::Clients::new(bounds, workload.as_deref_mut().map(|it| it as _), seeds.next_u64(), &mut coverage);
        let run = schedule::draw(pair, clients, bounds, seeds.next_u64(), budget.steps_max, context)?;
        if run.steps >= budget.steps_max && !std::mem::replace(&mut pair.is_endless, true) {
            continue;
        }
        found.coverage = coverage;
        found.coverage.add(&run, pair, &channels);
        match judge::judge(pair, run, budget, context)? {
            Judgement::Matched => found.matched += 1,
            Judgement::Violated { violation, is_exhaustive } => {
                return Ok(Replayed { violation: Some(violation), is_exhaustive, ..found });
            }
            Judgement::Undecided(limit) => {
                found.undecided += 1;
                found.limit.get_or_insert(format!("in schedule {}, {limit}", found.coverage.schedules));
            }
        }
        if found.undecided == UNDECIDED_MAX {
            break;
        }
    }
    Ok(found)
}

/// Gives each channel and output of the plan a distinct name.
fn channel_names(pair: &Pair) -> BTreeMap<OperatorId, String> {
    let (machine, mut names) = (&pair.plan.machine, BTreeMap::new());
    let mut counts = BTreeMap::<String, usize>::new();
    for id in machine.layout.program.operator_ids() {
        if matches!(machine.layout.op(id).kind(), Kind::Hop | Kind::Move | Kind::Sink) {
            let name = machine.stream_name(id);
            let count = counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
            names.insert(id, if *count == 1 { name } else { format!("{name}#{count}") });
        }
    }
    names
}

impl Coverage {
    /// Adds the faults and the deliveries of a run. The clients count their requests themselves.
    fn add(&mut self, run: &PlanRun, pair: &Pair, names: &BTreeMap<OperatorId, String>) {
        let mut used = BTreeSet::new();
        for event in &run.events {
            match event {
                StepEvent::Take { channel, .. } => {
                    let queue = &pair.plan.machine.layout.channels[*channel];
                    used.extend(queue.position.is_none().then_some(queue.id));
                }
                StepEvent::Output { id, .. } => {
                    used.insert(*id);
                    self.outputs += 1;
                }
                StepEvent::Lose { .. } => self.lost += 1,
                _ => {}
            }
        }
        self.schedules += 1;
        self.crashes += run.script.iter().filter(|action| matches!(action, Action::Crash(_))).count();
        for name in used.iter().filter_map(|id| names.get(id)) {
            *self.channels.entry(name.clone()).or_default() += 1;
        }
    }
}
