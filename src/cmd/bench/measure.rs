//! The pairs of runs.

use super::arguments::Clients;
use super::progress::{Progress, Runs};
use super::saturation::{self, Trial};
use super::side::Sides;
use super::{Args, Cell, page, report};
use crate::problem::Problem;
use crate::ui::Ui;
use suki_benches::cluster::RunOptions;
use suki_benches::generated::Generated;
use suki_benches::load::Load;
use suki_benches::pairs::{Comparison, Pair, compare};
use suki_benches::quota::Quota;
use suki_benches::run::Run;
use suki_benches::{Error, pin, validity};
use suki_supervisor::StopSignal;

/// What one cell has shown under one load.
#[derive(Clone)]
pub struct Measured<'a> {
    /// The plan.
    pub cell: &'a Cell,
    /// The clients of the source.
    pub clients: Clients,
    /// Those of the plan.
    pub plan_clients: Clients,
    /// Requests per second that were asked for; none: as many as were answered.
    pub rate_per_s: Option<f64>,
    /// What each process may use.
    pub quota: Option<Quota>,
    /// The pairs.
    pub comparison: Comparison,
    /// Why runs that count should not, where that was allowed.
    pub unsound: Vec<String>,
    /// The first cell that has the same plan: its pairs are these.
    pub same_as: Option<&'a Cell>,
}

/// Measures each cell under each load.
pub fn all<'a>(
    args: &Args,
    cells: &'a [Cell],
    sides: &Sides,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Vec<Measured<'a>>, Problem> {
    let rates = each(&args.rate);
    let loads: Vec<(Option<Clients>, Option<f64>)> =
        each(&args.clients).into_iter().flat_map(|clients| rates.iter().map(move |rate| (clients, *rate))).collect();
    let deployment = |at: usize| (cells[at].flush, sides.of_cell[at], cells[at].optimised.gateways());
    let twin = |number: usize| (0..number).find(|earlier| deployment(*earlier) == deployment(number));
    let mut remaining = (0..cells.len()).filter(|number| twin(*number).is_none()).count() * loads.len();
    let progress = &Progress::new(ui);
    let mut measured: Vec<Measured<'a>> = Vec::new();
    for (number, cell) in cells.iter().enumerate() {
        for (nth, &(clients, rate_per_s)) in loads.iter().enumerate() {
            let one = match twin(number).map(|twin| &measured[twin * loads.len() + nth]) {
                Some(known) => Measured { cell, same_as: Some(known.cell), ..known.clone() },
                None => {
                    let (mut source, mut plan) = (sides.source.clone(), sides.plans[sides.of_cell[number]].clone());
                    source.mode_mut().gateways = cell.source.gateways();
                    plan.mode_mut().gateways = cell.optimised.gateways();
                    remaining -= 1;
                    One { args, cell, clients, rate_per_s, asked, progress, remaining }.measure([&source, &plan])?
                }
            };
            progress.print(&format!("at most {}", page::summary(&report::Cell::new(&one))));
            measured.push(one);
        }
    }
    Ok(measured)
}

/// Each of what was given; one that is none, if nothing was.
fn each<T: Copy>(given: &[T]) -> Vec<Option<T>> {
    if given.is_empty() { vec![None] } else { given.iter().copied().map(Some).collect() }
}

struct One<'a, 'b> {
    args: &'b Args,
    cell: &'a Cell,
    /// None: as many as fit the throughput.
    clients: Option<Clients>,
    rate_per_s: Option<f64>,
    asked: &'b StopSignal,
    progress: &'b Progress<'b>,
    /// The number of comparisons after this one.
    remaining: usize,
}

/// The names of the two sides of a comparison.
const SIDES: [&str; 2] = ["source", "plan"];

