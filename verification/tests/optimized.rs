//! What the optimizer finds is proved by its certificate, as it is and as its text says it.
#![allow(missing_docs)]

use crate::checker::check;
use crate::support::{Case, program};
use suki_ir::{Op, infer};
use suki_optimizer::Goal;
use suki_rewrites::Distribution;

/// Whether some quorum of the plan is at several parts that its own key does not tell.
fn uses_a_dependency(outcome: &Case) -> bool {
    let (streams, _) = infer(&outcome.plan);
    outcome.plan.operator_ids().any(|id| {
        let quorum = matches!(outcome.plan.operator(id).op, Op::Quorum { .. });
        let anywhere = outcome.certificate.placements[id.index()].distribution == Distribution::Any;
        quorum && anywhere && outcome.plan.parts(streams[id.index()].at) > 1
    })
}

/// The plan of a source, accepted as it is and as its text says it.
fn planned(text: &str) -> Case {
    let case = Case::optimized(text, &Goal::default());
    let parsed = Case { plan: program(&case.plan.to_string()), ..case.clone() };
    assert_eq!(parsed.plan, case.plan);
    parsed.accepted();
    parsed
}

/// A plan may say what closures were measured to cost, which its source does not.
#[test]
fn costs_have_no_meaning() {
    let text = |cost: &str| {
        format!(
            "process p;
            process q;
            external clients;
            let x = clients.input::<u64>(\"x\").send(p);
            clients.output(\"before\", x.map({cost}|(client, n)| (client, slow(n))).send(q));
            clients.output(\"after\", x.send(q).map({cost}|(client, n)| (client, slow(n))));
            fn slow(n: u64) -> u64 {{ n }}"
        )
    };
    let priced = planned(&text("#[cost_ns(9_000)] "));
    assert!(priced.plan.to_string().contains("cost_ns") && !priced.certificate.instances.is_empty(), "{}", priced.plan);
    Case { source: program(&text("")), ..priced }.accepted();
}

#[test]
fn a_quorum_by_what_its_key_determines() {
    let text = include_str!("programs/orders.ir");
    let outcome = planned(text);
    assert!(uses_a_dependency(&outcome), "the optimizer does not use it:\n{}", outcome.plan);
    let without = text.replace("#[fd((client, id) -> product)]\n", "");
    let refusals = check(&program(&without), &outcome.plan, &outcome.certificate).expect_err("nothing states it");
    assert!(refusals.iter().any(|refusal| refusal.to_string().contains("determines")), "{refusals:#?}");
    assert!(!uses_a_dependency(&planned(&without)));
}
