//! All plans of a problem.

use suki_optimizer::Constraints;
use suki_optimizer::problem::{IdVec, Plan, Problem, SiteId, WayId};
use suki_optimizer::relaxation::Relaxation;
use suki_optimizer::score::{Rank, Score};

/// What all plans come to.
pub struct All {
    pub plans: usize,
    /// The best by each of the constraints.
    pub best: Vec<Option<(Rank, Score)>>,
    /// Of those without helpers.
    pub best_plain: Vec<Option<(Rank, Score)>>,
    /// Some of them, in the order in which they come.
    pub sample: Vec<Plan>,
}

/// Looks at all plans; none when there are more than `plans_max`.
pub fn enumerate(relaxation: &Relaxation, all_constraints: &[Constraints], plans_max: usize) -> Option<All> {
    let plan = Plan(IdVec::filled(WayId::NONE, relaxation.problem.sites.len()));
    let none = || vec![None; all_constraints.len()];
    let all = All { plans: 0, best: none(), best_plain: none(), sample: Vec::new() };
    let mut walk = Walk { relaxation, all_constraints, plans_max, steps: plans_max * 50, all, plan };
    walk.fill(relaxation.problem.roots.clone())?;
    Some(walk.all)
}

struct Walk<'a> {
    relaxation: &'a Relaxation<'a>,
    all_constraints: &'a [Constraints],
    plans_max: usize,
    /// So that dead ends do not take for ever either.
    steps: usize,
    all: All,
    plan: Plan,
}

impl Walk<'_> {
    fn problem(&self) -> &Problem {
        self.relaxation.problem
    }

    /// Fills `open` sites, and what they need, in every way; none when there are too many.
    fn fill(&mut self, mut open: Vec<SiteId>) -> Option<()> {
        self.steps = self.steps.checked_sub(1)?;
        let site = loop {
            match open.pop() {
                None => return self.take(),
                Some(site) if self.plan.0[site] == WayId::NONE => break site,
                Some(_) => {}
            }
        };
        for way in self.problem().ways(site) {
            let single = self.problem().is_single[self.problem().sites[site].stream];
            let again = single && self.problem().means(way).runs() && self.runs_already(site);
            if again || self.problem().strong_needs(way).iter().any(|need| self.leads_to(*need, site)) {
                continue;
            }
            self.plan.0[site] = way;
            let needs = open.iter().chain(self.problem().needs(way)).copied().collect();
            self.fill(needs)?;
            self.plan.0[site] = WayId::NONE;
        }
        Some(())
    }

    /// Whether the operator of a site's stream runs at another site.
    fn runs_already(&self, site: SiteId) -> bool {
        let stream = self.problem().sites[site].stream;
        let same = |(other, _): &(SiteId, WayId)| self.problem().sites[*other].stream == stream;
        self.plan.used().filter(same).any(|(_, way)| self.problem().means(way).runs())
    }

    /// Whether `from` reads `to`, by way of what is chosen.
    fn leads_to(&self, from: SiteId, to: SiteId) -> bool {
        let chosen = |site: SiteId| Some(self.plan.0[site]).filter(|way| *way != WayId::NONE).into_iter();
        let needs = |site| chosen(site).flat_map(|way| self.problem().strong_needs(way)).copied();
        suki_ir::reach::reached([from], needs).contains(&to)
    }

    fn take(&mut self) -> Option<()> {
        self.all.plans += 1;
        if self.all.plans > self.plans_max {
            return None;
        }
        let problem = self.relaxation.problem;
        let tally = self.relaxation.tally(&self.plan);
        let at_root = |site: SiteId| problem.hosts.find(problem.sites[site].host).is_none_or(|h| h.is_root);
        let plain = self.plan.used().all(|(site, _)| at_root(site));
        let mut feasible = false;
        for (position, constraints) in self.all_constraints.iter().enumerate() {
            let mut score = tally.score(problem, constraints);
            if score.per_s == 0.0 {
                continue;
            }
            feasible = true;
            if constraints.needs_latency() {
                score.latency_ns = self.relaxation.latency_least_ns(&self.plan);
            }
            let rank = score.rank(constraints);
            let better = |best: &Option<(Rank, Score)>| best.as_ref().is_none_or(|(best, _)| rank < *best);
            if plain && better(&self.all.best_plain[position]) {
                self.all.best_plain[position] = Some((rank, score.clone()));
            }
            if better(&self.all.best[position]) {
                self.all.best[position] = Some((rank, score));
            }
        }
        // More and more rarely: early plans differ in what comes last only.
        if feasible && self.all.plans.is_power_of_two() || self.all.plans.is_multiple_of(997) {
            self.all.sample.push(self.plan.clone());
        }
        Some(())
    }
}
