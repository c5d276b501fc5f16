//! Channels that keep the results of one element together.

use super::{all_refused, changed};
use crate::support::{Case, by};
use suki_ir::{Op, Operator, OperatorId, Tick, TickId};
use suki_rewrites::{Distribution, Placement};

/// Returns a program that counts `results` in each tick, and a plan that makes them at partitions and gathers them where `GATHER` is.
fn counted(results: &str, spread: &[(&str, Distribution)]) -> Case {
    let text = |helper: &str, [exchange, replicate, gather]: [&str; 3]| {
        format!(
            r#"process store; external clients; tick t at store; {helper}
            let numbers: u64 = clients.input::<u64>("in").send(store).map(|(_, n)| n).unordered();
            let moved = numbers.map(|n| n){exchange};
            {}
            clients.output("out", got.batch(t).count().map(|n| (ClientId::new(0), n)).all_ticks());"#,
            results.replace("EXCHANGE", exchange).replace("REPLICATE", replicate).replace("GATHER", gather)
        )
    };
    let plan =
        text("helper parts of store[2];", [".exchange(parts, |x| x.clone())", ".replicate(parts)", ".gather(store)"]);
    Case::new(&text("", [""; 3]), &plan, &[&[("moved", by("")), ("halves", Distribution::Any)], spread].concat())
}

/// Packs the elements of each `gather` of a plan with the fold `step`.
fn packed(mut case: Case, step: &str) -> Case {
    let closure = |text: &str| suki_ir::Closure::from_canonical(text, suki_ir::Span::NONE);
    let claim = |distribution| Placement { rule: "gather-together".into(), distribution };
    let (plan, placements) = (&mut case.plan, &mut case.certificate.placements);
    for id in Vec::from_iter(plan.operator_ids().filter(|id| matches!(plan.operator(*id).op, Op::Gather { .. }))) {
        let tick = TickId::new(plan.ticks.len());
        plan.ticks.push(Tick::new(
            format!("packing_{}", tick.index()),
            plan.location_named("parts").expect("it is declared"),
        ));
        let fold = Op::Fold { init: closure("|| Vec::<u64>::new()"), step: closure(step) };
        let gather = std::mem::replace(&mut plan.operators[id.index()].op, Op::FlatMap(closure("|packed| packed")));
        for op in
            [Op::ArrivalOrder, Op::Batch(tick), fold, Op::FlatMap(closure("|partial| [partial]")), Op::AllTicks, gather]
        {
            let next = OperatorId::new(plan.operators.len());
            let inputs = std::mem::replace(&mut plan.operators[id.index()].inputs, vec![next]);
            plan.operators.push(Operator::new(op, inputs));
            placements.push(claim(Distribution::Any));
        }
        placements[id.index()] = claim(Distribution::One);
    }
    case
}

#[test]
fn all_results_of_one_element_are_in_one_message() {
    const HALVES: &str = "let halves: u64 = moved.flat_map(|n| [n, 1u64]);";
    const PUSH: &str = "|packed, partial| packed.push(partial)";
    const TORN: &str = "only some results of one element";
    let plain = |results: &str, spread: &[(&str, Distribution)]| counted(&format!("{HALVES} {results}"), spread);
    let whole = || plain("let got = halves GATHER.map(|n| n);", &[]);
    packed(whole(), PUSH).accepted();
    let exchanged = "let again = halves EXCHANGE.map(|n| n); let got = again GATHER.map(|n| n);";
    let mut exchanged = plain(exchanged, &[("again", Distribution::Any)]);
    let exchange = exchanged.plan.operators[exchanged.named("again")].inputs[0];
    exchanged.certificate.placements[exchange.index()].distribution = by("");
    let apart = "let low = halves.filter(|n| *n < 2); let high = halves.filter(|n| *n >= 2); let got = low GATHER.union(high GATHER);";
    let apart = plain(apart, &[("low", Distribution::Any), ("high", Distribution::Any)]);
    let product = "let all = numbers.filter(|n| *n > 7) REPLICATE; let pairs = moved.cross_product(all);
        let halves: u64 = pairs.map(|(n, _)| n); let got = halves GATHER.map(|n| n);";
    let mut product = counted(product, &[("all", Distribution::Replicated), ("pairs", Distribution::Any)]);
    let pairs = product.named("pairs");
    product.certificate.placements[pairs].rule = "implement-cross-replicated".into();
    let claimed = changed(whole(), |case| {
        let gather = case.plan.operators[case.named("got")].inputs[0];
        case.certificate.placements[gather.index()].rule = "gather-together".into();
    });
    all_refused(vec![
        ("a message for each result", whole(), TORN),
        ("only a claim", claimed, "no valid part"),
        ("another fold", packed(whole(), "|packed, partial| packed.insert(0, partial)"), "no valid part"),
        ("an earlier exchange", packed(exchanged, PUSH), TORN),
        ("two channels", packed(apart, PUSH), TORN),
        ("results at every partition", packed(product, PUSH), TORN),
    ]);
}
