//! What verifying has shown, on one screen.

use super::clauses::Clauses;
use super::outcome::Outcome;
use super::{Certificate, Generated, Refinement, Report, schedules};
use crate::simulation::Violated;
use crate::ui::number::{count, grouped};
use crate::ui::{Paint, Render, json};
use serde::Serialize;
use std::fmt::Write;
use suki_meaning::refine::Coverage;

/// The note that keeps a reader from taking refinement for the correctness of the protocol.
const SCOPE: &str = "\
note: refinement means that the plan does only what the source may do, including the source's bugs.
      `proven` holds only within the bounds above. A bug may need more --requests or --beats, or a --crash.
";

/// The number of unused channels in one line.
const NAMES_PER_LINE: usize = 6;

impl Render for Report {
    fn page(&self, _: Paint) -> String {
        let mut page = format!("{}.\n", self.sentence());
        if self.coverage.schedules > 0 {
            let _ = writeln!(page, "  coverage     {}", coverage(&self.coverage, self.expects_answers, self.seed));
        }
        let origin = self.rates.map_or("from --plan".into(), |rates| format!("found with --rates {rates}"));
        let _ = writeln!(page, "  plan         {}, {origin}", self.plan_hash);
        let _ = writeln!(page, "  certificate  {}", certificate(&self.certificate));
        let _ = writeln!(page, "  clauses      {}", clauses(&self.clauses, &self.refinement, self.has_timers));
        let _ = writeln!(page, "  refinement   {}", refinement(&self.refinement, self.has_timers));
        let _ = writeln!(page, "  code         of the source {}", generated(&self.generated, self.panic.is_some()));
        let _ = writeln!(page, "               of the plan {}", generated(&self.generated_plan, self.panic.is_some()));
        match &self.simulation {
            None => {
                let _ = writeln!(page, "  simulation   skipped: {}", self.simulation_skipped.unwrap_or_default());
            }
            Some(reports) => {
                for (number, simulated) in reports.iter().enumerate() {
                    let head = if number == 0 { "  simulation   " } else { "               " };
                    let _ = write!(page, "{head}{}", simulated.summary());
                    // The two lines differ, because a plan has no `#[agree]`.
                    let _ = writeln!(page, "                 {}", simulated.checks.line());
                }
            }
        }
        let simulated = self.failed_seed().map(Violated::page);
        let violations = [&self.clauses.violation, &self.refinement.violation, &simulated].into_iter().flatten();
        if let Some(violation) = violations.chain(self.code_difference()).next() {
            let _ = write!(page, "\n{violation}");
        } else if matches!(self.refinement.verdict, "proven" | "sampled") {
            page.push_str(SCOPE);
        }
        if let Some(suggestion) = &self.suggestion {
            let _ = writeln!(
                page,
                "help: clients see few of the runs in which replicas disagree. To check agreement directly,"
            );
            let _ = writeln!(page, "      {suggestion}.");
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
            "{}; certificate {}; clauses of the source {}; refinement of the source by the plan {}; code of the source {}; code of the plan {}; {simulated}\n",
            self.sentence(),
            word(&self.certificate),
            self.clauses.verdict,
            self.refinement.verdict,
            self.generated.verdict,
            self.generated_plan.verdict
        )
    }

    fn json(&self) -> String {
        #[derive(Serialize)]
        struct Judged<'a> {
            #[serde(flatten)]
            outcome: Outcome,
            #[serde(flatten)]
            report: &'a Report,
        }
        json::object(&Judged { outcome: self.outcome(), report: self })
    }
}

impl Report {
    /// States the verdict, without a full stop.
    fn sentence(&self) -> String {
        match self.outcome() {
            Outcome::Passed(why) => format!("{} passed: {why}", self.program),
            Outcome::Failed(why) => format!("{} failed: {why}", self.program),
            Outcome::Inconclusive(why) => format!("{} is inconclusive: {why}", self.program),
        }
    }
}

fn coverage(found: &Coverage, expects_answers: bool, seed: u64) -> String {
    let (requests, schedules) =
        (count(found.requests, "request", "requests"), count(found.schedules, "schedule", "schedules"));
    let mut lines = vec![if expects_answers {
        let [answered, with_answer] = [found.answered, found.schedules_with_answer].map(|it| grouped(it as u64));
        format!("the plan answered {answered} of {requests}, in {with_answer} of {schedules} from seed {seed}")
    } else {
        format!(
            "the plan sent {} for {requests}, in {schedules} from seed {seed}",
            count(found.outputs, "output", "outputs")
        )
    }];
    let faults = [
        count(found.retries, "retry", "retries"),
        count(found.crashes, "crash", "crashes"),
        count(found.lost, "lost message", "lost messages"),
    ];
    lines.push(faults.join(", "));
    let unused = schedules::unused(found);
    if unused.is_empty() {
        lines.push("every channel was used".into());
    }
    lines.extend(unused.chunks(NAMES_PER_LINE).map(|names| format!("never used: {}", names.join(", "))));
    lines.join("\n               ")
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

fn generated(found: &Generated, has_panicked: bool) -> String {
    if let Some(why) = &found.skipped {
        return format!("was not compared with the interpreter: {why}");
    }
    match &found.difference {
        Some(_) if has_panicked => "could not be compared with the interpreter, because of the panic below".into(),
        Some(_) => "differs from the interpreter: see below".into(),
        None => format!(
            "matches the interpreter in {}: {}, {} elements sent",
            count(found.schedules as usize, "schedule", "schedules"),
            count(found.turns, "turn", "turns"),
            grouped(found.letters as u64)
        ),
    }
}

fn clauses(found: &Clauses, limits: &Refinement, has_timers: bool) -> String {
    if let Some(why) = &found.skipped {
        return format!("skipped: {why}");
    }
    if found.checked.is_empty() {
        return "of the source ended with a panic: see below".into();
    }
    let (states, histories) = (count(found.states, "state", "states"), count(found.histories, "history", "histories"));
    let verdict = match found.verdict {
        "proven" => format!("proven: all {states} explored, with {histories}"),
        "sampled" => format!("sampled: the first {states}, with {histories}; no violations"),
        _ => format!("violated after {states}: see below"),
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
    let matched = format!(
        "{} of {} random schedules matched",
        grouped(*schedules as u64),
        grouped((schedules + undecided) as u64)
    );
    let verdict = match (found.verdict, &found.limit) {
        ("violated", _) => return "of the source by the plan is violated: see below".into(),
        (_, Some(limit)) => format!("inconclusive: {matched}; {limit}"),
        _ if found.states == 0 => {
            return format!("of the source by the plan\n               sampled: {matched}; no model check was run");
        }
        ("proven", None) => format!("proven: all {states} explored, and {matched}"),
        _ if found.lacks_replies => format!("sampled: {matched}; none of the {states} within the bounds has a reply"),
        _ => format!("sampled: the first {states} explored, and {matched}"),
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
        let text = clauses(&found, &Refinement::default(), false);
        let lines: Vec<&str> = text.lines().skip(1).map(str::trim).collect();
        assert_eq!(
            lines,
            ["violated after 4,296 states: see below", "bounds: 3 requests in 8 combinations, no crashes"]
        );
    }

    #[test]
    fn bounds_name_timers_and_crashes() {
        let limits = Refinement { crashes: vec!["leader".to_string()], beats: 1, ..Refinement::default() };
        assert_eq!(bounds(2, 1, &limits, true), "bounds: 2 requests, 1 event per timer, crashes of leader");
    }
}
