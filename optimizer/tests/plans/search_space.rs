//! Properties of the search space that the patterns of `[[space]]` cases cannot state.

use crate::support::world::World;
use suki_ir::Op;
use suki_rewrites::Logical;
use suki_rewrites::analyses::space::Site;
use suki_rewrites::language::condition::Condition;
use suki_rewrites::language::{Implementation, Node};

/// Checks that the search space of a program is wrong without the condition, and only then.
#[track_caller]
fn check_prevented(text: &str, condition: Condition, is_wrong: fn(&World) -> bool) {
    assert!(!is_wrong(&World::of(text, &[])), "the wrong rewrite is offered");
    assert!(is_wrong(&World::of(text, &[condition])), "the wrong rewrite is absent even without {condition:?}");
}

#[test]
fn maps_with_one_text_and_different_inferred_types_are_not_merged() {
    let text = r#"use std::collections::BTreeSet; process a; external clients;
        let x = clients.input::<Vec<u64>>("in").send(a);
        let all: (ClientId, Vec<u64>) = x.map(|(client, tags)| (client, tags.into_iter().collect()));
        let distinct: (ClientId, BTreeSet<u64>) = x.map(|(client, tags)| (client, tags.into_iter().collect()));
        clients.output("all", all);
        clients.output("distinct", distinct);"#;
    check_prevented(text, Condition::ClosedTypes, |world| world.stream("all") == world.stream("distinct"));
}

/// The senders would remember every reading, where the receiver remembers 16 levels.
#[test]
fn senders_do_not_remember_more_than_the_receiver() {
    let text = r#"process a; cluster m[3]; external clients;
        let received = clients.input::<u64>("in").send(a).broadcast(m);
        clients.output("out", received.send(a).map(|(_, (client, n))| (client, n % 16)).unique());"#;
    check_prevented(text, Condition::StateIsFreed, |world| {
        let mut uniques = world.choices().filter(|(_, it)| world.logical(it) == Some(&Logical::Keyed(Op::Unique)));
        uniques.any(|(_, choice)| world.needs(choice).any(|input| input.stream == world.stream("received")))
    });
}

/// Each tick reports the number of large elements, even if it is 0. So it must run for the dropped elements too.
#[test]
fn a_filter_stays_in_a_tick_that_reports_dropped_elements() {
    let text = r#"process a; external clients; tick t at a;
        let large = clients.input::<u64>("in").send(a).batch(t).filter(|(_, n)| *n > 5);
        clients.output("out", large.count().map(|n| (ClientId::new(0), n)).all_ticks());"#;
    check_prevented(text, Condition::StutterInvariant, |world| {
        let encoded = &world.saturated.encoded;
        let is_filter = |node: &Node| match encoded.logical(node) {
            Some(Logical::Stateless(stages)) => matches!(stages[..], [Op::Filter(_)]),
            _ => false,
        };
        let is_filtered = |site: &Site| encoded.graph[site.stream].nodes.iter().any(is_filter);
        let mut entries = world.choices().filter(|(_, it)| matches!(world.logical(it), Some(Logical::Trigger { .. })));
        entries.any(|(_, choice)| world.needs(choice).any(is_filtered))
    });
}

#[test]
fn a_log_is_recovered_where_it_is_written() {
    let text = r#"process bank; external clients;
        let stored = clients.input::<(u64, u64)>("in").send(bank).arrival_order().persist_to("log");
        let old = bank.recover::<(ClientId, (u64, u64))>("log");
        let largest = old.union(stored).key_by(|(_, (account, _))| *account).arrival_order()
            .scan(|| 0u64, #[idempotent] |largest, (client, (account, amount)), out| {
                *largest = amount.max(*largest);
                out.push((client, (account, *largest)));
            });
        clients.output("out", largest.values());"#;
    let world = World::of(text, &[]);
    for (site, choice) in world.executions("old") {
        let written = world.needs(choice).next().expect("it needs its log");
        assert_eq!((&written.place, written.stream), (&site.place, world.stream("stored")));
        assert!(written.choices.iter().all(|choice| matches!(choice.means, Implementation::Execute(_))));
    }
}
