//! The steps of all searches for one goal: one search for each way of fusing locations and each weighting of the network.
//!
//! A machine computes, sends and receives at the same time, and the slowest of the three limits it. Extraction knows only one
//! load per process, so it gets weighted averages of them. An average is at most the maximum, so each weighting yields bounds
//! for all plans.

use super::Planner;
use super::fusions::helper_fusions;
use super::numbering::Numbering;
use super::relays::Relays;
use super::traffic::Traffic;
use crate::charge::{Charges, NetworkWeights, Prices, state_lock_sizes, state_packed_sizes};
use crate::extract::Task;
use crate::extract::staircase::{Bounds, Staircase, Step};
use crate::goal::{Constraints, Objective};
use crate::helpers::configure_hosts;
use crate::limits::{GAIN_MIN, LABELS_MAX, THROUGHPUT_MAX};
use crate::problem::{HostId, Id as _, Plan, Problem, Source};
use crate::relaxation::Relaxation;
use crate::saturate::Saturated;
use crate::score::Score;
use crate::stop::Stop;
use egg::Id;
use std::rc::Rc;
use suki_cost_model::{Calls, Flush, KeySpread, Target, edge, estimate};
use suki_ir::LocationId;
use suki_rewrites::analyses::space;
use suki_rewrites::analyses::space::{Selection, Site, Space};
use suki_rewrites::decode::{Decoded, Draft, Layout, decode_around};

/// The weights of sending and receiving relative to computing, for targets whose network may be the bottleneck.
const NETWORK_WEIGHTS: [(f64, f64); 5] = [(0.0, 0.0), (2.0, 0.0), (0.0, 2.0), (64.0, 0.0), (0.0, 64.0)];
/// The size of the largest group of colocated locations for which every grouping gets [`LABELS_MAX`] labels.
const FUSED_FULL_MAX: usize = 3;
/// The number of labels for the wide domains of a larger group.
const FUSED_LABELS_MAX: usize = 32;

/// The work that a search spends on each result.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Accuracy {
    /// No plan is decoded, because it may be invalid under a lifted condition. Its latency is a lower bound.
    Score,
    /// Plans are decoded to estimate their latency.
    Plan,
    /// The bounds are also tightened beyond what the search itself needs.
    Bounds,
}

/// The groups of locations that share their root processes, and those that share their helpers too.
pub(super) struct Grouping<'a> {
    fused: &'a [Vec<LocationId>],
    helpers: Vec<Vec<LocationId>>,
    traffic: Rc<Traffic>,
}

impl Grouping<'_> {
    /// Returns the number of labels for each domain, if this is a grouping of one of `fusions`.
    ///
    /// Fused locations with separate helpers form one domain, whose placements multiply with each location. Where many may be fused,
    /// the dynamic program therefore gives up early, and the sweep solves the locations one by one.
    fn labels_max(&self, fusions: &[Vec<Vec<LocationId>>]) -> usize {
        let has_own_helpers = |at: &&LocationId| !self.helpers.iter().any(|group| group[1..].contains(at));
        let is_wide = self.fused.iter().any(|group| group.iter().filter(has_own_helpers).count() >= FUSED_FULL_MAX);
        let has_many = fusions.iter().flatten().any(|group| group.len() > FUSED_FULL_MAX);
        if is_wide && has_many { FUSED_LABELS_MAX } else { LABELS_MAX }
    }
}

/// One way of fusing locations, as a problem.
pub(super) struct Fusion {
    /// The groups of locations that share processes.
    pub fused: Vec<Vec<LocationId>>,
    /// The streams whose messages share a write with others.
    pub piggyback: Vec<Id>,
    pub traffic: Rc<Traffic>,
    pub problem: Problem,
    /// The sites of the problem if they are those of one plan with numbered helpers, instead of those of the e-graph.
    pub numbered: Option<Rc<Space>>,
    charges: Charges,
    helpers: Vec<Vec<LocationId>>,
    network: NetworkWeights,
}

