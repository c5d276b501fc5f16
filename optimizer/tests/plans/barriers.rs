//! Barriers: which programs get them, what they gain, and which must stay as written.

use crate::sequences::{planned, program};
use crate::support::plan::{Ask, gain};
use crate::support::read;
use suki_cost_model::{Flush, Profile};
use suki_ir::barrier::has_barrier;
use suki_optimizer::{Goal, optimize};

const TICK: &str = r#"
    process p; external clients; tick t at p;
    #[rate(0.0001)] let changes = clients.input::<u64>("changes").send(p);
    let asks = clients.input::<u64>("asks").send(p);
"#;

/// Returns a program that answers each request with a value of the tick `t`.
fn reading(statements: &str, value: &str) -> String {
    let replies = format!("asks.batch(t).cross_singleton({value}).map(|((client, _), value)| (client, *value))");
    format!("{TICK} {statements} clients.output(\"replies\", {replies}.all_ticks());")
}

#[track_caller]
fn assert_gains(text: &str, gain_min: f64) {
    for keeps_closures in [false, true] {
        let outcome = planned(text, keeps_closures);
        assert!(has_barrier(&outcome.plan) && gain(&outcome) >= gain_min, "{}x\n{}", gain(&outcome), outcome.plan);
    }
}

#[test]
#[allow(deprecated)]
fn the_deprecated_functions_find_barriers_and_obstacles() {
    use suki_rewrites::barrier::{find, obstacles};
    let (program, streams) = read(&reading("", "changes.batch(t).persist().count()"));
    let rate = |id| if program.operator(id).name.as_deref() == Some("changes") { 0.0 } else { 1.0 };
    let mut encoded = suki_rewrites::encode(&program, &streams);
    encoded.use_barriers(&find(&program, &streams, &rate));
    assert_eq!(encoded.rare_events().count(), 1);
    assert_eq!(obstacles(&program, &streams, &rate), []);

    assert!(find(&program, &streams, &|_| 1.0).is_empty());
    let [(_, cause)] = &obstacles(&program, &streams, &|_| 1.0)[..] else { panic!("expected one obstacle") };
    assert!(cause.fix.contains("#[rate]"), "{cause:?}");
}

fn is_offered(text: &str) -> bool {
    let (program, streams) = read(text);
    let is_rare = |id| matches!(program.operator(id).name.as_deref(), Some("limits" | "changes"));
    let rate = |id| if is_rare(id) { 0.0 } else { 1.0 };
    !suki_rewrites::encode(&program, &streams).find_barriers(&rate).is_empty()
}

#[test]
fn scans_are_partitioned() {
    for name in ["quota", "leases", "flags", "expiry"] {
        assert_gains(&program(name), 15.0);
    }
}

#[test]
fn ticks_are_partitioned() {
    assert_gains(&program("tariff"), 14.55);
    assert_gains(&program("voters"), 5.0);
    assert_gains(&reading("", "changes.count().snapshot(t)"), 15.0);
    let atomic = r#"let written = changes.batch(t).all_ticks_atomic(); clients.output("acks", written.end_atomic());"#;
    assert_gains(&reading(atomic, "written.count().snapshot(t)"), 14.0);
    let keyed = r#"
        let counts = asks.batch(t).cross_singleton(changes.batch(t).persist().count()).map(|((client, key), all)| (key, client, *all))
            .key_by(|ask| ask.0).count().entries();
        clients.output("replies", counts.map(|(_, count)| (ClientId::new(0), count)).all_ticks());"#;
    assert_gains(&format!("{TICK} {}", keyed.replace("asks.", "asks.unordered().")), 15.0);
    assert_gains(&format!("{TICK} {}", keyed.replace("ask.0", "ask.1")), 15.0);
    // A client's later request, with another key, could read an older value.
    assert!(!has_barrier(&planned(&format!("{TICK} {keyed}"), false).plan));
}

