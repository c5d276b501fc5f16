//! The Pareto-optimal placements of one domain, by dynamic programming over its streams.
//!
//! Streams are decided from the outputs back to the inputs. The *state* of a partial placement is the set of sites that it
//! demands and has not filled yet, so a shared stream is paid once. A *label* is a partial placement with its [`Cost`]. Of two
//! labels in the same state, the one that is worse in every coordinate is dropped.
//!
//! If there are too many labels, nearly equal ones are merged. The survivor keeps the coordinate-wise minimum as a second cost,
//! so the result still bounds every placement. If that does not suffice, labels are discarded and the bound is lost.

use super::capacity::Capacity;
use super::fillings::{Filling, STEPS_MAX};
use super::metric::{Cost, Metric};
use super::scope::{Fill, Scope};
use crate::goal::Interrupt;
use crate::limits::{TOLERANCE_MAX, TOLERANCE_MIN};
use rustc_hash::{FxHashMap, FxHashSet};
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

/// The number of intervals into which each load is divided, so that discarding labels preserves their variety.
const BINS: f64 = 6.0;

/// The factor by which the labels may exceed their limit, if that preserves the bound.
const PEAK: usize = 8;

/// The number of partial fillings that a node may try for each label, so that both limits shrink for larger programs.
const STEPS_PER_LABEL: usize = 20;

/// The number of labels after which a search within a capacity gives up.
const REFUTATION_WORK_MAX: usize = 1_000_000;

/// The labels that the dynamic program may drop.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Pruning {
    /// No labels, because costs do not capture the goal. The search gives up if there are too many.
    Nothing,
    /// Dominated labels. The search gives up if there are too many others.
    Dominated,
    /// Dominated labels, and those that are nearly equal to another. The search gives up if there are still too many.
    Similar,
    /// As many labels as necessary.
    Any,
}

/// A complete placement of a domain.
pub(super) struct Placement {
    pub fills: Vec<Fill>,
    pub cost: Cost,
}

/// The result of the dynamic program.
#[derive(Default)]
pub(super) struct Solution {
    pub placements: Vec<Placement>,
    /// A set of costs such that every placement of the domain costs at least one of them, or `None` if labels were discarded.
    pub lower_bounds: Option<Vec<Cost>>,
    /// The number of labels that were created.
    pub work: usize,
}

/// The decisions of a label, the latest first.
struct Trail {
    fills: Rc<[Fill]>,
    earlier: Option<Rc<Trail>>,
}

/// A partial placement with its cost.
#[derive(Default)]
struct Label {
    state: usize,
    cost: Cost,
    /// A lower bound for this label and all that were merged into it.
    low: Cost,
    trail: Option<Rc<Trail>>,
}

/// The sites that a partial placement demands and has not filled yet.
struct State {
    /// The demanded sites, ascending.
    open: Vec<u32>,
    /// States that differ only in where rare streams are demanded have the same bucket, and their labels compete.
    bucket: usize,
    tie_break: u64,
}

#[derive(Default)]
struct States {
    all: Vec<State>,
    numbers: FxHashMap<Vec<u32>, usize>,
    buckets: FxHashMap<Vec<u32>, usize>,
}

struct Solver<'a> {
    scope: &'a Scope<'a>,
    capacity: Option<&'a Capacity<'a>>,
    pruning: Pruning,
    labels_max: usize,
    states: States,
    /// Sorted by bucket, then by work.
    labels: Vec<Label>,
    /// The relative difference up to which labels are merged, for each set of hosts.
    tolerances: FxHashMap<u64, f64>,
    is_bound: bool,
    work: usize,
}

/// Solves a scope with at most `labels_max` labels. Returns `None` if it gives up or is interrupted.
///
/// With a `capacity`, the result contains and bounds only the placements that fit into it.
pub(super) fn solve<'a>(
    scope: &'a Scope<'a>,
    capacity: Option<&'a Capacity<'a>>,
    (pruning, labels_max): (Pruning, usize),
    interrupt: Option<&Interrupt>,
) -> Option<Solution> {
    let mut states = States::default();
    let start =
        Label { state: states.number(scope, &[]), cost: scope.metric.zero(), low: scope.metric.zero(), trail: None };
    let (tolerances, is_bound) = (FxHashMap::default(), scope.metric.is_faithful());
    let mut solver =
        Solver { scope, capacity, pruning, labels_max, states, labels: vec![start], tolerances, is_bound, work: 0 };
    let mut completion = None;
    for node in 0..scope.nodes.len() {
        if interrupt.is_some_and(Interrupt::is_cancelled) || capacity.is_some() && solver.work > REFUTATION_WORK_MAX {
            return None;
        }
        solver.decide(node as u32)?;
        while solver.labels.len() > labels_max && solver.raise_tolerances() {
            solver.merge();
        }
        if solver.labels.len() > labels_max * if solver.is_bound { PEAK } else { 2 } {
            if pruning != Pruning::Any {
                return None;
            }
            solver.discard(completion.get_or_insert_with(|| {
                scope.completion(|site, at| scope.metric.burden(&scope.filling(&[(site, at)]).cost))
            }));
        }
    }
    let lower_bounds = solver.is_bound.then(|| solver.labels.iter().map(|label| label.low.clone()).collect());
    let placements = solver.labels.into_iter().map(|label| {
        let trail = std::iter::successors(label.trail.as_deref(), |trail| trail.earlier.as_deref());
        Placement { fills: trail.flat_map(|trail| trail.fills.iter().copied()).collect(), cost: label.cost }
    });
    Some(Solution { placements: placements.collect(), lower_bounds, work: solver.work })
}

