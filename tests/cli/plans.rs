//! The plans of the examples: goldens, the JSON that tools rely on, plans that are fed back.

use crate::book::documents;
use crate::support::{Run, check_golden, names_in, read, scratch, suki_opt};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;
use suki_ir::text::wrap_long_lines;
use suki_ir::{Diagnostic, infer, parse};

/// The examples, with machines and the gains that they are known to reach: with one write per message, and per turn.
const EXAMPLES: [(&str, &str, [f64; 2]); 19] = [
    ("voting", "20", [3.5, 5.0]),
    ("two_pc", "46", [15.0, 12.0]),
    ("kvs", "20", [19.0, 19.0]),
    ("paxos", "20", [4.0, 1.8]),
    ("multipaxos", "20", [4.0, 3.0]),
    ("raft", "20", [1.0, 1.0]),
    ("documents", "20", [3.0, 2.3]),
    ("store", "12", [2.9, 3.0]),
    ("echo", "20", [19.0, 19.0]),
    ("tiers", "20", [15.0, 9.0]),
    ("reliable_broadcast", "20", [2.5, 4.0]),
    ("primary_backup", "20", [1.5, 2.6]),
    ("total_order", "20", [1.0, 1.0]),
    ("word_count", "20", [2.3, 4.0]),
    ("transitive_closure", "20", [1.0, 9.0]),
    ("lock_service", "20", [1.0, 1.0]),
    ("token_ring", "20", [1.0, 1.0]),
    ("cart", "20", [1.0, 1.0]),
    ("gossip_membership", "20", [1.0, 1.0]),
];

/// What is said of each example, with one write per message and per turn: planned once for all tests.
static REPORTS: LazyLock<Vec<[Value; 2]>> = LazyLock::new(|| {
    let of = |(name, machines, _): &(&str, &str, _)| {
        ["each", "turn"].map(|flush| report_by(&format!("examples/{name}.ir"), machines, flush))
    };
    EXAMPLES.iter().map(of).collect()
});

/// The summary, the text and the picture of each example's plan, which are also made once for all tests.
static OUTPUTS: LazyLock<BTreeMap<&str, [String; 3]>> = LazyLock::new(|| {
    BTreeMap::from(EXAMPLES.map(|(name, machines, _)| {
        let [text, picture] = ["ir", "svg"].map(|suffix| scratch(&format!("golden-{name}.{suffix}"), ""));
        let emit = format!("plan,ir={},machines={}", text.display(), picture.display());
        (name, [plan(&format!("examples/{name}.ir"), machines, &["--emit", &emit]).stdout, read(text), read(picture)])
    }))
});

/// Examples that keep all they have seen, which is warned of.
const WARNED: [&str; 2] = ["reliable_broadcast", "transitive_closure"];

#[track_caller]
fn plan(file: &str, machines: &str, more: &[&str]) -> Run {
    let run = suki_opt(&[&[file, "--target", "emulated-cluster", "--max-machines", machines], more].concat());
    let warned = WARNED.iter().any(|name| file.contains(name));
    assert_eq!((run.code, run.stderr.is_empty()), (0, !warned), "{file}: {}", run.stderr);
    run
}

fn report(file: &str, machines: &str) -> Value {
    report_by(file, machines, "turn")
}

fn report_by(file: &str, machines: &str, flush: &str) -> Value {
    let run = plan(file, machines, &["--flush", flush, "--emit", "plan", "--message-format", "json"]);
    assert_eq!(run.stdout.lines().count(), 1, "one object on one line");
    serde_json::from_str(&run.stdout).expect("it is JSON")
}

fn gain(report: &Value) -> f64 {
    report["gain"].as_f64().expect("it is finite")
}

/// How much a plan leaves to its bound.
fn below_bound(report: &Value) -> f64 {
    report["extraction"]["gap"].as_f64().expect("there is a bound")
}

fn throughput(report: &Value) -> f64 {
    report["after"]["throughput_per_s"].as_f64().expect("it is finite")
}

