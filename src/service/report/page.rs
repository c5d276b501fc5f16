//! What a run has shown, on one screen.

use super::{Report, Role};
use crate::ui::number::{grouped, per_s, time};
use crate::ui::table::{table, text};
use crate::ui::{Paint, Render, json};
use std::fmt::Write;

impl Render for Report {
    fn page(&self, _: Paint) -> String {
        let mut page = String::new();
        let Report { program, plan, flush, seconds, .. } = self;
        let _ = writeln!(page, "{program}, {plan}, one write per {}, {seconds:.1} s", word(flush));
        let _ = writeln!(page);
        let latency = |name: &str| time(self.latency_ns[name].as_f64());
        let _ = writeln!(page, "  throughput    {}", per_s(Some(self.throughput_per_s)));
        let _ = writeln!(page, "  latency       {} median, {} p99", latency("p50"), latency("p99"));
        let _ = writeln!(page, "  answered      {}", grouped(self.replies));
        let _ = writeln!(page, "  checked       {}", checked(self));
        for (number, warning) in self.warnings.iter().enumerate() {
            let _ = writeln!(page, "  {:13} {}", if number == 0 { "warnings" } else { "" }, warning.describe());
        }
        let _ = writeln!(page);
        let mut table = table(&["location", "processes", "CPU time", "reads and writes", "bytes"], 1..5);
        for Role { name, instances, cpu_ns_per_command, syscalls_per_command, bytes_per_command } in &self.roles {
            table.add_row([
                name.clone(),
                instances.to_string(),
                time(Some(*cpu_ns_per_command)),
                format!("{syscalls_per_command:.3}"),
                format!("{bytes_per_command:.0}"),
            ]);
        }
        page.push_str(&text(&table, " "));
        let _ = writeln!(page, "\n  per request, summed over the processes of each location");
        page
    }

    fn lines(&self) -> String {
        let Report { program, plan, throughput_per_s, .. } = self;
        let p50 = time(self.latency_ns["p50"].as_f64());
        format!("{program}: {plan}, {}, median {p50}, {}\n", per_s(Some(*throughput_per_s)), checked(self))
    }

    fn json(&self) -> String {
        json::object(self)
    }
}

fn word(flush: &str) -> &str {
    if flush == "each" { "message" } else { "turn" }
}

fn checked(report: &Report) -> String {
    let Report { lost, duplicated, wrong, warnings, .. } = report;
    let mut words = format!("{lost} lost, {duplicated} duplicated, {wrong} wrong");
    if let Some(verdict) = report.linearizable["verdict"].as_str() {
        let operations = report.linearizable["operations"].as_u64().unwrap_or(0);
        let _ = match verdict {
            "holds" => write!(words, ", linearizable ({} operations)", grouped(operations)),
            "violated" => write!(words, ", NOT linearizable"),
            _ => write!(words, ", linearizable: unknown"),
        };
    }
    match report.client["atomic"]["verdict"].as_str() {
        Some("holds") => words.push_str(", logs agree"),
        Some("violated") => words.push_str(", logs do NOT agree"),
        Some(_) | None => {}
    }
    if warnings.iter().any(|warning| warning.lost) {
        words.push_str(", messages were LOST");
    }
    words
}
