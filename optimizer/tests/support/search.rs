//! The individual steps of the search, for comparing its scores with the cost model's estimates of the same plans.

use super::read;
use std::collections::BTreeMap;
use suki_cost_model::{Bound, Estimate, Flush, Profile, Rates, Target, annotate, estimate_within, rates};
use suki_ir::check::Vocabulary;
use suki_ir::{LocationId, Program, infer};
use suki_optimizer::Constraints;
use suki_optimizer::charge::{Charges, NetworkWeights, Prices};
use suki_optimizer::problem::{Plan, Problem, Source};
use suki_optimizer::relaxation::Relaxation;
use suki_optimizer::saturate::{Saturated, saturate};
use suki_optimizer::score::Score;
use suki_optimizer::volume::Volumes;
use suki_rewrites::decode::{Decoded, Layout, decode};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules;
use suki_rewrites::{Role, encode};

/// A saturated program on a target.
pub struct Search {
    pub program: Program,
    pub saturated: Saturated,
    pub target: Target,
    pub machines_max: u32,
    pub flush: Flush,
    /// Units of workload per second that no plan exceeds.
    pub most_per_s: f64,
    /// Whether each channel of the source is sent once, as in real planning.
    pub sends_once: bool,
    pub fused: Vec<Vec<LocationId>>,
    rates: Rates,
}

impl Search {
    #[track_caller]
    pub fn of(text: &str, target: &str, machines_max: u32, fused: &[&[&str]]) -> Search {
        let (program, streams) = read(text);
        let located = |name: &&str| program.location_named(name).expect("a location");
        let fused = fused.iter().map(|group| group.iter().map(located).collect()).collect();
        Search {
            rates: rates(&program, &streams, &Vocabulary::of(&program), &Profile::default()),
            saturated: saturate(rules(), encode(&program, &streams, Default::default()), NODES_MAX),
            target: super::target(target),
            machines_max,
            flush: Flush::Each,
            most_per_s: 1e8,
            sends_once: false,
            fused,
            program,
        }
    }

    /// Returns the target with the rate of turns at which choices are priced.
    fn prices(&self) -> Target {
        self.target.with_fewest_turns(&self.program, self.saturated.encoded.streams(), self.flush)
    }

    /// Runs `look` with all that the search looks at.
    pub fn with<T>(&self, look: impl FnOnce(&Relaxation, &[Role]) -> T) -> T {
        let Saturated { encoded, space, .. } = &self.saturated;
        let volumes = Volumes::of(encoded, &self.rates);
        let (rates, target) = (&self.rates, &self.prices());
        let (flush, most_per_s, network) = (self.flush, self.most_per_s, NetworkWeights::default());
        let prices = Prices {
            encoded,
            volumes: &volumes,
            rates,
            target,
            flush,
            most_per_s,
            piggyback: &[],
            traced_ns: None,
            network,
        };
        let charges = Charges::of(space, &self.program, &self.fused);
        let machines_max = self.machines_max;
        let (sends_once, needs_latency) = (self.sends_once, true);
        let source = Source { prices: &prices, space, charges: &charges, machines_max, sends_once, needs_latency };
        look(&Relaxation::of(&Problem::of(&source)), &charges.roles)
    }

    /// The plan as a program, with what the cost model says of it.
    pub fn plan(&self, problem: &Problem, roles: &[Role], (plan, score): (&Plan, &Score)) -> (Program, Estimate) {
        let roles = roles.iter().copied().zip(score.parts.iter().copied());
        let parts: BTreeMap<_, _> = roles.filter(|(_, parts)| *parts > 0).collect();
        let Saturated { encoded, space, .. } = &self.saturated;
        let volumes = Volumes::of(encoded, &self.rates);
        let rates = |stream| volumes.get(stream).rate.total;
        let layout = Layout { parts: &parts, fused: &self.fused, rates: &rates, piggyback: &[] };
        let Decoded { program: mut plan, streams: carries, .. } =
            decode(encoded, space, &plan.selection(problem), &layout);
        suki_optimizer::configure_helpers(&mut plan, problem, score);
        let (streams, diagnostics) = infer(&plan);
        let vocabulary = Vocabulary::of(&plan);
        annotate(&mut plan, &streams, &vocabulary, &Profile::default(), &volumes.carried(&carries));
        let errors: Vec<_> = diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).collect();
        assert!(errors.is_empty(), "{errors:#?}\n{plan}");
        let (items, machines) = (Vocabulary::of(&plan), score.machines as u32);
        // Choices are priced at one rate of turns, so this target undoes the model's scaling by the hops of the plan.
        let mut target = self.prices();
        let plan_rates = suki_cost_model::rates(&plan, &streams, &Vocabulary::of(&plan), &Profile::default());
        let scaled = target.with_turns_of(&plan, &streams, &plan_rates, self.flush).link.turn.turns_per_s;
        target.link.turn.turns_per_s *= target.link.turn.turns_per_s / scaled;
        let found = estimate_within(&plan, &streams, &items, &Profile::default(), &target, self.flush, machines);
        (plan, found)
    }

    /// Where score and cost model differ about a plan; none where they agree.
    pub fn difference(&self, relaxation: &Relaxation, roles: &[Role], plan: &Plan) -> Option<String> {
        let problem = relaxation.problem;
        let score = relaxation.tally(plan).score(problem, &Constraints::THROUGHPUT);
        if score.per_s == 0.0 {
            return None;
        }
        let latency_ns = relaxation.latency_least_ns(plan);
        let (plan, found) = self.plan(problem, roles, (plan, &score));
        // The search does not count what operators take of the time around a cycle.
        let apart_max = if found.bound == Bound::Cycle { 0.02 } else { 1e-3 };
        let throughput = (score.per_s / found.throughput_per_s - 1.0).abs() <= apart_max
            || (score.per_s.is_infinite() && found.throughput_per_s.is_infinite());
        if throughput && score.machines == found.machines && latency_ns <= found.latency_ns_p50 * (1.0 + 1e-6) {
            return None;
        }
        let roles = roles.iter().zip(score.parts.iter().zip(&score.loads_ns));
        let roles: Vec<_> = roles.filter(|(_, (parts, _))| **parts > 0).collect();
        Some(format!(
            "score: {}/s, {} machines, {} ns in all, {latency_ns} ns at least, {roles:#?}\n\
             model: {}/s, {} machines, {} ns, {:#?}\n{}\n{plan}",
            score.per_s,
            score.machines,
            score.total_ns,
            found.throughput_per_s,
            found.machines,
            found.latency_ns_p50,
            found.roles,
            self.program
        ))
    }
}