#[test]
fn the_bound_includes_the_signals() {
    let with_timer = include_str!("../services/token_bucket.ir");
    for text in [&program("quota"), &program("expiry"), with_timer] {
        let outcome = crate::sequences::checked(&Ask { flush: Flush::Turn, ..Ask::machines(20) }, text);
        assert!(
            has_barrier(&outcome.plan) && outcome.extraction.gap < 0.005,
            "{:?}\n{}",
            outcome.extraction,
            outcome.plan
        );
    }
}

#[test]
fn senders_filter_the_events_of_a_barrier() {
    let text = r#"enum Event { Read(u64), Write(u64) } process p; cluster edges[4]; external clients;
        #[balanced] let all = clients.input::<(MemberId<edges>, u64)>("in").demux(edges).map(|(_, n)| n);
        #[selectivity(0.1)] let reads = all.send(p).filter_map(|(_, n)| if n > 9 { Some(Event::Read(n)) } else { None });
        #[rate(0.0001)] let writes = clients.input::<u64>("writes").send(p).map(|(_, n)| Event::Write(n));
        let sums = reads.union(writes).arrival_order().scan(|| 0u64, #[cost_ns(2_000)] |base, event, out| match event {
            Event::Read(n) => out.push((ClientId::new(0), *base + n)),
            Event::Write(n) => *base = n,
        });
        clients.output("sums", sums.unordered());"#;
    let outcome = planned(text, false);
    assert!(
        has_barrier(&outcome.plan) && outcome.rules.iter().any(|it| it.name == "push-down-tagged"),
        "{}",
        outcome.plan
    );
    crate::composition::forged(text, ["Some(Event::Read(", "Some(Event::Write("], "may change the shared state");
}

/// Returns a program whose `site` sends rare results of a `scan` with shared state to a console, which applies `reader` to them.
fn alarms(site: &str, input: &str, reader: &str) -> String {
    format!(
        r#"enum Event {{ Reading(u64, u64), Limit(u64) }} {site}; process console; external clients;
        let readings = clients.input::<(u64, u64)>("readings").{input}(site).map(|(_, (key, n))| Event::Reading(key, n));
        #[rate(0.00001)] let limits = clients.input::<u64>("limits").{input}(site).map(|(_, n)| Event::Limit(n));
        #[rate(0.001)] let alarms: u64 = readings.union(limits).arrival_order()
            .scan(|| (9u64, std::collections::BTreeMap::<u64, u64>::new()), |state, event, out| match event {{
                Event::Limit(n) => state.0 = n,
                Event::Reading(key, n) => if state.1.insert(key, n).is_some_and(|old| old > state.0) {{ out.push(key); }},
            }});
        clients.output("alarms", alarms.send(console){reader}.map(|alarm| (ClientId::new(0), alarm)).unordered());"#
    )
}

const NUMBERED: &str = ".arrival_order().enumerate()";

#[test]
fn members_send_results_whose_order_is_not_read() {
    for reader in ["", ".unique()", &format!(".unordered(){NUMBERED}")] {
        assert_gains(&alarms("cluster site[2]", "broadcast", reader), 6.0);
    }
}

