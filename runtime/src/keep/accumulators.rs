//! The migration of *accumulators*: numbers of a `scan` of which each partition has a partial value.
//!
//! A snapshot lists them in a section of its own, so any later plan or version can merge the partial values. If the new plan
//! accumulates a sum too, its first partition gets the whole of it.

use super::merge::with_fields;
use super::{KeepError, Mode, Parts};
use crate::guard::{Step, Visitor, numbers, path_text, visit};
use crate::untyped::Value;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeMap;

/// The path of a number in its state, the name of its merge, and its type.
pub(super) type Accumulator = [String; 3];

/// Returns the name of the section with the accumulators of a stream.
pub(super) fn section(stream: &str) -> String {
    format!("the accumulators of {stream}")
}

impl Parts<'_> {
    /// Declares the numbers of which each partition has a partial value, for the next call of [`Parts::tables`].
    ///
    /// Each has its path, its merge (`sum`, `checked sum`, `saturating sum`, `max`, `min`, `or` or `and`), and its type.
    ///
    /// # Errors
    /// Fails if the list cannot be written.
    pub fn accumulators(&mut self, all: &[[&str; 3]]) -> Result<(), KeepError> {
        self.accumulators = all.iter().map(|words| words.map(String::from)).collect();
        match (&mut self.mode, self.stream) {
            (Mode::Save(to), Some(stream)) => to.value(&section(stream.name), &self.accumulators),
            _ => Ok(()),
        }
    }
}

/// The merges of the saved accumulators.
pub(super) struct Totals(Vec<(Accumulator, Vec<Value>)>);

impl Totals {
    pub fn new(saved: Vec<Accumulator>) -> Self {
        Totals(saved.into_iter().map(|accumulator| (accumulator, Vec::new())).collect())
    }

    /// Returns whether the number at `path` was an accumulator.
    pub fn has(&self, path: &str) -> bool {
        self.0.iter().any(|([field, ..], _)| field == path)
    }

    /// Returns the merge of the partial values at `path`, if it was an accumulator and they can be merged.
    pub fn total(&self, path: &str) -> Option<Value> {
        let ([_, merge, ty], parts) = self.0.iter().find(|([field, ..], _)| field == path)?;
        parts.iter().cloned().map(Some).reduce(|total, part| merged(merge, ty, total?, part?))?
    }

    /// Adds the partial values in the state of one old partition.
    pub fn add<T: Serialize>(&mut self, saved: &T) {
        for (path, number) in if self.0.is_empty() { Vec::new() } else { numbers(saved) } {
            let own = self.0.iter_mut().find(|([field, ..], _)| *field == path_text(&path));
            own.into_iter().for_each(|(_, parts)| parts.push(number.clone()));
        }
    }

    /// Writes the totals to the `state` of a partition whose accumulators are `declared`.
    ///
    /// # Errors
    /// Returns the reason if a number is not found, or its partial values cannot be merged.
    pub fn distribute<T: Serialize + DeserializeOwned>(
        &self,
        state: &mut T,
        declared: &[Accumulator],
        is_first: bool,
    ) -> Result<(), String> {
        let found = numbers(state);
        let at = |field: &str| found.iter().find(|(path, _)| path_text(path) == field);
        let mut changed = Vec::new();
        for ([field, ..], _) in &self.0 {
            changed.push(at(field).map(|(path, _)| path.clone()).zip(self.total(field)).ok_or_else(|| {
                format!(
                    "each partition had a part of `{field}`, which is now missing or has another name or type: migrate \
                     the old version with `--plan source` first"
                )
            })?);
        }
        for [field, ..] in declared.iter().filter(|[_, merge, _]| merge.ends_with("sum")) {
            let (path, number) = at(field).ok_or_else(|| {
                format!("each partition gets a part of `{field}`, which serde renames or skips: use `--plan source`")
            })?;
            let zero = if matches!(number, Value::Signed(_)) { Value::Signed(0) } else { Value::Unsigned(0) };
            changed.extend((!is_first).then(|| (path.clone(), zero)));
        }
        if !changed.iter().all(|number| found.contains(number)) {
            *state = with_fields(state, &changed).ok_or("the merged values of its partitions do not fit its type")?;
        }
        Ok(())
    }
}

