//! The plan for people: one screen, the same text for the same program.

use super::number::{bytes, count, cpu, grouped, per_hour, per_month, per_s, percent, time};
use super::paint::Paint;
use super::reasons::reasons;
use super::table::{INDENT, Table, section, table, untitled};
use super::{Render, geography, json};
use crate::report::{Figures, Kind, Location, Report, why_uncountable};
use std::fmt::Write;
use suki_cost_model::{Bound, Flush, Gateway, Isolation, Target, role_includes};
use suki_driver::CheckedPlan;
use suki_ir::LocationKind;
use suki_ir::view::in_short;
use suki_optimizer::{Goal, Objective, Stop};
use suki_supervisor::CommandLine;

/// Characters of the list of partitioning keys.
const KEYS_CHARACTERS_MAX: usize = 24;
/// Characters of the opening sentence, above which it counts locations instead of naming them.
const SENTENCE_CHARACTERS_MAX: usize = 110;
/// Lines of the page, without its diff, unless it has regions, or its locations and advice alone need more.
const LINES_MAX: usize = 25;

/// A plan and the report on it.
pub struct PlanPage<'a> {
    /// The plan.
    pub plan: &'a CheckedPlan,
    /// The report.
    pub report: &'a Report,
    /// Whether to list the rules that the plan uses.
    pub verbose: bool,
}

impl Render for PlanPage<'_> {
    fn page(&self, paint: Paint) -> String {
        page(self.plan, self.report, self.verbose, paint)
    }

    fn lines(&self) -> String {
        line(self.plan, self.report)
    }

    fn json(&self) -> String {
        json::object(self.report)
    }
}

/// The whole page.
fn page(planned: &CheckedPlan, report: &Report, verbose: bool, paint: Paint) -> String {
    let mut page = format!("{}\n{}", paint.bold(&opening(planned, report)), heading(planned, report));
    let plain = |_: usize, line: &str| line.to_string();
    let titled = |row: usize, line: &str| if row == 0 { paint.bold(line) } else { line.to_string() };
    section(&mut page, steps(planned, report), plain);
    section(&mut page, locations(planned, report), titled);
    if !report.assignment.is_empty() {
        section(&mut page, assignment(report), titled);
    }
    section(&mut page, figures(planned, report), |row, line| {
        if row == 1 && pays(report) { paint.good(line) } else { titled(row, line) }
    });
    // The closing line, and the one before this section.
    let rows_max = LINES_MAX.saturating_sub(page.lines().count() + 2);
    report.geography.iter().for_each(|it| geography::append(&mut page, it, planned.after(), paint));
    section(&mut page, reasons(planned, report, verbose, rows_max), plain);
    // On a full screen, an edit is a better next step than the commands in the closing line.
    if page.lines().count() < LINES_MAX || report.refused.as_ref().is_none_or(|step| step.lines.is_empty()) {
        let _ = writeln!(page, "{}", paint.faint(&closing(planned, report)));
    }
    // The diff is neither indented nor colored, so that `patch` can read the whole page.
    page.extend(report.refused.iter().filter_map(|step| Some(format!("\n{}", step.diff.as_ref()?))));
    page
}

/// The plan in one line.
fn line(planned: &CheckedPlan, report: &Report) -> String {
    let (before, after) = (&report.before, &report.after);
    format!(
        "{}: predicted {} -> {} ({}), {} -> {}, checked\n",
        report.program,
        per_s(before.throughput_per_s),
        per_s(after.throughput_per_s),
        gain(report),
        before.machines,
        count(after.machines as usize, instance(planned).0, instance(planned).1),
    )
}

/// Returns the sentence that opens the page: the predicted gain, the machines, and what the plan changes.
fn opening(planned: &CheckedPlan, report: &Report) -> String {
    let figure = match planned.goal().objective {
        Objective::Latency if planned.after().clients.len() > 1 => {
            format!("{} on average over the clients' regions", time(Some(planned.after().mean_latency_ns())))
        }
        Objective::Latency => format!("a median latency of {}", time(Some(planned.after().mean_latency_ns()))),
        Objective::Price if report.after.price_per_hour.is_some() => per_month(report.after.price_per_hour),
        _ => report.gain.map_or("unbounded throughput".into(), |gain| format!("{gain:.2}x the throughput")),
    };
    let (before, after) = (report.before.machines, report.after.machines);
    let machines = count(after as usize, instance(planned).0, instance(planned).1);
    let instead = if before == after { String::new() } else { format!(" instead of {before}") };
    let sentence = |names_max| {
        let how = match changes(planned, report, names_max).as_slice() {
            [] => "with the program as written".into(),
            changes => format!("by {}", changes.join(" and ")),
        };
        format!("Predicted: {figure} on {machines}{instead}, {how}.")
    };
    Some(sentence(2)).filter(|it| it.len() <= SENTENCE_CHARACTERS_MAX).unwrap_or_else(|| sentence(0))
}

