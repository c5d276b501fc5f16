//! Logs that are recovered. Their conditions have no names: each trap is a small change of a program whose log is split.

use crate::support::world::{World, split};
use suki_rewrites::language::Implementation;

const BANK: &str = r#"
    process bank; external clients;
    let queue = clients.input::<(u64, u64)>("in").send(bank).arrival_order();
    let stored = queue.persist_to("log");
    let old = bank.recover::<(ClientId, (u64, u64))>("log");
    let all = old.union(stored);
    let largest = all.key_by(|(_, (account, _))| *account).arrival_order()
        .scan(|| 0u64, #[idempotent] |largest, (client, (account, amount)), out| {
            *largest = amount.max(*largest);
            out.push((client, (account, *largest)));
        })
        .values();
    clients.output("out", largest);
"#;

#[test]
fn only_logs_that_may_have_gaps_are_split() {
    let check = |changes: &[(&str, &str)], expect: bool| {
        let world = World::of(&changes.iter().fold(BANK.to_string(), |text, (from, to)| text.replace(from, to)), &[]);
        assert_eq!([world.runs("old", split), world.runs("stored", split)], [expect; 2], "{changes:?}");
    };
    check(&[], true);
    // Each restart would merge the partitions in another order, and so issue other IDs.
    let issuer = |state: &str| {
        format!(
            r#"process desk; let numbered: (ClientId, (u64, u64)) = all.send(desk).arrival_order()
                .scan(|| {state}, #[idempotent] |_, x, out| out.push(x));
            clients.output("numbered", numbered.unordered()); let largest"#
        )
    };
    check(&[("let largest", &issuer("0u64"))], true);
    check(&[("let largest", &issuer("UniqueIds::new()"))], false);
    // All partitions would append to one file.
    check(&[("let largest", r#"let _rows = all.write_to(csv("rows.csv")); let largest"#)], false);
    check(&[(".values();", r#".values().write_to(csv("rows.csv"));"#)], true);
    check(&[("old.union(stored)", "old.union(stored).union(queue.filter(|x| x.1.1 == 0))")], true);
    // A crash would leave number 5 without 4.
    check(
        &[("queue.persist", "queue.enumerate().map(|(n, (client, (account, _)))| (client, (account, n))).persist")],
        false,
    );
    check(&[("let all", "clients.output(\"seen\", queue); let all")], false);
    // What is written depends on what is recovered.
    check(
        &[("queue.persist", "largest.persist"), ("union(stored)", "union(queue)"), (", largest);", ", stored);")],
        false,
    );
}

#[test]
fn a_log_is_recovered_where_it_is_written() {
    let world = World::of(BANK, &[]);
    for (site, choice) in world.executions("old") {
        let written = world.needs(choice).next().expect("it needs its log");
        assert_eq!((&written.place, written.stream), (&site.place, world.stream("stored")));
        assert!(written.choices.iter().all(|choice| matches!(choice.means, Implementation::Execute(_))));
    }
}

/// A read that goes straight to a helper would be answered before the log has arrived there.
#[test]
fn nothing_overtakes_recovered_elements() {
    let world = World::of(BANK, &[]);
    let moves = |name| world.choices_of(name).iter().any(|(_, choice)| choice.means == Implementation::Move);
    assert_eq!(["old", "all", "largest"].map(moves), [false, false, true]);
}

/// Returns whether a plan may move the stream `it` of a program with a log of requests.
fn may_move(body: &str) -> bool {
    let text = format!(
        r#"process bank; external clients; tick t at bank;
        let asks = clients.input::<u64>("in").send(bank); let old = bank.recover::<(ClientId, u64)>("log");
        {body} clients.output("out", out);"#
    );
    World::of(&text, &[]).choices_of("it").iter().any(|(_, choice)| choice.means == Implementation::Move)
}

/// A restart would otherwise apply two writes in the opposite order.
#[test]
fn a_recovered_state_gets_new_elements_in_the_order_of_their_log() {
    let moves =
        |out: &str| may_move(&format!(r#"let it = asks.persist_to("log").map(|x| (x.0, x.1 + 1)); let out = {out};"#));
    assert!(!moves("old.union(it).arrival_order()"));
    assert!(!moves("old.batch(t).union(it.batch(t)).unique().all_ticks()"));
    assert!(!moves(r#"old.union(it).write_to(csv("index.csv"))"#));
    assert!(moves("old.union(it)"));
    assert!(moves("old.union(it).max().snapshot(t).all_ticks()"));
}

#[test]
fn a_recovered_watermark_stays_with_its_operator() {
    assert!(!may_move(
        r#"let _stored = asks.persist_to("log"); let it = old.map(|x| x.1); let out = asks.unique().until(it, |x| x.1);"#
    ));
}

/// A header would otherwise follow some rows.
#[test]
fn items_reach_a_sink_first() {
    let moves = |reader: &str| {
        may_move(&format!(
            r#"let _stored = asks.persist_to("log"); let it = bank.source_iter(|| [(ClientId::new(0), 0u64)]);
            let out = it.union(asks){reader};"#
        ))
    };
    assert!(moves("") && !moves(r#".write_to(csv("rows.csv"))"#));
}
