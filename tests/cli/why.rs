//! `suki-opt explain FILE`: where everything is and why, and what would allow more.

use crate::advice::unwrapped;
use crate::support::{scratch, suki_opt};
use serde_json::Value;

/// A counter that clients send to one address, though it could be split by key.
const COUNTER: &str = r#"
struct Request { key: u64, by: u64 }
process server; external clients;
#[fixed_address]
let requests = clients.input::<Request>("requests").send(server);
let totals = requests.key_by(|(_, request)| request.key).arrival_order()
    .scan(|| 0u64, |total, (client, request), out| { *total += request.by; out.push((client, *total)); }).values();
clients.output("totals", totals);
"#;

fn explain(args: &[&str]) -> Value {
    let mut all = vec!["explain"];
    all.extend(args);
    all.extend(["--message-format", "json"]);
    let run = suki_opt(&all);
    assert_eq!(run.code, 0, "{}", run.stderr);
    serde_json::from_str(&run.stdout).expect("it is JSON")
}

#[test]
fn a_missing_fact_is_named_with_what_it_brings() {
    let counter = scratch("counter.ir", COUNTER);
    let found = explain(&[&counter.display().to_string(), "--max-machines", "8"]);
    let more = found["more"].as_array().expect("it is a list");
    let routed = more.iter().find(|it| it["change"] == "routed").expect("it would help");
    assert!(routed["gain"].as_f64() > Some(5.0), "{routed}");
    assert_eq!(routed["how"], "no #[fixed_address] before `let requests`");
    // The prediction is what planning without the fact finds.
    let with = COUNTER.replace("#[fixed_address]\n", "");
    let with = scratch("counter.routed.ir", with);
    let found = explain(&[&with.display().to_string(), "--max-machines", "8"]);
    let (predicted, planned) = (&routed["throughput_per_s"], &found["after_per_s"]);
    let ratio = planned.as_f64().unwrap_or(0.0) / predicted.as_f64().unwrap_or(1.0);
    assert!((0.99..1.01).contains(&ratio), "{predicted} predicted, {planned} planned");
    assert!(!found["more"].as_array().is_some_and(|more| more.iter().any(|it| it["change"] == "routed")));
}

