//! `suki-opt run`: how it starts, checks its results and ends. `examples.rs` runs all examples.

use crate::support::runs::{ran, runner, tried, wait_until};
use crate::support::{changed, read, run, scratch, suki_opt, utf8};
use harness::{Service, Signal, run_cleanly};
use serde_json::Value;
use std::net::TcpListener;
use std::process::Stdio;

#[test]
fn a_program_that_loses_replies_fails() {
    let edit = ("\"replies\", replies);", "\"replies\", replies.filter(|(_, id)| *id % 100 != 7));");
    let lossy = changed(&read("examples/voting.ir"), &[edit]);
    let mut command = runner(&["--plan", "source", "--requests", "200", "--connections", "1", "--settle", "1"]);
    let run = run_cleanly(command.arg(scratch("lossy.ir", lossy))).exits(1, "lossy failed its checks: 2 lost");
    assert!(run.stdout.contains("2 lost, 0 duplicated, 0 wrong"), "{}", run.stdout);
}

#[test]
fn a_script_is_played() {
    let lines = [
        r#"{"port":"requests","value":{"seq":0,"key":7,"op":{"Put":5}}}"#,
        r#"{"port":"requests","value":{"seq":1,"key":7,"op":"Get"}}"#,
        // Another client, once the answer is there.
        r#"{"port":"requests","value":{"seq":2,"key":7,"op":{"Put":6}},"wait":true}"#,
        r#"{"port":"requests","client":1,"value":{"seq":3,"key":7,"op":"Get"}}"#,
    ];
    let script = scratch("script.jsonl", lines.join("\n"));
    let run = run_cleanly(&mut runner(&["examples/kvs.ir", "--plan", "source", "--script", utf8(&script)]));
    let expected = "{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":0,\"value\":null}}\n{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":1,\"value\":5}}\n{\"port\":\"replies\",\"client\":0,\"value\":{\"seq\":2,\"value\":5}}\n{\"port\":\"replies\",\"client\":1,\"value\":{\"seq\":3,\"value\":6}}\n";
    assert_eq!((run.code, run.stdout.as_str()), (0, expected), "{run:?}");
}

#[test]
fn a_script_fails_if_a_line_addresses_no_member() {
    let text = r#"cluster board[2]; external clients;
        clients.output("seen", clients.input::<(MemberId<board>, u64)>("notes").demux(board));"#;
    let file = scratch("no_member.ir", text);
    let play = |member: u32| {
        let script = scratch("no_member.jsonl", format!(r#"{{"port":"notes","value":[{member},7]}}"#));
        run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]))
    };
    assert_eq!(play(1).code, 0);
    let refused = play(2);
    assert!(refused.code == 1 && refused.stderr.contains("a line of the script was not sent"), "{refused:?}");
}

#[test]
fn a_script_warns_of_answers_that_never_come() {
    let text = r#"process server; external clients;
        clients.output("replies", clients.input::<u64>("asks").send(server).filter(|(_, ask)| *ask != 7));
        workload { drive("asks", |i, _| i); answer("asks", "replies", |ask, reply| *ask == *reply); }"#;
    let lines = [
        r#"{"port":"asks","value":7,"wait":true}"#,
        r#"{"port":"asks","value":1,"wait":true}"#,
        r#"{"port":"asks","value":7}"#,
    ];
    let (file, script) = (scratch("unanswered.ir", text), scratch("unanswered.jsonl", lines.join("\n")));
    let run = run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]));
    assert_eq!((run.code, run.stdout.lines().count()), (0, 1), "{run:?}");
    for warning in ["the script continues after its input 1,", "the script ends, although 1 "] {
        assert!(run.stderr.contains(warning), "{warning}: {run:?}");
    }
    assert_eq!(run.stderr.matches("warning: the script").count(), 2, "{run:?}");
}

/// Two orders with one number are in flight together, and a third reuses the number later.
#[test]
fn a_repeated_unique_key_is_reported_and_gets_no_foreign_reply() {
    let text = r#"struct Order { number: u64, customer: u64 }
        process shop; process billing; external clients;
        #[unique(number)]
        let orders: (ClientId, Order) = clients.input::<Vec<Order>>("orders").send(shop)
            .flat_map(|(client, orders)| orders.into_iter().map(move |order| (client, order)));
        let receipts = orders.map(|(_, order)| order).send(billing).map(|order| (order.number, order.customer)).send(shop);
        let replies = orders.map(|(client, order)| (order.number, client)).join(receipts);
        clients.output("receipts", replies.map(|(_, reply)| reply));"#;
    let lines = [
        r#"{"port":"orders","client":1,"value":[{"number":7,"customer":10},{"number":7,"customer":11}],"wait":true}"#,
        r#"{"port":"orders","client":2,"value":[{"number":7,"customer":20}]}"#,
    ];
    let file = scratch("repeated.ir", text);
    let script = scratch("repeated.jsonl", lines.join("\n"));
    let run = run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]));
    assert_eq!((run.code, run.stdout.as_str()), (1, "{\"port\":\"receipts\",\"client\":2,\"value\":20}\n"), "{run:?}");
    assert!(run.stderr.contains("`replies` has received a key again"), "{run:?}");
}

