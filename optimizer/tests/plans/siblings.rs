//! The results of one element before partitioned state and barriers, and plans that would copy a message or a state.

use crate::sequences::planned;
use crate::support::plan::gain;
use suki_ir::projection::ANY_KEY;
use suki_ir::{Closure, Kind, Op};
use suki_optimizer::Outcome;
use suki_rewrites::analyses::barrier;
use suki_rewrites::language::PARTITION_TOGETHER;

/// Returns a program in which each transfer has two `halves`, which are pairs of an account and an amount.
fn bank(halves: &str, replies: &str) -> String {
    format!(
        r#"use std::collections::BTreeMap; enum Event {{ Book(u64, i64), Ask(ClientId, u64) }}
        process bank; external clients; tick t at bank; tick u at bank;
        let transfers: (u64, u64, i64) = clients.input::<(u64, u64, i64)>("transfers").send(bank).map(|(_, it)| it);
        #[rate(0.0001)] let asks: (u64, ClientId) = clients.input::<u64>("asks").send(bank).map(|(client, account)| (account, client));
        let halves: (u64, i64) = {halves};
        let replies: (ClientId, i64) = {};
        clients.output("replies", replies.unordered());"#,
        replies.replace(
            "EVENTS",
            "halves.map(|(key, n)| Event::Book(key, n)).union(asks.map(|(key, to)| Event::Ask(to, key)))"
        )
    )
}

const FLAT: &str = "transfers.flat_map(|(from, to, n)| [(from, -n), (to, n)])";
const FORKED: &str = "transfers.map(|(from, _, n)| (from, -n)).union(transfers.map(|(_, to, n)| (to, n)))";
const JOINED: &str = "transfers.map(|(from, _, n)| (from % 2, n)).join(bank.source_iter(|| vec![(0u64, 1u64), (0, 2)])).map(|(_, (n, key))| (key, n))";
const CLEARED: &str = "transfers.batch(u).map(|(from, _, n)| (from, -n)).all_ticks()
    .union(transfers.batch(u).fold(|| 0i64, #[commutative] |sum, (_, _, n)| *sum += n).map(|sum| (0u64, sum)).all_ticks())";

const TABLE: &str =
    "EVENTS.arrival_order().scan(|| BTreeMap::<u64, i64>::new(), #[cost_ns(20_000)] |table, event, out| match event {
    Event::Book(key, n) => *table.entry(key).or_insert(0) += n,
    Event::Ask(to, key) => out.push((to, table.get(&key).copied().unwrap_or(0))) })";
const KEYED: &str = "halves.map(|(key, n)| (key, n, None::<ClientId>)).union(asks.map(|(key, to)| (key, 0i64, Some(to))))
    .key_by(|it| it.0).arrival_order()
    .scan(|| 0i64, #[cost_ns(20_000)] |sum, (_, n, to), out| { *sum += n; if let Some(to) = to { out.push((to, *sum)); } }).values()";
const TICKED: &str = "asks.batch(t).join(halves.batch(t).persist().key_by(|it| it.0)
    .fold(|| 0i64, #[commutative] #[cost_ns(20_000)] |sum, (_, n)| *sum = sum.checked_add(n).unwrap()).entries()).map(|(_, it)| it).all_ticks()";

/// Returns a `scan` over all accounts whose rare event is `ask`.
fn audited(ask: &str) -> String {
    format!(
        "EVENTS.arrival_order().scan(|| (false, BTreeMap::<u64, i64>::new()), #[cost_ns(20_000)] |state, event, out| match event {{
            Event::Book(key, n) => if !state.0 {{ *state.1.entry(key).or_insert(0) += n; }},
            Event::Ask(to, _) => {{ {ask} }} }})"
    )
}

fn uses(outcome: &Outcome, rule: &str) -> bool {
    outcome.rules.iter().any(|used| used.name == rule)
}

fn count(outcome: &Outcome, is: impl Fn(&Op) -> bool) -> usize {
    outcome.plan.operators.iter().filter(|operator| is(&operator.op)).count()
}

