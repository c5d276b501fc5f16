//! `suki-opt bench`: a program beside its plans, in pairs of runs on emulated machines or on the user's hosts.

mod arguments;
mod cell;
mod costs;
mod distances;
mod hosts;
mod kept;
mod logs;
mod machine;
mod measure;
mod measured;
mod mix;
mod page;
mod progress;
pub mod report;
mod saturation;
mod setup;
mod side;

use crate::args::{Rates, Search};
use crate::build::cargo::Profile;
use crate::build::generate;
use crate::build::scratch::Scratch;
use crate::input::read;
use crate::output::{Output, destination};
use crate::planning::printed::supplied_plan;
use crate::planning::recheck;
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::text::Text;
use crate::ui::Ui;
pub use arguments::Args;
pub use cell::Cell;
use hosts::{HostsFile, Probed};
pub use page::headline;
use report::Report;
use std::sync::Once;
use suki_cost_model::Assumption;
use suki_ir::{Op, Program};
use suki_supervisor::{RunDirectory, StopSignal};

/// The smallest ratio that is not printed as 1.00.
const GAIN_MIN: f64 = 1.005;

/// Plans, builds, measures, says what came of it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let mut bench = Bench::new(args, Purpose::Report, ui)?;
    let cells = bench.plan()?;
    let lacks_gain = |cell: &&Cell| cell.optimised.throughput_per_s < GAIN_MIN * cell.source.throughput_per_s;
    for cell in cells.iter().filter(lacks_gain).filter(|_| args.baseline.is_none()) {
        let which = cell::label(cell.budget, cell.flush.as_str());
        ui.warning(
            &format!("{which}: the plan is predicted to be no faster than the program"),
            "`suki-opt explain` shows what limits the plan; both are measured anyway",
        );
    }
    let mut report = bench.measure(&cells)?;
    // A file that cannot be written must not hide the results.
    let written = bench.write(&cells, &mut report);
    ui.show(&report)?;
    written.and_then(|()| report.check())
}

/// The use of a measurement.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Purpose {
    /// The report of `bench`.
    Report,
    /// The search of `tune`, which always plans, and needs no latencies.
    Tuning,
}

/// A program that is ready to be planned and measured.
pub struct Bench<'a> {
    /// The planning request.
    pub file: FileRequest,
    args: Args,
    purpose: Purpose,
    /// The plan to measure as it is placed.
    supplied: Option<cell::Supplied>,
    /// The number of operators whose cost was measured.
    measured_costs: usize,
    /// The directory for the state of a program that declares durable locations, if the flags name none.
    _state: Option<Scratch>,
    rust: Option<Compiled>,
    hosts: Option<Probed>,
    asked: StopSignal,
    ui: &'a Ui,
    /// Prints the mode and the CPUs only in the first round of `tune`.
    announcements: [Once; 2],
}

impl<'a> Bench<'a> {
    /// Reads the program, creates the directories that the flags name, and measures the rates and costs for planning.
    pub fn new(args: &Args, purpose: Purpose, ui: &'a Ui) -> Result<Self, Problem> {
        suki_benches::require_linux().map_err(Problem::could_not_run)?;
        let asked = StopSignal::listen()?;
        let rust = Compiled::ask(&args.file, true, ui)?;
        kept::check(args)?;
        let hosts = args.hosts.as_deref().map(HostsFile::read).transpose()?;
        let mut args = args.clone();
        args.tls |= hosts.is_some() && !args.without_tls;
        if args.profile.is_none() && args.rates.is_none() {
            args.profile = args.kept_plan().map(|folder| folder.join(kept::PROFILE));
        }
        let mut file = match &rust {
            Some(rust) => rust_request(&args, rust, ui)?,
            None => FileRequest::read(&args.file, &search(&args), ui)?,
        };
        kept::warn_of_other_programs(&args, generate::program_name(&file.source()), ui)?;
        let supplied = supplied(&args, purpose, &file, ui)?.map(|plan| cell::Supplied { plan, profile: None });
        file.request.change(|options| {
            options.target.link.turn.clients = args.planned_clients(options.target.link.turn.clients);
            if options.target.has_gateway() {
                // This limits the connections again, to those of a gateway.
                options.target = options.target.clone().with_gateway();
            }
        });
        args.has_logs = file.request.program().operators.iter().any(|it| matches!(it.op, Op::PersistTo { .. }));
        // Such a program is planned and predicted with the cost of its logs, so it must be measured with them.
        let needs_state = args.data.is_none() && file.request.program().names_durable();
        let state = (needs_state && hosts.is_none()).then(|| Scratch::new("bench")).transpose()?;
        if needs_state {
            args.data = Some(state.as_ref().map_or(suki_benches::remote::STORE.into(), |state| state.path().into()));
        }
        setup::prepare_directories(&args, ui)?;
        if !read::is_driven(file.request.program()) {
            return Err(Problem::could_not_run(format!("cannot measure {}: it has no workload", file.name()))
                .help(read::WORKLOAD_HELP));
        }
        if let Some(contradiction) = mix::contradiction(file.request.program(), &file.request.options().profile) {
            ui.warning(
                &contradiction,
                "give the closures of `drive` a `#[weight(..)]`, or correct the `#[rate(..)]` of the inputs",
            );
        }
        let hosts = hosts.map(|hosts| setup::probe(hosts, &args, &mut file, &asked, ui)).transpose()?;
        let announcements = [Once::new(), Once::new()];
        let mut bench = Self {
            file,
            args,
            purpose,
            supplied,
            measured_costs: 0,
            _state: state,
            rust,
            hosts,
            asked,
            ui,
            announcements,
        };
        bench.measure_basis()?;
        if bench.file.request.options().target.regions.is_some() {
            bench.file.trace_requests(&bench.asked)?;
        }
        bench.count_supplied_rates()?;
        Ok(bench)
    }

