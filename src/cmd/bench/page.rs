//! What measurements have shown: a page, one line for each plan, Markdown, charts.

use super::cell::label;
use super::distances;
use super::report::{Cell, Report, SPEED_UNKNOWN, Side};
use crate::text::counted;
use crate::ui::chart::{Chart, Line};
use crate::ui::number::{bytes, core_share, grouped, per_s, time};
use crate::ui::{Paint, Render, json, table};
use comfy_table::presets;
use std::fmt::Write;
use suki_benches::run::{Quotas, Role};
use suki_cost_model::{Gateway, RoleUsage, role_includes};
use suki_supervisor::CommandLine;

const SIDES: [&str; 6] = ["side", "machines", "throughput", "per machine", "single request", "peak memory"];
const ROLES: [&str; 8] =
    ["plan", "location", "processes", "total CPU", "busiest", "reads and writes", "messages", "bytes"];

/// The factor by which measured messages must exceed the prediction for a note.
const MESSAGES_FACTOR_MAX: f64 = 1.5;

impl Render for Report {
    fn page(&self, _: Paint) -> String {
        let mut page = String::new();
        let _ = writeln!(page, "{}\n\n{}\n", conclusion(self), headline(self));
        let _ = writeln!(page, "{}", comparisons(self, false));
        let _ = writeln!(page, "  per request, measured (predicted):\n");
        let _ = writeln!(page, "{}", table(&ROLES, &roles(self), false));
        notes(self).iter().for_each(|note| page.extend(["  ", note, "\n"]));
        page
    }

