//! Collects the warnings in process logs.

use serde::Serialize;
use serde_json::Value;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::path::Path;

/// Events after which messages are missing.
const LOSSES: [&str; 3] = ["peer_crashed", "client_does_not_read", "frames_too_large_at_once"];
/// Events after which results are incomplete or wrong. They also fail a job.
pub(crate) const WRONG_RESULTS: [&str; 4] = ["false_fact", "no_such_member", "lost_elements", "stale_files"];
/// The prefixes of the events that the user must see without reading a log.
const SHOWN_EVENTS: &[&str] = &[
    "clock",
    "diverged",
    "shard_suspended",
    "fatal_call",
    "unchecked_state",
    "no_snapshot",
    "cannot_ask",
    "ask_",
    "late_elements",
    "time_jump",
    "slow_table",
    "stale_files",
    "carried_elements",
    "lost_elements",
    "no_such_member",
    "false_fact",
];

/// One kind of warning of one process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Warning {
    /// The process that warns.
    pub process: String,
    /// The name of the event in the log.
    pub event: String,
    /// The peer that it concerns, if any.
    pub peer: Option<String>,
    /// The cause, if the log states one.
    pub why: Option<String>,
    /// The number of occurrences.
    pub count: u64,
    /// Whether messages were lost, or results are wrong.
    pub lost: bool,
}

impl Warning {
    pub(crate) fn is_shown(&self) -> bool {
        SHOWN_EVENTS.iter().any(|event| self.event.starts_with(event))
    }

    /// Describes the warning in one line.
    pub fn describe(&self) -> String {
        let Warning { process, event, peer, why, count, .. } = self;
        let what = match event.as_str() {
            "peer_crashed" => "gave up on".to_string(),
            "shard_suspended" => "has learned of a suspended shard at".to_string(),
            "diverged" => "has diverged from".to_string(),
            "client_does_not_read" => "disconnected a client that did not read its replies".to_string(),
            "frames_too_large_at_once" => "disconnected a client: too many large messages at once".to_string(),
            "hello_refused" | "refused" => "refused a connection".to_string(),
            "ask_undecided" => "has requests without a reply, whose result is `Undecided`".to_string(),
            "no_such_member" | "false_fact" | "lost_elements" => "drops elements".to_string(),
            "ask_ignores_reply" => "ignores a reply".to_string(),
            "late_elements" | "time_jump" | "carried_elements" => "may have incomplete results".to_string(),
            other => other.replace('_', " "),
        };
        let peer = peer.as_ref().map(|peer| format!(" {peer}")).unwrap_or_default();
        let why = why.as_ref().map(|why| format!(": {why}")).unwrap_or_default();
        let times = if *count > 1 { format!(" ({count} times)") } else { String::new() };
        format!("{process} {what}{peer}{why}{times}")
    }
}

/// Adds the warnings in a log to `warnings`, except those about peers that are expected to fail.
pub fn read(log: &Path, is_expected: impl Fn(&str) -> bool, warnings: &mut Vec<Warning>) {
    let Ok(file) = File::open(log) else { return };
    for line in BufReader::new(file).lines().map_while(Result::ok) {
        if let Some(found) = warning(&line).filter(|found| !found.peer.as_deref().is_some_and(&is_expected)) {
            let is_same = |one: &&mut Warning| Warning { count: found.count, ..(**one).clone() } == found;
            match warnings.iter_mut().find(is_same) {
                Some(same) => same.count += found.count,
                None => warnings.push(found),
            }
        }
    }
}

/// Parses a log line, if it is a warning.
pub(crate) fn warning(line: &str) -> Option<Warning> {
    // Logs can be long, so most lines are rejected without parsing.
    if !line.contains("\"level\":\"warn\"") {
        return None;
    }
    let line: Value = serde_json::from_str(line).ok()?;
    let text = |name: &str| line[name].as_str().map(str::to_string);
    let event = text("event").filter(|_| line["level"] == "warn")?;
    let count = text("count").and_then(|count| count.parse().ok()).unwrap_or(1);
    let lost = LOSSES.contains(&event.as_str()) || WRONG_RESULTS.contains(&event.as_str());
    Some(Warning { process: text("process")?, event, peer: text("peer"), why: text("why"), count, lost })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn warnings_are_counted_and_described() {
        let temporary = tempfile::tempdir().expect("a temporary directory");
        let log = temporary.path().join("log");
        let line =
            |level: &str, more: &str| format!("{{\"time_ms\":7,\"level\":\"{level}\",\"process\":\"a/0/0\",{more}}}\n");
        let lines = [
            line("info", r#""event":"inspect","line":"\"level\":\"warn\"""#),
            line("warn", r#""event":"peer_crashed","peer":"b/1/0","why":"its queue is full""#),
            line("warn", r#""event":"peer_crashed","peer":"b/0/0","why":"its queue is full""#),
            line("warn", r#""event":"no_hello""#),
            line("warn", r#""event":"no_hello""#),
            line("warn", r#""event":"refusals_not_shown","count":"40""#),
            line("warn", r#""event":"no_such_member""#),
            "no line of ours\n".to_string(),
        ];
        std::fs::write(&log, lines.concat()).expect("the folder can be written");
        let mut warnings = Vec::new();
        read(&log, |name| name == "b/0/0", &mut warnings);
        let found: Vec<(String, bool)> = warnings.iter().map(|warning| (warning.describe(), warning.lost)).collect();
        let expected = [
            ("a/0/0 gave up on b/1/0: its queue is full", true),
            ("a/0/0 no hello (2 times)", false),
            ("a/0/0 refusals not shown (40 times)", false),
            ("a/0/0 drops elements", true),
        ];
        assert_eq!(found, expected.map(|(words, lost)| (words.to_string(), lost)));
    }
}
