//! Fits a target's prices to measured runs.
//!
//! The fit minimizes squared logarithmic errors, so a prediction that is twice too high counts as much as one that is twice too low.
//! It evaluates the model itself, because batching makes the model nonlinear in its prices.

use crate::{Estimate, Flush, PriceFactors, Profile, Target, estimate_within, role_includes};
use suki_ir::check::Vocabulary;
use suki_ir::{Program, Stream};

/// The weight of a run's throughput, relative to the CPU time of its busiest role.
const THROUGHPUT_WEIGHT: f64 = 2.0;
/// The weight that keeps the factors near each other. It decides between prices that the runs cannot tell apart.
const SPREAD_WEIGHT: f64 = 0.004;
/// The first and the smallest step of the search, as natural logarithms of a factor.
const STEPS: [f64; 2] = [0.5, 0.01];
/// The largest number of passes over all factors.
const PASSES_MAX: usize = 100;

/// A program or plan that was measured at saturation.
pub struct Observation {
    program: Program,
    streams: Vec<Stream>,
    vocabulary: Vocabulary,
    flush: Flush,
    machines: u32,
    per_s: f64,
    busiest_ns: Vec<(String, f64)>,
}

impl Observation {
    /// Records a run on `machines`, gateways included, with the target's CPU share.
    ///
    /// `per_s` is its throughput, which must be positive. `busiest_ns` has the name of each role, and the CPU time per request of
    /// its busiest process.
    pub fn new(program: Program, flush: Flush, machines: u32, per_s: f64, busiest_ns: Vec<(String, f64)>) -> Self {
        let (streams, vocabulary) = (suki_ir::infer(&program).0, Vocabulary::of(&program));
        Self { program, streams, vocabulary, flush, machines, per_s, busiest_ns }
    }

    /// Returns the predicted throughput divided by the measured one.
    pub fn overestimate(&self, profile: &Profile, target: &Target) -> f64 {
        self.estimate(profile, target).throughput_per_s / self.per_s
    }

    fn estimate(&self, profile: &Profile, target: &Target) -> Estimate {
        estimate_within(&self.program, &self.streams, &self.vocabulary, profile, target, self.flush, self.machines)
    }

    fn error(&self, profile: &Profile, target: &Target) -> f64 {
        let estimate = self.estimate(profile, target);
        let most_ns = self.busiest_ns.iter().map(|(_, ns)| *ns).fold(0.0, f64::max);
        let roles = self.busiest_ns.iter().filter_map(|(names, ns)| {
            let role = estimate.roles.iter().find(|it| names.split('+').any(|name| role_includes(&it.name, name)))?;
            // A process with time to spare makes small batches, so its CPU time says little about its capacity.
            Some((ns / most_ns).powi(4) * (role.load_ns / ns).ln().powi(2))
        });
        let throughput = THROUGHPUT_WEIGHT * (estimate.throughput_per_s / self.per_s).ln().powi(2);
        // No factor changes a prediction of zero cost.
        roles.chain([throughput]).filter(|error| error.is_finite()).sum()
    }
}

/// Returns the factors with which `target` best predicts the `observations`.
///
/// A price that no observation depends on gets the geometric mean of the other factors, as on a uniformly slower machine.
pub fn fit(observations: &[Observation], profile: &Profile, target: &Target) -> PriceFactors {
    const COUNT: usize = PriceFactors::COUNT;
    let error = |logs: [f64; COUNT]| {
        let target = target.clone().with_factors(PriceFactors::from_array(logs.map(f64::exp)));
        let mean = logs.iter().sum::<f64>() / COUNT as f64;
        let spread: f64 = logs.iter().map(|log| (log - mean).powi(2)).sum();
        observations.iter().map(|run| run.error(profile, &target)).sum::<f64>() + SPREAD_WEIGHT * spread
    };
    let (mut best, mut step) = ([0.0; COUNT], STEPS[0]);
    let mut least = error(best);
    for _ in 0..PASSES_MAX {
        let start = best;
        // A pattern search: move all factors together, then each alone, and then repeat the whole move while that helps.
        let mut try_move = |best: &mut [f64; COUNT], by: &dyn Fn(usize) -> f64| {
            let moved = std::array::from_fn(|at| best[at] + by(at));
            let found = error(moved);
            let is_better = found < least - 1e-6;
            if is_better {
                (*best, least) = (moved, found);
            }
            is_better
        };
        for only in [None].into_iter().chain((0..COUNT).map(Some)) {
            for by in [step, -step] {
                if try_move(&mut best, &|at| if only.is_none_or(|only| only == at) { by } else { 0.0 }) {
                    break;
                }
            }
        }
        let end = best;
        while try_move(&mut best, &|at| end[at] - start[at]) {}
        if best == start {
            step /= 2.0;
            if step < STEPS[1] {
                break;
            }
        }
    }
    PriceFactors::from_array(best.map(|log| (log.exp() * 1e3).round().max(1.0) / 1e3))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a run, on a machine with the prices of `actual`, of a front end whose costly closure runs on `workers`.
    fn run(workers: u32, actual: &Target) -> Observation {
        let (program, _) = suki_ir::parse(&format!(
            "process front; cluster workers[{workers}]; external clients;
            let jobs = clients.input::<u64>(\"jobs\").send(front).map(|(client, x)| (MemberId(x as u32), (client, x)));
            let done = jobs.demux(workers).map(#[cost_ns(400)] |job| job).send(front);
            clients.output(\"done\", done.map(|(_, job)| job));"
        ));
        let mut run = Observation::new(program, Flush::Turn, 0, 1.0, Vec::new());
        let measured = run.estimate(&Profile::default(), actual);
        run.per_s = measured.throughput_per_s;
        run.busiest_ns = measured.roles.into_iter().map(|role| (role.name, role.load_ns)).collect();
        run
    }

    #[test]
    fn fitted_prices_predict_sizes_that_were_not_measured() {
        let (target, profile) = (Target::shipped("emulated-cluster").unwrap(), Profile::default());
        for (messages, closures) in [(3.0, 2.0), (0.2, 0.5), (4.0, 9.0), (60.0, 50.0)] {
            let factors = PriceFactors { messages, bytes: messages, closures, ..PriceFactors::default() };
            let actual = target.clone().with_factors(factors);
            let fitted = target.clone().with_factors(fit(&[1, 16].map(|size| run(size, &actual)), &profile, &target));
            for size in [2, 12] {
                let [before, after] = [&target, &fitted].map(|it| run(size, &actual).overestimate(&profile, it));
                assert!(before.ln().abs() > 0.4 && after.ln().abs() < 0.15, "{factors:?}, {size}: {before}, {after}");
            }
        }
    }

    #[test]
    fn exact_predictions_keep_their_prices() {
        let target = Target::shipped("emulated-cluster").unwrap();
        for runs in [vec![], vec![run(3, &target)]] {
            assert_eq!(fit(&runs, &Profile::default(), &target), PriceFactors::default());
        }
    }
}
