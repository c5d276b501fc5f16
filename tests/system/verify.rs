//! `suki-opt verify`: what it says of a plan that is right, and of one that is wrong.

mod evidence;
mod schedules;

use crate::support::runs::cache;
use crate::support::{
    Run, changed, check_golden, command, copy_executable, progress, read, run, scratch, without_compiler,
};
use serde_json::Value;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

fn verify(args: &[&str]) -> Run {
    let mut all = vec!["verify"];
    // Simulations take as long as all else together.
    if !args.contains(&"--seeds") {
        all.extend(["--seeds", "0"]);
    }
    all.extend(args);
    run(command(&all).env("SUKI_CACHE", cache()))
}

/// Returns the text of `voting.ir`, in which two of the three votes suffice.
fn voting_by_majority() -> String {
    changed(&read("examples/voting.ir"), &[("votes.quorum(|vote| vote.id, N)", "votes.quorum(|vote| vote.id, 2)")])
}

#[test]
fn a_plan_that_is_found_is_proven_within_bounds() {
    let report = verify(&["--message-format", "json", "examples/voting.ir"]).succeeds().json();
    assert_eq!(report["certificate"]["verdict"], "accepted");
    assert_eq!(report["refinement"]["verdict"], "proven");
    assert!(report["refinement"]["states"].as_u64().is_some_and(|states| states > 1), "{report}");
    assert_eq!(report["simulation"], Value::Null);
    assert_eq!(report["refinement"]["property"], "the plan refines the source");
    assert_eq!(report["generated"]["plan"], "source");
    assert_eq!(report["simulation_skipped"], "--seeds is 0");
}

#[test]
fn the_report_names_the_property_and_the_program_of_each_check() {
    let expected = [
        "refinement   of the source by the plan\n               proven: all",
        "bounds: 2 requests in ",
        "voting passed: the source matched every run of the plan.\n  coverage     the plan answered ",
        "code         of the source matches",
        "of the plan matches",
        "voting, optimised: 5 seeds",
        "clauses      skipped: the workload has no `linearizable` or `invariant` clause",
        "`proven` holds only within the bounds above",
    ];
    verify(&["--seeds", "5", "--compare", "1", "--plan", "examples/voting.ir", "examples/voting.ir"])
        .prints(0, &expected);
}

#[test]
fn skipping_every_check_of_behavior_fails() {
    let run = verify(&["--message-format", "json", "--requests", "0", "--compare", "0", "examples/voting.ir"]);
    let report = run.exits(1, "the plan was not run").json();
    assert_eq!(
        ["clauses", "refinement", "generated"].map(|check| report[check]["verdict"].as_str()),
        [Some("skipped"); 3]
    );
}

/// The plan sends the two results of a request to a helper one by one. Only a request to each input shows that.
#[test]
#[ignore = "slow: builds its own program"]
fn a_plan_that_separates_the_results_of_one_element_is_found() {
    let program = |helper: &str, moved: &str| {
        format!(
            r#"process p; external clients; {helper}
            let flips = clients.input::<u8>("flips").send(p).flat_map(|(client, _)| [(client, true); 2]);
            let asks = clients.input::<u8>("asks").send(p).map(|(client, _)| (client, false));
            let states: (ClientId, bool) = flips.union(asks){moved}.arrival_order()
                .scan(|| false, |is_on, (client, is_flip), out| if is_flip {{ *is_on = !*is_on }} else {{ out.push((client, *is_on)) }});
            clients.output("states", states.unordered());
            workload {{ drive("flips", |_, _| 0); drive("asks", |_, _| 0); invariant("states", || (), |_, is_on| !*is_on); }}"#
        )
    };
    let source = scratch("flips.ir", program("", "")).display().to_string();
    let plan = scratch("flips_plan.ir", program("helper h of p[1];", ".gather(h)")).display().to_string();
    let verdicts = |plan: &str| {
        let report =
            verify(&["--message-format=json", "--compare=0", "--crash=clients", "--plan", plan, &source]).json();
        ["clauses", "refinement"].map(|check| report[check]["verdict"].clone())
    };
    assert_eq!(verdicts(&source), ["proven", "proven"]);
    assert_eq!(verdicts(&plan), ["proven", "violated"]);
}