    /// Counts the rates and prices the closures, unless the flags name the basis of the plan.
    fn measure_basis(&mut self) -> Result<(), Problem> {
        let Args { rates, profile, build, .. } = &self.args;
        // Unoptimized closures are out of proportion to the target's prices, unless those are fitted to the same build.
        let is_comparable = *build != Profile::Dev || self.purpose == Purpose::Tuning;
        let runs_source = is_comparable && self.rust.is_none() && rates.is_none() && profile.is_none();
        let takes_rates = runs_source
            && self.file.guesses(Assumption::guesses_rate)
            && costs::shows_rates(self.file.request.program());
        // Only a simulation sees the sizes of the elements that stay in a process, and the paths between regions.
        let has_regions = self.file.request.options().target.regions.is_some();
        let skips_simulation = takes_rates && !has_regions && !self.file.guesses(Assumption::guesses_size);
        if Rates::are_counted(*rates, profile.as_ref()) && !skips_simulation {
            self.file.count_rates(Profile::Dev, &self.asked)?;
        }
        if runs_source {
            self.measure_costs(takes_rates)?;
        }
        if skips_simulation && !self.file.is_counted {
            self.file.count_rates(Profile::Dev, &self.asked)?;
        }
        Ok(())
    }

    /// Counts the rates of the plan that `--plan` names, if those of the source were counted. It keeps the source's CPU times.
    fn count_supplied_rates(&mut self) -> Result<(), Problem> {
        let is_counted = self.file.is_counted && self.rust.is_none();
        let (Some(supplied), Some(path), true) = (&mut self.supplied, &self.args.plan, is_counted) else {
            return Ok(());
        };
        let text = Text::new(path.display().to_string(), supplied.plan.to_string());
        let mut own = FileRequest::of(text, &supplied.plan, &search(&self.args), self.ui)?;
        own.count_rates(Profile::Dev, &self.asked)?;
        let (mut profile, of_source) = (own.request.options().profile.clone(), &self.file.request.options().profile);
        profile.hash_ns = of_source.hash_ns;
        for (name, measured) in of_source.streams.iter().filter(|(_, it)| !it.cpu_ns.is_empty()) {
            profile.streams.entry(name.clone()).or_default().cpu_ns = measured.cpu_ns.clone();
        }
        supplied.profile = Some(profile);
        Ok(())
    }

    /// Runs the source with counters, and adds the results to the profile.
    fn measure_costs(&mut self, takes_rates: bool) -> Result<(), Problem> {
        // Limits that no plan meets are refused before the build.
        if self.args.share.is_some() || !self.args.max_machines.is_empty() {
            let cells = self.plan()?;
            setup::check_share(&self.args, &cells)?;
        }
        let assumed = &self.file.request.options().profile;
        let costs = costs::measure(&self.args, &self.file.source(), assumed, takes_rates, &self.asked, self.ui)?;
        self.measured_costs = costs.streams.values().map(|it| it.cpu_ns.len() + usize::from(it.bytes.is_some())).sum();
        self.file.add_costs(costs)
    }

    /// Returns the plan for each budget and flush policy.
    pub fn plan(&mut self) -> Result<Vec<Cell>, Problem> {
        let cells = cell::cells(&self.args, &mut self.file, self.supplied.as_ref(), &self.asked, self.ui)?;
        if let Some(hosts) = self.hosts.as_ref().map(Probed::file) {
            let advice = "; a server runs only as many processes as it has cores";
            cells.iter().try_for_each(|cell| hosts.check_count("the plan", cell.optimised.machines, advice))?;
        }
        Ok(cells)
    }