#[test]
fn siblings_reach_the_partition_of_their_key_in_one_message() {
    for halves in [FLAT, FORKED, JOINED] {
        for replies in [TABLE, KEYED, TICKED] {
            let outcome = planned(&bank(halves, replies), false);
            // The root process may also choose the order of an unkeyed `scan`.
            let is_together = uses(&outcome, PARTITION_TOGETHER) || replies == TABLE;
            assert!(is_together && gain(&outcome) > 10.0, "{}x\n{}", gain(&outcome), outcome.plan);
        }
    }
}

#[test]
fn siblings_are_not_grouped_by_keys_of_several_types() {
    let text = r#"use std::collections::BTreeMap; enum Access { Number(ClientId, u64), Name(ClientId, String) }
        process bank; external clients;
        let accesses: Access = clients.input::<u64>("in").send(bank)
            .flat_map(|(client, n)| [Access::Number(client, n), Access::Name(client, n.to_string())]);
        let counts: (ClientId, u64) = accesses.arrival_order()
            .scan(|| (BTreeMap::<u64, u64>::new(), BTreeMap::<String, u64>::new()), #[cost_ns(1_000)] |tables, access, out| {
                let (count, client) = match access {
                    Access::Number(client, n) => (tables.0.entry(n).or_insert(0), client),
                    Access::Name(client, name) => (tables.1.entry(name).or_insert(0), client),
                };
                *count += 1;
                out.push((client, *count));
            });
        clients.output("counts", counts.unordered());"#;
    let outcome = planned(text, false);
    let is_erased = |key: &Closure| key.text().contains(ANY_KEY);
    assert_eq!(count(&outcome, |op| matches!(op, Op::KeyBy(key) if is_erased(key))), 0, "{}", outcome.plan);
    assert_eq!(count(&outcome, |op| matches!(op, Op::Exchange { key, .. } if is_erased(key))), 1, "{}", outcome.plan);
}

#[test]
fn compiled_programs_partition_only_unordered_siblings() {
    assert!(gain(&planned(&bank(FLAT, KEYED), true)) < 2.0);
    assert!(gain(&planned(&bank(&format!("{FLAT}.unordered()"), KEYED), true)) > 10.0);
}

#[test]
fn siblings_that_keep_their_key_need_no_packing() {
    let outcome = planned(
        &bank("transfers.map(|(from, _, n)| (from, -n)).union(transfers.map(|(from, _, n)| (from, n)))", KEYED),
        true,
    );
    assert!(gain(&outcome) > 10.0, "{}", outcome.plan);
}

/// Halves that have been sent to different partitions cannot be put together again.
#[test]
fn siblings_are_partitioned_only_once() {
    let staged = format!(
        "{FLAT}.key_by(|it| it.0).arrival_order().scan(|| 0u64, #[cost_ns(20_000)] |n, it, out| {{ *n += 1; out.push((*n, it.1)); }}).values()"
    );
    assert!(gain(&planned(&bank(&staged, KEYED), false)) < 3.0);
    assert!(gain(&planned(&bank(&format!("{staged}.unordered()"), KEYED), false)) > 10.0);
}

