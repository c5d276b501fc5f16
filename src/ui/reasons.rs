//! The last section of a plan's summary: its assumptions, its main cost, and the advice.

use super::number::{count, grouped, per_month, percent, time};
use super::table::{Table, untitled};
use crate::report::{Report, words};
use comfy_table::{Cell, CellAlignment, ColumnConstraint, Width};
use suki_cost_model::{Assumption, Bound};
use suki_driver::CheckedPlan;
use suki_driver::alternatives::{Alternative, Effect};
use suki_ir::view::in_short;
use suki_optimizer::Objective;

/// Characters of a reason, or of one line of advice.
const REASON_CHARACTERS_MAX: usize = 88;
/// Characters of an operator.
const OPERATOR_CHARACTERS_MAX: usize = 32;
/// Characters of a statement's name.
const STATEMENT_CHARACTERS_MAX: usize = 20;

/// Lists assumptions, regions and suggestions in at most `rows_max` rows, after all rule counts if `verbose` is set.
/// The first assumption and the advice are never left out, and advice is never cut.
pub fn reasons(planned: &CheckedPlan, report: &Report, verbose: bool, rows_max: usize) -> Table {
    let mut table = untitled();
    for (name, times) in words::uses(&report.rules).into_iter().filter(|_| verbose) {
        let times = Cell::new(grouped(times as u64)).set_alignment(CellAlignment::Right);
        table.add_row([Cell::new(name), times, Cell::new(words::effect(name))]);
    }
    let advice = advice(planned, report);
    let rows_max = rows_max.saturating_sub(caveats(&planned.outcome().assumptions, 0).len() + advice.len());
    let last = Vec::from_iter(runner_up(report).into_iter().chain(costliest(report)).take(rows_max));
    for (name, line) in caveats(&planned.outcome().assumptions, rows_max - last.len()) {
        table.add_row([name, "", &line]);
    }
    for (name, words) in last {
        table.add_row([name, "", &in_short(&words, REASON_CHARACTERS_MAX)]);
    }
    for (name, line) in advice {
        table.add_row([name, "", &line]);
    }
    if let Some(column) = table.column_mut(0) {
        column.set_constraint(ColumnConstraint::LowerBoundary(Width::Fixed(12)));
    }
    table
}

/// Returns the start of the first assumption. Up to `spare` further rows name the unpriced closures, and complete that assumption.
fn caveats(all: &[Assumption], spare: usize) -> Vec<(&'static str, String)> {
    let Some((first, others)) = all.split_first() else { return Vec::new() };
    let closures = others.iter().find(|other| other.lists_closures() && spare > 0);
    let shown = usize::from(closures.is_some());
    let more = match others.len() - shown {
        0 => String::new(),
        more => format!(" (and {more} more: --emit cost)"),
    };
    let mut lines = wrapped(&format!("{first}{more}"));
    if lines.len() + shown > 1 + spare || first.lists_closures() {
        lines = wrapped(&(first_clauses(&first.sentence, REASON_CHARACTERS_MAX - more.len()) + &more));
    }
    let closures = closures.map(|closures| ("caveat", first_clauses(&closures.sentence, REASON_CHARACTERS_MAX)));
    labelled("caveat", lines).chain(closures).collect()
}

/// Shortens a text to `width` characters, after a comma or semicolon. The first clause stays whole, even if it is longer.
fn first_clauses(text: &str, width: usize) -> String {
    let ends = text.rmatch_indices(' ').map(|(at, _)| &text[..at]).filter(|start| start.ends_with([',', ';']));
    let forms = std::iter::once(text.to_string()).chain(ends.map(|start| format!("{start} ..")));
    forms.reduce(|form, shorter| if form.chars().count() <= width { form } else { shorter }).unwrap_or_default()
}

/// Returns rows for `lines`, of which only the first has the name.
fn labelled(name: &'static str, lines: Vec<String>) -> impl Iterator<Item = (&'static str, String)> {
    std::iter::once(name).chain(std::iter::repeat("")).zip(lines)
}

/// Returns the row for the best placement that differs from the chosen one.
fn runner_up(report: &Report) -> Option<(&'static str, String)> {
    let (location, other) = report.regions.iter().find_map(|it| Some((&it.location, it.instead.as_ref()?)))?;
    Some(("runner-up", format!("`{location}` in {}: {}", other.region, time(Some(other.latency_ns_p50)))))
}

/// Returns the row for the most expensive operator at the bottleneck.
fn costliest(report: &Report) -> Option<(&'static str, String)> {
    let is_cpu = matches!(report.after.bound, Bound::Instance | Bound::Cores);
    report.costliest.as_ref().filter(|_| is_cpu).map(|most| {
        let operator = in_short(&most.operator, OPERATOR_CHARACTERS_MAX);
        let bottleneck = &report.after.bottleneck;
        let within = if most.statement.contains('"') {
            String::new()
        } else {
            format!(" in `{}`", in_short(&most.statement, STATEMENT_CHARACTERS_MAX))
        };
        ("costliest", format!("`{bottleneck}`: {} of its CPU is `{operator}`{within}", percent(most.share)))
    })
}

/// Returns the rows for the obstacle, its fix and the best planned change. Long texts continue in rows without a name.
fn advice(planned: &CheckedPlan, report: &Report) -> Vec<(&'static str, String)> {
    // An edit that has been planned replaces the general advice.
    let rows = if report.refused.as_ref().is_some_and(|step| !step.lines.is_empty()) { 1 } else { 2 };
    let obstacle = report
        .obstacle
        .iter()
        .flat_map(|limit| [("obstacle", limit.to_string()), ("help", format!("{} (gain not estimated)", limit.fix))]);
    let obstacle = obstacle.take(rows);
    let suggestion = report.with_flag.iter().chain(&report.refused).map(|step| {
        let effect = effect(planned.goal().objective, &step.alternative);
        let effect = effect.unwrap_or_else(|| format!("a further {:.2}x", step.alternative.gain));
        ("suggestion", format!("{effect} with {}: {}", step.how, step.words))
    });
    let rows = |(name, text): (&'static str, String)| labelled(name, wrapped(&text));
    // A command is not wrapped, so that it can be copied.
    let test =
        report.refused.iter().filter_map(|step| Some(("test", format!("after the patch: {}", step.test.as_ref()?))));
    obstacle.chain(suggestion).flat_map(rows).chain(test).collect()
}

/// Describes the plan of a suggestion by the figure of the `objective`, unless that is the throughput.
pub fn effect(objective: Objective, alternative: &Alternative) -> Option<String> {
    let Effect { machines, latency_ns_p50, price_per_hour } = alternative.effect?;
    let machines = count(machines as usize, "machine", "machines");
    match objective {
        Objective::Throughput => None,
        Objective::Latency => Some(time(Some(latency_ns_p50))),
        Objective::Price if price_per_hour.is_some() => Some(format!("{} on {machines}", per_month(price_per_hour))),
        Objective::Machines | Objective::Price => Some(machines),
    }
}

/// Breaks a text at spaces into lines of at most [`REASON_CHARACTERS_MAX`] characters. A longer word has its own line.
pub fn wrapped(text: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.chars().count() + word.chars().count() < REASON_CHARACTERS_MAX => {
                line.extend([" ", word])
            }
            _ => lines.push(word.to_string()),
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::first_clauses;

    #[test]
    fn a_caveat_is_cut_only_between_clauses() {
        let text = "one two, three; four five";
        assert_eq!([25, 20, 5].map(|width| first_clauses(text, width)), [text, "one two, three; ..", "one two, .."]);
    }
}
