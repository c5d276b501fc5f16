//! What a simulation has shown, on one screen.

use super::report::{Report, Shown, Violated};
use crate::ui::number::grouped;
use crate::ui::{Paint, Render, json};
use std::fmt::Write;

/// The lines of a run that people see: the last ones. Tools get all of them.
const LINES_MAX: usize = 200;

impl Render for Report {
    fn page(&self, _: Paint) -> String {
        let mut page: String = self.shown.trace.iter().map(|line| format!("{line}\n")).collect();
        for violated in self.shown.violations.iter().filter(|_| !self.fails_like_source) {
            let _ = writeln!(page, "{}", violated.page());
        }
        page.push_str(&self.summary());
        if self.fails_like_source {
            page.push_str("  the source fails this check too; `--plan optimised` prints the plan's counterexample\n");
        }
        let struck = self.shown.faults.iter().filter(|(_, count)| **count > 0);
        let faults: Vec<String> = struck.map(|(name, count)| format!("{name} {}", grouped(*count))).collect();
        let _ = writeln!(page, "  faults: {}", if faults.is_empty() { "none".into() } else { faults.join(", ") });
        let _ = writeln!(page, "  {}", self.checks.line());
        page
    }

    fn lines(&self) -> String {
        match self.shown.violations.first() {
            Some(violated) => format!("{}: {}\n", self.summary().trim_end(), violated.why.replace("\n ", ";")),
            None => self.summary(),
        }
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

impl Report {
    /// Formats the result as one line, without the description of a violation.
    pub fn summary(&self) -> String {
        let Report { program, plan, shown: Shown { seeds, steps, undecided, violations, .. }, .. } = self;
        let shown = match violations.first() {
            None if self.checks.checked.is_empty() && !self.expects_answers => "nothing was checked".to_string(),
            None if !self.has_results() => "inconclusive: no request was answered".to_string(),
            None if *undecided > 0 => format!("none failed, {} undecided after a burst", grouped(*undecided)),
            None => "no violations".to_string(),
            Some(violated) => format!("seed {}: {}", violated.seed, violated.oracle),
        };
        let noun = if *seeds == 1 { "seed" } else { "seeds" };
        format!("{program}, {plan}: {} {noun}, {} steps, {shown}\n", grouped(*seeds), grouped(*steps))
    }
}

impl Violated {
    /// Formats the violation, the requests and replies that show it, and the end of the run.
    pub fn page(&self) -> String {
        let (Violated { seed, oracle, why, .. }, [before, after]) = (self, self.steps.map(grouped));
        let mut page = format!("seed {seed} fails after {before} steps; the shortest failing run found has {after}\n");
        let _ = writeln!(page, "{oracle}: {why}\n");
        // The last line repeats the violation.
        let lines = &self.trace[..self.trace.len().saturating_sub(1)];
        let (head, run) = lines.split_at(lines.iter().position(|line| line == "the run:").map_or(0, |at| at + 1));
        let earlier = run.len().saturating_sub(LINES_MAX);
        let omitted = (earlier > 0).then(|| format!("  .. {} earlier lines", grouped(earlier as u64)));
        head.iter().chain(&omitted).chain(&run[earlier..]).for_each(|line| page.push_str(&format!("{line}\n")));
        page
    }
}
