mod edits;

use super::*;
use crate::disk::File;
use crate::keep::sections::{self, Writer};
use crate::keep::tests::{described, written};
use crate::keep::{Parts, Share};
use crate::op::{Groups, Join, Keyed, Quorum, Repeat, Unique, UniqueJoin, Until};
use std::collections::BTreeMap;
use tempfile::TempDir;

/// States of several kinds, of the location's part `part` of `parts`.
#[derive(Clone, Debug)]
struct States {
    parts: u32,
    values: Keyed<u64, String>,
    sums: Groups<u64, u64>,
    seen: Unique<u64>,
    open: Join<u64, u8, ()>,
    votes: Quorum<(u8, u64)>,
    low: Until<u64>,
    own: u64,
}

impl States {
    fn new(parts: u32) -> States {
        States {
            parts,
            values: Keyed::new(),
            sums: Groups::new(),
            seen: Unique::new(),
            open: Join::new(),
            votes: Quorum::new(2, 3),
            low: Until::new(),
            own: 0,
        }
    }

    /// What an element does to the part that has its key.
    fn add(&mut self, key: u64) {
        *self.values.state(&key, String::new) += "x";
        *self.sums.state(key, || 0) += key;
        assert!(self.seen.insert(&key), "each key comes once");
        self.open.left(key, 7);
        assert_eq!(self.votes.vote((1, key), 0), None);
        self.low.advance(key / 2, &mut self.votes, |(_, key)| *key);
        self.own = 9;
    }

    fn keep(&mut self, parts: &mut Parts<'_>) -> Result<(), KeepError> {
        let count = self.parts;
        let share = move |key: &u64| Share::of(key, count);
        parts.of(const { &described("values", "scan", "|x| x.key", "u64: String") });
        crate::keep_table!(parts, self, values, share);
        parts.of(const { &described("sums", "fold", "", "u64: u64") });
        crate::keep_table!(parts, self, sums, share);
        parts.of(const { &described("seen", "unique", "", "u64") });
        crate::keep_table!(parts, self, seen, share);
        parts.of(const { &described("open", "join", "", "u64: (u8, ())") });
        crate::keep_table!(parts, self, open, share);
        parts.of(const { &described("votes", "quorum", "", "(u8, u64)") });
        crate::keep_table!(parts, self, votes, |key: &(u8, u64)| Share::of(&key.1, count));
        parts.of(const { &described("low", "until", "", "u64") });
        crate::keep_table!(parts, self, low, |_: &u64| Share::All);
        crate::keep!(parts, self, own);
        Ok(())
    }
}

/// Saves states, and opens the files.
fn saved(all: &mut [States]) -> Vec<Saved> {
    let file = |states: &mut States| opened(&stored(|parts| states.keep(parts)));
    all.iter_mut().map(file).collect()
}

/// Writes a snapshot to a file in a new directory.
fn stored(keep: impl FnOnce(&mut Parts<'_>) -> Result<(), KeepError>) -> TempDir {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let mut writer = Writer::new(&folder.path().join("state")).expect("it can be written");
    keep(&mut Parts::save(&mut writer)).expect("it can be saved");
    writer.finish().expect("it can be written");
    folder
}

fn opened(folder: &TempDir) -> Saved {
    let mut file = File::open(folder.path().join("state")).expect("it is there");
    sections::check(&mut file).expect("nothing is damaged");
    Saved::of(file).expect("it has sections")
}

fn streams(states: &mut States) -> Vec<&'static Stream> {
    let mut streams = Vec::new();
    states.keep(&mut Parts::check(&mut streams)).expect("all of it can be saved");
    streams
}

#[test]
fn states_are_divided_anew() {
    let mut all = vec![States::new(1)];
    (0..1_000).for_each(|key| all[0].add(key));
    for parts in [1, 4, 3, 1] {
        let divided = (0..parts).map(|part| {
            let mut states = States::new(parts);
            let mut loading = Loading::take_over(saved(&mut all), part, &streams(&mut states));
            states.keep(&mut Parts::load(&mut loading)).expect("all of it fits");
            let taken = loading.into_taken();
            assert!(taken.iter().all(|taken| taken.outcome == Outcome::Same), "{taken:?}");
            states
        });
        all = divided.collect();
        for key in 0..1_000 {
            let Share::Part(own) = Share::of(&key, parts) else { panic!("it is a part") };
            for (part, states) in (0..).zip(&mut all) {
                assert_eq!(states.seen.contains(&key), part == own, "{key} of {parts}");
                assert_eq!(states.sums.get(&key), (part == own).then_some(&key));
            }
            let states = &mut all[own as usize];
            assert_eq!(states.values.state(&key, String::new), "x");
            assert!(!states.low.passes(&498) && states.low.passes(&499));
            let mut copy = states.clone();
            copy.open.right(key, ());
            assert_eq!(copy.open.pop(), Some((key, (7, ()))));
            // Votes below the watermark may be forgotten.
            assert!(key < 499 || copy.votes.vote((1, key), 2) == Some((1, key)), "{key}");
            assert_eq!(copy.own, 9);
        }
    }
}

