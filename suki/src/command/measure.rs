//! `run`, `drive` and `bench`: the load driver, whose clients measure processes and check their answers.

use super::kept::Kept;
use super::{Failure, application, as_written, form, help, processes};
use crate::Flow;
use crate::clients::Clients;
use serde_json::{Value, json};
use suki_runtime::client::drive::drive;
use suki_runtime::client::load::Load;
use suki_runtime::client::report::Report;
use suki_runtime::log;
use suki_supervisor::run::{self, Driven, Findings};
use suki_supervisor::{GroupOptions, ProcessGroup, RunDirectory, StopSignal, Warning};

/// The requests in flight where two programs are compared: enough that the processes are the bottleneck.
pub(super) const OUTSTANDING_TO_COMPARE: u32 = 500;

/// The share of a core that each process has where two programs are compared, as if it had a small machine of its own.
pub(super) const CPU: f64 = 0.05;

/// Prints the result of a workload, and fails unless it has passed all checks.
pub(super) fn conclude(flow: &Flow, is_planned: bool, driven: &Driven) -> Result<(), Failure> {
    log::product(&page(flow, is_planned, driven.done.iter().map(|kind| kind.instances).sum(), &driven.client));
    check(&driven.client, &driven.warnings)
}

/// Drives processes that are already running, like the `client` of a generated workspace.
pub(super) fn drive_running(flow: &Flow, flags: Vec<String>) -> Result<(), Failure> {
    let load = read_load(flow, flags, help::drive)?;
    let kept = Kept::read_from(flow, &application::plan(flow, &load.membership))?;
    let one = kept.map_or_else(|| as_written(flow), |kept| kept.executable(flow))?;
    suki_runtime::raise_descriptors();
    let clients = Clients::new(flow, &one);
    let outcome =
        drive(clients.clone(), clients.specification(), load, |_| {}).map_err(|error| Failure::new(error, ""))?;
    let report = json!(Report::of(&outcome));
    log::product(&page(flow, *one.program() != flow.program, one.plan().places().count(), &report));
    check(&report, &[])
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
    let flags = [&[format!("--outstanding={OUTSTANDING_TO_COMPARE}"), "--seconds=3".into()], flags].concat();
    check_load(flow, &flags, help::bench)?;
    let mut rates = Vec::new();
    for (one, is_planned) in [(as_written(flow)?, false), (kept.executable(flow)?, true)] {
        let (manifest, context) = processes::install(flow, &one, RunDirectory::new()?, StopSignal::default())?;
        let options = GroupOptions { cpu_share: Some(CPU), ..GroupOptions::default() };
        let driven =
            run::drive(&mut ProcessGroup::start(&manifest, options, &context)?, &flags, None, false, &mut |_| {})?;
        conclude(flow, is_planned, &driven)?;
        rates.push(driven.client["throughput_per_s"].as_f64().unwrap_or(0.0));
    }
    if let [before, after] = rates[..] {
        log::product(&format!(
            "as planned: {:.2} times the throughput, with {CPU} of a core for each process",
            after / before.max(1.0)
        ));
    }
    Ok(())
}

/// Checks that the program has a workload, and that the load driver accepts `flags`.
pub(super) fn check_load(flow: &Flow, flags: &[String], usage: fn() -> String) -> Result<(), Failure> {
    read_load(flow, [&["--membership=addresses".to_string()], flags].concat(), usage).map(drop)
}

fn read_load(flow: &Flow, flags: impl IntoIterator<Item = String>, usage: fn() -> String) -> Result<Load, Failure> {
    if flow.workload.drives.is_empty() {
        let help = "define the requests, for example: `clients.drive(\"requests\", |i, rng| Request { .. });`";
        let help = if flow.services.is_some() { crate::simulation::SERVICE_WORKLOAD_HELP } else { help };
        return Err(Failure::new("cannot run the workload: the program does not define one", help));
    }
    Load::read(flags.into_iter()).map_err(|error| Failure::new(error, usage()))
}

fn page(flow: &Flow, is_planned: bool, processes: usize, report: &Value) -> String {
    let [seconds, throughput] = ["seconds", "throughput_per_s"].map(|name| report[name].as_f64().unwrap_or(0.0));
    let [median, p99] = ["p50", "p99"].map(|name| report["latency_ns"][name].as_f64().unwrap_or(0.0) / 1e6);
    let [lost, duplicated, wrong, history] = ["lost", "duplicated", "wrong", "linearizable"].map(|name| &report[name]);
    let mut text = format!("{}, {}, {processes} processes, {seconds:.1} s\n\n", flow.name, form(is_planned));
    text += &format!("  throughput    {throughput:.0}/s\n");
    text += &format!("  latency       {median:.2} ms median, {p99:.2} ms p99\n");
    text += &format!("  checked       {lost} lost, {duplicated} duplicated, {wrong} wrong");
    if let Some(verdict) = history["verdict"].as_str() {
        text += &format!(", linearizable: {verdict} ({} operations)", history["operations"]);
    }
    if let Some(warning) = run::skipped(report) {
        text += &format!("\n  warnings      {}", warning.describe());
    }
    text + "\n"
}

/// Fails unless the load driver's `report` and the `warnings` of the processes show a correct run.
pub(super) fn check(report: &Value, warnings: &[Warning]) -> Result<(), Failure> {
    let Findings { wrong, undecided, notes } = Findings::of(report, warnings);
    let result = match (wrong.is_empty(), undecided.is_empty()) {
        (true, true) => return Ok(()),
        (true, false) => "a check could not be decided".into(),
        (false, _) => format!("the replies failed their checks: {}", wrong.join(", ")),
    };
    Err(Failure::check([vec![result], notes].concat().join("\n")))
}
