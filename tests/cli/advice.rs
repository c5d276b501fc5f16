//! The advice of the summary: it names the line that limits a plan, and following it removes that limit.

use crate::support::{scratch, suki_opt};
use serde_json::Value;

/// Joins the lines of a page, because its line breaks depend on the length of paths.
pub fn unwrapped(page: &str) -> String {
    page.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A table by key. Tests put an obstacle in place of a part of it.
pub const TABLE: &str = r#"use std::collections::BTreeMap;
process server; process archive; external clients;
let requests = clients.input::<u64>("requests").send(server);
let replies: (ClientId, u64) = requests.arrival_order()
    .scan(|| (0u64, BTreeMap::<u64, u64>::new()), |state, (client, key), out| {
        *state.1.entry(key).or_insert(0) += 1;
        out.push((client, state.1[&key]));
    });
clients.output("replies", replies.unordered());
"#;

/// A limit that rare events change, which only a barrier can share.
const QUOTA: &str = include_str!("../../optimizer/tests/programs/quota.ir");

pub fn summary(name: &str, text: &str, flags: &[&str]) -> String {
    let file = scratch(&format!("advice_{name}.ir"), text).display().to_string();
    let run = suki_opt(&[&[file.as_str()], flags].concat());
    assert_eq!(run.code, 0, "{}", run.stderr);
    run.stdout
}

pub fn report(name: &str, text: &str) -> Value {
    serde_json::from_str(&summary(name, text, &["--message-format", "json"])).expect("it is JSON")
}

/// Checks that `text` gains much, and that the summary blames the line with `blamed` once `old` is replaced by `new`.
#[track_caller]
fn check(name: &str, text: &str, [old, new]: [&str; 2], blamed: &str, [cause, fix]: [&str; 2]) {
    let free = report(name, text);
    assert!(free["gain"].as_f64() > Some(8.0) && free["obstacle"].is_null(), "{free}");
    let text = text.replace(old, new);
    let obstacle = &report(name, &text)["obstacle"];
    let line = text.lines().position(|line| line.contains(blamed)).map(|index| index as u64 + 1);
    assert_eq!(obstacle["line"].as_u64(), line, "{obstacle}");
    let has = |field: &str, words: &str| obstacle[field].as_str().is_some_and(|text| text.contains(words));
    assert!(has("file", name) && has("cause", cause) && has("fix", fix), "{obstacle}");
}

#[test]
fn a_handler_that_counts_votes_is_told_of_quorum_and_shards() {
    let obstacle = &report("handler", include_str!("stored/split.ir"))["obstacle"];
    assert!(obstacle["cause"].to_string().contains("`effects` has one state for all of its events"), "{obstacle}");
    assert!(["`quorum`", "`#[shards]`"].iter().all(|it| obstacle["fix"].to_string().contains(it)), "{obstacle}");
}

#[test]
fn a_printed_plan_with_a_split_handler_is_not_partitioned_again() {
    let found = report("split", include_str!("stored/split.plan.ir"));
    assert_eq!(found["gain"].as_f64(), Some(1.0));
    assert!(found["obstacle"]["cause"].to_string().contains("a part of a split handler"), "{found}");
}

#[test]
fn a_shared_counter_is_blamed_on_its_line() {
    let change = ["out.push", "state.0 += 1; out.push"];
    check("counter", TABLE, change, "state.0 += 1", ["`state.0` may change a value", "accumulators"]);
}

#[test]
fn a_key_that_differs_between_accesses_is_blamed() {
    let change = ["state.1[&key]", "state.1[&(key / 2)]"];
    let cause = "`state.1.entry(key)` and `state.1[&(key / 2)]` access one table with different keys";
    check("keys", TABLE, change, "entry(key)", [cause, "start both keys with a field"]);
}

/// Frequent payments and a rare audit. Tests add an obstacle to the method or to the audit.
const BANK: &str = r#"use std::collections::{BTreeMap, BTreeSet};
enum Event { Pay(ClientId, u64, u64), Audit(ClientId) }
#[derive(Default)]
struct Bank { paid: BTreeMap<u64, u64>, seen: BTreeSet<(u64, u64)> }
impl Bank {
    fn pay(&mut self, from: u64, to: u64) {
        // A comment is no occurrence of `self.paid.entry(from)`.
        self.seen.insert((from, to));
        *self.paid.entry(from).or_insert(0) += 1;
    }
}
process bank; external clients;
let payments = clients.input::<(u64, u64)>("pay").send(bank).map(|(client, (from, to))| Event::Pay(client, from, to));
#[rate(0.00001)] let audits = clients.input::<()>("audit").send(bank).map(|(client, _)| Event::Audit(client));
let replies: (ClientId, u64) = payments.union(audits).arrival_order().scan(|| Bank::default(), |bank, event, out| match event {
    Event::Pay(client, from, to) => { bank.pay(from, to); out.push((client, from)); }
    Event::Audit(client) => {
        for (payer, _) in bank.seen.iter() { bank.paid.remove(payer); }
        out.extend(bank.paid.keys().map(|payer| (client, *payer)));
    }
});
clients.output("replies", replies.unordered());
"#;

#[test]
fn two_keys_of_one_table_are_blamed_before_those_of_two_tables() {
    let change = ["self.seen.insert((from, to));", "self.seen.insert((to, 0));"];
    check(
        "tables",
        BANK,
        change,
        "self.seen",
        ["access two tables with different keys", "if that keeps their meaning"],
    );
    let change = ["self.seen.insert((from, to));", "self.seen.insert((to, 0));\nself.paid.remove(&to);"];
    let cause = "`self.paid.remove(&to)` and `self.paid.entry(from)` access one table";
    check("entries", BANK, change, "remove(&to)", [cause, "Steps with several keys"]);
}

#[test]
fn a_key_that_the_state_chooses_is_blamed() {
    let change = ["*self.paid.entry(from)", "let next = self.paid[&from];\n*self.paid.entry(next)"];
    check("chosen", BANK, change, "entry(next)", ["determined by the element alone", "cannot be partitioned"]);
}

#[test]
fn a_listing_is_told_to_emit_one_result_for_each_entry() {
    let old = "out.extend(bank.paid.keys().map(|payer| (client, *payer)));";
    let new = "let all = bank.paid.keys().copied().collect(); out.push((client, digest(all)));";
    let text = format!("{BANK} fn digest(all: Vec<u64>) -> u64 {{ all[0] }}");
    check("listing", &text, [old, new], "let all", ["all partitions at once", "`out.extend(..)`"]);
    let new = "let mut top: Vec<u64> = bank.paid.keys().copied().collect(); top.truncate(3);";
    check("top", BANK, [old, new], "let mut top", ["only its own part", "`out.extend(..)`"]);
}

#[test]
fn results_inside_and_outside_sweeps_are_blamed() {
    let change = ["out.extend(", "out.push((client, 0)); out.extend("];
    check("mixed", BANK, change, ".scan(", ["inside and outside sweeps", "nested enum"]);
}

#[test]
fn the_order_of_a_swept_hash_table_is_blamed() {
    let change = ["seen: BTreeSet", "seen: std::collections::HashSet"];
    check("hashed", BANK, change, "remove(payer)", ["sweep over a hash table", "`BTreeSet`"]);
}

#[test]
fn the_results_of_one_element_are_blamed_before_an_unused_combiner() {
    let text = r#"process server; external clients; tick turn at server;
        let moves = clients.input::<(u64, u64)>("moves").send(server);
        #[rate(0.00001)] let audits = clients.input::<u64>("audits").send(server);
        let balances = moves.flat_map(|(_, (a, b))| [(a % 4, -1i64), (b % 4, 1i64)]).unordered().key_by(|(k, _)| *k)
            .fold(|| 0i64, #[commutative] |sum, (_, x)| *sum = sum.wrapping_add(x));
        let total = balances.snapshot(turn).entries().fold(|| 0i64, #[commutative] |sum, (_, x)| *sum = sum.wrapping_add(x));
        clients.output("totals", audits.batch(turn).cross_singleton(total).map(|((c, _), v)| (c, *v)).all_ticks());"#;
    check("audit", text, [".unordered()", ""], "let balances", ["all results of one element", "unordered()"]);
}

#[test]
fn giving_up_the_order_of_each_sender_is_priced() {
    let text = r#"process server; external clients; tick turn at server;
        let requests = clients.input::<(bool, u64)>("requests").send(server);
        #[selectivity(0.002)] let changes = requests.filter_map(|(_, (is_change, n))| is_change.then_some(n));
        #[selectivity(0.998)] let reads = requests.filter_map(|(client, (is_change, n))| (!is_change).then_some((client, n)));
        let limit = changes.arrival_order().fold(|| 0u64, |limit, n| *limit = n);
        let verdicts = reads.batch(turn).cross_singleton(limit.snapshot(turn)).map(|((client, n), limit)| (client, n < *limit));
        clients.output("verdicts", verdicts.all_ticks());"#;
    let step = &report("sender", text)["refused"];
    assert!(step["how"] == ".unordered() at the end of `let reads`" && step["gain"].as_f64() > Some(4.0), "{step}");
}

#[test]
fn an_order_is_blamed_on_the_operator_that_observes_it() {
    let sent = "let twice = replies.unordered().flat_map(|reply| [reply, reply]);
        #[selectivity(0.01)] let archived = twice.send(archive).filter(|(_, count)| *count > 99);";
    let text = TABLE.replace(r#"clients.output("replies", replies.unordered());"#, sent)
        + r#"clients.output("busy", archived);"#;
    let words = ["`send` in `archived` sends the results of", "`.unordered()` before `send`"];
    check("sent", &text, ["replies.unordered()", "replies"], "let archived", words);
}

/// No rule lets partitions send the misses: see `verification/semantics/tests/generated/round_trip.rs`.
#[test]
fn the_order_of_a_round_trip_is_blamed_on_its_send() {
    let text = r#"use std::collections::BTreeSet;
        process cache; process authority; external clients;
        let queries = clients.input::<u64>("queries").send(cache).map(|(client, name)| (name, client, false));
        let results: (u64, ClientId, bool) = queries.union(records.send(cache)).arrival_order()
            .scan(|| BTreeSet::<u64>::new(), |known, (name, client, is_record), out| {
                if is_record { known.insert(name); }
                out.push((name, client, known.contains(&name)));
            });
        #[rate(0.01)] let misses = results.filter(|result| !result.2);
        let records: (u64, ClientId, bool) = misses.unordered().send(authority).map(|(name, client, _)| (name, client, true));
        clients.output("answers", results.filter(|result| result.2).map(|(name, client, _)| (client, name)).unordered());"#;
    let words = ["`send` in `records` sends the results of `scan`", "`.unordered()` before `send`"];
    check("round_trip", text, ["misses.unordered()", "misses"], "let records", words);
}

#[test]
fn a_later_scan_with_another_key_is_blamed_instead_of_the_send() {
    let text = TABLE
        .replace("(ClientId, u64) =", "(ClientId, u64, u64) =")
        .replace("(client, state.1", "(client, key, state.1");
    let stage = "let archived: (ClientId, u64) = replies.send(archive)
        .scan(|| BTreeMap::<u64, u64>::new(), |last, (client, key, count), out| out.push((client, last.insert(key, count).unwrap_or(0))));
        clients.output(\"replies\", archived";
    let text = text.replace(r#"clients.output("replies", replies"#, stage);
    let words = ["`scan` in `archived` reads the results of `scan`", "`key_by`"];
    check("stages", &text, ["insert(key, count)", "insert(count, key)"], "last.insert", words);
}

#[test]
fn a_program_in_rust_is_told_that_packing_needs_a_closure() {
    let text = r#"process server; external clients;
        #[rate(0.002)] let _found: ClientId = clients.input::<u64>("tags").send(server).key_by(|(_, photo)| *photo).arrival_order()
            .scan(|| 0u64, |tags, (client, _), out| { *tags += 1; for _ in 0..*tags / 999 { out.push(client); } }).values();
        clients.output("rows", _found.arrival_order().scan(|| 0u64, |n, client, out| { *n += 1; out.push((client, *n)); }));"#;
    assert!(report("packing", text)["gain"].as_f64() > Some(8.0));
    let page = unwrapped(&summary("packing", text, &["--for-rust"]));
    assert!(page.contains("all results of one element together needs a new closure"), "{page}");
}

#[test]
fn a_counter_is_blamed_before_the_table_that_its_variant_uses() {
    let change = ["let used =", "meter.limit += 1; let used ="];
    check("first", QUOTA, change, ".scan(", ["`meter.limit` may change a value", "in each entry"]);
}

const TOTALS: &str = include_str!("../../optimizer/tests/cases/totals.ir");

#[test]
fn an_average_of_totals_is_blamed() {
    let change = ["visits: site.visits,", "visits: site.visits / pages,"];
    check("average", TOTALS, change, ".scan(", ["is computed from all partitions", "in a later `map`"]);
}

#[test]
fn totals_in_rust_are_blamed_on_the_new_closure() {
    let report = summary("totals", TOTALS, &["--for-rust", "--message-format", "json"]);
    assert!(report.contains("needs a new closure") && report.contains("keep totals in a separate"), "{report}");
}

#[test]
fn a_timer_is_not_blamed_where_a_barrier_could_handle_it() {
    let text = QUOTA.replace(
        r#"clients.input::<u64>("limits").send(meter).map(|(_, limit)| Event::Limit(limit))"#,
        "meter.interval(1s).map(|_| Event::Limit(9))",
    );
    let text = text.replace(r#"drive("limits", |i, rng| rng.below(9));"#, "");
    check("timer", &text, [".unordered()", ""], "output(", ["shows the results of `scan`", "`.unordered()`"]);
}

/// The shared limit is no obstacle, because a barrier handles it.
#[test]
fn an_order_is_blamed_in_place_of_shared_state() {
    check(
        "quota",
        QUOTA,
        [".unordered()", ""],
        "output(",
        ["shows the results of `scan`", "`.unordered()` before `output`"],
    );
}

#[test]
fn the_state_is_blamed_before_the_order() {
    let text = QUOTA.replace(".unordered()", "").replace("*used += 1;", "*used += 1; meter.limit += 1;");
    let obstacle = &report("both", &text)["obstacle"];
    assert!(obstacle["cause"].as_str().is_some_and(|cause| cause.contains("meter.limit")), "{obstacle}");
}

#[test]
fn a_fixed_address_is_blamed() {
    let change = ["let requests", "#[fixed_address] let requests"];
    check("address", TABLE, change, "let requests", ["at one address", "remove `#[fixed_address]`"]);
}

#[test]
fn a_closure_with_a_private_input_is_blamed() {
    let text = r#"process front; process back; external clients;
        let logins = clients.input::<u64>("in").send(front).map(#[cost_ns(50_000)] |(client, secret)| (client, 7 / secret));
        let hashed = logins.map(#[cost_ns(50_000)] |(client, secret)| (client, secret & 255));
        clients.output("out", hashed.send(back));"#;
    let explain = |text: &str| {
        let file = scratch("advice_private.ir", text).display().to_string();
        unwrapped(&suki_opt(&["explain", &file, "--max-machines", "2"]).stdout)
    };
    let page = explain(text);
    // The division may panic, so no attribute would move it.
    assert!(page.contains("`hashed` stays") && !page.contains("`logins` stays"), "{page}");
    assert!(page.contains("`#[public_input]`"), "{page}");
    let page = explain(&text.replace("logins.map(", "logins.map(#[public_input] "));
    assert!(page.contains("bottleneck `back`") && !page.contains("`hashed` stays"), "{page}");
}

#[test]
fn a_hot_key_is_blamed() {
    let change = ["let requests", "#[hot_key(0.4)] let requests"];
    check("hot", TABLE, change, "let requests", ["hot key", "finer key"]);
}

#[test]
fn a_key_with_two_values_is_blamed() {
    let keyed = r#"process server; external clients;
        let requests = clients.input::<(u64, bool)>("requests").send(server).key_by(|(_, request)| request.0).arrival_order()
            .scan(|| 0u64, |count, (client, _), out| { *count += 1; out.push((client, *count)); });
        clients.output("replies", requests.values());"#;
    check("few", keyed, ["request.0", "request.1"], ".scan(", ["too few values", "many values"]);
}

#[test]
fn the_page_has_all_words_of_the_advice() {
    let text = QUOTA.replace(".unordered()", "");
    let (report, page) = (report("page", &text), summary("page", &text, &[]));
    let joined = unwrapped(&page);
    let (obstacle, step) = (&report["obstacle"], &report["refused"]);
    // The planned edit replaces the general help.
    assert!(!page.contains("  help  "), "{page}");
    for words in [&obstacle["cause"], &step["lines"][0]["text"], &step["how"], &step["words"]] {
        assert!(words.as_str().is_some_and(|words| joined.contains(words)), "{words} is missing in\n{page}");
    }
}

#[test]
fn no_gain_is_promised_for_a_lifted_condition() {
    let text = std::fs::read_to_string(crate::support::root().join("examples/total_order.ir")).expect("it is there");
    let report = report("total_order", &text);
    assert!(report["refused"].is_null() && report["obstacle"]["line"].is_u64(), "{report}");
}

#[test]
fn optimal_is_qualified() {
    let page = summary("optimal", TABLE, &["--max-machines", "2"]);
    assert!(page.contains("optimal under these rules"), "{page}");
}

/// The plan for Rust scales to the whole budget, so nothing but the missing rewrite is an obstacle.
#[test]
fn a_rewrite_that_needs_a_new_closure_is_named_for_rust() {
    let text = r#"process server; external clients;
        let scored = clients.input::<(bool, u64)>("photos").send(server)
            .map(#[cost_ns(2_000)] |(client, (is_public, pixels))| (client, (is_public, pixels.wrapping_pow(77))));
        #[selectivity(0.05)] let shown = scored.filter(|(_, (is_public, _))| *is_public);
        clients.output("shown", shown);"#;
    let for_rust = |name: &str, text: &str| -> Value {
        serde_json::from_str(&summary(name, text, &["--for-rust", "--message-format", "json"])).expect("it is JSON")
    };
    let (free, compiled) = (report("late", text), for_rust("late", text));
    let gain = free["gain"].as_f64().zip(compiled["gain"].as_f64()).map(|(free, compiled)| free / compiled);
    let expected = format!(
        "`filter-before-map` would gain another {:.2}x, but needs a new closure near `map` in `scored`, which a program in Rust cannot get",
        gain.expect("both have a gain")
    );
    assert_eq!(compiled["obstacle"]["cause"], expected.as_str());
    assert_eq!(compiled["obstacle"]["line"], 3);
    assert!(free["obstacle"].is_null() && for_rust("table", TABLE)["obstacle"].is_null());
}

#[test]
fn a_program_without_an_egraph_is_not_called_saturated() {
    let text = r#"process server; external clients; tick round at server;
        let largest = clients.input::<u64>("numbers").send(server).batch(round).max().all_ticks();
        clients.output("again", largest.batch(round).all_ticks());"#;
    let page = summary("loop", text, &[]);
    assert!(!page.contains("saturated") && !page.contains("optimal"), "{page}");
    assert!(page.contains("advice_loop.ir:3:") && page.contains("help"), "{page}");
}

/// One search predicts both figures, although each belongs to another budget.
#[test]
fn other_budgets_are_predicted_as_they_are_planned() {
    let json = |args: &[&str]| -> Value {
        serde_json::from_str(&suki_opt(&[args, &["--message-format", "json"]].concat()).stdout).expect("it is JSON")
    };
    for file in ["examples/voting.ir", "optimizer/tests/programs/quota.ir"] {
        let planned = |budget: u64| json(&[file, "--max-machines", &budget.to_string()])["after"].take();
        let explained = json(&["explain", file, "--max-machines", "10"]);
        let fewer = planned(planned(10)["machines"].as_u64().expect("it is a number") - 1);
        assert_eq!(explained["runner_up"]["per_s"], fewer["throughput_per_s"], "{file}");
        let mut changes = explained["more"].as_array().into_iter().flatten();
        let more = changes.find(|it| it["change"] == "machines").expect("more machines help");
        assert_eq!(more["throughput_per_s"], planned(20)["throughput_per_s"], "{file}");
    }
}

#[test]
fn siblings_are_blamed_and_the_advice_names_what_it_gives_up() {
    let text = include_str!("../simulation/soundness/clearing.ir");
    let summary = unwrapped(&summary("siblings", text, &[]));
    assert!(summary.contains("`scan` in `totals` must get all results of one element together"), "{summary}");
    assert!(
        summary.contains("does not matter, and a tick or scan may see only some results of one element"),
        "{summary}"
    );
}
