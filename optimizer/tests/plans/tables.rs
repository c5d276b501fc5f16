//! Scans over tables: the division of their state behind a barrier.

use crate::sequences::{planned, program};
use crate::support::plan::{assert_refused, gain};
use suki_ir::{Closure, Op, Span};

fn scales(text: &str) -> bool {
    gain(&planned(text, false)) > 10.0
}

/// Plans `text`, replaces `old` by `new` in the closures of source and plan, and expects the checker to refuse that for `reason`.
#[track_caller]
fn assert_forged(text: &str, (old, new): (&str, &str), reason: &str) {
    let (mut source, mut outcome) = (crate::support::read(text).0, planned(text, false));
    for operator in source.operators.iter_mut().chain(&mut outcome.plan.operators) {
        if let Op::Scan { step: closure, .. } | Op::Filter(closure) = &mut operator.op {
            *closure = Closure::from_canonical(closure.text().replace(old, new), Span::NONE);
        }
    }
    assert_refused(&source, &outcome.plan, &outcome.certificate, reason);
}

#[test]
fn only_acknowledgements_are_muted() {
    let text = program("registry");
    assert!(scales(&text));
    assert!(!scales(&text.replace("state.now += 1;", "state.now += 1; out.push((ClientId::new(0), 0));")));
    for wrong in ["Event::Register { .. }", "Event::Tick | Event::Lease(..)"] {
        assert_forged(&text, ("Event::Tick { .. }", wrong), "would be lost, or emitted by every partition");
    }
    assert_forged(&text, ("remove(&id)", "remove(&deadline)"), "may access another entry");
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
