//! Migrations to an edited program.

use super::*;

/// Migrates the entry `(7, 3)` from `old` to `new`, which the lists describe. Returns the outcome with its reason or warnings.
fn edited([old, new]: [(&'static Stream, &str); 2], is_confirmed: bool) -> (Outcome, String) {
    let keep = |parts: &mut Parts<'_>, (stream, list), entries: &mut Vec<(u64, u64)>| {
        parts.states(list)?;
        parts.of(stream);
        parts.table("", entries, &|_| Share::All)
    };
    let mut loading = Loading::take_over(vec![written(|parts| keep(parts, old, &mut vec![(7, 3)]))], 0, &[new.0]);
    loading.renamed.extend(is_confirmed.then(|| (old.0.name.into(), new.0.name.into())));
    keep(&mut Parts::load(&mut loading), new, &mut Vec::new()).expect("the lists are valid");
    let taken = loading.into_taken().remove(0);
    (taken.outcome, taken.why)
}

#[test]
fn a_flag_confirms_a_changed_key_but_not_another_quorum() {
    const OLD: Stream = described("votes", "quorum", "|x| x.slot, 2 votes", "");
    static VARIABLE: Stream = Stream { key: "|vote| vote.slot, 2 votes", meaning: 2, ..OLD };
    static FIELD: Stream = Stream { key: "|x| x.index, 2 votes", meaning: 2, ..OLD };
    static SIZE: Stream = Stream { key: "|x| x.slot, 3 votes", meaning: 2, ..OLD };
    let is_kept = |new| [false, true].map(|flag| edited([(&OLD, "[]"), (new, "[]")], flag).0 == Outcome::Changed);
    static RENAMED: Stream = Stream { name: "ballots", ..FIELD };
    assert_eq!(edited([(&OLD, "[]"), (&RENAMED, "[]")], true).0, Outcome::Refused, "the flag only moves the state");
    assert_eq!([&VARIABLE, &FIELD, &SIZE].map(is_kept), [[true, true], [false, true], [false, false]]);
}

#[test]
fn an_edited_state_is_found_under_the_name_that_a_plan_of_a_release_gave_it() {
    static OLD: Stream = described("all_ticks_1_max", "max", "", "");
    static NEW: Stream = Stream { name: "replies_max", ..OLD };
    let list = |name: &str, inputs| {
        let hashes = serde_json::json!({ "own": 1, "inputs": inputs, "shape": 0 });
        serde_json::json!([{ "name": name, "location": "server", "op": "max", "meaning": inputs, "hashes": hashes, "readers": 5 }])
            .to_string()
    };
    let outcome = |section: &str| {
        let mut writer = Writer::in_memory();
        writer.value(section, &list(OLD.name, 1)).and_then(|()| writer.begin(&(&OLD).into())).expect("it is in memory");
        writer.entry(&7_u64).and_then(|()| writer.end()).expect("it is in memory");
        let saved = Saved::of(std::io::Cursor::new(writer.into_bytes())).expect("it has sections");
        let mut loading = Loading::take_over(vec![saved], 0, &[&NEW]);
        loading.pair_states(&list(NEW.name, 2)).expect("it is a list");
        loading.into_taken()[0].outcome
    };
    assert_eq!(
        ["the lineage of states, version 1", crate::keep::identity::SECTION].map(outcome),
        [Outcome::Changed, Outcome::New]
    );
}

/// Returns a list with the state `sums`, whose identity has these further `fields`.
fn with_identity(fields: serde_json::Value) -> String {
    let mut identity =
        serde_json::json!({ "statement": ["totals"], "op": "scan", "label": "totals", "ports": ["a", "b"] });
    identity.as_object_mut().expect("it is an object").extend(fields.as_object().cloned().expect("it is an object"));
    serde_json::json!([{ "name": "sums", "location": "server", "op": "scan", "identity": identity }]).to_string()
}

#[test]
fn a_state_keeps_all_that_gives_its_entries_their_meaning() {
    use serde_json::json;
    static SUMS: Stream = described("sums", "scan", "", "");
    let old = with_identity(json!({ "meanings": { "its key": [1] }, "votes": 2 }));
    for (fields, reason) in [
        (json!({ "meanings": { "its key": [1, 2] }, "votes": 2, "ports": ["b", "c"] }), ""),
        (json!({ "meanings": { "its key": [2] }, "votes": 2 }), "compute its key have changed: if its entries"),
        (json!({ "meanings": { "its key": [1] }, "votes": 2, "ports": ["c"] }), "no longer reads the input `a` or `b`"),
        (json!({ "meanings": { "its key": [1] }, "votes": 3 }), "now needs 3 votes: `--drop totals`"),
    ] {
        let (outcome, why) = edited([(&SUMS, &old), (&SUMS, &with_identity(fields))], false);
        assert!((outcome == Outcome::Refused) != reason.is_empty() && why.contains(reason), "{why}");
    }
}

#[test]
fn only_a_confirmation_that_is_needed_counts_as_applied() {
    static SUMS: Stream = described("sums", "scan", "", "");
    let keep = |parts: &mut Parts<'_>, key: u64, entries: &mut Vec<u8>| {
        parts.states(&with_identity(serde_json::json!({ "meanings": { "its key": [key] } })))?;
        parts.of(&SUMS);
        parts.table("", entries, &|_| Share::All)
    };
    for (key, applied) in [(1, 0), (2, 1)] {
        let mut loading = Loading::take_over(vec![written(|parts| keep(parts, 1, &mut vec![7]))], 0, &[&SUMS]);
        loading.renamed.push(("totals".into(), "totals".into()));
        let mut entries = Vec::new();
        keep(&mut Parts::load(&mut loading), key, &mut entries).expect("the lists are valid");
        assert_eq!((entries, loading.misfit(), loading.applied.len()), (vec![7], None, applied));
    }
}

