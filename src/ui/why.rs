//! Why a plan is as it is, for each reader.

use super::number::{count, per_s, percent};
use super::paint::Paint;
use super::reasons::wrapped;
use super::table::{Table, section, table};
use super::{Render, json};
use crate::report::{Explanation, RunnerUp, Suggestion};
use suki_driver::Objective;
use suki_driver::explain::{Placed, Unreadable};
use suki_ir::view::in_short;

/// Operators that are listed one by one; of more, only the costliest.
const OPERATORS_SHOWN_MAX: usize = 24;
/// Characters of an operator's text.
const CALL_CHARACTERS_MAX: usize = 44;

impl Render for Explanation {
    fn page(&self, paint: Paint) -> String {
        let of = self.place.as_ref().map_or(String::new(), |place| format!("`{place}` in "));
        let [before, after] = [self.before_per_s, self.after_per_s].map(per_s);
        let title =
            format!("{of}{}: bottleneck `{}`, {after} planned, {before} as written", self.program, self.bottleneck);
        let runner_up =
            self.runner_up.as_ref().map_or(String::new(), |RunnerUp { per_s: rate, machines, bottleneck }| {
                format!("the runner-up: {} on {machines} machines, bottleneck `{bottleneck}`\n", per_s(*rate))
            });
        let mut parts = [limits(self, paint), placements(self, paint)];
        // The question about a place is answered by its operators.
        parts.rotate_left(usize::from(self.place.is_some()));
        format!("{}\n{runner_up}{}", paint.bold(&title), parts.concat())
    }

    /// One line each.
    fn lines(&self) -> String {
        let placed = self.operators.iter().map(|placed| {
            let was = placed
                .was_at
                .as_ref()
                .filter(|was| **was != placed.at)
                .map_or(String::new(), |was| format!(" (was {was})"));
            format!("{} in {}: at {}{was} by {}\n", placed.operator, placed.statement, placed.at, placed.rule)
        });
        let more = self.more.iter().chain(&self.laws).map(|suggestion| {
            format!("{:.2}x: {}: {}\n", suggestion.alternative.gain, suggestion.words, suggestion.how)
        });
        let unreadable = self.unreadable.iter().chain(&self.barriers).map(
            |Unreadable { statement, operator, expression, reason, fix }| {
                format!("{operator} in {statement}: `{expression}` {reason}: {fix}\n")
            },
        );
        placed.chain(more).chain(unreadable).collect()
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

/// Describes what keeps the plan from being faster, and the changes that would help.
fn limits(found: &Explanation, paint: Paint) -> String {
    let with_help = |cause: &str, fix: &str| paragraph("  ", cause) + &paragraph("    help: ", fix);
    let unreadable = |all: &[Unreadable]| -> String {
        let described = |Unreadable { statement, operator, expression, reason, fix }: &Unreadable| {
            let subject = if expression == operator { String::new() } else { format!(": `{expression}`") };
            let cause = format!("`{operator}` in `{statement}`{subject} {reason}");
            found.obstacles.iter().all(|shown| shown.cause != cause).then(|| with_help(&cause, fix))
        };
        all.iter().filter_map(described).collect()
    };
    let obstacles = found.obstacles.iter().map(|it| with_help(&it.to_string(), &it.fix)).collect();
    let more = suggestions(found, &found.more, "none found in the program, the budget or the flags");
    let laws = suggestions(found, &found.laws, "none: no rule condition blocks a better plan");
    let aim = match found.objective {
        Objective::Throughput => "raise throughput",
        Objective::Latency => "lower latency",
        Objective::Machines => "save machines",
        Objective::Price => "lower the price",
    };
    let changes = format!("changes that would {aim}, each planned separately");
    let sections = [
        ("obstacles at the bottleneck and at processes almost as busy, the most fundamental first", obstacles),
        (&changes, more),
        ("gains blocked by rule conditions, which are needed for correctness", laws),
        ("closures outside the subset that the checker can analyze", unreadable(&found.unreadable)),
        ("conditions that prevent a barrier for shared state", unreadable(&found.barriers)),
        ("aggregates without a combiner", unreadable(&found.combiners)),
    ];
    let filled = sections.iter().filter(|(_, entries)| !entries.is_empty());
    filled.map(|(title, entries)| format!("\n{}\n{entries}", paint.bold(title))).collect()
}

/// Lists where the operators are. Their rules follow only on request: with `--verbose`, or for one place.
fn placements(found: &Explanation, paint: Paint) -> String {
    let mut page = String::new();
    let titled = |row: usize, line: &str| if row == 0 { paint.bold(line) } else { line.to_string() };
    section(&mut page, operators(&found.operators), titled);
    page += "  CPU is an operator's share among these operators, and counts a message at its sender and its receiver\n";
    let hidden = found.operators.len().saturating_sub(OPERATORS_SHOWN_MAX);
    if hidden > 0 {
        let hidden = count(hidden, "cheaper operator is", "cheaper operators are");
        page += &format!("  {hidden} not shown; `--message-format json` lists all\n");
    }
    if !found.verbose && found.place.is_none() {
        return page + "  `--verbose` prints these rules with their conditions\n";
    }
    for rule in &found.rules {
        page += &format!("\n  {}: {}\n", paint.bold(rule.name), rule.statement);
        page += &(paragraph("    if       ", rule.condition) + &paragraph("    because  ", rule.reason));
    }
    page
}

/// Wraps `text` after `label`, and indents its further lines as far.
fn paragraph(label: &str, text: &str) -> String {
    format!("{label}{}\n", wrapped(text).join(&format!("\n{}", " ".repeat(label.len()))))
}

fn operators(operators: &[Placed]) -> Table {
    let total_ns: f64 = operators.iter().map(|placed| placed.cpu_ns).sum();
    let mut order: Vec<usize> = (0..operators.len()).collect();
    order.sort_by(|a, b| operators[*b].cpu_ns.total_cmp(&operators[*a].cpu_ns).then(a.cmp(b)));
    order.truncate(OPERATORS_SHOWN_MAX);
    order.sort_unstable();
    let mut table = table(&["in", "operator", "CPU", "was at", "is at", "by rule"], [2]);
    for placed in order.into_iter().map(|at| &operators[at]) {
        table.add_row([
            in_short(&placed.statement, CALL_CHARACTERS_MAX / 2),
            in_short(&placed.operator, CALL_CHARACTERS_MAX),
            if total_ns > 0.0 { percent(placed.cpu_ns / total_ns) } else { "-".into() },
            placed.was_at.clone().unwrap_or("-".into()),
            placed.at.clone(),
            placed.rule.clone(),
        ]);
    }
    table
}

fn suggestions(found: &Explanation, suggestions: &[Suggestion], none: &str) -> String {
    let mut page = if suggestions.is_empty() { paragraph("  ", none) } else { String::new() };
    for Suggestion { alternative, how, words, test, diff, .. } in suggestions {
        let rate = per_s(Some(alternative.throughput_per_s).filter(|rate| rate.is_finite()));
        let effect = super::reasons::effect(found.objective, alternative).unwrap_or(rate);
        page += &paragraph(&format!("  {:.2}x  ", alternative.gain), &format!("{effect} with {how}: {words}"));
        page.extend(test.iter().map(|test| format!("         test after the patch: {test}\n")));
        page.extend(diff.as_deref());
    }
    page
}
