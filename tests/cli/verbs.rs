//! What all verbs have in common, and `check`.

use crate::support::{suki_opt, with_stdin};

#[test]
fn flags_of_planning_are_not_flags_of_verbs() {
    let run = suki_opt(&["--max-machines", "3", "check", "examples/voting.ir"]);
    run.refuses(2, &["only --message-format and --color may come before `check`"]);
    suki_opt(&["examples/voting.ir", "check", "examples/voting.ir"]).refuses(2, &["may come before `check`"]);
    suki_opt(&["check", "examples/voting.ir", "--emit", "ir"]).refuses(2, &["--emit"]);
    let run = suki_opt(&["--message-format", "short", "check", "tests/errors/cycle.ir"]);
    run.refuses(1, &["tests/errors/cycle.ir:7:20: error[S0011]"]);
}

#[test]
fn a_misspelled_command_names_the_right_one() {
    suki_opt(&["chekc"]).refuses(2, &["did you mean `suki-opt check`?"]);
    suki_opt(&["verfy", "examples/voting.ir", "--requests", "3"]).refuses(2, &["did you mean `suki-opt verify`?"]);
}

#[test]
fn check_says_what_is_wrong_with_every_file() {
    let run = suki_opt(&["check", "examples/voting.ir", "examples/paxos.ir"]);
    assert_eq!((run.code, run.stdout.as_str(), run.stderr.as_str()), (0, "", ""));
    let run = suki_opt(&["check", "tests/errors/cycle.ir", "examples/voting.ir", "tests/errors/several.ir"]);
    let expected =
        ["error[S0011]", "--> tests/errors/cycle.ir:7:20", "error[S0003]", "error: 4 errors in 2 of 3 files"];
    run.refuses(1, &expected);
    suki_opt(&["check", "tests/errors/cycle.ir"]).refuses(1, &["error: tests/errors/cycle.ir has 1 error\n"]);
    suki_opt(&["check", "nowhere.ir", "tests/errors/cycle.ir"]).refuses(2, &["could not read nowhere.ir"]);
    with_stdin(&["check", "-"], b"process").refuses(1, &["--> <stdin>:1:"]);
    suki_opt(&["check"]).refuses(2, &["FILE"]);
}

#[test]
fn rules_are_shown_with_their_theorems() {
    let expected = [
        "push-down: stateless(p, hop(x)) = hop(stateless(p, x))\n",
        "\n  if          the sender is a process",
        "  kind        equal\n",
        "# fusion\n\nfuse: hop from A to B => a queue",
        "  otherwise   flat_map(x -> [x, x]) moved to the sender",
        "  conditions  one-output-per-input, own-id-stays, transparent-types, total-closures\n",
        "  theorem     push_down\n",
    ];
    suki_opt(&["rules"]).succeeds_quietly().prints(0, &expected);
    let short = suki_opt(&["rules", "--message-format", "short"]).stdout;
    assert!(
        short.contains("gather: equal: at(root, one, x) => the channels from at(helper, d, x) [gather]\n"),
        "{short}"
    );
    let json = suki_opt(&["rules", "--message-format", "json"]).stdout;
    let rules: Vec<serde_json::Value> = json.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect();
    assert_eq!((rules.len(), short.lines().count()), (suki_rewrites::rules().len(), rules.len()));
    for rule in &rules {
        let words = ["name", "strength", "statement", "condition", "reason", "counter_example", "theorem"];
        assert!(words.iter().all(|field| rule[field].is_string()) && rule["conditions"].is_array(), "{rule}");
    }
    let names: Vec<&str> = rules.iter().filter_map(|rule| rule["name"].as_str()).collect();
    assert!(names.contains(&"implement-quorum") && names.contains(&"fuse"), "{names:?}");
}
