//! `simulate` and `verify` find the bugs of a protocol, and show each on one screen.

use crate::support::runs::tool;
use crate::support::scratch;

/// A read is answered without its write-back. The shortest violation is a write and two reads.
const STALE_READ: &str = "tests/system/counterexamples/abd_stale_read.ir";

/// Returns the lines of `text` between two headings.
fn section<'a>(text: &'a str, from: &str, to: &str) -> Vec<&'a str> {
    text.lines().skip_while(|line| *line != from).skip(1).take_while(|line| *line != to).collect()
}

/// Runs a command that must find the stale read, with a diagram. Checks the lines under `heading`, and returns the output.
#[track_caller]
fn check_stale_read(args: &[&str], heading: &str) -> String {
    let diagram = scratch(&format!("stale-{}.svg", args[0]), "").display().to_string();
    let run = tool(&[args, &["--diagram", &diagram, STALE_READ]].concat());
    assert!(run.code == 1 && run.stdout.lines().count() <= 60, "{}{}", run.stdout, run.stderr);
    let operations = section(&run.stdout, heading, "the run:");
    let count = |word: &str| operations.iter().filter(|line| line.contains(word)).count();
    assert_eq!((operations.len(), ["Write(", "Read", "Reply {"].map(count)), (5, [1, 2, 2]), "{}", run.stdout);
    let svg = std::fs::read_to_string(&diagram).expect("it is written");
    assert!(svg.contains("Store {") && svg.matches("class=\"bad\"").count() == 1, "{svg}");
    run.stdout
}

#[test]
#[ignore = "slow: builds its own simulation"]
fn simulate_leads_with_the_operations_of_a_stale_read() {
    let printed =
        check_stale_read(&["simulate", "--survives", "replicas=1", "--build", "dev"], "the operations that conflict:");
    assert_eq!(printed.matches("the run:").count(), 1, "{printed}");
}

#[test]
#[ignore = "slow: builds its own program"]
fn verify_finds_a_stale_read_with_three_requests() {
    let printed = check_stale_read(&["verify", "--requests", "3"], "the requests and replies:");
    assert!(
        printed.contains("violated after") && printed.contains("bounds: 3 requests in 8 combinations"),
        "{printed}"
    );
    let proven = ["of the source\n               proven: all", "bounds: 1 request in 2 combinations"];
    tool(&["verify", "--requests", "1", "--compare", "0", "--seeds", "0", STALE_READ]).prints(0, &proven);
}

/// The server numbers the requests, but its replies may overtake one another. Nine in ten requests are ignored.
#[test]
#[ignore = "slow: builds its own program"]
fn verify_checks_an_invariant_under_every_order_of_replies() {
    let program = r#"process server; external clients;
        let tickets = clients.input::<(u64, bool)>("draws").send(server).filter(|(_, (_, is_wanted))| *is_wanted);
        let numbered = tickets.arrival_order().enumerate().map(|(ticket, (client, (id, _)))| (client, (id, ticket)));
        clients.output("tickets", numbered);
        workload {
            drive("draws", |i, rng| (i, rng.below(10) == 9));
            observe("tickets", bag);
            invariant("tickets", || 0u64, |next, (_, ticket)| { *next += 1; *ticket + 1 == *next });
        }"#;
    let file = scratch("tickets.ir", program).display().to_string();
    let clauses = |requests| {
        let run = tool(&["verify", "--message-format=json", "--compare=0", "--seeds=0", "--requests", requests, &file]);
        (run.code, run.json()["clauses"].take())
    };
    let ((passed, one), (failed, two)) = (clauses("1"), clauses("2"));
    assert_eq!(
        (passed, one["verdict"].as_str(), failed, two["verdict"].as_str()),
        (0, Some("proven"), 1, Some("violated"))
    );
    assert!(
        two["violation"].as_str().is_some_and(|text| text.starts_with("invariant: the invariant at tickets.ir:8")),
        "{two}"
    );
    assert!(two["violation"].as_str().is_some_and(|text| text.contains("does not hold after Tickets((")), "{two}");
}

#[test]
fn every_type_error_is_reported_at_its_expression() {
    let program = r#"process server; external clients;
        let requests = clients.input::<u64>("requests").send(server);
        clients.output("a", requests.map(#[monotone] |(client, id)| (client, // a comment
            id.len())));
        clients.output("b", requests.map(|(client, id)| (client, id.pow("2"))));
        workload { drive("requests", |i, _| i); }"#;
    let file = scratch("mistyped.ir", program).display().to_string();
    tool(&["verify", "--message-format", "short", &file]).reports(1, &["mistyped.ir:4:16:", "mistyped.ir:5:73:"]);
}