#[test]
fn maps_are_divided_by_their_keys() {
    static PRICES: Stream = described("prices", "scan", "", "u64: (u64)");
    let keep = |prices: &mut BTreeMap<u64, u64>, parts: &mut Parts<'_>, of: u32| {
        parts.of(&PRICES);
        parts.table("prices", prices, &|key| Share::of(key, of))
    };
    let folder = stored(|parts| keep(&mut (0..100).map(|key| (key, key * 2)).collect(), parts, 1));
    let mut count = 0;
    for part in 0..3 {
        let (mut own, mut streams) = (BTreeMap::new(), Vec::new());
        keep(&mut own, &mut Parts::check(&mut streams), 3).expect("it can be saved");
        let mut loading = Loading::take_over(vec![opened(&folder)], part, &streams);
        keep(&mut own, &mut Parts::load(&mut loading), 3).expect("it fits");
        assert!(own.iter().all(|(key, value)| Share::of(key, 3) == Share::Part(part) && *value == key * 2));
        count += own.len();
    }
    assert_eq!(count, 100);
}

#[test]
fn a_stream_that_is_renamed_and_changed_goes_on() {
    static AMOUNTS: Stream = Stream { meaning: 2, ..described("amounts", "scan", "|x| x.key", "u64: String") };
    let renamed = |names: &[(&str, &str)]| {
        let mut old = [States::new(1)];
        old[0].add(3);
        let (mut loading, mut values) =
            (Loading::take_over(saved(&mut old), 0, &[&AMOUNTS]), Keyed::<u64, String>::new());
        loading.renamed = names.iter().map(|(old, new)| (old.to_string(), new.to_string())).collect();
        let parts = &mut Parts::load(&mut loading);
        parts.states("[]").expect("it is a list");
        parts.of(&AMOUNTS);
        parts.table("amounts", &mut values, &|_| Share::All).expect("it fits");
        (loading.into_taken()[0].outcome, values.state(&3, String::new).clone())
    };
    assert_eq!(renamed(&[]), (Outcome::New, String::new()));
    assert_eq!(renamed(&[("values", "amounts")]), (Outcome::Changed, "x".into()));
    assert_eq!(renamed(&[("sums", "values"), ("values", "amounts")]), (Outcome::Changed, "x".into()));
}

#[test]
fn what_does_not_fit_is_refused_with_its_reason() {
    let mut old = [States::new(1)];
    old[0].add(3);
    let mut load = |stream: &'static Stream, keep: &dyn Fn(&mut Parts<'_>) -> Result<(), KeepError>| {
        let mut loading = Loading::take_over(saved(&mut old), 0, &[stream]);
        keep(&mut Parts::load(&mut loading)).expect("it goes on, to find all");
        let [taken] = &loading.into_taken()[..] else { panic!("there is one") };
        (taken.outcome, taken.why.clone())
    };
    static NUMBERS: Stream = described("values", "scan", "|x| x.key", "u64: u64");
    let (outcome, why) = load(&NUMBERS, &|parts| {
        parts.of(&NUMBERS);
        parts.table("values", &mut Keyed::<u64, u64>::new(), &|_| Share::All)
    });
    assert_eq!(outcome, Outcome::Refused);
    assert!(why.starts_with("`u64: String` is now `u64: u64`: invalid type: string \"x\""), "{why}");
    static KEYED: Stream = described("values", "scan", "|x| x.shop", "u64: String");
    let texts = |parts: &mut Parts<'_>, share| parts.table("values", &mut Keyed::<u64, String>::new(), &|_| share);
    let (_, why) = load(&KEYED, &|parts| {
        parts.of(&KEYED);
        texts(parts, Share::All)
    });
    assert!(why.starts_with("its key was `|x| x.key` and is now `|x| x.shop`: if"), "{why}");
    static SAME: Stream = described("values", "scan", "|x| x.key", "u64: String");
    let (_, why) = load(&SAME, &|parts| {
        parts.of(&SAME);
        texts(parts, Share::Unknown)
    });
    assert!(why.starts_with("it cannot be partitioned"), "{why}");
}

