//! The state of a `window` operator. Windows are identified by their index: their start divided by their size.

#[cfg(feature = "durable")]
pub mod saved;

use super::Handle;
use super::gate::Verdict;
use crate::limits::{IDLE_JUMP_MS_MAX, JUMP_WINDOWS_MAX, LATE_IN_A_ROW_MAX, LATE_MAJORITY_MAX, LATE_WINDOWS_MAX};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};

/// Consecutive elements, of which most have been late at each point.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
struct LateRun {
    /// The largest time before the first.
    after_ms: u64,
    late: u64,
    punctual: u64,
}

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
    outlier_ms: Option<(u64, u64)>,
    /// Whether an outlier was reported since the process started.
    #[serde(skip)]
    has_reported_outlier: bool,
    /// Elements of earlier windows are late.
    pub(super) passed: u64,
    /// Late elements that have not been counted yet.
    pub(super) late: u64,
    /// The last elements, if most of them are late. Any time that makes most of the later elements late begins or continues such a run.
    run: Option<LateRun>,
    /// A run that has become long and has not been reported yet.
    long_run: Option<LateRun>,
    /// All late elements minus all punctual ones.
    late_majority: i64,
    /// Whether an element has had the time 0, which `largest_ms` does not show.
    has_time_zero: bool,
    /// The time of an element that has not been reported yet, and is late although its own watermark has not passed it.
    overtaken_ms: Option<u64>,
    /// Whether such an element was reported since the process started.
    #[serde(skip)]
    has_reported_overtaken: bool,
    /// Since the last jump: punctual elements minus very late ones. A negative value shows that the jump was wrong.
    support: i64,
    /// Timer events since the last element.
    pub(super) quiet_events: u32,
    /// The time of an element that was very late and has not been reported yet, and the largest time before it.
    jump_ms: Option<(u64, u64)>,
    /// The number of elements in the first waiting window, as of [`Windows::handle`].
    #[serde(skip)]
    pub(super) waiting: usize,
    /// Whether a jump was reported since the process started.
    #[serde(skip)]
    has_warned: bool,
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
        (self.support, self.late_majority) = (self.support + 1, self.late_majority - 1);
        if let Some(run) = &mut self.run {
            run.punctual += 1;
            self.run.take_if(|run| run.punctual == run.late);
        }
        match time_ms > self.largest_ms {
            true if self.is_far_ahead(time_ms) => self.unconfirmed_ms = Some(time_ms),
            true => self.advance(time_ms),
            false => self.has_time_zero |= time_ms == 0,
        }
    }

    /// Accepts the last time of an idle entry, which no element confirms, if it is the first or a pause can explain it.
    pub(super) fn confirm_when_idle(&mut self) {
        let is_plausible = |time_ms: &mut u64| self.largest_ms == 0 || *time_ms - self.largest_ms <= IDLE_JUMP_MS_MAX;
        if let Some(time_ms) = self.unconfirmed_ms.take_if(is_plausible) {
            self.advance(time_ms);
            self.support = self.support.min(1);
        }
    }

    /// Records a late element.
    fn refuse(&mut self, time_ms: u64) {
        let window = time_ms / self.size_ms;
        (self.late, self.late_majority) = (self.late + 1, self.late_majority + 1);
        let run = self.run.get_or_insert(LateRun { after_ms: self.largest_ms, late: 0, punctual: 0 });
        run.late += 1;
        if run.late == LATE_IN_A_ROW_MAX {
            self.long_run.get_or_insert(*run);
        }
        if window >= self.largest_ms.saturating_sub(self.late_after_ms) / self.size_ms {
            self.overtaken_ms.get_or_insert(time_ms);
        } else if self.passed - window > LATE_WINDOWS_MAX {
            self.jump_ms.get_or_insert((time_ms, self.largest_ms));
            self.support -= 1;
        }
    }

    /// Returns the largest accepted time, if there is one.
    pub(super) fn time_ms(&self) -> Option<u64> {
        (self.largest_ms > 0 || self.has_time_zero).then_some(self.largest_ms)
    }

    /// Returns whether so many elements were late that the results are useless.
    pub(super) fn is_contradicted(&self) -> bool {
        self.support < 0 || self.late_majority >= LATE_MAJORITY_MAX
    }

    /// Returns the new warnings, each after the name of its event. `is_last` holds at the end of the input.
    pub(super) fn take_warnings(&mut self, is_last: bool) -> Vec<(&'static str, String)> {
        const FIX: &str = "if that time is wrong, filter it out before `window`";
        let is_first = |is_reported: &mut bool| !std::mem::replace(is_reported, true);
        let mut warnings = Vec::new();
        if let Some((time_ms, next_ms)) = self.outlier_ms.take().filter(|_| is_first(&mut self.has_reported_outlier)) {
            let why = format!(
                "an element has the time {time_ms}, but the next has {next_ms}; it waits for its window, and does not advance the \
                 watermark"
            );
            warnings.push(("time_jump", why));
        }
        if let Some((time_ms, after_ms)) = self.jump_ms.take().filter(|_| is_first(&mut self.has_warned)) {
            let why = format!("an element with the time {time_ms} is late, after one with the time {after_ms}; {FIX}");
            warnings.push(("time_jump", why));
        }
        if let Some(time_ms) = self.overtaken_ms.take().filter(|_| is_first(&mut self.has_reported_overtaken)) {
            let why = format!(
                "an element with the time {time_ms} is late, because its window closed while this input was idle; increase `idle_after`"
            );
            warnings.push(("late_elements", why));
        }
        let runs = [self.long_run.take(), self.run.take_if(|_| is_last)];
        for LateRun { after_ms, late, punctual } in runs.into_iter().flatten() {
            let all = late + punctual;
            let why = format!("{late} of {all} elements are late, after one with the time {after_ms}; {FIX}");
            warnings.push(("late_elements", why));
        }
        warnings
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
            mark.refuse(time_ms);
            return Some(element);
        }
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

    /// Inserts wrong times at many distances and positions, with and without a pause after them.
    #[test]
    fn a_time_that_makes_most_later_elements_late_is_reported() {
        let mut harmful = 0;
        for distance in [30, 200, 990, 1_100, 3_600_000, NOW] {
            for (before, after, copies, pauses) in
                (0..54_u64).map(|it| (it % 3 * 200, [1, 30, 900][it as usize / 3 % 3], 1 + it / 9 % 3, it > 26))
            {
                let mut windows = Windows::new(10, 0);
                (0..before)
                    .chain((0..copies).map(|_| before + distance))
                    .for_each(|time| _ = windows.offer(NOW + time, ()));
                if pauses {
                    windows.watermark.confirm_when_idle();
                }
                let later = (before..before + after).chain((after > 1).then_some(2 * NOW));
                let late = later.filter_map(|time| windows.offer(NOW + time, ())).count() as u64;
                let is_reported = windows.watermark.take_warnings(true).iter().any(|it| it.0 == "late_elements");
                assert!(is_reported || 2 * late <= after, "{distance} {before} {after} {copies} {pauses}");
                assert!(late > 0 || !is_reported && !windows.watermark.is_contradicted());
                assert!(late < 900 || windows.watermark.is_contradicted());
                harmful += u32::from(2 * late > after);
            }
        }
        assert!(harmful > 100, "{harmful}");
    }

    #[test]
    fn an_element_that_is_late_only_through_idleness_is_reported_at_once() {
        let mut windows = Windows::new(10, 0);
        assert_eq!(
            (windows.watermark.time_ms(), windows.offer(0, 0), windows.watermark.time_ms()),
            (None, None, Some(0))
        );
        windows.watermark.passed = 5;
        assert_eq!(windows.offer(12, 12), Some(12));
        assert!(windows.watermark.take_warnings(false)[0].1.contains("idle_after"));
    }

    #[test]
    fn the_next_element_or_a_pause_confirms_a_jump() {
        check(&[1, 2, NOW, NOW + 1, 3], &[3], NOW + 1);
        check(&[25, 1], &[1], 25);
        check(&[1], &[], 1);
        check(&[1, 2, 5_000], &[], 5_000);
    }
}
