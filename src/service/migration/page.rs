//! Renders the effect of a migration on each stream or service.

use crate::ui::number::count;
use crate::ui::table::{section, table};
use crate::ui::{Paint, Render, json};
use serde_json::json;
use suki_runtime_base::control::Outcome;
use suki_supervisor::MigrationReport;
use suki_supervisor::migration::Row;

/// Returns the name of a row's outcome, as in the JSON.
fn outcome(row: &Row) -> String {
    json!(row.outcome).as_str().unwrap_or_default().into()
}

/// Returns the cells of a row in the table of a program of services.
fn service_cells(row: &Row) -> [String; 3] {
    let (state, keys) = match row.outcome {
        Outcome::New => ("empty".into(), String::new()),
        Outcome::Changed if !row.why.is_empty() => (row.why.clone(), row.entries.to_string()),
        Outcome::Same | Outcome::Changed => ("compatible".into(), row.entries.to_string()),
        Outcome::Dropped => (format!("{} dropped", row.entries), String::new()),
        Outcome::Refused => (outcome(row), String::new()),
    };
    [row.name.clone(), state, keys]
}

/// Returns the cells of a row in the table of streams.
fn stream_cells(row: &Row) -> [String; 5] {
    let entries = if row.outcome == Outcome::New { String::new() } else { row.entries.to_string() };
    // The error that follows the table explains each refusal.
    let was = row.was.as_ref().map_or(String::new(), |was| format!("was `{was}`"));
    [format!("{} ({})", row.name, row.place), row.op.clone(), outcome(row), entries, was]
}

impl Render for MigrationReport {
    fn page(&self, paint: Paint) -> String {
        let MigrationReport { program, rows, clients, .. } = self;
        if let Some(how) = self.how.as_ref().filter(|_| self.is_own) {
            return format!("restarted {program} with the new executables, {how}; its state needed no migration\n");
        }
        if self.is_own {
            return format!("the state already belongs to {program}; nothing to migrate\n");
        }
        let mut page = format!("{}\n", paint.bold(&format!("state migration to {program}:")));
        let mut all;
        if rows.iter().any(Row::is_service) {
            all = table(&["service", "state", "keys"], [2]);
            all.add_rows(rows.iter().map(service_cells));
        } else {
            all = table(&["stream", "operator", "state", "entries", ""], [3]);
            all.add_rows(rows.iter().map(stream_cells));
        }
        if !rows.is_empty() {
            section(&mut page, all, |line, text| match line.checked_sub(1).and_then(|line| rows.get(line)) {
                Some(row) if row.outcome == Outcome::Refused => paint.bad(text),
                _ => text.to_string(),
            });
        }
        if *clients > 0 {
            page.push_str(&format!("\n  {} retained\n", count(*clients, "client session", "client sessions")));
        }
        if let Some(how) = &self.how {
            page.push_str(&format!("\nmigrated {how}\n"));
        }
        page
    }

    fn lines(&self) -> String {
        let line = |row: &Row| {
            let remarks = Some(row.remarks())
                .filter(|remarks| !remarks.is_empty())
                .map_or(String::new(), |remarks| format!(": {remarks}"));
            format!("{} {}{remarks}\n", outcome(row), row.name)
        };
        self.rows.iter().map(line).collect()
    }

    fn json(&self) -> String {
        json::object(&json!({
            "reason": "state", "program": self.program, "is_own": self.is_own, "streams": self.rows, "clients": self.clients,
            "how": self.how,
        }))
    }
}
