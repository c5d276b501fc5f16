//! Barriers that gather partial results, and barriers that copy a table with a hot key.

use crate::composition::{assert_gains, forged};
use crate::sequences::planned;
use crate::support::plan::{Ask, gain, named};
use crate::support::read;
use suki_cost_model::{Flush, Profile};
use suki_ir::Program;
use suki_ir::barrier::{Gathered, has_barrier};
use suki_optimizer::{Goal, Outcome, optimize};
use suki_verification::check;

const TOTALS: &str = include_str!("../cases/totals.ir");

fn gathers(outcome: &Outcome) -> bool {
    Gathered::all(&outcome.plan).next().is_some()
}

/// Returns a program whose state is a table `s.0` and a number `s.1`. A timer causes the `Report`.
fn reporting(frequent: &str, rare: &str) -> String {
    format!(
        r#"enum Event {{ Use(ClientId, u64), Report }} process p; external clients;
        let uses = clients.input::<u64>("uses").send(p).map(|(client, key)| Event::Use(client, key));
        let replies: (ClientId, u64) = uses.union(p.interval(1s).map(|_| Event::Report)).arrival_order()
            .scan(|| (std::collections::BTreeMap::<u64, u64>::new(), 0u64), |s, event, out| match event {{
                Event::Use(client, key) => {{ {frequent}; out.push((client, key)); }}
                Event::Report => {{ let client = ClientId::new(0); {rare}; }}
            }});
        clients.output("replies", replies.unordered());"#
    )
}

#[test]
fn totals_and_aggregates_of_tables_are_gathered() {
    let outcome = assert_gains(TOTALS, 12.0);
    assert!(gathers(&outcome), "{}", outcome.plan);
    let operators = |program: &Program| program.operators.len();
    assert_eq!(operators(&outcome.plan.without_placement()), operators(&read(TOTALS).0));
}

#[test]
fn a_state_without_tables_is_gathered() {
    assert!(gathers(&assert_gains(&reporting("s.1 += key", "out.push((client, s.1)); s.1 = 0"), 15.0)));
}

#[test]
fn an_accumulator_that_nothing_reads_needs_no_gathering() {
    assert!(!gathers(&assert_gains(&reporting("s.0.insert(key, 1); s.1 += 1", "s.0.clear()"), 15.0)));
}

#[test]
fn a_total_that_decides_something_stays_whole() {
    for [old, new] in [
        ["visits: site.visits,", "visits: site.visits / 2,"],
        ["max().unwrap_or(0)", "min().unwrap_or(0)"],
        ["Out::Count(client, *count)", "Out::Count(client, site.visits)"],
    ] {
        assert!(!has_barrier(&forged(TOTALS, [old, new], "split-behind-barrier").plan), "{new}");
    }
}

/// Returns a program in which `postings` turns each of the `transfers` into two events, and an audit reads the sum of all accounts.
fn audited(postings: &str) -> String {
    format!(
        r#"enum Event {{ Post(u64, i64), Audit(ClientId) }} process bank; external clients;
        let transfers = clients.input::<(u64, u64)>("transfers").send(bank).map(|(_, accounts)| accounts);
        let postings: (u64, i64) = {postings};
        #[rate(0.00001)] let audits = clients.input::<()>("audits").send(bank).map(|(client, _)| Event::Audit(client));
        let totals: (ClientId, i64) = postings.map(|(account, amount)| Event::Post(account, amount)).union(audits).arrival_order()
            .scan(|| std::collections::BTreeMap::<u64, i64>::new(), #[cost_ns(5_000)] |balances, event, out| match event {{
                Event::Post(account, amount) => {{ *balances.entry(account).or_insert(0) += amount; }}
                Event::Audit(client) => out.push((client, balances.values().sum::<i64>())),
            }});
        clients.output("totals", totals.unordered());"#
    )
}

#[test]
fn a_total_includes_both_halves_of_a_transfer() {
    for postings in [
        "transfers.flat_map(|(from, to)| [(from, -1i64), (to, 1i64)])",
        "transfers.map(|(from, _)| (from, -1i64)).union(transfers.map(|(_, to)| (to, 1i64)))",
    ] {
        let outcome = planned(&audited(postings), false);
        assert!(!has_barrier(&outcome.plan), "{}", outcome.plan);
        assert!(gathers(&planned(&audited(&format!("{postings}.unordered()")), false)), "{postings}");
    }
}

#[test]
fn a_total_of_separated_results_is_refused() {
    let text = audited("transfers.flat_map(|(from, to)| Some((from ^ to, 0i64)))");
    assert!(gathers(&planned(&text, false)));
    forged(&text, ["Some((from ^ to, 0i64))", "[(from, -1i64), (to, 1i64)]"], "only some results of one element");
}

