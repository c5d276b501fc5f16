//! Restarts and `--drop`, with a label in place of each state. The package `suki-meaning` tests the lineages of real plans.

use crate::keep::loading::Loading;
use crate::keep::sections::{Saved, Writer};
use crate::keep::{Parts, SectionHeader, Stream};
use crate::stored::report::Outcome;
use serde_json::{Value, json};

/// An unnamed `unique`: its name, and the label of its input. All have the same semantic hash.
type Operator = (&'static str, char);

/// The label of an input without duplicates.
const REDUNDANT: char = 'r';
/// The label of an operator that the plan omits.
const OMITTED: char = 'o';

fn stream((name, _): &Operator) -> &'static Stream {
    Box::leak(Box::new(Stream { name, op: "unique", location: "server", meaning: 1, ..Stream::default() }))
}

/// Saves or loads the `labels` of the first operators. The remaining ones run in another process of the fault domain.
fn keep(operators: &[Operator], labels: &mut [char], mut parts: Parts<'_>) {
    let describe = |(name, input): &Operator| {
        let hashes = json!({ "own": 0, "inputs": u32::from(*input), "shape": u32::from(*input) });
        json!({
            "name": name, "location": "server", "op": "unique", "meaning": 1, "is_unnamed": true, "hashes": hashes,
            "is_early_copy": *name == "early", "is_omitted": *input == OMITTED, "is_omissible": true,
            "premise": matches!(*input, REDUNDANT | OMITTED).then_some(1),
        })
    };
    let shared =
        |name| json!({ "name": name, "location": "server", "op": "unique", "is_omitted": true, "holder": "holder" });
    let merged = ["holder", "merged"].map(shared).into_iter().filter(|_| operators == &EQUAL[..1]);
    parts
        .lineages(&json!(Vec::from_iter(operators.iter().map(describe).chain(merged))).to_string())
        .expect("it is a list");
    for (operator, label) in operators.iter().zip(labels).filter(|(it, _)| it.1 != OMITTED) {
        parts.of(stream(operator));
        parts.part("", label).expect("the types fit");
    }
}

fn saved(operators: &[Operator]) -> Saved {
    saved_with(operators, &[])
}

fn saved_with(operators: &[Operator], incomplete: &[String]) -> Saved {
    let mut writer = Writer::in_memory();
    writer.value(super::INCOMPLETE, &incomplete).expect("it is written to memory");
    keep(operators, &mut Vec::from_iter(operators.iter().map(|it| it.1)), Parts::save(&mut writer));
    Saved::of(std::io::Cursor::new(writer.into_bytes())).expect("it is a snapshot")
}

/// Returns the labels that a restart gives the first `own` of the `new` operators, or the reason for a refusal.
fn restarted(old: &[Operator], new: &[Operator], own: usize) -> String {
    let mut loading = Loading::earlier(saved(old), &Vec::from_iter(new[..own].iter().map(stream)));
    let mut labels = vec!['-'; own];
    keep(new, &mut labels, Parts::load(&mut loading));
    loading.refused().unwrap_or_else(|| String::from_iter(labels))
}

/// Returns the labels after a migration with `--drop`, or the reason for a refusal.
fn migrated(old: &[Operator], new: &[Operator], dropped: &str) -> String {
    let mut loading = Loading::take_over(vec![saved(old)], 0, &Vec::from_iter(new.iter().map(stream)));
    loading.drop_streams(&[dropped.into()]);
    let mut labels = vec!['-'; new.len()];
    keep(new, &mut labels, Parts::load(&mut loading));
    loading.misfit().unwrap_or_else(|| String::from_iter(labels))
}

const BOTH: &[Operator] = &[("all", 'x'), ("all_2", 'y')];

#[test]
fn a_restart_follows_states_that_have_exchanged_their_names() {
    assert_eq!(restarted(BOTH, &[("all", 'y'), ("all_2", 'x')], 2), "yx");
    assert_eq!(restarted(&[("all", 'y')], BOTH, 2), "-y");
}

#[test]
fn a_restart_gives_no_state_to_an_operator_of_another_process() {
    assert_eq!(restarted(&[("all", 'y')], BOTH, 1), "y");
}

#[test]
fn a_restart_does_not_pair_changed_states_by_position() {
    assert!(restarted(BOTH, &[("all", 'v'), ("all_2", 'w')], 2).contains("cannot be distinguished"));
}

