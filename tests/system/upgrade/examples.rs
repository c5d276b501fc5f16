//! Every example has the same states as written and as planned, so it can be migrated in both directions.

use super::states;
use crate::support::runs::{cache, runner};
use crate::support::{command, names_in, run, utf8};
use std::collections::BTreeMap;
use std::path::Path;

/// Returns the semantic hash and the entry type of each state in a generated workspace, by its location, name and section.
///
/// Checks that the partitioning of every state is known.
fn kept(workspace: &Path) -> BTreeMap<[String; 3], [String; 2]> {
    let mut found = BTreeMap::new();
    for krate in std::fs::read_dir(workspace).expect("it was written").flatten() {
        let text = std::fs::read_to_string(krate.path().join("src/lib.rs")).unwrap_or_default();
        for stream in text.split("suki_runtime::keep::Stream {").skip(1) {
            let (stream, kept) = stream.split_once("},").expect("it has an end");
            let field = |name: &str| {
                let (_, value) = stream.split_once(&format!("{name}: \"")).expect("it has this field");
                value.split_once("\",\n").expect("it is a text").0.to_string()
            };
            let share = kept.split(");\n        parts").next().unwrap_or_default();
            assert!(!share.contains("Share::Unknown"), "{}: {stream}{share}", krate.path().display());
            let (_, meaning) = stream.split_once("meaning: ").expect("it has one");
            let meaning = meaning.split(',').next().unwrap_or_default().to_string();
            let of = format!("{} {}", field("op"), field("entry"));
            found.insert(["location", "name", "part"].map(field), [meaning, of]);
        }
    }
    found
}

// The plan of `auction`, which is no example, divides a map that is the state of one `scan`.
cases! {
    check: auction cart documents echo gossip_membership kvs lock_service multipaxos paxos primary_backup raft reliable_broadcast
    store tiers token_ring total_order transitive_closure two_pc voting word_count
}

fn check(name: &str) {
    let home = if name == "auction" { "optimizer/tests/programs" } else { "examples" };
    let file = format!("{home}/{name}.ir");
    let [source, plan] = ["source", "plan"].map(|which| states(&format!("example-{name}-{which}")));
    run(command(&[&file, "--emit", &format!("rust={}", utf8(&plan))]).env("SUKI_CACHE", cache())).succeeds();
    // The workspace is generated, and its build fails at once.
    let unbuilt = run(runner(&[&file, "--plan", "source", "--out", utf8(&source)]).env("CARGO", "/bin/false"));
    assert!(unbuilt.stderr.contains("cargo could not build"), "{unbuilt:?}");
    let (written, planned) = (kept(&source), kept(&plan));
    // These bounds show that `kept` still recognizes the generated code.
    let count_min = match name {
        "echo" => 0,
        "multipaxos" | "paxos" | "store" => 6,
        _ => 1,
    };
    assert!(written.len() >= count_min, "{written:?}");
    // A plan may compute a stream in several places, whose states are one.
    for (states, others) in [(&written, &planned), (&planned, &written)] {
        for (state, of) in states {
            let is_there = others.get(state).is_some_and(|it| it[1] == of[1]) || others.values().any(|it| it == of);
            assert!(is_there, "{state:?} {of:?}, but {others:?}");
        }
    }
}

#[test]
fn no_example_is_left_out() {
    for name in names_in("examples", ".ir") {
        assert!(NAMES.contains(&name.as_str()), "add {name} to the cases");
    }
}
