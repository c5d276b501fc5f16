//! The state of a `window` operator. Windows are identified by their index: their start divided by their size.

#[cfg(feature = "durable")]
pub mod saved;

use super::Handle;
use super::gate::Verdict;
use crate::limits::{IDLE_JUMP_MS_MAX, JUMP_WINDOWS_MAX, LATE_WINDOWS_MAX};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// The progress of event time at one entry.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Watermark {
    pub(super) size_ms: u64,
    pub(super) late_after_ms: u64,
    /// The largest time so far, apart from outliers.
    pub(super) largest_ms: u64,
    /// The time of the last element, if it is far ahead. It counts only if the next element is far ahead too.
    unconfirmed_ms: Option<u64>,
    /// A time that the next element did not confirm and that has not been reported yet, and the time of that element.
    pub(super) outlier_ms: Option<(u64, u64)>,
    /// Whether an outlier was reported since the process started.
    #[serde(skip)]
    pub(super) has_reported_outlier: bool,
    /// Elements of earlier windows are late.
    pub(super) passed: u64,
    /// Late elements that have not been counted yet.
    pub(super) late: u64,
    pub(super) late_in_a_row: u64,
    /// Since the last jump: punctual elements minus very late ones. A negative value shows that the jump was wrong.
    pub(super) support: i64,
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
    /// The times that [`Windows::hold`] has got in this turn.
    #[serde(skip)]
    pub(super) unreported_ms: Vec<u64>,
    /// The input of [`Windows::judge`].
    #[serde(skip)]
    pub(super) verdict: Verdict,
}

impl Watermark {
    #[inline]
    fn is_far_ahead(&self, time_ms: u64) -> bool {
        time_ms.saturating_sub(self.largest_ms).saturating_sub(self.late_after_ms)
            > self.size_ms.saturating_mul(JUMP_WINDOWS_MAX)
    }

    #[inline]
    fn advance(&mut self, time_ms: u64) {
        self.largest_ms = time_ms;
        self.passed = self.passed.max(time_ms.saturating_sub(self.late_after_ms) / self.size_ms);
    }

    /// Confirms or rejects the last time by the next one. Returns whether that makes the next one late.
    #[inline]
    fn is_late_after_jump(&mut self, time_ms: u64) -> bool {
        let Some(unconfirmed_ms) = self.unconfirmed_ms.take() else { return false };
        if self.is_far_ahead(time_ms) {
            self.advance(time_ms.min(unconfirmed_ms));
            self.support = self.support.min(1);
        }
        if self.is_far_ahead(unconfirmed_ms) {
            self.outlier_ms.get_or_insert((unconfirmed_ms, time_ms));
        } else {
            self.advance(unconfirmed_ms);
        }
        time_ms / self.size_ms < self.passed
    }

    /// Advances to the time of an element that is not late. One time far ahead has no effect, because it may be wrong.
    #[inline]
    fn observe(&mut self, time_ms: u64) {
        match time_ms > self.largest_ms {
            true if self.is_far_ahead(time_ms) => self.unconfirmed_ms = Some(time_ms),
            true => self.advance(time_ms),
            false => {}
        }
    }

    /// Accepts the last time of an idle entry, which no element confirms, if it is the first or a pause can explain it.
    pub(super) fn confirm_when_idle(&mut self) {
        let is_plausible = |time_ms: &mut u64| self.largest_ms == 0 || *time_ms - self.largest_ms <= IDLE_JUMP_MS_MAX;
        if let Some(time_ms) = self.unconfirmed_ms.take_if(is_plausible) {
            self.advance(time_ms);
        }
    }
}

/// The elements that wait at a `window` operator until the clock admits their window.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Windows<T> {
    watermark: Watermark,
    waiting: BTreeMap<u64, Vec<T>>,
    /// At a partition of a split file: the elements without a verdict, each after its window.
    #[serde(default = "VecDeque::new")]
    held: VecDeque<(u64, T)>,
    /// At such a partition, by window: the blocks of the waiting elements, each with the index of its first one.
    #[serde(default)]
    blocks: BTreeMap<u64, Vec<(usize, usize)>>,
    /// In a snapshot: whether this is such a partition, whose watermark is unused.
    #[serde(default)]
    is_partition: bool,
}