#[test]
fn members_answer_an_output_that_is_observed_as_a_bag() {
    let text = alarms("cluster site[2]", "broadcast", "").replace(".send(console)", "").replace(".unordered()", "");
    assert!(!has_barrier(&planned(&text, false).plan));
    assert_gains(&format!(r#"{text} workload {{ observe("alarms", bag); }}"#), 6.0);
}

#[test]
fn results_whose_order_a_receiver_reads_get_no_barrier() {
    assert!(
        !is_offered(&alarms("cluster site[2]", "broadcast", NUMBERED)),
        "each member's alarms are numbered in order"
    );
    assert!(!is_offered(&alarms("process site", "send", "")), "a crash of a process must leave a prefix");
    let text = alarms("cluster site[2]", "broadcast", &format!(".unordered(){NUMBERED}"));
    crate::composition::forged(
        &text,
        [".unordered()", ".filter(|_| true)"],
        "order of its events or results is observable",
    );
}

#[test]
fn frequent_changes_get_no_barrier() {
    assert!(!has_barrier(&planned(&program("quota").replace("0.0001", "0.9"), false).plan));
}

#[test]
fn scans_that_need_all_entries_stay_whole() {
    let quota = program("quota");
    assert!(is_offered(&quota));
    let of_use = [
        "*(&mut meter.limit).max(&mut 0) += 1;",
        "meter.limit = meter.limit.saturating_sub(1);",
        "meter.used.clear();",
        "meter.used.remove(&it.id);",
    ];
    for effect in of_use {
        assert!(
            !is_offered(
                &quota.replace("Event::Use(client, it) => {", &format!("Event::Use(client, it) => {{ {effect}"))
            ),
            "{effect}"
        );
    }
    let of_limit = [
        "meter.limit = meter.used.len() as u64;",
        "for used in meter.used.values() { meter.limit += *used; }",
        "for used in meter.used.values_mut() { *used = 0; break; }",
        "for used in meter.used.values_mut().take(3) { *used = 0; }",
        "let mut left = limit; meter.used.retain(|_, _| { left /= 2; left > 0 });",
        "meter.limit = limit; meter.used.insert(limit, 0);",
        "out.push((ClientId::new(0), (0, true))); out.extend(meter.used.keys().map(|user| (ClientId::new(0), (*user, true))));",
    ];
    for effect in of_limit {
        assert!(!is_offered(&quota.replace("meter.limit = limit,", &format!("{{ {effect} }}"))), "{effect}");
    }
    assert!(!is_offered(&quota.replace(".unordered()", "")), "the order of the replies is observable");
}

#[test]
fn ticks_that_show_their_batches_stay_whole() {
    assert!(is_offered(&reading("", "changes.batch(t).persist().count()")));
    for value in ["changes.batch(t).count()", "asks.batch(t).persist().count()"] {
        assert!(!is_offered(&reading("", value)), "{value}");
    }
}

/// Returns a program that answers with the lowest change, or else with `default`.
fn with_default(default: &str) -> String {
    format!(
        r#"{TICK} let asked = asks.batch(t);
        let value = changes.map(|(_, n)| n).min().snapshot(t).unwrap_or({default});
        clients.output("replies", asked.cross_singleton(value).map(|((client, _), n)| (client, *n)).all_ticks());"#
    )
}

#[test]
fn a_constant_map_of_an_aggregate_is_shared() {
    let sum = "asked.fold(|| 0u64, #[commutative] |sum, (_, n)| *sum += n).map(|_sum| u64::MAX)";
    for default in ["asked.count().map(|_| 7u64)", sum] {
        assert_gains(&with_default(default), 12.0);
    }
}

#[test]
fn a_default_that_shows_the_batch_is_not_shared() {
    let text = with_default("asked.count().map(|size| 7u64)");
    for shown in ["|size| 7u64.max(size)", "|size| if size > 1 { 7u64 } else { 8u64 }"] {
        let outcome = crate::composition::forged(&text, ["|size| 7u64", shown], "depends on batching or partitioning");
        assert!(!has_barrier(&outcome.plan), "{}", outcome.plan);
    }
}

/// Returns a program whose `asks`, after the operators `order`, contribute to the maximum `highest`.
fn raising(order: &str, statements: &str) -> String {
    format!(
        "{TICK} let changed = changes.batch(t); let asked = asks{order}.batch(t);
        let highest = changed.map(|(_, n)| n).union(asked.map(|(_, n)| n)).persist().max(); {statements}"
    )
}

const STATELESS: &str =
    r#"clients.output("replies", asked.cross_singleton(highest).map(|((client, _), n)| (client, *n)).all_ticks());"#;
const FILTERED: &str = r#"
    clients.output("early", asked.filter_if_none(highest).all_ticks());
    clients.output("late", asked.filter_if_some(highest).all_ticks());"#;
const KEYED: &str = r#"
    let new = asked.cross_singleton(highest).map(|((_, key), n)| (key, *n)).key_by(|(key, _)| *key).max().entries()
        .map(|(key, (_, n))| (key, n));
    let before: (u64, u64) = now.defer_tick();
    let now = new.union(before.anti_join(new.map(|(key, _)| key)));
    clients.output("replies", asked.map(|(client, key)| (key, client)).join(before).map(|(_, reply)| reply).all_ticks());"#;

#[test]
fn ordered_requests_share_no_maximum() {
    for statements in [STATELESS, FILTERED, KEYED] {
        assert!(is_offered(&raising(".unordered()", statements)), "{statements}");
        for order in ["", ".arrival_order()"] {
            assert!(!is_offered(&raising(order, statements)), "{order} {statements}");
        }
    }
}

#[test]
fn stages_of_unkeyed_inputs_stay_in_their_tick() {
    let ask = Ask { flush: Flush::Turn, ..Ask::machines(20) };
    let maxima = [STATELESS, FILTERED, KEYED].map(|statements| raising(".unordered()", statements));
    for text in maxima.into_iter().chain([reading("", "changes.batch(t).map(|(_, n)| n).persist().count()")]) {
        for (rate, fixed_addresses) in [("0.0001", true), ("0.0", false)] {
            let (source, goal) = (read(&text.replace("0.0001", rate)).0, Goal { fixed_addresses, ..ask.goal() });
            let outcome = optimize(&source, &Profile::default(), &ask.target(), &goal).expect("there is a plan");
            assert_eq!(suki_verification::check(&source, &outcome.plan, &outcome.certificate).err(), None, "{text}");
        }
    }
}

#[test]
fn a_tick_shares_several_settings() {
    let settings = program("settings");
    let acknowledged = settings.replace("let fee = fees.batch(round)", "let new = fees.batch(round); let fee = new")
        + r#"clients.output("acks", new.map(|fee| (ClientId::new(0), fee)).all_ticks());"#;
    let reported = r#"tick second at server;
        let report = server.interval(1s).batch(second).cross_singleton(quotes.all_ticks().count().snapshot(second));
        clients.output("count", report.map(|(_, count)| (ClientId::new(0), *count)).all_ticks());"#;
    let combined = settings.replace(r#"clients.output("quotes", quotes.all_ticks());"#, reported);
    for text in [&settings, &acknowledged, &combined] {
        crate::composition::assert_gains(text, 12.0);
    }
}

#[test]
fn settings_that_cannot_be_packed_stay_whole() {
    let settings = program("settings");
    assert!(!has_barrier(&planned(&settings, true).plan));
    let changes = [
        ("process server;", "const packed: u8 = 0; process server;"),
        ("fees.batch(round).persist()", "fees.batch(round)"),
        ("fees.batch(round)", "floors.batch(round)"),
    ];
    for (old, new) in changes {
        assert!(!has_barrier(&planned(&settings.replace(old, new), false).plan), "{new}");
    }
}

/// Partial sums could reach the root process in another order than that of their versions. With the factors 1 and then 10, the
/// requests 1 and 2 could be reported as 20 and then 21, although the first report shows that the factor 1 is gone.
#[test]
fn a_tick_that_reports_a_sum_of_its_results_stays_whole() {
    let text = format!(
        r#"{TICK} let factor = changes.map(|(_, n)| n).max().snapshot(t);
        let total = asks.unordered().batch(t).cross_singleton(factor).map(|((_, n), factor)| n * *factor)
            .persist().fold(|| 0u64, #[commutative] |sum, n| *sum += n);
        let report = p.interval(1s).batch(t).cross_singleton(total);
        clients.output("total", report.map(|(_, total)| (ClientId::new(0), *total)).all_ticks());"#
    );
    assert!(!has_barrier(&planned(&text, false).plan));
}
