//! Plans with a combiner: the optimizer's plan is accepted, and refused after one change of the source, the plan or both.

use crate::support::{Case, program};
use crate::{assert_refused, planned};
use suki_cost_model::Flush;
use suki_ir::{Op, Operator, OperatorId};
use suki_optimizer::Goal;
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
fn conditions_on_the_source_are_checked() {
    let (plan, certificate) = planned(SOURCE);
    let replaced = |text: &str, from: &str, to: &str| {
        assert!(text.contains(from), "{from} in {text}");
        program(&text.replace(from, to))
    };
    let [source, miscounting] = [SOURCE, &plan.to_string()].map(|text| replaced(text, "a.0 += b.0", "a.0 += 1"));
    assert_refused(&source, &miscounting, &certificate, "the step is not known");

    let asks = format!("{SOURCE} clients.output(\"asked\", arrived.batch(t).all_ticks());");
    assert_refused(&program(&asks), &plan, &certificate, "delays only some paths");

    let mut confirming = program(SOURCE);
    let batch = confirming.operator_ids().find(|id| matches!(confirming.operator(*id).op, Op::Batch(_)));
    confirming.operators.push(Operator::new(Op::AllTicks, vec![batch.expect("it has a batch")]));
    assert_refused(&confirming, &plan, &certificate, "an operator that is no aggregate");

    // These sources have as many operators before the root as the original.
    let original = r#"clients.input::<u64>("in").send(p)"#;
    let ordered = replaced(SOURCE, original, "p.random(1ms).map(|n| ((), n))");
    assert_refused(&ordered, &plan, &certificate, "the stream is ordered");
    let preloaded = replaced(SOURCE, original, "p.source_iter(|| vec![((), 1u64)]).unordered()");
    assert_refused(&preloaded, &plan, &certificate, "inputs could overtake");
}

#[test]
fn items_must_not_hide_the_names_of_a_combiner() {
    let (plan, certificate) = planned(SOURCE);
    let is_combined = |text: &str| planned(text).1.instances.iter().any(|it| it.rule == "combine-before-send");
    for item in ["const partial: u64 = 1;", "struct merged;", "use std::u64::MAX as key;"] {
        let source = format!("{item} {SOURCE}");
        assert_refused(&program(&source), &plan, &certificate, "the name of a parameter");
        assert!(!is_combined(&source), "{item}");
    }
    assert!(is_combined(&format!("fn key() {{}} struct Vec {{ x: u64 }} {SOURCE}")));

    // A filter inside the tick makes the combiner pack its results into vectors.
    let packed = SOURCE.replace(".persist()", ".filter(|pair| pair.1 > 0).persist()");
    let source = format!("struct Vec {{ x: u64 }} {packed}");
    assert_refused(&program(&source), &plan, &certificate, "a `Vec` of its own");
    assert!(is_combined(&packed) && !is_combined(&source));
}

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

#[test]
fn each_operand_of_a_union_needs_a_private_and_reliable_send() {
    const UNITED: &str = r#"
        process a; process b; process p; external clients; tick t at p;
        let left = clients.input::<u64>("a").send(a).map(|(_, n)| n).unordered().send(p);
        let right = clients.input::<u64>("b").send(b).map(|(_, n)| n).unordered().send(p);
        let odd = right.filter(|n| *n % 2 == 1);
        let total = left.union(odd).count().snapshot(t);
        clients.output("out", p.interval(1s).batch(t).cross_singleton(total).map(|(_, n)| (ClientId::new(0), *n)).all_ticks());"#;
    let goal = Goal { flush: Flush::Turn, machines_max: Some(3), ..Goal::default() };
    let Case { plan, certificate, .. } = &Case::optimized(UNITED, &goal);
    assert_eq!(plan.ticks.len(), 3, "{plan}");
    for (from, to, reason) in [
        ("let right", "#[lossy] let right", "does more than pass"),
        ("*n % 2 == 1", "7 / *n == 1", "may panic"),
        (
            ".map(|(_, n)| n).unordered().send(p);\n        let odd",
            ".map(|(_, n)| n).send(p).unique();\n        let odd",
            "does not come from a `send`",
        ),
    ] {
        assert_refused(&program(&UNITED.replace(from, to)), plan, certificate, reason);
    }
    let mut shared = program(UNITED);
    let odd = shared.operator_ids().find(|id| shared.operator(*id).name.as_deref() == Some("odd"));
    shared.operators.push(Operator::new(Op::Unique, vec![odd.expect("it is named")]));
    assert_refused(&shared, plan, certificate, "an operator that is no aggregate");
}