impl States {
    fn number(&mut self, scope: &Scope, open: &[u32]) -> usize {
        if let Some(number) = self.numbers.get(open) {
            return *number;
        }
        let sites = || open.iter().map(|site| &scope.sites[*site as usize]);
        let essential = open.iter().filter(|site| !scope.is_implied(**site, open));
        let mut classes: Vec<u32> = essential.map(|site| scope.sites[*site as usize].class).collect();
        classes.sort_unstable();
        classes.dedup();
        let next = self.buckets.len();
        let bucket = *self.buckets.entry(classes).or_insert(next);
        self.all.push(State { open: open.to_vec(), bucket, tie_break: sites().map(|site| site.tie_break).sum() });
        self.numbers.insert(open.to_vec(), self.all.len() - 1);
        self.all.len() - 1
    }
}

impl Solver<'_> {
    /// Extends every label by every filling of a node. Returns `None` if it gives up.
    fn decide(&mut self, node: u32) -> Option<()> {
        let (scope, is_exact) = (self.scope, matches!(self.pruning, Pruning::Nothing | Pruning::Dominated));
        let steps_max = STEPS_MAX.min(self.labels_max * STEPS_PER_LABEL);
        let (mut fillings, mut next) = (Vec::new(), States::default());
        let mut by_demand: FxHashMap<Vec<u32>, Range<usize>> = FxHashMap::default();
        let mut transitions: Vec<Option<Vec<(usize, usize)>>> = vec![None; self.states.all.len()];
        let mut extensions = Vec::new();
        for (position, label) in self.labels.iter().enumerate() {
            let of_state = transitions[label.state].get_or_insert_with(|| {
                let open = self.states.all[label.state].open.iter().chain(&scope.nodes[node as usize].roots);
                let (demanded, rest): (Vec<u32>, Vec<u32>) =
                    open.partition(|site| scope.sites[**site as usize].node == node);
                let range = by_demand.entry(demanded).or_insert_with_key(|demanded| {
                    let (found, is_complete) = match self.pruning {
                        Pruning::Nothing => scope.all_fillings(demanded, steps_max),
                        Pruning::Dominated | Pruning::Similar | Pruning::Any => {
                            scope.best_fillings(demanded, steps_max)
                        }
                    };
                    self.is_bound &= is_complete;
                    let start = fillings.len();
                    fillings.extend(found);
                    start..fillings.len()
                });
                let mut open = Vec::new();
                let transition = |filling: usize| {
                    open.clone_from(&rest);
                    open.extend(&fillings[filling].needs);
                    open.sort_unstable();
                    open.dedup();
                    (!scope.has_conflict(&open)).then(|| (filling, next.number(scope, &open)))
                };
                range.clone().filter_map(transition).collect()
            });
            extensions.extend(of_state.iter().map(|(filling, state)| {
                let (added, to) = (&fillings[*filling].cost, &next.all[*state]);
                let tie_break = label.cost.tie_break + added.tie_break + to.tie_break;
                ((to.bucket, label.cost.work.saturating_add(added.work), tie_break), position, *filling, *state)
            }));
            if self.pruning != Pruning::Any && !self.is_bound || is_exact && next.buckets.len() > self.labels_max {
                return None;
            }
        }
        extensions.sort_unstable();
        self.work += extensions.len();
        let (mut kept, mut new) = (Kept::default(), Label::default());
        let mut remaining_ns = vec![None; next.all.len()];
        for ((bucket, ..), label, filling, state) in extensions {
            let (label, Filling { fills, cost, .. }) = (&self.labels[label], &fillings[filling]);
            new.cost.set_sum(&label.cost, cost);
            new.low.set_sum(&label.low, cost);
            if let Some(capacity) = self.capacity {
                let remaining_ns =
                    remaining_ns[state].get_or_insert_with(|| capacity.remaining_ns(node, &next.all[state].open));
                if !capacity.admits(&new.low, *remaining_ns) {
                    continue;
                }
            }
            if self.pruning == Pruning::Nothing || !kept.absorbs(&scope.metric, (bucket, &new), &self.tolerances) {
                let earlier = label.trail.clone();
                let trail =
                    if fills.is_empty() { earlier } else { Some(Rc::new(Trail { fills: fills.clone(), earlier })) };
                kept.push(Label { state, trail, ..std::mem::take(&mut new) });
            }
            if is_exact && kept.labels.len() > self.labels_max {
                return None;
            }
        }
        (self.labels, self.states) = (kept.labels, next);
        Some(())
    }

    /// Raises the tolerance for the sets of hosts that have more than their share of labels. Returns whether it could.
    fn raise_tolerances(&mut self) -> bool {
        let mut counts: BTreeMap<u64, usize> = BTreeMap::new();
        self.labels.iter().for_each(|label| *counts.entry(label.cost.hosts).or_default() += 1);
        let mut is_raised = false;
        for (hosts, _) in counts.iter().filter(|(_, count)| **count * counts.len() > self.labels_max) {
            let tolerance = self.tolerances.entry(*hosts).or_default();
            is_raised |= *tolerance < TOLERANCE_MAX;
            *tolerance = (*tolerance * 2.0).clamp(TOLERANCE_MIN, TOLERANCE_MAX);
        }
        is_raised
    }

    fn merge(&mut self) {
        let mut kept = Kept::default();
        for label in std::mem::take(&mut self.labels) {
            if !kept.absorbs(&self.scope.metric, (self.states.all[label.state].bucket, &label), &self.tolerances) {
                kept.push(label);
            }
        }
        self.labels = kept.labels;
    }

    /// Keeps the labels with the least estimated total work: some for each distribution of that work over the hosts, and some for each
    /// bucket.
    fn discard(&mut self, completion: &[f64]) {
        self.is_bound = false;
        let axes = &self.scope.metric.axes;
        let promise = |label: &Label| {
            let open = self.states.all[label.state].open.iter();
            self.scope.metric.burden(&label.cost) + open.map(|site| completion[*site as usize]).sum::<f64>()
        };
        let mut order: Vec<(f64, usize)> = self.labels.iter().map(promise).zip(0..).collect();
        order.sort_by(|one, other| one.0.total_cmp(&other.0));
        let mut cells: FxHashMap<(u64, Vec<u8>), usize> = FxHashMap::default();
        let mut order: Vec<usize> = order.into_iter().map(|(_, label)| label).collect();
        let mut ranks = vec![0; order.len()];
        for label in &order {
            let cost = &self.labels[*label].cost;
            let loads = || cost.ns.iter().zip(axes).filter(|(_, axis)| axis.slot().is_some()).map(|(ns, _)| *ns);
            let sum: f64 = loads().sum();
            let count =
                cells.entry((cost.hosts, loads().map(|ns| ((ns / sum).sqrt() * BINS) as u8).collect())).or_default();
            ranks[*label] = *count;
            *count += 1;
        }
        let mut buckets = FxHashSet::default();
        let is_first = |label: &usize| {
            buckets.insert((self.labels[*label].cost.hosts, self.states.all[self.labels[*label].state].bucket))
        };
        let firsts: Vec<usize> = order.iter().copied().filter(is_first).take(self.labels_max).collect();
        order.sort_by_key(|label| ranks[*label]);
        order.truncate(self.labels_max);
        order.extend(firsts);
        order.sort_unstable();
        order.dedup();
        self.labels = order.into_iter().map(|label| std::mem::take(&mut self.labels[label])).collect();
    }
}

