//! The plans that `tune` has measured, the choice among them, and their table.

use crate::cmd::bench::{Cell, report};
use crate::problem::Problem;
use crate::ui::number::per_s;
use crate::ui::table::{section, table};
use crate::ui::{Paint, Render, json};
use serde::Serialize;
use std::path::PathBuf;
use suki_cost_model::{Observation, PriceFactors, fit};
use suki_driver::Options;
use suki_ir::Program;

/// The factor by which a plan must beat one with fewer machines. Smaller differences are within the noise of a measurement.
const GAIN_MIN: f64 = 1.05;
/// The relative error of a fitted prediction above which the user is warned.
const ERROR_MAX: f64 = 0.25;

/// The results so far. Tools rely on the serialized fields.
#[derive(Default, Serialize)]
pub struct Trials {
    /// The file for the best plan.
    pub plan: PathBuf,
    /// The file for the profile.
    pub profile: PathBuf,
    /// Both sides of each comparison: the source, then the plan.
    trials: Vec<Trial>,
    /// The index of the trial that is kept.
    best: usize,
    factors: PriceFactors,
    /// The faults of runs that `--keep-unsound` has admitted.
    unsound: Vec<String>,
    /// The evidence that a load was too high for one side.
    overloaded: Vec<String>,
    /// The checks that ended without a verdict.
    undecided: Vec<String>,
    /// The number of pairs in which the speed of the core could not be checked.
    pairs_of_unknown_speed: usize,
    /// One for each trial.
    #[serde(skip)]
    observations: Vec<Observation>,
}

/// One side of a comparison. Rates are scaled to the CPU share of the target.
#[derive(Serialize)]
struct Trial {
    name: String,
    machines: u64,
    gateways: u32,
    /// The median ratio to the source in adjacent runs.
    gain: f64,
    measured_per_s: f64,
    /// The prediction before this trial was measured.
    predicted_per_s: f64,
    /// The prediction with the latest factors.
    fitted_per_s: f64,
    #[serde(skip)]
    program: Program,
}

impl Trials {
    /// Starts without results.
    pub fn new(plan: PathBuf, profile: PathBuf) -> Self {
        Self { plan, profile, ..Self::default() }
    }

    /// Returns whether a plan was measured with the same number of gateways.
    pub fn has_measured(&self, cell: &Cell) -> bool {
        self.trials.iter().any(|it| it.gateways == cell.optimised.gateways() && it.program.to_string() == cell.plan)
    }

    /// Adds a comparison, unless its plan is known.
    pub fn add(&mut self, source: &Program, cell: &Cell, measured: &report::Cell) -> Result<(), Problem> {
        if self.has_measured(cell) {
            return Ok(());
        }
        let (name, plan) = (format!("plan {}", self.trials.len() / 2 + 1), suki_ir::parse(&cell.plan).0);
        for (name, program, predicted, side, gain) in [
            ("as written".into(), source.clone(), &cell.source, &measured.source, 1.0),
            (name, plan, &cell.optimised, &measured.optimised, measured.ratio.median),
        ] {
            let measured_per_s = side.per_s.median * cell.share / measured.share.unwrap_or(1.0);
            if !measured_per_s.is_normal() {
                return Err(Problem::failed("cannot fit prices: a run answered no requests").help("raise --seconds"));
            }
            self.overloaded.extend(side.details.overloaded.iter().map(|evidence| format!("{name}: {evidence}")));
            let busiest_ns = side.roles.iter().map(|role| (role.name.clone(), role.cpu_ns_per_command_max)).collect();
            let (machines, gateways, predicted_per_s) = (side.machines, side.gateways, predicted.throughput_per_s);
            self.observations.push(Observation::new(
                program.clone(),
                cell.flush.into(),
                machines as u32,
                measured_per_s,
                busiest_ns,
            ));
            let fitted_per_s = predicted_per_s;
            self.trials.push(Trial {
                name,
                machines,
                gateways,
                gain,
                measured_per_s,
                predicted_per_s,
                fitted_per_s,
                program,
            });
        }
        self.best = best(&self.trials.iter().map(|trial| (trial.machines, trial.gain)).collect::<Vec<_>>());
        self.unsound.extend_from_slice(&measured.unsound);
        self.undecided.extend_from_slice(&measured.undecided);
        self.pairs_of_unknown_speed += measured.pairs_of_unknown_speed;
        Ok(())
    }

