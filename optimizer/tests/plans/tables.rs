//! Scans over tables: the division of their state behind a barrier.

use crate::support::plan::planned;
use suki_ir::Op;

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
