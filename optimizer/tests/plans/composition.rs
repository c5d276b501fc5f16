//! Rewrites across maps, joins, ticks and channels.

use crate::sequences::planned;
use crate::support::plan::{assert_refused, gain};
use crate::support::read;
use suki_optimizer::Outcome;

#[track_caller]
pub fn assert_gains(text: &str, least: f64) -> Outcome {
    let outcome = planned(text, false);
    assert!(gain(&outcome) >= least, "{}x\n{}", gain(&outcome), outcome.plan);
    outcome
}

const PHOTOS: &str = r#"
    struct Photo { size: u32, pixels: u64 }
    fn score(mut n: u64) -> u64 { while n > 9 { n /= 3; } 7 / n }
    process p; external clients;
    let scored = clients.input::<Photo>("in").send(p).map(#[cost_ns(2_000)] |(c, photo)| (c, (photo.size, score(photo.pixels))));
    #[selectivity(0.05)] let shown = scored.filter(|(_, x)| x.0 << 8 > 0);
    clients.output("out", shown);"#;

#[test]
fn a_map_that_may_panic_does_not_move_before_its_filter() {
    let Outcome { plan, certificate, .. } = crate::sequences::plan(PHOTOS, 1);
    assert_refused(&plan, &read(PHOTOS).0, &certificate, "cannot move");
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

const PARSED: &str = r#"
    process front; process parser; process store; external clients;
    let writes = clients.input::<(u64, u64)>("writes").send(front).map(|(_, write)| write).send(parser);
    let parsed = writes.map(#[cost_ns(2_000)] |(key, n)| (7 / n, key)).send(store);
    let changes = parsed.key_by(|x| x.1).arrival_order().scan(|| 0u64, |old, x, out| out.push(std::mem::replace(old, x.0)));
    clients.output("changes", changes.values().map(|old| (ClientId::new(0), old)));"#;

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
