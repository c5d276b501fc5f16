//! `verify` passes only on evidence, and says what it has not checked.

use super::verify;
use crate::program::Compiled;
use crate::support::{read, scratch};
use harness::write;
use serde_json::Value;

fn report(args: &[&str]) -> Value {
    verify(&[&["--message-format=json", "--compare=0"], args].concat()).json()
}

fn file(name: &str, text: &str) -> String {
    scratch(name, text).display().to_string()
}

/// A server that answers each request after `DELAY` timer events. `EDIT` stands for a change of its replies.
const DELAYED: &str = r#"const DELAY: u64 = 300;
    process server; external clients;
    enum Event { Request(ClientId, u64), Tick }
    let requests = clients.input::<u64>("requests").send(server);
    clients.output("receipts", requests);
    let due: (ClientId, u64) = requests.map(|(client, id)| Event::Request(client, id))
        .union(server.interval(100ms).map(|_| Event::Tick))
        .arrival_order()
        .scan(|| (0u64, Vec::new()), |(now, waiting), event, out| match event {
            Event::Request(client, id) => waiting.push((client, id)),
            Event::Tick if *now >= DELAY => out.append(waiting),
            Event::Tick => *now += 1,
        });
    clients.output("late", due.map(|(client, id)| (client, id EDIT)));
    workload { drive("requests", |i, _| i); }"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn a_plan_without_a_certificate_must_use_every_channel() {
    let [source, right, wrong] = [("source", ""), ("right", "+ 0"), ("wrong", "+ 1")]
        .map(|(name, edit)| file(&format!("delayed_{name}.ir"), &DELAYED.replace("EDIT", edit)));
    let unreached = report(&["--plan", &wrong, &source]);
    assert_eq!(unreached["verdict"], "inconclusive");
    assert_eq!(unreached["summary"], "the plan has no certificate, and no compared run has used \"late\"");
    assert_eq!(report(&["--set=DELAY=2", "--plan", &wrong, &source])["verdict"], "failed");
    assert_eq!(report(&["--set=DELAY=2", "--plan", &right, &source])["verdict"], "passed");
}

#[test]
#[ignore = "slow: builds its own program"]
fn runs_without_a_reply_prove_nothing() {
    let text = DELAYED.replace("EDIT", "").replace(r#"clients.output("receipts", requests);"#, "");
    let source = file("delayed_only.ir", &text.replace("300", "1"));
    let verdict = |beats| report(&["--beats", beats, "--plan", &source, &source])["refinement"]["verdict"].clone();
    assert_eq!([verdict("1"), verdict("2")], ["sampled", "proven"]);
}

#[test]
#[ignore = "slow: builds its own program"]
fn a_local_stream_without_serde_is_still_simulated() {
    let text = r#"process server; external clients;
        let requests = clients.input::<u64>("requests").send(server);
        let iterators = requests.map(|(client, id)| (client, std::iter::once(id)));
        clients.output("replies", iterators.map(|(client, ids)| (client, ids.sum::<u64>())));
        workload { drive("requests", |i, _| i); answer("requests", "replies", |request, reply| request == reply); }"#;
    let found = report(&["--seeds", "5", "--max-machines=1", &file("without_serde.ir", text)]);
    assert_eq!([&found["verdict"], &found["refinement"]["verdict"]], ["passed", "skipped"], "{found}");
    assert!(found["summary"].as_str().is_some_and(|it| it.contains("in `iterators` lacks serde")), "{found}");
    assert_eq!(found["simulation"][1]["checked"][0], "answers");
}

#[test]
#[ignore = "slow: builds its own program"]
fn a_classic_bug_of_paxos_is_shown_in_100_lines() {
    let text = read("examples/multipaxos.ir");
    let lowest =
        file("lowest_ballot.ir", &text.replace("other.ballot < proposal.ballot", "other.ballot > proposal.ballot"));
    let run = verify(&["--seeds", "500", "--states=1", "--schedules=1", "--compare=0", "--plan", &lowest, &lowest]);
    assert!(run.code == 1 && run.stdout.contains("#[agree(slot -> value)] of `majorities` does not hold"), "{run:?}");
    assert!(run.stdout.lines().count() <= 100, "{}", run.stdout);
}

#[test]
fn a_program_in_rust_is_verified_with_its_stored_plan_or_a_new_one() {
    let program = Compiled::example("suki-begin", scratch("verified", "").with_extension("plan"));
    let _ = std::fs::remove_file(&program.plan);
    let verify = || program.run(&["verify", "--seeds", "5"]);
    let new = verify().succeeds().text();
    for words in [
        "begin passed: the certificate holds",
        "a new plan",
        "as written: 5 seeds",
        "as planned: 5 seeds",
        "not compared",
    ] {
        assert!(new.contains(words) && !program.plan.exists(), "`{words}`: {new}");
    }
    program.plan("6");
    assert!(verify().succeeds().text().contains("verified.plan"));
    let text = read(&program.plan);
    let (source, plan) = text.split_once("// ---- The plan.").expect("the plan follows its source");
    assert!(plan.contains("request.id)"), "{plan}");
    write(&program.plan, format!("{source}// ---- The plan.{}", plan.replace("request.id)", "request.id + 1)")));
    verify().exits(1, "the checker has no proof");
}