    /// Fits the prices to all trials.
    pub fn fit(&mut self, Options { profile, target, .. }: &Options) -> PriceFactors {
        self.factors = fit(&self.observations, profile, target);
        let target = target.clone().with_factors(self.factors);
        for (trial, observation) in self.trials.iter_mut().zip(&self.observations) {
            trial.fitted_per_s = trial.measured_per_s * observation.overestimate(profile, &target);
        }
        self.factors
    }

    /// Returns the plan to keep. There must be a trial.
    pub fn best_plan(&self) -> &Program {
        &self.trials[self.best].program
    }

    /// Returns the reasons not to rely on the results.
    pub fn caveats(&self) -> Vec<String> {
        let error = self.trials.iter().map(|it| (it.fitted_per_s / it.measured_per_s - 1.0).abs()).fold(0.0, f64::max);
        let poor = (error > ERROR_MAX).then(|| {
            format!(
                "POOR FIT, off by up to {:.0} %: pass the rates and costs from `suki-opt profile` with --profile",
                error * 100.0
            )
        });
        let unsound = self.unsound.first().map(|fault| format!("UNSOUND, invalid runs are included: {fault}"));
        let undecided = self.undecided.first().map(|check| format!("NOT VERIFIED, a check is undecided: {check}"));
        let speed = (self.pairs_of_unknown_speed > 0).then(|| report::SPEED_UNKNOWN.to_string());
        let overloaded = self.overloaded.first().map(|evidence| format!("OVERLOADED, {evidence}"));
        [unsound, overloaded, undecided, speed, poor].into_iter().flatten().collect()
    }
}

/// Returns the index of the pair of machines and gain that has the fewest machines among those near the highest gain.
fn best(trials: &[(u64, f64)]) -> usize {
    let highest = trials.iter().map(|(_, gain)| *gain).fold(0.0, f64::max);
    let near = trials.iter().enumerate().filter(|(_, (_, gain))| gain * GAIN_MIN >= highest);
    near.min_by_key(|(_, (machines, _))| *machines).map_or(0, |(at, _)| at)
}

impl Render for Trials {
    fn page(&self, paint: Paint) -> String {
        let mut page = String::new();
        let mut table = table(&["program", "machines", "gain", "measured", "predicted", "after fitting"], 1..=5);
        for trial in &self.trials {
            let rates = [trial.measured_per_s, trial.predicted_per_s, trial.fitted_per_s].map(|rate| per_s(Some(rate)));
            table.add_row(
                [[trial.name.clone(), trial.machines.to_string(), format!("{:.2}x", trial.gain)], rates].concat(),
            );
        }
        section(&mut page, table, |row, line| if row == self.best + 1 { paint.good(line) } else { line.into() });
        page + "\n" + &self.lines()
    }

    fn lines(&self) -> String {
        let Trial { name, machines, gateways, gain, .. } = &self.trials[self.best];
        let gateways = if *gateways > 1 { format!(", including {gateways} gateways") } else { String::new() };
        let kept = [
            format!(
                "{}: {name}, {gain:.2}x on {machines} machines{gateways}; run it with --plan source",
                self.plan.display()
            ),
            format!("{}: the fitted prices; pass them with --profile", self.profile.display()),
        ];
        kept.into_iter().chain(self.caveats()).map(|line| line + "\n").collect()
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

#[cfg(test)]
mod tests {
    use super::best;

    #[test]
    fn more_machines_need_a_measured_gain() {
        assert_eq!(best(&[(8, 1.0), (17, 0.64)]), 0);
        assert_eq!(best(&[(8, 1.0), (17, 1.04)]), 0);
        assert_eq!(best(&[(8, 1.0), (17, 3.3), (8, 1.0), (20, 2.9)]), 1);
        assert_eq!(best(&[(8, 1.0), (20, 3.3), (8, 1.0), (14, 3.2)]), 3);
    }
}