#[test]
fn a_replaced_use_does_not_inherit_the_state_at_its_position() {
    let replaced = [BOTH[0], ("all_2", 'z')];
    assert!(migrated(BOTH, &replaced, "").contains("`--drop all_2`"));
    assert_eq!(migrated(BOTH, &replaced, "all_2"), "x-");
}

#[test]
fn a_restart_refuses_to_lose_a_state() {
    assert!(restarted(BOTH, &[("all", 'x')], 1).contains("--drop all_2"));
}

#[test]
fn dropping_a_removed_state_spares_the_one_that_gets_its_name() {
    assert!(migrated(BOTH, &[("all", 'y')], "").contains("`--drop all`"));
    assert_eq!(migrated(BOTH, &[("all", 'y')], "all"), "y");
    assert_eq!(migrated(BOTH, BOTH, "all"), "-y");
}

#[test]
fn a_dropped_state_does_not_continue_under_another_name() {
    assert_eq!(migrated(&[("old", 'x')], &[("new", 'x')], "old"), "-");
}

#[test]
fn an_early_copy_does_not_outlast_the_state_of_its_receiver() {
    let both = [("early", 'x'), ("late", 'y')];
    assert_eq!(migrated(&both, &both, ""), "xy");
    assert!(migrated(&both, &both, "late").contains("`--drop early`"));
    assert!(migrated(&both, &[("early", 'z'), both[1]], "").contains("`--drop early`"));
}

#[test]
fn an_added_state_does_not_inherit_an_early_copy() {
    let (old, new) = ([("early", 'x'), ("late", 'y')], [("added", 'x'), ("late", 'y')]);
    assert!(restarted(&old, &new, 2).contains("`--drop added`"));
    assert_eq!(migrated(&old, &new, "added"), "-y");
}

fn loaded(old: Saved, new: &[Operator]) -> Loading {
    let mut loading = Loading::take_over(vec![old], 0, &Vec::from_iter(new.iter().map(stream)));
    keep(new, &mut vec!['-'; new.len()], Parts::load(&mut loading));
    loading
}

#[test]
fn an_omitted_state_starts_empty_only_if_it_is_dropped() {
    let (old, new) = ([("seen", OMITTED)], [("seen", 'x')]);
    assert!(restarted(&old, &new, 1).contains("`--drop seen`"));
    assert_eq!(migrated(&old, &new, "seen"), "-");
    assert!(migrated(&old, &[("renamed", 'x')], "").contains("`--drop renamed`"));
    assert_eq!(migrated(&old, &[("seen", REDUNDANT), ("added", 'x')], ""), "--");
}

#[test]
fn data_of_a_release_stays_suspect_while_its_plan_runs() {
    let (old, new) = ([("own", 'x')], [("own", 'x'), ("twin", 'y')]);
    for is_same_plan in [true, false] {
        let mut released = saved(&old);
        released.sections.retain(|it| it.title.name != super::SECTION);
        let mut loading = Loading::earlier(released, &[stream(&old[0])]);
        loading.is_same_plan = is_same_plan;
        keep(&old, &mut ['-'], Parts::load(&mut loading));
        let refusal =
            loaded(saved_with(&old, &loading.incomplete.expect("it has followed the lineages")), &new).misfit();
        assert_eq!(refusal.is_some_and(|why| why.contains("0.1.5")), is_same_plan);
    }
}

/// The supervisor ignores `--drop` for a refused state without conflicts.
#[test]
fn refusals_that_advise_a_drop_are_conflicts() {
    for old in [&[("all", OMITTED)][..], BOTH] {
        let taken = loaded(saved(old), &[("all", 'y')]).into_taken();
        assert!(taken.iter().any(|it| it.has_conflicts && it.why.contains("`--drop all`")), "{taken:?}");
    }
}

#[test]
fn a_redundant_state_that_started_empty_stays_incomplete() {
    let (redundant, needed) = ([("seen", REDUNDANT)], [("seen", 'x')]);
    let mut snapshot = saved(&[("seen", OMITTED)]);
    for _ in 0..2 {
        let loading = loaded(snapshot, &redundant);
        assert_eq!(loading.misfit(), None);
        snapshot = saved_with(&redundant, &loading.incomplete.expect("it has followed the lineages"));
    }
    assert!(loaded(snapshot, &needed).misfit().is_some_and(|why| why.contains("`--rename seen=seen`")));
    assert_eq!(migrated(&redundant, &needed, ""), "r");
}

/// Two equal operators. A plan that merges them has only the first.
const EQUAL: &[Operator] = &[("holder", 'x'), ("merged", 'x')];

