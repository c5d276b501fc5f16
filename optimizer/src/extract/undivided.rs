//! Support for plans that divide the work of a root process among several unpartitioned helpers.

use super::Task;
use super::staircase::{Bounds, Staircase, Step};
use super::sweep::{Best, at_partitions, is_worth, levels};
use crate::limits::{GAIN_MIN, MEDIUM_STREAMS_MIN};
use crate::problem::{HostId, IdVec, Implementation, Plan, Problem, StreamId, WayId};
use crate::relaxation::Relaxation;
use crate::score::{Processes, Score};
use std::rc::Rc;

/// A plan without unpartitioned helpers, from which plans with several are derived.
pub(crate) struct Undivided {
    /// The smallest budget that offers those plans.
    pub level: u64,
    pub plan: Plan,
    /// The minimum number of machines for the plan.
    pub machines: u64,
}

/// Returns the plans whose root processes should be divided. There are none unless one helper has been too few for some step.
pub(super) fn undivided(relaxation: &Relaxation, steps: &[Step]) -> Vec<Undivided> {
    let problem = relaxation.problem;
    let first = steps.iter().find(|step| needs_more_helpers(problem, &step.found.score));
    let Some(first) = first.filter(|_| problem.is_single.len() < MEDIUM_STREAMS_MIN) else { return Vec::new() };
    let mut steps = Vec::from_iter(steps);
    steps.dedup_by(|one, other| Rc::ptr_eq(&one.found.shape, &other.found.shape));
    let shapes = steps.iter().map(|step| (step.level.max(first.level), step.found.shape.plan.clone()));
    let has_single_helper = |plan: &Plan| {
        plan.used()
            .any(|(site, _)| problem.hosts.find(problem.sites[site].host).is_some_and(|it| !it.is_root && !it.is_split))
    };
    let mut found: Vec<Undivided> = Vec::new();
    for (level, plan) in at_partitions(relaxation).map(|plan| (first.level, plan)).into_iter().chain(shapes) {
        if !has_single_helper(&plan) && found.iter().all(|known| known.plan != plan) {
            let tally = relaxation.tally(&plan);
            // A partition may share the machine of its root process.
            let parts = problem.hosts.iter().map(|host| u32::from(!host.is_split)).collect();
            found.push(Undivided { level, machines: tally.instances(problem, &parts), plan });
        }
    }
    found
}

/// Returns whether the bottleneck is one process, in a fault domain that already has an unpartitioned helper.
fn needs_more_helpers(problem: &Problem, score: &Score) -> bool {
    let is_single = |host: HostId| score.parts.find(host) == Some(&1);
    let is_neighbor = |host: HostId| {
        problem.hosts[host].domain == problem.hosts[score.bottleneck].domain && !problem.hosts[host].is_root
    };
    is_single(score.bottleneck) && problem.hosts.ids().any(|host| is_single(host) && is_neighbor(host))
}

impl Staircase {
    /// Returns the steps of a problem with a single plan, from `level` on. Each is clearly faster than the steps of this staircase.
    pub(crate) fn faster_steps(&self, relaxation: &Relaxation, task: &Task, level: u64) -> Vec<Step> {
        let (problem, plain) = (relaxation.problem, &self.steps[0].found.score);
        let (processes, budget) = (Processes::of(problem), u64::from(problem.machines.instances_max));
        let plan = Plan(problem.sites.ids().map(|site| problem.ways(site).next().unwrap_or(WayId::NONE)).collect());
        let shape = Best::new(relaxation, task, &processes, budget).shape(plan);
        let mut steps: Vec<Step> = Vec::new();
        for level in levels(plain.machines).skip_while(|it| *it < level).take_while(|it| *it <= budget) {
            let mut best = Best::new(relaxation, task, &processes, level);
            best.found = steps.last().map(|step| step.found.clone());
            steps.extend(
                best.offer(&shape).then_some(best.found).flatten().map(|found| Step::new(problem, level, found)),
            );
        }
        steps.retain(|Step { level, budget, found, .. }| {
            let rivals = self.steps.iter().filter(|other| other.level <= *level).map(|other| &other.found.score);
            let mut rivals = rivals.filter(|other| other.keeps(&task.constraints));
            *budget <= problem.machines_max()
                && is_worth(problem, task, plain, &found.score)
                && rivals.all(|other| other.per_s * GAIN_MIN <= found.score.per_s)
        });
        steps
    }

    /// Replaces the bounds, which assume one unpartitioned helper for each location, by bounds for any number.
    ///
    /// They count only the stateful operators. Each needs its own time, and one that cannot be partitioned needs it in one process.
    pub(crate) fn allow_any_helpers(&mut self, relaxation: &Relaxation, task: &Task) {
        let problem = relaxation.problem;
        let (mut longest_ns, mut total_ns) = (0.0f64, 0.0);
        let mut is_stateful = IdVec::<StreamId, bool>::filled(false, problem.is_single.len());
        for (site, way) in self.steps[0].found.shape.plan.used() {
            let stream = problem.sites[site].stream;
            is_stateful[stream] |= problem.is_single[stream] && problem.means(way) == Implementation::Run;
        }
        for runs in is_stateful.entries().filter(|(_, is)| **is).map(|(stream, _)| &relaxation.runs[stream]) {
            let costs = runs.iter().map(|(site, way)| {
                let (host, amounts) = (problem.sites[*site].host, problem.amounts(*way).iter());
                let own = amounts.filter(|it| matches!(problem.slots[it.slot], slot if slot.host == host && slot.shared.is_none() && !slot.is_kept));
                let is_split = problem.hosts.find(host).is_none_or(|host| host.is_split);
                own.fold([0.0; 2], |[hottest, total], it| [if is_split { 0.0 } else { hottest + it.hottest_ns }, total + it.total_ns])
            });
            let [hottest_ns, own_ns] =
                costs.reduce(|one, other| [0, 1].map(|at| one[at].min(other[at]))).unwrap_or_default();
            (longest_ns, total_ns) = (longest_ns.max(hottest_ns), total_ns + own_ns);
        }
        let per_s = |processes: u64| 1e9 * problem.machines.share / longest_ns.max(total_ns / processes as f64);
        let per_s = (0..=problem.machines_max()).map(|machines| per_s(machines * problem.cores_max())).collect();
        self.bounds.widen(&Bounds { per_s, ..Bounds::of(relaxation, task) });
    }
}
