//! Session windows, top k, sums of floats and ISO 8601 times, for programs with epochs.

#![allow(clippy::redundant_closure, reason = "closures are written as in the language's library")]
#![allow(clippy::type_complexity, reason = "elements are tuples, as in the language's library")]

use crate::prelude::*;
use crate::{Batched, Location, Windows};
use std::cell::Cell;

include!("generated/analytics.rs");

thread_local!(static HAS_EARLIER_FLOWS: Cell<bool> = const { Cell::new(false) });

/// Builds a program with the [`sessions`] of release 0.1.3.
pub(crate) fn with_earlier_flows<T>(build: impl FnOnce() -> T) -> T {
    HAS_EARLIER_FLOWS.set(true);
    let built = build();
    HAS_EARLIER_FLOWS.set(false);
    built
}

/// Groups `(key, time, value)` events into sessions, which end after `gap_ms` without an event of their key.
///
/// The times must be those by which the events entered `pane`. The first window that starts at or after the end of a session has its
/// key with its sorted `(time, value)` pairs.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn sessions<Key: crate::Key + Ord, Value: Data + Ord, W: Windows, L: Location>(
    events: Stream<(Key, u64, Value), In<W, L>>,
    pane: W,
    gap_ms: u64,
) -> Stream<(Key, Vec<(u64, Value)>), In<W, L>> {
    let (open, define_open) = later::<Stream<(Key, Vec<(u64, Value)>), In<W, L>>>();
    let new = events.map(|(key, time, value)| (key, vec![(time, value)]));
    let pieces = new.union(open.defer_tick());
    let merged = pieces.sort()
        .key_by(|(key, _)| key.clone())
        .fold(|| Vec::<Vec<(u64, Value)>>::new(), |all, (_, piece)| match all.last_mut() {
            Some(last) if piece[0].0 < last[last.len() - 1].0.saturating_add(gap_ms) => last.extend(piece),
            _ => all.push(piece),
        })
        .entries()
        .flat_map(|(key, all)| all.into_iter().map(move |events| (key.clone(), events)));
    let marked = merged.cross_singleton(pane.number())
        .map(|((key, events), now)| (events[events.len() - 1].0.saturating_add(gap_ms) <= *now, (key, events)));
    if HAS_EARLIER_FLOWS.get() {
        let open = define_open.is(marked.filter(|(is_over, _)| !*is_over).map(|(_, session)| session));
        return marked.filter(|(is_over, _)| *is_over).map(|(_, session)| session);
    }
    // The cycle carries only the last event of each open session, so a window's work does not grow with their length. The `scan`
    // stores the earlier events under the time of that one. Migrated state may carry more events, which it stores likewise.
    let open = define_open.is(marked.filter(|(is_over, _)| !*is_over)
        .map(|(_, (key, events))| (key, events[events.len() - 1..].to_vec())));
    marked.filter(|(is_over, piece)| *is_over || piece.1.len() > 1)
        .sort()
        .key_by(|(_, (key, _))| key.clone())
        .scan(|| std::collections::BTreeMap::<u64, Vec<(u64, Value)>>::new(), |stored, part, out| {
            let ((is_over, (_, events)), mut session) = (part, Vec::new());
            for event in events {
                if let Some(mut earlier) = stored.remove(&event.0) {
                    earlier.append(&mut session);
                    session = earlier;
                }
                session.push(event);
            }
            if is_over {
                out.push(session);
            } else if let Some((time, _)) = session.pop() {
                stored.insert(time, session);
            }
        })
        .entries()
}

/// Returns the `count` largest items of each epoch or tick, in descending order. It stores only that many.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn top<Item: Data + Ord, P: Batched>(items: Stream<Item, P>, count: usize) -> Stream<Item, P> {
    let best = items.fold(|| Vec::<Item>::new(), #[commutative] |best, item| {
        best.insert(best.partition_point(|other| *other > item), item);
        best.truncate(count);
    });
    best.flat_map(|best| best)
}

