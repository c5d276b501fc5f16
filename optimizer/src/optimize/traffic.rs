//! The rates at which the choices of the e-graph are priced.
//!
//! Partial results have their own classes and rates, so a combiner is normally one more choice at a site. But it may also thin out
//! the streams behind its aggregate, or have consumers that must all use it. Like fusion, such a combiner changes the prices of many
//! sites, so the same e-graph is priced for each set of them. So does a table that is copied to all partitions: if no channel
//! routes by its keys, their skew does not apply.
//!
//! Each hop of a request adds turns at all processes, which the price of a single choice cannot express. Turns are expensive if they sync
//! a log, so such a program is also searched for *direct* plans, which have no more hops than the source.

use super::Planner;
use super::relays::Relays;

use crate::saturate::Saturated;
use crate::volume::{Volume, Volumes};
use suki_cost_model::limits::{LATENCY_RATE_MIN, RESTATED_MAX, RESTATED_STEPS};
use suki_cost_model::{Estimate, KeySpread, LogCost, Rate, Rates, Target, ignores_keys, op_ns, rates};
use suki_ir::{Kind, LocationId, OperatorId, Program, Shape, Stream};
use suki_rewrites::Distribution;
use suki_rewrites::analyses::combiner::{Combiner, PartialRates};
use suki_rewrites::analyses::space;
use suki_rewrites::analyses::space::Site;
use suki_rewrites::decode::Draft;
use suki_rewrites::language::Implementation;
use suki_rewrites::limits::RATE_STEPS;

/// The assumed number of distinct keys in a full batch.
pub(super) const KEYS_PER_BATCH: f64 = 1_000.0;
/// The sets of combiners for which an e-graph is priced. Beyond that, only the empty set and the largest ones are.
const COMBINER_SETS_MAX: usize = 9;
/// The relative difference up to which two rates count as equal.
const TOLERANCE: f64 = 0.001;

/// The rates of all plans that agree on some combiners.
#[derive(Clone)]
pub(super) struct Traffic {
    /// The positions of these combiners, each with whether the plans have it.
    decided: Vec<(usize, bool)>,
    /// The locations whose partitions get equal shares in these plans, although their keys are skewed.
    pub unskewed: Vec<LocationId>,
    /// True if these plans move only rare streams between the processes of a fault domain.
    is_direct: bool,
    /// The relays that these plans do not have.
    avoided: Relays,
    pub rates: Rates,
    pub volumes: Volumes,
}

impl Traffic {
    /// Restricts these plans to those without `relays`.
    pub fn without(&self, relays: &Relays) -> Self {
        Self { avoided: relays.clone(), ..self.clone() }
    }

    /// Returns whether these plans may fill `site` by `choice`.
    pub fn admits(&self, Saturated { encoded, space, .. }: &Saturated, site: &Site, choice: &space::Choice) -> bool {
        let is_frequent = || self.volumes.get(site.stream).rate.total >= LATENCY_RATE_MIN;
        if self.is_direct && choice.means == Implementation::Move && is_frequent()
            || self.avoided.include(space, site, choice)
        {
            return false;
        }
        if let (Distribution::Hash(key), Implementation::Enter(_) | Implementation::Move) =
            (&site.place.distribution, &choice.means)
            && self.unskewed.contains(&site.place.role.domain())
        {
            let element = &encoded.graph[site.stream].data.stream().element;
            if !ignores_keys(&key.to_closure_text(), element, choice.means != Implementation::Move) {
                return false;
            }
        }
        self.decided.iter().all(|(number, is_used)| {
            let combiner = &encoded.combiners()[*number];
            if *is_used { combiner.admits(encoded, space, site, choice) } else { site.stream != combiner.results() }
        })
    }
}

/// Predicts the rates of a combiner, which ticks once in each turn of each partition.
///
/// A saturated partition handles at least as many elements in a turn as the location does in the program as written. The ratio of
/// ticks to elements therefore does not depend on the number of partitions.
pub(super) fn partial_rates(combiner: &Combiner, rates: &Rates, before: &Estimate, target: &Target) -> PartialRates {
    let root = rates.of(combiner.root());
    let batch = root.hottest * before.throughput_per_s / target.link.turn.turns_per_s;
    let rate =
        |results: f64| ((root.total * results / batch * RATE_STEPS).ceil().max(1.0) / RATE_STEPS).min(root.total);
    PartialRates { elements: root.total, ticks: rate(1.0), entries: rate(KEYS_PER_BATCH) }
}

