//! What a seed prints: the same every time, and small where it fails.

use crate::support::{changed, read, run, scratch, suki_opt};
use crate::{root, simulate};

#[test]
fn a_seed_has_one_trace() {
    let voting = root().join("examples/voting.ir");
    let trace = || {
        run(&mut simulate(std::slice::from_ref(&voting), &["--plan", "source", "--seed", "7", "--trace"])).succeeds()
    };
    let words =
        ["client 0             asks       requests", "leader/0/0           receives", "Vote { id: ", "no violations"];
    assert_eq!(trace().prints(0, &words).stdout, trace().stdout);
}

/// Closures may list a `HashMap`.
#[test]
fn maps_have_one_order() {
    let text = "use std::collections::HashMap;\nprocess server;\nexternal clients;\n\
        let asked = clients.input::<u64>(\"in\").send(server);\n\
        clients.output(\"out\", asked.map(|(client, id)| {\n\
            let all = (0..100u64).map(|key| (key, id)).collect::<HashMap<u64, u64>>();\n\
            (client, (id, all.into_keys().collect::<Vec<u64>>()))\n\
        }));\n\
        workload { drive(\"in\", |i, rng| i); answer(\"in\", \"out\", |id, (reply, _)| id == reply); }\n";
    let file = scratch("maps.ir", text);
    let trace = || run(&mut simulate(std::slice::from_ref(&file), &["--plan", "source", "--seed", "7", "--trace"]));
    assert_eq!(trace().prints(0, &["out"]).stdout, trace().stdout);
}

#[test]
fn what_fails_is_shrunk_and_said() {
    let edit = ("\"replies\", replies);", "\"replies\", replies.filter(|(_, id)| *id % 8 != 7));");
    let file = scratch("forgetful.ir", changed(&read("examples/voting.ir"), &[edit]));
    let flags = ["--plan", "source", "--seeds", "200", "--jobs", "2", "--message-format", "json"];
    let report = run(&mut simulate(&[file], &flags)).exits(1, "").json();
    assert_eq!((&report["program"], &report["plan"]), (&"forgetful".into(), &"source".into()));
    assert!(report["seeds"].as_u64() > Some(0) && report["steps"].as_u64() > Some(0), "{report}");
    assert!(report["faults"]["pause"].is_u64(), "{report}");
    let violated = &report["violations"][0];
    assert_eq!(violated["oracle"], "lost", "{violated}");
    assert!(violated["seed"].is_u64(), "{violated}");
    let steps = |at: usize| violated["steps"][at].as_u64().expect("it is a count");
    // Eight requests, each to three participants and back.
    assert!(steps(1) <= steps(0) && steps(1) < 150, "{:?}", violated["steps"]);
    let trace = violated["trace"].as_array().expect("it is there");
    assert!(trace.iter().any(|line| line.as_str().is_some_and(|line| line.contains("asks"))), "{trace:?}");
}

#[test]
fn wrong_flags_are_named() {
    let check = |args: &[&str], expect| suki_opt(&[&["simulate", "examples/echo.ir"], args].concat()).exits(2, expect);
    check(&["--set", "N=3"], "has no constant `N`");
    check(&["--seed", "1", "--seeds", "2"], "cannot be used with");
    check(&["--plan", "both", "--jobs", "0"], "0 is not in 1..");
}