    /// Builds the source and the plans, and measures them in pairs.
    pub fn measure(&self, cells: &[Cell]) -> Result<Report, Problem> {
        let Self { file, args, rust, hosts, asked, ui, announcements: [mode, cpus], .. } = self;
        setup::check_share(args, cells)?;
        if !ui.is_short() && hosts.is_none() {
            mode.call_once(|| ui.say(&setup::mode(args, cells)));
        }
        let folder = RunDirectory::new()?;
        let mut sides = side::build(args, file, rust.as_ref(), cells, &folder, asked, ui)?;
        let logs = setup::log_directory(args, sides.source.has_logs(), ui)?;
        for side in sides.plans.iter_mut().chain([&mut sides.source]) {
            side.mode_mut().logs = logs.as_ref().map(|logs| logs.path().into());
        }
        // The load of the CPUs is observed after the build, which uses all of them.
        if setup::has_quotas(args, cells) {
            cpus.call_once(|| setup::announce_cpus(ui));
        }
        let target = &file.request.options().target;
        let session = hosts.as_ref().map(|hosts| hosts.install(&sides, target, asked, ui)).transpose()?;
        Ok(Report::new(self, measure::all(args, self.purpose, cells, (&sides, session.as_ref()), asked, ui)?))
    }

    /// Saves the plans that were found, records their files in the report, and writes the files that the flags ask for.
    fn write(&self, cells: &[Cell], report: &mut Report) -> Result<(), Problem> {
        for cell in cells.iter().filter(|_| self.supplied.is_none() && self.rust.is_none()) {
            let path = kept::save_plan(&self.args, &report.program, &cell.plan, &cell.plan_hash, self.ui)?;
            for measured in report.cells.iter_mut().filter(|it| it.plan_hash == cell.plan_hash) {
                measured.plan_file = Some(path.display().to_string());
            }
        }
        if let Some(out) = &self.args.out {
            let files = page::files(report).map(|(ending, text)| (format!("{}{ending}", report.program), text));
            Output::RESULTS.write(out, &files.into_iter().collect(), self.ui)?;
        }
        let Some(path) = &self.args.plot else { return Ok(()) };
        destination::put(path, &page::plot(report), self.ui)
    }
}

/// Returns the plan that `--plan` names, or else the file itself if it is placed and no search is asked for.
fn supplied(args: &Args, purpose: Purpose, file: &FileRequest, ui: &Ui) -> Result<Option<Program>, Problem> {
    if let Some(folder) = args.kept_plan() {
        return kept::plan(folder, ui).map(Some);
    }
    if let Some(path) = &args.plan {
        return Ok(Some(supplied_plan(read::source(path)?, file.request.program(), "measure", ui)?.0));
    }
    let placed = file.placed();
    if placed.is_some() && (purpose == Purpose::Tuning || !args.max_machines.is_empty()) {
        ui.warning(
            &format!("the placement in {} is discarded, and the program is planned again", file.name()),
            "`bench` without --max-machines measures it as it is placed",
        );
        return Ok(None);
    }
    Ok(placed)
}

/// What the plans are looked for with.
fn search(args: &Args) -> Search {
    let mut words = vec!["--target", args.target()];
    let profile = args.profile.as_ref().map(|path| path.display().to_string());
    if let Some(path) = &profile {
        words.extend(["--profile", path]);
    }
    let (durable, tls, gateway) = (args.data.is_some(), args.tls, args.http);
    Search { colocate: args.colocate.clone(), durable, tls, gateway, ..Search::with(&words) }
}

/// Returns the planning request for a Rust program, if its executable can be measured in the requested mode.
fn rust_request(args: &Args, rust: &Compiled, ui: &Ui) -> Result<FileRequest, Problem> {
    let (name, described) = (&rust.described.name, &rust.described);
    let cannot =
        |why: &str, help: &str| Err(Problem::could_not_run(format!("cannot measure {name}: {why}")).help(help));
    if !described.scales_gateway {
        return cannot("it was built with an earlier version of `suki`", "update the `suki` crate, and build it again");
    }
    if args.tls && !described.tls {
        let otherwise = if args.hosts.is_some() { ", or pass --without-tls on a private network" } else { "" };
        return cannot("it was built without TLS", &format!("enable the feature `tls` of the `suki` crate{otherwise}"));
    }
    if !described.optimised {
        ui.warning(&format!("{name} was built without optimization"), "use `cargo run --release -- bench`");
    }
    let (program, _) = recheck::programs(name, &described.plan)?;
    // The count comes later, and follows the flags of `bench`.
    let search = Search { for_rust: true, counter: rust.counter(), rates: Some(Rates::Derived), ..search(args) };
    FileRequest::of(Text::new(format!("{name}.ir"), program.to_string()), &program, &search, ui)
}