#[test]
fn an_added_state_gets_a_copy_of_an_equal_one() {
    assert_eq!(migrated(&EQUAL[1..], EQUAL, ""), "xx");
    assert_eq!(restarted(&EQUAL[1..], EQUAL, 2), "xx");
}

#[test]
fn an_edited_state_is_not_lost_beside_an_equal_one() {
    assert_eq!(migrated(&[("one", 'x'), ("two", 'x')], &[("first", 'x'), ("two", 'y')], ""), "xx");
    let renamed = [EQUAL[0], ("other", 'y')];
    assert!(migrated(EQUAL, &renamed, "").contains("`--rename merged=other`"));
    assert_eq!(migrated(EQUAL, &renamed, "merged"), "x-");
}

#[test]
fn equal_states_are_merged_only_if_they_have_the_same_history() {
    let refusal = |earlier_input: char| {
        let mut snapshot = saved(&[EQUAL[0], ("merged", earlier_input)]);
        for _ in 0..2 {
            let loading = loaded(snapshot, EQUAL);
            assert_eq!(loading.misfit(), None);
            snapshot = saved_with(EQUAL, &loading.incomplete.expect("it has followed the lineages"));
        }
        loaded(snapshot, &EQUAL[..1]).misfit()
    };
    assert_eq!(refusal('x'), None);
    assert!(refusal('y').is_some_and(|why| why.contains("merges it with `holder`")));
}

#[test]
fn an_empty_state_is_not_merged_with_one_that_has_another_history() {
    let mut snapshot = saved(&[EQUAL[0], ("merged", 'y')]);
    snapshot.sections.iter_mut().filter(|it| it.title.name == "merged").for_each(|it| it.entries = 0);
    assert!(loaded(snapshot, &EQUAL[..1]).misfit().is_some_and(|why| why.contains("merges it with `holder`")));
}

/// Saves or loads one entry for each operator that has a section. The descriptions extend those of unrelated operators.
fn keep_described(operators: &[Value], mut parts: Parts<'_>) {
    let describe = |given: &Value| {
        let mut all = json!({ "location": "server", "meaning": 1, "is_omissible": true });
        all["hashes"] = json!({ "own": 0, "inputs": given["meaning"].as_u64().unwrap_or(1), "shape": 0 });
        given.as_object().into_iter().flatten().for_each(|(key, value)| all[key] = value.clone());
        all
    };
    parts.lineages(&json!(Vec::from_iter(operators.iter().map(describe))).to_string()).expect("it is a list");
    for stream in described_streams(operators) {
        parts.of(stream);
        parts.part("", &mut 0).expect("the types fit");
    }
}

fn described_streams(operators: &[Value]) -> Vec<&'static Stream> {
    let stream = |it: &Value| -> &'static Stream {
        let [name, op, entry] =
            ["name", "op", "entry"].map(|key| &*String::from(it[key].as_str().unwrap_or_default()).leak());
        let meaning = it["meaning"].as_u64().unwrap_or(1);
        Box::leak(Box::new(Stream { name, op, entry, meaning, location: "server", ..Stream::default() }))
    };
    operators.iter().filter(|it| it["is_omitted"] != true).map(stream).collect()
}

/// Migrates from `old` to `new` with `--drop` or `--rename`, and returns the section and the reason of each refusal.
fn refusals(old: &[Value], new: &[Value], flag: &str, adapt: fn(&mut Loading, &mut Saved)) -> Vec<(String, String)> {
    let mut writer = Writer::in_memory();
    keep_described(old, Parts::save(&mut writer));
    let mut saved = Saved::of(std::io::Cursor::new(writer.into_bytes())).expect("it is a snapshot");
    let renamed = flag.strip_prefix("--rename ").and_then(|it| it.split_once('='));
    saved.rename(&Vec::from_iter(renamed.map(|(old, new)| (old.into(), new.into())))).expect("it has that state");
    let mut settings = Loading::take_over(Vec::new(), 0, &[]);
    adapt(&mut settings, &mut saved);
    let mut loading = Loading::take_over(vec![saved], 0, &described_streams(new));
    loading.lacks_first_member = settings.lacks_first_member;
    loading.drop_streams(&Vec::from_iter(flag.strip_prefix("--drop ").map(String::from)));
    keep_described(new, Parts::load(&mut loading));
    let refused = loading.into_taken().into_iter().filter(|it| it.outcome == Outcome::Refused);
    refused.map(|it| (it.stream.part, it.why)).collect()
}

