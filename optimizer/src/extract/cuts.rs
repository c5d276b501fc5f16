//! A heuristic for domains that are too large for the dynamic program. It divides the dataflow into consecutive sections, whose
//! boundaries are the *cuts*.
//!
//! Each section prefers one host. Work elsewhere gets a higher price, one linear pass finds a cheap placement at these
//! prices, and the cuts are moved until the loads are balanced.

use super::fillings::{Chosen, STEPS_MAX};
use super::labels::Placement;
use super::scope::{Alternative, Need, Scope};
use crate::problem::HostId;
use std::ops::ControlFlow;

/// The kinds of hosts: root processes, a first and any further single helper, and partitioned helpers.
const KINDS: usize = 4;
const ROOT: usize = 0;
const SPLIT: usize = 3;
/// The price of work at another host of the layout than the preferred one, and at a host outside the layout.
const PRICES: [f64; 2] = [3.0, 30.0];
/// The number of times that the cuts of a layout are moved.
const ROUNDS: usize = 6;

/// The sections in the order of the scope's nodes, each with its kind of host and its number of instances.
type Layout = Vec<(usize, usize)>;

/// The loads of a scope's alternatives, by kind of host.
pub(super) struct Cuts {
    loads: Vec<Vec<[f64; KINDS]>>,
    has_kind: [bool; KINDS],
}

impl Cuts {
    pub fn of(scope: &Scope) -> Self {
        let (metric, problem) = (&scope.metric, scope.metric.problem);
        let kind = |id: HostId| {
            let host = problem.hosts[id];
            let earlier = metric.hosts.iter().filter(|other| **other < id).map(|other| problem.hosts[*other]);
            let mut earlier = earlier.filter(|other| other.domain == host.domain);
            match (host.is_root, host.is_split) {
                (true, _) => ROOT,
                (_, true) => SPLIT,
                _ => 1 + usize::from(earlier.any(|other| !other.is_root && !other.is_split)),
            }
        };
        let loads = |alternative: &Alternative| {
            let mut loads = [0.0; KINDS];
            let amounts = alternative.fill.iter().flat_map(|fill| problem.amounts(fill.way));
            for amount in amounts.filter(|amount| metric.contains(amount.slot)) {
                loads[kind(problem.slots[amount.slot].host)] += metric.typical_ns(amount.slot, amount.hottest_ns);
            }
            loads
        };
        let loads = scope.sites.iter().map(|site| site.alternatives.iter().map(loads).collect()).collect();
        Self { loads, has_kind: std::array::from_fn(|wanted| metric.hosts.iter().any(|host| kind(*host) == wanted)) }
    }

    /// Returns placements for `count` instances per member. Above 6 it skips counts that are not powers of two, since their cuts would
    /// hardly differ.
    pub fn placements(&self, scope: &Scope, count: usize) -> Vec<Placement> {
        let singles = |count: usize| (0..count).map(|kind| (kind, 1));
        let mut layouts: Vec<Layout> = Vec::new();
        if count <= SPLIT {
            layouts.push(singles(count).collect());
        }
        if count == 2 {
            layouts.push(singles(count).rev().collect());
        }
        if count == 1 {
            layouts.push(vec![(SPLIT, 1)]);
        }
        for single in (1..SPLIT.min(count)).filter(|_| count <= 6 || count.is_power_of_two()) {
            layouts.push(singles(single).chain([(SPLIT, count - single)]).collect());
            layouts.push([(SPLIT, count - single)].into_iter().chain(singles(single)).collect());
        }
        layouts.retain(|layout| layout.iter().all(|(kind, _)| *kind == ROOT || self.has_kind[*kind]));
        let mut found: Vec<Placement> = Vec::new();
        for layout in &layouts {
            let mut lengths: Vec<f64> = layout.iter().map(|(_, instances)| *instances as f64).collect();
            for _ in 0..if layout.len() > 1 { ROUNDS } else { 1 } {
                let Some((placement, loads)) = self.place(scope, layout, &lengths) else { break };
                if found.iter().all(|known| known.fills != placement.fills) {
                    found.push(placement);
                }
                let mean_ns = layout.iter().map(|(kind, _)| loads[*kind]).sum::<f64>() / count as f64;
                for (length, (kind, instances)) in lengths.iter_mut().zip(layout).filter(|_| mean_ns > 0.0) {
                    *length *= (mean_ns * *instances as f64 / loads[*kind]).clamp(0.25, 2.0);
                }
            }
        }
        found
    }

