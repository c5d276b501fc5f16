//! Scans over tables: keys that their results copy, and the division of their state behind a barrier.

use crate::sequences::{planned, program};
use crate::support::plan::gain;
use suki_ir::{Closure, Op, Span};

/// Returns a scan over a table of `key` that runs `emit`.
fn scan(key: &str, emit: &str) -> String {
    format!(
        ".scan(|| std::collections::BTreeMap::new(), #[cost_ns(5_000)] |table, (client, id): (ClientId, u64), out| {{
            let count = table.entry({key}).or_insert(0u64); *count += 1; {emit} }})"
    )
}

fn pipeline(stages: &str) -> String {
    format!(
        r#"process p; external clients;
        clients.output("out", clients.input::<u64>("in").send(p).arrival_order(){stages});"#
    )
}

const COPY: &str = "out.push((client, id));";

fn scales(text: &str) -> bool {
    gain(&planned(text, false)) > 10.0
}

#[test]
fn ordered_results_stay_with_a_key_that_they_copy() {
    assert!(scales(&pipeline(&scan("client", COPY))));
    assert!(!scales(&pipeline(&scan("id", COPY))));
    let twice = |emit: &str| scales(&pipeline(&format!("{}{}.unordered()", scan("id", emit), scan("id", COPY))));
    assert!(twice(COPY));
    assert!(!twice("out.push((client, id)); out.push((client, id + 1));"));
    assert!(!twice("out.push((client, id)); out[0].1 = *count;"));
}

#[test]
fn unread_orders_pass_filters_and_logs() {
    let first = scan("id", &COPY.repeat(2));
    assert!(scales(&pipeline(&format!(r#"{first}.filter(|x| x.1 > 0).persist_to("log").unordered()"#))));
}

/// Plans `text`, replaces `old` by `new` in the closures of source and plan, and expects the checker to refuse that for `reason`.
#[track_caller]
fn assert_refused(text: &str, (old, new): (&str, &str), reason: &str) {
    let (mut source, mut outcome) = (crate::support::read(text).0, planned(text, false));
    for operator in source.operators.iter_mut().chain(&mut outcome.plan.operators) {
        if let Op::Scan { step: closure, .. } | Op::Filter(closure) = &mut operator.op {
            *closure = Closure::from_canonical(closure.text().replace(old, new), Span::NONE);
        }
    }
    let refusals = suki_verification::check(&source, &outcome.plan, &outcome.certificate).expect_err(reason);
    assert!(refusals.iter().any(|refusal| refusal.to_string().contains(reason)), "{refusals:#?}");
}

#[test]
fn the_checker_refuses_a_key_that_a_result_changes() {
    let other = "out.push((client, id)); out.push((ClientId::new(0), id));";
    assert_refused(&pipeline(&scan("client", COPY)), (COPY, other), "of a result may differ");
}

#[test]
fn only_acknowledgements_are_muted() {
    let text = program("registry");
    assert!(scales(&text));
    assert!(!scales(&text.replace("state.now += 1;", "state.now += 1; out.push((ClientId::new(0), 0));")));
    for wrong in ["Event::Register { .. }", "Event::Tick | Event::Lease(..)"] {
        assert_refused(&text, ("Event::Tick { .. }", wrong), "would be lost, or emitted by every partition");
    }
    assert_refused(&text, ("remove(&id)", "remove(&deadline)"), "may access another entry");
}

/// A table is copied if it is seldom written, and partitioned if it is seldom swept. Migrations must see the same choice.
#[test]
fn rates_decide_which_tables_are_shared() {
    for (rate, partitioned) in [("0.0001", 0), ("10_000.0", 1)] {
        let text = format!(
            r#"enum Event {{ Add(u64), List(ClientId) }} process p; external clients;
            #[rate({rate})] let adds = clients.input::<u64>("adds").send(p).map(|(_, id)| Event::Add(id));
            let _all = clients.input::<()>("lists").send(p).map(|(client, _)| Event::List(client)).union(adds).arrival_order()
                .scan(|| std::collections::BTreeSet::<u64>::new(), |ids, event, out| match event {{
                    Event::Add(id) => {{ ids.insert(id); }}
                    Event::List(client) => for id in ids.iter() {{ out.push((client, *id)); }} }});
            clients.output("all", _all.unordered());"#
        );
        let plan = planned(&text, false).plan;
        let scan = plan.operator_ids().find(|id| matches!(plan.operator(*id).op, Op::Scan { .. })).expect("it has one");
        assert_eq!(
            suki_rewrites::layouts(&plan, &suki_ir::infer(&plan).0)[&scan].tables().len(),
            partitioned,
            "{plan}"
        );
    }
}
