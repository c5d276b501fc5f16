//! Property tests of the rewrite rules, on generated programs. `README.md` describes them.
//!
//! This file tests all rules together: every plan that the checker accepts must refine its source. The target in `rules.rs` tests
//! each rule by itself.
#![allow(dead_code, reason = "`rules.rs` uses other parts of these modules")]

#[path = "../../../../tests/support/checker.rs"]
mod checker;
mod closures;
mod expression;
mod locks;
mod migrations;
mod opaque;
mod pipelines;
mod place;
mod program;
mod property;
mod round_trip;
mod rows;
mod scopes;
mod select;

use place::Plans;
use program::{read, steps, text};
use property::{Counts, Environment, for_all, setting};
use proptest::prelude::*;
use rows::ROWS;
use std::collections::BTreeSet;
use suki_meaning::{Bounds, Budget, EvalContext, Recorded, Value, Verdict, refines};

/// Plans drawn for each program.
const PLANS: usize = 6;
/// The choices of a placement; beyond them the first alternative is taken.
const CHOICES_MAX: usize = 160;

fn campaign(programs: u32) {
    let placements = prop::collection::vec(prop::collection::vec(any::<u16>(), 0..CHOICES_MAX), PLANS);
    let strategy = (steps(1..6), any::<[bool; 2]>(), Environment::any(), placements);
    let counts = for_all("all rules", programs, strategy, |case, counts: &mut Counts| {
        let (steps, [is_wide, is_colocated], environment, placements) = case;
        let source = read(&text(&steps, is_wide, is_colocated));
        prop_assume!(suki_rewrites::unsupported(&source, &suki_ir::infer(&source).0).is_none());
        let plans = Plans::of(&source);
        let mut drawn = placements.into_iter().filter_map(|placement| plans.draw(&mut Recorded::new(placement)));
        drawn.try_for_each(|plan| environment.check(&source, &plan, counts))
    });
    assert!(counts.plans > programs as usize && counts.proven * 2 > counts.plans, "{counts}");
    println!("{counts}");
}

#[test]
fn accepted_plans_refine_their_sources() {
    campaign(200);
}

/// `SUKI_PROGRAMS=5000 SUKI_SEED=1 cargo test --release --test generated -- --ignored --nocapture`
#[test]
#[ignore = "campaign: runs as long as SUKI_PROGRAMS specifies"]
fn a_long_campaign_finds_that_accepted_plans_refine_their_sources() {
    campaign(setting("SUKI_PROGRAMS", 5_000));
}

#[test]
fn partitions_may_merge_their_shares() {
    for order in ["", ".arrival_order()"] {
        let [source, plan] = ["let y = x.map(|x| x);", "helper h of a[2]; let y = x.unordered().exchange(h, |x| x);"].map(|moved| {
            program::parse(&format!(
                r#"process a; external clients; let x = clients.input::<u64>("in").send(a).map(|x| x.1){order}; {moved}
                let s: SetUnion<u64> = y.map(|x| SetUnion::from_one(x));
                clients.output("out", s.merge().map(#[monotone] |all| (0, all))); workload {{ observe("out", lattice); }}"#
            ))
        });
        let inputs = vec![[1, 2].map(|n| (String::from("in"), Value::number(n))).to_vec()];
        let (bounds, mut closures) = (Bounds { inputs, ..Bounds::default() }, closures::Evaluated::default());
        let verdict = refines(&source, &plan, &bounds, &Budget::default(), &mut EvalContext::new(&mut closures));
        assert!(matches!(verdict, Ok(Verdict::Proven { .. })), "{order}: {verdict:?}");
    }
}

/// Operators that occur only in plans, those that belong to other rows, and those that reach outside.
const OTHERS: [&str; 14] = [
    "ordered_by",
    "interleave",
    "ask",
    "members",
    "ready",
    "exchange",
    "gather",
    "replicate",
    "recover_part",
    "in_order",
    "round_robin",
    "until",
    "through",
    "recent",
];

#[test]
fn every_operator_is_generated() {
    let mut made = BTreeSet::from(OTHERS);
    made.extend(suki_ir::barrier::Step::ALL.map(|step| suki_ir::Op::Barrier(step).name()));
    // Some rows need an order.
    let orders = ROWS.iter().position(|row| row.text.ends_with("X.arrival_order();")).expect("there is one");
    for row in 0..ROWS.len() {
        let program = read(&text(&[(orders, 0, 0, false), (row, 0, 0, false)], false, false));
        made.extend(program.operators.iter().map(|operator| operator.op.name()));
    }
    made.extend(read(&scopes::with_all_steps()).operators.iter().map(|it| it.op.name()));
    let missing: Vec<&str> = suki_ir::text::operator_names().filter(|name| !made.contains(name)).collect();
    assert!(missing.is_empty(), "{missing:?}");
}
