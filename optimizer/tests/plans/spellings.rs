//! A metamorphic test: changes that keep the semantics of a program keep its predicted throughput.
//!
//! Each file in `tests/spellings` has a program with a `$`, an empty line, and equivalent texts for that `$`. Each of them follows
//! the items that it needs and a `§`. The number of a spelling seeds new names and a new order of statements.
//! Results are annotated, because the predicted size of an element depends on whether its type is inferred.

use crate::support::plan::{gain, planned};
use crate::support::rename::rename;

/// The largest relative change of throughput.
const TOLERANCE: f64 = 0.05;

fn spellings(file: &str) -> Vec<String> {
    let (program, rows) = file.split_once("\n\n").expect("the spellings follow an empty line");
    let rows = rows.lines().map(|row| row.split_once("§ ").expect("each spelling has a `§`"));
    rows.map(|(items, text)| format!("{items}\n{}\n", program.replace('$', text))).collect()
}

/// Compares each spelling with the first one. Every other one also gets an idle stream at `location`.
#[track_caller]
fn check(file: &str, location: &str) {
    let idle = format!(
        r#"#[rate(0.000001)] let pings = clients.input::<u8>("ping").send({location}); clients.output("pong", pings.unordered());"#
    );
    let texts = spellings(file);
    let first = planned(&texts[0], false);
    assert!(gain(&first) > 8.0, "{}x\n{}", gain(&first), first.plan);
    let differs = |(seed, text): (u64, &String)| {
        let text = format!("{text}{}", if seed % 2 == 0 { idle.as_str() } else { "" });
        let changed = rename(&suki_ir::parse(&text).0.to_string(), seed).text;
        let ratio = planned(&changed, false).after.throughput_per_s / first.after.throughput_per_s;
        ((ratio - 1.0).abs() >= TOLERANCE).then(|| format!("spelling {seed} has {ratio:.3} of the throughput"))
    };
    assert_eq!(Vec::from_iter((0..).zip(&texts).filter_map(differs)), Vec::<String>::new());
}

#[test]
fn aggregates_are_combined_in_any_spelling() {
    check(include_str!("../spellings/aggregate.txt"), "monitor");
}

#[test]
fn histograms_are_combined_in_any_spelling() {
    check(include_str!("../spellings/histogram.txt"), "monitor");
}

#[test]
fn tables_are_partitioned_in_any_spelling() {
    check(include_str!("../spellings/table.txt"), "server");
}

#[test]
fn keys_pass_through_stages_in_any_spelling() {
    check(include_str!("../spellings/stage.txt"), "shop");
}

#[test]
fn keyed_streams_do_not_prevent_a_barrier() {
    let text = &spellings(include_str!("../spellings/barrier.txt"))[0];
    let has_barrier = |from: &str, to: &str| {
        let rules = planned(&text.replace(from, to), false).rules;
        text.contains(from) && rules.iter().any(|rule| rule.name == suki_rewrites::analyses::barrier::NAME)
    };
    let counted = "key_by(|(_, user)| *user).arrival_order()
        .scan(|| 0u64, |n, (c, user), out| { *n += 1; out.push(Event::Use(c, user)); }).values()";
    let map = "map(|(c, user)| Event::Use(c, user))";
    assert!(has_barrier(map, counted));
    assert!(!has_barrier(map, &counted.replace("*n += 1;", "out.push(Event::Limit(user));")));
}

#[test]
fn state_is_shared_in_any_spelling() {
    check(include_str!("../spellings/barrier.txt"), "gate");
}

#[test]
fn filters_are_pushed_down_in_any_spelling() {
    check(include_str!("../spellings/filter.txt"), "edge");
}

#[test]
fn programs_in_rust_gain_as_much() {
    for file in [include_str!("../spellings/table.txt"), include_str!("../spellings/aggregate.txt")] {
        let text = &spellings(file)[0];
        assert!(gain(&planned(text, true)) > (1.0 - TOLERANCE) * gain(&planned(text, false)), "{text}");
    }
}
