//! Pairs of programs that differ in one guarantee of a stream. Only the first may have a certain plan.
//!
//! `check_edit` also applies the difference to the first program's plan, which the checker must then refuse by itself.

use crate::sequences::planned;
use crate::support::plan::gain;
use crate::support::read;
use suki_optimizer::Outcome;
use suki_verification::check;

const HEAD: &str = r#"use std::collections::BTreeMap; process a; process b; external clients;
    let asked = clients.input::<(u64, u64)>("in").send(a);"#;
const TRANSFERS: &str = r#"scan(|| BTreeMap::<u64, u64>::new(), #[cost_ns(50_000)] |all, (client, (from, to)), out| {
        let moved = all.remove(&from).unwrap_or(1); all.insert(to, moved); out.push((client, moved));
    }); clients.output("out", paid.unordered());"#;

fn plan(statements: &str) -> Outcome {
    planned(&format!("{HEAD} {statements}"), false)
}

fn uses(outcome: &Outcome, rule: &str) -> bool {
    outcome.rules.iter().any(|used| used.name == rule)
}

/// Checks that the plan of `statements` `is_rewritten` only without the edit, and that the checker refuses the edited plan for `reason`.
#[track_caller]
fn check_edit(statements: &str, (from, to): (&str, &str), is_rewritten: impl Fn(&Outcome) -> bool, reason: &str) {
    let (allowed, edited) = (plan(statements), statements.replace(from, to));
    assert!(is_rewritten(&allowed), "{}", allowed.plan);
    let forbidden = plan(&edited);
    assert!(!is_rewritten(&forbidden), "{}", forbidden.plan);
    let certificate = serde_json::to_string(&allowed.certificate).expect("it has a JSON form").replace(from, to);
    let [source, wrong] =
        [format!("{HEAD} {edited}"), allowed.plan.to_string().replace(from, to)].map(|it| read(&it).0);
    let verdict = check(&source, &wrong, &serde_json::from_str(&certificate).expect("only closures have changed"));
    assert!(format!("{verdict:?}").contains(reason), "{verdict:?}\n{wrong}");
}

#[test]
fn locks_do_not_separate_the_branches_of_a_fork() {
    let text = format!(
        "let all = asked.unordered();
        let paid: (ClientId, u64) = all.filter(|x| x.1.0 == 0).union(all.filter(|x| x.1.0 != 0)).arrival_order().{TRANSFERS}"
    );
    check_edit(&text, ("!= 0", "!= 1"), |it| uses(it, "lock-keys"), "only some results of one element");
}

#[test]
fn a_fork_may_meet_again_in_a_join() {
    let text = r#"let pairs = asked.map(|x| x.1);
        let _met = pairs.filter(|x| x.0 == 0).join(pairs.filter(|x| x.0 != 0).map(|x| (x.1, x.0)));
        #[rate(0.001)] let few = _met.filter(#[cost_ns(50_000)] |x| x.1.0 > x.1.1);
        clients.output("out", few.arrival_order().enumerate().map(|(n, _)| (ClientId::new(0), n)));"#;
    check_edit(text, ("!= 0", "!= 1"), |it| gain(it) > 2.0, "only some results of one element");
}

/// The edit turns a plain `key_by` into an `ordered_by`, of which `interleave` consists too.
const KEEPS_ORDER: (&str, &str) = ("|_| ()", "#[ordered] |_| ()");
const NUMBERED: &str =
    "let numbered: (ClientId, u64) = asked.arrival_order().enumerate().map(|(n, (client, _))| (client, n));
    let merged = numbered.key_by(|_| ()).values().arrival_order();";

#[test]
fn an_interleaved_sequence_is_sent_without_gaps() {
    let text = format!(
        r#"{NUMBERED} let slow: (ClientId, u64) = merged.send(b).map(#[cost_ns(50_000)] |(client, n)| (client, 7 / n));
        clients.output("out", slow.unordered());"#
    );
    let is_spread =
        |it: &Outcome| it.plan.operators.iter().any(|it| it.op.name() == "send" && !it.op.closures().is_empty());
    check_edit(&text, KEEPS_ORDER, is_spread, "a crash could leave gaps");
}