#[test]
fn an_input_without_requests_is_named() {
    let program = r#"process p; external clients;
        let all = clients.input::<u64>("notes").send(p).union(clients.input::<u64>("asks").send(p));
        clients.output("out", all);
        workload { drive("notes", |i, _| i); }"#;
    let file = scratch("half_driven.ir", program).display().to_string();
    let run = run(&mut without_compiler("half-driven", &["verify", &file]));
    let is_named = |port| run.stderr.contains(&format!("no check sends a request to the input \"{port}\""));
    assert_eq!(["notes", "asks"].map(is_named), [false, true], "{run:?}");
}

#[test]
fn states_limits_the_model_check() {
    let run =
        verify(&["--states", "3", "--max-machines", "6", "--schedules", "1", "--compare", "0", "examples/voting.ir"]);
    assert!(run.stdout.contains("the first 3 states") && run.stderr.is_empty(), "{run:?}");
}

/// The timer gives the program more than one state, although no request arrives. No plan fits into the budget of one machine.
#[test]
fn a_program_without_requests_fails_before_it_is_planned() {
    let program = "process p; process q; external clients;
        let beats = q.interval(100ms).map(|_| (ClientId::new(0), 0u64)).send(p);
        clients.output(\"out\", clients.input::<u64>(\"in\").send(p).union(beats));";
    for workload in ["", "workload { observe(\"out\", bag); }"] {
        let file = scratch("verify-undriven.ir", format!("{program} {workload}")).display().to_string();
        let run = run(&mut without_compiler("undriven", &["verify", "--max-machines", "1", &file]));
        run.refuses(1, &["it has no workload"]);
    }
}

#[test]
fn wrong_flags_are_reported_before_anything_is_compiled() {
    for (args, words) in [
        ("simulate --faults crash,bogus", "unknown fault `bogus`"),
        ("simulate --survives participant=1", "did you mean `participants`?"),
        ("simulate --survives leader=x", "expected NAME=N"),
        ("simulate --bounded clients", "--bounded: unknown location `clients`"),
        ("simulate --bounded leader --faults none", "add `churn`"),
        ("simulate --bounded leader --level processes", "remove `--level processes`"),
        ("verify --diagram nowhere/x.svg", "directory nowhere does not exist"),
        ("simulate --diagram nowhere/x.svg", "directory nowhere does not exist"),
    ] {
        let args: Vec<&str> = args.split(' ').chain(["examples/voting.ir"]).collect();
        run(&mut without_compiler("flags", &args)).exits(2, words);
    }
}

/// A stand-in for cargo takes three seconds and fails. People see a line meanwhile, and tools only the error.
#[test]
fn a_long_step_prints_progress_into_a_pipe() {
    let script = scratch("slow-cargo.sh", "#!/bin/sh\nsleep 3\nexit 1\n");
    let cargo = script.with_extension("");
    copy_executable(&script, &cargo);
    let children = ["human", "short", "json"].map(|format| {
        let mut command = without_compiler(format, &["verify", "--message-format", format, "examples/voting.ir"]);
        command.env_remove("RUSTC").env("CARGO", &cargo).stderr(Stdio::piped()).spawn().expect("the binary is built")
    });
    let [human, short, json] = children.map(|mut child| {
        let lines = BufReader::new(child.stderr.take().expect("it is piped")).lines().map_while(Result::ok);
        let messages: Vec<String> = lines.filter_map(|line| progress(&line).map(String::from)).collect();
        assert_eq!(child.wait().expect("it ends").code(), Some(2));
        messages
    });
    assert!(human.iter().any(|message| message.starts_with("compiling the closure server")), "{human:?}");
    assert_eq!((short, json), (Vec::new(), Vec::new()));
}

#[test]
#[ignore = "slow: builds its own program and its simulation"]
fn a_warning_is_printed_once_and_standard_input_is_read_once() {
    let majority = scratch("majority.ir", voting_by_majority());
    let mut command = command(&["verify", "--requests", "1", "--compare", "1", "--seeds", "2", "-"]);
    let run = run(command.env("SUKI_CACHE", cache()).stdin(std::fs::File::open(majority).expect("it is written")));
    assert_eq!((run.code, run.stderr.matches("warning[S0020]").count()), (0, 1), "{run:?}");
    assert!(run.stdout.contains("stdin, optimised: 2 seeds") && run.stdout.contains("checked: answers"), "{run:?}");
}

/// The three main jobs on the main example. Paxos has too many states to enumerate, so `verify` samples them.
#[test]
#[ignore = "slow: builds its own programs"]
fn paxos_is_planned_verified_and_measured() {
    let plan = run(&mut command(&["examples/paxos.ir", "--message-format", "json"])).json();
    assert!(plan["gain"].as_f64() > Some(3.0), "{plan}");

    let run = verify(&["--states", "300", "--schedules", "2", "--compare", "1", "examples/paxos.ir"]);
    let sampled = "sampled: the first 300 states explored, and 2 of 2 random schedules matched";
    run.prints(0, &["bounds: 2 requests, 1 event per timer, no crashes", sampled]);

    crate::bench::check_saturated_paxos();
}

/// The stream between the processes has no order as a whole, and its receiver asserts the order of each key.
#[test]
fn the_comparison_with_generated_code_keeps_the_order_of_each_key() {
    verify(&["tests/system/shards/ordered.ir"]).succeeds();
}

const REWRITTEN: &str = r#"
struct Request { session: u64, number: u64, note: u64 }

cluster replicas[3];
external clients;

let requests = clients.input::<(MemberId<replicas>, Request)>("ops").demux(replicas);
let ops = requests.map(|(_, request)| request).broadcast(replicas);
let seen = ops.map(|(_, request)| request.session * 100 + request.number);
clients.output("ok", requests.map(|(client, request)| (client, request.number)));
clients.output("seen", seen.unique().map(|number| (ClientId::new(0), number)));

workload {
    drive("ops", |i, rng| (MemberId::new(rng.below(3) as u32), Request { session: i / 5, number: i, note: 0 }));
    answer("ops", "ok", |(_, request), number| request.number == *number);
    observe("ok", bag);
    observe("seen", set);
}
"#;

/// The plan selects fields before it sends, so its closures are not those of the source.
#[test]
fn closures_that_planning_has_rewritten_are_compiled() {
    // The closures of an unused stream are not compiled, and must not be called.
    let text = format!(
        "{REWRITTEN} let _unused = requests.map(|(_, request)| request.note.count_ones()).broadcast(replicas);"
    );
    let file = scratch("rewritten.ir", &text).display().to_string();
    let report = verify(&["--message-format", "json", "--compare", "1", &file]).succeeds().json();
    assert_eq!(report["refinement"]["verdict"], "proven", "{report}");
}

const OWN_LATTICE: &str = r#"
struct Tally { most: u64 }
impl Lattice for Tally {
    fn merge(&mut self, other: Self) -> bool {
        let grows = other.most > self.most;
        self.most = self.most.max(other.most);
        grows
    }
}

process leader;
external clients;

let bids = clients.input::<u64>("bids").send(leader);
let all = bids.map(|(_, bid)| Tally { most: bid }).merge();
clients.output("most", all.map(#[monotone] |tally| (ClientId::new(0), tally)));

workload {
    drive("bids", |i, _rng| i);
    observe("most", lattice);
}
"#;

/// The interpreter cannot call its `merge`: that is said, and all else is checked.
#[test]
#[ignore = "slow: builds its own program"]
fn a_lattice_of_the_program_leaves_refinement_out() {
    let file = scratch("own_lattice.ir", OWN_LATTICE).display().to_string();
    let said =
        ["accepted", "skipped: merging `Tally`", "not compared with the interpreter: merging `Tally`", "3 seeds"];
    verify(&["--seeds", "3", "--compare", "2", &file]).prints(0, &said);
    let uncertified = verify(&["--seeds", "3", "--plan", &file, &file]);
    assert!(uncertified.code == 1 && uncertified.stdout.starts_with("own_lattice is inconclusive"), "{uncertified:?}");
}

/// Two votes of three are taken for all.
#[test]
fn a_wrong_plan_is_found_out() {
    let (wrong, diagram) = (scratch("verify.wrong.ir", voting_by_majority()), scratch("verify.svg", ""));
    let (wrong, diagram) = (wrong.display().to_string(), diagram.display().to_string());
    let run = verify(&[
        "--crash",
        "participants[2]",
        "--requests",
        "1",
        "--plan",
        &wrong,
        "--diagram",
        &diagram,
        "examples/voting.ir",
    ]);
    assert_eq!(run.code, 1, "{}", run.stdout);
    let (_, told) = run.stdout.split_once("\n\n").expect("the violation follows the report");
    check_golden("tests/golden/voting.violation", told);
    check_golden("book/src/violation.svg", &read(&diagram));
    let page = read("book/src/refinement.md");
    assert!(page.contains(&format!("```text\n{told}```")), "the book says otherwise:\n{told}");
}

#[test]
fn who_may_crash_is_a_member() {
    for who in ["participants[3]", "participants[x]", "nobody"] {
        verify(&["--crash", who, "examples/voting.ir"]).exits(2, &format!("`{who}` is not a process"));
    }
}

/// Each visit adds a factor that each audit raises, so a total shows the versions of its parts.
const AUDITS: &str = r#"
use std::collections::BTreeMap;
enum Event { Visit(ClientId, u64), Audit(ClientId) }
process server;
external clients;
let visits = clients.input::<u64>("visits").send(server).map(|(client, page)| Event::Visit(client, page));
let audits = server.interval(1s).map(|_| Event::Audit(ClientId::new(0)));
let results: (ClientId, (u64, u64)) = visits.union(audits).arrival_order()
    .scan(|| (BTreeMap::<u64, u64>::new(), 0u64, 1u64), |s, event, out| match event {
        Event::Visit(client, page) => { s.1 += s.2; s.0.insert(page, 1); out.push((client, (9, s.2))); }
        Event::Audit(client) => { out.push((client, (s.1, s.0.len() as u64))); s.2 = s.2 * 10 % 1_000_003; }
    });
clients.output("results", results.unordered());
workload { drive("visits", |i, rng| i); observe("results", bag); }
"#;

#[test]
#[ignore = "slow: builds its own programs"]
fn partial_results_refine_the_source_only_if_merged_by_version() {
    let source = scratch("audits.ir", AUDITS).display().to_string();
    let plan = run(&mut command(&[&source, "--emit", "ir", "--max-machines", "2"])).stdout;
    let verdict = |name: &str, plan: &str| {
        let plan = scratch(name, plan).display().to_string();
        let run = verify(&["--message-format", "json", "--beats", "2", "--compare", "0", "--plan", &plan, &source]);
        run.json()["refinement"]["verdict"].take()
    };
    assert_eq!(verdict("audits_by_version.ir", &plan), "proven");
    let by_arrival = plan.replace("remove(&version)", "pop_first().map(|x| x.1)").replace("x.0.clone()", "x.1.clone()");
    assert_eq!(verdict("audits_by_arrival.ir", &by_arrival), "violated");
}
