//! Edits of small programs, whose plans and rule instances have the form that 0.1.5 stores.

use super::*;
use crate::service::origin::Flags;
use crate::service::stored::Stored;
use serde_json::{Value, json};

fn program(body: &str) -> Program {
    let text = format!(
        r#"process a; external clients; const MIN: u64 = 1;
        let x = clients.input::<u64>("x").send(a); let y = clients.input::<u64>("y").send(a);
        {body} clients.output("out", out); clients.output("echo", x.union(y));"#
    );
    recheck::valid(&text).expect(body)
}

/// Returns the `plan.ir` of a release that has applied `rule` to the term with the last of these `heads`.
fn released(source: &str, plan: &str, rule: &str, heads: &[Value]) -> String {
    let term = |(at, head): (usize, &Value)| json!({ "head": head, "children": Vec::from_iter(at.checked_sub(1)) });
    let instance = heads.len().checked_sub(1).map(|left| json!({ "rule": rule, "left": left, "right": 0 }));
    let certificate = json!({
        "version": 1, "terms": Vec::from_iter(heads.iter().enumerate().map(term)), "instances": Vec::from_iter(instance),
        "variables": [], "origins": [], "placements": [],
    });
    let origin = json!({ "program": hash(&program(source)), "flags": {}, "certificate": certificate });
    format!("{}\n// ---- Origin, format 1: {origin}\n", program(plan))
}

/// Returns the `plan.ir` after the current release has run `plan` for `source` on the data of `old`.
fn reopened(old: &str, source: &str, plan: &str) -> String {
    let narrowed =
        check(old, &program(source), &StreamChanges::default()).unwrap_or_else(|it| panic!("{}", it.message));
    Stored { plan: program(plan), flags: Flags::new(), certificate: None }.text(&program(source), &narrowed)
}

/// Returns the refusal, or an empty string. `flag` is the argument of `--rename` or `--drop`.
fn refused(old: &str, new: &str, flag: &str) -> String {
    let (rename, drop) = [flag.to_string()].into_iter().partition(|it| it.contains('='));
    check(old, &program(new), &StreamChanges { drop, rename }).err().map_or(String::new(), |it| it.message)
}

const TWINS: &str = "let own = x.unique(); let twin = x.unique(); let third = y.unique();
    let out = own.union(twin.map(|x| (x.0, 0u64))).union(third);";
const MERGED: &str =
    "let own = x.unique(); let third = y.unique(); let out = own.union(own.map(|x| (x.0, 0u64))).union(third);";

#[test]
fn a_merged_state_must_stay_equal_until_it_has_its_own_copy() {
    let old = released(TWINS, MERGED, "", &[]);
    for edit in ["twin = y", "twin = x.map(|x| (x.0, x.1 as u8))"].map(|it| TWINS.replace("twin = x", it)) {
        for old in [&old, &reopened(&old, TWINS, MERGED)] {
            assert!(refused(old, &edit, "").contains("merged `twin` with `own`"), "{edit}");
            assert_eq!(refused(old, &edit, "twin"), "");
        }
        assert_eq!(refused(&reopened(&old, TWINS, TWINS), &edit, ""), "");
        assert_eq!(refused(&released(MERGED, MERGED, "", &[]), &edit, ""), "", "it ran as written");
    }
    assert_eq!(refused(&old, &TWINS.replace("0u64", "1u64"), ""), "");
    assert_eq!(refused(&old, &TWINS.replace("= x.", "= x.filter(|x| x.1 > 0)."), ""), "");
}

#[test]
fn the_operators_before_a_removed_unique_must_stay() {
    let source =
        "let own = x.unique(); let once = own.filter(|x| x.1 > MIN).unique(); let out = once.map(|x| (x.0, 0u64));";
    let heads = [json!({ "Stateless": [{ "Filter": "|x| x.1 > MIN" }] }), json!({ "Keyed": "Unique" })];
    let old = released(source, &source.replace(").unique()", ")"), "unique-elimination", &heads);
    for (from, to) in [("> MIN", "> 0"), ("= x.", "= y."), (".filter(|x| x.1 > MIN)", "")] {
        assert!(refused(&old, &source.replace(from, to), "").contains("removed `once`"), "{from}");
        assert_eq!(refused(&old, &source.replace(from, to), "once"), "");
    }
    assert_eq!(refused(&old, &source.replace("0u64", "1u64"), ""), "");
}