    /// One line for each cell.
    fn lines(&self) -> String {
        self.cells.iter().map(|cell| format!("{}: {}\n", self.program, summary(cell))).collect()
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

/// Names a pair of runs, counted from 1. Pairs beyond the `wanted` number replace rejected ones.
pub fn pair(number: usize, wanted: usize) -> String {
    if number <= wanted {
        format!("pair {number} of {wanted}")
    } else {
        format!("replacement pair {}", number - wanted)
    }
}

/// Returns the result of one comparison in one line.
pub fn summary(cell: &Cell) -> String {
    format!(
        "{} machines, flush {}: {}, predicted {}{}",
        cell.budget,
        cell.flush,
        ratio(cell),
        predicted(cell),
        caveats(cell)
    )
}

/// Lists the reasons not to rely on a ratio, each after a comma.
fn caveats(cell: &Cell) -> String {
    let caveats = [
        (!cell.undecided.is_empty(), ", not verified"),
        (cell.pairs_of_unknown_speed > 0, ", core speed unknown"),
        (!cell.unsound.is_empty(), ", with invalid runs"),
        (cell.source.details.overloaded.is_some(), ", baseline overloaded"),
        (cell.optimised.details.overloaded.is_some(), ", plan overloaded"),
    ];
    caveats.into_iter().filter_map(|(applies, words)| applies.then_some(words)).collect()
}

/// Returns the opening sentence, which describes the comparison with the fastest plan.
fn conclusion(report: &Report) -> String {
    let valid = report.cells.iter().filter(|cell| cell.pairs > 0);
    let Some(cell) = valid.max_by(|one, other| one.optimised_per_s.total_cmp(&other.optimised_per_s)) else {
        return format!("No pair of runs of {} was valid.", report.program);
    };
    format!(
        "The {} of {} serves {} requests per second on {} with {} in flight, and the {} {} on {} with {}: a gain of {:.2}x{}.",
        if report.cells.len() > 1 { "fastest plan" } else { "plan" },
        report.program,
        grouped(cell.optimised_per_s.round() as u64),
        counted(cell.optimised.machines as usize, if cell.share.is_some() { "emulated machine" } else { "machine" }),
        grouped(cell.optimised.in_flight.round() as u64),
        report.base(),
        grouped(cell.source_per_s.round() as u64),
        cell.source.machines,
        grouped(cell.source.in_flight.round() as u64),
        cell.ratio.median,
        caveats(cell)
    )
}

/// Returns the tables of the comparisons, of their sides, and of the runs with delays.
fn comparisons(report: &Report, is_markdown: bool) -> String {
    let header =
        ["machines", "flush", "load", report.base(), "optimised", "ratio", "predicted", "bottleneck (predicted)"];
    let sides = distinct_sides(report).map(|(cell, name, side)| {
        vec![
            format!("{name}, {}", cell.flush),
            side.machines.to_string(),
            per_s(Some(side.per_s.median)),
            per_s(Some(side.per_machine_per_s)),
            time(side.details.single_request_ns.map(|ns| ns as f64)),
            side.details.peak_memory_bytes.map_or("-".into(), |count| bytes(count as f64)),
        ]
    });
    let mut tables =
        vec![table(&header, &cells(report), is_markdown), table(&SIDES, &Vec::from_iter(sides), is_markdown)];
    let mut delayed = Vec::new();
    for cell in report.cells.iter().filter(|cell| cell.same_as_budget.is_none()) {
        for (name, side) in [(report.base(), &cell.source), ("plan", &cell.optimised)] {
            let name = format!("{name} on {}", side.machines);
            delayed.extend(side.details.distances.iter().flat_map(|found| distances::rows(&name, found)));
        }
    }
    if !delayed.is_empty() {
        let indent = if is_markdown { "" } else { "  " };
        tables
            .push(format!("{indent}with the delays between regions, measured (predicted); the runs above had none:\n"));
        tables.push(table(&distances::HEADER, &delayed, is_markdown));
    }
    tables.join("\n")
}

/// Returns both sides of each comparison that has valid runs of its own, with their names.
fn distinct_sides(report: &Report) -> impl Iterator<Item = (&Cell, &'static str, &Side)> {
    let cells = report.cells.iter().filter(|cell| cell.same_as_budget.is_none() && cell.pairs > 0);
    cells.flat_map(|cell| [(cell, report.base(), &cell.source), (cell, "plan", &cell.optimised)])
}

/// Draws the chart of `--plot`: a curve for each side, whose points are labeled with their requests in flight.
pub fn plot(report: &Report) -> String {
    let lines = distinct_sides(report).map(|(cell, name, side)| {
        let runs = side.details.lighter_loads.iter().zip(&side.details.lighter_loads_in_flight);
        let points =
            runs.map(|(it, load)| ((it.throughput_per_s, it.latency_ns.p50 as f64 / 1e6), grouped((*load).into())));
        let name = match flushes(report).len() {
            1 => format!("{name}, {}", counted(side.machines as usize, "machine")),
            _ => format!("{name} on {}, {}", side.machines, cell.flush),
        };
        Line::labeled(name, points)
    });
    let share = report.cells.iter().find_map(|cell| cell.share);
    let emulated =
        share.map_or_else(String::new, |share| format!(", on emulated cores at {} speed", core_share(share)));
    let title = format!("{}: latency by throughput{emulated}", report.program);
    let x = "requests/s; each point is labeled with its requests in flight";
    Chart { title, x, y: "median latency, ms", lines: lines.collect() }.logarithmic_svg()
}

/// The report as files, each with the ending of its name: JSON, Markdown, charts.
pub fn files(report: &Report) -> [(&'static str, String); 4] {
    [
        (".bench.json", json::object(report)),
        (".bench.md", markdown(report)),
        (".throughput.svg", throughput(report)),
        (".latency.svg", latency(report)),
    ]
}

/// The page as Markdown, charts beside it.
fn markdown(report: &Report) -> String {
    let mut text = String::new();
    let program = &report.program;
    let _ = writeln!(text, "## {program}\n\n{}\n\n{}\n", conclusion(report), headline(report));
    let _ = writeln!(text, "{}", comparisons(report, true));
    let _ = writeln!(text, "![throughput over machines]({program}.throughput.svg)");
    let _ = writeln!(text, "![latency over throughput]({program}.latency.svg)\n");
    let _ = writeln!(text, "Costs per request, measured (predicted):\n\n{}", table(&ROLES, &roles(report), true));
    notes(report).iter().for_each(|note| text.extend(["- ", note, "\n"]));
    text
}

/// Requests per second over machines, measured and predicted.
fn throughput(report: &Report) -> String {
    let mut lines = Vec::new();
    for flush in flushes(report) {
        let of = || report.cells.iter().filter(move |cell| cell.flush == flush && cell.pairs > 0);
        let both = |cell: &Cell, of: fn(&Side) -> f64| {
            [(cell.source.machines as f64, of(&cell.source)), (cell.optimised.machines as f64, of(&cell.optimised))]
        };
        let measured: Vec<_> = of().flat_map(|cell| both(cell, |side| side.per_s.median)).collect();
        let predicted: Vec<_> =
            of().flat_map(|cell| both(cell, |side| side.predicted_per_s.unwrap_or(f64::NAN))).collect();
        lines.push(Line::new(format!("{flush}, measured"), measured));
        lines.push(Line::new(format!("{flush}, predicted"), predicted).dashed());
    }
    let title = format!("{}: throughput by number of machines", report.program);
    Chart { title, x: "machines", y: "requests/s", lines }.svg()
}

/// Median latency over requests per second, a point for each load.
fn latency(report: &Report) -> String {
    let mut lines = Vec::new();
    for flush in flushes(report) {
        let of = |flush: &'static str| report.cells.iter().filter(move |cell| cell.flush == flush && cell.pairs > 0);
        let point = |side: &Side| (side.per_s.median, side.latency_ns.p50 as f64 / 1e6);
        lines
            .push(Line::new(format!("{flush}, {}", report.base()), of(flush).map(|cell| point(&cell.source))).dashed());
        let mut budgets: Vec<u32> = of(flush).map(|cell| cell.budget).collect();
        budgets.dedup();
        for budget in budgets {
            let points = of(flush).filter(|cell| cell.budget == budget).map(|cell| point(&cell.optimised));
            lines.push(Line::new(format!("{flush}, {budget} machines"), points));
        }
    }
    let title = format!("{}: latency by throughput", report.program);
    Chart { title, x: "requests/s", y: "median latency, ms", lines }.svg()
}

fn flushes(report: &Report) -> Vec<&'static str> {
    let mut flushes: Vec<&str> = report.cells.iter().map(|cell| cell.flush).collect();
    flushes.dedup();
    flushes
}

/// Returns the program, the machine and the mode of a measurement in one line.
pub fn headline(report: &Report) -> String {
    let Report { program, target, machine, seconds, pairs_wanted, .. } = report;
    let pairs = if *pairs_wanted == 1 { "one pair".to_string() } else { format!("medians of {pairs_wanted} pairs") };
    let place = match &report.hosts {
        Some(hosts) => format!("{} ({})", hosts.summary(), hosts.servers[0].cpu),
        None => format!("{} cores ({})", machine.cores, machine.cpu),
    };
    let modes = [
        (report.durable, ", durable"),
        (report.tls, ", with TLS"),
        (!report.tls && report.hosts.is_some(), ", without TLS"),
        (report.http, ", over HTTP"),
    ];
    let mode: String = modes.into_iter().filter_map(|(is_used, words)| is_used.then_some(words)).collect();
    format!("{program} on {place}, planned for {target}{mode}: {pairs} of {seconds} s")
}

fn cells(report: &Report) -> Vec<Vec<String>> {
    let row = |cell: &Cell| {
        let (clients, of_plan) = (&cell.clients, cell.plan_clients.outstanding);
        let load = match cell.rate_per_s {
            None if cell.plan_clients.connections != clients.connections => {
                format!("{}x{}, {}x{of_plan}", clients.connections, clients.outstanding, cell.plan_clients.connections)
            }
            None if of_plan == clients.outstanding => format!("{}x{of_plan}", clients.connections),
            None => format!("{}x{}, {of_plan}", clients.connections, clients.outstanding),
            Some(rate) => format!("{}/s", grouped(rate.round() as u64)),
        };
        let per_s = |side: &Side| grouped(side.per_s.median.round() as u64);
        vec![
            format!("{} of {}", cell.optimised.machines, cell.budget),
            cell.flush.to_string(),
            load,
            format!("{} ({})", per_s(&cell.source), cell.source.machines),
            per_s(&cell.optimised),
            ratio(cell),
            predicted(cell),
            format!("{} ({})", cell.bottleneck, cell.predicted_bottleneck),
        ]
    };
    report.cells.iter().map(row).collect()
}

fn ratio(cell: &Cell) -> String {
    match cell.pairs {
        0 => "-".into(),
        _ => format!("{:.2} [{:.2}..{:.2}]", cell.ratio.median, cell.ratio.min, cell.ratio.max),
    }
}

fn predicted(cell: &Cell) -> String {
    match (cell.predicted_ratio, cell.error_percent) {
        (Some(ratio), Some(error)) => format!("{ratio:.2} ({error:+.0} %)"),
        (Some(ratio), None) => format!("{ratio:.2}"),
        (None, _) => "-".into(),
    }
}

/// Costs of the locations; plans that have been shown are not shown again.
fn roles(report: &Report) -> Vec<Vec<String>> {
    let mut rows = Vec::new();
    let mut sources: Vec<&str> = Vec::new();
    for cell in report.cells.iter().filter(|cell| cell.same_as_budget.is_none() && cell.pairs > 0) {
        let flush = cell.flush;
        if !sources.contains(&flush) {
            sources.push(flush);
            rows.extend(
                cell.source.roles.iter().map(|role| row(format!("{}, {flush}", report.base()), role, &cell.source)),
            );
        }
        let plan = format!("{} machines, {flush}", cell.optimised.machines);
        rows.extend(cell.optimised.roles.iter().map(|role| row(plan.clone(), role, &cell.optimised)));
    }
    rows
}

fn row(plan: String, role: &Role, side: &Side) -> Vec<String> {
    let predicted =
        side.predicted_roles.iter().find(|it| role.name.split('+').any(|name| role_includes(&it.name, name)));
    let both = |measured: f64, figure: fn(&RoleUsage) -> f64, show: fn(f64) -> String| {
        format!("{} ({})", show(measured), predicted.map(figure).map_or("-".into(), show))
    };
    // A gateway has no counters.
    let count = |measured: f64, figure: fn(&RoleUsage) -> f64, show: fn(f64) -> String| {
        if role.name == Gateway::NAME { "-".into() } else { both(measured, figure, show) }
    };
    vec![
        plan,
        role.name.clone(),
        role.instances.to_string(),
        both(role.cpu_ns_per_command, |it| it.cpu_ns, |ns| time(Some(ns))),
        both(role.cpu_ns_per_command_max, |it| it.busiest_cpu_ns, |ns| time(Some(ns))),
        count(role.syscalls_per_command, |it| it.syscalls, |count| format!("{count:.3}")),
        count(role.messages_per_command, |it| it.messages, |count| format!("{count:.2}")),
        count(role.bytes_per_command, |it| it.bytes, |count| format!("{count:.0}")),
    ]
}

/// What a reader has to know of the figures.
fn notes(report: &Report) -> Vec<String> {
    let mut notes = Vec::new();
    let kept = report.cells.iter().filter(|cell| cell.pairs > 0).find_map(|cell| Some((cell.share?, cell.quotas)));
    if let Some((share, quotas)) = kept {
        let tick = report.machine.kernel_tick_ns.map_or("unknown".into(), |ns| time(Some(ns as f64)));
        let by = match quotas {
            Quotas::Kernel => format!("enforced by the kernel, whose tick is {tick}"),
            Quotas::Processes => {
                format!("enforced by the processes themselves, regardless of the kernel's tick ({tick})")
            }
            Quotas::None => "not enforced".into(),
        };
        let is_shared = report.cells.iter().any(|cell| cell.cores > cell.optimised.machines);
        notes.push(format!(
            "each {}machine has {} of a core, {by}",
            if is_shared { "core of a " } else { "" },
            core_share(share)
        ));
        notes.push("latencies under load include waiting for that quota; the single request ran without quotas".into());
    }
    if let Some(drivers) = report.cells.iter().map(|cell| cell.load_drivers).max().filter(|drivers| *drivers > 1) {
        notes.push(format!("{drivers} load drivers shared the clients; histories and invariants were checked in a separate run with one"));
    }
    notes.extend(report.baseline.iter().map(|folder| format!("the baseline is {folder}")));
    for (cell, name, side) in distinct_sides(report) {
        notes.extend(side.details.overloaded.iter().map(|evidence| {
            let which = label(cell.budget, cell.flush);
            format!("{which}: OVERLOADED, the {name} {evidence}, which may distort the ratio: lower the load")
        }));
    }
    for cell in &report.cells {
        let which = label(cell.budget, cell.flush);
        let origin = match (report.as_placed, report.measured_costs) {
            (true, _) => "measured as it is placed".into(),
            (false, 0) => format!("found with --rates {}", cell.rates),
            (false, costs) => format!("found with --rates {} and {}", cell.rates, counted(costs, "measured cost")),
        };
        let commands = cell.plan_file.iter().flat_map(|plan| {
            let verify = CommandLine::new("suki-opt verify").arg(&report.file).flag("--plan", plan);
            let run = CommandLine::new("suki-opt run").arg(plan).words("--plan source").flag("--flush", cell.flush);
            [format!("to verify it: {verify}"), format!("to run it: {run}")]
        });
        let plan = format!("{which}: plan {}, {origin}", cell.plan_hash);
        if !notes.contains(&plan) {
            notes.push(plan);
            notes.extend(commands);
        }
        if let Some(budget) = cell.same_as_budget {
            notes.push(format!("{which}: same plan and results as for {budget} machines"));
        } else if let Some(first) = cell.rejected.first() {
            notes.push(format!("{which}: {} in rejected runs, first: {first}", counted(cell.rejected.len(), "fault")));
        }
        if let (None, Some(first)) = (cell.same_as_budget, cell.unsound.first()) {
            notes.push(format!(
                "{which}: UNSOUND, {} in the included runs: {first}",
                counted(cell.unsound.len(), "fault")
            ));
        }
        if cell.same_as_budget.is_none() && cell.pairs_of_unknown_speed > 0 {
            notes.push(format!("{which}: {SPEED_UNKNOWN}"));
        }
        if let (None, Some(first)) = (cell.same_as_budget, cell.undecided.first()) {
            notes.push(format!("{which}: NOT VERIFIED, no wrong reply was found but a check is undecided: {first}"));
        }
    }
    if report
        .cells
        .iter()
        .flat_map(|cell| &cell.undecided)
        .any(|why| report.hosts.is_none() || why.starts_with("linearizable"))
    {
        notes.push("to decide the check, lower the load with --clients or --rate, spread the workload over more keys, or give `linearizable` its `place` argument".into());
    }
    notes.extend(report.cells.iter().filter(|_| report.baseline.is_none()).find_map(|Cell { source, .. }| {
        let measured = source.roles.iter().map(|role| role.messages_per_command).sum();
        excess_messages(measured, source.predicted_roles.iter().map(|role| role.messages).sum())
    }));
    notes
}

/// Returns a note if the source sent far more messages per request than the planner assumed.
fn excess_messages(measured: f64, predicted: f64) -> Option<String> {
    (measured > MESSAGES_FACTOR_MAX * predicted).then(|| {
        format!("the source sent {measured:.1} messages per request, but {predicted:.1} were predicted: measure its rates with `suki-opt profile`, and plan with --profile")
    })
}

fn table(header: &[&str], rows: &[Vec<String>], is_markdown: bool) -> String {
    let mut table = table::table(header, 2..header.len());
    table.add_rows(rows).load_style(if is_markdown { presets::ASCII_MARKDOWN } else { presets::NOTHING });
    table::text(&table, if is_markdown { "" } else { " " })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_pair_does_not_raise_the_total() {
        assert_eq!([pair(1, 1), pair(2, 1)], ["pair 1 of 1", "replacement pair 1"]);
    }

    #[test]
    fn only_a_large_excess_of_messages_suggests_a_profile() {
        assert!(excess_messages(8.0, 4.0).is_some_and(|note| note.contains("`suki-opt profile`")));
        assert_eq!([excess_messages(4.5, 4.0), excess_messages(0.0, 4.0)], [None, None]);
    }
}