/// An order without a customer waits forever. The next one repeats its number, and gets a receipt without leaving the process.
#[test]
fn a_result_that_needs_no_channel_reaches_no_other_caller() {
    let at_once = "orders.filter(|(_, order)| order.customer > 0).map(|(_, order)| (order.number, order.customer))";
    let later =
        "orders.send(billing).filter(|(_, order)| order.customer > 9).map(|(_, order)| (order.number, 0)).send(shop)";
    let of_state = "orders.unordered().arrival_order().scan(|| (), |_, (_, order), out| {
        if order.customer > 0 { out.push((order.number, order.customer)); } }).unordered()";
    let spellings = [
        ("", at_once.to_string()),
        (".filter(|(_, order)| order.number > 0)", format!("{at_once}.union({later})")),
        (".filter(|(_, order)| order.number > 0)", of_state.to_string()),
    ];
    for (name, shards) in [("local", ""), ("local_shards", "#[shards(4, |order| order.number)]")] {
        let mut text = format!(
            r#"struct Order {{ number: u64, customer: u64 }} process shop; process billing; external clients;
            {shards} let low = clients.input::<Order>("low").send(shop).map(|(_, order)| order.number);"#
        );
        let mut lines = Vec::new();
        for (at, (filter, receipts)) in spellings.iter().enumerate() {
            let receipts = receipts.replace("orders", &format!("orders{at}"));
            text += &format!(
                r#"{shards} #[unique(number)] let orders{at} = clients.input::<Order>("orders{at}").send(shop);
                #[unique(0)] let receipts{at}: (u64, u64) = {receipts};
                #[unique(0)] let waiting{at} = orders{at}{filter}.map(|(client, order)| (order.number, client));
                clients.output("receipts{at}", waiting{at}.join(receipts{at}).until(low, |number| *number).map(|(_, reply)| reply));"#
            );
            lines.extend([(7, 0), (7, 1), (8, 2)].map(|(number, customer)| {
                format!(r#"{{"port":"orders{at}","value":{{"number":{number},"customer":{customer}}}}}"#)
            }));
        }
        let file = scratch(&format!("{name}.ir"), text);
        let script = scratch(&format!("{name}.jsonl"), lines.join("\n"));
        let run = run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]));
        let values = run.stdout.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["value"].clone());
        assert_eq!((run.code, Vec::from_iter(values)), (1, vec![2.into(); 3]), "{run:?}");
    }
}

#[test]
fn a_script_fails_if_a_process_cannot_decode_its_request() {
    let text = r#"struct Odd(#[serde(skip_serializing, deserialize_with = "serde::Deserialize::deserialize")] u64, u8);
        process server; external clients;
        clients.output("replies", clients.input::<Odd>("asks").send(server).map(|(client, odd)| (client, odd.1)));"#;
    let (file, script) = (scratch("odd.ir", text), scratch("odd.jsonl", r#"{"port":"asks","value":[1,2]}"#));
    run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)])).exits(1, "requests may be lost");
}

#[test]
fn a_script_fails_if_an_output_has_no_json_form() {
    let text = r#"process server; external clients;
        clients.output("ratios", clients.input::<f64>("asks").send(server).map(|(client, x)| (client, x / x)));"#;
    let file = scratch("ratio.ir", text);
    let script = scratch("ratio.jsonl", r#"{"port":"asks","value":0.0}"#);
    run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]))
        .exits(1, "an element of `ratios` has no JSON form");
}

