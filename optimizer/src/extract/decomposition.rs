//! The frontiers of all domains, and their combination into plans and bounds.
//!
//! Throughput is the minimum over the domains, and machines are a sum. So the best use of the machines is found greedily: the
//! slowest domain gets more until the next step does not fit.

use super::frontier::{Frontier, Row, bound_within};
use super::labels::{Pruning, Solution, solve};
use super::partition::Partition;
use super::scope::{Context, Fill, Half, Scope};
use crate::goal::Interrupt;
use crate::problem::{Channels, Form, IdVec, Plan, SiteId, WayId};
use crate::relaxation::{Mask, NsPrices, Relaxation};
use rustc_hash::FxHashMap;

/// The price of work at a host that no chosen placement uses.
const UNUSED_PRICE: f64 = 1e6;

/// A problem that is divided into domains, with the frontier of each.
pub(super) struct Decomposition<'a> {
    relaxation: &'a Relaxation<'a>,
    context: Context<'a>,
    partition: Partition,
    mask: Mask,
    /// For each domain, the ways of each channel that it must send.
    exports: Vec<Vec<Vec<(SiteId, WayId)>>>,
    pub frontiers: Vec<Frontier<'a>>,
}

/// A division of the machines among the domains.
pub(super) struct Allotment {
    /// The throughput of the slowest domain.
    pub per_s: f64,
    /// The fewest instances with which each domain reaches it.
    pub instances: Vec<usize>,
}

impl<'a> Decomposition<'a> {
    /// Solves each domain with at most `labels_max` labels, or by cuts if that is 0 or [`Pruning::Similar`] gives up.
    ///
    /// Returns `None` if another pruning gives up or is interrupted.
    pub fn of(
        context: Context<'a>,
        (partition, mask): (Partition, Mask),
        (pruning, labels_max): (Pruning, usize),
        interrupt: Option<&Interrupt>,
    ) -> Option<Self> {
        let (relaxation, problem) = (context.relaxation, context.relaxation.problem);
        let channels = Channels::of(problem, |way| mask.allows(way));
        let mut exports = vec![Vec::new(); partition.sites.len()];
        for forms in &channels.forms {
            let ways: Vec<(SiteId, WayId)> = forms.iter().flat_map(|form| &channels.ways[form]).copied().collect();
            let mut senders = ways.iter().map(|(site, way)| partition.sender(problem, *site, *way));
            if let Some(Some(sender)) = senders.next()
                && senders.all(|other| other == Some(sender))
                && channels.is_needed(forms)
            {
                exports[sender].push(ways);
            }
        }
        let frontiers = exports.iter().enumerate().map(|(domain, exports)| {
            let scope = Scope::of(context, &mask, (&partition, domain), exports);
            let mut solution =
                match (labels_max > 0).then(|| solve(&scope, None, (pruning, labels_max), interrupt)).flatten() {
                    Some(solution) => solution,
                    None if labels_max == 0 || pruning == Pruning::Similar => Solution::default(),
                    None => return None,
                };
            relaxation.count(solution.work);
            let is_complete = solution.lower_bounds.is_some();
            if !is_complete && labels_max > 0 && pruning == Pruning::Any && mask == relaxation.possible {
                // Most states differ only in their keys, and a relaxation without keys still gives a bound.
                let relaxed =
                    Scope::of(Context { ignores_keys: true, ..context }, &mask, (&partition, domain), exports);
                solution.lower_bounds =
                    solve(&relaxed, None, (Pruning::Similar, labels_max), interrupt).and_then(|it| it.lower_bounds);
            }
            Some(Frontier::of(scope, solution, is_complete))
        });
        let frontiers = frontiers.collect::<Option<_>>()?;
        Some(Self { relaxation, context, partition, mask, exports, frontiers })
    }

    /// Divides `machines`, each of which has so many `cores`, so that the least `figure` of any domain is highest.
    pub(crate) fn allot(&mut self, machines: usize, cores: usize, figure: impl Fn(&Row) -> f64) -> Allotment {
        let figure = |frontier: &mut Frontier, machines: usize| figure(frontier.row_on(machines, cores));
        let mut instances = vec![0; self.frontiers.len()];
        let mut figures: Vec<f64> = self.frontiers.iter_mut().map(|frontier| figure(frontier, 0)).collect();
        let mut spare = machines;
        while let Some(slowest) = (0..figures.len()).min_by(|one, other| figures[*one].total_cmp(&figures[*other])) {
            let (frontier, now) = (&mut self.frontiers[slowest], figures[slowest]);
            let mut more = (1..=spare).take_while(|_| now.is_finite());
            let Some(more) = more.find(|more| figure(frontier, instances[slowest] + more) > now) else { break };
            (instances[slowest], spare) = (instances[slowest] + more, spare - more);
            figures[slowest] = figure(frontier, instances[slowest]);
        }
        let per_s = figures.into_iter().fold(f64::INFINITY, f64::min);
        for (frontier, instances) in self.frontiers.iter_mut().zip(&mut instances) {
            *instances = (0..*instances).find(|fewer| figure(frontier, *fewer) >= per_s).unwrap_or(*instances);
        }
        Allotment { per_s, instances }
    }

    /// Returns an upper bound on the throughput of plans with the given number of machines, each with so many `cores`.
    pub fn bound_per_s(&mut self, machines: usize, cores: usize) -> f64 {
        let target = self.relaxation.problem.machines;
        let total_ns = || self.frontiers.iter().map(Frontier::least_total_ns).fold(0.0, |sum, ns| sum + ns);
        let of_cores = if target.is_one_box { 1e9 * target.cores / total_ns() } else { f64::INFINITY };
        self.allot(machines, cores, |row| row.bound_per_s).per_s.min(of_cores)
    }

