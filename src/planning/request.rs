//! Requests for plans as the command line states them: a program's file and flags; and why there is no plan, with what
//! to write instead.

use super::{caveats, refused};
use crate::args::{Rates, Search};
use crate::build::cargo::Profile;
use crate::input::read;
use crate::problem::{Exit, Problem};
use crate::report::why_uncountable;
use crate::simulation::Counter;
use crate::text::{Text, did_you_mean};
use crate::ui::Ui;
use crate::ui::number::per_month;
use std::path::{Path, PathBuf};
use suki_cost_model::{Assumption, Counts, Scene, Target, clients_differ, rates};
use suki_driver::{CheckedPlan, Options, PlanError, Request, UnknownMeasurement};
use suki_ir::check::Vocabulary;
use suki_ir::{Program, Sources};
use suki_optimizer::{ConstraintViolation, Failure, Goal, Objective};
use suki_supervisor::StopSignal;

/// The environment variable in which a Rust program passes its executable, if that can count its rates.
const COUNTER: &str = "SUKI_COUNTER";

/// A program that is to be planned, with the text that it was read from.
pub struct FileRequest {
    source: Text,
    /// What is asked of the plan.
    pub request: Request,
    /// The number of warnings that [`FileRequest::read`] has printed.
    pub warnings: usize,
    /// Whether a run has supplied rates.
    pub is_counted: bool,
    /// See [`Search::counter`].
    counter: Option<PathBuf>,
    ui: Ui,
}

/// The simulated runs that a command wants for planning.
#[derive(Clone, Copy)]
struct Runs {
    counts: bool,
    traces: bool,
}

impl FileRequest {
    /// The program in `file`, and what `search` names.
    pub fn read(file: &Path, search: &Search, ui: &Ui) -> Result<Self, Problem> {
        let source = read::source(file)?;
        let (program, warnings) = read::usable_with_warnings(&source, "plan", ui)?;
        Ok(Self { warnings, ..Self::of(source, &program, search, ui)? })
    }

    /// `program`, which was read from `source`, and what `search` names.
    pub fn of(source: Text, program: &Program, search: &Search, ui: &Ui) -> Result<Self, Problem> {
        Self::on(read::target(search.target())?, source, program, search, ui)
    }

    /// The same for the machines of `target`, whatever `search` names.
    pub fn on(target: Target, source: Text, program: &Program, search: &Search, ui: &Ui) -> Result<Self, Problem> {
        let target = if search.tls { target.encrypted() } else { target };
        let target = if search.durable { target.durable() } else { target };
        // The `.plan` file of a Rust program is also used with a data directory.
        let target = if search.for_rust { target.with_exact_states() } else { target };
        let target = if search.gateway { target.with_gateway() } else { target };
        let tuned = read::profile(search.profile.as_deref())?;
        let (target, profile) = (tuned.adjust(target), tuned.profile);
        let options = Options { target, profile, goal: goal(search), time_limit: search.time_limit };
        let request = Request::new(program, &options).map_err(|error| problem(error, &source, &options))?;
        request.unknown_measurements().iter().for_each(|unknown| warn(unknown, ui));
        caveats::warn_of_missing_prices(&options, ui);
        let passed = std::env::var_os(COUNTER).filter(|_| read::is_generated(&source));
        let counter = search.counter.clone().or(passed.map(PathBuf::from));
        // A Rust program counts by default, because it needs no build for that.
        let by_default = counter.is_some() && why_uncountable(program, false).is_none();
        let mut file = Self { source, request, warnings: 0, is_counted: false, counter, ui: *ui };
        let may_count = Rates::are_counted(search.rates, search.profile.as_ref());
        let is_asked = may_count && (by_default || search.rates.is_some());
        let has_regions = file.request.options().target.regions.is_some();
        let traces = is_asked && (has_regions || file.request.guess().is_some())
            || file.needs_trace().is_some()
            || file.may_gain_by_spreading();
        let counts = is_asked || may_count && traces;
        file.simulate(Runs { counts, traces }, Profile::Dev, &StopSignal::default())?;
        Ok(file)
    }

