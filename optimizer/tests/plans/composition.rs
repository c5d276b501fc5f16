//! Rewrites across maps, joins, ticks and channels. Each has programs that gain, programs that it leaves alone, and forged plans.

use crate::sequences::planned;
use crate::support::plan::gain;
use crate::support::read;
use suki_optimizer::Outcome;
use suki_verification::check;

fn uses(outcome: &Outcome, rule: &str) -> bool {
    outcome.rules.iter().any(|used| used.name == rule)
}

#[track_caller]
pub fn assert_gains(text: &str, least: f64) -> Outcome {
    let outcome = planned(text, false);
    assert!(gain(&outcome) >= least, "{}x\n{}", gain(&outcome), outcome.plan);
    outcome
}

/// Makes one replacement in a source, its plan and its certificate, and expects a refusal. Returns the plan of the new source.
#[track_caller]
pub fn forged(text: &str, [old, new]: [&str; 2], reason: &str) -> Outcome {
    let Outcome { plan, certificate, .. } = planned(text, false);
    assert!(text.contains(old), "{old}");
    let certificate = serde_json::to_string(&certificate).expect("it has a JSON form").replace(old, new);
    let [source, plan] = [text, &plan.to_string()].map(|text| read(&text.replace(old, new)).0);
    let refusals =
        check(&source, &plan, &serde_json::from_str(&certificate).expect("it is a certificate")).expect_err(reason);
    assert!(refusals.iter().any(|it| it.to_string().contains(reason)), "{refusals:#?}\n{plan}");
    planned(&text.replace(old, new), false)
}

