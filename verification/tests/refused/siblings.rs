//! Plans that separate the results of one element on their way to partitioned state.

use super::all_refused;
use crate::support::{Case, by, changed};
use suki_ir::{Closure, Op, Span};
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
fn no_certificate_may_separate_the_siblings_of_a_library_step() {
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
    all_refused(vec![
        ("the first format", case(1), TORN),
        ("the current format", case(suki_rewrites::FORMAT_VERSION), TORN),
    ]);
}