#[test]
fn another_merge_is_refused() {
    let change = ["site.recent += 1;", "site.recent = site.recent.max(page);"];
    assert!(gathers(&forged(TOTALS, change, "are not merged for each version")));
}

#[test]
fn partial_results_cannot_be_muted_instead() {
    let text = reporting("s.0.insert(key, 1)", "s.1 += 1; out.push((client, s.1))");
    let change = ["out.push((client, s.1))", "out.push((client, s.0.len() as u64))"];
    assert!(gathers(&forged(&text, change, "are not merged for each version")));
}

#[test]
fn other_wirings_are_refused() {
    let Outcome { plan, certificate, .. } = planned(TOTALS, false);
    let refuses = |plan: &Program, reason: &str| {
        let refusals = check(&read(TOTALS).0, plan, &certificate).expect_err(reason);
        assert!(refusals.iter().any(|it| it.to_string().contains(reason)), "{refusals:#?}\n{plan}");
    };
    let text = plan.to_string();
    // The first merges partial results in their order of arrival, whatever their version.
    for [old, new] in
        [["remove(&version)", "pop_first().map(|x| x.1)"], ["count - 1", "0"], ["|x| x.0.clone()", "|x| x.1.clone()"]]
    {
        assert!(text.contains(old), "{old}\n{text}");
        refuses(&read(&text.replace(old, new)).0, "are not merged for each version");
    }
    let mut leaking = plan.clone();
    leaking.operators[named(&plan, "totals").index()].inputs = vec![named(&plan, "barrier_merged")];
    refuses(&leaking, "not wired correctly");
}

#[test]
fn results_that_do_not_survive_encoding_are_not_gathered() {
    let text = TOTALS.replace("Totals { id: u64,", "Totals { #[serde(skip)] id: u64,");
    assert!(!has_barrier(&planned(&text, false).plan));
}

#[test]
fn a_program_in_rust_gets_no_gathering() {
    assert!(!has_barrier(&planned(TOTALS, true).plan));
}

#[test]
fn a_sum_that_falls_is_partitioned_only_without_overflow_checks() {
    let text = reporting("if key > 9 { s.1 += 1 } else { s.1 -= 1 }", "out.push((client, s.1))");
    assert!(gathers(&planned(&text, false)));
    let ask = Ask { flush: Flush::Turn, ..Ask::machines(20) };
    let goal = Goal { checks_overflow: true, ..ask.goal() };
    let outcome = optimize(&read(&text).0, &Profile::default(), &ask.target(), &goal).expect("there is a plan");
    assert!(!has_barrier(&outcome.plan), "{}", outcome.plan);
}

const RATES: &str = r#"enum Event { Ask(ClientId, u64), Set(u64, u64) } process p; external clients;
    #[rate(0.00001)] let changes = clients.input::<(u64, u64)>("changes").send(p).map(|(_, (key, n))| Event::Set(key, n));
    let asks = clients.input::<u64>("asks").send(p).map(|(client, key)| Event::Ask(client, key));
    #[hot_key(0.4)] let replies: (ClientId, Option<u64>) = asks.union(changes).arrival_order()
        .scan(|| std::collections::BTreeMap::<u64, u64>::new(), |rates, event, out| match event {
            Event::Set(key, n) => { rates.insert(key, n); }
            Event::Ask(client, key) => out.push((client, rates.get(&key).copied())),
        });
    clients.output("replies", replies.unordered());"#;

#[test]
fn a_table_with_a_hot_key_is_copied_if_it_seldom_changes() {
    for keeps_closures in [false, true] {
        let outcome = planned(RATES, keeps_closures);
        assert!(has_barrier(&outcome.plan) && gain(&outcome) > 15.0, "{}x\n{}", gain(&outcome), outcome.plan);
    }
}

#[test]
fn other_tables_stay_partitioned() {
    for [old, new] in
        [["#[hot_key(0.4)]", ""], ["0.00001", "0.2"], ["rates.get(&key).copied()", "rates.insert(key, 0)"]]
    {
        let outcome = planned(&RATES.replace(old, new), false);
        assert!(!has_barrier(&outcome.plan) && gain(&outcome) > 1.5, "{new}\n{}", outcome.plan);
    }
}

#[test]
fn a_hot_key_still_limits_the_state_behind_a_copied_table() {
    let counted = r#"let counts = replies.map(|(client, n)| (n.unwrap_or(0), client)).unordered().key_by(|x| x.0).arrival_order()
        .scan(|| 0u64, #[cost_ns(20_000)] |count, (_, client), out| { *count += 1; out.push((client, *count)); }).values();
        clients.output("counts", counts);"#;
    let outcome = planned(&RATES.replace(r#"clients.output("replies", replies.unordered());"#, counted), false);
    assert!(gain(&outcome) < 3.0, "{}x\n{}", gain(&outcome), outcome.plan);
}