/// Serde knows arrays of up to 32 elements: longer ones are sent, logged and answered as well, also by themselves.
#[test]
fn long_arrays_travel() {
    let text = "process store;\nexternal clients;\n\
        let old = store.recover::<(ClientId, [u8; 40])>(\"pages\");\n\
        let pages = clients.input::<[u8; 40]>(\"pages\").send(store).persist_to(\"pages\");\n\
        clients.output(\"kept\", pages.union(old));\n";
    let page = serde_json::to_string(&vec![7; 40]).expect("numbers");
    let script = scratch("pages.jsonl", format!(r#"{{"port":"pages","value":{page}}}"#));
    let file = scratch("pages.ir", text);
    let run = run(&mut runner(&[utf8(&file), "--plan", "source", "--script", utf8(&script)]));
    let expected = format!("{{\"port\":\"kept\",\"client\":0,\"value\":{page}}}\n");
    assert_eq!((run.code, run.stdout), (0, expected), "{}", run.stderr);
}

#[test]
fn a_program_that_nobody_asks_is_named() {
    let text = "process server;\nexternal clients;\n\
        clients.output(\"replies\", clients.input::<u64>(\"ask\").send(server));\n";
    let file = scratch("unasked.ir", text);
    tried(&[utf8(&file), "--plan", "source", "--seconds", "0.1"])
        .exits(0, "unasked has no workload: clients send nothing");
}

/// The plan has no use for it, and clients may send to it.
#[test]
fn an_input_that_nothing_reads_is_taken() {
    let text = "process server;\nexternal clients;\n\
        let asked = clients.input::<u64>(\"ask\").send(server);\n\
        let _notes = clients.input::<u64>(\"note\").send(server).unique();\n\
        clients.output(\"replies\", asked);\n";
    let lines = "{\"port\":\"note\",\"value\":1}\n{\"port\":\"ask\",\"value\":2}\n";
    let (file, script) = (scratch("dead.ir", text), scratch("dead.jsonl", lines));
    let run = run(&mut runner(&[utf8(&file), "--script", utf8(&script)]));
    let expected = "{\"port\":\"replies\",\"client\":0,\"value\":2}\n";
    assert_eq!((run.code, run.stdout.as_str()), (0, expected), "{}", run.stderr);
}

/// Sensors send at a pace of their own, far more than the sink can read: they wait for it, and nothing is lost.
#[test]
fn a_slow_process_slows_what_feeds_it() {
    let text = r#"
struct Reading { number: u64, body: String }
fn digest(body: &str) -> u64 {
    (0..20u64).map(|round| body.bytes().fold(round, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(31))).max().unwrap_or(0)
}
cluster sensors[2];
process sink;
external clients;
let readings = sensors.random(1ms).flat_map(|dice| {
    (0..10u64).map(|number| Reading { number: number ^ dice, body: "x".repeat(100_000) }).collect::<Vec<_>>()
}).send(sink);
let known = readings.map(|(_, reading)| digest(&reading.body) ^ reading.number).max();
tick round at sink;
let asked = clients.input::<u64>("ask").send(sink).batch(round);
let top = known.snapshot(round).map(|_| true).unwrap_or(asked.count().map(|_| false));
clients.output("top", asked.cross_singleton(top).map(|((client, id), _)| (client, id)).all_ticks());
workload {
    drive("ask", |i, rng| i);
    answer("ask", "top", |id, reply| id == reply);
    observe("top", bag);
}
"#;
    let file = scratch("slow_consumer.ir", text);
    let report = ran(&[utf8(&file), "--plan", "source", "--seconds", "4", "--rate", "100", "--connections", "2"]);
    assert_eq!(report["warnings"], Value::Array(Vec::new()), "{report}");
    assert!(report["replies"].as_u64() > Some(100), "{report}");
}

#[test]
fn wrong_arguments_are_said() {
    suki_opt(&["run", "examples/nothing.ir"]).exits(2, "could not read examples/nothing.ir");
    suki_opt(&["run", "tests/errors/cycle.ir"]).exits(1, "error[S0011]");
    suki_opt(&["run", "examples/kvs.ir", "--plan", "best"]).exits(2, "optimised");
    let folder = scratch("same", "").with_extension("folder").display().to_string();
    let same = suki_opt(&["run", "examples/kvs.ir", "--serve", &folder, "--data", &folder]);
    same.exits(2, "for both the addresses and the state");
    let taken = TcpListener::bind("127.0.0.1:0").expect("there is a free port");
    let port = taken.local_addr().expect("it is bound").port().to_string();
    suki_opt(&["run", "examples/kvs.ir", "--http", &port]).exits(2, "could not serve HTTP at 127.0.0.1:");
}

/// Starts a run without an end, and waits for the leader, three participants and the client.
fn endless() -> Service {
    let service =
        Service::of(runner(&["examples/voting.ir", "--plan", "source", "--seconds", "500"]).stdout(Stdio::null()));
    wait_until("start", || service.processes("").len() == 5);
    service
}

#[test]
fn ends_cleanly_when_it_is_interrupted() {
    let mut service = endless();
    assert_eq!(service.stop(Signal::INT).code(), Some(2));
    assert!(service.log().contains("interrupted"));
    service.assert_clean();
}

#[test]
fn leaves_nothing_when_it_is_killed() {
    let mut service = endless();
    service.stop(Signal::KILL);
    service.assert_clean();
}

#[test]
fn says_which_process_has_ended() {
    let mut service = endless();
    service.kill("bin/participants");
    assert_eq!(service.wait().code(), Some(2));
    let log = service.log();
    assert!(log.contains("participants/") && log.contains("was killed by signal 9"));
    assert!(log.contains("listening"), "the end of its log is shown");
    service.assert_clean();
}