fn of_release(_: &mut Loading, saved: &mut Saved) {
    saved.sections.retain(|it| it.title.name != super::SECTION);
}

/// Each change could be an unedited upgrade, or an edit that needs elements which a plan of 0.1.5 has not stored.
#[test]
fn a_state_that_a_release_may_have_changed_needs_a_confirmation() {
    let (join, fold) = (json!({ "name": "j", "op": "join" }), json!({ "name": "a", "op": "fold" }));
    let other_fold = json!({ "name": "b", "op": "fold", "meaning": 2, "entry": "String" });
    let removed = json!({ "name": "u", "op": "unique", "premise": 1, "is_omitted": true });
    let copy = json!({ "name": "sent_unique", "op": "unique" });
    let cases = [
        (&join, vec![json!({ "name": "j", "op": "join", "meaning": 2 })], "--rename j=j"),
        (&join, vec![json!({ "name": "j", "op": "join", "may_hide_stage": true })], "--rename j=j"),
        (&fold, vec![fold.clone(), json!({ "name": "u", "op": "unique", "premise": 1 })], "--drop u"),
        (&fold, vec![fold.clone(), removed], "--drop u"),
        (&fold, vec![fold.clone(), other_fold], "--drop b"),
        (&copy, vec![json!({ "name": "u", "op": "unique" })], "--rename sent_unique=u"),
    ];
    for (old, new, flag) in cases {
        let old = std::slice::from_ref(old);
        let found = refusals(old, &new, "", of_release);
        assert!(
            matches!(&found[..], [(part, why)] if part == SectionHeader::UNVERIFIED && why.contains(flag)),
            "{found:?}"
        );
        assert_eq!(refusals(old, &new, flag, of_release), []);
        assert_eq!(refusals(old, old, "", of_release), []);
        assert_eq!(refusals(old, &new, "", |_, _| {}), [], "this release records what its plans omit");
    }
}

/// Its plan may have moved or removed a `unique`, because that needs no new closure.
#[test]
fn only_the_joins_of_a_rust_program_need_no_confirmation() {
    let of_rust = |loading: &mut Loading, saved: &mut Saved| {
        of_release(loading, saved);
        saved.sections.iter_mut().for_each(|it| it.title.place = "events.rs:52".into());
    };
    let (join, moved) = (json!({ "name": "j", "op": "join" }), json!({ "name": "sent_unique", "op": "unique" }));
    let (changed, own) = (json!({ "name": "j", "op": "join", "meaning": 2 }), json!({ "name": "u", "op": "unique" }));
    let (old, new) = ([join, moved], [changed, own]);
    assert_eq!(refusals(&old, &new, "", of_release).len(), 2);
    let found = refusals(&old, &new, "", of_rust);
    assert!(matches!(&found[..], [(_, why)] if why.contains("--rename sent_unique=u")), "{found:?}");
    let removed = json!({ "name": "once", "op": "unique", "meaning": 3, "premise": 1 });
    let found = refusals(&old, &[&new[..], &[removed]].concat(), "--rename sent_unique=u", of_rust);
    assert!(matches!(&found[..], [(_, why)] if why.contains("--drop once")), "{found:?}");
}

#[test]
fn a_join_that_a_release_has_renamed_is_not_advised_to_start_empty() {
    let (old, new) =
        ([json!({ "name": "large", "op": "join" })], [json!({ "name": "pairs", "op": "join", "meaning": 2 })]);
    let found = refusals(&old, &new, "", of_release);
    assert!(matches!(&found[..], [(_, why)] if why.contains("`--rename large=pairs`")), "{found:?}");
    assert_eq!(refusals(&old, &new, "--rename large=pairs", of_release), []);
}

#[test]
fn other_members_decide_about_a_merge_if_the_first_is_lost() {
    let own = |name| json!({ "name": name, "op": "unique", "unshared": ["elsewhere"] });
    let shared = |name| json!({ "name": name, "op": "unique", "is_omitted": true, "holder": "a" });
    let (old, new) = ([own("a"), own("b")], [json!({ "name": "a", "op": "unique" }), shared("a"), shared("b")]);
    assert_eq!(refusals(&old, &new, "", |_, _| {}), []);
    let found = refusals(&old, &new, "", |loading, _| loading.lacks_first_member = true);
    assert!(found.iter().any(|(_, why)| why.contains("another history")), "{found:?}");
}