/// Lists what the plan does to the program, as in "partitioning `leader`". More than `names_max` locations are only counted.
fn changes(planned: &CheckedPlan, report: &Report, names_max: usize) -> Vec<String> {
    let plan = planned.program();
    let fused = plan.fused_roots().concat();
    let changes_of = |name: &str| {
        let root = plan.location_named(name);
        let helpers = plan.location_ids().filter(|at| Some(*at) != root && Some(plan.root_of(*at)) == root);
        let parts = helpers.map(|at| plan.parts(at)).max();
        let split = parts.map(|parts| if parts > 1 { "partitioning" } else { "decoupling" });
        [split, root.filter(|at| fused.contains(at)).map(|_| "fusing")]
    };
    let objects = ["partitioning", "decoupling", "fusing"].map(|verb| {
        let roles = planned.before().roles.iter().filter(|role| changes_of(&role.name).contains(&Some(verb)));
        (verb, Vec::from_iter(roles.map(|role| format!("`{}`", role.name))))
    });
    let objects = Vec::from_iter(objects.into_iter().filter(|(_, names)| !names.is_empty()));
    let mut changes = Vec::from_iter(objects.chunk_by(|one, other| one.1 == other.1).map(|alike| {
        let verbs = Vec::from_iter(alike.iter().map(|(verb, _)| *verb)).join(" and ");
        match &alike[0].1 {
            names if names.len() > names_max => format!("{verbs} {}", count(names.len(), "location", "locations")),
            names => format!("{verbs} {}", names.join(" and ")),
        }
    }));
    changes.extend((planned.after().gateways() > 1).then(|| "adding gateways".into()));
    if changes.is_empty() && (planned.checked().instances > 0 || pays(report)) {
        changes.push("rewriting operators".into());
    }
    changes
}

fn heading(planned: &CheckedPlan, report: &Report) -> String {
    let writes = match planned.goal().flush {
        Flush::Each => "one write per message",
        Flush::Turn => "one write per turn",
    };
    let machines = count(report.machines_max as usize, instance(planned).0, instance(planned).1);
    let prices = if planned.options().target.factors().is_some() { "tuned" } else { "uncalibrated" };
    format!("{} on {}, at most {machines}, {writes}, {prices}", report.program, report.target)
}

/// What an instance has for itself, one and many.
fn instance(planned: &CheckedPlan) -> (&'static str, &'static str) {
    match planned.options().target.isolation {
        Isolation::Machine => ("machine", "machines"),
        Isolation::Process | Isolation::None => ("process", "processes"),
    }
}

fn gain(report: &Report) -> String {
    report.gain.map_or("-".into(), |gain| format!("{gain:.2}x"))
}

/// Whether something was asked for that plans may not keep to.
fn has_limits(planned: &CheckedPlan) -> bool {
    let Goal { latency_ns_max, throughput_per_s_min, price_per_hour_max, .. } = planned.goal();
    latency_ns_max.is_some() || throughput_per_s_min.is_some() || price_per_hour_max.is_some()
}

/// Whether the plan does more than the program, in figures as they are shown.
fn pays(report: &Report) -> bool {
    report.gain.is_some_and(|gain| gain >= 1.005)
}

fn can_simulate(planned: &CheckedPlan) -> bool {
    why_uncountable(planned.source(), planned.goal().keeps_closures).is_none()
}

