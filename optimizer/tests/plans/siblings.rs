//! The key by which the results of one element are grouped before partitioned state.

use crate::sequences::planned;
use suki_ir::projection::ANY_KEY;
use suki_ir::{Closure, Op};
use suki_optimizer::Outcome;

fn count(outcome: &Outcome, is: impl Fn(&Op) -> bool) -> usize {
    outcome.plan.operators.iter().filter(|operator| is(&operator.op)).count()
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
