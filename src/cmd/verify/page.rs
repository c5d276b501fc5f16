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
        let _ = writeln!(page, "  clauses      {}", clauses(&self.clauses, &self.refinement));
        let _ = writeln!(page, "  refinement   {}", refinement(&self.refinement));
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

fn clauses(found: &Clauses, limits: &Refinement) -> String {
    if let Some(why) = &found.skipped {
        return format!("skipped: {why}");
    }
    let bounds = format!("{} of {}", count(found.sets, "set", "sets"), bounds(found.requests, limits.beats));
    let (states, histories) = (count(found.states, "state", "states"), count(found.histories, "history", "histories"));
    let verdict = match found.verdict {
        "proven" => format!("proven for {bounds}: all {states} explored, with {histories}"),
        "sampled" => format!("sampled for {bounds}: the first {states}, with {histories}; no violations"),
        _ => format!("violated for {bounds}, after {states}: see above"),
    };
    let checked: Vec<String> = found.checked.iter().map(|clause| format!("`{clause}`")).collect();
    format!("{} of the source, {},\n               {verdict}", checked.join(" and "), crashes(&limits.crashes))
}

fn refinement(found: &Refinement) -> String {
    if let Some(why) = &found.skipped {
        return format!("skipped: {why}");
    }
    let Refinement { requests, beats, states, schedules, undecided, .. } = found;
    let (bounds, states) = (bounds(*requests, *beats), count(*states, "state", "states"));
    let verdict = match found.verdict {
        "proven" => format!("proven for {bounds}: all {states} explored"),
        "sampled" => format!(
            "sampled for {bounds}: the first {states}, and {} of {} schedules to completion; no violations",
            grouped(*schedules as u64),
            grouped((*schedules + *undecided) as u64)
        ),
        _ => format!("violated for {bounds}: see above"),
    };
    format!("of the source by the plan, {},\n               {verdict}", crashes(&found.crashes))
}

fn bounds(requests: u32, beats: u32) -> String {
    format!(
        "{}, {} per timer",
        count(requests as usize, "request", "requests"),
        count(beats as usize, "event", "events")
    )
}

fn crashes(members: &[String]) -> String {
    if members.is_empty() { "without crashes".into() } else { format!("with crashes of {}", members.join(", ")) }
}
