//! The state of a `window` operator. Windows are identified by their index: their start divided by their size.

use super::Handle;
use crate::limits::LATE_WINDOWS_MAX;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The progress of event time at one entry.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Watermark {
    pub(super) size_ms: u64,
    pub(super) late_after_ms: u64,
    /// The largest time so far.
    pub(super) largest_ms: u64,
    /// Elements of earlier windows are late.
    pub(super) passed: u64,
    /// Late elements that have not been counted yet.
    pub(super) late: u64,
    pub(super) late_in_a_row: u64,
    /// Timer events since the last element.
    pub(super) quiet_events: u32,
    /// The time of an element that was very late and has not been reported yet, and the largest time before it.
    pub(super) jump_ms: Option<(u64, u64)>,
    /// The number of elements in the first waiting window, as of [`Windows::handle`].
    #[serde(skip)]
    pub(super) waiting: usize,
    /// Whether a jump was reported since the process started.
    #[serde(skip)]
    pub(super) has_warned: bool,
}

/// The elements that wait at a `window` operator until the clock admits their window.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Windows<T> {
    watermark: Watermark,
    waiting: BTreeMap<u64, Vec<T>>,
}

impl<T> Windows<T> {
    /// Creates the state for windows of `size_ms`, whose watermark is `late_after_ms` behind the largest time.
    pub fn new(size_ms: u64, late_after_ms: u64) -> Self {
        let watermark = Watermark { size_ms, late_after_ms, ..Watermark::default() };
        Windows { watermark, waiting: BTreeMap::new() }
    }

    /// Stores an element, or returns it if it is late.
    ///
    /// ```
    /// let mut windows = suki_runtime::staged::Windows::new(10, 5);
    /// assert_eq!([14, 9, 15, 9].map(|time| windows.offer(time, time)), [None, None, None, Some(9)]);
    /// assert_eq!((windows.take(0), windows.take(1)), (vec![9], vec![14, 15]));
    /// ```
    #[inline]
    pub fn offer(&mut self, time_ms: u64, element: T) -> Option<T> {
        let mark = &mut self.watermark;
        let window = time_ms / mark.size_ms;
        mark.quiet_events = 0;
        if window < mark.passed {
            (mark.late, mark.late_in_a_row) = (mark.late + 1, mark.late_in_a_row + 1);
            if mark.passed - window > LATE_WINDOWS_MAX && time_ms < mark.largest_ms {
                mark.jump_ms.get_or_insert((time_ms, mark.largest_ms));
            }
            return Some(element);
        }
        mark.late_in_a_row = 0;
        if time_ms > mark.largest_ms {
            mark.largest_ms = time_ms;
            mark.passed = mark.passed.max(time_ms.saturating_sub(mark.late_after_ms) / mark.size_ms);
        }
        self.waiting.entry(window).or_default().push(element);
        None
    }

    /// Removes the waiting elements of a window.
    pub fn take(&mut self, window: u64) -> Vec<T> {
        self.waiting.remove(&window).unwrap_or_default()
    }

    /// Returns the part of this state that the clock uses.
    pub fn handle(&mut self) -> Handle<'_> {
        self.watermark.waiting = self.waiting.values().next().map_or(0, Vec::len);
        Handle::Window(&mut self.watermark, self.waiting.keys().next().copied())
    }
}
