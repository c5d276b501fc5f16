//! The decisions of the clock: where an epoch ends, and whether another one follows. They do no I/O.

use serde::{Deserialize, Serialize};

/// The state of the clock of one epoch scope.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Clock {
    /// Whether its timer is needed.
    pub is_armed: bool,
    /// Whether the timer has fired while it was needed.
    pub has_fired: bool,
    /// Whether the open epoch has an element.
    has_elements: bool,
    /// Whether all of these elements still wait at their entries.
    pub is_withheld: bool,
    /// The number of empty windows in a row that were closed last.
    pub gap: u64,
    /// The number of the next batch, or the index after the last window that was closed.
    next: u64,
    /// The window that has begun to admit elements.
    pub open: Option<u64>,
    /// The number of windows that still run even if they are empty.
    trailing: u64,
    /// The earliest window that cannot be closed yet, although it exists.
    pub awaited: Option<u64>,
    /// By output: the windows of the current gap that it has requested.
    pub reaches: Vec<Reach>,
}

/// The number of windows at the start of a gap that an output requests.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct Reach {
    /// If more elements may follow.
    pub within: u64,
    /// After the end of the input.
    pub at_end: u64,
}

impl Reach {
    /// Returns the number that applies to the gap before the next elements of `entries`.
    pub fn get(self, entries: &[View]) -> u64 {
        if entries.iter().all(|entry| entry.has_ended && entry.first.is_none()) { self.at_end } else { self.within }
    }
}

/// An entry of `windows`, as the clock sees it. Windows are identified by their index.
#[derive(Clone, Copy, Debug)]
pub struct View {
    /// The first window with waiting elements.
    pub first: Option<u64>,
    /// The entry has no more elements for earlier windows.
    pub passed: u64,
    pub is_idle: bool,
    pub has_ended: bool,
}

/// A decision. The number is that of a batch, or the index of a window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cut {
    /// It is not known yet which epoch comes next.
    Wait,
    /// The waiting elements of this epoch may enter it, and more may follow.
    Admit(u64),
    /// The waiting elements of this epoch are its last ones.
    Close(u64),
    /// There are no more epochs.
    End,
}

impl Clock {
    pub fn fire(&mut self) {
        self.has_fired = self.is_armed;
    }

    /// Starts the time of the next batch, because an element waits for it.
    pub fn start_batch(&mut self) {
        self.note_element();
        self.is_armed = true;
    }

    fn note_element(&mut self) {
        self.is_withheld |= !std::mem::replace(&mut self.has_elements, true);
    }

    /// Gives each of the `outputs` of another version or plan, which numbers them differently, the largest reach so far.
    #[cfg(feature = "durable")]
    pub fn share_reaches(&mut self, outputs: usize) {
        let largest = |field: fn(&Reach) -> u64| self.reaches.iter().map(field).max().unwrap_or(0);
        self.reaches = vec![Reach { within: largest(|it| it.within), at_end: largest(|it| it.at_end) }; outputs];
    }

    /// Returns whether operators have received elements of the open epoch.
    pub fn has_admitted(&self) -> bool {
        self.has_elements && !self.is_withheld
    }

    /// Returns the first window that can still get elements, or the number of the next batch.
    #[cfg(feature = "durable")]
    pub fn frontier(&self) -> u64 {
        self.open.unwrap_or(self.next)
    }

    /// Decides on the current batch. `has_ended` tells whether all entries have.
    pub fn cut_batch(&mut self, has_ended: bool) -> Cut {
        match (self.has_elements, has_ended) {
            (false, false) => Cut::Wait,
            (false, true) => Cut::End,
            (true, false) if !self.has_fired => Cut::Admit(self.next),
            (true, _) => {
                *self = Clock { next: self.next + 1, ..Clock::default() };
                Cut::Close(self.next - 1)
            }
        }
    }