fn steps(planned: &CheckedPlan, report: &Report) -> Table {
    let (program, proof) = (planned.source(), &report.certificate);
    let places = program.locations.iter().filter(|location| location.kind != LocationKind::External).count();
    let aside = if planned.request().is_replanned() { "; the input's placement is ignored" } else { "" };
    let mut table = untitled();
    if report.guessed_rates > 0 {
        let can_count = can_simulate(planned) && planned.options().profile.streams.is_empty();
        let remedy = if can_count { "`--rates counted` counts in a simulation" } else { "see --emit cost" };
        let rates = count(report.guessed_rates, "rate", "rates");
        table.add_row(["guessed".to_string(), format!("{rates}, on which the plan and its figures rest; {remedy}")]);
    }
    table.add_row([
        "read".to_string(),
        format!(
            "{} at {}, {}{aside}",
            count(program.operators.len(), "operator", "operators"),
            count(places, "location", "locations"),
            count(report.warnings, "warning", "warnings")
        ),
    ]);
    let rewritten = match report.egraph.nodes {
        0 => "not at all: no rule applies to this program".to_string(),
        _ => format!(
            "{} -> {} in {}: {}",
            count(report.rules_known, "rule", "rules"),
            count(report.egraph.nodes, "e-node", "e-nodes"),
            count(report.egraph.classes, "e-class", "e-classes"),
            report.egraph.stop.as_str()
        ),
    };
    table.add_row(["rewritten".to_string(), rewritten]);
    table.add_row(["placed".to_string(), placed(planned, report)]);
    table.add_row([
        "checked".to_string(),
        format!(
            "the certificate is valid: {}, {}, {} bytes; plan {}",
            count(proof.instances, "equality", "equalities"),
            count(proof.placements, "placement", "placements"),
            grouped(proof.bytes as u64),
            report.plan_hash
        ),
    ]);
    table
}

fn placed(planned: &CheckedPlan, report: &Report) -> String {
    let extraction = &report.extraction;
    let stop = match extraction.stop {
        _ if report.egraph.nodes == 0 => return "as written, without a search".into(),
        Stop::GainTooSmall if has_limits(planned) => "within the constraints, helpers would gain too little",
        stop => stop.as_str(),
    };
    let bound = extraction.bound;
    let (figure, worse, better) = match report.objective {
        "latency" => (time(bound), "above the lower", "is faster than"),
        "machines" | "price" => {
            (count(bound.unwrap_or(0.0) as usize, "machine", "machines"), "above the lower", "uses fewer than")
        }
        _ => (per_s(bound), "below the upper", "exceeds"),
    };
    match extraction.gap {
        Some(gap) if gap > 0.0 && extraction.stop != Stop::Optimal && bound.is_some() => {
            format!("{stop}: {:.1} % {worse} bound of {figure}", gap * 100.0)
        }
        // Nobody asks for anything.
        _ if better == "exceeds" && report.after.throughput_per_s.is_none() => stop.to_string(),
        _ => format!("{stop}: no plan in the e-graph {better} {figure}"),
    }
}

fn locations(planned: &CheckedPlan, report: &Report) -> Table {
    let is_shared = !report.assignment.is_empty();
    let many = if is_shared { "processes" } else { instance(planned).1 };
    let mut table = table(&["location", many, "load", "->", many, "load", ""], [1, 2, 4, 5]);
    if let Some((before, after)) = report.before.gateway.zip(report.after.gateway) {
        let [before, after] = [before, after].map(|gateway| [instances(1, gateway.instances), percent(gateway.load)]);
        table.add_row([Gateway::NAME.to_string()].into_iter().chain(before).chain([String::new()]).chain(after));
    }
    for before in &planned.before().roles {
        let domain: Vec<&Location> = report.locations.iter().filter(|after| after.source == before.name).collect();
        let own = report.locations.iter().find(|after| role_includes(&after.name, &before.name));
        let mut row = vec![before.name.clone(), instances(before.members, before.parts), percent(before.load)];
        match own {
            Some(own) if own.source != before.name => {
                row.extend(["".into(), "".into(), "".into(), format!("with {}", own.source)]);
            }
            Some(own) => row.extend(after(own, is_shared)),
            None => row.extend(["".into(), "-".into(), "".into(), "all of its work moved".into()]),
        }
        table.add_row(row);
        for helper in domain.into_iter().filter(|after| after.kind != Kind::Source) {
            let mut row = vec![format!("+ {}", helper.name), "-".into(), String::new()];
            row.extend(after(helper, is_shared));
            table.add_row(row);
        }
    }
    table
}

/// Lists the machines of a plan that uses several cores of some.
fn assignment(report: &Report) -> Table {
    let mut table = table(&["machines", "processes on each"], [0]);
    for group in &report.assignment {
        table.add_row([grouped(group.machines), group.to_string()]);
    }
    table
}

/// Returns the right half of a row. If machines are shared, it counts processes.
fn after(location: &Location, is_shared: bool) -> [String; 4] {
    if location.machines == 0 && !is_shared {
        return [String::new(), "-".into(), percent(location.load), "shares a machine with a helper".into()];
    }
    let how = match location.key_names.as_slice() {
        [] if location.name != location.source && location.kind == Kind::Source => "in one process".to_string(),
        [] if location.kind != Kind::Source && location.count == 1 => "decoupled, not partitioned".to_string(),
        [] => String::new(),
        keys => by(keys),
    };
    [String::new(), instances(location.members, location.count), percent(location.load), how]
}

