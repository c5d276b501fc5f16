//! Plans do not depend on names or on the order of statements.

use crate::support::example;
use crate::support::plan::{Ask, promised, runs_at};
use crate::support::rename::rename;
use std::collections::BTreeMap;
use suki_ir::{LocationKind, parse};
use suki_optimizer::Outcome;

/// A role: what it is, whose, how many, and what runs there.
type Shape = Vec<(bool, String, u32, BTreeMap<&'static str, usize>)>;

/// The roles of a plan, `old` being the first name of a location.
fn shape(outcome: &Outcome, old: impl Fn(&str) -> String) -> Shape {
    let plan = &outcome.plan;
    let role = |at| {
        let mut operators: BTreeMap<&'static str, usize> = BTreeMap::new();
        for id in plan.operator_ids().filter(|id| runs_at(plan, &outcome.streams, *id) == at) {
            *operators.entry(plan.operator(id).op.name()).or_default() += 1;
        }
        let helper = matches!(plan.location(at).kind, LocationKind::Helper { .. });
        (helper, old(&plan.location(plan.root_of(at)).name), plan.parts(at), operators)
    };
    let mut roles: Shape = plan.location_ids().map(role).collect();
    roles.sort();
    roles
}

/// An example with the protocols that it uses.
fn whole(name: &str) -> String {
    parse(&example(name)).0.to_string()
}

/// With other names a program has the same plan, or one whose throughput is at most so far away.
#[track_caller]
fn check(name: &str, ask: &Ask, apart_max: f64) {
    let text = whole(name);
    let first = ask.of(&text);
    let expect = shape(&first, str::to_string);
    for seed in 0..5 {
        let renamed = rename(&text, seed);
        let outcome = ask.of(&renamed.text);
        let found = shape(&outcome, |name| renamed.locations[name].clone());
        let per_s = (first.after.throughput_per_s, outcome.after.throughput_per_s);
        assert!((per_s.0 / per_s.1 - 1.0).abs() <= apart_max, "{name}, seed {seed}: {per_s:?}\n{}", renamed.text);
        if apart_max == 0.0 {
            assert_eq!(found, expect, "{name}, seed {seed}:\n{}\n\n{}", first.plan, outcome.plan);
            assert_eq!(first.after.machines, outcome.after.machines, "{name}, seed {seed}");
        }
    }
}

#[test]
#[ignore = "slow: plans each program many times"]
fn names_do_not_matter() {
    for (name, machines) in promised() {
        // A short search takes steps at random, and those depend on the order.
        check(name, &Ask::whole_cores(machines), 0.015);
        // Where messages are dear, what is seldom done may be done in either of two ways.
        check(name, &Ask::machines(machines), 0.01);
    }
}

/// Where the best plan is proved, it is the same to the last bit.
#[test]
#[ignore = "campaign: searches each program exhaustively, six times"]
fn a_long_campaign_finds_that_names_do_not_matter_for_proofs() {
    for (name, machines) in promised() {
        check(name, &Ask { prove: true, ..Ask::whole_cores(machines) }, 0.0);
    }
}

#[test]
fn renaming_leaves_no_original_name() {
    let text = whole("paxos");
    let renamed = rename(&text, 1).text;
    for word in
        ["leader", "acceptors", "proposers", "replicas", "Accept", "ballot", "slot", "accepts", "votes", "elect"]
    {
        assert!(
            text.contains(word)
                && !renamed.split(|c: char| !c.is_alphanumeric() && c != '_').any(|found| found == word),
            "{word}"
        );
    }
}
