//! Rates and sizes that are counted in a simulated run.

use crate::support::runs::cache;
use crate::support::{Run, command, run, scratch};
use serde_json::Value;

/// Sends every tenth request to an expensive auditor, with a text of 100 bytes.
const AUDITED: &str = r#"process server; process auditor; external clients;
    let requests = clients.input::<u64>("requests").send(server);
    let shared = requests.map(|(_, n)| (n, n > 7));
    let samples = shared.filter(|(n, _)| n % 10 == 0).map(|_| "x".repeat(100));
    let audited = samples.send(auditor).inspect(#[cost_ns(50000)] |text| text.clone());
    let replies = requests.filter(#[cost_ns(20000)] |(_, n)| *n < u64::MAX);
    clients.output("replies", replies);
    workload { drive("requests", |i, _| i); answer("requests", "replies", |request, reply| request == reply); }"#;

fn succeeded(name: &str, text: &str, args: &str) -> Run {
    let file = scratch(&format!("{name}.ir"), text);
    run(command(&Vec::from_iter(args.split(' '))).arg(file).env("SUKI_CACHE", cache())).succeeds()
}

#[test]
fn counts_give_the_plan_of_the_true_rates_and_verify_checks_it() {
    let report = |text: &str, args: &str| -> Value {
        let args = format!("{args} --max-machines 5 --message-format json");
        serde_json::from_str(&succeeded("audited", text, &args).stdout).expect("one object")
    };
    let declared = report(&AUDITED.replace("let samples", "#[rate(0.1)] #[bytes(108)] let samples"), "plan");
    let (derived, counted) = (report(AUDITED, "plan"), report(AUDITED, "plan --rates counted"));
    assert_eq!([&derived["guessed_rates"], &counted["guessed_rates"]], [1, 0]);
    assert_eq!(counted["before"], declared["before"]);
    assert_eq!(counted["plan_hash"], declared["plan_hash"]);
    assert_ne!(counted["plan_hash"], derived["plan_hash"]);

    // An `Ordering` has no encoding, so its stream is counted without a size.
    assert_eq!(report(&AUDITED.replace("n > 7", "n.cmp(&7)"), "plan --rates counted")["before"], declared["before"]);

    let verified = report(AUDITED, "verify --states 100 --schedules 2 --compare 1 --seeds 2");
    assert_eq!((&verified["plan_hash"], verified["rates"].as_str()), (&counted["plan_hash"], Some("counted")));
}

#[test]
fn a_program_that_stops_answering_keeps_its_derived_rates() {
    let planned = succeeded("unanswering", &AUDITED.replace("u64::MAX", "50"), "plan --rates counted");
    assert!(planned.stderr.contains("is still waiting") && planned.stdout.contains("guessed"), "{planned:?}");
}
