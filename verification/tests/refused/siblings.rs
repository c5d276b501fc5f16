//! Plans that separate the results of one element on their way to partitioned state.

use crate::all_refused;
use crate::support::{Case, by, changed};
use suki_cost_model::Flush;
use suki_ir::{Closure, Op, Span};
use suki_optimizer::Goal;
use suki_rewrites::Distribution;

const TORN: &str = "only some results of one element";
const SUMS: &str = "let keyed = got.key_by(|it| it.0); let ordered = keyed.arrival_order();
    let sums = ordered.scan(|| 0u64, #[cost_ns(20_000)] |sum, it, out| { *sum += it.1; out.push(*sum); });
    let values = sums.values(); let replies = values.map(|n| (ClientId::new(0), n)); clients.output(\"out\", replies);";

fn program(helper: &str, statements: &str) -> String {
    format!(
        r#"process store; external clients; tick t at store; {helper}
        let pairs: (u64, u64) = clients.input::<(u64, u64)>("in").send(store).map(|(_, it)| it); {statements} {SUMS}"#
    )
}

/// Returns a program that sums `halves` by key, and a plan that sends them to the partitions one by one.
fn exchanged(halves: &str) -> Case {
    let text = |helper, exchange| {
        program(
            helper,
            &format!(
                "let halves: (u64, u64) = {halves}; let moved = halves.map(|it| it){exchange}; let got = moved.map(|it| it);"
            ),
        )
    };
    let spread = ["moved", "got", "keyed", "ordered", "sums"].map(|name| (name, by("0")));
    let rest = ["values", "replies"].map(|name| (name, Distribution::Any));
    let plan = text("helper parts of store[2];", ".exchange(parts, |x| x.0.clone())");
    Case::new(&text("", ""), &plan, &[&spread[..], &rest].concat())
}

#[test]
fn only_a_released_certificate_may_separate_the_siblings_of_a_library_step() {
    let case = |version| {
        changed(exchanged("pairs.flat_map(|it| [it, it])"), |case| {
            case.certificate.version = version;
            for operator in case.source.operators.iter_mut().chain(&mut case.plan.operators) {
                if let Op::Scan { step, .. } = &mut operator.op {
                    *step = Closure::from_canonical("|tally, said, out| tally.step(said, out)", Span::NONE);
                }
            }
        })
    };
    case(1).accepted();
    all_refused(vec![("the current format", case(suki_rewrites::FORMAT_VERSION), TORN)]);
}

#[test]
fn the_lists_of_each_key_are_wired_as_expected() {
    let source = program("", "let got: (u64, u64) = pairs.flat_map(|it| [it, (it.1, it.0)]);");
    let packed = Case::optimized(&source, &Goal { flush: Flush::Turn, ..Goal::default() });
    let with = |name: &str, text: &str| {
        changed(packed.clone(), |case| {
            let claims = case.plan.operators.iter_mut().zip(&case.certificate.placements);
            let mut packing = claims.filter(|(_, claim)| claim.rule == "partition-together").map(|(it, _)| &mut it.op);
            let op: &mut Op = packing.find(|op| op.name() == name).expect("the plan packs");
            **op.closures_mut().last_mut().unwrap() = Closure::from_canonical(text, Span::NONE);
        })
    };
    all_refused(vec![
        ("another group", with("key_by", "|x| x.1.clone()"), "differs from the result"),
        ("another route", with("exchange", "|(_, packed)| packed.len()"), "no valid part"),
        ("another fold", with("fold", "|packed, partial| packed.insert(0, partial)"), "no valid part"),
    ]);
}