    /// Returns whether the goal depends on the latency.
    fn asks_latency(&self) -> bool {
        let goal = &self.request.options().goal;
        goal.objective == Objective::Latency || goal.latency_ns_max.is_some()
    }

    /// Returns whether a trace could find a faster placement. The formula only guesses for those that spread a cluster over regions.
    fn may_gain_by_spreading(&self) -> bool {
        let program = self.request.program();
        let mut placed = self.request.regions().iter().filter_map(|it| program.location_named(&it.location));
        self.asks_latency()
            && placed.any(|at| program.members(at) > 1)
            && Scene::of(program, &self.request.options().target).spans_regions()
    }

    /// Returns whether the goal depends on the price of traffic between regions.
    fn prices_traffic(&self) -> bool {
        let Options { target, goal, .. } = self.request.options();
        (goal.objective == Objective::Price || goal.price_per_hour_max.is_some())
            && target.load_per_s.is_some()
            && target.regions.as_ref().is_some_and(|regions| regions.price_per_gb > 0.0)
            && (Scene::of(self.request.program(), target).spans_regions() || clients_differ(self.request.program()))
    }

    /// Returns what the goal asks for that only a trace can decide, if there is anything.
    fn needs_trace(&self) -> Option<String> {
        let goal = &self.request.options().goal;
        if let Some(survive) = goal.survive.filter(|_| !self.request.is_traced()) {
            return Some(format!("only a simulation shows that it survives the loss of a {survive}"));
        }
        let asks_latency = self.asks_latency();
        let figure = if asks_latency { "latency" } else { "traffic" };
        if let Some(guess) = (asks_latency || self.prices_traffic()).then(|| self.request.guess()).flatten() {
            return Some(format!("its {figure} would be a guess, because {guess}"));
        }
        let is_guess = self.prices_traffic()
            && !self.request.is_traced()
            && self.guesses(|it| it.guesses_rate() || it.guesses_size());
        is_guess.then(|| "its traffic would be a guess, because a stream lacks the `#[rate]` or `#[bytes]` that `--emit cost` names".into())
    }

    /// Returns whether the cost model makes an assumption of the given `kind` about the program.
    pub fn guesses(&self, kind: fn(&Assumption) -> bool) -> bool {
        let program = self.request.program();
        rates(program, &suki_ir::infer(program).0, &Vocabulary::of(program), &self.request.options().profile)
            .assumptions
            .iter()
            .any(kind)
    }

    /// Replaces guessed rates and sizes by the counts of a simulated run, and traces requests if the target has regions.
    ///
    /// # Errors
    /// Fails if the program does not compile, or if a signal has arrived.
    pub fn count_rates(&mut self, build: Profile, asked: &StopSignal) -> Result<(), Problem> {
        self.simulate(Runs { counts: true, traces: self.request.options().target.regions.is_some() }, build, asked)
    }

    /// Traces requests, unless that has been done.
    pub fn trace_requests(&mut self, asked: &StopSignal) -> Result<(), Problem> {
        self.simulate(Runs { counts: false, traces: true }, Profile::Dev, asked)
    }

