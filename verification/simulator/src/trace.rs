//! The trace of a simulation: in full, with one line for each event, or condensed to a counterexample.

use crate::limits::{CALM_LINES_MAX, TRACE_LINES_MAX};
use rustc_hash::{FxHashMap, FxHashSet};
use suki_runtime::simulation::Tracing;

/// The verb of a timer event.
pub const FIRES: &str = "fires";

/// The events of a run; empty if no trace was asked for.
#[derive(Debug, Default)]
pub struct Trace {
    entries: Option<Vec<(u64, Entry)>>,
    is_full: bool,
    /// The number of entries before the network became fast and reliable, in a replayed script.
    calm_from: Option<usize>,
    /// The heading and the lines of the clients' requests and replies.
    history: Option<(&'static str, Vec<Row>)>,
}

#[derive(Debug)]
enum Entry {
    Event { who: String, what: &'static str, details: String },
    Message(Transfer, Envelope),
    Turn(String),
}

/// An event in the delivery of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transfer {
    /// A client sends it.
    Asked,
    /// A process sends it.
    Sent,
    /// A lossy channel drops it.
    Lost,
    /// It reaches a process, which handles it in its next turn.
    Queued,
    /// It reaches a client.
    Answered,
}

/// A message as text.
#[derive(Debug)]
pub struct Envelope {
    pub from: String,
    pub to: String,
    pub stream: &'static str,
    pub element: String,
}

/// A line of a counterexample: the time, an endpoint or `sender -> receiver`, and a description.
pub type Row = (u64, String, String);

impl Trace {
    /// Creates a trace that keeps its events.
    pub fn kept() -> Self {
        Trace { entries: Some(Vec::new()), ..Trace::default() }
    }

    /// Creates a trace that also keeps the deliveries, timers and syncs of whole processes.
    pub fn full() -> Self {
        Trace { is_full: true, ..Trace::kept() }
    }

    /// Returns whether events are kept.
    pub fn is_kept(&self) -> bool {
        self.entries.is_some()
    }

    /// Returns the events of whole processes that it needs.
    pub fn tracing(&self) -> Tracing {
        self.entries.as_ref().map_or(Tracing::Off, |_| if self.is_full { Tracing::Full } else { Tracing::Outline })
    }

