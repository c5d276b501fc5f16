//! Saves the states of several parts, and migrates them to one part.

use crate::keep::loading::Loading;
use crate::keep::sections::{Saved, Writer};
use crate::keep::{Parts, Share, Stream, take};
use crate::op::Keyed;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::io::Cursor;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Count(u64);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct Sale {
    buyers: BTreeSet<String>,
    left: (Count, bool),
    prices: Vec<u64>,
}

fn sale(buyers: &[&str], left: u64) -> Sale {
    Sale { buyers: buyers.iter().map(ToString::to_string).collect(), left: (Count(left), true), prices: vec![5, 7] }
}

const fn scan(meaning: u64) -> Stream {
    Stream {
        name: "sold",
        part: "",
        op: "scan",
        place: "a.ir:1",
        location: "shop",
        meaning,
        key: "",
        entry: "",
        copied: None,
    }
}

static SAME: Stream = scan(1);
static CHANGED: Stream = scan(2);

/// Migrates `old` states of the stream [`SAME`] into `new`, and returns why that is refused.
fn migrate<T>(
    old: Vec<T>,
    is_guarded: bool,
    stream: &'static Stream,
    new: &mut T,
    keep: fn(&mut T, &mut Parts<'_>),
) -> Option<String> {
    let save = |mut state: T| {
        let mut writer = Writer::in_memory();
        let parts = &mut Parts::save(&mut writer);
        if is_guarded {
            parts.clients(0).expect("it is written to memory");
        }
        parts.of(&SAME);
        keep(&mut state, parts);
        Saved::of(Cursor::new(writer.into_bytes())).expect("it is a snapshot")
    };
    let mut loading = Loading::take_over(old.into_iter().map(save).collect(), 0, &[stream]);
    let parts = &mut Parts::load(&mut loading);
    parts.of(stream);
    keep(new, parts);
    loading.misfit()
}

fn merged(old: &[Sale], is_guarded: bool, stream: &'static Stream) -> Result<Sale, String> {
    let mut new = sale(&[], 3);
    let refused = migrate(old.to_vec(), is_guarded, stream, &mut new, |state, parts| {
        let tables = parts
            .tables("sold", state, |into, from, is_own| take(&mut into.buyers, from.buyers, |_| is_own(Share::All)));
        tables.expect("the types fit");
    });
    refused.map_or(Ok(new), Err)
}

#[track_caller]
fn assert_refused(result: Result<Sale, String>, why: &str) {
    assert!(result.as_ref().is_err_and(|said| said.contains(why) && said.contains("--drop sold")), "{result:?}");
}

#[test]
fn disjoint_parts_are_merged() {
    assert_eq!(merged(&[sale(&["a"], 3), sale(&["b"], 3)], false, &SAME), Ok(sale(&["a", "b"], 3)));
}

#[test]
fn a_counter_of_one_state_is_not_reset() {
    assert_eq!(merged(&[sale(&["a"], 2)], false, &SAME), Ok(sale(&["a"], 2)));
}

#[test]
fn parts_with_different_numbers_are_refused() {
    let old = [sale(&["a"], 2), sale(&[], 3)];
    assert_refused(merged(&old, true, &CHANGED), "the partitions changed `left.0.0`, which all keys share, to [2, 3]");
}

#[test]
fn equal_numbers_are_refused_only_if_a_step_must_have_written_them() {
    let old = [sale(&["a"], 0), sale(&["b"], 0)];
    assert_refused(merged(&old, false, &SAME), "to [0]");
    assert_eq!(merged(&old, true, &SAME), Ok(sale(&["a", "b"], 0)));
    assert_eq!(merged(&old, false, &CHANGED), Ok(sale(&["a", "b"], 0)));
}

#[test]
fn a_key_at_two_parts_is_refused() {
    let old = [sale(&["a", "b"], 3), sale(&["b", "c"], 3)];
    assert_refused(
        merged(&old, true, &SAME),
        "merged: several partitions have an entry in `buyers` for the keys \"b\". ",
    );
}

#[test]
fn a_key_of_a_keyed_scan_at_two_parts_is_refused() {
    let part = |keys: [u64; 2]| {
        let mut states = Keyed::<u64, u64>::new();
        keys.iter().for_each(|key| *states.state(key, || 0) += 1);
        states
    };
    let refused = |old| {
        migrate(old, true, &SAME, &mut Keyed::new(), |states, parts| {
            parts.table("sold", states, |_| Share::All).expect("the types fit")
        })
    };
    assert_eq!(refused(vec![part([1, 2]), part([3, 4])]), None);
    assert!(refused(vec![part([1, 2]), part([2, 4])]).is_some_and(|why| why.contains("an entry for the keys 2.")));
}

#[test]
fn a_partitioned_table_cannot_become_a_shared_one() {
    let conflicts = |shared: [u8; 2]| {
        let mut state = (Vec::<u8>::new(), Vec::<u8>::new());
        let mut merge = super::Merge::new(&state, true);
        (0..).zip(shared).for_each(|(own, shared)| assert!(merge.add(&mut state, &(vec![own], vec![shared]))));
        merge.ignore_duplicates_outside(&["0".into()]);
        merge.conflicts(&state, false)
    };
    assert_eq!(conflicts([7, 7]), [""; 0]);
    assert_eq!(conflicts([7, 8]), ["the partitions have different entries in `1`, which all keys share"]);
}