impl<T> Windows<T> {
    /// Creates the state for windows of `size_ms`, whose watermark is `late_after_ms` behind the largest time.
    pub fn new(size_ms: u64, late_after_ms: u64) -> Self {
        let watermark = Watermark { size_ms, late_after_ms, ..Watermark::default() };
        Windows {
            watermark,
            waiting: BTreeMap::new(),
            held: VecDeque::new(),
            blocks: BTreeMap::new(),
            is_partition: false,
        }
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
        if window < mark.passed || mark.is_late_after_jump(time_ms) {
            (mark.late, mark.late_in_a_row) = (mark.late + 1, mark.late_in_a_row + 1);
            if mark.passed - window > LATE_WINDOWS_MAX && time_ms < mark.largest_ms {
                mark.jump_ms.get_or_insert((time_ms, mark.largest_ms));
                mark.support -= 1;
            }
            return Some(element);
        }
        (mark.late_in_a_row, mark.support) = (0, mark.support + 1);
        mark.observe(time_ms);
        self.waiting.entry(window).or_default().push(element);
        None
    }

    /// Stores an element of a split file until the clock has decided whether it is late.
    #[inline]
    pub fn hold(&mut self, time_ms: u64, element: T) {
        self.watermark.unreported_ms.push(time_ms);
        self.held.push_back((time_ms / self.watermark.size_ms, element));
    }

    /// Applies the clock's verdict on the oldest held elements, and returns the late ones.
    pub fn judge(&mut self) -> Vec<T> {
        let (Verdict { block, count, late, .. }, mut refused) =
            (std::mem::take(&mut self.watermark.verdict), Vec::new());
        let mut held = self.held.drain(..count.min(self.held.len())).enumerate().peekable();
        while let Some((index, (window, element))) = held.next() {
            let next_late = late.get(refused.len()).copied();
            if next_late == Some(index) {
                refused.push(element);
                continue;
            }
            let (queue, blocks) = (self.waiting.entry(window).or_default(), self.blocks.entry(window).or_default());
            if blocks.last().is_none_or(|(last, _)| *last != block) {
                blocks.push((block, queue.len()));
            }
            queue.push(element);
            while let Some((_, (_, element))) =
                held.next_if(|(index, next)| next.0 == window && next_late != Some(*index))
            {
                queue.push(element);
            }
        }
        refused
    }

    /// Removes the waiting elements of a window.
    pub fn take(&mut self, window: u64) -> Vec<T> {
        self.blocks.remove(&window);
        self.waiting.remove(&window).unwrap_or_default()
    }

    /// Returns the part of this state that the clock uses.
    pub fn handle(&mut self) -> Handle<'_> {
        self.watermark.waiting = self.waiting.values().next().map_or(0, Vec::len);
        Handle::Window(&mut self.watermark, self.waiting.keys().next().copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_700_000_000_000;

    /// Checks the late elements and the largest accepted time, once the entry is idle. Times count from `NOW`.
    #[track_caller]
    fn check(times: &[u64], late: &[u64], largest: u64) {
        let mut windows = Windows::new(10, 0);
        let found: Vec<u64> = times.iter().filter_map(|time| windows.offer(NOW + time, *time)).collect();
        windows.watermark.confirm_when_idle();
        assert_eq!((&found[..], windows.watermark.largest_ms - NOW), (late, largest));
    }

    #[test]
    fn an_isolated_time_does_not_advance_the_watermark() {
        check(&[NOW, 1, 2], &[], 2);
        check(&[1, NOW, 2, NOW, 15, 3], &[3], 15);
        check(&[1, 2, NOW], &[], 2);
    }

    #[test]
    fn a_jump_is_wrong_if_most_elements_after_it_are_very_late() {
        let is_wrong = |times: &[u64]| {
            let mut windows = Windows::new(10, 0);
            times.iter().for_each(|time| _ = windows.offer(NOW + time, ()));
            windows.watermark.support < 0
        };
        assert!(is_wrong(&[1, 2, 3, 4, NOW, NOW, 5, 6, 7]));
        assert!(is_wrong(&[NOW, NOW, 1, 2, 3, 4, 5, 2 * NOW, 2 * NOW]));
        assert!(!is_wrong(&[1, 2, NOW, NOW, 3, 4, 5, NOW]));
        assert!(!is_wrong(&[1, 500, 2, 3, 4, 5]));
    }

    #[test]
    fn the_next_element_or_a_pause_confirms_a_jump() {
        check(&[1, 2, NOW, NOW + 1, 3], &[3], NOW + 1);
        check(&[25, 1], &[1], 25);
        check(&[1], &[], 1);
        check(&[1, 2, 5_000], &[], 5_000);
    }
}