#[test]
fn an_arrival_order_does_not_hide_a_fixed_order_from_a_tick() {
    let with = |stages: &str| {
        format!(
            r#"tick t at a; let numbered: (u64, u64) = asked.arrival_order().enumerate().map(|(n, x)| (x.1.0, n));
        let sums = numbered.{stages}.arrival_order().batch(t).key_by(|x| x.0)
            .fold(|| 0u64, #[cost_ns(50_000)] |sum, x| *sum += x.1).entries().all_ticks();
        clients.output("out", sums.map(|(key, sum)| (ClientId::new(key), sum)));"#
        )
    };
    let is_split = |it: &Outcome| uses(it, "split-by-key");
    assert!(is_split(&plan(&with("unordered()"))) && is_split(&plan(&with("ordered_by(|x| x.0)"))));
    assert!(!is_split(&plan(&with("arrival_order()"))));
    check_edit(&with("key_by(|_| ()).values()"), KEEPS_ORDER, is_split, "may take different routes");
}

#[test]
fn an_interleaved_sequence_is_logged_without_gaps() {
    let text = format!(
        r#"{NUMBERED} let all = merged.persist_to("log").union(a.recover::<(ClientId, u64)>("log"));
        let seen: (ClientId, u64) = all.key_by(|x| x.1).arrival_order()
            .scan(|| 0u64, #[idempotent] #[cost_ns(50_000)] |_, x, out| out.push(x)).values();
        clients.output("out", seen);"#
    );
    check_edit(&text, KEEPS_ORDER, |it| gain(it) > 2.0, "written to a partitioned log");
}

#[test]
fn uniqueness_ends_at_a_channel_from_a_location_that_restarts() {
    let text = r#"let _pending = asked.persist_to("log").union(a.source_iter(|| None::<(ClientId, (u64, u64))>)).unique();
        let _mails = _pending.send(b).unique(); clients.output("out", _mails);"#;
    let recovering =
        text.replace("source_iter(|| None::<(ClientId, (u64, u64))>)", r#"recover::<(ClientId, (u64, u64))>("log")"#);
    assert_eq!([text, &recovering].map(|it| uses(&plan(it), "unique-elimination")), [true, false]);
}

#[test]
fn a_closure_moves_to_the_receiver_only_if_that_may_get_its_input() {
    let text = r#"let counted: (ClientId, (u64, u64)) = asked.arrival_order()
            .scan(|| 0u64, #[cost_ns(50_000)] |count, login, out| { *count += 1; out.push(login); });
        let hashed = counted.map(#[public_input] #[cost_ns(50_000)] |(client, secret)| (client, secret.0 ^ secret.1));
        clients.output("out", hashed.send(b));"#;
    check_edit(text, ("#[public_input] ", ""), |it| uses(it, "push-down"), "does not send there");
    let with_input =
        text.replace("#[public_input] ", "").replace("secret.0 ^ secret.1", "(secret.0 ^ secret.1, secret)");
    assert!(uses(&plan(&with_input), "push-down"));
    assert!(uses(&plan(&text.replace("secret", "myself_id")), "push-down"));
}

#[test]
fn stages_after_arrival_order_keep_the_gain_of_locks_and_barriers() {
    let locked = format!("let paid: (ClientId, u64) = asked.unordered()$.{TRANSFERS}");
    let shared = r#"enum Event { Use(ClientId, u64), Fee(u64) }
        #[rate(0.0001)] let fees = clients.input::<u64>("fees").send(a).map(|(_, fee)| Event::Fee(fee));
        let paid: (ClientId, u64) = asked.map(|(client, it)| Event::Use(client, it.0)).union(fees)$
            .scan(|| 0u64, #[cost_ns(50_000)] |fee, event, out| match event {
                Event::Fee(new) => *fee = new,
                Event::Use(client, amount) => out.push((client, amount ^ *fee)),
            });
        clients.output("out", paid.unordered());"#;
    for (text, stages) in [
        (&*locked, ".map(|x| x)"),
        (&*locked, ".filter(|x| x.1.0 > 0).map(|(client, (from, to))| (client, (to, from)))"),
        (shared, ".filter(|event| !matches!(event, Event::Fee(0)))"),
    ] {
        let spellings = [format!("{stages}.arrival_order()"), format!(".arrival_order(){stages}")];
        let [before, after] = spellings.map(|it| gain(&plan(&text.replace('$', &it))));
        assert!(before > 10.0 && (after / before - 1.0).abs() < 0.01, "{stages}: {before}x before, {after}x after");
    }
}

#[test]
fn a_stage_with_several_results_stays_behind_its_arrival_order() {
    let text = format!(
        "let events: (ClientId, (u64, u64)) = asked.unordered().arrival_order().filter_map(|x| Some(x));
        let paid: (ClientId, u64) = events.{TRANSFERS}"
    );
    check_edit(&text, ("filter_map(|x| Some(x))", "flat_map(|x| [x, x])"), |it| uses(it, "lock-keys"), "Unequal");
}

#[test]
fn a_sequence_that_begins_with_items_is_sent_without_gaps() {
    let text = r#"let all = a.source_iter(|| [(ClientId::new(0), (1u64, 2u64))]).send(a).union(asked).arrival_order();
        let slow: (ClientId, u64) = all.send(b).map(#[cost_ns(50_000)] |(client, n)| (client, 7 / n.0));
        clients.output("out", slow.unordered());"#;
    let is_spread = |text: &str| plan(text).plan.to_string().contains("send(b_");
    assert_eq!([text, &text.replace(".send(a)", "")].map(is_spread), [true, false]);
}

#[test]
fn a_durable_plan_filters_the_stored_elements_of_a_join() {
    let (program, _) = read(&format!(
        r#"{HEAD} let _pairs = asked.map(|x| x.1).join(clients.input::<u64>("keys").send(a).map(|x| (x.1, x.0)));
        #[selectivity(0.01)] let large = _pairs.filter(|x| x.1.0 > 100);
        clients.output("out", large.map(|x| (x.1.1, x.1.0)));"#
    ));
    let target = crate::support::target("emulated-cluster");
    let filters_early = |target| {
        let outcome = suki_optimizer::optimize(&program, &Default::default(), &target, &Default::default());
        uses(&outcome.expect("it has a plan"), "filter-before-join")
    };
    assert_eq!([target.clone(), target.durable()].map(filters_early), [true, false]);
}
