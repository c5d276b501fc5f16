//! What a seed prints: the same every time, and small where it fails.

use crate::support::{run, scratch, suki_opt};
use crate::{root, simulate};
use serde_json::Value;

#[test]
fn a_seed_has_one_trace() {
    let voting = root().join("examples/voting.ir");
    let trace = || {
        let run = run(&mut simulate(std::slice::from_ref(&voting), &["--plan", "source", "--seed", "7", "--trace"]));
        assert_eq!(run.code, 0, "{run:?}");
        run.stdout
    };
    let first = trace();
    assert_eq!(first, trace());
    for words in
        ["client 0             asks       requests", "leader/0/0           receives", "Vote { id: ", "no violations"]
    {
        assert!(first.contains(words), "{words}:\n{first}");
    }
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
    let first = trace();
    assert!(first.code == 0 && first.stdout.contains("out"), "{first:?}");
    assert_eq!(first.stdout, trace().stdout);
}

#[test]
fn what_fails_is_shrunk_and_said() {
    let text = std::fs::read_to_string(root().join("examples/voting.ir")).expect("it is there");
    let lossy = text.replace(
        "clients.output(\"replies\", replies);",
        "clients.output(\"replies\", replies.filter(|(_, id)| *id % 8 != 7));",
    );
    assert_ne!(lossy, text);
    let file = scratch("forgetful.ir", lossy);
    let mut command = simulate(
        std::slice::from_ref(&file),
        &["--plan", "source", "--seeds", "200", "--jobs", "2", "--message-format", "json"],
    );
    let run = run(&mut command);
    assert_eq!(run.code, 1, "{run:?}");
    let report: Value = serde_json::from_str(&run.stdout).expect("it is JSON");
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
    let check = |args: &[&str], expect: &str| {
        let mut all = vec!["simulate", "examples/echo.ir"];
        all.extend(args);
        let run = suki_opt(&all);
        assert!(run.code == 2 && run.stderr.contains(expect), "{args:?}: {run:?}");
    };
    check(&["--set", "N=3"], "has no constant `N`");
    check(&["--seed", "1", "--seeds", "2"], "cannot be used with");
    check(&["--plan", "both", "--jobs", "0"], "0 is not in 1..");
}
