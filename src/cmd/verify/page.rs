//! What verifying has shown, on one screen.

use super::clauses::Clauses;
use super::{Certificate, Generated, Refinement, Report};
use crate::cmd::simulate::Violated;
use crate::ui::number::{count, grouped};
use crate::ui::{Paint, Render, json};
use std::fmt::Write;

/// The note that keeps a reader from taking refinement for the correctness of the protocol.
const SCOPE: &str = "\
note: refinement means that the plan does only what the source may do, including the source's bugs.
      `proven` holds only within the bounds above. A bug may need more --requests or --beats, or a --crash.
";

impl Render for Report {
    fn page(&self, _: Paint) -> String {
        let mut page = String::new();
        let simulated = self.failed_seed().map(Violated::page);
        for violation in [&self.clauses.violation, &self.refinement.violation, &simulated].into_iter().flatten() {
            let _ = writeln!(page, "{violation}");
        }
        let _ = writeln!(page, "{}", self.program);
        let _ = writeln!(page, "  certificate  {}", certificate(&self.certificate));
        let _ = writeln!(page, "  clauses      {}", clauses(&self.clauses, &self.refinement, self.has_timers));
        let _ = writeln!(page, "  refinement   {}", refinement(&self.refinement, self.has_timers));
        let _ = writeln!(page, "  code         {}", generated(&self.generated));
        match &self.simulation {
            None => {
                let _ = writeln!(page, "  simulation   skipped: {}", self.simulation_skipped.unwrap_or_default());
            }
            Some(reports) => {
                for (number, simulated) in reports.iter().enumerate() {
                    let head = if number == 0 { "  simulation   " } else { "               " };
                    let _ = write!(page, "{head}{}", simulated.summary());
                }
                if let Some(first) = reports.first() {
                    let _ = writeln!(page, "               {}", first.checks.line());
                }
            }
        }
        if matches!(self.refinement.verdict, "proven" | "sampled") {
            page.push_str(SCOPE);
        }
        page
    }

    fn lines(&self) -> String {
        let simulated = match &self.simulation {
            None => "not simulated".to_string(),
            Some(reports) => {
                let seeds: u64 = reports.iter().map(|report| report.shown.seeds).sum();
                let violations: usize = reports.iter().map(|report| report.shown.violations.len()).sum();
                format!("simulated with {} seeds, {violations} failed", grouped(seeds))
            }
        };
        format!(
            "{}: certificate {}; clauses of the source {}; refinement of the source by the plan {}; code of the source {}; {simulated}\n",
            self.program,
            word(&self.certificate),
            self.clauses.verdict,
            self.refinement.verdict,
            self.generated.verdict
        )
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

fn word(certificate: &Certificate) -> &'static str {
    match certificate {
        Certificate::Accepted { .. } => "accepted",
        Certificate::Absent => "absent",
    }
}

fn certificate(certificate: &Certificate) -> String {
    match certificate {
        Certificate::Accepted { instances, placements } => format!(
            "accepted for the plan: {} of rules, {}",
            count(*instances, "instance", "instances"),
            count(*placements, "placement", "placements")
        ),
        Certificate::Absent => "absent: none was supplied with the plan".into(),
    }
}

fn generated(found: &Generated) -> String {
    if let Some(why) = &found.skipped {
        return format!("not compared with the interpreter: {why}");
    }
    match &found.difference {
        Some(difference) => format!("of the source differs from the interpreter: {difference}"),
        None => format!(
            "of the source, not the plan, matches the interpreter in {} schedules: {} turns, {} elements sent",
            grouped(found.schedules),
            grouped(found.turns as u64),
            grouped(found.letters as u64)
        ),
    }
}

fn clauses(found: &Clauses, limits: &Refinement, has_timers: bool) -> String {
    if let Some(why) = &found.skipped {
        return format!("skipped: {why}");
    }
    let (states, histories) = (count(found.states, "state", "states"), count(found.histories, "history", "histories"));
    let verdict = match found.verdict {
        "proven" => format!("proven: all {states} explored, with {histories}"),
        "sampled" => format!("sampled: the first {states}, with {histories}; no violations"),
        _ => format!("violated after {states}: see above"),
    };
    let checked: Vec<String> = found.checked.iter().map(|clause| format!("`{clause}`")).collect();
    let bounds = bounds(found.requests, found.sets, limits, has_timers);
    format!("{} of the source\n               {verdict}\n               {bounds}", checked.join(" and "))
}

fn refinement(found: &Refinement, has_timers: bool) -> String {
    if let Some(why) = &found.skipped {
        return format!("skipped: {why}");
    }
    let Refinement { requests, states, schedules, undecided, .. } = found;
    let states = count(*states, "state", "states");
    let verdict = match found.verdict {
        "proven" => format!("proven: all {states} explored"),
        "sampled" if *schedules == 0 && *undecided > 0 => format!(
            "sampled: no violations in the first {states}; none of {} schedules was decided within the limit on states",
            grouped(*undecided as u64)
        ),
        "sampled" => format!(
            "sampled: the first {states}, and {} of {} schedules to completion; no violations",
            grouped(*schedules as u64),
            grouped((*schedules + *undecided) as u64)
        ),
        _ => "violated: see above".to_string(),
    };
    let bounds = bounds(*requests, found.sets, found, has_timers);
    format!("of the source by the plan\n               {verdict}\n               {bounds}")
}

/// Formats the bounds of a model check. `limits` supplies the timer events and the crashes.
fn bounds(requests: u32, combinations: usize, limits: &Refinement, has_timers: bool) -> String {
    let mut line = format!("bounds: {}", count(requests as usize, "request", "requests"));
    if combinations > 1 {
        let _ = write!(line, " in {combinations} combinations");
    }
    if has_timers {
        let _ = write!(line, ", {} per timer", count(limits.beats as usize, "event", "events"));
    }
    if limits.crashes.is_empty() {
        format!("{line}, no crashes")
    } else {
        format!("{line}, crashes of {}", limits.crashes.join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_verdict_is_separate_from_the_bounds() {
        let checked = vec!["invariant"];
        let found = Clauses { checked, verdict: "violated", sets: 8, requests: 3, states: 4296, ..Clauses::default() };
        let text = clauses(&found, &Refinement::skipped(String::new(), 3, 1), false);
        let lines: Vec<&str> = text.lines().skip(1).map(str::trim).collect();
        assert_eq!(
            lines,
            ["violated after 4,296 states: see above", "bounds: 3 requests in 8 combinations, no crashes"]
        );
    }

    #[test]
    fn bounds_name_timers_and_crashes() {
        let limits = Refinement { crashes: vec!["leader".to_string()], ..Refinement::skipped(String::new(), 2, 1) };
        assert_eq!(bounds(2, 1, &limits, true), "bounds: 2 requests, 1 event per timer, crashes of leader");
    }
}