/// The labels that survive, for labels that arrive sorted by bucket and work.
#[derive(Default)]
struct Kept {
    labels: Vec<Label>,
    bucket: usize,
    /// The hosts and links of each label of `bucket`. Most comparisons need no more, so they read only this array.
    masks: Vec<(u64, u128)>,
    /// The coordinates of each label of `bucket`, one label after the other.
    coordinates: Vec<f64>,
    ceilings: Vec<f64>,
}

impl Kept {
    fn push(&mut self, label: Label) {
        self.masks.push((label.cost.hosts, label.cost.links));
        self.coordinates.extend(&label.cost.ns);
        self.labels.push(label);
    }

    /// Returns whether a kept label can stand for `new`, and lowers its bound if so.
    fn absorbs(&mut self, metric: &Metric, (bucket, new): (usize, &Label), tolerances: &FxHashMap<u64, f64>) -> bool {
        if bucket != self.bucket {
            self.bucket = bucket;
            self.masks.clear();
            self.coordinates.clear();
            return false;
        }
        let tolerance = tolerances.get(&new.cost.hosts).copied().unwrap_or(0.0);
        metric.ceilings((&new.cost, &new.low), tolerance, &mut self.ceilings);
        let (start, width) = (self.labels.len() - self.masks.len(), self.ceilings.len());
        let heavy = metric.links_above(tolerance) & !new.low.links;
        let mut near = None;
        for (index, (hosts, links)) in self.masks.iter().enumerate() {
            let has_other_links = links & !new.cost.links != 0;
            if hosts & !new.cost.hosts != 0 || has_other_links && links & heavy != 0 {
                continue;
            }
            if !self.coordinates[index * width..].iter().zip(&self.ceilings).all(|(ns, ceiling)| ns <= ceiling) {
                continue;
            }
            let dominates = self.labels[start + index].low.dominates(&new.low);
            // The bound of a label with fewer hosts is not weakened for the sake of one with more.
            let is_wanted = dominates || near.is_none() && *hosts == new.cost.hosts;
            if is_wanted && (!has_other_links || metric.are_light(links & !new.low.links, tolerance)) {
                if dominates {
                    return true;
                }
                near = Some(start + index);
            }
        }
        near.inspect(|position| self.labels[*position].low.lower_to(&new.low)).is_some()
    }
}