#[test]
fn plans_change_only_when_someone_means_it() {
    for (name, [page, text, _]) in &*OUTPUTS {
        check_golden(&format!("tests/golden/{name}.plan"), page);
        // The golden file is the canonical text, which hashes and stored plans depend on.
        check_golden(&format!("tests/golden/{name}.plan.ir"), &parse(text).0.to_string());
        let is_long_code = |line: &&str| line.len() > 140 && !line.trim_start().starts_with("//");
        assert_eq!(text.lines().find(is_long_code), None, "{name}");
        assert!(
            suki_ir::text::format(text).is_ok_and(|formatted| formatted == *text),
            "`fmt` changes the plan of {name}"
        );
    }
}

/// Checking this program again after it has been read finds a warning that `check` does not print.
#[test]
fn the_summary_counts_only_the_warnings_that_are_printed() {
    let page = read("book/src/language/state.md");
    let snippet =
        page.split("```ir\n").filter_map(|rest| rest.split("```").next()).find(|it| it.contains("votes.quorum("));
    let file = scratch("counted-warnings.ir", snippet.expect("the page has the example"));
    let run = suki_opt(&[file.to_str().expect("it is UTF-8"), "--max-machines", "4", "--message-format", "json"]);
    let report: Value = serde_json::from_str(&run.stdout).expect("it is JSON");
    let printed = run.stderr.lines().filter(|line| line.contains(r#""reason":"diagnostic""#)).count();
    assert_eq!(report["warnings"], printed, "{}", run.stderr);
}

/// A `filter_map` computes both keys, so their names come from the closures that read them.
#[test]
fn a_key_in_a_tuple_is_named_by_its_variable() {
    let page = suki_opt(&["tests/system/counterexamples/abd_stale_read.ir"]).stdout;
    assert!(page.contains("partitioned by `id`") && page.contains("partitioned by `key`"), "{page}");
}

#[test]
fn the_page_names_the_key_and_lists_rules_only_with_verbose() {
    let [page, verbose] = [&[][..], &["--verbose"]].map(|flags| plan("examples/echo.ir", "20", flags).stdout);
    assert!(page.contains("partitioned by `client`") && !page.contains("implement"), "{page}");
    assert!(verbose.contains("streams partitioned by a key") && verbose.contains("implement"), "{verbose}");
}

#[test]
fn the_page_names_unpriced_closures_once_and_says_how_to_print_the_plan() {
    let page = plan("examples/voting.ir", "20", &[]).stdout;
    let caveat = page.lines().find(|line| line.starts_with("  caveat")).unwrap_or_default();
    assert!(caveat.contains("without #[cost_ns], priced at 0: ") && !caveat.contains("more:"), "{page}");
    assert!(page.contains("print it: --emit ir;"), "{page}");
    assert!(caveat.ends_with("`, .."), "{page}");
}

#[test]
fn another_assumption_does_not_hide_the_unpriced_closures() {
    let page = plan("examples/token_ring.ir", "20", &[]).stdout;
    assert!(page.contains("to one member;") && page.contains("priced at 0: ") && !page.contains("more:"), "{page}");
}

#[test]
fn a_step_with_locks_is_named_as_the_costliest_operator() {
    let page = plan("benches/mechanisms/locks.ir", "8", &[]).stdout;
    assert!(page.contains("+ bank_") && page.contains("of its CPU is `scan("), "{page}");
}

#[test]
fn only_an_unchanged_program_has_no_better_plan() {
    let says_so = |file| plan(file, "1", &[]).stdout.contains("no plan is better");
    assert_eq!(["examples/echo.ir", "benches/mechanisms/join_order.ir"].map(says_so), [true, false]);
}

/// The goldens have plans that partition, and programs that stay as written.
#[test]
fn the_first_sentence_names_each_kind_of_change() {
    let check = |file, machines, flags: &[&str], expected: &str| {
        let page = plan(file, machines, flags).stdout;
        assert!(page.lines().next().is_some_and(|line| line.ends_with(expected)), "{page}");
    };
    check("benches/mechanisms/join_order.ir", "1", &[], "on 1 machine, by rewriting operators.");
    check("examples/kvs.ir", "8", &["--gateway"], "on 8 machines instead of 2, by adding gateways.");
    check("examples/voting.ir", "5", &["--fixed-addresses"], "on 5 machines instead of 4, by decoupling `leader`.");
    let fused = ["--objective", "latency", "--colocate", "leader,participants"];
    check("examples/voting.ir", "20", &fused, "by fusing `leader` and `participants`.");
}

#[test]
fn the_page_and_the_report_count_gateways() {
    let page = plan("examples/kvs.ir", "8", &["--gateway"]).stdout;
    let row = page.lines().find(|line| line.trim_start().starts_with("gateway")).unwrap_or_default();
    assert_eq!(row.split_whitespace().collect::<Vec<_>>(), ["gateway", "1", "100", "%", "7", "100", "%"], "{page}");
    assert!(!page.contains("no plan is better"), "{page}");
    let report = plan("examples/kvs.ir", "8", &["--gateway", "--emit", "plan", "--message-format", "json"]).json();
    let after = &report["after"];
    assert_eq!([&report["before"]["machines"], &after["machines"], &after["gateway"]["instances"]], [2, 8, 7]);
}

#[test]
fn every_example_is_tested() {
    let listed = BTreeSet::from_iter(EXAMPLES.map(|(name, ..)| name.to_string()));
    assert_eq!(BTreeSet::from_iter(names_in("examples", ".ir")), listed);
}

#[test]
fn the_pages_are_true() {
    let rows: String =
        EXAMPLES.iter().zip(&*REPORTS).map(|((name, machines, _), reports)| row(name, machines, reports)).collect();
    let head = "| program | as written | planned | gain | with `--flush each` | command |\n\
                | --- | --- | --- | --- | --- | --- |";
    check_block("book/src/measuring.md", "figures", &format!("{head}\n{rows}"));
    check_block("book/src/plan.md", "page", &format!("```text\n{}```\n", OUTPUTS["paxos"][0]));
    let advice = OUTPUTS["lock_service"][0].lines().skip_while(|line| !line.starts_with("  obstacle"));
    let advice: Vec<&str> = advice.take_while(|line| !line.contains("diagram:")).collect();
    check_block("book/src/plan.md", "obstacle", &format!("```text\n{}\n```\n", advice.join("\n")));
    for name in ["paxos", "multipaxos"] {
        check_golden(&format!("book/src/{name}.svg"), &OUTPUTS[name][2]);
    }
    let error = suki_opt(&["tests/errors/missing_send.ir"]).stderr;
    let excerpt = error.split("\n\n").next().unwrap_or_default();
    check_block("book/src/commands.md", "error", &format!("```text\n{excerpt}\n```\n"));
}

/// Checks each gain that is written as ``1.23x (`program`)``. `tests/tidy/documentation.rs` rejects unchecked forms.
#[test]
fn quoted_gains_are_the_predicted_ones() {
    let quoted = fancy_regex::Regex::new(r"\d+\.\d+x(\s\(`([^`]+)`)").expect("it is valid");
    let mut count = 0;
    for page in documents() {
        let text = std::fs::read_to_string(&page).expect("pages are UTF-8");
        let current = quoted.replace_all(&text, |found: &fancy_regex::Captures<'_, str>| {
            count += 1;
            format!("{:.2}x{}", predicted_gain(&found[2]), &found[1])
        });
        if current != text {
            check_golden(&page.display().to_string(), &current);
        }
    }
    assert!(count >= 2, "{count} gains");
}

/// Returns the gain of an example. Planning flags may follow its name.
fn predicted_gain(quoted: &str) -> f64 {
    if let Some(index) = EXAMPLES.iter().position(|(name, ..)| *name == quoted) {
        return gain(&REPORTS[index][1]);
    }
    let words: Vec<&str> = quoted.split(' ').collect();
    let file = format!("examples/{}.ir", words[0]);
    gain(&suki_opt(&[&[file.as_str(), "--message-format", "json"], &words[1..]].concat()).json())
}

#[test]
fn the_caption_of_the_paxos_figure_counts_its_machines() {
    for (page, example) in [("README.md", "multipaxos"), ("book/src/plan.md", "paxos")] {
        let report = &REPORTS[EXAMPLES.iter().position(|(name, ..)| *name == example).expect("it is an example")][1];
        let [before, after] = ["before", "after"].map(|side| &report[side]["machines"]);
        let caption = format!("as written on {before} machines, and as planned on {after}]");
        assert!(read(page).contains(&caption), "{page}: {caption}");
    }
}

/// Compares what stands in a page between the marks called `name`.
#[track_caller]
fn check_block(page: &str, name: &str, content: &str) {
    check_golden(page, &put(&read(page), name, content));
}

/// Formats the row of one example in the table of predicted gains.
fn row(name: &str, machines: &str, [each, report]: &[Value; 2]) -> String {
    let side = |side: &str| {
        let figures = &report[side];
        let per_s = figures["throughput_per_s"].as_f64().unwrap_or(0.0).round() as u64;
        format!("{}/s on {}", grouped(per_s), figures["machines"])
    };
    let (before, after, gain, gain_each) = (side("before"), side("after"), gain(report), gain(each));
    let budget = if machines == "20" { String::new() } else { format!(" --max-machines {machines}") };
    format!(
        "| `{name}` | {before} | {after} | {gain:.2}x | {gain_each:.2}x | `suki-opt examples/{name}.ir{budget}` |\n"
    )
}

/// `1234567` as `1,234,567`.
fn grouped(number: u64) -> String {
    let (thousands, rest) = (number / 1_000, number % 1_000);
    if thousands == 0 { rest.to_string() } else { format!("{},{rest:03}", grouped(thousands)) }
}

/// `text` with `content` between its marks `<!-- name -->` and `<!-- end of name -->`.
fn put(text: &str, name: &str, content: &str) -> String {
    let (begin, end) = (format!("<!-- {name} -->\n"), format!("<!-- end of {name} -->"));
    let (head, rest) = text.split_once(&begin).expect("the mark is there");
    let (_, tail) = rest.split_once(&end).expect("the mark is there");
    format!("{head}{begin}{content}{end}{tail}")
}

#[test]
fn a_page_fits_a_screen() {
    for (name, ..) in EXAMPLES {
        let page = read(format!("tests/golden/{name}.plan"));
        // The diff of a suggestion follows the summary.
        let page = page.split("\n--- ").next().unwrap_or_default();
        assert!(page.lines().count() <= 25, "{page}");
        assert!(page.lines().all(|line| line.chars().count() <= 110), "{page}");
    }
}

#[test]
fn gains_are_what_they_were() {
    for ((name, machines, gains_min), reports) in EXAMPLES.iter().zip(&*REPORTS) {
        for ((report, gain_min), flush) in reports.iter().zip(gains_min).zip(["each", "turn"]) {
            assert!(gain(report) >= gain_min - 1e-9, "{name}: {} instead of {gain_min}", gain(report));
            // A program stays as written only if it is near its bound, which `--prove` may have to tighten.
            if *gains_min == [1.0; 2] && below_bound(report) >= 0.1 {
                let flags = ["--flush", flush, "--prove", "--message-format", "json"];
                let proved = plan(&format!("examples/{name}.ir"), machines, &flags).stdout;
                let gap = below_bound(&serde_json::from_str(&proved).expect("it is JSON"));
                assert!(gap < 0.1, "{name}: {gap}");
            }
        }
    }
}

#[test]
fn loopback_moves_nothing_in_protocols() {
    for name in ["voting", "paxos"] {
        let file = format!("examples/{name}.ir");
        let args = ["--fixed-addresses", "--target", "loopback", "--flush", "each", "--message-format", "json"];
        let report = suki_opt(&[&[file.as_str()], &args[..]].concat()).json();
        let kinds: Vec<&str> = list(&report, "locations").iter().filter_map(|it| it["kind"].as_str()).collect();
        assert!(kinds.iter().all(|kind| *kind == "source"), "{name}: {kinds:?}");
    }
}

#[test]
#[ignore = "slow: plans every example twice"]
fn emitted_plans_can_be_fed_back() {
    for (name, machines, _) in EXAMPLES {
        let file = format!("examples/{name}.ir");
        let text = plan(&file, machines, &["--emit", "ir"]).stdout;
        let (program, mut diagnostics) = parse(&text);
        diagnostics.extend(infer(&program).1);
        assert!(!diagnostics.iter().any(Diagnostic::is_error), "{name}: {diagnostics:?}");
        assert_eq!(wrap_long_lines(&program.to_string()), text, "{name}");
        let fed = scratch(&format!("{name}.fed.ir"), &text);
        let [first, again] = [&file, fed.to_str().expect("it is UTF-8")].map(|file| report_by(file, machines, "each"));
        // A union costs something for each input before it, and a plan has them in another order.
        assert!(throughput(&again) >= throughput(&first) * (1.0 - 1e-3), "{name}: {again}");
        let is_placed = text.contains("\nhelper ");
        assert_eq!((first["replanned"].as_bool(), again["replanned"].as_bool()), (Some(false), Some(is_placed)));
    }
}

#[test]
fn certificates_are_json_of_the_size_that_the_plan_says() {
    let certificate = plan("examples/voting.ir", "20", &["--emit", "certificate"]).stdout;
    let value: Value = serde_json::from_str(&certificate).expect("it is JSON");
    assert!(value["placements"].as_array().is_some_and(|placements| !placements.is_empty()));
    let report = report("examples/voting.ir", "20");
    assert_eq!(report["certificate"]["bytes"].as_u64(), Some(certificate.trim_end().len() as u64));
}

#[test]
fn json_has_what_tools_rely_on() {
    REPORTS.iter().flatten().for_each(check_schema);
}

/// The fields that tools rely on, and the invariants between them.
fn check_schema(report: &Value) {
    for field in ["program", "target", "objective", "flush"] {
        assert!(report[field].is_string(), "{field}");
    }
    assert_eq!(report["format_version"].as_u64(), Some(1));
    for side in ["before", "after"] {
        let figures = &report[side];
        assert!(figures["throughput_per_s"].is_f64() && figures["latency_ns_p50"].is_f64(), "{figures}");
        assert!(figures["machines"].is_u64() && figures["bottleneck"].is_string(), "{figures}");
        assert!(figures["network_bytes_per_s"].as_f64() > Some(0.0), "{figures}");
    }
    let locations = list(report, "locations");
    for location in locations {
        assert!(location["name"].is_string() && location["source"].is_string(), "{location}");
        assert!(["source", "helper", "partition"].contains(&location["kind"].as_str().unwrap_or("none")), "{location}");
        assert!(location["load"].as_f64().is_some_and(|load| (0.0..=1.0).contains(&load)), "{location}");
        assert!(location["operators"].is_u64(), "{location}");
        if location["kind"] == "source" {
            assert_eq!(location["name"], location["source"]);
        }
    }
    let number = |location: &Value, field: &str| location[field].as_u64().expect("it is a number");
    for location in locations.iter().filter(|at| at["kind"] != "source" || number(at, "machines") > 0) {
        assert_eq!(number(location, "machines"), number(location, "count") * number(location, "members"));
    }
    let machines: u64 = locations.iter().map(|at| number(at, "machines")).sum();
    assert_eq!(report["after"]["machines"].as_u64(), Some(machines));
    assert!(machines <= number(report, "machines_max"));
    for rule in list(report, "rules") {
        assert!(rule["name"].is_string() && rule["times"].as_u64() > Some(0), "{rule}");
    }
    assert!(list(report, "assumptions").iter().all(Value::is_string));
    let refused = &report["refused"];
    let gains = refused["gain"].as_f64() > Some(1.0) && refused["words"].is_string() && refused["how"].is_string();
    assert!(refused.is_null() || gains, "{refused}");
    assert!(report["warnings"].is_u64() && report["rules_known"].as_u64() > Some(0), "{report}");
    let (egraph, extraction, certificate) = (&report["egraph"], &report["extraction"], &report["certificate"]);
    assert!(egraph["nodes"].is_u64() && egraph["classes"].is_u64() && egraph["stop"].is_string(), "{egraph}");
    for location in list(egraph, "coverage") {
        assert!(location["location"].is_string() && location["streams"].as_u64() > Some(0), "{location}");
        assert_eq!(location["explored"], location["streams"], "{location}");
    }
    assert!(
        extraction["bound_throughput_per_s"].as_f64()
            >= report["after"]["throughput_per_s"].as_f64().map(|it| it * 0.999)
    );
    assert!(extraction["gap"].as_f64().is_some_and(|gap| (0.0..=1.0).contains(&gap)), "{extraction}");
    assert!(extraction["stop"].is_string() && certificate["instances"].is_u64(), "{extraction} {certificate}");
    assert!(certificate["bytes"].is_u64() && certificate["checked"] == true, "{certificate}");
}

fn list<'a>(report: &'a Value, field: &str) -> &'a Vec<Value> {
    report[field].as_array().unwrap_or_else(|| panic!("{field} is no list"))
}