    /// Adds an event: endpoint, verb, details. `event` is called only if the trace is kept.
    #[inline]
    pub fn push(&mut self, now_us: u64, event: impl FnOnce() -> (String, &'static str, String)) {
        self.add(now_us, || {
            let (who, what, details) = event();
            Entry::Event { who, what, details }
        });
    }

    /// Adds an event of a message.
    #[inline]
    pub fn push_message(&mut self, now_us: u64, transfer: Transfer, envelope: impl FnOnce() -> Envelope) {
        self.add(now_us, || Entry::Message(transfer, envelope()));
    }

    /// Adds a turn of a process.
    #[inline]
    pub fn push_turn(&mut self, now_us: u64, who: impl FnOnce() -> String) {
        self.add(now_us, || Entry::Turn(who()));
    }

    #[inline]
    fn add(&mut self, now_us: u64, entry: impl FnOnce() -> Entry) {
        if let Some(entries) = &mut self.entries {
            entries.push((now_us, entry()));
        }
    }

    /// Returns the number of events.
    pub fn len(&self) -> usize {
        self.entries.as_ref().map_or(0, Vec::len)
    }

    /// Removes all events after the first `count`.
    pub fn truncate(&mut self, count: usize) {
        self.entries.iter_mut().for_each(|entries| entries.truncate(count));
    }

    /// Removes all events after `end_us`.
    pub fn end_at(&mut self, end_us: u64) {
        self.entries.iter_mut().for_each(|entries| entries.retain(|(at_us, _)| *at_us <= end_us));
    }

    /// Notes that there are no faults or delays from here on.
    pub fn begin_calm(&mut self) {
        self.calm_from = Some(self.len());
    }

    /// Sets the requests and replies that a counterexample begins with.
    pub fn set_history(&mut self, heading: &'static str, rows: Vec<Row>) {
        self.history = (!rows.is_empty()).then_some((heading, rows));
    }

    /// Formats every event.
    pub fn into_lines(self) -> Vec<String> {
        let line = |(at_us, entry): (u64, Entry)| {
            let (who, what, details) = match entry {
                Entry::Event { who, what, details } => (who, what, details),
                Entry::Turn(who) => (who, "steps", String::new()),
                Entry::Message(transfer, Envelope { from, to, stream, element }) => match transfer {
                    Transfer::Asked => (from, "asks", format!("{stream} to {to}: {element}")),
                    Transfer::Sent => (from, "sends", format!("{stream} to {to}: {element}")),
                    Transfer::Lost => (from, "loses", format!("{stream} to {to}: {element}")),
                    Transfer::Queued | Transfer::Answered => {
                        (to, "receives", format!("{stream} from {from}: {element}"))
                    }
                },
            };
            format!("{:>11} ms  {who:<20} {what:<10} {details}", milliseconds(at_us)).trim_end().to_string()
        };
        self.entries.unwrap_or_default().into_iter().map(line).collect()
    }

    /// Formats the requests and replies, and then the run with one line for each message that arrives.
    ///
    /// `suki-opt simulate --diagram` reads the lines below `the run:`.
    pub fn into_counterexample(self) -> Vec<String> {
        let mut lines = Vec::new();
        if let Some((heading, rows)) = &self.history {
            lines.push(format!("{heading}:"));
            lines.extend(table(rows));
        }
        let mut entries = self.entries.unwrap_or_default();
        let calm = entries.split_off(self.calm_from.map_or(entries.len(), |from| from.min(entries.len())));
        let hidden = hide_repetitions(&mut entries);
        let mut rows = outline(entries);
        let earlier = rows.len().saturating_sub(TRACE_LINES_MAX);
        rows.drain(..earlier);
        // Heartbeats and retries repeat until the check gives up.
        let (mut calm, mut seen) = (outline(calm), FxHashSet::default());
        let count = calm.len();
        calm.retain(|(_, who, text)| seen.insert((who.clone(), text.clone())));
        calm.truncate(CALM_LINES_MAX);
        let omitted = count - calm.len();
        if let Some((at_us, ..)) = calm.first() {
            rows.push((*at_us, "network".into(), "has no faults or delays from here on".into()));
        }
        rows.extend(calm);
        lines.extend((!rows.is_empty()).then(|| "the run:".to_string()));
        lines.extend((earlier > 0).then(|| format!("  .. {earlier} earlier lines")));
        lines.extend(table(&rows));
        lines.extend(
            (hidden > 0).then(|| format!("  .. not shown: {hidden} repetitions of timer events and periodic messages")),
        );
        lines.extend((omitted > 0).then(|| format!("  .. {omitted} repeated or later lines")));
        lines
    }
}

/// Removes the timer events that occur again, and the periodic messages that arrive again in one turn or without causing any
/// other message. Returns their number.
///
/// A timeout needs many of both, so shrinking keeps them. A message is periodic if a turn with only timer events has sent its stream.
fn hide_repetitions(entries: &mut Vec<(u64, Entry)>) -> usize {
    let (mut periodic, mut seen, mut hidden) = (FxHashSet::default(), FxHashSet::default(), FxHashSet::default());
    let mut waiting = FxHashMap::<&str, Vec<(usize, &Envelope)>>::default();
    for (position, (_, entry)) in entries.iter().enumerate() {
        match entry {
            Entry::Event { who, what: FIRES, details } if !seen.insert([who, "", details, ""]) => {
                hidden.insert(position);
            }
            Entry::Message(Transfer::Queued, envelope) => {
                waiting.entry(&envelope.to).or_default().push((position, envelope))
            }
            Entry::Turn(who) => {
                let sent = entries[position + 1..].iter().map_while(|(_, entry)| match entry {
                    Entry::Message(Transfer::Sent | Transfer::Lost, envelope) => Some(envelope.stream),
                    _ => None,
                });
                let (sent, handled) = (Vec::from_iter(sent), waiting.remove(who.as_str()).unwrap_or_default());
                periodic.extend(sent.iter().copied().filter(|_| handled.is_empty()));
                let is_silent = sent.is_empty() && position + 1 < entries.len();
                let mut in_turn = FxHashSet::default();
                for (position, Envelope { from, to, stream, element }) in handled {
                    let message = [from, to, *stream, element];
                    let [is_new, is_new_in_turn] = [&mut seen, &mut in_turn].map(|set| set.insert(message));
                    if periodic.contains(stream) && (!is_new_in_turn || is_silent && !is_new) {
                        hidden.insert(position);
                    }
                }
            }
            Entry::Event { .. } | Entry::Message(..) => {}
        }
    }
    let mut positions = 0..;
    entries.retain(|_| positions.next().is_some_and(|position| !hidden.contains(&position)));
    hidden.len()
}

/// Condenses events. A message appears once, at the time of the turn that handles it.
fn outline(entries: Vec<(u64, Entry)>) -> Vec<Row> {
    let row = |at_us, Envelope { from, to, stream, element }, note: &str| {
        (at_us, format!("{from} -> {to}"), format!("{stream}: {element}{note}"))
    };
    // A violation may consist in what the last turn has sent.
    let is_sent = |(_, entry): &&(u64, Entry)| matches!(entry, Entry::Message(Transfer::Sent, _));
    let last_sent = entries.len() - entries.iter().rev().take_while(is_sent).count();
    let (mut rows, mut queued) = (Vec::new(), Vec::<Envelope>::new());
    let mut end_us = 0;
    for (position, (at_us, entry)) in entries.into_iter().enumerate() {
        end_us = at_us;
        match entry {
            Entry::Turn(who) => {
                let batch = queued.extract_if(.., |envelope| envelope.to == who).enumerate();
                rows.extend(batch.map(|(nth, it)| row(at_us, it, if nth > 0 { "  (same turn)" } else { "" })));
            }
            Entry::Event { who, what, details } => {
                rows.extend(queued.extract_if(.., |envelope| envelope.to == who).map(|it| row(at_us, it, "")));
                rows.push((at_us, who, format!("{what} {details}")));
            }
            Entry::Message(Transfer::Queued, envelope) => queued.push(envelope),
            Entry::Message(Transfer::Answered, envelope) => rows.push(row(at_us, envelope, "")),
            Entry::Message(Transfer::Lost, envelope) => rows.push(row(at_us, envelope, "  (lost)")),
            Entry::Message(Transfer::Sent, envelope) if position >= last_sent => {
                rows.push(row(at_us, envelope, "  (in flight)"));
            }
            Entry::Message(Transfer::Sent | Transfer::Asked, _) => {}
        }
    }
    rows.extend(queued.into_iter().map(|envelope| row(end_us, envelope, "  (not handled yet)")));
    rows
}

/// Aligns rows in three columns, which at least two spaces separate.
fn table(rows: &[Row]) -> impl Iterator<Item = String> {
    const WHO_CHARS_MAX: usize = 48;
    let time = rows.iter().map(|(at_us, ..)| milliseconds(*at_us).len()).max().unwrap_or(0);
    let width = rows.iter().map(|(_, who, _)| who.len()).filter(|width| *width <= WHO_CHARS_MAX).max().unwrap_or(0);
    rows.iter().map(move |(at_us, who, text)| {
        format!("  {:>time$} ms  {who:<width$}  {text}", milliseconds(*at_us)).trim_end().to_string()
    })
}

fn milliseconds(us: u64) -> String {
    format!("{}.{:03}", us / 1_000, us % 1_000)
}

/// Cuts `text` after `chars_max` characters, and marks the cut.
pub fn shortened(text: String, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counterexample_hides_only_repetitions_without_an_effect() {
        let mut trace = Trace::kept();
        let envelope = |stream| Envelope { from: "a".into(), to: "b".into(), stream, element: "0".into() };
        let mut turn = |who: &str, received: &[&'static str], sent: &[&'static str]| {
            received.iter().for_each(|stream| trace.push_message(0, Transfer::Queued, || envelope(stream)));
            if received.is_empty() {
                trace.push(0, || (who.into(), FIRES, "timer".into()));
            }
            trace.push_turn(0, || who.into());
            sent.iter().for_each(|stream| trace.push_message(0, Transfer::Sent, || envelope(stream)));
        };
        (0..4).for_each(|_| turn("a", &[], &["beats"]));
        turn("b", &["beats", "votes"], &[]);
        turn("b", &["beats", "votes"], &[]);
        turn("b", &["beats", "beats"], &["prepares"]);
        let lines = trace.into_counterexample();
        let count = |word| lines.iter().filter(|line| line.contains(word)).count();
        assert_eq!(["fires", "beats", "votes", "not shown: 5 "].map(count), [1, 2, 2, 1], "{lines:#?}");
    }
}
