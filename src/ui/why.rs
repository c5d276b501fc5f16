//! Why a plan is as it is, for each reader.

use super::number::{count, per_s, percent};
use super::paint::Paint;
use super::table::{Table, flush_left, right, section, table};
use super::{Render, json};
use crate::report::{Explanation, RunnerUp, Suggestion};
use suki_driver::explain::{Placed, Unreadable};
use suki_ir::view::in_short;

/// Operators that are listed one by one; of more, only the costliest.
const OPERATORS_SHOWN_MAX: usize = 24;
/// Characters of an operator's text.
const CALL_CHARACTERS_MAX: usize = 44;

impl Render for Explanation {
    fn page(&self, paint: Paint) -> String {
        let mut page = String::new();
        let of = self.place.as_ref().map_or(String::new(), |place| format!("`{place}` in "));
        page.push_str(&paint.bold(&format!(
            "{of}{}: {} as written, {} planned, bottleneck `{}`",
            self.program,
            per_s(self.before_per_s),
            per_s(self.after_per_s),
            self.bottleneck
        )));
        page.push('\n');
        if let Some(RunnerUp { per_s: rate, machines, bottleneck }) = &self.runner_up {
            page.push_str(&format!(
                "the runner-up: {} on {machines} machines, bottleneck `{bottleneck}`\n",
                per_s(*rate)
            ));
        }
        let titled = |row: usize, line: &str| if row == 0 { paint.bold(line) } else { line.to_string() };
        section(&mut page, &operators(&self.operators), titled);
        let hidden = self.operators.len().saturating_sub(OPERATORS_SHOWN_MAX);
        if hidden > 0 {
            page.push_str(&format!(
                "  {} not shown; `--message-format json` lists all\n",
                count(hidden, "cheaper operator is", "cheaper operators are")
            ));
        }
        for rule in &self.rules {
            page.push_str(&format!("\n  {}: {}\n", paint.bold(rule.name), rule.statement));
            page.push_str(&format!("    if       {}\n    because  {}\n", rule.condition, rule.reason));
        }
        if !self.obstacles.is_empty() {
            page.push_str(&format!("\n{}\n", paint.bold("obstacles at the bottleneck, the most fundamental first")));
        }
        for obstacle in &self.obstacles {
            page.push_str(&format!("  {obstacle}\n    help: {}\n", obstacle.fix));
        }
        page.push_str(&format!("\n{}\n", paint.bold("changes that would raise throughput, each planned separately")));
        suggestions(&mut page, &self.more, "none found in the program, the budget or the flags");
        page.push_str(&format!(
            "\n{}\n",
            paint.bold("gains blocked by rule conditions, which are needed for correctness")
        ));
        suggestions(&mut page, &self.laws, "none: no rule condition blocks a better plan");
        let sections = [
            ("closures outside the subset that the checker can analyze", &self.unreadable),
            ("conditions that prevent a barrier for shared state", &self.barriers),
            ("aggregates without a combiner", &self.combiners),
        ];
        let described = |Unreadable { statement, operator, expression, reason, fix }: &Unreadable| {
            let subject = if expression == operator { String::new() } else { format!(": `{expression}`") };
            let cause = format!("`{operator}` in `{statement}`{subject} {reason}");
            self.obstacles.iter().all(|shown| shown.cause != cause).then(|| format!("  {cause}\n    help: {fix}\n"))
        };
        for (title, found) in sections {
            let entries: String = found.iter().filter_map(described).collect();
            if !entries.is_empty() {
                page.push_str(&format!("\n{}\n{entries}", paint.bold(title)));
            }
        }
        page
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

fn operators(operators: &[Placed]) -> Table {
    let total_ns: f64 = operators.iter().map(|placed| placed.cpu_ns).sum();
    let mut order: Vec<usize> = (0..operators.len()).collect();
    order.sort_by(|a, b| operators[*b].cpu_ns.total_cmp(&operators[*a].cpu_ns).then(a.cmp(b)));
    order.truncate(OPERATORS_SHOWN_MAX);
    order.sort_unstable();
    let mut table = table();
    table.set_header(["in", "operator", "CPU", "was at", "is at", "by rule"]);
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
    right(&mut table, &[2]);
    flush_left(&mut table);
    table
}

fn suggestions(page: &mut String, suggestions: &[Suggestion], none: &str) {
    if suggestions.is_empty() {
        page.push_str(&format!("  {none}\n"));
        return;
    }
    let mut table = table();
    for suggestion in suggestions {
        let alternative = &suggestion.alternative;
        let rate = per_s(Some(alternative.throughput_per_s).filter(|rate| rate.is_finite()));
        table.add_row([rate, format!("{:.2}x", alternative.gain), suggestion.words.clone(), suggestion.how.clone()]);
    }
    right(&mut table, &[0, 1]);
    flush_left(&mut table);
    for (row, suggestion) in table.lines().zip(suggestions) {
        page.push_str(&format!("  {}\n", row.trim_end()));
        page.extend(suggestion.test.iter().map(|test| format!("      test after the patch: {test}\n")));
        page.extend(suggestion.diff.as_deref());
    }
}
