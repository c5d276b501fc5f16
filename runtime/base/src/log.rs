//! Structured logs: one JSON object on each line of standard error.

use crate::limits::LINES_REMEMBERED_MAX;
use crate::{Instance, Plan};
use rustix::fs::{FlockOperation, fcntl_lock};
use rustix::io::retry_on_intr;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::fmt::{Display, Write as _};
use std::io::Write as _;
use std::time::{SystemTime, UNIX_EPOCH};

/// The level of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Level {
    /// Part of normal work.
    Info,
    /// Something was refused or lost.
    Warn,
}

/// Writes the lines of one process.
#[derive(Debug)]
pub struct Logger {
    /// The name of the process, in every line.
    process: String,
    /// Lines about refusals in this round.
    lines: u32,
    lines_max: u32,
    is_silent: bool,
    /// What was written by [`Self::once`].
    told: BTreeSet<String>,
    /// The clusters that [`Self::missing_member`] has reported, by their roles.
    reported_clusters: BTreeSet<u16>,
}

thread_local! {
    /// The name of the process on this thread.
    static PROCESS: RefCell<String> = const { RefCell::new(String::new()) };
    static SINK: Cell<Option<Sink>> = const { Cell::new(None) };
}

/// A receiver of log lines.
pub type Sink = fn(Level, &str);

/// Passes the lines that loggers write on this thread to `sink`, instead of standard error.
pub fn redirect(sink: Sink) {
    SINK.set(Some(sink));
}

impl Logger {
    /// A logger for what closures do in the process on this thread.
    pub fn here() -> Self {
        Logger { process: PROCESS.with_borrow(Clone::clone), ..Logger::of_client() }
    }

    /// Creates a logger for a client, which is no process of the program.
    pub fn of_client() -> Self {
        Logger { process: "a client".into(), is_silent: crate::environment::is_simulated(), ..Logger::silent() }
    }

    /// A logger for `process` that writes at most `lines_max` lines about refusals in each maintenance round.
    pub fn new(process: String, lines_max: u32) -> Self {
        PROCESS.set(process.clone());
        Logger { process, lines_max, is_silent: false, ..Logger::silent() }
    }

    /// A logger that writes nothing.
    pub fn silent() -> Self {
        let (process, told, reported_clusters) = Default::default();
        Logger { process, lines: 0, lines_max: 0, is_silent: true, told, reported_clusters }
    }

    /// One line.
    pub fn line(&self, level: Level, event: &str, fields: &[(&str, &dyn Display)]) {
        if self.is_silent {
            return;
        }
        on_simulated_machine!(machine => return machine.log(event, fields));
        let text = render(now_ms(), level, &self.process, event, fields);
        if let Some(sink) = SINK.get() {
            return sink(level, text.trim_end());
        }
        // If standard error is closed, the line is lost.
        let _ = std::io::stderr().write_all(text.as_bytes());
    }

    /// Writes a line about a refusal, unless there were too many in this round.
    pub fn refusal(&mut self, event: &str, fields: &[(&str, &dyn Display)]) {
        self.lines += 1;
        if self.lines <= self.lines_max {
            self.line(Level::Warn, event, fields);
        }
    }

    /// The same for those who come again and again: only the first time.
    pub fn once(&mut self, event: &str, fields: &[(&str, &dyn Display)]) {
        let text = fields.iter().fold(event.to_string(), |text, (_, value)| format!("{text}\n{value}"));
        if self.told.contains(&text) {
            return;
        }
        if self.told.len() >= LINES_REMEMBERED_MAX {
            self.told.clear();
        }
        if self.lines < self.lines_max {
            self.told.insert(text);
        }
        self.refusal(event, fields);
    }

    /// Warns that an element for `to` was dropped, if its cluster has no such member. Each cluster is reported once.
    #[cold]
    pub fn missing_member(&mut self, plan: &Plan, to: Instance) {
        let Some(role) = plan.roles.get(to.role as usize).filter(|role| to.member >= role.members) else { return };
        if self.reported_clusters.insert(role.domain) {
            let cluster = plan.roles[role.domain as usize].name;
            let member = to.member;
            let count = role.members;
            let why = format!("`{cluster}` has no member {member}, because its IDs are below {count}");
            self.line(Level::Warn, "no_such_member", &[("why", &why)]);
        }
    }

    /// Something has changed, and [`Self::once`] begins anew.
    pub fn forget(&mut self) {
        self.told.clear();
    }

    /// Ends a maintenance round.
    pub fn end_round(&mut self) {
        let hidden = self.lines.saturating_sub(self.lines_max);
        if hidden > 0 {
            self.line(Level::Warn, "refusals_not_shown", &[("count", &hidden)]);
        }
        self.lines = 0;
    }
}

fn now_ms() -> u128 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis())
}

fn render(time_ms: u128, level: Level, process: &str, event: &str, fields: &[(&str, &dyn Display)]) -> String {
    let level = match level {
        Level::Info => "info",
        Level::Warn => "warn",
    };
    let mut line = format!("{{\"time_ms\":{time_ms},\"level\":\"{level}\"");
    let fields = fields.iter().map(|(name, value)| (*name, value.to_string()));
    for (name, value) in [("process", process.to_string()), ("event", event.to_string())].into_iter().chain(fields) {
        let _ = write!(line, ",\"{name}\":\"{}\"", escape(&value));
    }
    line.push_str("}\n");
    line
}

/// Writes plain text to standard error, before the process has started.
pub fn plain(text: &str) {
    let _ = writeln!(std::io::stderr(), "{text}");
}

/// Writes a line of output to standard output.
pub fn product(line: &str) {
    // The reader may have closed the pipe.
    let _ = writeln!(std::io::stdout(), "{line}");
}

/// Writes rows to standard output. A reader that has closed the pipe wants no more, which is not an error.
///
/// # Errors
/// Fails on any other I/O error.
pub fn product_bytes(rows: &[u8]) -> std::io::Result<()> {
    let mut out = std::io::stdout().lock();
    // The supervisor may have left its progress line there.
    let erase: &[u8] = if std::io::IsTerminal::is_terminal(&out) { b"\r\x1b[K" } else { b"" };
    // A pipe interleaves the long writes of several processes. They share one open file description, so `flock` would not
    // exclude them. Output that cannot be locked is still written.
    let _ = retry_on_intr(|| fcntl_lock(&out, FlockOperation::LockExclusive));
    let written = out.write_all(erase).and_then(|()| out.write_all(rows)).and_then(|()| out.flush());
    let _ = fcntl_lock(&out, FlockOperation::Unlock);
    match written {
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        result => result,
    }
}

/// The inside of a JSON string.
pub fn escape(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            control if control < ' ' => {
                let _ = write!(out, "\\u{:04x}", control as u32);
            }
            other => out.push(other),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_are_json_whatever_they_say() {
        let line = render(7, Level::Warn, "a/0/0", "odd", &[("why", &"a \"b\"\n\\")]);
        let expect = r#"{"time_ms":7,"level":"warn","process":"a/0/0","event":"odd","why":"a \"b\"\u000a\\"}"#;
        assert_eq!(line, format!("{expect}\n"));
    }
}
