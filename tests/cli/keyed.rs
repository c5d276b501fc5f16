//! Protocols with one state for each key scale in the spellings that their authors choose.

use crate::advice::{report, summary, unwrapped};
use suki_driver::Options;
use suki_ir::Op;

fn plan(text: &str) -> suki_driver::CheckedPlan {
    let (program, errors) = suki_ir::parse(text);
    assert_eq!(errors, [], "{text}");
    suki_driver::plan(&program, &Options::default()).unwrap_or_else(|error| panic!("{error}: {text}"))
}

/// The states that read `events`, which are pairs of a key and an optional client.
const STATES: [&str; 4] = [
    "events.key_by(|(key, _)| *key).arrival_order()
        .scan(|| 0u64, COST |idle, (_, client), out| match client { Some(client) => out.push((client, *idle)), None => *idle += 1 }).values()",
    "events.arrival_order().scan(|| std::collections::BTreeMap::<u64, u64>::new(), COST |idle, (key, client), out| {
        let idle = idle.entry(key).or_insert(0);
        match client { Some(client) => out.push((client, *idle)), None => *idle += 1 }
    }).unordered()",
    "events.arrival_order()
        .scan(|| 0u64, COST |idle, (_, client), out| match client { Some(client) => out.push((client, *idle)), None => *idle += 1 }).unordered()",
    "events.batch(round).join(events.batch(round).persist()).filter_map(COST |(key, (client, _))| Some((client?, key))).all_ticks()",
];

/// A channel also ends the guarantees about the order of each client and about the results of one element, so these programs have none.
#[test]
fn a_channel_from_a_location_to_itself_never_improves_a_plan() {
    let mut random = fastrand::Rng::with_seed(1);
    for state in STATES.iter().cycle().take(24) {
        let mut cost = || format!("#[cost_ns({})]", [1, 300, 5_000][random.usize(..3)]);
        let (replies, request_cost) = (state.replace("COST", &cost()), cost());
        let timer = [
            "interval(50ms).flat_map(|_| 0..60u64).unordered()",
            "interval(1s).map(|_| 7u64)",
            "random(50ms).map(|number| number % 60)",
        ][random.usize(..3)];
        let text = format!(
            r#"process server; external clients; tick round at server;
            let requests = clients.input::<u64>("in").send(server).unordered().map({request_cost} |(client, key)| (key, Some(client)))@;
            let beats = server.{timer}@.map(|key| (key, None::<ClientId>))@;
            let events = requests.union(beats);
            let replies: (ClientId, u64) = {replies};
            clients.output("out", replies@);"#
        );
        let (place, _) = text.match_indices('@').nth(random.usize(..4)).expect("there are four places");
        let with_channel = format!("{}.send(server){}", &text[..place], &text[place..]).replace('@', "");
        let [without, with] = [&text.replace('@', ""), &with_channel].map(|text| plan(text).after().throughput_per_s);
        assert!(with <= without * 1.02, "{with} instead of {without}: {with_channel}");
    }
}

#[test]
fn ordered_channels_are_routed_by_shard_without_an_exchange() {
    let plan = plan(include_str!("../../benches/spellings/ordered.ir"));
    let has_exchange = plan.program().operators.iter().any(|it| matches!(it.op, Op::Exchange { .. }));
    assert!(!has_exchange && plan.gain() > 8.0, "{}", plan.program());
}

#[test]
fn the_obstacle_of_a_whole_tick_names_its_condition() {
    let check = |name: &str, input: &str, results: &str, cause: &str| {
        let text = format!(
            r#"process p; external clients; tick t at p;
            let input = clients.input::<(u64, u64)>("in").send(p){input};
            let new = input.batch(t).map(|(client, (key, value))| (key, (client, value)));
            let results = {results};
            clients.output("out", results.map(|(_, ((client, _), (_, value)))| (client, value)).all_ticks().unordered());"#
        );
        let found = report(name, &text)["obstacle"]["cause"].to_string();
        assert!(found.contains(cause), "{found}\n{}", unwrapped(&summary(name, &text, &[])));
    };
    check("idle_tick", "", "new.persist().join(new.persist())", "in a tick without input");
    let counted = "new.join(all.cross_singleton(all.count()).map(|(it, _)| it)); let all: (u64, (ClientId, u64)) = new.union(all.defer_tick())";
    check("counted_buffer", "", counted, "does not work key by key");
    let rekeyed = "new.join(new.persist().map(|(key, (client, value))| (value, (client, key))))";
    check("two_keys", "", rekeyed, "has no key in common");
    check(
        "ordered_tick",
        ".arrival_order(); let _log = input.persist_to(\"log\")",
        "new.join(new.persist())",
        "reads a sequence",
    );
}

/// Only a root process pauses its sources while a receiver is slow.
#[test]
fn a_file_is_read_at_the_root_process() {
    let plan = plan(
        r#"process p; external clients;
        #[rate(1.0)] let rows = p.read_from::<u64>(json_lines("rows.jsonl"));
        let sums = rows.scan(|| 0u64, #[cost_ns(3_000)] |sum, row, out| { *sum ^= row; out.push((ClientId::new(0), *sum)); });
        clients.output("sums", sums);
        let asks = clients.input::<u64>("asks").send(p).arrival_order();
        clients.output("answers", asks.scan(|| 0u64, #[cost_ns(3_000)] |last, (client, n), out| { out.push((client, *last)); *last = n; }));"#,
    );
    let (program, streams) = (plan.program(), suki_ir::infer(plan.program()).0);
    let reader = program.operator_ids().find(|id| suki_ir::scope::polled_source(&program.operator(*id).op).is_some());
    let at = streams[reader.expect("it has a reader").index()].at;
    assert!(program.root_of(at) == at && plan.gain() > 1.5, "{program}");
}
