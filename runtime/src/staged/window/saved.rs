//! The section of a `window` in snapshots.
//!
//! If its file is split, the clock saves the watermark and each partition its elements, all under the same stream. A migration merges
//! them, so it does not matter which of the two plans splits the file.

use super::Windows;
use crate::keep::{KeepError, Parts, Stream, unsavable};
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};

impl<T: Serialize + DeserializeOwned> Windows<T> {
    /// Saves or loads the state. If its file `is_split`, a migration gives all waiting elements to the first partition.
    ///
    /// # Errors
    /// Fails if the state cannot be written or read.
    pub fn keep(&mut self, name: &str, is_split: bool, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        self.is_partition = is_split;
        let Some(part) = parts.migrated_part() else { return parts.part(name, self) };
        self.merge(parts.all_of_next::<Self>(name)?, |element| element);
        if is_split && part > 0 {
            self.waiting.clear();
        }
        Ok(())
    }
}

/// The fallback for [`Windows::keep`] that method resolution selects in generated code if the elements lack `Serialize`.
pub trait UnsavableWindows: Sized {
    /// Reports the type.
    ///
    /// # Errors
    /// Always fails.
    fn keep(&mut self, name: &str, _: bool, _: &mut Parts<'_>) -> Result<(), KeepError> {
        Err(unsavable::<Self>(name))
    }
}

impl<T> UnsavableWindows for Windows<T> {}

impl Windows<()> {
    /// Saves the watermark of a split file for other plans, or migrates it and counts the waiting elements.
    pub(in crate::staged) fn keep_at_clock(
        &mut self,
        stream: &'static Stream,
        parts: &mut Parts<'_>,
    ) -> Result<(), KeepError> {
        if parts.is_migration() {
            self.merge(parts.all_saved::<Windows<IgnoredAny>>(stream)?, drop);
        }
        parts.save_only(stream, &Self { watermark: self.watermark.clone(), ..Self::new(0, 0) })
    }
}

impl<T> Windows<T> {
    /// Takes the watermark of the `old` processes, and their elements in the order of the file.
    fn merge<U>(&mut self, old: Vec<Windows<U>>, convert: fn(U) -> T) {
        let mut runs = Vec::new();
        for Windows { watermark, waiting, mut blocks, is_partition, .. } in old {
            if !is_partition {
                self.watermark = watermark;
            }
            for (window, mut elements) in waiting {
                // Elements without a block come from one reader, or from an earlier migration.
                for (block, start) in blocks.remove(&window).into_iter().flatten().rev().chain([(0, 0)]) {
                    runs.push((block, window, elements.split_off(start.min(elements.len()))));
                }
            }
        }
        runs.sort_by_key(|(block, ..)| *block);
        for (_, window, elements) in runs {
            self.waiting.entry(window).or_default().extend(elements.into_iter().map(convert));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::staged::gate::Verdict;

    #[test]
    fn merged_partitions_have_the_order_of_the_file() {
        let mut old = vec![Windows::new(10, 10); 2];
        old[0].offer(9, 9);
        for (block, times) in [(1, [5, 15, 4]), (2, [14, 3, 7]), (3, [1, 2, 11])] {
            let partition = &mut old[block % 2];
            times.into_iter().for_each(|time| partition.hold(time, time));
            partition.watermark.verdict = Verdict { block, count: 3, ..Verdict::default() };
            partition.judge();
        }
        let mut merged = Windows::new(10, 10);
        merged.merge(old, |time| time);
        assert_eq!([merged.take(0), merged.take(1)], [vec![9, 5, 4, 3, 7, 1, 2], vec![15, 14, 11]]);
    }
}