    /// Finds a cheap placement for sections of the given relative lengths, and returns it with the load of each kind of host.
    fn place(&self, scope: &Scope, layout: &Layout, lengths: &[f64]) -> Option<(Placement, [f64; KINDS])> {
        let mut others = [PRICES[1]; KINDS];
        others[ROOT] = 2.0 * PRICES[0];
        layout.iter().for_each(|(kind, _)| others[*kind] = PRICES[0]);
        let (mut prices, mut end) = (Vec::new(), 0.0);
        for ((kind, _), length) in layout.iter().zip(lengths) {
            end += length / lengths.iter().sum::<f64>();
            let section: [f64; KINDS] = std::array::from_fn(|other| if other == *kind { 1.0 } else { others[other] });
            prices.resize((end * scope.nodes.len() as f64).ceil() as usize, section);
        }
        let price = |site: u32, position: usize| {
            let (local, loads) = (&scope.sites[site as usize], &self.loads[site as usize][position]);
            let load = loads.iter().zip(&prices[local.node as usize]).map(|(ns, price)| ns * price).sum::<f64>();
            load.max(0.0) + local.tie_break as f64 * scope.metric.busy_ns * 1e-9
        };
        let chosen = cheapest(scope, price)?;
        let mut loads = [0.0; KINDS];
        for (site, position) in &chosen {
            loads.iter_mut().zip(self.loads[*site as usize][*position]).for_each(|(sum, ns)| *sum += ns);
        }
        let all = scope.filling(&chosen);
        Some((Placement { fills: all.fills.to_vec(), cost: all.cost }, loads))
    }
}

/// Decides each node greedily. An input that another reader already demands is free.
fn cheapest(scope: &Scope, price: impl Fn(u32, usize) -> f64) -> Option<Vec<(u32, usize)>> {
    let completion = scope.completion(&price);
    let mut is_open = vec![false; scope.sites.len()];
    let mut is_pinned = vec![false; scope.streams as usize];
    let mut all = Vec::new();
    for node in &scope.nodes {
        node.roots.iter().for_each(|root| is_open[*root as usize] = true);
        let mut demanded: Vec<u32> = node.sites.iter().copied().filter(|site| is_open[*site as usize]).collect();
        demanded.sort_by(|one, other| completion[*other as usize].total_cmp(&completion[*one as usize]));
        let cheapest_first = |site: u32, chosen: &Chosen| {
            let local = &scope.sites[site as usize];
            let input = |need: &Need| {
                let read = &scope.sites[need.site as usize];
                match (read.node == local.node, is_open[need.site as usize]) {
                    (true, _) if chosen.iter().any(|(known, _)| *known == need.site) => 0.0,
                    (false, true) => 0.0,
                    (false, false) if read.is_rigid && is_pinned[read.stream as usize] => f64::INFINITY,
                    _ => scope.attributed(local, *need, &completion),
                }
            };
            let cost =
                |(position, it): (usize, &Alternative)| price(site, position) + it.needs.iter().map(input).sum::<f64>();
            let mut costs: Vec<(f64, usize)> = local.alternatives.iter().enumerate().map(cost).zip(0..).collect();
            costs.sort_by(|one, other| one.0.total_cmp(&other.0));
            costs.into_iter().filter(|(cost, _)| cost.is_finite()).map(|(_, position)| position).collect()
        };
        let mut first = None;
        scope.each_filling((&demanded, STEPS_MAX), cheapest_first, |chosen| {
            first = Some(chosen.to_vec());
            ControlFlow::Break(())
        });
        for choice in first? {
            for need in &scope.alternative(choice).needs {
                let read = &scope.sites[need.site as usize];
                is_open[need.site as usize] = true;
                is_pinned[read.stream as usize] |= read.is_rigid;
            }
            all.push(choice);
        }
    }
    Some(all)
}
