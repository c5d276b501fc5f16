//! The costs of a barrier: a copy of each rare event for every partition, and a signal from every partition to every other.

use super::{Charge, Charges, Prices, SharedCalls};
use std::collections::BTreeSet;
use std::rc::Rc;
use suki_cost_model::{Profile, Rate, element_bytes, op_ns, rates};
use suki_ir::barrier::{Step, has_barrier};
use suki_ir::check::Vocabulary;
use suki_ir::{Fact, Kind, Op, OperatorId, Program, Stream, Ty};
use suki_rewrites::analyses::barrier;
use suki_rewrites::analyses::space::{Choice, Site, Space};
use suki_rewrites::language::Implementation;
use suki_rewrites::limits::{RAISES_RATE, RARE_RATE_STEPS};
use suki_rewrites::{Distribution, Logical, Place};

/// The least rate of signals. Sizing recognizes a barrier by their charge, so it must not be zero.
const SIGNALS_MIN: f64 = 1e-12;

impl Charges {
    /// Returns the charges that a barrier adds to the execution of `logical`.
    pub(super) fn barrier(
        &self,
        space: &Space,
        prices: &Prices,
        site: &Site,
        choice: &Choice,
        logical: &Logical,
    ) -> Vec<Charge> {
        let (role, mut charges) = (site.place.role, Vec::new());
        let passes = |stream: &Site, op: Op| {
            self.cpu(role, prices.volumes.get(stream.stream).rate, op_ns(prices.target, prices.flush, &op), stream)
        };
        for need in choice.needs.iter().filter(|_| choice.rule == barrier::NAME) {
            let input = &space.sites[*need];
            if input.place.role != role {
                let place = Rc::new(Place { role, distribution: Distribution::Replicated });
                let copies = Site { place, stream: input.stream, choices: Vec::new() };
                let channel =
                    Choice { means: Implementation::Move, needs: [*need].into_iter().collect(), rule: choice.rule };
                charges.extend(self.message(space, prices, &copies, &channel));
            }
            if matches!(logical, Logical::Scan { .. }) {
                charges.extend([Op::Union, Op::ArrivalOrder].into_iter().filter_map(|op| passes(input, op)));
            }
        }
        let Some(rare) = prices.encoded.barrier_of(site, choice, logical) else { return charges };
        if !matches!(logical, Logical::Region { .. }) {
            charges.extend(passes(site, Op::Barrier(Step::Hold)));
        }
        if let Logical::Scan { op: Op::Scan { init, .. }, .. } = logical
            && prices.encoded.is_gathered(site.stream)
        {
            // Each result passes the `scan` that packs partial results, and seven stateless operators around it.
            let packs = Op::Scan { init: init.clone(), step: init.clone() };
            charges.extend(std::iter::repeat_n(Op::Union, 7).chain([packs]).filter_map(|op| passes(site, op)));
        }
        if !matches!(logical, Logical::Project { .. }) {
            charges.extend(self.signals(prices, site, rare));
        }
        charges
    }

