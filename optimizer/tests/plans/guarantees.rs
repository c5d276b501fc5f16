//! Stages that keep the guarantees of a stream also keep the gain of its plan.

use crate::sequences::planned;
use crate::support::plan::gain;
use suki_optimizer::Outcome;

const HEAD: &str = r#"use std::collections::BTreeMap; process a; process b; external clients;
    let asked = clients.input::<(u64, u64)>("in").send(a);"#;
const TRANSFERS: &str = r#"scan(|| BTreeMap::<u64, u64>::new(), #[cost_ns(50_000)] |all, (client, (from, to)), out| {
        let moved = all.remove(&from).unwrap_or(1); all.insert(to, moved); out.push((client, moved));
    }); clients.output("out", paid.unordered());"#;

fn plan(statements: &str) -> Outcome {
    planned(&format!("{HEAD} {statements}"), false)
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