/// What only helps together is told together, with the lines to add.
#[test]
fn statements_that_need_one_another_are_found() {
    let check = |name: &str, text: &str, how: &str, gain_min: f64| {
        let file = scratch(name, text);
        let found = explain(&[&file.display().to_string()]);
        let first = &found["more"][0];
        assert_eq!(first["how"], how, "{found:#}");
        assert!(first["gain"].as_f64() > Some(gain_min), "{first}");
    };
    check(
        "two_inputs.ir",
        "process server; external clients;
         #[fixed_address] let asked = clients.input::<u64>(\"asked\").send(server);
         #[fixed_address] let told = clients.input::<u64>(\"told\").send(server).map(|(client, n)| (client, n / 2));
         clients.output(\"out\", asked.union(told).unique());",
        "no #[fixed_address] before `let asked` and `let told`",
        5.0,
    );
    check(
        "once.ir",
        "process gate; process store; external clients;
         let fresh = clients.input::<u64>(\"asked\").send(gate).arrival_order()
             .scan(|| std::collections::BTreeSet::<u64>::new(), |seen, (client, n), out| if seen.insert(n) { out.push((client, n)); out.push((client, 0)); });
         clients.output(\"out\", fresh.send(store).map(|(client, n)| (client, n / 2)));
         workload { observe(\"out\", bag); }",
        "`unordered`",
        2.0,
    );
}

/// `read_from` is written for a `scan`, which its author has not written.
#[test]
fn files_are_named_as_they_are_written() {
    let text = r#"
process feeder; process shop; external clients;
enum Event { Sold(u64), Asked(ClientId, u64) }
#[rate(1.0)]
let sold = feeder.read_from::<u64>(csv("sold.csv")).send(shop).write_to(json_lines("kept.jsonl"));
let asked = clients.input::<u64>("asked").send(shop);
#[rate(1.0)]
let totals = sold.map(|item| Event::Sold(item)).union(asked.map(|(client, item)| Event::Asked(client, item))).arrival_order()
    .scan(|| std::collections::BTreeMap::<u64, u64>::new(), |totals, event, out| match event {
        Event::Sold(item) => *totals.entry(item).or_insert(0) += 1,
        Event::Asked(client, item) => out.push((client, totals.get(&item).copied())),
    });
clients.output("totals", totals);
"#;
    let found = explain(&[&scratch("sold.ir", text).display().to_string()]);
    let line = found["more"][0]["lines"][0]["text"].as_str().unwrap_or_default();
    assert!(line.contains(r#".read_from::<u64>(csv("sold.csv")).unordered().send(shop)"#), "{found}");
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn a_place_has_its_operators_and_their_rules() {
    let all = explain(&["examples/voting.ir"]);
    let at = explain(&["examples/voting.ir", "leader"]);
    let one = explain(&["examples/voting.ir", "ready"]);
    let count = |found: &Value| found["operators"].as_array().map_or(0, Vec::len);
    assert!(count(&all) > count(&at) && count(&at) > count(&one) && count(&one) > 0, "{all}\n{at}\n{one}");
    let quorum = &one["operators"][0];
    assert_eq!((&quorum["was_at"], &quorum["at"]), (&Value::from("leader"), &Value::from("leader_part")));
    assert_eq!(one["rules"][0], quorum["rule"]);
    let people = suki_opt(&["explain", "examples/voting.ir", "ready"]).stdout;
    for words in
        ["because  ", "changes that would raise throughput", "gains blocked by rule conditions", "implement-quorum"]
    {
        assert!(people.contains(words), "{words:?} is missing in\n{people}");
    }
}

#[test]
fn obstacles_come_first_and_rules_only_on_request() {
    let [page, verbose] = [&[][..], &["--verbose"]]
        .map(|flags| suki_opt(&[&["explain", "examples/lock_service.ir"], flags].concat()).stdout);
    assert!(page.starts_with("examples/lock_service.ir: bottleneck `server`"), "{page}");
    assert!(page.split("\n\n").nth(1).is_some_and(|section| section.starts_with("obstacles")), "{page}");
    assert!(page.contains("\n  CPU is an operator's share among these operators"), "{page}");
    assert_eq!([&page, &verbose].map(|text| text.contains("\n    because  ")), [false, true], "{page}{verbose}");
}

#[test]
fn unknown_places_get_the_closest() {
    let run = suki_opt(&["explain", "examples/voting.ir", "redy"]);
    assert_eq!(run.code, 2);
    assert!(run.stderr.contains("did you mean `ready`?"), "{}", run.stderr);
    let run = suki_opt(&["explain", "tests/errors/cycle.ir"]);
    assert_eq!(run.code, 1, "{}", run.stderr);
    let run = suki_opt(&["explain", "S9999"]);
    assert_eq!(run.code, 2);
}

/// Explains a program of the optimizer's tests in which `from` is replaced by `to`.
fn explain_changed(program: &str, from: &str, to: &str) -> Value {
    let path = crate::support::root().join(format!("optimizer/tests/programs/{program}.ir"));
    let text = std::fs::read_to_string(path).unwrap();
    assert!(text.contains(from), "{from}");
    let file = scratch(&format!("obstacle_{program}.ir"), text.replace(from, to));
    explain(&[&file.display().to_string(), "--max-machines", "4"])
}

#[test]
fn the_condition_that_a_sweep_fails_is_named() {
    let check = |sweep: &str, expected: &str| {
        let found =
            explain_changed("leases", "ages.retain(|_, age| { *age += 1; *age < 10 })", &format!("{{ {sweep} }}"));
        assert!(found["barriers"].to_string().contains(expected), "{sweep}: {}", found["barriers"]);
        assert_eq!(found["unreadable"].to_string(), "[]", "{sweep}");
    };
    let keys = "let keys: Vec<u64> = ages.keys().copied().collect();";
    check("let mut n = 0u64; ages.retain(|_, _| { n += 1; n < 2 });", "outer variable");
    check(&format!("{keys} for key in keys {{ ages.remove(&(key + 1)); }}"), "another entry");
    check(&format!("{keys} ages.retain(|_, age| keys.contains(age));"), "list of swept entries");
    check(&format!("{keys} for _key in keys {{ ages.clear(); }}"), "inside another sweep");
    // These only read the table, so they would be valid as frequent events if the table were shared.
    check("for key in ages.keys() { out.push((ClientId::new(0), (*key, true))); break; }", "before its last entry");
    check("out.push((ClientId::new(0), (ages.iter().skip(1).count() as u64, true)));", "nor in a sweep");
    check("out.push((ClientId::new(0), (ages.len() as u64 / 2, true)));", "computed from all partitions");
    check(
        "for key in ages.keys() { out.push((ClientId::new(0), (ages.range(key..).count() as u64, true))); }",
        "another entry",
    );
    check("for _key in ages.keys() { out.pop(); }", "output list");
}

#[test]
fn the_condition_that_prevents_a_combiner_is_named() {
    let check = |from: &str, to: &str, expected: &str| {
        let found = explain_changed("peak", from, to);
        assert!(found["combiners"].to_string().contains(expected), "{to}: {}", found["combiners"]);
    };
    let fold = |init: &str, step: &str| format!(".fold(|| {init}, #[commutative] |sum, n| {step})");
    check(".max()", &fold("0u64", "*sum += n"), "null");
    check(".max()", &fold("1u64", "*sum += n"), "initial value");
    check(".max()", &fold("0u64", "*sum = *sum * 2 + n"), "only update its fields");
    check(".max()", ".reduce(#[commutative] |sum, n| if n > 1 { *sum += n })", "associative");
    check("readings.batch", "readings.arrival_order().batch", "ordered stream");
    check(".persist()", ".persist().unique()", "cannot pass");
    check("process monitor;", "struct partial; process monitor;", "redefines a name");
}

#[test]
fn the_condition_that_prevents_a_barrier_is_named() {
    let check = |program: &str, from: &str, to: &str, expected: &str| {
        let found = explain_changed(program, from, to);
        assert!(found["barriers"].to_string().contains(expected), "{to}: {}", found["barriers"]);
    };
    check("quota", ".unordered()", "", "order is observable");
    check("quota", "0.0001", "2.0", "#[rate]");
    check("quota", "*used += 1;", "*used += 1; meter.limit += 1;", "meter.limit");
    check("tariff", ".persist()", "", "how the rare events are batched");
    check("quota", "0.0001", "0.0002", "null");
}

#[test]
fn the_help_for_an_order_names_the_operator_of_the_obstacle() {
    let text = r#"process server; cluster copies[3]; external clients;
        let log = clients.input::<u64>("in").send(server).arrival_order().broadcast(copies);
        clients.output("out", log);"#;
    let page = unwrapped(&suki_opt(&["explain", &scratch("why_order.ir", text).display().to_string()]).stdout);
    assert!(page.contains("the results of `arrival_order`") && page.contains("after the `arrival_order`"), "{page}");
}

#[test]
fn omitted_operators_are_counted() {
    let maps = ".map(|(client, n)| (client, n + 1))".repeat(40);
    let text = format!(r#"process p; external c; c.output("out", c.input::<u64>("in").send(p){maps});"#);
    let file = scratch("why_omitted.ir", text).display().to_string();
    let page = suki_opt(&["explain", &file, "--max-machines", "1"]).stdout;
    assert!(page.contains("cheaper operators are not shown; `--message-format json` lists all"), "{page}");
}