#[test]
fn a_table_whose_keys_become_equal_is_refused() {
    #[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, serde::Deserialize)]
    struct Old {
        customer: u8,
        account: u8,
    }
    #[derive(PartialEq, Eq, PartialOrd, Ord, Serialize, serde::Deserialize)]
    struct New {
        customer: u8,
    }
    static SUMS: Stream = described("sums", "scan", "", "");
    fn keep<K: Ord + Serialize + DeserializeOwned>(
        parts: &mut Parts<'_>,
        types: u64,
        is_whole: bool,
        mut table: BTreeMap<K, u8>,
    ) -> Result<(), KeepError> {
        parts.states(&with_identity(serde_json::json!({ "types": types })))?;
        parts.of(&SUMS);
        if is_whole { parts.part("", &mut (0, table)) } else { parts.table("", &mut table, &|_| Share::All) }
    }
    for is_whole in [false, true] {
        let misfit = |customers: [u8; 2]| {
            let old = (0..2).map(|account| (Old { customer: customers[usize::from(account)], account }, 5)).collect();
            let mut loading = Loading::take_over(vec![written(|parts| keep(parts, 1, is_whole, old))], 0, &[&SUMS]);
            loading.dropped.push("New::account".into());
            keep(&mut Parts::load(&mut loading), 2, is_whole, BTreeMap::<New, u8>::new()).expect("the types fit");
            loading.misfit()
        };
        assert_eq!(misfit([1, 2]), None);
        assert!(misfit([1, 1]).is_some_and(|why| why.contains("would lose entries (1 in")), "{is_whole}");
    }
}

/// Returns the reason why the value `old` is refused as a `New`, if the user has `dropped` this name.
fn misfit_as<New: Default + Serialize + DeserializeOwned>(
    mut old: impl Serialize + DeserializeOwned,
    dropped: &str,
) -> Option<String> {
    static SUMS: Stream = described("sums", "scan", "", "");
    fn keep<T: Serialize + DeserializeOwned>(
        parts: &mut Parts<'_>,
        types: u64,
        value: &mut T,
    ) -> Result<(), KeepError> {
        parts.states(&with_identity(serde_json::json!({ "types": types })))?;
        parts.of(&SUMS);
        parts.part("", value)
    }
    let mut loading = Loading::take_over(vec![written(|parts| keep(parts, 1, &mut old))], 0, &[&SUMS]);
    loading.dropped.push(dropped.into());
    keep(&mut Parts::load(&mut loading), 2, &mut New::default()).expect("the types fit");
    loading.misfit()
}

#[test]
fn a_type_that_changes_a_stored_value_is_refused() {
    #[derive(Default, Serialize, serde::Deserialize)]
    enum Answer {
        #[default]
        No,
        #[serde(other)]
        Unknown,
    }
    assert_eq!(misfit_as::<f32>(0.5_f64, ""), None);
    assert!(misfit_as::<f32>(16_777_217_f64, "").is_some_and(|why| why.contains("`--drop totals/values`")));
    assert_eq!(misfit_as::<f32>(16_777_217_f64, "totals/values"), None);
    assert!(misfit_as::<Answer>("Yes".to_string(), "").is_some_and(|why| why.contains("does not keep \"Yes\"")));
}

#[test]
fn a_lost_field_of_a_tagged_type_is_refused() {
    #[derive(Default, Serialize, serde::Deserialize)]
    #[serde(tag = "kind")]
    enum Account {
        #[default]
        Closed,
        Open {
            sum: Option<u64>,
        },
    }
    let open = |field: &str| serde_json::json!({ "kind": "Open", field: 100 });
    assert_eq!(misfit_as::<Account>(open("sum"), ""), None);
    assert!(misfit_as::<Account>(open("total"), "").is_some_and(|why| why.contains("`--drop totals::total`")));
}

