//! The pairs of runs.

use super::arguments::{Clients, Offered};
use super::distances::{self, Distances};
use super::hosts::Session;
use super::logs::FailedLogs;
use super::measured::{Details, Measured};
use super::progress::{Progress, Runs};
use super::saturation::{self, Trial};
use super::side::Sides;
use super::{Args, Cell, Purpose, cell, page, report};
use crate::problem::Problem;
use crate::text::counted;
use crate::ui::Ui;
use std::cell::RefCell;
use suki_benches::cluster::{self, RunOptions};
use suki_benches::generated::Generated;
use suki_benches::load::{Load, Outcome};
use suki_benches::pairs::{Pair, Spread, compare};
use suki_benches::quota::Quota;
use suki_benches::remote::Installed;
use suki_benches::run::Run;
use suki_benches::{Error, pin, validity};
use suki_supervisor::StopSignal;

/// The longest measured duration of the run with a single request in flight.
const SINGLE_REQUEST_S: f64 = 0.5;

/// The share of `--rate` below which a side is overloaded.
const ANSWERED_MIN: f64 = 0.9;

/// The time for which the first trial on hosts is predicted to keep requests in flight, times four.
const FIRST_IN_FLIGHT_S: f64 = 0.008;

/// Measures each cell under each load, on the hosts of a `session` if there is one.
pub fn all<'a>(
    args: &Args,
    purpose: Purpose,
    cells: &'a [Cell],
    (sides, session): (&Sides, Option<&Session<'_>>),
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Vec<Measured<'a>>, Problem> {
    let rates = each(&args.rate);
    let loads: Vec<(Option<Offered>, Option<f64>)> =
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
                    let mut name = cell::label(cell.budget, cell.flush.as_str());
                    name.extend((loads.len() > 1).then(|| format!(", load {} of {}", nth + 1, loads.len())));
                    let remote = session.map(|it| Remote {
                        session: it,
                        sides: [&it.source, &it.plans[sides.of_cell[number]]],
                        drivers: 1,
                    });
                    let sides = [source, plan];
                    let failed_logs = FailedLogs::default();
                    One {
                        args,
                        purpose,
                        name,
                        cell,
                        sides,
                        remote,
                        clients,
                        rate_per_s,
                        asked,
                        progress,
                        ui,
                        remaining,
                        failed_logs,
                    }
                    .measure()?
                }
            };
            progress.print(&format!("at most {}", page::summary(&report::Cell::new(args, &one))));
            measured.push(one);
        }
    }
    Ok(measured)
}

/// Each of what was given; one that is none, if nothing was.
fn each<T: Copy>(given: &[T]) -> Vec<Option<T>> {
    if given.is_empty() { vec![None] } else { given.iter().copied().map(Some).collect() }
}

/// The two sides of a comparison on hosts.
#[derive(Clone, Copy)]
struct Remote<'a> {
    session: &'a Session<'a>,
    sides: [&'a Installed; 2],
    /// The largest number of load drivers in a run.
    drivers: usize,
}

struct One<'a, 'b> {
    args: &'b Args,
    purpose: Purpose,
    /// The name of the comparison in progress lines.
    name: String,
    cell: &'a Cell,
    sides: [Generated; 2],
    remote: Option<Remote<'b>>,
    /// None: as many as fit the throughput.
    clients: Option<Offered>,
    rate_per_s: Option<f64>,
    asked: &'b StopSignal,
    progress: &'b Progress<'b>,
    ui: &'b Ui,
    /// The number of comparisons after this one.
    remaining: usize,
    failed_logs: FailedLogs,
}