    /// Decides on the earliest window. `trailing` windows run after one with elements, and `last` is the largest index.
    pub fn cut_window(&mut self, entries: &[View], trailing: u64, last: u64) -> Cut {
        let waiting = entries.iter().filter_map(|entry| entry.first).min();
        let is_requested = self.next < u64::MAX && self.reaches.iter().any(|reach| self.gap < reach.get(entries));
        let empty = Some(self.next).filter(|next| (self.trailing > 0 || is_requested) && *next <= last);
        let has_ended = entries.iter().all(|entry| entry.has_ended);
        self.awaited = self.open.or(waiting.into_iter().chain(empty).min());
        let Some(window) = self.awaited else { return if has_ended { Cut::End } else { Cut::Wait } };
        // Idle entries count only if no other is left.
        let slowest = entries.iter().filter(|entry| !entry.has_ended).map(|entry| (entry.is_idle, entry.passed)).min();
        let is_complete = match slowest {
            Some((_, passed)) if passed < window => return Cut::Wait,
            Some((_, passed)) => passed > window,
            None => true,
        };
        if waiting == Some(window) {
            self.note_element();
        }
        if !is_complete {
            self.open = Some(window);
            return Cut::Admit(window);
        }
        self.trailing = if self.has_elements { trailing } else { self.trailing.saturating_sub(1) };
        self.gap = if self.has_elements { 0 } else { self.gap + 1 };
        if self.has_elements {
            self.reaches.clear();
        }
        self.trailing *= u64::from(window < last);
        (self.next, self.open, self.awaited, self.has_elements) = (window.saturating_add(1), None, None, false);
        Cut::Close(window)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn active(first: Option<u64>, passed: u64) -> View {
        View { first, passed, is_idle: false, has_ended: false }
    }

    fn cut(clock: &mut Clock, entries: &[View]) -> Cut {
        clock.cut_window(entries, 2, u64::MAX)
    }

    #[test]
    fn a_window_waits_for_the_slowest_entry() {
        let mut clock = Clock::default();
        assert_eq!(cut(&mut clock, &[active(Some(5), 9), active(None, 4)]), Cut::Wait);
        assert_eq!(cut(&mut clock, &[active(Some(5), 9), active(None, 5)]), Cut::Admit(5));
        assert_eq!(cut(&mut clock, &[active(Some(9), 9), active(None, 6)]), Cut::Close(5));
    }

    #[test]
    fn only_trailing_windows_run_empty() {
        let (mut clock, ended) = (Clock::default(), |first| [View { has_ended: true, ..active(first, 0) }]);
        let cuts = [Some(1), Some(7), Some(7), Some(7), None, None, None].map(|first| cut(&mut clock, &ended(first)));
        assert_eq!(cuts[..6], [1, 2, 3, 7, 8, 9].map(Cut::Close));
        assert_eq!(cuts[6], Cut::End);
    }

    #[test]
    fn idle_entries_close_a_window_only_when_its_time_has_passed() {
        let (mut clock, idle) = (Clock::default(), |first, passed| View { is_idle: true, ..active(first, passed) });
        assert_eq!(cut(&mut clock, &[active(Some(3), 4), idle(None, 3)]), Cut::Close(3));
        assert_eq!(cut(&mut clock, &[idle(Some(4), 4), idle(None, 5)]), Cut::Admit(4));
        assert_eq!(cut(&mut clock, &[idle(None, 5), idle(None, 5)]), Cut::Close(4));
    }

    #[test]
    fn a_batch_is_never_empty_and_ends_with_its_timer_or_its_sources() {
        let mut clock = Clock::default();
        clock.fire();
        assert_eq!(clock.cut_batch(false), Cut::Wait);
        clock.start_batch();
        assert_eq!(clock.cut_batch(false), Cut::Admit(0));
        clock.fire();
        assert_eq!(clock.cut_batch(false), Cut::Close(0));
        clock.start_batch();
        assert_eq!([clock.cut_batch(true), clock.cut_batch(true)], [Cut::Close(1), Cut::End]);
    }
}
