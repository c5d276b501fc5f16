//! The trace of a simulation, one line for each event.

use suki_runtime::simulation::Tracing;

/// The lines of a trace; empty if none was asked for.
#[derive(Debug, Default)]
pub struct Trace {
    lines: Option<Vec<String>>,
    is_full: bool,
}

impl Trace {
    /// A trace that keeps its lines.
    pub fn kept() -> Self {
        Trace { lines: Some(Vec::new()), is_full: false }
    }

    /// A trace that also keeps the deliveries, timers and syncs of whole processes.
    pub fn full() -> Self {
        Trace { is_full: true, ..Trace::kept() }
    }

    /// Returns the events of whole processes that it needs.
    pub fn tracing(&self) -> Tracing {
        self.lines.as_ref().map_or(Tracing::Off, |_| if self.is_full { Tracing::Full } else { Tracing::Outline })
    }

    /// Adds a line: time, endpoint, event, details. `line` is called only if the trace is kept.
    #[inline]
    pub fn push(&mut self, now_us: u64, line: impl FnOnce() -> (String, &'static str, String)) {
        if let Some(lines) = &mut self.lines {
            let (who, what, more) = line();
            let (ms, us) = (now_us / 1_000, now_us % 1_000);
            let text = format!("{ms:>7}.{us:03} ms  {who:<20} {what:<10} {more}");
            lines.push(text.trim_end().to_string());
        }
    }

    /// Number of lines.
    pub fn len(&self) -> usize {
        self.lines.as_ref().map_or(0, Vec::len)
    }

    /// Removes all lines after the first `count`.
    pub fn truncate(&mut self, count: usize) {
        if let Some(lines) = &mut self.lines {
            lines.truncate(count);
        }
    }

    /// All lines.
    pub fn into_lines(self) -> Vec<String> {
        self.lines.unwrap_or_default()
    }
}

/// Cuts `text` after `chars_max` characters, and marks the cut.
pub fn shortened(text: String, chars_max: usize) -> String {
    match text.char_indices().nth(chars_max) {
        Some((end, _)) => format!("{}..", &text[..end]),
        None => text,
    }
}