impl<'a> One<'a, '_> {
    fn measure(mut self) -> Result<Measured<'a>, Problem> {
        let checked = self.choose_drivers().map_err(|error| self.problem(error))?;
        let Self { args, cell, rate_per_s, remote, .. } = self;
        let problem = |error| self.problem(error);
        let mut quota = self.quota(self.sides[0].locations().max(self.sides[1].locations()))?;
        let cores = pin::cores().map_err(problem)?.len();
        let faults = |pair: &Pair| {
            let busy =
                [&pair.base, &pair.other].into_iter().filter_map(validity::busy_client).filter(|_| remote.is_some());
            Vec::from_iter(validity::faults_of_pair(pair, cores, rate_per_s.is_some()).into_iter().chain(busy))
        };
        let (pairs, run_s) = (args.pairs as usize, args.warm_up + args.seconds());
        let mut later = Runs::default().and(2 * pairs * self.remaining, run_s);
        for (count, seconds) in self.latency_runs() {
            later = later.and(2 * count * self.remaining, args.warm_up + seconds);
        }
        let with_latencies = |runs: Runs| {
            self.latency_runs().iter().fold(runs, |runs, (count, seconds)| runs.and(2 * count, args.warm_up + seconds))
        };
        let mut clients = self.clients(quota);
        let chooses_load = self.clients.and_then(Offered::fixed).is_none()
            && rate_per_s.is_none()
            && (quota.is_some() || remote.is_some());
        if chooses_load {
            let (trials, trial_s) = self.trials();
            later = later.and(2 * trials * self.remaining, args.warm_up + trial_s);
            clients = self.saturate(&mut quota, with_latencies(later).and(2 * pairs, run_s)).map_err(problem)?;
        }
        let (runs, clients) = (std::cell::Cell::new(0), clients.map(std::cell::Cell::new));
        let memory = RefCell::new(Vec::new());
        let run = |side: usize| {
            let done = runs.replace(runs.get() + 1);
            // Each rejection adds a pair.
            let total = pairs.max(done / 2 + 1);
            let what = format!("{}: {}, {}", self.name, page::pair(done / 2 + 1, pairs), self.args.sides()[side]);
            self.progress.start_run(&what, run_s, with_latencies(later).and(2 * total - done - 1, run_s));
            let run = self.run(side, quota, &self.load(clients[side].get(), args.seconds()))?;
            memory.borrow_mut().extend(run.memory_bytes.map(|bytes| (run.outcome.clone(), bytes as f64)));
            // On hosts, the network may be the bottleneck, so an idle process is no reason for a higher load.
            if chooses_load && !args.keep_unsound && (remote.is_none() || validity::is_overloaded(&run)) {
                clients[side].set(saturation::corrected(clients[side].get(), &run, args.is_deployed()));
            }
            Ok(run)
        };
        let rejections = |pair: &Pair| if args.keep_unsound { Vec::new() } else { faults(pair) };
        let mut print = |line: &str| self.progress.print(&format!("{}: {line}", self.name));
        let comparison = compare(pairs, &mut || run(0), &mut || run(1), &rejections, &mut print).map_err(problem)?;
        let unsound = comparison.pairs.iter().flat_map(faults).collect();
        let (loads, memory) = (clients.map(std::cell::Cell::into_inner), memory.into_inner());
        let mut details = <[Details; 2]>::default();
        if !comparison.pairs.is_empty() {
            for (side, runs) in [comparison.base(), comparison.other()].iter().enumerate() {
                let counted = memory.iter().filter(|(outcome, _)| runs.iter().any(|run| run.outcome == *outcome));
                let bytes = Spread::of(counted.map(|(_, bytes)| *bytes)).median as u64;
                details[side].peak_memory_bytes = (bytes > 0).then_some(bytes);
                let per_s = Spread::of(runs.iter().map(|run| run.outcome.throughput_per_s)).median;
                details[side].overloaded = match rate_per_s {
                    Some(rate) => (per_s < ANSWERED_MIN * rate)
                        .then(|| format!("answered {per_s:.0} of {rate} requests per second")),
                    None => saturation::overload(loads[side], per_s, args.is_deployed(), chooses_load),
                };
            }
            self.measure_latencies(quota, loads, later, &mut details).map_err(|error| self.problem(error))?;
        }
        if self.purpose == Purpose::Report && remote.is_none() {
            for (side, details) in details.iter_mut().enumerate() {
                details.distances = self.measure_distances(side, later).map_err(|error| self.problem(error))?;
            }
        }
        let [clients, plan_clients] = loads;
        let load_drivers =
            remote.map_or(1, |it| it.drivers.min(clients.connections.max(plan_clients.connections) as usize));
        Ok(Measured {
            cell,
            clients,
            plan_clients,
            rate_per_s,
            quota,
            load_drivers,
            checked,
            comparison,
            details,
            unsound,
            same_as: None,
        })
    }

    /// Uses a load driver for each core of the client hosts, if the workloads allow that.
    ///
    /// None of several drivers sees a whole history. Each side is therefore checked first, in a run with one driver, whose results are returned.
    fn choose_drivers(&mut self) -> Result<Vec<Outcome>, Error> {
        let cores = |it: &Remote<'_>| it.session.hosts.clients.iter().map(|host| host.cores).sum::<usize>();
        let Some(remote) = self.remote.filter(|it| cores(it) > 1) else { return Ok(Vec::new()) };
        self.progress.print(&format!("{}: checking the histories with one load driver", self.name));
        let mut checked = Vec::new();
        for (side, clients) in self.clients(None).into_iter().enumerate() {
            let run = remote.session.hosts.measure(remote.sides[side], &self.load(clients, self.args.seconds()), 1);
            self.failed_logs.retain(side, run.as_ref().map(|it| &it.run), || remote.session.hosts.read_logs());
            let run = run?;
            check(side, &run.run.outcome)?;
            if !run.is_divisible {
                self.progress
                    .print(&format!("{}: this workload cannot be divided, so it gets one load driver", self.name));
                return Ok(Vec::new());
            }
            checked.push(run.run.outcome);
        }
        self.remote = Some(Remote { drivers: cores(&remote), ..remote });
        Ok(checked)
    }

    /// Returns the number of runs for each side and their measured duration, for the plot and for the single request.
    fn latency_runs(&self) -> [(usize, f64); 2] {
        [
            (if self.args.plot.is_some() { saturation::CURVE_POINTS } else { 0 }, self.trials().1),
            (usize::from(self.purpose == Purpose::Report), self.args.seconds().min(SINGLE_REQUEST_S)),
        ]
    }

    /// Measures the loads of the plot, and a single request without quotas. The sides alternate, because the core's speed drifts.
    fn measure_latencies(
        &mut self,
        quota: Option<Quota>,
        full: [Clients; 2],
        later: Runs,
        details: &mut [Details; 2],
    ) -> Result<(), Error> {
        self.sides.iter_mut().for_each(|side| side.mode_mut().slow_cores = quota.is_some());
        let run = |what: &str, side: usize, quota, load: Load, left: usize| {
            let run_s = load.warm_up_s + load.seconds;
            self.progress.start_run(&format!("{}: {what}", self.name), run_s, later.and(left, run_s));
            let outcome = self.run(side, quota, &load)?.outcome;
            // A program that waits for full batches leaves a light load unanswered.
            check(side, &Outcome { lost: 0, ..outcome.clone() })?;
            if outcome.lost > 0 {
                let (side, Load { connections, outstanding, .. }) = (self.args.sides()[side], load);
                self.progress.print(&format!(
                    "{}: the {side} left requests unanswered at the load {connections}x{outstanding}",
                    self.name
                ));
            }
            Ok::<_, Error>((outcome.lost == 0 && outcome.measured > 0).then_some(outcome))
        };
        let [(points, point_s), (singles, single_s)] = self.latency_runs();
        let loads = if points > 0 { saturation::curve_loads(full) } else { Vec::new() };
        for step in 0..2 * loads.len() {
            let (side, clients, left) = (step % 2, loads[step / 2], 2 * (loads.len() + singles) - step - 1);
            let (Details { lighter_loads, lighter_loads_in_flight, .. }, total) =
                (&mut details[side], clients.connections * clients.outstanding);
            // A load far above the full one would only make the clients retry.
            if total / 2 > full[side].connections.saturating_mul(full[side].outstanding) {
                continue;
            }
            if let Some(outcome) = run("the loads of the plot", side, quota, self.load(clients, point_s), left)? {
                lighter_loads.push(outcome);
                lighter_loads_in_flight.push(total);
            }
        }
        for (side, details) in details.iter_mut().enumerate().take(2 * singles) {
            let load = Load {
                rate_per_s: None,
                ..self.load(Clients { connections: 1, outstanding: 1, think_ms: 0 }, single_s)
            };
            details.single_request_ns =
                run("a single request", side, None, load, 1 - side)?.map(|it| it.latency_ns.p50);
        }
        Ok(())
    }

    /// Measures one side with the delays between regions and without quotas, once for each region of clients.
    fn measure_distances(&mut self, side: usize, later: Runs) -> Result<Option<Distances>, Error> {
        let cell = self.cell;
        let load = distances::load(self.args, self.rate_per_s, cell.flush.as_str());
        let mut runs = Vec::new();
        for planned in &cell.distances[side] {
            let what = format!("{}: the {} with the delays between regions", self.name, self.args.sides()[side]);
            self.progress.start_run(&what, load.warm_up_s + load.seconds, later);
            self.sides[side].mode_mut().geography = Some(planned.geography.clone());
            let run = self.run(side, None, &load)?;
            check(side, &run.outcome)?;
            runs.push((planned, run));
        }
        Ok(Distances::of(&runs, [&cell.source, &cell.optimised][side]))
    }

    /// Returns the usual number of trial runs for each side, and their measured duration.
    fn trials(&self) -> (usize, f64) {
        if self.args.is_deployed() || self.remote.is_some() {
            (saturation::CLIMB_TRIALS, self.args.seconds().min(4.0))
        } else {
            // A rough throughput is enough, because these trials are not compared with each other.
            (saturation::SETTLE_TRIALS, self.args.seconds().min(1.5))
        }
    }

    /// Returns the load that saturates each side. Lowers a default `quota` while the load driver cannot saturate the plan.
    fn saturate(&self, quota: &mut Option<Quota>, later: Runs) -> Result<[Clients; 2], Error> {
        let (trials, seconds) = self.trials();
        let plan_clients = loop {
            let (clients, run) = self.saturate_side(1, *quota, later.and(trials, self.args.warm_up + seconds))?;
            let Some(lower) =
                quota.and_then(|quota| saturation::drivable(quota, &run)).filter(|_| self.args.share.is_none())
            else {
                break clients;
            };
            *quota = Some(lower);
            let share = lower.share();
            self.progress.print(&format!("{}: the load driver is too busy, so the share is now {share:.3}", self.name));
        };
        Ok([self.saturate_side(0, *quota, later)?.0, plan_clients])
    }

    /// Returns the load that saturates one side, and the trial run in which the load driver was busiest.
    fn saturate_side(&self, side: usize, quota: Option<Quota>, later: Runs) -> Result<(Clients, Run), Error> {
        let (mut trials_left, seconds) = self.trials();
        let run_s = self.args.warm_up + seconds;
        let what = format!("{}: finding the load that saturates the {}", self.name, self.args.sides()[side]);
        let mut busiest = Run::default();
        let trial = |clients| {
            trials_left = trials_left.saturating_sub(1);
            self.progress.start_run(&what, run_s, later.and(trials_left, run_s));
            let run = self.run(side, quota, &self.load(clients, seconds))?;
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
        let predicted = self.clients(quota)[side];
        let clients = match quota.filter(|_| !self.args.is_deployed()) {
            Some(quota) => saturation::settle(predicted, self.cell.flush, quota, trial)?,
            None => saturation::climb(predicted, self.args.is_deployed(), trial)?,
        };
        Ok((clients, busiest))
    }

    /// Runs one side.
    fn run(&self, side: usize, quota: Option<Quota>, load: &Load) -> Result<Run, Error> {
        if let Some(Remote { session, sides, drivers }) = self.remote {
            let measured = session.hosts.measure(sides[side], load, drivers);
            self.failed_logs.retain(side, measured.as_ref().map(|it| &it.run), || session.hosts.read_logs());
            return measured.map(|it| it.run);
        }
        let mut generated = self.sides[side].clone();
        let slow_cpu = self.args.slow_cpu || generated.mode_mut().slow_cores;
        let (cluster, _scratch) = generated.cluster(quota, load)?;
        let measured = cluster::measure(&cluster, &RunOptions { slow_cpu, stop: &|| self.asked.received() });
        self.failed_logs.retain(side, measured.as_ref(), || cluster.read_logs());
        measured
    }

    fn load(&self, clients: Clients, seconds: f64) -> Load {
        Load {
            connections: clients.connections,
            outstanding: clients.outstanding,
            think_s: f64::from(clients.think_ms) / 1e3,
            rate_per_s: self.rate_per_s,
            flush: self.cell.flush.as_str(),
            warm_up_s: self.args.warm_up,
            seconds,
            check_share: self.args.check_share,
        }
    }

    /// Those of the source and of the plan.
    fn clients(&self, quota: Option<Quota>) -> [Clients; 2] {
        let Self { cell, clients, .. } = self;
        let connections = clients.map(|it| it.connections);
        match (clients.and_then(Offered::fixed), quota) {
            (Some(given), _) => [given; 2],
            (None, None) if self.remote.is_some() => {
                let drivers = self.remote.map_or(1, |it| it.drivers as u32);
                let connections = connections.unwrap_or(Clients::WITHOUT_QUOTAS.connections.max(drivers));
                [&cell.source, &cell.optimised].map(|side| {
                    let outstanding = side.throughput_per_s * FIRST_IN_FLIGHT_S / f64::from(connections);
                    Clients { connections, outstanding: 1, think_ms: 0 }.with_outstanding(outstanding as u32)
                })
            }
            (None, None) => {
                let usual = Clients::WITHOUT_QUOTAS;
                [Clients { connections: connections.unwrap_or(usual.connections), ..usual }; 2]
            }
            (None, Some(quota)) => {
                [(&cell.source, cell.source_client_partitions), (&cell.optimised, cell.client_partitions)].map(
                    |(side, parts)| {
                        let usual = Clients::of_throughput(
                            side.throughput_per_s * quota.share() / cell.share,
                            cell.flush,
                            quota,
                        );
                        connections.map_or_else(|| usual.spread_over(parts), |count| usual.with_connections(count))
                    },
                )
            }
        }
    }

    /// As the command line says, else as many processes allow; none where the box is not divided.
    fn quota(&self, locations: usize) -> Result<Option<Quota>, Problem> {
        let problem = |error| self.problem(error);
        match self.args.share {
            Some(0.0) => Ok(None),
            Some(share) => Quota::of_core(share).map(Some).map_err(problem),
            None if self.cell.divides && self.remote.is_none() => {
                Quota::of_core(Quota::for_locations(locations).share().min(self.cell.share_max()))
                    .map(Some)
                    .map_err(problem)
            }
            None => Ok(None),
        }
    }

    fn problem(&self, error: Error) -> Problem {
        let side = |which| self.args.sides()[usize::from(which != "base")];
        let logs = self.failed_logs.save(self.args, self.ui);
        match error {
            Error::Wrong { which, complaints } => {
                let why = format!("the {} gave incorrect results, so it was not measured", side(which));
                Problem::failed(why).notes([complaints, logs].concat())
            }
            Error::Unanswered { which, requests } => {
                let why = format!(
                    "the {} left {} unanswered, so it was not measured",
                    side(which),
                    counted(requests as usize, "request")
                );
                let note = "no reply was wrong, but replies had ceased, so the load driver stopped waiting".into();
                let help =
                    "lower the load with --clients or --rate: if requests stay unanswered then, the program loses them";
                Problem::failed(why).notes([vec![note], logs].concat()).help(help)
            }
            Error::File { .. }
            | Error::Start { .. }
            | Error::Ended { .. }
            | Error::Silent { .. }
            | Error::Client { .. }
            | Error::Quota(_)
            | Error::Side(_)
            | Error::Stopped(_) => Problem::could_not_run(error.to_string()).notes(logs),
        }
    }
}

/// Fails if the `outcome` of a side has incorrect or missing replies.
fn check(side: usize, outcome: &Outcome) -> Result<(), Error> {
    outcome.check(["base", "other"][side])
}