    /// Returns the charges for the signals of the `rare` events. Each partition pays them once for every partition.
    fn signals(&self, prices: &Prices, site: &Site, rare: &[OperatorId]) -> Vec<Charge> {
        let Prices { encoded, target, flush, .. } = *prices;
        let (program, role) = (encoded.program(), site.place.role);
        let at_each_member =
            |rate: f64| Rate { hottest: rate, total: rate * f64::from(program.members(role.domain())) };
        let least = at_each_member(if rare.is_empty() { RAISES_RATE } else { SIGNALS_MIN });
        let events = rare.iter().filter_map(|id| encoded.shared_events(*id, &prices.volumes.combiners));
        let rates = events.map(|class| prices.volumes.get(class).rate);
        let rate = rates.fold(least, |sum, it| Rate { total: sum.total + it.total, hottest: sum.hottest + it.hottest });

        let bytes = element_bytes(&encoded.vocabulary, &Step::Begin.element(Ty::Unknown));
        let work_ns = op_ns(target, flush, &Op::Union) + op_ns(target, flush, &Op::Barrier(Step::Hold));
        let [remote_ns, own_ns, calls_ns] = self.among_partitions_ns(prices, role, bytes, work_ns);

        // The barriers of a helper share their calls, so all are priced with the slowest timers.
        let timers = encoded.rare_events().map(|rare| timer_events_per_s(program, encoded.streams(), rare));
        let timed_per_s = timers.filter(|per_s| *per_s > 0.0).reduce(f64::min).unwrap_or(0.0);
        let timed_turns = timed_per_s.min(target.link.turn.turns_per_s);
        let charge = |rate: Rate, each_ns: f64, ns_per_s: Option<f64>| {
            let charge = self.cpu(role, rate, each_ns, site)?;
            let shared =
                ns_per_s.map(|ns_per_s| SharedCalls { with: Some(charge.role), ns_per_s, ..SharedCalls::default() });
            Some(Charge { every_part: true, for_each_part_of: Some(charge.role), shared, ..charge })
        };
        let [kept_hottest_ns, kept_total_ns] = [rate.hottest, rate.total].map(|rate| rate * (remote_ns - own_ns));
        let messages = charge(rate, remote_ns, None).map(|it| Charge { kept_hottest_ns, kept_total_ns, ..it });
        let calls = charge(rate, calls_ns, Some(calls_ns * (target.link.turn.turns_per_s - timed_turns)));
        // Timers take a fixed share of each second, as the calls of a busy connection do.
        let timed_ns_per_s = timed_per_s * remote_ns + timed_turns * calls_ns;
        let timed = charge(at_each_member(1.0), remote_ns + calls_ns, Some(timed_ns_per_s));
        [messages, calls, timed.filter(|_| timer_events_per_s(program, encoded.streams(), rare) > 0.0)]
            .into_iter()
            .flatten()
            .collect()
    }
}

/// States the rates of the signals for rare events, in a plan that handles `per_s` units of workload per second.
///
/// Each partition receives a signal from every partition. The signals of timers are part of these rates.
pub(crate) fn state_signal_rates(plan: &mut Program, streams: &[Stream], profile: &Profile, per_s: f64) {
    if !has_barrier(plan) {
        return;
    }
    let rates = rates(plan, streams, &Vocabulary::of(plan), profile);
    let readers = plan.consumers();
    for id in plan.operator_ids() {
        if plan.operator(id).op != Op::Barrier(Step::Begin) {
            continue;
        }
        let at = streams[id.index()].at;
        let rate = rates.of(id).total
            + timer_events_per_s(plan, streams, &plan.operator(id).inputs) * f64::from(plan.members(at))
                / per_s.max(1.0);
        let received = readers[id.index()].iter().filter(|reader| plan.operator(**reader).op.kind() == Kind::Move);
        let received = received.map(|reader| (*reader, rate * f64::from(plan.parts(at))));
        for (id, rate) in received.chain([(id, rate)]).collect::<Vec<_>>() {
            plan.operators[id.index()].facts.push(Fact::Rate((rate * RARE_RATE_STEPS).round() / RARE_RATE_STEPS));
        }
    }
}

/// Returns how often per second the timers fire whose events reach `ends` without passing a state.
fn timer_events_per_s(plan: &Program, streams: &[Stream], ends: &[OperatorId]) -> f64 {
    let (mut seen, mut open, mut per_s) = (BTreeSet::new(), ends.to_vec(), 0.0);
    while let Some(id) = open.pop() {
        let operator = plan.operator(id);
        match &operator.op {
            _ if !seen.insert(id) => {}
            Op::Interval { period_ms, .. } | Op::Random { period_ms, .. } => per_s += 1e3 / (*period_ms).max(1) as f64,
            op if *op == Op::ArrivalOrder || matches!(op.kind(), Kind::Stateless | Kind::Hop | Kind::Move) => {
                open.extend(&operator.inputs);
            }
            _ if operator.inputs.iter().chain([&id]).any(|id| barrier::is_sequencer(plan, &streams[id.index()])) => {
                open.extend(&operator.inputs);
            }
            _ => {}
        }
    }
    per_s
}
