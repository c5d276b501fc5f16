//! Pruning of partial placements that cannot reach a given throughput with a given number of instances.
//!
//! The work of a label, plus the least work that its open demands cause, must fit into the instances. Few labels pass if the
//! throughput is near the optimum, so the dynamic program completes for domains that are otherwise too large for it.

use super::metric::Cost;
use super::scope::{Alternative, Need, Scope};
use crate::problem::Implementation;
use std::collections::BTreeMap;

pub(super) struct Capacity<'a> {
    scope: &'a Scope<'a>,
    /// The CPU time of one instance per unit of workload.
    limit_ns: f64,
    instances: f64,
    /// For each site, the least work for filling it, with its share of the work for its inputs.
    completion_ns: Vec<f64>,
    /// For each stream, its readers: the position of their node, and their share of its work.
    readers: Vec<Vec<(u32, f64)>>,
    /// For each stream, the least share that any reader bears.
    least_shares: Vec<f64>,
    /// For each position, the completion of the roots from that node on.
    roots_ns: Vec<f64>,
}

/// Returns the share of an input's work that an alternative bears. The readers of a stream together bear it at most once.
fn share(scope: &Scope, alternative: &Alternative, need: Need) -> f64 {
    let refers = alternative.fill.is_some_and(|fill| scope.metric.problem.means(fill.way) == Implementation::Refer);
    if refers { 0.0 } else { need.share.into() }
}

/// Returns a share of some work. Infinite work, which marks an unfillable site, stays infinite even for a share of 0.
fn part_of(work_ns: f64, share: f64) -> f64 {
    if work_ns.is_finite() { work_ns * share } else { work_ns }
}

impl<'a> Capacity<'a> {
    pub fn of(scope: &'a Scope<'a>, per_s: f64, instances: usize) -> Self {
        let limit_ns = 1e9 / per_s * scope.metric.problem.machines.share;
        let own_ns = |site: u32, position: usize| {
            let mut cost = scope.metric.zero();
            scope.charge(&mut cost, scope.alternative((site, position)));
            // Alternatives share their connections, so these do not add up.
            scope.metric.least_work_ns(&Cost { links: 0, ..cost }, limit_ns)
        };
        let completion_ns = scope.completion_by(own_ns, |_, alternative, need, costs| {
            part_of(costs[need.site as usize], share(scope, alternative, need))
        });
        let mut shares: BTreeMap<(u32, u32, u32), f64> = BTreeMap::new();
        let mut least_shares = vec![1.0f64; scope.streams as usize];
        let read = |need: &Need| scope.sites[need.site as usize].stream;
        for site in &scope.sites {
            for alternative in &site.alternatives {
                for stream in alternative.needs.iter().map(read).filter(|stream| *stream != site.stream) {
                    let needs = alternative.needs.iter().filter(|need| read(need) == stream);
                    let borne: f64 = needs.map(|need| share(scope, alternative, *need)).sum();
                    let most = shares.entry((stream, site.stream, site.node)).or_default();
                    *most = borne.max(*most);
                    least_shares[stream as usize] = borne.min(least_shares[stream as usize]);
                }
            }
        }
        let mut readers = vec![Vec::new(); scope.streams as usize];
        shares.into_iter().for_each(|((stream, _, node), share)| readers[stream as usize].push((node, share)));
        let mut roots_ns = vec![0.0; scope.nodes.len() + 1];
        for (position, node) in scope.nodes.iter().enumerate().rev() {
            let is_unread = |root: &&u32| readers[scope.sites[**root as usize].stream as usize].is_empty();
            let own_ns =
                node.roots.iter().filter(is_unread).map(|root| completion_ns[*root as usize]).fold(0.0, f64::max);
            roots_ns[position] = roots_ns[position + 1] + own_ns;
        }
        Self { scope, limit_ns, instances: instances as f64, completion_ns, readers, least_shares, roots_ns }
    }

    /// Returns the least work that remains once the nodes up to `decided` have demanded the sites `open`.
    pub(crate) fn remaining_ns(&self, decided: u32, open: &[u32]) -> f64 {
        let stream = |site: u32| self.scope.sites[site as usize].stream as usize;
        let mut remaining_ns = self.roots_ns[decided as usize + 1];
        for (position, site) in open.iter().copied().enumerate() {
            if open[..position].iter().any(|earlier| stream(*earlier) == stream(site)) {
                continue;
            }
            let demands = open[position..].iter().filter(|other| stream(**other) == stream(site));
            let work_ns = demands.map(|other| self.completion_ns[*other as usize]).fold(0.0, f64::max);
            // The completions of later readers contain their shares.
            let later: f64 =
                self.readers[stream(site)].iter().filter(|(node, _)| *node > decided).map(|(_, share)| share).sum();
            remaining_ns += part_of(work_ns, (1.0 - later).max(self.least_shares[stream(site)]));
        }
        remaining_ns
    }

    /// Returns whether a placement that costs at least `low` so far, and `remaining_ns` from here on, may fit.
    pub fn admits(&self, low: &Cost, remaining_ns: f64) -> bool {
        /// The relative error of shares, which have single precision.
        const ROUNDING: f64 = 1e-6;
        self.scope.metric.least_work_ns(low, self.limit_ns) + remaining_ns
            <= self.instances * self.limit_ns * (1.0 + ROUNDING)
    }
}