    /// Makes those of the `runs` that can still replace a guess. If one fails, the guess stays, unless the goal depends on it.
    fn simulate(&mut self, runs: Runs, build: Profile, asked: &StopSignal) -> Result<(), Problem> {
        let counts = runs.counts && !self.is_counted && self.guesses(|it| it.guesses_rate() || it.guesses_size());
        let traces = runs.traces && !self.request.is_traced();
        if !counts && !traces {
            return Ok(());
        }
        let program = self.request.program().clone();
        let counter =
            match why_uncountable(&program, self.request.options().goal.keeps_closures && self.counter.is_none()) {
                Some(reason) => Err(Problem::could_not_run(reason)),
                None => Counter::new(self.source(), self.counter.as_deref(), build, asked, &self.ui),
            };
        asked.check()?;
        let counter = match counter {
            Err(problem) if problem.exit == Exit::Failed => return Err(problem),
            counter => counter.map_err(|problem| problem.message),
        };
        let ui = self.ui;
        if counts {
            let count = |counter: &Counter| ui.during("counting rates", || counter.count());
            let found = counter.as_ref().map_err(Problem::could_not_run).and_then(count);
            asked.check()?;
            self.is_counted = found.is_ok();
            match found {
                Ok(found) => self.request.change(|options| add_counts(&mut options.profile, &found, &program, &ui)),
                Err(problem) if problem.exit == Exit::Failed => return Err(problem),
                Err(Problem { message: why, .. }) => {
                    ui.say(&format!("note: using derived rates, because {} cannot be counted: {why}", self.name()))
                }
            }
        }
        if !traces {
            return Ok(());
        }
        let mut tracer = |scenes: &[_]| counter.as_ref().map_err(Clone::clone)?.trace(scenes).map_err(|it| it.message);
        let traced = ui.during("tracing requests", || self.request.trace(&mut tracer));
        asked.check()?;
        let Err(PlanError::Untraced(why)) = traced else { return traced.map_err(|error| self.problem(error)) };
        if let Some(need) = self.needs_trace() {
            return Err(Problem::failed(format!("could not plan {}: {need}", self.name()))
                .notes(vec![format!("its requests cannot be traced: {why}")])
                .help("give it a workload whose requests are answered one at a time, or plan without that limit or objective"));
        }
        if self.request.guess().is_some() {
            ui.say(&format!("note: the latency is a guess, because {} cannot be traced: {why}", self.name()));
        }
        Ok(())
    }

    /// Adds the CPU times, rates and sizes in `costs` to the profile, and prices the program's closures with them.
    pub fn add_costs(&mut self, costs: suki_cost_model::Profile) -> Result<(), Problem> {
        let mut options = self.request.options().clone();
        for (stream, measured) in costs.streams {
            let entry = options.profile.streams.entry(stream).or_default();
            (entry.cpu_ns, entry.bytes) = (measured.cpu_ns, measured.bytes.or(entry.bytes));
            entry.rate = measured.rate.or(entry.rate);
            self.is_counted |= measured.rate.is_some();
        }
        // The new request does not know that the file had a placement.
        self.source = self.source();
        self.request = Request::new(self.request.program(), &options).map_err(|error| self.problem(error))?;
        Ok(())
    }

