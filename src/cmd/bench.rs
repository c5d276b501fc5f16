//! `suki-opt bench`: a program beside its plans, in pairs of runs on an honest cluster.

mod arguments;
mod cell;
mod machine;
mod measure;
mod mix;
mod page;
mod progress;
pub mod report;
mod saturation;
mod setup;
mod side;

use super::compiled::Compiled;
use super::read::Text;
use super::recheck;
use super::request::FileRequest;
use super::run::build::Profile;
use super::scratch::Scratch;
use crate::args::{Rates, Search};
use crate::problem::Problem;
use crate::ui::Ui;
pub use arguments::Args;
pub use cell::Cell;
pub use page::headline;
use report::Report;
use std::path::Path;
use std::sync::Once;
use suki_supervisor::{RunDirectory, StopSignal};

/// The smallest ratio that is not printed as 1.00.
const GAIN_MIN: f64 = 1.005;

/// Plans, builds, measures, says what came of it.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    let mut bench = Bench::new(args, ui)?;
    let cells = bench.plan()?;
    for cell in cells.iter().filter(|cell| cell.optimised.throughput_per_s < GAIN_MIN * cell.source.throughput_per_s) {
        let which = page::label(cell.budget, cell.flush.as_str());
        ui.warning(
            &format!("{which}: the plan is predicted to be no faster than the program"),
            "`suki-opt explain` shows what limits the plan; both are measured anyway",
        );
    }
    let report = bench.measure(&cells)?;
    if let Some(out) = &args.out {
        write(out, &report)?;
    }
    ui.show(&report)?;
    report.check()
}

/// A program that is ready to be planned and measured.
pub struct Bench<'a> {
    /// The planning request.
    pub file: FileRequest,
    args: Args,
    /// The directory for the state of a program that declares durable locations, if the flags name none.
    _state: Option<Scratch>,
    rust: Option<Compiled>,
    asked: StopSignal,
    ui: &'a Ui,
    /// Prints the mode and the CPUs only in the first round of `tune`.
    announcements: [Once; 2],
}

impl<'a> Bench<'a> {
    /// Reads the program, and creates the directories that the flags name.
    pub fn new(args: &Args, ui: &'a Ui) -> Result<Self, Problem> {
        suki_benches::require_linux().map_err(Problem::could_not_run)?;
        let asked = StopSignal::listen()?;
        let rust = Compiled::ask(&args.file, true)?;
        let mut file = match &rust {
            Some(rust) => rust_request(args, rust, ui)?,
            None => FileRequest::read(&args.file, &search(args), ui)?,
        };
        // Such a program is planned and predicted with the cost of its logs, so it must be measured with them.
        let needs_state = args.data.is_none() && file.request.program().names_durable();
        let state = needs_state.then(|| Scratch::new("bench")).transpose()?;
        let mut args = args.clone();
        args.data = args.data.or_else(|| state.as_ref().map(|state| state.path().into()));
        setup::prepare_directories(&args, ui)?;
        if !super::read::is_driven(file.request.program()) {
            return Err(Problem::could_not_run(format!("cannot measure {}: it has no workload", file.name()))
                .help(super::read::WORKLOAD_HELP));
        }
        if let Some(contradiction) = mix::contradiction(file.request.program(), &file.request.options().profile) {
            ui.warning(
                &contradiction,
                "give the closures of `drive` a `#[weight(..)]`, or correct the `#[rate(..)]` of the inputs",
            );
        }
        if Rates::are_counted(args.rates, args.profile.as_ref()) {
            file.count_rates(Profile::Dev, &asked)?;
        }
        Ok(Self { file, args, _state: state, rust, asked, ui, announcements: [Once::new(), Once::new()] })
    }

    /// Returns the plan for each budget and flush policy.
    pub fn plan(&mut self) -> Result<Vec<Cell>, Problem> {
        cell::cells(&self.args, &mut self.file, &self.asked, self.ui)
    }

    /// Builds the source and the plans, and measures them in pairs.
    pub fn measure(&self, cells: &[Cell]) -> Result<Report, Problem> {
        let Self { file, args, rust, asked, ui, announcements: [mode, cpus], .. } = self;
        setup::check_share(args, cells)?;
        if !ui.is_short() {
            mode.call_once(|| ui.say(&setup::mode(args, cells)));
        }
        let folder = RunDirectory::new()?;
        let mut sides = side::build(args, &file.source(), rust.as_ref(), cells, &folder, asked, ui)?;
        let logs = setup::log_directory(args, sides.source.has_logs(), ui)?;
        for side in sides.plans.iter_mut().chain([&mut sides.source]) {
            side.mode_mut().logs = logs.as_ref().map(|logs| logs.path().into());
        }
        // The load of the CPUs is observed after the build, which uses all of them.
        if setup::has_quotas(args, cells) {
            cpus.call_once(|| setup::announce_cpus(ui));
        }
        Ok(Report::new(args, file, measure::all(args, cells, &sides, asked, ui)?))
    }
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
        return cannot("it was built without TLS", "enable the feature `tls` of the `suki` crate");
    }
    if !described.optimised {
        ui.warning(&format!("{name} was built without optimization"), "use `cargo run --release -- bench`");
    }
    let (program, _) = recheck::programs(name, &described.plan)?;
    let search = Search { for_rust: true, ..search(args) };
    FileRequest::of(Text::new(format!("{name}.ir"), program.to_string()), &program, &search, ui)
}

/// The report as JSON and Markdown, and its charts.
fn write(out: &Path, report: &Report) -> Result<(), Problem> {
    for (ending, text) in page::files(report) {
        let path = out.join(format!("{}{ending}", report.program));
        std::fs::write(&path, text).map_err(|error| Problem::cannot_write(&path, &error))?;
    }
    Ok(())
}
