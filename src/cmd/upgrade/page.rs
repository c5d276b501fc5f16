//! What becomes of each stream's state, for each reader.

use crate::problem::Problem;
use crate::ui::number::count;
use crate::ui::table::{flush_left, right, section, table};
use crate::ui::{Paint, Render};
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::fs::File;

/// What a program goes on with.
#[derive(Debug)]
pub struct Succession {
    /// Its name.
    pub program: String,
    /// It was its own already.
    pub is_own: bool,
    /// What becomes of each stream.
    pub rows: Vec<Row>,
    /// Sessions of clients that go on.
    pub clients: usize,
    /// How a running service has changed over.
    pub how: Option<String>,
    /// Keep the old processes from starting.
    pub _locks: Vec<File>,
}

/// What becomes of a stream.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Row {
    /// Its name in the new program, or in the old one if it is gone.
    pub name: String,
    /// What it was called, if that is something else.
    pub was: Option<String>,
    /// The location of the source program.
    pub location: String,
    /// Its operator.
    pub op: String,
    /// Where it is written.
    pub place: String,
    /// `same`, `changed`, `new`, `dropped`, or `refused`.
    pub outcome: String,
    /// Why it is refused.
    pub why: String,
    /// How many entries the old state has.
    pub entries: u64,
}

/// From the best to the worst.
const OUTCOMES: [&str; 5] = ["new", "same", "changed", "dropped", "refused"];

impl Row {
    /// A stream of which nothing is known yet.
    pub fn new(name: &str, location: &str, op: &str, place: &str) -> Self {
        Row {
            name: name.into(),
            was: None,
            location: location.into(),
            op: op.into(),
            place: place.into(),
            outcome: OUTCOMES[0].into(),
            why: String::new(),
            entries: 0,
        }
    }

    /// What becomes of it in one process, or of one of its states; the worst counts.
    pub fn add(&mut self, outcome: &str, why: &str) {
        let rank = |outcome: &str| OUTCOMES.iter().position(|known| *known == outcome);
        if rank(outcome) > rank(&self.outcome) {
            self.outcome = outcome.into();
            self.why = why.into();
        }
    }

    fn is_refused(&self) -> bool {
        self.outcome == "refused"
    }

    fn words(&self) -> String {
        let was = self.was.as_ref().map(|was| format!("was `{was}`"));
        let why = Some(self.why.clone()).filter(|why| !why.is_empty());
        was.into_iter().chain(why).collect::<Vec<_>>().join("; ")
    }
}

impl Succession {
    /// One that says nothing of streams.
    pub fn without_rows(program: &str, is_own: bool) -> Self {
        Succession { program: program.into(), is_own, rows: Vec::new(), clients: 0, how: None, _locks: Vec::new() }
    }

    /// Whether nothing is refused.
    pub fn is_possible(&self) -> bool {
        !self.rows.iter().any(Row::is_refused)
    }

    /// An error where something is refused.
    pub fn check(&self) -> Result<(), Problem> {
        let refused: Vec<&Row> = self.rows.iter().filter(|row| row.is_refused()).collect();
        if refused.is_empty() {
            return Ok(());
        }
        let notes = refused.iter().map(|row| format!("`{}` ({}, {}): {}", row.name, row.op, row.place, row.words()));
        let streams = count(refused.len(), "stream", "streams");
        Err(Problem::failed(format!("{} cannot go on with the state of {streams}; nothing has changed", self.program))
            .notes(notes.collect()))
    }
}

impl Render for Succession {
    fn page(&self, paint: Paint) -> String {
        let Succession { program, rows, clients, .. } = self;
        if self.is_own {
            return format!("the state is that of {program} already\n");
        }
        let mut page = format!("{}\n", paint.bold(&format!("{program} takes over:")));
        let mut all = table();
        all.set_header(["stream", "operator", "state", "entries", ""]);
        for row in rows {
            let name = format!("{} ({})", row.name, row.place);
            let entries = if row.outcome == "new" { String::new() } else { row.entries.to_string() };
            // Why something is refused is said below.
            let was = row.was.as_ref().map_or(String::new(), |was| format!("was `{was}`"));
            all.add_row([name, row.op.clone(), row.outcome.clone(), entries, was]);
        }
        flush_left(&mut all);
        right(&mut all, &[3]);
        if !rows.is_empty() {
            section(&mut page, &all, |line, text| match line.checked_sub(1).and_then(|line| rows.get(line)) {
                Some(row) if row.is_refused() => paint.bad(text),
                _ => text.to_string(),
            });
        }
        if rows.iter().any(|row| row.op == "scan" && row.outcome == "changed") {
            page.push_str("\n  if a keyed `scan` has a new initial value, it also applies to keys that were back at the old one\n");
        }
        if *clients > 0 {
            page.push_str(&format!(
                "\n  {} on\n",
                count(*clients, "session of a client goes", "sessions of clients go")
            ));
        }
        if let Some(how) = &self.how {
            page.push_str(&format!("\nchanged over {how}\n"));
        }
        page
    }

    fn lines(&self) -> String {
        let line = |row: &Row| {
            let words =
                Some(row.words()).filter(|words| !words.is_empty()).map_or(String::new(), |words| format!(": {words}"));
            format!("{} {}{words}\n", row.outcome, row.name)
        };
        self.rows.iter().map(line).collect()
    }

    fn json(&self) -> String {
        let object = json!({
            "reason": "state", "program": self.program, "is_own": self.is_own, "streams": self.rows, "clients": self.clients,
            "how": self.how,
        });
        format!("{object}\n")
    }
}
