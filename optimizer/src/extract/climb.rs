//! Hill climbing on a complete plan. It corrects for two effects that the frontiers ignore: the coupling between domains, and the
//! placement of rare streams.

use super::decomposition::cheapest_beside;
use super::incremental_plan::IncrementalPlan;
use super::step::steps;
use crate::limits::CLIMB_STEPS_MAX;
use crate::problem::{HostId, IdVec, Plan, SiteId, WayId};
use crate::relaxation::Relaxation;
use crate::score::{Processes, Score};

/// The exponent that makes the sum of the loads a smooth substitute for their maximum.
const SHARPNESS: i32 = 32;
/// The relative change below which two loads count as equal.
const NOISE: f64 = 1e-9;

/// The objective of a local search.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Aim {
    /// Relieve the busiest processes.
    Balance,
    /// Reduce the total work, then the distance from the source program, without lowering the throughput.
    Simplify,
}

/// Changes one site at a time while that helps, with the hosts and partitions of `score`. Returns the plan if it has changed.
pub(super) fn climb(
    relaxation: &Relaxation,
    processes: &Processes,
    (plan, score): (&Plan, &Score),
    aim: Aim,
) -> Option<Plan> {
    let problem = relaxation.problem;
    let mut draft = IncrementalPlan::of(relaxation, plan, cheapest_beside(relaxation, plan, &relaxation.possible));
    let period_ns = 1e9 / score.per_s;
    let busy_ns = (period_ns * problem.machines.share).max(f64::MIN_POSITIVE);
    // A root process that shares a machine counts as load of the helper there.
    let mut owners: IdVec<HostId, HostId> = problem.hosts.iter().map(|host| host.process).collect();
    for helper in &score.with_root {
        owners.iter_mut().filter(|owner| **owner == problem.root_of[*helper]).for_each(|owner| *owner = *helper);
    }
    let load = |draft: &IncrementalPlan, process: HostId| {
        let of = |process| processes.loads_ns((&draft.totals.tally, problem), process, &score.parts, period_ns);
        let root = if score.with_root.contains(&process) { of(problem.root_of[process]) } else { [0.0; 2] };
        let own = of(process);
        [0, 1].map(|figure| (own[figure] + root[figure]) / busy_ns)
    };
    let mut loads: IdVec<HostId, [f64; 2]> = problem.hosts.ids().map(|process| load(&draft, process)).collect();
    let unused: Vec<HostId> =
        problem.hosts.ids().filter(|host| score.parts[problem.hosts[*host].process] == 0).collect();
    let (mut candidates, mut changed, mut tried) = (Vec::new(), Vec::new(), 0);
    let (mut is_improved, mut has_changed) = (true, false);
    while std::mem::take(&mut is_improved) {
        let mut sites: Vec<SiteId> = problem.sites.ids().filter(|site| draft.ways[*site] != WayId::NONE).collect();
        // The limit on steps may end a round early, so the busiest processes come first.
        let heat = |site: &SiteId| owners.find(problem.sites[*site].host).map_or(0.0, |owner| loads[*owner][0]);
        sites.sort_by(|one, other| heat(other).total_cmp(&heat(one)));
        for site in sites {
            if draft.ways[site] == WayId::NONE || tried > CLIMB_STEPS_MAX {
                continue;
            }
            steps(relaxation, &draft, site, &mut candidates);
            for step in &candidates {
                tried += 1;
                let tie_break_cost = draft.totals.tally.tie_break_cost;
                if !draft.take_step(*step) || unused.iter().any(|host| draft.totals.tally.sites[*host] > 0) {
                    draft.undo();
                    continue;
                }
                changed.clear();
                for process in draft.totals.touched().map(|slot| owners[problem.slots[slot].host]) {
                    if changed.iter().all(|(known, _)| *known != process) {
                        changed.push((process, load(&draft, process)));
                    }
                }
                let change = |figure: &dyn Fn([f64; 2]) -> f64| {
                    changed.iter().map(|(process, new)| figure(*new) - figure(loads[*process])).sum::<f64>()
                };
                let is_better = match aim {
                    Aim::Balance => change(&|[hottest, _]| hottest.powi(SHARPNESS)) < -1e-6,
                    Aim::Simplify => {
                        let (work, is_plainer) =
                            (change(&|[_, total]| total), draft.totals.tally.tie_break_cost < tie_break_cost);
                        changed.iter().all(|(_, [hottest, _])| *hottest <= 1.0 + NOISE / 100.0)
                            && (work < -NOISE || work < NOISE / 100.0 && is_plainer)
                    }
                };
                if is_better {
                    draft.settle();
                    changed.iter().for_each(|(process, new)| loads[*process] = *new);
                    (is_improved, has_changed) = (true, true);
                    break;
                }
                draft.undo();
            }
        }
    }
    relaxation.plan(&draft.ways).filter(|plan| has_changed && !plan.is_cyclic(problem))
}