#[test]
fn both_joins_have_one_form() {
    static OPEN: Stream = described("open", "join", "", "u64: (u8, ())");
    let mut old = [States::new(1)];
    (0..4).for_each(|key| old[0].add(key));
    old[0].open.right(2, ());
    let mut loading = Loading::take_over(saved(&mut old), 0, &[&OPEN]);
    let mut unique = UniqueJoin::<u64, u8, ()>::new();
    let parts = &mut Parts::load(&mut loading);
    parts.of(&OPEN);
    parts.table("open", &mut unique, &|_| Share::All).expect("it fits");
    assert_eq!(
        [1, 2, 3].map(|key| unique.right(key, (), Repeat::Allowed)),
        [Some((1, (7, ()))), None, Some((3, (7, ())))]
    );
}

#[test]
fn a_snapshot_retains_the_conflict_of_a_repeated_key() {
    static PAIRS: Stream = described("pairs", "join", "", "");
    let keep = |parts: &mut Parts<'_>, join: &mut UniqueJoin<u64, u8, u8>| {
        parts.of(&PAIRS);
        parts.table("", join, &|_| Share::All)
    };
    let repeat = Repeat::Violation("pairs");
    let mut old = UniqueJoin::new();
    assert_eq!([old.right(7, 1, repeat), old.right(7, 2, repeat), old.left(7, 1, repeat)], [None; 3]);
    let mut loading = Loading::take_over(vec![written(|parts| keep(parts, &mut old))], 0, &[&PAIRS]);
    let mut new = UniqueJoin::new();
    keep(&mut Parts::load(&mut loading), &mut new).expect("the types fit");
    assert_eq!(loading.misfit(), None);
    assert_eq!([new.left(7, 2, repeat), new.left(7, 3, repeat)], [None; 2]);
    assert_eq!(new.right(7, 3, repeat), Some((7, (3, 3))));
}

#[test]
fn one_share_of_a_divided_scan_is_not_taken_for_all_of_it() {
    static TABLES: Stream = described("tables", "scan", "", "Vec<u64>");
    let keep = |parts: &mut Parts<'_>, mut state: Vec<u64>| {
        parts.of(&TABLES);
        parts.part("tables", &mut state)
    };
    let misfit = |count: u64| {
        let files = (0..count).map(|part| written(|parts| keep(parts, vec![part]))).collect();
        let mut loading = Loading::take_over(files, 0, &[&TABLES]);
        keep(&mut Parts::load(&mut loading), Vec::new()).expect("it goes on, to find all");
        loading.misfit()
    };
    assert_eq!(misfit(1), None);
    assert!(misfit(2).is_some_and(|why| why.contains("it was partitioned, and")));
}

#[test]
fn states_without_streams_are_not_taken_for_none() {
    let old = written(|parts| parts.form(7).and_then(|()| parts.part("sold state", &mut 3_u64)));
    let refused = Parts::load(&mut Loading::take_over(vec![old], 0, &[])).clients(1).expect_err("all would be lost");
    assert!(refused.to_string().starts_with("it has no stream names"), "{refused}");
    let stateless = written(|parts| parts.clients(1).and_then(|()| parts.form(7)));
    assert_eq!(Parts::load(&mut Loading::take_over(vec![stateless], 0, &[])).clients(1), Ok(()));
}

/// Loads a list that an earlier release saved without its stream, as generated code does.
#[test]
fn an_unnamed_list_replaces_the_initial_one_once() {
    struct State {
        sums: Vec<u64>,
    }
    const SUMS: &Stream = &described("sums", "scan", "", "Vec<u64>");
    let unnamed = |parts: &mut Parts<'_>, state: &mut State| {
        crate::keep_table!(parts, state, sums, |_: &u64| Share::All);
        Ok::<(), KeepError>(())
    };
    let folder = stored(|parts| unnamed(parts, &mut State { sums: vec![4, 5] }));
    for mut loading in
        [Loading::own(opened(&folder)), Loading::take_over(vec![opened(&folder), opened(&folder)], 0, &[SUMS])]
    {
        let (parts, mut state) = (&mut Parts::load(&mut loading), State { sums: Vec::new() });
        parts.of(SUMS);
        assert!(!parts.is_unnamed("other") && parts.is_unnamed("sums"));
        unnamed(parts, &mut state).expect("it fits");
        assert_eq!((state.sums, loading.refused()), (vec![4, 5], None));
    }
}