#[test]
fn a_filter_that_was_moved_before_a_join_must_stay_under_later_plans_too() {
    let source = "let both = x.join(y); let out = both.filter(|(_, (l, _))| *l > MIN).map(|x| (x.0, 0u64));";
    let plan = "let both = x.filter(|x| x.1 > MIN).join(y); let out = both.map(|x| (x.0, 0u64));";
    let old = released(
        source,
        plan,
        "filter-before-join",
        &[json!({ "Stateless": [{ "Filter": "|(_, (l, _))| *l > MIN" }] })],
    );
    let unrelated = source.replace("0u64", "1u64");
    for old in [&old, &reopened(&old, source, source), &reopened(&old, &unrelated, &unrelated)] {
        for edit in [source.replace("> MIN", "> 0"), format!(r#"{source} clients.output("all", both);"#)] {
            assert!(refused(old, &edit, "").contains("before a join"), "{edit}");
            assert_eq!(refused(old, &edit, "both=both"), "");
        }
    }
    assert!(refused(&old.replace("u64 = 1", "u64 = 2"), &unrelated, "").contains("before a join"));
    assert_eq!(refused(&old, plan, ""), "");
}

#[test]
fn each_of_several_joins_must_keep_its_own_filter() {
    let (strict, wide) = ("|(_, (l, _))| *l > MIN", "|(_, (l, _))| *l > 0");
    let version = |one: &str, two: &str| {
        format!("let one = x.join(y); let two = y.join(x); let out = one.filter({one}).union(two.filter({two}));")
    };
    let plan = "let one = x.filter(|x| x.1 > MIN).join(y); let two = y.join(x); let out = one.union(two);";
    for source in [version(strict, strict), version(strict, wide)] {
        let old = released(&source, plan, "filter-before-join", &[json!({ "Stateless": [{ "Filter": strict }] })]);
        let (recorded, edit) = (reopened(&old, &source, &source), version(wide, strict));
        for old in [&old, &recorded] {
            for flag in ["", "two", "two=two"] {
                assert!(refused(old, &edit, flag).contains("before a join"), "{source} {flag}");
            }
            assert_eq!(refused(old, &edit, "one=one"), "");
            assert!(refused(old, &edit.replace("one", "first"), "").contains("before a join"));
            let copied = format!(r#"{source} clients.output("all", x.join(y));"#);
            assert!(refused(old, &copied, "").contains("before a join"));
        }
        assert_eq!(refused(&recorded, &format!(r#"{source} clients.output("other", y.join(y));"#), ""), "");
    }
}

#[test]
fn an_added_state_does_not_inherit_the_copy_at_a_sender() {
    let source = "cluster c[2]; let seen = x.broadcast(c); let out = seen.send(a).map(|x| x.1).unique();";
    let plan = source.replace("seen.send", "seen.unique().send");
    let old = released(source, &plan, "combine-early", &[json!({ "Keyed": "Unique" })]);
    let edit = format!(r#"{source} let own = seen.unique(); clients.output("own", own.send(a).map(|x| x.1));"#);
    assert!(refused(&old, &edit, "").contains("`own` could start with"));
    assert_eq!(refused(&old, &edit, "out_unique=own"), "");
    assert_eq!(refused(&reopened(&old, source, source), &edit, ""), "");
    assert_eq!(refused(&old, &format!(r#"{source} clients.output("other", y);"#), ""), "");
}

#[test]
fn no_edit_leads_to_a_plan_that_combines_early() {
    let accepted = ["unique-early", "combine-early"].map(|rule| {
        let origin = Origin::of(&released(MERGED, MERGED, rule, &[json!({ "Keyed": "Unique" })]));
        let certificate = origin.and_then(|it| it.certificate).expect("it has one");
        let stored = [Some(MERGED), Some(TWINS), None].map(|old| old.map(|old| released(old, old, "", &[])));
        stored.map(|text| check_new_plan(text.as_deref(), &program(MERGED), &certificate).is_ok())
    });
    assert_eq!(accepted, [[true; 3], [true, false, false]]);
}

#[test]
fn a_sequencer_that_the_library_has_added_needs_no_confirmation() {
    let paxos = include_str!("../../../examples/paxos.ir");
    let new = recheck::valid(paxos).expect("it is an example");
    // An earlier library has another sequencer, and none for proxies.
    let text = new.to_string().replace("Sequencer::new(self_id())", "Sequencer::start(self_id())");
    let line = text.lines().find(|it| it.contains("Sequencer::proxy(self_id())")).expect("it has proxies");
    let origin = json!({ "program": "another", "flags": {}, "certificate": null });
    let plan = text.replace(line, ".values().flat_map(|_| Vec::new()).key_by(|_| 0)");
    let old = format!("{plan}\n// ---- Origin, format 1: {origin}\n");
    assert!(is_comparable(&old));
    let refusal = |new: &Program| check(&old, new, &StreamChanges::default()).err().map(|it| it.message);
    assert_eq!(refusal(&new), None);
    let own = recheck::valid(&new.to_string().replace("Sequencer::proxy(self_id())", "Own::new()"));
    assert!(refusal(&own.expect("it is valid")).is_some_and(|it| it.contains("merged `proxy_steps_scan`")));
}