/// Returns the sum of each key in each epoch or tick. It rounds only once, so the order does not matter.
#[rustfmt::skip] // Closures are written as in the language's library.
#[suki::flow]
pub fn float_sums<Key: crate::Key + Ord, P: Batched>(values: Stream<(Key, f64), P>) -> Stream<(Key, f64), P> {
    values.key_by(|(key, _)| key.clone())
        .fold(|| Vec::<(usize, i128)>::new(), #[commutative] |sum, (_, value)| add_to_exact_sum(sum, value))
        .entries()
        .map(|(key, sum)| (key, round_exact_sum(&sum)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn float_keys_preserve_order_and_bits() {
        let values = [f64::NEG_INFINITY, -2.5, -1.0, -0.0, 0.0, 5e-324, 1.0, f64::INFINITY, f64::NAN.abs()];
        assert!(values.map(float_key).is_sorted_by(|x, y| x < y));
        assert_eq!(values.map(|value| key_float(float_key(value)).to_bits()), values.map(f64::to_bits));
    }

    #[test]
    fn all_nans_have_the_largest_key() {
        let keys = [f64::NAN, -f64::NAN, f64::from_bits(u64::MAX)].map(float_key);
        assert!(keys.iter().all(|key| *key == keys[0] && *key > float_key(f64::INFINITY)), "{keys:?}");
    }

    #[track_caller]
    fn check_sum(values: &[f64], expected: f64) {
        let mut sum = Vec::new();
        values.iter().for_each(|value| add_to_exact_sum(&mut sum, *value));
        assert_eq!(format!("{:?}", round_exact_sum(&sum)), format!("{expected:?}"), "{values:?}");
    }

    /// The hardware rounds the sum of two floats correctly, and a pair that cancels must not change it.
    #[test]
    fn sums_are_rounded_once() {
        let (tie, tiny, max) = (f64::EPSILON / 2.0, f64::MIN_POSITIVE, f64::MAX);
        let sizes = [
            0.0,
            5e-324,
            tiny.next_down(),
            tiny,
            tie,
            0.1,
            1.0,
            1.0_f64.next_up(),
            1e16,
            1e292,
            max,
            f64::INFINITY,
            f64::NAN,
        ];
        let values = [sizes, sizes.map(|size| -size)].concat();
        for (x, y) in values.iter().flat_map(|x| values.iter().map(|y| (*x, *y))) {
            check_sum(&[x, y], x + y);
            check_sum(&[max, x, max, -max, y, -max], x + y + 0.0);
        }
        check_sum(&[1.0, tie, 5e-324], 1.0_f64.next_up());
        check_sum(&[0.1; 10], 1.0);
    }

    #[test]
    fn times_are_parsed_with_their_offsets() {
        for (text, expected) in [
            ("1970-01-01", 0),
            ("2000-02-29T23:59:59Z", 951_868_799_000),
            ("2100-03-01T00:00:00.5-08:30", 4_107_573_000_500),
            ("2024-12-31 20:15:00.125987 +01:00", 1_735_672_500_125),
            ("2026-06-01T01:02:03,25+0545", 1_780_255_023_250),
            ("2026-06-01 01:02:03-03", 1_780_286_523_000),
            ("1969-12-31T19:00:00-05:00", 0),
            ("1970-01-01T00:00:01.55555555555555555555Z", 1_555),
            ("2026-03-01 12:00:00 UTC", 1_772_366_400_000),
            ("2026-03-01 12:00:00.25GMT", 1_772_366_400_250),
            ("2016-12-31T23:59:60Z", 1_483_228_800_000),
            ("2017-01-01T05:29:60+05:30", 1_483_228_800_000),
        ] {
            assert_eq!(unix_ms(text), Some(expected), "{text}");
        }
    }

    #[test]
    fn invalid_and_ambiguous_times_are_rejected() {
        for date in
            ["", "01/02/2024", "2024/01/02", "2023-02-29", "2024-13-01", "2024-01-00", "0000-01-01", "2024-01-0ä"]
        {
            assert_eq!(unix_ms(date), None, "{date}");
        }
        for time in ["10:00:00", "24:00:00Z", "10:00:00.Z", "10:00:00 PM", "10:00:00 CET", "10:00:00Z01", "00:00:00+01"]
        {
            assert_eq!(unix_ms(&format!("1970-01-01T{time}")), None, "{time}");
        }
        for text in ["1969-12-31", "1969-12-31T23:59:59.9Z", "2016-12-31T12:00:60Z", "2016-12-31T23:59:60+01:00"] {
            assert_eq!(unix_ms(text), None, "{text}");
        }
    }
}
