//! The best plan for one number of machines.

use crate::extract::Task;
use crate::extract::climb::{Aim, climb};
use crate::extract::sparse_tally::SparseTally;
use crate::goal::{Constraints, Objective};
use crate::problem::Plan;
use crate::relaxation::Relaxation;
use crate::score::{Processes, Score};
use std::cell::OnceCell;
use std::rc::Rc;

/// A plan whose numbers of partitions have not been chosen yet.
pub(crate) struct Shape {
    pub plan: Plan,
    /// True if the plan has no helpers.
    pub is_plain: bool,
    tally: SparseTally,
    /// A lower bound on the latency, or 0 if latency does not count.
    latency_least_ns: f64,
    /// The latency that the task reports. It is expensive, and hardly depends on the partitions.
    latency_ns: OnceCell<f64>,
}

/// A shape with its numbers of partitions and the resulting score.
#[derive(Clone)]
pub(crate) struct Scored {
    pub shape: Rc<Shape>,
    pub score: Score,
}

/// The best shape offered so far for one number of machines.
pub(in crate::extract) struct Best<'a> {
    relaxation: &'a Relaxation<'a>,
    task: &'a Task<'a>,
    processes: &'a Processes,
    /// The ranking within one number of machines: by latency if that is the objective, otherwise by throughput.
    pub constraints: Constraints,
    pub machines: u64,
    pub found: Option<Scored>,
}

impl<'a> Best<'a> {
    pub fn new(relaxation: &'a Relaxation<'a>, task: &'a Task<'a>, processes: &'a Processes, machines: u64) -> Self {
        let constraints = match task.constraints.objective {
            Objective::Latency => task.constraints,
            _ => Constraints { latency_ns_max: task.constraints.latency_ns_max, ..Constraints::THROUGHPUT },
        };
        Self { relaxation, task, processes, constraints, machines, found: None }
    }

    /// Returns a copy with the same settings and no plan.
    pub fn fresh(&self) -> Self {
        Self { found: None, ..*self }
    }

    pub fn shape(&self, plan: Plan) -> Rc<Shape> {
        let (relaxation, problem) = (self.relaxation, self.relaxation.problem);
        let is_plain =
            plan.used().all(|(site, _)| problem.hosts.find(problem.sites[site].host).is_none_or(|it| it.is_root));
        let latency_least_ns = if self.constraints.needs_latency() { relaxation.latency_least_ns(&plan) } else { 0.0 };
        Rc::new(Shape {
            tally: SparseTally::of(relaxation.tally(&plan)),
            plan,
            is_plain,
            latency_least_ns,
            latency_ns: OnceCell::new(),
        })
    }

    /// Returns the throughput that another plan must reach to compete.
    pub(crate) fn per_s_to_beat(&self) -> f64 {
        match self.found.as_ref().filter(|found| found.score.keeps(&self.constraints)) {
            Some(_) if self.constraints.objective == Objective::Latency => 1e9 / self.constraints.period_ns_max,
            Some(found) => found.score.per_s,
            None => 0.0,
        }
    }

    /// Keeps `shape` if it is better than the best so far, and returns whether it was kept.
    pub fn offer(&mut self, shape: &Rc<Shape>) -> bool {
        let (problem, constraints) = (self.relaxation.problem, &self.constraints);
        let tally = shape.tally.expand(problem);
        let mut latency_ns = shape.latency_ns.get().copied().unwrap_or(shape.latency_least_ns);
        if let Some(found) = self.found.as_ref().filter(|found| found.score.keeps(constraints)) {
            let is_objective = constraints.objective == Objective::Latency;
            let latency_ns_max =
                if is_objective { found.score.latency_ns * (1.0 + 1e-9) } else { constraints.latency_ns_max };
            let limit_ns = 1e9 / self.per_s_to_beat() * problem.machines.share * (1.0 + 1e-9);
            if latency_ns > latency_ns_max || tally.parts_within(problem, limit_ns, self.machines).is_none() {
                return false;
            }
        }
        let mut score = Score { latency_ns, ..tally.score_within(problem, constraints, self.machines) };
        let is_better =
            |score: &Score| self.found.as_ref().is_none_or(|it| score.rank(constraints) < it.score.rank(constraints));
        if score.per_s == 0.0 || !is_better(&score) {
            return false;
        }
        if constraints.needs_latency() {
            latency_ns = *shape.latency_ns.get_or_init(|| (self.task.latency_ns)(&shape.plan, &score));
            score.latency_ns = latency_ns;
        }
        let is_better = is_better(&score);
        if is_better {
            self.found = Some(Scored { shape: shape.clone(), score });
        }
        is_better
    }

    /// Offers the result of a local search from the best plan, and returns whether it is better.
    pub fn climb(&mut self, aim: Aim) -> bool {
        let Some(Scored { shape, score }) = self.found.as_ref().filter(|found| found.score.per_s.is_finite()) else {
            return false;
        };
        let plan = climb(self.relaxation, self.processes, (&shape.plan, score), aim);
        plan.is_some_and(|plan| self.offer(&self.shape(plan)))
    }
}