const PHOTOS: &str = r#"
    struct Photo { size: u32, pixels: u64 }
    fn score(mut n: u64) -> u64 { while n > 9 { n /= 3; } 7 / n }
    process p; external clients;
    let scored = clients.input::<Photo>("in").send(p).map(#[cost_ns(2_000)] |(c, photo)| (c, (photo.size, score(photo.pixels))));
    #[selectivity(0.05)] let shown = scored.filter(|(_, x)| x.0 << 8 > 0);
    clients.output("out", shown);"#;

#[test]
fn filters_of_copied_fields_run_before_expensive_maps() {
    let of_struct = PHOTOS
        .replace("(photo.size, score(photo.pixels))", "Photo { pixels: score(photo.pixels), ..photo }")
        .replace("x.0", "x.size");
    let two_maps =
        PHOTOS.replace("filter(|(_, x)| x.0", "map(|(c, x)| (c, (x.1, x.0))).filter(#[cost_ns(9)] |(_, x)| x.1");
    for text in [PHOTOS, &of_struct, &two_maps] {
        assert_gains(text, 100.0);
    }
}

#[test]
fn filters_of_computed_or_converted_fields_stay() {
    for field in ["photo.size + 1,", "photo.size as u64,"] {
        assert!(!uses(&forged(PHOTOS, ["photo.size,", field], "cannot move"), "filter-before-map"));
    }
}

#[test]
fn filters_stay_if_a_clone_may_differ_from_its_original() {
    let text = r#"struct W(u64); process p; external clients;
        let copies = clients.input::<(u64, W)>("in").send(p).map(#[cost_ns(20_000)] |(c, (n, w))| (c, (w.clone(), n / 3)));
        #[selectivity(0.01)] let large = copies.filter(|(_, (w, _))| w.0 > 3);
        clients.output("out", large);"#;
    let moves = |text: &str| uses(&crate::sequences::plan(text, 1), "filter-before-map");
    assert!(moves(text));
    for owner in ["Clone for W", "W"] {
        assert!(!moves(&format!("impl {owner} {{ fn clone(&self) -> W {{ W(0) }} }} {text}")), "{owner}");
    }
}

#[test]
fn a_map_that_may_panic_does_not_move_before_its_filter() {
    let Outcome { plan, certificate, .. } = crate::sequences::plan(PHOTOS, 1);
    let refusals = check(&plan, &read(PHOTOS).0, &certificate).expect_err("`score` sees more elements");
    assert!(refusals.iter().any(|it| it.to_string().contains("cannot move")), "{refusals:#?}");
}

const JOINS: &str = r#"
    process p; external clients;
    let views = clients.input::<(u64, u64)>("views").send(p).map(|(_, view)| view);
    let labels = clients.input::<(u64, u64)>("labels").send(p).map(|(_, label)| label);
    #[rate(0.001)] let watched = clients.input::<(u64, u64)>("watched").send(p).map(|(_, page)| page);
    #[rate(20.0)] let pairs = views.join(labels);
    #[rate(0.02)] let rows = pairs.join(watched);
    clients.output("rows", rows.map(|row| (ClientId::new(0), row)));"#;

#[test]
fn reordered_joins_add_no_warnings() {
    let text = JOINS.replace("pairs", "_pairs").replace("let rows", "let _rows").replace("rows.map", "_rows.map");
    let plan = assert_gains(&text, 100.0).plan.to_string();
    assert_eq!(suki_ir::check(&suki_ir::parse(&plan).0), [], "{plan}");
}

#[test]
fn the_selective_join_comes_first() {
    for text in [JOINS, &JOINS.replace("pairs.join(watched)", "watched.join(pairs)")] {
        let plan = assert_gains(text, 100.0).plan.to_string();
        assert!(plan.contains("_with_watched_with_"), "the joins need names of their own:\n{plan}");
    }
}

#[test]
fn joins_that_free_their_pairs_keep_their_order() {
    let text = JOINS.replace("let views", "#[unique(1)] let views").replace("let labels", "#[unique(1)] let labels");
    assert!(!uses(&forged(&text, ["unique(1)", "unique(0)"], "would retain pairs"), "reorder-joins"));
}

/// Returns a program that reports `value`, which `statements` define in the tick `t`.
fn reporting(statements: &str) -> String {
    format!(
        r#"process p; process q; cluster edges[8]; external clients; tick t at p; {statements}
        let report = p.interval(1s).batch(t).cross_singleton(value);
        clients.output("report", report.map(|(_, value)| (ClientId::new(0), *value)).all_ticks());"#
    )
}

const UNITED: &str = r#"
    let reads = clients.input::<u64>("reads").send(p).batch(t).map(|(_, n)| n);
    let writes = clients.input::<u64>("writes").send(p).map(|(_, n)| n).batch(t);
    let value = reads.union(writes).persist().max();"#;

#[test]
fn a_union_of_batches_is_combined() {
    for aggregate in ["max()", "count()", "filter(|n| *n > 9).count()", "key_by(|n| *n % 8).count().values().max()"] {
        assert_gains(&reporting(&UNITED.replace("max()", aggregate)), 10.0);
    }
    assert_gains(&reporting(&UNITED.replace(".persist()", ".filter(|n| *n > 9).persist()")), 10.0);
}

/// A maximum that `defer_tick` carries from tick to tick.
const CARRIED: &str = r#"
    let readings: u64 = clients.input::<u64>("readings").send(p).map(|(_, n)| n).unordered();
    let batch = readings.batch(t);
    let earlier: u64 = value.flat_map(|n| [n]).defer_tick();
    let value = batch.union(earlier).reduce(#[commutative] |all, n| *all = (*all).max(n));"#;

#[test]
fn an_operand_of_a_union_is_combined() {
    let reduce = "reduce(#[commutative] |all, n| *all = (*all).max(n))";
    for [old, new] in [[reduce; 2], [reduce, "min()"], ["batch.union(earlier)", "earlier.union(batch).persist()"]] {
        assert!(uses(&assert_gains(&reporting(&CARRIED.replace(old, new)), 10.0), "combine-before-send"));
    }
}

#[test]
fn an_operand_whose_partial_results_would_show_is_not_combined() {
    let Outcome { plan, certificate, .. } = planned(&reporting(CARRIED), false);
    let check_source = |text: String, reason: &str| {
        let refusals = check(&read(&text).0, &plan, &certificate).expect_err(reason);
        assert!(refusals.iter().any(|it| it.to_string().contains(reason)), "{refusals:#?}");
        assert!(!uses(&planned(&text, false), "combine-before-send"), "{text}");
    };
    let reduce = "reduce(#[commutative] |all, n| *all = (*all).max(n))";
    check_source(reporting(&CARRIED.replace(reduce, "count()")), "not one of its elements");
    check_source(reporting(&CARRIED.replace("(*all).max(n)", "*all + n + 1")), "same result for partial results");
    let output = |stream: &str| {
        reporting(CARRIED) + &format!(r#"clients.output("seen", {stream}.all_ticks().map(|n| (ClientId::new(0), n)));"#)
    };
    check_source(output("batch"), "no aggregate");
    check_source(output("readings.filter(|n| *n > 9).batch(t).filter_if_some(value)"), "without the delay");
}

#[test]
fn a_united_batch_with_another_reader_is_not_combined() {
    let Outcome { plan, certificate, .. } = planned(&reporting(UNITED), false);
    let confirming =
        reporting(UNITED) + r#"clients.output("acks", writes.all_ticks().map(|n| (ClientId::new(0), n)));"#;
    let refusals = check(&read(&confirming).0, &plan, &certificate).expect_err("the tick confirms each write");
    assert!(refusals.iter().any(|it| it.to_string().contains("no aggregate")), "{refusals:#?}");
    assert!(!uses(&planned(&confirming, false), "combine-before-send"));
}

const SENT: &str = r#"
    #[balanced] let all = clients.input::<(MemberId<edges>, u64)>("in").demux(edges).map(|(_, n)| n);
    #[bytes(12)] let sent = all.send(p);
    let value = sent.map(|(_, n)| n / 7).max().snapshot(t);"#;

fn combines_at(outcome: &Outcome, sender: &str) -> bool {
    outcome.plan.ticks.iter().any(|tick| Some(outcome.plan.family(tick.at)) == outcome.plan.location_named(sender))
}

#[test]
fn senders_combine_their_elements() {
    let by_member =
        SENT.replace("map(|(_, n)| n / 7).max().snapshot(t)", "key_by(|x| x.0).count().snapshot(t).values().max()");
    let of_process =
        r#"let value = clients.input::<u64>("in").send(q).send(p).filter(|x| x.1 > 0).count().snapshot(t);"#;
    for (statements, sender) in [(SENT, "edges"), (&by_member, "edges"), (of_process, "q")] {
        let outcome = assert_gains(&reporting(statements), 8.0);
        assert!(combines_at(&outcome, sender), "{}", outcome.plan);
    }
}

#[test]
fn panics_and_losses_keep_a_combiner_at_the_receiver() {
    for (change, reason) in
        [(["n / 7", "7 / n"], "may panic"), (["#[bytes(12)] let", "#[lossy] let"], "does more than")]
    {
        assert!(!combines_at(&forged(&reporting(SENT), change, reason), "edges"));
    }
}

#[test]
fn only_a_constant_fold_of_requests_is_shared() {
    let text = r#"process p; external clients; tick t at p;
        #[rate(0.0001)] let rates = clients.input::<u64>("rates").send(p).map(|(_, rate)| rate);
        let asks = clients.input::<u64>("asks").send(p).batch(t);
        let rate = rates.min().snapshot(t).unwrap_or(asks.fold(|| 9u64, #[commutative] |_, _| {}));
        clients.output("quotes", asks.cross_singleton(rate).map(|((client, n), rate)| (client, n * *rate)).all_ticks());"#;
    assert_gains(text, 10.0);
    assert!(!uses(&forged(text, ["|_, _| {}", "|n, _| *n += 1"], "depends on batching"), "split-behind-barrier"));
}

const PARSED: &str = r#"
    process front; process parser; process store; external clients;
    let writes = clients.input::<(u64, u64)>("writes").send(front).map(|(_, write)| write).send(parser);
    let parsed = writes.map(#[cost_ns(2_000)] |(key, n)| (7 / n, key)).send(store);
    let changes = parsed.key_by(|x| x.1).arrival_order().scan(|| 0u64, |old, x, out| out.push(std::mem::replace(old, x.0)));
    clients.output("changes", changes.values().map(|old| (ClientId::new(0), old)));"#;

#[test]
fn a_stage_is_partitioned_by_the_key_of_a_later_state() {
    assert_gains(PARSED, 10.0);
}

#[test]
fn a_stage_stays_whole_if_some_state_has_another_key() {
    assert!(gain(&forged(PARSED, ["key_by(|x| x.1)", "key_by(|x| x.0)"], "out of order")) < 2.0);
    let numbered = r#"clients.output("all", parsed.arrival_order().enumerate().map(|x| (ClientId::new(0), x)));"#;
    assert!(gain(&planned(&format!("{PARSED} {numbered}"), false)) < 2.0);
}

#[test]
fn fused_stages_are_partitioned_by_one_key() {
    let text = PARSED.replace("#[cost_ns(2_000)]", "") + "colocate(front, parser, store);";
    let per_s = |text: &str| planned(text, false).after.throughput_per_s;
    let in_one_process = per_s(&text.replace(".send(parser)", "").replace(".send(store)", ""));
    for text in [&text, &text.replace(".send(front)", ".send(front).unordered()")] {
        assert!(per_s(text) > 0.8 * in_one_process, "{}", planned(text, false).plan);
    }
    // A computed key needs an exchange.
    assert!(per_s(&text.replace("(7 / n, key)", "(key, 7 / n)")) < 0.6 * in_one_process);
}