/// Each pair of the join would show two accounts at different times.
#[test]
fn siblings_that_a_join_combines_stay_at_one_partition() {
    let paired = |unordered: &str| {
        let text = format!(
            r#"process bank; external clients;
            let sides: (ClientId, u64, u64, u64) = clients.input::<(u64, u64)>("in").send(bank)
                .flat_map(|(client, (id, key))| [(client, id, key), (client, id, key + 1)]){unordered}.key_by(|it| it.2).arrival_order()
                .scan(|| 0u64, #[cost_ns(20_000)] |n, (client, id, key), out| {{ *n += 1; out.push((client, id, key, *n)); }}).values();
            let even = sides.filter(|it| it.2 % 2 == 0).map(|it| ((it.0, it.1), it.3));
            let odd = sides.filter(|it| it.2 % 2 == 1).map(|it| ((it.0, it.1), it.3));
            clients.output("out", even.join(odd).map(|((client, _), pair)| (client, pair)));"#
        );
        gain(&planned(&text, false))
    };
    assert!(paired("") < 2.0 && paired(".unordered()") > 10.0);
}

#[test]
fn no_rare_event_passes_between_siblings() {
    let asks = [
        "state.0 = true;",
        "out.extend(state.1.values().map(|n| (to, *n)));",
        "out.push((to, state.1.values().sum::<i64>()));",
    ];
    let frozen_tick = "halves.batch(t).cross_singleton(asks.batch(t).persist().count())
        .map(#[cost_ns(20_000)] |((key, n), asks)| (ClientId::new(key), n * *asks as i64)).all_ticks()";
    for replies in asks.map(audited).iter().map(String::as_str).chain([frozen_tick]) {
        for halves in [FLAT, FORKED, CLEARED] {
            let has_barrier = |halves: &str| uses(&planned(&bank(halves, replies), false), barrier::NAME);
            assert!(!has_barrier(halves) && has_barrier(&format!("{halves}.unordered()")), "{halves}\n{replies}");
        }
    }
}

#[test]
fn a_client_sends_each_request_once() {
    let text = bank(&format!("{FORKED}.unordered()"), &KEYED.replace("#[cost_ns(20_000)]", ""));
    let outcome = planned(&text, false);
    assert!(count(&outcome, |op| op.kind() == Kind::Hop) == 2 && gain(&outcome) > 2.0, "{}", outcome.plan);
}

/// The sequence of `changes` has to come from one instance, and a barrier would speed up the other results.
#[test]
fn a_scan_runs_once() {
    let text = r#"enum Event { Read(ClientId), Write(u64) } process store; process mirror; external clients;
        let reads = clients.input::<()>("reads").send(store).map(|(client, _)| Event::Read(client));
        #[rate(0.1)] let writes = clients.input::<u64>("writes").send(store).map(|(_, n)| Event::Write(n));
        let results: (Option<ClientId>, u64) = reads.union(writes).arrival_order().scan(|| 0u64, |value, event, out| match event {
            Event::Read(client) => out.push((Some(client), *value)),
            Event::Write(n) => { *value = n; out.push((None, n)); } });
        clients.output("values", results.filter_map(|(to, n)| to.map(|to| (to, n))));
        #[rate(0.1)] let changes: u64 = results.filter_map(|(to, n)| to.is_none().then_some(n));
        clients.output("changes", changes.unordered().send(mirror).map(|n| (ClientId::new(0), n)));
        workload { observe("values", bag); observe("changes", bag); }"#;
    let outcome = planned(text, false);
    assert_eq!(count(&outcome, |op| matches!(op, Op::Scan { .. })), 1, "{}", outcome.plan);
}

/// A mark reaches the `scan` directly and through `until`, but has no result on the second path.
#[test]
fn a_watermark_has_no_siblings() {
    let text = r#"process leader; cluster voters[5]; external clients;
        #[rate(0.0001)] let marks = clients.input::<u64>("marks").send(leader).map(|(_, mark)| mark);
        let votes = clients.input::<u64>("slots").send(leader).map(|(_, slot)| slot).broadcast(voters).send(leader);
        let chosen = votes.quorum(#[cost_ns(2_000)] |slot| *slot, 3).until(marks, |slot| *slot);
        clients.output("sums", chosen.union(marks).arrival_order()
            .scan(|| 0u64, |sum, n, out| { *sum += n; out.push((ClientId::new(0), *sum)); }));"#;
    let Outcome { plan, streams, .. } = crate::support::plan::checked(text, 20);
    let quorum = plan.operators.iter().position(|it| matches!(it.op, Op::Quorum { .. })).expect("it stays");
    assert!(plan.parts(streams[quorum].at) > 1, "{plan}");
}