/// The result of all searches.
pub(super) struct Found {
    pub steps: Vec<(Step, Rc<Fusion>)>,
    pub bounds: Bounds,
    pub has_withheld: bool,
    pub ended: Stop,
}

impl Planner<'_> {
    /// Returns a plan as a program, with the partitions of `score` and the declarations of its helpers, and its scopes alone.
    pub(super) fn decode(&self, fusion: &Fusion, selection: &Selection, score: &Score) -> (Decoded, Option<Draft>) {
        let (encoded, space) = (&self.saturated.encoded, self.saturated.space_or(&fusion.numbered));
        let host = |role| fusion.charges.role(role).map(HostId::new);
        let roles = selection.sites().map(|site| space.sites[site].place.role);
        let parts = roles.filter_map(|role| Some((role, score.parts[host(role)?]))).collect();
        let rates = |stream| fusion.traffic.volumes.get(stream).rate.total;
        let layout = Layout { parts: &parts, fused: &fusion.fused, rates: &rates, piggyback: &fusion.piggyback };
        let mut scopes = Draft::of(encoded, space, selection, &parts);
        scopes.iter_mut().for_each(|draft| self.restate_rates(draft));
        let mut decoded = decode_around(scopes.as_ref(), encoded, space, selection, &layout);
        state_packed_sizes(&mut decoded, &fusion.traffic.volumes);
        state_lock_sizes(&mut decoded, &self.saturated.encoded, &fusion.traffic.volumes);
        let helpers: Vec<_> = decoded.helpers.iter().filter_map(|(role, at)| Some((host(*role)?, *at))).collect();
        configure_hosts(&mut decoded.program, &fusion.problem, score, &helpers);
        (decoded, scopes)
    }

    /// Lists each of `fusions` with each way of fusing its helpers, at all rates that plans can have.
    pub(super) fn groupings<'f>(&self, fusions: &'f [Vec<Vec<LocationId>>]) -> Vec<Grouping<'f>> {
        let encoded = &self.saturated.encoded;
        let of = |fused: &'f Vec<Vec<LocationId>>, traffic: Rc<Traffic>| {
            let ways = helper_fusions(encoded.program(), encoded.streams(), fused);
            ways.into_iter().map(move |helpers| Grouping { fused, helpers, traffic: traffic.clone() })
        };
        let traffics = self.traffics().into_iter().map(Rc::new);
        traffics.flat_map(|traffic| fusions.iter().flat_map(move |fused| of(fused, traffic.clone()))).collect()
    }

    /// Searches every way of fusing locations. Returns `None` if no plan fits the budget.
    pub(super) fn search(&self, fusions: &[Vec<Vec<LocationId>>]) -> Option<Found> {
        let tightens = self.accuracy == Accuracy::Bounds;
        let constraints = Constraints::from(self.goal);
        // A latency limit that the fastest plan meets should not change the result.
        let is_limited = constraints.objective != Objective::Latency && constraints.needs_latency();
        let unlimited = is_limited.then_some(Constraints { latency_ns_max: f64::INFINITY, ..constraints });
        let mut steps = Vec::new();
        let mut bounds: Option<Bounds> = None;
        let mut has_withheld = false;
        let mut ended = Stop::LocalOptimum;
        for grouping in self.groupings(fusions) {
            let weights = &NETWORK_WEIGHTS
                [..if self.network_may_be_bottleneck(&grouping.traffic) { NETWORK_WEIGHTS.len() } else { 1 }];
            let labels_max = grouping.labels_max(fusions);
            let mut tightest: Option<Bounds> = None;
            for (sends, receives) in weights.iter().copied() {
                let network = NetworkWeights { sends, receives };
                let fusion = Rc::new(self.fusion(&grouping, network, None));
                for constraints in unlimited.iter().chain([&constraints]) {
                    let search =
                        |relaxation: &Relaxation, task: &Task| Staircase::of(relaxation, task, labels_max, tightens);
                    let Some(mut found) = self.solve(&fusion, constraints, search) else { continue };
                    let numbered = self.with_numbered_helpers(&grouping, &fusion, &found, constraints);
                    if !numbered.is_empty() {
                        self.solve(&fusion, constraints, |relaxation, task| found.allow_any_helpers(relaxation, task));
                    }
                    steps.extend(found.steps.into_iter().map(|step| (step, fusion.clone())).chain(numbered));
                    // The weights also charge the messages that stay within a machine, so they give no bound if there may be any.
                    if fusion.problem.cores_max() == 1 || network == NetworkWeights::default() {
                        tightest.get_or_insert_with(|| found.bounds.clone()).tighten(&found.bounds);
                    }
                    has_withheld |= found.has_withheld;
                    if ended != Stop::Time && found.ended != Stop::LocalOptimum {
                        ended = found.ended;
                    }
                }
            }
            tightest.into_iter().for_each(|tightest| bounds.get_or_insert_with(|| tightest.clone()).widen(&tightest));
        }
        // The rate of keyed partial results is a guess, so a plan must gain clearly from them.
        let is_guessed = |fusion: &Fusion| {
            self.saturated
                .encoded
                .rewriting(&fusion.traffic.volumes.combiners)
                .is_some_and(|it| !it.rewritten.keyed.is_empty())
        };
        let (mut guessed, mut steps): (Vec<_>, Vec<_>) = steps.into_iter().partition(|(_, fusion)| is_guessed(fusion));
        guessed.retain(|(step, _)| {
            let mut rivals =
                steps.iter().filter(|(other, _)| other.level <= step.level && other.found.score.keeps(&constraints));
            rivals.all(|(other, _)| other.found.score.per_s * GAIN_MIN <= step.found.score.per_s)
        });
        steps.append(&mut guessed);
        Some(Found { steps, bounds: bounds?, has_withheld, ended })
    }

    /// Searches the problem of `base` again, without `relays`.
    pub(super) fn steps_without(
        &self,
        relays: &Relays,
        base: &Fusion,
        fusions: &[Vec<Vec<LocationId>>],
    ) -> Vec<(Step, Rc<Fusion>)> {
        let traffic = Rc::new(base.traffic.without(relays));
        let grouping = Grouping { fused: &base.fused, helpers: base.helpers.clone(), traffic };
        let (fusion, labels_max) = (Rc::new(self.fusion(&grouping, base.network, None)), grouping.labels_max(fusions));
        let search = |relaxation: &Relaxation, task: &Task| Staircase::of(relaxation, task, labels_max, false);
        let found = self.solve(&fusion, &Constraints::from(self.goal), search);
        found.into_iter().flat_map(|it| it.steps).map(|step| (step, fusion.clone())).collect()
    }

    /// Returns the steps with several unpartitioned helpers for a location that are faster than those `found` for the e-graph's problem.
    fn with_numbered_helpers(
        &self,
        grouping: &Grouping,
        fusion: &Fusion,
        found: &Staircase,
        constraints: &Constraints,
    ) -> Vec<(Step, Rc<Fusion>)> {
        let Saturated { encoded, space, .. } = &self.saturated;
        if !fusion.fused.is_empty() || encoded.program().has_scopes() {
            return Vec::new();
        }
        let prices = self.prices(&grouping.traffic, &fusion.piggyback, fusion.network);
        let price = |site: &Site, choice: &space::Choice| {
            let charges = fusion.charges.of_choice(space, &prices, site, choice).into_iter();
            charges.map(|charge| (fusion.charges.roles[charge.role], charge)).collect()
        };
        let mut steps = Vec::new();
        for base in &found.undivided {
            let (selection, spare) = (
                base.plan.selection(&fusion.problem),
                u64::from(fusion.problem.machines.instances_max).saturating_sub(base.machines),
            );
            for numbered in Numbering::new(&self.saturated, &selection).plans(&price, spare) {
                let fusion = Rc::new(self.fusion(grouping, fusion.network, Some(Rc::new(numbered))));
                let faster = self
                    .solve(&fusion, constraints, |relaxation, task| found.faster_steps(relaxation, task, base.level));
                steps.extend(faster.into_iter().map(|step| (step, fusion.clone())));
            }
        }
        steps
    }

    /// Calls `search` with the problem of `fusion` and the task for these constraints.
    fn solve<T>(&self, fusion: &Fusion, constraints: &Constraints, search: impl FnOnce(&Relaxation, &Task) -> T) -> T {
        let relaxation = Relaxation::of(&fusion.problem);
        let latency_ns = |plan: &Plan, score: &Score| {
            if self.accuracy == Accuracy::Score {
                return relaxation.latency_least_ns(plan);
            }
            let mut plan = self.decode(fusion, &plan.selection(&fusion.problem), score).0.program;
            self.use_all_cores(&mut plan);
            self.inference.of(&plan, |streams, _, items| {
                // The search compares latencies at low load, where each message has its own calls. Only candidates get their queues.
                let unloaded = Target { load_per_s: None, ..self.target.clone() };
                estimate(&plan, &streams, items, self.profile, &unloaded, Flush::Each).latency_ns_p50
            })
        };
        let (interrupt, exact_work_max) = (self.goal.interrupt.as_ref(), self.goal.prove.into());
        search(&relaxation, &Task { constraints: *constraints, latency_ns: &latency_ns, interrupt, exact_work_max })
    }

    fn prices<'p>(&'p self, traffic: &'p Traffic, piggyback: &'p [Id], network: NetworkWeights) -> Prices<'p> {
        let encoded = &self.saturated.encoded;
        let target = &self.prices;
        let flush = self.goal.flush;
        let Traffic { volumes, rates, .. } = traffic;
        let trace = self.profile.trace.as_ref().filter(|trace| trace.applies_to(self.source.program));
        let traced_ns = trace.and_then(|trace| trace.added_ns(target).map(|[median, _]| median).reduce(f64::max));
        Prices { encoded, volumes, rates, target, flush, most_per_s: THROUGHPUT_MAX, piggyback, network, traced_ns }
    }

    /// Builds the problem of one grouping for the sites of the e-graph, or for those of a `numbered` plan.
    pub(super) fn fusion(&self, grouping: &Grouping, network: NetworkWeights, numbered: Option<Rc<Space>>) -> Fusion {
        let Grouping { fused, helpers, traffic } = grouping;
        let (encoded, space) = (&self.saturated.encoded, self.saturated.space_or(&numbered));
        let (piggyback, machines_max) = (self.piggyback(fused), self.machines_max);
        let prices = self.prices(traffic, &piggyback, network);
        let charges = Charges::with_fused_helpers(space, encoded.program(), fused, helpers);
        let needs_latency = Constraints::from(self.goal).needs_latency() || self.has_in_flight_limit();
        let source =
            Source { prices: &prices, space, charges: &charges, machines_max, sends_once: true, needs_latency };
        let mut problem = Problem::restricted(&source, &|site, choice| {
            numbered.is_some() || traffic.admits(&self.saturated, site, choice)
        });
        for (host, _) in charges.roles.iter().enumerate().filter(|(_, role)| traffic.unskewed.contains(&role.domain()))
        {
            problem.keys[HostId::new(host)] = KeySpread::default();
        }
        Fusion {
            fused: fused.to_vec(),
            piggyback,
            traffic: traffic.clone(),
            problem,
            numbered,
            charges,
            helpers: helpers.clone(),
            network,
        }
    }

    /// Returns whether the network takes longer for the largest message than its ends do.
    fn network_may_be_bottleneck(&self, traffic: &Traffic) -> bool {
        let calls = match self.goal.flush {
            Flush::Each => self.target.link.calls(),
            Flush::Turn => Calls::default(),
        };
        let ends = edge(self.target, self.goal.flush, calls, traffic.volumes.bytes_max(), 1.0);
        let share = self.target.machine.process_share();
        let network_ns = self.target.network_ns_per_byte().map_or(0.0, |ns| ns * ends.bytes * share);
        network_ns > ends.send_ns.min(ends.receive_ns)
    }
}