/// The largest ID that any saved partition has issued, for each [`UniqueIds`](crate::UniqueIds) outside the tables of a state.
#[derive(Default)]
pub(super) struct LastIds(BTreeMap<Vec<Step>, Value>);

impl Visitor for LastIds {
    fn last_id(&mut self, path: &[Step], id: Value) {
        let last = self.0.entry(path.to_vec()).or_insert_with(|| id.clone());
        *last = id.max(last.clone());
    }
}

impl LastIds {
    /// Includes the state of one old partition.
    pub fn add<T: Serialize>(&mut self, saved: &T) {
        visit(saved, self);
    }

    /// Makes the `state` of a new partition continue after all of these IDs.
    pub fn distribute<T: Serialize + DeserializeOwned>(self, state: &mut T) -> Result<(), String> {
        if !self.0.is_empty() {
            *state = with_fields(state, &Vec::from_iter(self.0)).ok_or("its last ID cannot be set")?;
        }
        Ok(())
    }
}

/// Merges two partial values that were saved with the type `ty`. The new version may have read them as another type.
fn merged(merge: &str, ty: &str, one: Value, other: Value) -> Option<Value> {
    let unused_bits = 128_u32.checked_sub(ty.get(1..)?.parse().unwrap_or(64))?;
    Some(match (merge, one, other) {
        // A sum wraps like its saved type.
        ("sum", Value::Signed(a), Value::Signed(b)) if ty.starts_with('u') => {
            Value::Signed(i128::try_from(a.wrapping_add(b).cast_unsigned() << unused_bits >> unused_bits).ok()?)
        }
        ("sum", Value::Unsigned(a), Value::Unsigned(b)) if ty.starts_with('i') => {
            Value::Unsigned(u128::try_from(a.wrapping_add(b).cast_signed() << unused_bits >> unused_bits).ok()?)
        }
        ("sum", Value::Unsigned(a), Value::Unsigned(b)) => {
            Value::Unsigned(a.wrapping_add(b) << unused_bits >> unused_bits)
        }
        ("sum", Value::Signed(a), Value::Signed(b)) => Value::Signed(a.wrapping_add(b) << unused_bits >> unused_bits),
        // The total must fit the new type, which may be wider than the saved one.
        ("checked sum", Value::Unsigned(a), Value::Unsigned(b)) => Value::Unsigned(a.checked_add(b)?),
        ("checked sum", Value::Signed(a), Value::Signed(b)) => Value::Signed(a.checked_add(b)?),
        ("saturating sum", Value::Unsigned(a), Value::Unsigned(b)) => {
            Value::Unsigned(a.saturating_add(b).min(u128::MAX >> unused_bits))
        }
        ("max", a, b) | ("or", a @ Value::Bool(_), b) => a.max(b),
        ("min", a, b) | ("and", a @ Value::Bool(_), b) => a.min(b),
        ("or", Value::Unsigned(a), Value::Unsigned(b)) => Value::Unsigned(a | b),
        ("or", Value::Signed(a), Value::Signed(b)) => Value::Signed(a | b),
        ("and", Value::Unsigned(a), Value::Unsigned(b)) => Value::Unsigned(a & b),
        ("and", Value::Signed(a), Value::Signed(b)) => Value::Signed(a & b),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use crate::keep::loading::Loading;
    use crate::keep::tests::{described, written};
    use crate::keep::{KeepError, Parts, Stream};

    static SCAN: Stream = described("n", "scan", "", "");
    const BOTH: &[[&str; 3]] = &[["0", "sum", "u8"], ["1", "max", "i64"]];

    type State = (u8, i64);

    fn keep(state: &mut State, accumulators: &[[&str; 3]], parts: &mut Parts<'_>) -> Result<(), KeepError> {
        parts.of(&SCAN);
        parts.copies_outside(&[]);
        if !accumulators.is_empty() {
            parts.accumulators(accumulators)?;
        }
        parts.tables("n", state, |into, from, _| *into = from)
    }

    /// Returns the state of the new partition `part`, or the reason for the refusal.
    fn migrated(old: &[State], [before, after]: [&[[&str; 3]]; 2], part: u32) -> Result<State, String> {
        let files = old.iter().copied().map(|mut state| written(|parts| keep(&mut state, before, parts))).collect();
        let (mut loading, mut new) = (Loading::take_over(files, part, &[&SCAN]), (0, 0));
        keep(&mut new, after, &mut Parts::load(&mut loading)).expect("the types fit");
        loading.misfit().map_or(Ok(new), Err)
    }

    #[test]
    fn partial_values_are_merged_even_if_they_are_equal() {
        assert_eq!(migrated(&[(5, 3), (5, -4), (5, 2)], [BOTH, &[]], 0), Ok((15, 3)));
        assert_eq!(migrated(&[(u8::MAX, 0), (3, 0)], [BOTH, &[]], 1), Ok((2, 0)));
    }

    #[test]
    fn a_checked_sum_never_wraps() {
        let checked: &[[&str; 3]] = &[["0", "checked sum", "u8"]];
        assert_eq!(migrated(&[(200, 0), (55, 0)], [checked, &[]], 0), Ok((255, 0)));
        assert!(
            migrated(&[(200, 0), (56, 0)], [checked, &[]], 0).is_err_and(|why| why.contains("do not fit its type"))
        );
    }

    #[test]
    fn a_sum_keeps_its_value_when_its_signedness_changes() {
        let was_unsigned: &[[&str; 3]] = &[["1", "sum", "u8"]];
        assert_eq!(migrated(&[(0, 100), (0, 100)], [was_unsigned, &[]], 0), Ok((0, 200)));
        assert_eq!(migrated(&[(0, 255), (0, 201)], [was_unsigned, &[]], 0), Ok((0, 200)));
        let was_signed: &[[&str; 3]] = &[["0", "sum", "i8"]];
        assert_eq!(migrated(&[(100, 0), (27, 0)], [was_signed, &[]], 0), Ok((127, 0)));
        assert!(migrated(&[(100, 0), (28, 0)], [was_signed, &[]], 0).is_err_and(|why| why.contains("a part of `0`")));
    }

    #[test]
    fn a_renamed_stream_keeps_its_totals() {
        let save = |mut state: State| written(|parts| keep(&mut state, BOTH, parts));
        static TOTAL: Stream = Stream { name: "total", ..SCAN };
        let (mut loading, mut new) = (Loading::take_over([(5, 3); 3].map(save).into(), 0, &[&TOTAL]), (0, 0));
        let mut parts = Parts::load(&mut loading);
        parts.of(&TOTAL);
        parts.tables("total", &mut new, |_, _, _| {}).expect("the types fit");
        assert_eq!((loading.misfit(), new), (None, (15, 3)));
    }

    #[test]
    fn only_the_first_new_partition_gets_a_sum() {
        for (part, sum) in [(0, 7), (1, 0)] {
            assert_eq!(migrated(&[(7, 3), (7, 3)], [&[], BOTH], part), Ok((sum, 3)));
            assert_eq!(migrated(&[(4, 3), (3, 1)], [BOTH, BOTH], part), Ok((sum, 3)));
        }
    }

    #[test]
    fn every_new_partition_continues_after_the_largest_id() {
        let keep = |ids: &mut (u8, crate::UniqueIds), parts: &mut Parts<'_>| {
            parts.of(&SCAN);
            parts.tables("n", ids, |_, _, _| ())
        };
        let save = |count: usize| {
            let mut state = (0, crate::UniqueIds::new());
            (0..count).for_each(|_| _ = state.1.next());
            written(|parts| keep(&mut state, parts))
        };
        for part in 0..2 {
            let (mut loading, mut new) =
                (Loading::take_over([3, 9, 5].map(save).into(), part, &[&SCAN]), Default::default());
            keep(&mut new, &mut Parts::load(&mut loading)).expect("the types fit");
            assert_eq!((loading.misfit(), new.1.next()), (None, 10));
        }
    }

    #[test]
    fn an_accumulator_that_is_not_found_is_refused() {
        let lost: &[[&str; 3]] = &[["hits", "sum", "u8"]];
        for lists in [[lost, &[]], [&[], lost]] {
            assert!(migrated(&[(1, 0), (1, 0)], lists, 0).is_err_and(|why| why.contains("a part of `hits`")));
        }
    }
}