#[test]
fn a_drop_does_not_apply_to_a_confirmed_state_or_to_one_that_has_lost_a_neighbor() {
    static SUMS: Stream = described("sums", "scan", "", "");
    let may_drop = |old: serde_json::Value, is_confirmed: bool| {
        let keep = |parts: &mut Parts<'_>, fields| {
            parts.states(&with_identity(fields))?;
            parts.of(&SUMS);
            parts.part("", &mut 7_u64)
        };
        let mut loading = Loading::take_over(vec![written(|parts| keep(parts, old))], 0, &[&SUMS]);
        loading.renamed.extend(is_confirmed.then(|| ("totals".into(), "totals".into())));
        keep(&mut Parts::load(&mut loading), serde_json::json!({})).expect("the types fit");
        loading.into_taken()[0].has_conflicts
    };
    let other_key = || serde_json::json!({ "meanings": { "its key": [1] } });
    assert_eq!([may_drop(other_key(), false), may_drop(other_key(), true)], [true, false]);
    assert!(!may_drop(serde_json::json!({ "label": "totals:scan" }), false));
}

#[test]
fn a_change_of_the_shards_is_refused_with_its_reason() {
    static SUMS: Stream = described("sums", "scan", "", "");
    let list =
        |shards: &str| format!(r#"[{{"name": "sums", "location": "server", "op": "scan", "shards": {{{shards}}}}}]"#);
    for (old, new, reason) in [
        (r#""get": 1"#, r#""get": 1"#, None),
        (r#""get": 1"#, r#""get": 1, "put": 2"#, None),
        (r#""get": 1, "put": 2"#, r#""get": 1, "put": 3"#, Some("the key of the input `put`")),
        (r#""get": 1"#, r#""read": 2"#, Some("no input has kept its name")),
        ("", r#""get": 1"#, Some("adds shards")),
        (r#""get": 1"#, "", Some("removes the shards")),
    ] {
        // The flag that confirms the key of a state does not apply to shards.
        let (outcome, why) = edited([(&SUMS, &list(old)), (&SUMS, &list(new))], true);
        assert_eq!(outcome == Outcome::Refused, reason.is_some(), "{old} to {new}: {why}");
        assert!(why.contains(reason.unwrap_or_default()), "{why}");
    }
}

#[test]
fn a_flag_confirms_another_key_of_the_shards_but_no_other_function() {
    // `edited` confirms the name of this stream.
    static SUMS: Stream = described("#[shards]", "scan", "", "");
    let list = |key: u64, function: &str| {
        format!(r#"[{{"name": "sums", "location": "server", "op": "scan", "shards": {{"get": {key}}} {function}}}]"#)
    };
    let function =
        |version: u32, layout: u64| format!(r#", "shard_function": {{"version": {version}, "layout": {layout}}}"#);
    for (old, new, reason, may_confirm) in [
        (function(2, 7), function(2, 7), "confirm that with `--rename '#[shards]=#[shards]'`", true),
        (function(2, 7), function(2, 8), "the number of shards or the type", false),
        (function(2, 7), function(1, 8), "remove `remainder`", false),
        (String::new(), function(2, 7), "add `remainder`", false),
        (String::new(), function(1, 7), "run the unedited program once", false),
    ] {
        let migrate = |flag| edited([(&SUMS, &list(1, &old)), (&SUMS, &list(2, &new))], flag);
        assert!(migrate(false).1.contains(reason), "{old} to {new}: {}", migrate(false).1);
        assert_eq!(migrate(true).0 != Outcome::Refused, may_confirm, "{old} to {new}");
    }
}

#[test]
fn each_field_whose_values_would_be_lost_is_refused() {
    #[derive(Default, Serialize, serde::Deserialize)]
    struct Old {
        phone: Option<u8>,
        fax: Option<u8>,
        count: u8,
    }
    #[derive(Default, Serialize, serde::Deserialize)]
    struct New {
        #[serde(alias = "count")]
        total: u8,
    }
    static USER: Stream = described("user", "scan", "", "");
    let old = written(|parts| {
        parts.of(&USER);
        parts.part("", &mut Old { phone: Some(5), fax: None, count: 1 })
    });
    let mut loading = Loading::take_over(vec![old], 0, &[&USER]);
    let mut parts = Parts::load(&mut loading);
    parts.of(&USER);
    parts.part("", &mut New::default()).expect("the types fit");
    let refused = Vec::from_iter(loading.into_taken().into_iter().filter(|it| it.outcome == Outcome::Refused));
    assert!(refused.len() == 1 && refused[0].why.contains("`--drop New::phone`"), "{refused:?}");
}