    /// Returns an upper bound for `machines` that is at least `per_s`, from the placements that may be faster than that.
    ///
    /// Only the domain with the least headroom is solved again. It gets the machines that the others do not need for `per_s`.
    pub(crate) fn bound_above(
        &mut self,
        per_s: f64,
        machines: usize,
        labels_max: usize,
        interrupt: Option<&Interrupt>,
    ) -> f64 {
        let fewest = |frontier: &mut Frontier| (0..=machines).find(|count| frontier.row(*count).bound_per_s > per_s);
        let Some(needs) = self.frontiers.iter_mut().map(fewest).collect::<Option<Vec<usize>>>() else { return per_s };
        let Some(spare) = machines.checked_sub(needs.iter().sum()) else { return per_s };
        let busy = self.frontiers.iter_mut().enumerate().filter(|(_, frontier)| frontier.has_hosts());
        // A domain without a bound of its own comes first.
        let rooms = busy.map(|(domain, frontier)| {
            let bound_per_s = frontier.row(needs[domain] + spare).bound_per_s;
            (if bound_per_s.is_finite() { bound_per_s } else { 0.0 }, domain)
        });
        let Some((_, domain)) = rooms.min_by(|one, other| one.0.total_cmp(&other.0)) else { return f64::INFINITY };
        // The bound that ignores keys is weaker, but has far fewer states.
        let found = [false, true].into_iter().find_map(|ignores_keys| {
            let context = Context { ignores_keys, ..self.context };
            let scope = Scope::of(context, &self.mask, (&self.partition, domain), &self.exports[domain]);
            bound_within(&scope, (per_s, needs[domain] + spare), labels_max, interrupt)
        });
        found.unwrap_or(f64::INFINITY)
    }

    fn fills<'s>(&'s self, picks: &'s [usize]) -> impl Iterator<Item = Fill> + 's {
        self.frontiers.iter().zip(picks).flat_map(|(frontier, pick)| frontier.placements[*pick].fills.iter().copied())
    }

    /// Returns the forms that the picked placements send, and those that they receive.
    pub fn forms(&self, picks: &[usize]) -> [Vec<Form>; 2] {
        let problem = self.relaxation.problem;
        [Half::Receiving, Half::Sending].map(|other| {
            let halves = self.fills(picks).filter(|fill| fill.half != other && fill.half != Half::Closing);
            halves.filter_map(|fill| problem.form(fill.site, fill.way)).collect()
        })
    }

    /// Joins one placement of each domain. If two disagree on a form, the sender adds the operators that the receiver expects.
    pub fn assemble(&self, picks: &[usize]) -> Option<Plan> {
        let (relaxation, problem) = (self.relaxation, self.relaxation.problem);
        let mut partial = Plan(IdVec::filled(WayId::NONE, problem.sites.len()));
        let mut sent_from = FxHashMap::default();
        for Fill { site, way, half } in self.fills(picks) {
            if half == Half::Sending {
                sent_from.insert(problem.form(site, way), problem.needs(way)[0]);
            } else {
                partial.0[site] = way;
            }
        }
        for Fill { site, way, .. } in self.fills(picks).filter(|it| matches!(it.half, Half::Receiving | Half::Closing))
        {
            // The receiver has only chosen a site. Connect it to the sender's.
            let closeness = |other: &WayId| {
                let (form, from) = (problem.form(site, *other), problem.needs(*other)[0]);
                (sent_from.get(&form) != Some(&from), partial.0[from] == WayId::NONE, form != problem.form(site, way))
            };
            let cut = problem.ways(site).filter(|it| self.mask.allows(*it) && problem.form(site, *it).is_some());
            let best = cut.min_by_key(closeness).filter(|best| partial.0[problem.needs(*best)[0]] != WayId::NONE);
            partial.0[site] = best.unwrap_or(WayId::NONE);
        }
        let plan = relaxation.plan(&partial.0).or_else(|| {
            let mut mask = self.mask.clone();
            relaxation.running(&partial).into_iter().for_each(|(stream, site)| relaxation.pin(&mut mask, stream, site));
            loop {
                let plan = relaxation.plan(&cheapest_beside(relaxation, &partial, &mask))?;
                let twice = relaxation.multiply_placed(&plan);
                if twice.is_empty() {
                    return Some(plan);
                }
                twice.iter().for_each(|(stream, sites)| relaxation.pin(&mut mask, *stream, sites[0]));
            }
        })?;
        (!plan.is_cyclic(problem)).then_some(plan)
    }
}

/// Returns the cheapest way to fill each site, if the sites of `plan` are free and hosts that it does not use are avoided.
pub(super) fn cheapest_beside(relaxation: &Relaxation, plan: &Plan, mask: &Mask) -> IdVec<SiteId, WayId> {
    let problem = relaxation.problem;
    let mut of_hosts = IdVec::filled(UNUSED_PRICE, problem.hosts.len());
    plan.used().for_each(|(site, _)| of_hosts.find_mut(problem.sites[site].host).into_iter().for_each(|it| *it = 1.0));
    let uniform = NsPrices { host: IdVec::filled(0.0, problem.hosts.len()), pool: 0.0, machine: 1.0, cores: 0.0 };
    let mut prices = relaxation.of_one_part(&uniform);
    prices.iter_mut().zip(&problem.slots).for_each(|(price, slot)| price.hottest *= of_hosts[slot.host]);
    relaxation.solve_beside(&prices, plan, mask)
}