/// A combiner does not apply to a stream with a fact that binds it.
#[test]
fn agreement_does_not_affect_a_plan() {
    let text = r#"cluster workers[4]; process sink; external clients; tick each at sink;
        struct Row { key: u64, value: u64, note: String }
        let rows: Row = clients.input::<(MemberId<workers>, u64)>("rows").demux(workers)
            .map(|(_, n)| Row { key: n % 4, value: n % 4, note: String::new() });
        FACT let arrived = rows.send(sink);
        let highest = arrived.map(|(_, row)| row.value).max().snapshot(each);
        #[rate(0.001)] let asks = clients.input::<u64>("asks").send(sink);
        clients.output("out", asks.batch(each).cross_singleton(highest).map(|((client, _), n)| (client, *n)).all_ticks());"#;
    let plan = |fact: &str| {
        let file = scratch("agreement.ir", text.replace("FACT", fact)).display().to_string();
        suki_opt(&[&file, "--emit", "ir"]).succeeds().stdout
    };
    let without = plan("");
    assert_eq!(plan("#[agree(key -> note)]"), without);
    assert_ne!(plan("#[fd(key -> note)]").matches("max()").count(), without.matches("max()").count());
}

/// The checker refuses a durable plan with a state that its source lacks, and a barrier has `scan`s of its own.
#[test]
fn a_durable_plan_may_gather_totals_behind_a_barrier() {
    let run = suki_opt(&["benches/services/rate_limiter.ir", "--durable", "--emit", "ir"]);
    assert!(run.stdout.contains("barrier_merged") && !run.stderr.contains("could not prove"), "{run:?}");
}

#[test]
fn a_durable_plan_may_have_a_combiner_before_a_persist() {
    let program = scratch(
        "durable_combiner.ir",
        r#"use std::collections::BTreeMap;
        process s; external clients;
        let xs = clients.input::<(u64, u64)>("xs").send(s);
        tick t at s;clients.output("o", xs.map(#[cost_ns(50000)] |(k, x)| (k, (x.0, x.1 + 1))).batch(t).persist().count().all_ticks().map(|v| (ClientId::new(0), v)));"#,
    );
    let run = suki_opt(&[program.to_str().expect("it is text"), "--durable", "--emit", "ir"]);
    assert!(run.stdout.contains("_partial") && !run.stderr.contains("could not prove"), "{run:?}");
}
