//! Orders that are read only by key or not at all, and the results of one element in one message.

use crate::sequences::{checked, planned};
use crate::support::plan::{Ask, gain};
use suki_cost_model::Flush;
use suki_optimizer::Outcome;
use suki_rewrites::language::{GATHER_TOGETHER, SEND_BY_KEY};

const HEAD: &str = r#"use std::collections::BTreeMap;
    process a; process b; process c; cluster m[2]; external clients;"#;

/// Returns a scan over a table by `key`, whose elements and results are `(client, id, count)`.
fn table(key: &str, cost_ns: u32) -> String {
    format!(
        ".scan(|| BTreeMap::<u64, u64>::new(), #[cost_ns({cost_ns})] |table, (client, id, n): (ClientId, u64, u64), out| {{
            let count = table.entry({key}).or_insert(0); *count = count.wrapping_add(n); out.push((client, id, *count)); }})"
    )
}

/// Returns a program that orders its requests at `a`, and passes them through `stages`. `TABLE` stands for a scan by `id`.
fn pipeline(stages: &str) -> String {
    format!(
        r#"{HEAD} let taps: (ClientId, u64, u64) = clients.input::<(u64, u64)>("in").send(a).map(|(client, (id, n))| (client, id, n));
        let results: (ClientId, u64, u64) = taps.arrival_order(){};
        clients.output("out", results.map(|(client, _, n)| (client, n)).unordered());"#,
        stages.replace("TABLE", &table("id", 50))
    )
}

fn uses(outcome: &Outcome, rule: &str) -> bool {
    outcome.rules.iter().any(|used| used.name == rule)
}

#[track_caller]
fn assert_sent_by_key(text: &str, gain_min: f64) {
    for keeps_closures in [false, true] {
        let outcome = planned(text, keeps_closures);
        assert!(uses(&outcome, SEND_BY_KEY) && gain(&outcome) > gain_min, "{}x\n{}", gain(&outcome), outcome.plan);
    }
}

#[track_caller]
fn assert_stays(text: &str) {
    let outcome = planned(text, false);
    assert!(!uses(&outcome, SEND_BY_KEY) && gain(&outcome) < 2.0, "{}x\n{}", gain(&outcome), outcome.plan);
}

#[test]
fn stages_with_one_key_are_partitioned() {
    assert_sent_by_key(&pipeline("TABLE.send(b)TABLE"), 8.0);
    assert_sent_by_key(&pipeline("TABLE.filter(|x| x.2 > 0).send(b).map(|x| (x.0, x.1, 1u64))TABLE"), 8.0);
    assert_sent_by_key(&pipeline("TABLE.send(b).arrival_order()TABLE"), 8.0);
    assert_sent_by_key(&pipeline(".map(#[cost_ns(50)] |x| (x.0, x.1, 1u64)).send(b)TABLE"), 8.0);
    assert_sent_by_key(&pipeline("TABLE.send(b)TABLE.send(c)TABLE"), 5.0);
    assert_sent_by_key(&pipeline("TABLE.send(b)TABLE.send(c)"), 4.0);
}

#[test]
fn the_receiver_may_have_a_keyed_scan_or_other_input() {
    let keyed = ".key_by(|x| x.1).scan(|| 0u64, #[cost_ns(50)] |_, x, out| out.push(x)).values()";
    assert_sent_by_key(&pipeline(&format!("TABLE.send(b){keyed}")), 8.0);
    let more = r#"clients.input::<u64>("more").send(b).map(|(client, id)| (client, id, 0u64))"#;
    assert_sent_by_key(&pipeline(&format!("TABLE.send(b).union({more}).arrival_order()TABLE")), 8.0);
}

/// One partition would suffice for the receiver, but then its key would not be checked.
#[test]
fn both_ends_have_several_partitions() {
    let [cheap, costly] = [0, 2_000].map(|cost_ns| table("id", cost_ns));
    assert_sent_by_key(&pipeline(&format!("{costly}.send(b){cheap}")), 15.0);
    for machines in 2..6 {
        checked(&Ask { flush: Flush::Turn, ..Ask::machines(machines) }, &pipeline(&format!("{costly}.send(b){cheap}")));
    }
}

#[test]
fn a_member_sends_by_the_key_of_the_receiver() {
    let text = format!(
        r#"{HEAD} #[balanced] let taps = clients.input::<(MemberId<m>, (u64, u64))>("in").demux(m);
        let counts: (ClientId, u64, u64) = taps.map(|(client, (id, n))| (client, id, n)).arrival_order(){};
        let sums: (ClientId, u64, u64) = counts.send(b).map(|(_, count)| count).arrival_order(){};
        clients.output("out", sums.map(|(client, _, n)| (client, n)).unordered());"#,
        table("id", 400),
        table("id", 50)
    );
    assert_sent_by_key(&text, 5.0);
}

#[test]
fn other_keys_and_visible_gaps_keep_the_sequence_whole() {
    assert_stays(&pipeline(&format!("TABLE.send(b){}", table("n", 50))));
    assert_stays(&pipeline("TABLE.flat_map(|x| [x, x]).send(b)TABLE"));
    assert_stays(&pipeline("TABLE.inspect(|_| String::new()).send(b)TABLE"));
    let acknowledged = pipeline(
        "TABLE; clients.output(\"acks\", counts.map(|x| (x.0, ())).unordered()); let results = counts.send(b)TABLE",
    );
    assert_stays(&acknowledged.replacen("let results:", "let counts:", 1));
}