impl Planner<'_> {
    /// Lists the rates that plans can have, beginning with those of the source.
    pub(super) fn traffics(&self) -> Vec<Traffic> {
        let encoded = &self.saturated.encoded;
        let all = encoded.combiners();
        let alone: Vec<Rates> = all
            .iter()
            .map(|combiner| combiner.program())
            .map(|(program, streams)| self.rates_of(program, streams))
            .collect();
        let is_local = |number: usize| {
            let mut others = encoded.program().operator_ids().filter(|id| !all[number].replaces(*id));
            all[number].is_local(encoded)
                && others.all(|id| alone[number].of(id).total == self.encoder.rates.of(id).total)
        };
        let is_global =
            |number: &usize| (0..all.len()).any(|other| all[*number].overlaps(&all[other]) && !is_local(other));
        let global: Vec<usize> = (0..all.len()).filter(is_global).collect();
        let mut sets = vec![Vec::new()];
        for number in global.iter().copied() {
            let fitting = sets.iter().filter(|set| set.iter().all(|other: &usize| !all[number].overlaps(&all[*other])));
            sets.extend(Vec::from_iter(fitting.map(|set| [set, &[number][..]].concat())));
            sets.sort_by_key(Vec::len);
            sets.drain(1..=sets.len().saturating_sub(COMBINER_SETS_MAX));
        }
        let is_skewed = |at: &LocationId| KeySpread::by_location(encoded.program())[at.index()] != KeySpread::default();
        let unskewed: Vec<LocationId> = encoded.copying_locations().filter(is_skewed).collect();
        let traffic = |set: &Vec<usize>| self.traffic(set, &global, &alone);
        let copying = sets.iter().filter(|_| !unskewed.is_empty());
        let copying = copying.map(|set| Traffic { unskewed: unskewed.clone(), ..traffic(set) });
        let mut traffics: Vec<Traffic> = sets.iter().map(traffic).chain(copying).collect();
        traffics.extend(self.has_syncs().then(|| Traffic { is_direct: true, ..traffics[0].clone() }));
        traffics
    }

    /// Returns whether some process syncs a log in each turn.
    fn has_syncs(&self) -> bool {
        let (program, target) = (self.saturated.encoded.program(), self.target);
        let mut operators = program.operators.iter().zip(self.saturated.encoded.streams());
        operators.any(|(operator, Stream { at, .. })| {
            LogCost::at(program, target, *at).is_some()
                || LogCost::of_operator(program, target, self.goal.flush, &operator.op, *at).is_some()
        })
    }

    /// Declares the rates that the cost model would not derive from the scopes of a plan.
    ///
    /// A stream has the rate that it has in the source. At worst, each instance has a partial result for each key.
    pub(super) fn restate_rates(&self, draft: &mut Draft) {
        let rate = |(origin, instances): (&OperatorId, &Option<u32>)| {
            let whole = self.encoder.rates.of(*origin).total;
            let elements = || self.encoder.rates.of(self.saturated.encoded.program().operator(*origin).inputs[0]).total;
            instances.map_or(whole, |instances| (whole * f64::from(instances)).min(elements()))
        };
        let expected: Vec<f64> = draft.origins.iter().zip(&draft.partials).map(rate).collect();
        for _ in 0..RESTATED_MAX {
            let rates = self.rates_of(&draft.program, &draft.streams);
            let is_off = |id: &OperatorId| {
                let (stream, expected) = (&draft.streams[id.index()], expected[id.index()]);
                matches!(stream.shape, Shape::Collection | Shape::Keyed)
                    && (rates.of(*id).total - expected).abs() > (expected * TOLERANCE).max(1.0 / RESTATED_STEPS)
            };
            // On a cycle, all streams are off together.
            let is_combined = |id: &OperatorId| {
                let operator = draft.program.operator(*id);
                let is_partial = |id: &OperatorId| draft.partials[id.index()].is_some();
                operator.op.kind() == Kind::Aggregate && operator.inputs.iter().chain([id]).any(is_partial)
            };
            let is_cause = |id: &OperatorId| {
                is_off(id) && (is_combined(id) || !draft.program.operator(*id).inputs.iter().any(is_off))
            };
            let causes: Vec<OperatorId> = draft.program.operator_ids().filter(is_cause).collect();
            if causes.is_empty() {
                return;
            }
            for id in causes {
                draft.set_rate(id, (expected[id.index()] * RESTATED_STEPS).round() / RESTATED_STEPS);
            }
        }
    }

    fn rates_of(&self, program: &Program, streams: &[Stream]) -> Rates {
        self.inference.read(program, |items, _| rates(program, streams, items, self.profile))
    }

    /// Computes the rates of the plans that have `set` of the `global` combiners. `alone` has the rates with each single combiner.
    fn traffic(&self, set: &[usize], global: &[usize], alone: &[Rates]) -> Traffic {
        let encoded = &self.saturated.encoded;
        let rewritten = encoded.rewriting(set).map(|it| self.rates_of(&it.rewritten.program, it.streams()));
        let mut rates = rewritten.unwrap_or_else(|| self.encoder.rates.clone());
        let mut volumes = Volumes::of(encoded, &rates);
        volumes.combiners = set.to_vec();
        for (combiner, rates) in encoded.combiners().iter().zip(alone) {
            for (id, class) in combiner.partials() {
                volumes.set(class, Volume { rate: rates.of(id), bytes: rates.bytes[id.index()] });
            }
            for (results, operators) in combiner.ticks(encoded.program()) {
                let work = operators.into_iter().map(|id| combiner.program().0.operator(id)).flat_map(|operator| {
                    let each_ns = op_ns(self.target, self.goal.flush, &operator.op);
                    operator.inputs.iter().map(move |input| (rates.of(*input), each_ns))
                });
                volumes.work.insert(results, work.collect());
            }
        }
        // A tick does not pay for the operators that have moved into a combiner.
        for id in encoded.program().operator_ids().filter(|id| encoded.streams()[id.index()].clock.is_some()) {
            if set.iter().any(|number| encoded.combiners()[*number].replaces(id)) {
                rates.by_operator[id.index()] = Rate::ZERO;
            }
        }
        let decided = global.iter().map(|number| (*number, set.contains(number))).collect();
        Traffic { decided, unskewed: Vec::new(), is_direct: false, avoided: Relays::default(), rates, volumes }
    }
}
