//! Saves the states of several parts, and migrates them to one part.

use crate::keep::loading::Loading;
use crate::keep::tests::{described, written};
use crate::keep::{KeepError, Parts, Share, Stream, take};
use crate::op::Keyed;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, HashSet};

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

static SAME: Stream = described("sold", "scan", "", "");
static CHANGED: Stream = Stream { meaning: 2, ..SAME };

/// Migrates `old` states of the stream [`SAME`] into `new`, and returns why that is refused.
fn migrate<T>(
    old: Vec<T>,
    is_guarded: bool,
    stream: &'static Stream,
    new: &mut T,
    keep: impl Fn(&mut T, &mut Parts<'_>) -> Result<(), KeepError>,
) -> Option<String> {
    let save = |mut state: T| {
        written(|parts| {
            if is_guarded {
                parts.clients(0)?;
            }
            parts.of(&SAME);
            keep(&mut state, parts)
        })
    };
    let mut loading = Loading::take_over(old.into_iter().map(save).collect(), 0, &[stream]);
    let parts = &mut Parts::load(&mut loading);
    parts.of(stream);
    keep(new, parts).expect("the types fit");
    loading.misfit()
}

fn merged(old: &[Sale], is_guarded: bool, stream: &'static Stream) -> Result<Sale, String> {
    let mut new = sale(&[], 3);
    let refused = migrate(old.to_vec(), is_guarded, stream, &mut new, |state, parts| {
        parts.tables("sold", state, |into, from, is_own| take(&mut into.buyers, from.buyers, |_| is_own(Share::All)))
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
        migrate(old, true, &SAME, &mut Keyed::new(), |states, parts| parts.table("sold", states, &|_| Share::All))
    };
    assert_eq!(refused(vec![part([1, 2]), part([3, 4])]), None);
    assert!(refused(vec![part([1, 2]), part([2, 4])]).is_some_and(|why| why.contains("an entry for the keys 2.")));
}

type Groups = BTreeMap<u8, HashSet<u8>>;

fn groups(keys: &[u8], size: u8) -> Groups {
    keys.iter().map(|key| (*key, (0..size).collect())).collect()
}

fn keep_first_partitioned(
    state: &mut (Groups, impl Serialize + DeserializeOwned),
    parts: &mut Parts<'_>,
) -> Result<(), KeepError> {
    parts.tables("sold", state, |into, from, is_own| {
        into.1 = from.1;
        take(&mut into.0, from.0, |_| is_own(Share::All));
    })
}

/// Migrates to a plan that partitions the first field, which it calls `name`, and copies the second.
fn divided<C: Default + Serialize + DeserializeOwned>(
    name: &str,
    old: [(Groups, C); 2],
) -> Result<(Groups, C), String> {
    let mut new = Default::default();
    let refused = migrate(old.into(), true, &SAME, &mut new, |state: &mut (Groups, C), parts| {
        parts.copies_outside(&[name]);
        keep_first_partitioned(state, parts)
    });
    refused.map_or(Ok(new), Err)
}

fn copied<C: Default + Serialize + DeserializeOwned>(name: &str, [one, other]: [C; 2]) -> Result<C, String> {
    let (own, copy) = divided(name, [(groups(&[1], 1), one), (groups(&[2], 1), other)])?;
    assert_eq!(own, groups(&[1, 2], 1));
    Ok(copy)
}

#[test]
fn a_partitioned_table_can_become_a_shared_one() {
    assert_eq!(copied("0", [groups(&[7], 2), groups(&[8], 2)]), Ok(groups(&[7, 8], 2)));
    assert_eq!(copied("0", [BTreeSet::from([7]), BTreeSet::new()]), Ok(BTreeSet::from([7])));
}

#[test]
fn different_lists_are_not_united() {
    assert_eq!(copied("0", [vec![7], vec![7]]), Ok(vec![7]));
    assert!(copied("0", [vec![7], vec![8]]).is_err_and(|why| why.contains("different entries in `1`")));
}

#[test]
fn a_table_that_serde_renames_hides_no_loss() {
    assert_eq!(copied("renamed", [groups(&[6, 7], 2), groups(&[6, 7], 2)]), Ok(groups(&[6, 7], 2)));
    for keys in [&[1][..], &[1, 2]] {
        let swapped = [7, 8].map(|key| (groups(keys, 1), groups(&[key], 1)));
        assert!(divided("renamed", swapped).is_err(), "{keys:?}");
    }
    assert!(copied("renamed", [groups(&[7], 2), groups(&[8], 2)]).is_err());
}

#[test]
fn only_equal_copies_can_become_a_partitioned_table() {
    let with = |other| divided("0", [(groups(&[1, 2], 20), ()), (other, ())]);
    assert_eq!(with(groups(&[1, 2], 20)), Ok((groups(&[1, 2], 20), ())));
    assert!(with(groups(&[1, 3], 20)).is_err());
    assert!(with(groups(&[1, 2], 21)).is_err());
}

#[test]
fn diverged_copies_are_refused_whatever_their_type() {
    let text = |text: &str| Some(text.to_string());
    assert_eq!(copied("0", [text("open"), text("open")]), Ok(text("open")));
    assert!(copied("0", [text("open"), None]).is_err_and(|why| why.contains("the partitions changed `1`")));
    assert!(copied("0", ["open", "closed"].map(String::from)).is_err_and(|why| why.contains("\"closed\"")));
    for other in [groups(&[7], 3), groups(&[7, 8], 2)] {
        assert!(copied("0", [groups(&[7], 2), other]).is_err_and(|why| why.contains("different entries in `1`")));
    }
}

#[test]
fn a_table_that_no_plan_partitions_is_not_united() {
    let migrated = |closed: [&[u8]; 2]| {
        let old = [1, 2].map(|part| (groups(&[part], 1), groups(closed[usize::from(part) - 1], 1)));
        migrate(old.into(), true, &SAME, &mut Default::default(), |state: &mut (Groups, Groups), parts| {
            parts.copies_outside(&["0"]);
            parts.requires_equal_copies();
            keep_first_partitioned(state, parts)
        })
    };
    assert_eq!(migrated([&[7], &[7]]), None);
    assert!(migrated([&[7], &[]]).is_some_and(|why| why.contains("different entries in `1`")));
}