/// Lists the first partitioning key, and as many others as fit.
fn by(keys: &[String]) -> String {
    // A long first key leaves room for the mark of omitted ones.
    let width = KEYS_CHARACTERS_MAX - if keys.len() > 1 { 2 } else { 0 };
    let quoted: Vec<String> = keys.iter().map(|key| format!("`{}`", in_short(key, width))).collect();
    let first = |count: usize| quoted[..count].join(", ") + if count < keys.len() { ", .." } else { "" };
    let fits = |count: &usize| first(*count).len() + usize::from(*count < keys.len()) <= KEYS_CHARACTERS_MAX;
    format!("partitioned by {}", first((1..=keys.len()).rfind(fits).unwrap_or(1)))
}

fn instances(members: u32, parts: u32) -> String {
    let all = grouped(u64::from(members) * u64::from(parts));
    if members > 1 && parts > 1 { format!("{members} x {parts} = {all}") } else { all }
}

fn figures(planned: &CheckedPlan, report: &Report) -> Table {
    let (before, after) = (&report.before, &report.after);
    let (_, many) = instance(planned);
    let mut table = table(&["predicted", "before", "after", ""], [1, 2]);
    let target = &planned.options().target;
    let machine = (target.isolation == Isolation::Machine).then(|| format!("with {} each", cpu(&target.machine)));
    let basis = geography::latency_remark(report.latency_basis, planned.after(), can_simulate(planned));
    let rows = [
        ["throughput".into(), per_s(before.throughput_per_s), per_s(after.throughput_per_s), gain(report)],
        ["median latency".into(), time(before.latency_ns_p50), time(after.latency_ns_p50), basis],
        ["network".into(), network(before), network(after), String::new()],
        [many.into(), grouped(before.machines), grouped(after.machines), machine.unwrap_or_default()],
    ];
    let asks_price = planned.goal().objective == Objective::Price || planned.goal().price_per_hour_max.is_some();
    let [old, new] = [before, after].map(|figures| per_month(figures.price_per_hour));
    let shows_price = asks_price || target.regions.is_some() && after.price_per_hour.is_some();
    let price = shows_price.then(|| ["price".into(), old, new, price_remark(after, target)]);
    let last = ["bottleneck".into(), bottleneck(before), bottleneck(after), String::new()];
    for row in rows.into_iter().chain(price).chain([last]) {
        table.add_row(row);
    }
    table
}

/// Returns the hourly price of a plan, and the part of its traffic.
fn price_remark(Figures { price_per_hour, traffic, .. }: &Figures, target: &Target) -> String {
    let hourly = price_per_hour.map_or_default(|price| per_hour(Some(price)));
    match target.load_per_s {
        _ if traffic.bytes == 0.0 || price_per_hour.is_none() => hourly,
        None => format!("{hourly}, without traffic: --min-throughput sets the load"),
        load => format!("{hourly}, with {} for traffic at {}", per_month(Some(traffic.price_per_hour)), per_s(load)),
    }
}

fn bottleneck(figures: &Figures) -> String {
    match figures.bound {
        Bound::Instance => figures.bottleneck.clone(),
        Bound::Cores => format!("cores, most at {}", figures.bottleneck),
        Bound::Network => format!("network of {}", figures.bottleneck),
        Bound::Cycle => format!("cycle at {}", figures.bottleneck),
    }
}

fn network(figures: &Figures) -> String {
    figures.network_bytes_per_s.map_or("-".into(), |per_s| format!("{}/s", bytes(per_s)))
}

fn closing(planned: &CheckedPlan, report: &Report) -> String {
    let verdict = match changes(planned, report, 0).is_empty() {
        true if report.obstacle.is_some() => "",
        true if planned.source().has_scopes() || report.extraction.stop == Stop::GainTooSmall => "",
        true if has_limits(planned) => "no plan within the constraints is better; ",
        true => "no plan is better under these rules; ",
        false => "",
    };
    // What came over standard input has no name to give to another command.
    let name = if report.program.starts_with('<') { "FILE" } else { &report.program };
    // With a verdict, the plan is the program itself.
    let start = if verdict.is_empty() { "print it: --emit ir; " } else { verdict };
    let explain = CommandLine::new("suki-opt explain").arg(name);
    format!("{INDENT}{start}diagram: --emit html=p.html; details: {explain}")
}