impl<'a> One<'a, '_> {
    fn measure(&self, sides: [&Generated; 2]) -> Result<Measured<'a>, Problem> {
        let Self { args, cell, rate_per_s, .. } = *self;
        let mut quota = self.quota(sides[0].locations().max(sides[1].locations()))?;
        let cores = pin::cores().map_err(problem)?.len();
        let faults = |pair: &Pair| validity::faults_of_pair(pair, cores, rate_per_s.is_some());
        let (pairs, run_s) = (args.pairs as usize, args.warm_up + args.seconds());
        let mut later = Runs::default().and(2 * pairs * self.remaining, run_s);
        let mut clients = self.clients(quota);
        let chooses_load = self.clients.is_none() && rate_per_s.is_none() && quota.is_some();
        if let Some(quota) = quota.as_mut().filter(|_| chooses_load) {
            let (trials, trial_s) = self.trials();
            later = later.and(2 * trials * self.remaining, args.warm_up + trial_s);
            clients = self.saturate(sides, quota, later.and(2 * pairs, run_s)).map_err(problem)?;
        }
        let (runs, clients) = (std::cell::Cell::new(0), clients.map(std::cell::Cell::new));
        let run = |side: usize| {
            let done = runs.replace(runs.get() + 1);
            // Each rejection adds a pair.
            let total = pairs.max(done / 2 + 1);
            let what = format!("{}: {}, {}", self.name(), page::pair(done / 2 + 1, pairs), SIDES[side]);
            self.progress.start_run(&what, run_s, later.and(2 * total - done - 1, run_s));
            let run = self.run(sides[side], quota, clients[side].get(), args.seconds())?;
            if chooses_load && !args.keep_unsound {
                clients[side].set(saturation::corrected(clients[side].get(), &run));
            }
            Ok(run)
        };
        let rejections = |pair: &Pair| if args.keep_unsound { Vec::new() } else { faults(pair) };
        let mut print = |line: &str| self.progress.print(&format!("{}: {line}", self.name()));
        let comparison = compare(pairs, &mut || run(0), &mut || run(1), &rejections, &mut print).map_err(problem)?;
        let unsound = comparison.pairs.iter().flat_map(faults).collect();
        let [clients, plan_clients] = clients.map(std::cell::Cell::into_inner);
        Ok(Measured { cell, clients, plan_clients, rate_per_s, quota, comparison, unsound, same_as: None })
    }

    fn name(&self) -> String {
        page::label(self.cell.budget, self.cell.flush.as_str())
    }

    /// Returns the usual number of trial runs for each side, and their measured duration.
    fn trials(&self) -> (usize, f64) {
        if self.args.is_deployed() {
            (saturation::CLIMB_TRIALS, self.args.seconds().min(4.0))
        } else {
            // A rough throughput is enough, because these trials are not compared with each other.
            (saturation::SETTLE_TRIALS, self.args.seconds().min(1.5))
        }
    }

    /// Returns the load that saturates each side. Lowers a default `quota` while the load driver cannot saturate the plan.
    fn saturate(&self, sides: [&Generated; 2], quota: &mut Quota, later: Runs) -> Result<[Clients; 2], Error> {
        let (trials, seconds) = self.trials();
        let plan_clients = loop {
            let (clients, run) =
                self.saturate_side(sides, 1, *quota, later.and(trials, self.args.warm_up + seconds))?;
            let Some(lower) = saturation::drivable(*quota, &run).filter(|_| self.args.share.is_none()) else {
                break clients;
            };
            *quota = lower;
            let share = lower.share();
            self.progress
                .print(&format!("{}: the load driver is too busy, so the share is now {share:.3}", self.name()));
        };
        Ok([self.saturate_side(sides, 0, *quota, later)?.0, plan_clients])
    }

    /// Returns the load that saturates one side, and the trial run in which the load driver was busiest.
    fn saturate_side(
        &self,
        sides: [&Generated; 2],
        side: usize,
        quota: Quota,
        later: Runs,
    ) -> Result<(Clients, Run), Error> {
        let (mut trials_left, seconds) = self.trials();
        let run_s = self.args.warm_up + seconds;
        let what = format!("{}: finding the load that saturates the {}", self.name(), SIDES[side]);
        let mut busiest = Run::default();
        let trial = |clients| {
            trials_left = trials_left.saturating_sub(1);
            self.progress.start_run(&what, run_s, later.and(trials_left, run_s));
            let run = self.run(sides[side], Some(quota), clients, seconds)?;
            let trial = Trial {
                per_s: run.outcome.throughput_per_s,
                core_speed: run.core_speed.unwrap_or(1.0),
                is_idle: run.bottleneck.utilisation < saturation::IDLE_BELOW && !validity::is_overloaded(&run),
            };
            if run.client_cores > busiest.client_cores {
                busiest = run;
            }
            Ok(trial)
        };
        let predicted = self.clients(Some(quota))[side];
        let clients = if self.args.is_deployed() {
            saturation::climb(predicted, trial)?
        } else {
            saturation::settle(predicted, self.cell.flush, quota, trial)?
        };
        Ok((clients, busiest))
    }

    fn run(&self, side: &Generated, quota: Option<Quota>, clients: Clients, seconds: f64) -> Result<Run, Error> {
        let load = Load {
            connections: clients.connections,
            outstanding: clients.outstanding,
            think_s: f64::from(clients.think_ms) / 1e3,
            rate_per_s: self.rate_per_s,
            flush: self.cell.flush.as_str(),
            warm_up_s: self.args.warm_up,
            seconds,
            check_share: self.args.check_share,
        };
        side.measure(quota, &load, &RunOptions { slow_cpu: self.args.slow_cpu, stop: &|| self.asked.received() })
    }

    /// Those of the source and of the plan.
    fn clients(&self, quota: Option<Quota>) -> [Clients; 2] {
        let Self { cell, clients, .. } = self;
        match (clients, quota) {
            (Some(given), _) => [*given; 2],
            (None, None) => [Clients::WITHOUT_QUOTAS; 2],
            (None, Some(quota)) => {
                [(&cell.source, 1), (&cell.optimised, cell.client_partitions)].map(|(side, parts)| {
                    Clients::of_throughput(side.throughput_per_s * quota.share() / cell.share, cell.flush, quota)
                        .spread_over(parts)
                })
            }
        }
    }

    /// As the command line says, else as many processes allow; none where the box is not divided.
    fn quota(&self, locations: usize) -> Result<Option<Quota>, Problem> {
        match self.args.share {
            Some(0.0) => Ok(None),
            Some(share) => Quota::of_core(share).map(Some).map_err(problem),
            None if self.cell.divides => {
                Quota::of_core(Quota::for_locations(locations).share().min(self.cell.share_max()))
                    .map(Some)
                    .map_err(problem)
            }
            None => Ok(None),
        }
    }
}

fn problem(error: Error) -> Problem {
    match error {
        Error::Wrong { which, complaints } => {
            let which = if which == "base" { "source" } else { "plan" };
            Problem::failed(format!("the {which} gave incorrect results, so it was not measured")).notes(complaints)
        }
        Error::File { .. }
        | Error::Start { .. }
        | Error::Ended { .. }
        | Error::Silent { .. }
        | Error::Client { .. }
        | Error::Quota(_)
        | Error::Side(_)
        | Error::Stopped(_) => Problem::could_not_run(error.to_string()),
    }
}