/// Saves the count 3 of key 7 as `old` at two partitions. Returns the entries that one process loads as `new`.
fn merged_counts(old: &'static Stream, new: &'static Stream) -> Result<Vec<(u64, u64)>, String> {
    let keep = |parts: &mut Parts<'_>, stream: &'static Stream, counts: &mut Vec<(u64, u64)>| {
        parts.of(stream);
        parts.table("counts", counts, &|_| Share::All)
    };
    let files = (0..2).map(|_| written(|parts| keep(parts, old, &mut vec![(7, 3)]))).collect();
    let (mut loading, mut counts) = (Loading::take_over(files, 0, &[new]), Vec::new());
    keep(&mut Parts::load(&mut loading), new, &mut counts).expect("it goes on, to find all");
    loading.misfit().map_or(Ok(counts), Err)
}

#[test]
fn a_state_that_every_partition_copies_is_loaded_once() {
    const WHOLE: Stream = described("counts", "persist", "", "(u64, u64)");
    static COPIED: Stream = Stream { copied: Some(0), ..WHOLE };
    assert_eq!(merged_counts(&COPIED, &WHOLE), Ok(vec![(7, 3)]));
    assert_eq!(merged_counts(&WHOLE, &WHOLE), Ok(vec![(7, 3), (7, 3)]));
}

#[test]
fn a_key_that_the_plan_hides_has_not_changed() {
    const HIDDEN: Stream = described("counts", "persist", "", "(u64, u64)");
    static KEYED: Stream = Stream { key: "|x| x.0", ..HIDDEN };
    static CHANGED: Stream = Stream { key: "|x| x.1", meaning: 2, ..HIDDEN };
    assert_eq!(merged_counts(&HIDDEN, &KEYED).err(), None);
    assert!(merged_counts(&HIDDEN, &CHANGED).is_err_and(|why| why.contains("its key was")));
    static EXCHANGED: Stream = Stream { key: "exchanged |x| x.1", meaning: 3, ..HIDDEN };
    assert_eq!([merged_counts(&HIDDEN, &EXCHANGED).err(), merged_counts(&EXCHANGED, &CHANGED).err()], [None, None]);
    assert!(merged_counts(&EXCHANGED, &KEYED).is_err_and(|why| why.contains("its key was `|x| x.1`")));
}

#[test]
fn a_queue_of_long_arrays_is_saved_and_restored() {
    use crate::wire::form::{Bytes, Itself};
    let keep = |parts: &mut Parts<'_>, queue: &mut Vec<(u64, [u8; 40])>| {
        parts.queue::<(Itself, Bytes), _>("sent", queue, Share::All)
    };
    let messages = vec![(2, [7; 40]), (1, [9; 40])];
    let (mut queue, mut restored) = (messages.clone(), Vec::new());
    let folder = stored(|parts| keep(parts, &mut queue));
    keep(&mut Parts::load(&mut Loading::own(opened(&folder))), &mut restored).expect("the form supports the array");
    assert_eq!((&queue, &restored), (&messages, &messages));
}

#[test]
fn a_join_that_begins_to_free_its_pairs_loses_no_element_that_may_match() {
    static PAIRS: Stream = described("pairs", "join", "", "");
    let refusal = |lefts: u8, rights: u8, is_same_plan| {
        let mut old = Join::<u64, u8, u8>::new();
        (0..lefts).for_each(|left| old.left(1, left));
        (0..rights).for_each(|right| old.right(1, right));
        let saved = written(|parts| {
            parts.of(&PAIRS);
            parts.table("", &mut old, &|_| Share::All)
        });
        let mut loading = Loading::take_over(vec![saved], 0, &[&PAIRS]);
        loading.is_same_plan = is_same_plan;
        let mut parts = Parts::load(&mut loading);
        parts.of(&PAIRS);
        parts.table("", &mut UniqueJoin::<u64, u8, u8>::new(), &|_| Share::All).expect("the types fit");
        loading.misfit()
    };
    assert_eq!([refusal(1, 0, false), refusal(1, 1, true)], [None, None]);
    for why in [refusal(2, 0, true), refusal(0, 2, true), refusal(1, 1, false)] {
        assert!(why.is_some_and(|why| why.contains("`--drop pairs`")));
    }
}
