//! Enumeration of *fillings*. A filling decides the demanded sites of one node: where its operator runs, and how the result reaches
//! each reader.

use super::metric::Cost;
use super::scope::{Alternative, Fill, Scope};
use std::ops::ControlFlow;
use std::rc::Rc;

/// The number of partial fillings after which the search of one node gives up.
pub(super) const STEPS_MAX: usize = 10_000;

/// Sites, each with the position of its chosen alternative.
pub(super) type Chosen = [(u32, usize)];

/// One complete decision of a node.
pub(super) struct Filling {
    pub fills: Rc<[Fill]>,
    /// The sites of other nodes that it demands, ascending.
    pub needs: Vec<u32>,
    pub cost: Cost,
}

/// A depth-first search over the fillings of a node.
struct Search<'a, A, V> {
    scope: &'a Scope<'a>,
    open: Vec<u32>,
    chosen: Vec<(u32, usize)>,
    steps_left: usize,
    alternatives: A,
    visit: V,
}

impl Scope<'_> {
    pub fn alternative(&self, (site, position): (u32, usize)) -> &Alternative {
        &self.sites[site as usize].alternatives[position]
    }

    /// Calls `visit` with each filling of `demanded`, whose last site is decided first. Returns whether `steps_max`
    /// sufficed to visit all.
    ///
    /// `alternatives` lists the alternatives to try for a site, in order.
    pub(crate) fn each_filling(
        &self,
        (demanded, steps_max): (&[u32], usize),
        alternatives: impl Fn(u32, &Chosen) -> Vec<usize>,
        visit: impl FnMut(&Chosen) -> ControlFlow<()>,
    ) -> bool {
        let tokens = demanded.iter().filter(|site| self.sites[**site as usize].is_token);
        let chosen = tokens.map(|token| (*token, 0)).collect();
        Search { scope: self, open: demanded.to_vec(), chosen, steps_left: steps_max, alternatives, visit }
            .run()
            .is_continue()
    }

    /// Returns the demands, decisions and cost of one filling.
    pub fn filling(&self, chosen: &Chosen) -> Filling {
        let (mut needs, mut cost) = (Vec::new(), self.metric.zero());
        for choice in chosen {
            let (local, alternative) = (&self.sites[choice.0 as usize], self.alternative(*choice));
            cost.hosts |= local.host_bit;
            cost.tie_break += local.tie_break;
            self.charge(&mut cost, alternative);
            let read = alternative.needs.iter().map(|need| need.site);
            needs.extend(read.filter(|need| self.sites[*need as usize].node != local.node));
        }
        needs.sort_unstable();
        needs.dedup();
        Filling { fills: chosen.iter().filter_map(|choice| self.alternative(*choice).fill).collect(), needs, cost }
    }

    /// Returns the fillings that no other with the same or weaker demands dominates, and whether the search was complete.
    pub(crate) fn best_fillings(&self, demanded: &[u32], steps_max: usize) -> (Vec<Filling>, bool) {
        let (mut all, is_complete) = self.all_fillings(demanded, steps_max);
        all.sort_by_key(|filling| (filling.cost.work, filling.cost.tie_break));
        let mut kept: Vec<Filling> = Vec::new();
        for filling in all {
            let is_met = |need: &u32| filling.needs.contains(need) || self.is_implied(*need, &filling.needs);
            if !kept.iter().any(|other| other.needs.iter().all(is_met) && other.cost.dominates(&filling.cost)) {
                kept.push(filling);
            }
        }
        (kept, is_complete)
    }

    /// Returns all fillings, and whether the search was complete.
    pub(crate) fn all_fillings(&self, demanded: &[u32], steps_max: usize) -> (Vec<Filling>, bool) {
        let mut all = Vec::new();
        let every = |site: u32, _: &Chosen| (0..self.sites[site as usize].alternatives.len()).collect();
        let is_complete = self.each_filling((demanded, steps_max), every, |chosen| {
            all.push(self.filling(chosen));
            ControlFlow::Continue(())
        });
        (all, is_complete)
    }
}

impl<A: Fn(u32, &Chosen) -> Vec<usize>, V: FnMut(&Chosen) -> ControlFlow<()>> Search<'_, A, V> {
    fn run(&mut self) -> ControlFlow<()> {
        if self.steps_left == 0 {
            return ControlFlow::Break(());
        }
        self.steps_left -= 1;
        let Some(site) = self.open.iter().rev().copied().find(|site| self.choice(*site).is_none()) else {
            return (self.visit)(&self.chosen);
        };
        let (scope, open) = (self.scope, self.open.len());
        let node = scope.sites[site as usize].node;
        for position in (self.alternatives)(site, &self.chosen) {
            let alternative = scope.alternative((site, position));
            let inner = alternative.needs.iter().map(|need| need.site);
            let inner = inner.filter(|need| scope.sites[*need as usize].node == node);
            let is_missing = |need: u32| scope.sites[need as usize].is_token && self.choice(need).is_none();
            if alternative.runs && self.has_run(site) || inner.clone().any(|it| is_missing(it) || self.reads(it, site))
            {
                continue;
            }
            self.open.extend(inner);
            self.chosen.push((site, position));
            self.run()?;
            self.chosen.pop();
            self.open.truncate(open);
        }
        ControlFlow::Continue(())
    }

    fn choice(&self, site: u32) -> Option<&Alternative> {
        self.chosen.iter().find(|(known, _)| *known == site).map(|choice| self.scope.alternative(*choice))
    }

    /// Returns whether the operator of the site's stream may run only once, and already does.
    fn has_run(&self, site: u32) -> bool {
        let (sites, local) = (&self.scope.sites, &self.scope.sites[site as usize]);
        let is_same = |choice: &&(u32, usize)| sites[choice.0 as usize].stream == local.stream;
        local.is_single && self.chosen.iter().filter(is_same).any(|choice| self.scope.alternative(*choice).runs)
    }

    /// Returns whether `reader` is `site`, or depends on it.
    fn reads(&self, reader: u32, site: u32) -> bool {
        reader == site || self.choice(reader).is_some_and(|it| it.needs.iter().any(|need| self.reads(need.site, site)))
    }
}
