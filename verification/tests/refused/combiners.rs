//! Plans with a combiner: the optimizer's plan is accepted, and refused after one change of the plan or its certificate.

use super::{assert_refused, planned};
use crate::support::program;
use suki_ir::{Op, Operator, OperatorId};
use suki_rewrites::{Distribution, Key, Placement};

const SOURCE: &str = r#"
    process p; external clients; tick t at p;
    let arrived = clients.input::<u64>("in").send(p);
    let pairs = arrived.map(|(_, n)| (1u64, n));
    let total = pairs.batch(t).persist().reduce(#[commutative] |a, b| { a.0 += b.0; a.1 += b.1; });
    let beats = p.interval(1s).batch(t);
    clients.output("out", beats.cross_singleton(total).map(|(_, total)| (ClientId::new(0), *total)).all_ticks());
"#;

#[test]
fn the_plan_must_have_the_combiner_of_the_rule() {
    let (source, (mut plan, certificate)) = (program(SOURCE), planned(SOURCE));
    let mut without = certificate.clone();
    without.instances.retain(|instance| instance.rule != "combine-before-send");
    assert_refused(&source, &plan, &without, "tick combiner_1");

    let partial = plan.operators.iter_mut().find(|operator| operator.name.as_deref() == Some("total_partial"));
    partial.expect("the plan has a combiner").op = Op::Max;
    assert_refused(&source, &plan, &certificate, "not proved equal");
}

#[test]
fn partial_results_must_stay_in_order() {
    let (source, (mut plan, mut certificate)) = (program(SOURCE), planned(SOURCE));
    let gather = plan.operator_ids().find(|id| matches!(plan.operator(*id).op, Op::Gather { .. }));
    let gather = gather.expect("partial results are gathered");
    let to = plan.location_ids().find(|at| plan.parts(*at) > 1).expect("there are partitions");
    let by_value = Key::Path(vec!["1".into()]);
    let key = suki_ir::Closure::from_canonical("|x| x.1.clone()", suki_ir::Span::NONE);
    let exchange = OperatorId::new(plan.operators.len());
    let inputs = std::mem::replace(&mut plan.operators[gather.index()].inputs, vec![exchange]);
    plan.operators.push(Operator::new(Op::Exchange { to, key }, inputs));
    certificate.placements.push(Placement { rule: "partition".into(), distribution: Distribution::Hash(by_value) });
    assert_refused(&source, &plan, &certificate, "may overtake one another");
}