    /// Returns the value of `--rates` with which another command plans for the same rates.
    pub fn rates(&self) -> &'static str {
        if self.is_counted { "counted" } else { "derived" }
    }

    /// The program, without the placement that it may have had, with the text that it is read from.
    pub fn source(&self) -> Text {
        let Text { name, text, .. } = &self.source;
        let text = if self.request.is_replanned() { self.request.program().to_string() } else { text.clone() };
        Text { has_remainders: self.source.has_remainders, ..Text::new(name, text) }
    }

    /// Returns the program with its placement, if the file has one.
    pub fn placed(&self) -> Option<Program> {
        self.request.is_replanned().then(|| read::program(&self.source).program)
    }

    /// Returns the files to which the spans of the program refer, unless a program in Rust has generated its text.
    pub fn sources(&self) -> Option<Sources> {
        (!read::is_generated(&self.source)).then(|| read::program(&self.source).sources)
    }

    /// The file's name.
    pub fn name(&self) -> &str {
        &self.source.name
    }

    /// The best plan that is found. Warns when better ones were refused.
    pub fn plan(&self) -> Result<CheckedPlan, Problem> {
        self.reported(self.ui.during("planning", || self.request.plan()))
    }

    /// Plans a program that is served over HTTP. If the budget only lacks room for the gateway, adds that machine with a warning.
    pub fn plan_with_gateway(&self) -> Result<CheckedPlan, Problem> {
        let plan = match (self.request.plan(), self.request.options().goal.machines_max) {
            (Err(error @ PlanError::NotFound(Failure::Budget { .. })), Some(budget)) => {
                let raised = budget.saturating_add(1);
                self.request.plan_within(Some(raised)).map_err(|_| error).inspect(|_| {
                    self.ui.warning(
                        &format!("--max-machines {budget} leaves no machine for the gateway, so the plan has {raised}"),
                        "with --http, gateways count as machines",
                    );
                })
            }
            (planned, _) => planned,
        };
        self.reported(plan)
    }

    fn reported(&self, plan: Result<CheckedPlan, PlanError>) -> Result<CheckedPlan, Problem> {
        let plan = plan.map_err(|error| self.problem(error))?;
        refused::warn(plan.refused(), &self.source(), &self.ui);
        Ok(plan)
    }

    /// Why there is no plan, in words of the command line.
    pub fn problem(&self, error: PlanError) -> Problem {
        problem(error, &self.source, self.request.options())
    }
}

/// Completes `profile` with the `counts` of a run of `program`, and names the streams whose counts are not used.
pub fn add_counts(profile: &mut suki_cost_model::Profile, counts: &Counts, program: &Program, ui: &Ui) {
    if let Some(stream) = counts.complete(profile, program, &suki_ir::infer(program).0).first() {
        let note = "is not that of the workload, so the streams after it keep their derived rates";
        ui.say(&format!("note: the declared rate of `{stream}` {note}"));
    }
    let unsettled = Vec::from_iter(counts.unsettled()).join("`, `");
    if !unsettled.is_empty() {
        ui.warning(
            &format!("the count has ended before the rate of `{unsettled}` has settled, so it is not used"),
            "a rate stays a guess unless you declare it with `#[rate(..)]`",
        );
    }
}

/// What the flags ask for.
pub fn goal(search: &Search) -> Goal {
    Goal {
        objective: search.objective.into(),
        machines_max: search.max_machines,
        latency_ns_max: search.max_latency.map(|time| time.as_nanos() as f64),
        throughput_per_s_min: search.min_throughput,
        price_per_hour_max: search.max_price,
        survive: search.survive.map(Into::into),
        flush: search.flush().into(),
        colocate: search.colocate.iter().map(|group| group.0.clone()).collect(),
        fixed_addresses: search.fixed_addresses,
        prove: search.prove,
        keeps_closures: search.for_rust,
        ..Goal::default()
    }
}

/// Warns of a measured stream or operator that the program does not have.
fn warn(unknown: &UnknownMeasurement, ui: &Ui) {
    let UnknownMeasurement { stream, operator, known } = unknown;
    match operator {
        None => ui.warning(
            &format!("the profile measures `{stream}`, which the program does not have"),
            &did_you_mean(stream, "streams", known),
        ),
        Some(name) => ui.warning(
            &format!("the profile measures `{name}` in `{stream}`, which has no such operator"),
            &did_you_mean(name, "operators", known),
        ),
    }
}

