//! All mechanisms are alternatives in one e-graph, and compose in one plan.

use crate::support::plan::{Ask, assert_gains};
use crate::support::read;
use std::sync::atomic::{AtomicUsize, Ordering};
use suki_cost_model::Profile;
use suki_optimizer::{Inputs, optimize};
use suki_rewrites::rules::Apply;
use suki_rewrites::{Rule, Sort, rules};

const ALL: &str = include_str!("all_mechanisms.ir");

/// A saturation demands each output once, which an additional rule counts.
#[test]
fn one_saturation_yields_a_plan_with_all_mechanisms() {
    static DEMANDS: AtomicUsize = AtomicUsize::new(0);
    let outcome = assert_gains(ALL, 8.0);
    for rule in ["combine-before-send", "split-behind-barrier", "split-epoch", "push-down"] {
        assert!(outcome.rules.iter().any(|used| used.name == rule), "{rule}\n{}", outcome.plan);
    }
    let apply = Apply::Placement(|_, _| {
        DEMANDS.fetch_add(1, Ordering::Relaxed);
        Vec::new()
    });
    let counting = [rules(), &[Rule { armed_by: &[Sort::Sink], apply, ..rules()[0] }]].concat();
    let ask = Ask::per_turn(20);
    let inputs = Inputs {
        program: &read(ALL).0,
        profile: &Profile::default(),
        target: &ask.target(),
        goal: &ask.goal(),
        rules: &counting,
    };
    let found = optimize(inputs, &mut |_| Ok(()));
    assert_eq!(found.expect("it has a plan").0.plan, outcome.plan);
    assert_eq!(DEMANDS.load(Ordering::Relaxed), ALL.matches(".output(").count());
}
