//! `run`, `drive` and `bench`: the load driver, whose clients measure processes and check their answers.

use super::kept::Kept;
use super::{Failure, application, as_written, form, help, processes};
use crate::Flow;
use crate::clients::Clients;
use crate::native::Executable;
use suki_runtime::client::drive::drive;
use suki_runtime::client::load::Load;
use suki_runtime::client::report::Report;
use suki_runtime::log;
use suki_supervisor::{GroupOptions, POLL_INTERVAL, ProcessGroup, RunDirectory, StopSignal};

/// Requests that wait for answers at a time, unless a flag says otherwise.
pub(super) const OUTSTANDING: u32 = 32;
/// The same where two programs are compared: enough that processes are what limits them.
pub(super) const OUTSTANDING_TO_COMPARE: u32 = 500;

/// The share of a core that each process has where two programs are compared, as if it had a small machine of its own.
pub(super) const CPU: f64 = 0.05;

/// Runs a program, and says what came of it.
pub(super) fn run(flow: &Flow, one: &Executable, is_planned: bool, flags: &[String]) -> Result<(), Failure> {
    let (report, processes) = driven(flow, one, None, flags)?;
    log::product(&page(flow, is_planned, processes, &report));
    checked(&report)
}

/// Drives processes that are already running, like the `client` of a generated workspace.
pub(super) fn drive_running(flow: &Flow, flags: Vec<String>) -> Result<(), Failure> {
    let load = read_load(flow, flags, help::drive)?;
    let kept = Kept::read_from(flow, &application::plan(flow, &load.membership))?;
    let one = kept.map_or_else(|| as_written(flow), |kept| kept.executable(flow))?;
    let report = measure(Clients::new(flow, &one), load)?;
    log::product(&page(flow, *one.program() != flow.program, one.plan().places().count(), &report));
    checked(&report)
}

/// Returns whether `flags` has one of these `names`.
pub(super) fn has_flag(flags: &[String], names: &[&str]) -> bool {
    flags.iter().any(|flag| flag.split('=').next().is_some_and(|name| names.contains(&name)))
}

/// The program as written, then as planned.
pub(super) fn bench(flow: &Flow, flags: &[String]) -> Result<(), Failure> {
    let Some(kept) = Kept::read_checked(flow)? else {
        return Err(Failure::new(
            "cannot run the benchmark: the program has no plan",
            "create one with `cargo run -- plan`",
        ));
    };
    let mut rates = Vec::new();
    for (one, is_planned) in [(as_written(flow)?, false), (kept.executable(flow)?, true)] {
        let (report, processes) = driven(flow, &one, Some(CPU), flags)?;
        log::product(&page(flow, is_planned, processes, &report));
        checked(&report)?;
        rates.push(report.throughput_per_s);
    }
    if let [before, after] = rates[..] {
        log::product(&format!(
            "as planned: {:.2} times the throughput, with {CPU} of a core for each process",
            after / before.max(1.0)
        ));
    }
    Ok(())
}

fn driven(flow: &Flow, one: &Executable, cpu: Option<f64>, flags: &[String]) -> Result<(Report, usize), Failure> {
    let outstanding = if cpu.is_some() { OUTSTANDING_TO_COMPARE } else { OUTSTANDING };
    let defaults = ["--outstanding".to_string(), outstanding.to_string(), "--seconds".into(), "3".into()];
    let folder = ["--membership".to_string(), "addresses".into()];
    let usage: fn() -> String = if cpu.is_some() { help::bench } else { help::run };
    let mut load = read_load(flow, folder.into_iter().chain(defaults).chain(flags.iter().cloned()), usage)?;
    let (manifest, context) = processes::install(flow, one, RunDirectory::new()?, StopSignal::default())?;
    let mut group =
        ProcessGroup::start(&manifest, GroupOptions { cpu_share: cpu, ..GroupOptions::default() }, &context)?;
    load.membership = context.dir.addresses();
    let clients = Clients::new(flow, one);
    // If a process exits, the clients may wait for long, so the command ends without joining them.
    let worker = std::thread::spawn(move || measure(clients, load));
    while !worker.is_finished() {
        group.check()?;
        std::thread::sleep(POLL_INTERVAL);
    }
    let report = worker.join().map_err(|_| Failure::new("the load driver panicked", ""))??;
    Ok((report, group.process_count()))
}

fn read_load(flow: &Flow, flags: impl IntoIterator<Item = String>, usage: fn() -> String) -> Result<Load, Failure> {
    if flow.workload.drives.is_empty() {
        let help = "define the requests, for example: `clients.drive(\"requests\", |i, rng| Request { .. });`";
        let help = if flow.services.is_some() { crate::simulation::SERVICE_WORKLOAD_HELP } else { help };
        return Err(Failure::new("cannot run the workload: the program does not define one", help));
    }
    Load::read(flags.into_iter()).map_err(|error| Failure::new(error, usage()))
}

fn measure(clients: Clients, load: Load) -> Result<Report, Failure> {
    suki_runtime::raise_descriptors();
    let specification = clients.specification();
    let outcome = drive(clients, specification, load, |_| {}).map_err(|error| Failure::new(error, ""))?;
    Ok(Report::of(&outcome))
}

fn page(flow: &Flow, is_planned: bool, processes: usize, report: &Report) -> String {
    let Report { seconds, throughput_per_s, latency_ns, counts, linearizable, .. } = report;
    let ms = |ns: u64| ns as f64 / 1e6;
    let which = form(is_planned);
    let mut text = format!("{}, {which}, {processes} processes, {seconds:.1} s\n\n", flow.name);
    text += &format!("  throughput    {throughput_per_s:.0}/s\n");
    text += &format!("  latency       {:.2} ms median, {:.2} ms p99\n", ms(latency_ns.p50), ms(latency_ns.p99));
    text += &format!("  checked       {} lost, {} duplicated, {} wrong", counts.lost, counts.duplicated, counts.wrong);
    if let Some(history) = linearizable {
        text += &format!(", linearizable: {} ({} operations)", history.verdict, history.operations);
    }
    text + "\n"
}

fn checked(report: &Report) -> Result<(), Failure> {
    if report.is_right() {
        return Ok(());
    }
    let why = report.linearizable.iter().filter_map(|history| history.why.clone());
    let why =
        why.chain(report.atomic.iter().filter_map(|logs| logs.why.clone())).chain(report.examples.iter().cloned());
    let result = if report.is_wrong() { "the replies failed their checks" } else { "a check could not be decided" };
    Err(Failure::check(format!("{result}\n{}", why.collect::<Vec<_>>().join("\n"))))
}