/// Why there is no plan for `source`, in words of the command line.
pub fn problem(error: PlanError, source: &Text, options: &Options) -> Problem {
    let words = error.to_string();
    match error {
        PlanError::UnknownRegion { region, known, span, .. } => Problem::failed(words)
            .help(did_you_mean(&region, "regions", &known))
            .at_span(&read::program(source).sources, span),
        PlanError::NoPrice { .. } => no_price(&words),
        PlanError::UnknownLocation { name, known } => {
            Problem::could_not_run(format!("--colocate: {words}")).help(did_you_mean(&name, "the program has", &known))
        }
        PlanError::Separated { .. } => Problem::could_not_run(format!("--colocate: {words}")),
        PlanError::NoSurvival { .. } => Problem::failed(format!("{} {words}", source.name)).help(
            "each cluster needs enough places in the target, and no `#[region]` that puts its members together; \
             the program must replace a lost member, and its clients must retry",
        ),
        PlanError::Untraced(_) => Problem::could_not_run(words),
        PlanError::NotFound(failure) => not_found(failure, &source.name, options),
        PlanError::Refused(refusals) => Problem::failed(format!("the checker rejected every plan for {}", source.name))
            .notes(refusals.iter().map(ToString::to_string).collect())
            .help("this is a bug in suki-opt, not in your program: please report it with the program"),
    }
}

/// Names the limits of `goal` that the `closest` plan misses.
fn missed_limits(closest: &ConstraintViolation, goal: &Goal) -> Vec<String> {
    let price = closest.price_per_hour.filter(|price| goal.price_per_hour_max.is_some_and(|most| *price > most));
    let missed = [
        (closest.throughput_ratio < 1.0).then(|| "its throughput is below --min-throughput".into()),
        (closest.latency_ratio < 1.0)
            .then(|| "its latency, which is that of the slowest clients, is above --max-latency".into()),
        price.map(|price| format!("its price of {} is above --max-price", per_month(Some(price)))),
    ];
    missed.into_iter().flatten().collect()
}

fn no_price(words: &str) -> Problem {
    let is_priced = |name: &&str| Target::shipped(name).is_some_and(|target| target.machine.price_per_hour.is_some());
    let priced = Target::names().into_iter().filter(is_priced).collect::<Vec<_>>().join(" and ");
    Problem::could_not_run(format!("--max-price: {words}"))
        .help(format!("{priced} have prices; in a target file, set `price_per_hour` under `[machine]`"))
}

fn not_found(failure: Failure, name: &str, options: &Options) -> Problem {
    let words = failure.to_string();
    match failure {
        Failure::Program(diagnostics) => match diagnostics.as_slice() {
            [suki_ir::Diagnostic { message, help: Some(help), .. }] => {
                Problem::failed(format!("could not plan {name}: {message}")).help(help)
            }
            _ => Problem::failed(format!("could not plan {name}: {} errors", diagnostics.len())),
        },
        Failure::Budget { budget, needed } => {
            let are = if budget == 1 { "machine is" } else { "machines are" };
            let price = options.target.machine.price_per_hour.map(|each| each * needed as f64);
            let price = price.filter(|_| options.target.regions.is_none());
            let too_much = price.filter(|price| options.goal.price_per_hour_max.is_some_and(|most| *price > most));
            Problem::failed(format!("could not plan {name}: {budget} {are} not enough"))
                .notes(vec![format!("the program as written needs {needed}, one for each process and cluster member")])
                .help(match too_much {
                    Some(price) => format!("raise the price limit: --max-price {:.2}", (price * 100.0).ceil() / 100.0),
                    None => format!("raise the limit: --max-machines {needed}"),
                })
        }
        Failure::Unmet(closest) => {
            let placement = "; the optimizer places the members that have no `#[region]`";
            let placement = if options.target.regions.is_some() { placement } else { "" };
            Problem::failed(format!("could not plan {name}: {words}"))
                .notes(missed_limits(&closest, &options.goal))
                .help(format!("`suki-opt pareto` shows the available trade-offs{placement}"))
        }
        Failure::UnknownLocation(_) => Problem::could_not_run(words),
        Failure::Operator(_) => Problem::failed(format!("could not plan {name}: {words}"))
            .help("the program is valid, but the optimizer does not support this operator in this position"),
        Failure::Plan(reason) => Problem::failed(format!("every plan for {name} failed validation"))
            .notes(reason.lines().take(1).map(str::to_string).collect())
            .help("this is a bug in suki-opt, not in your program: please report it with the program"),
    }
}