#[test]
fn a_receiver_without_state_takes_the_key_of_the_sender() {
    assert_sent_by_key(&pipeline("TABLE.send(b)"), 8.0);
    assert_sent_by_key(&pipeline("TABLE.send(b).filter(|x| x.2 > 0).send(c)"), 5.0);
}

#[test]
fn a_single_receiver_gets_no_order_that_it_does_not_read() {
    let text = pipeline(&format!("{}.send(b).map(|x| (x.0, 0u64, x.2))", table("id", 2_000)));
    let outcome = planned(&text.replace("(client, id, *count)", "(client, 0u64, *count)"), false);
    assert!(!uses(&outcome, SEND_BY_KEY) && gain(&outcome) > 15.0, "{}x\n{}", gain(&outcome), outcome.plan);
}

#[test]
fn an_order_of_arrival_is_partitioned_through_stages() {
    let scales = |stages: &str| gain(&planned(&pipeline(stages), false)) > 15.0;
    assert!(scales(".map(|x| (x.0, x.1, 1u64))TABLE"));
    assert!(scales(".map(#[cost_ns(50)] |x| (x.0, x.1, 1u64))"));
}

/// Returns a program in which a rare request has several results, which reach `observer`.
fn exporting(results: &str, observer: &str) -> String {
    format!(
        r#"use std::collections::BTreeMap; process server; external clients; tick lookup at server; tick tally at server;
        let tags = clients.input::<(u64, u64)>("tags").send(server).unordered();
        #[rate(0.001)] let exports = clients.input::<u64>("exports").send(server).map(|(client, photo)| (photo, client));
        #[rate(0.002)] let found: ClientId = {results};
        clients.output("exported", {observer});"#
    )
}

const IN_TICK: &str = "exports.batch(lookup).join(tags.map(|(_, tag)| tag).batch(lookup).persist()).map(|(_, (client, _))| client).all_ticks()";
const JOINED: &str = "exports.join(tags.map(|(_, tag)| tag)).map(|(_, (client, _))| client)";
const SCANNED: &str =
    "exports.map(|(photo, client)| (photo, Some(client))).union(tags.map(|(_, (photo, _))| (photo, None::<ClientId>)))
    .key_by(|event| event.0).arrival_order().scan(|| 0u64, |tags, (_, client), out| match client {
        Some(client) => for _ in 0..*tags { out.push(client); },
        None => *tags += 1 }).values()";
const COUNTED: &str = "found.batch(tally).cross_singleton(found.batch(tally).persist().count()).map(|(client, n)| (client, *n)).all_ticks()";
const NUMBERED: &str = "found.arrival_order().scan(|| 0u64, |n, client, out| { *n += 1; out.push((client, *n)); })";

#[test]
fn the_results_of_one_element_are_gathered_together() {
    for (results, observer) in
        [(IN_TICK, COUNTED), (IN_TICK, NUMBERED), (JOINED, NUMBERED), (SCANNED, COUNTED), (SCANNED, NUMBERED)]
    {
        let outcome = planned(&exporting(results, observer), false);
        assert!(uses(&outcome, GATHER_TOGETHER) && gain(&outcome) > 12.0, "{}x\n{}", gain(&outcome), outcome.plan);
    }
}

#[test]
fn compiled_programs_and_results_of_several_partitions_are_not_packed() {
    assert!(!uses(&planned(&exporting(IN_TICK, COUNTED), true), GATHER_TOGETHER));
    // Each export meets the tags of all partitions.
    let product = "tags.cross_product(exports).filter_map(|((_, (tagged, _)), (photo, client))| (tagged == photo).then_some(client))";
    assert!(gain(&planned(&exporting(product, NUMBERED), false)) < 2.0);
}

/// A request could reach a partition between the two items, and its two matches would then travel in different messages.
#[test]
fn the_matches_of_first_items_are_not_packed() {
    let text = |items: &str| {
        format!(
            r#"process p; external clients; tick t at p;
            let amounts: i64 = clients.input::<i64>("amounts").send(p).map(|(_, amount)| (amount % 2, amount))
                .join({items}).map(#[cost_ns(20_000)] |(_, (amount, sign))| amount * sign);
            let sum = amounts.fold(|| 0i64, #[commutative] |sum, x| *sum = sum.checked_add(x).unwrap()).snapshot(t);
            #[rate(0.01)] let audits = clients.input::<()>("audits").send(p);
            clients.output("sums", audits.batch(t).cross_singleton(sum).map(|((client, _), sum)| (client, *sum)).all_ticks());"#
        )
    };
    let is_packed = |items: &str| uses(&planned(&text(items), false), GATHER_TOGETHER);
    assert!(is_packed(r#"clients.input::<(i64, i64)>("signs").send(p).map(|(_, sign)| sign)"#));
    assert!(!is_packed("p.source_iter(|| vec![(0i64, 1i64), (0, -1)])"));
}
