//! The e-graph grows linearly with the program.

use crate::support::plan::{Ask, assert_accepted, gain};
use crate::support::random::Random;
use crate::support::{large, read};
use suki_ir::{Closure, Op, Span};
use suki_optimizer::Stop;
use suki_optimizer::limits::ALGEBRA_NODES_MIN;
use suki_optimizer::saturate::{Saturated, saturate};
use suki_rewrites::analyses::Encoded;
use suki_rewrites::language::{Derived, Node, Side};
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules::{Apply, Rule};
use suki_rewrites::{Logical, Role, encode, rules};

fn saturated(text: &str) -> Saturated {
    let (program, streams) = read(text);
    saturate(rules(), encode(&program, &streams, Default::default()), NODES_MAX)
}

fn nodes(text: &str) -> usize {
    let saturated = saturated(text);
    assert_eq!(saturated.stop, Stop::Saturated);
    saturated.nodes
}

/// Each further operator adds as many e-nodes as the one before.
#[test]
fn chains_are_linear() {
    for (name, make) in [("maps", large::chain as fn(usize) -> String), ("filters", large::filters)] {
        let [one, two, three] = [100, 200, 300].map(|length| nodes(&make(length)));
        assert_eq!(two - one, three - two, "{name}");
        assert!(two - one <= 100 * 25, "{name}: {} for 100", two - one);
    }
    // Work done before a hop is no more than doubled.
    let pushed = |length: usize| {
        let chain = large::chain(length).replace("process a;", "process a; process b;");
        nodes(&chain.replace(".send(a);", ".send(b).send(a);"))
    };
    let [one, two, three] = [100, 200, 300].map(pushed);
    assert_eq!(two - one, three - two);
}

#[test]
#[ignore = "slow: saturates programs of 4,000 operators"]
fn trees_are_linear() {
    for seed in 0..3 {
        let per_operator = |operators: usize| nodes(&large::tree(operators, 10, seed)) as f64 / operators as f64;
        let (few, many) = (per_operator(500), per_operator(4_000));
        assert!(many < 1.5 * few, "seed {seed}: {few} e-nodes for each of 500 operators, {many} for each of 4,000");
    }
}

/// A limit that is reached is said, and what is left has its place where the program has it.
#[test]
fn reaching_a_limit_is_not_reported_as_saturation() {
    let mut random = Random::of(1);
    let seed = random.below(100) as u64;
    let (program, streams) = read(&large::tree(300, 5, seed));
    let all = saturate(rules(), encode(&program, &streams, Default::default()), NODES_MAX);
    assert!(all.coverage.iter().all(|location| location.explored == location.streams), "{:?}", all.coverage);
    for nodes_max in [0, all.nodes / 4, all.nodes / 2] {
        let some = saturate(rules(), encode(&program, &streams, Default::default()), nodes_max);
        assert_eq!(some.stop, Stop::Nodes, "{nodes_max}");
        assert!(some.nodes < all.nodes, "{nodes_max}");
        assert!(some.coverage.iter().any(|location| location.explored < location.streams), "{:?}", some.coverage);
        let root_process = |site: &usize| matches!(some.space.sites[*site].place.role, Role::Root(_));
        assert_eq!(some.space.roots.len(), all.space.roots.len());
        assert!(some.space.roots.iter().all(|root| root_process(root) && !some.space.sites[*root].choices.is_empty()));
    }
}

/// As if a map were equal to `count` others, each of them to as many more, and so on.
fn others(encoded: &mut Encoded, node: &Node, count: usize) -> Vec<Derived> {
    const OTHER: &str = "|x| x + ";
    let Some(Logical::Stateless(stages)) = encoded.logical(node) else { return Vec::new() };
    let number = stages[0].closures()[0].text().strip_prefix(OTHER).and_then(|number| number.parse().ok()).unwrap_or(0);
    let other = |next: usize| {
        let map = Op::Map(Closure::from_canonical(format!("{OTHER}{}", count * number + next), Span::NONE));
        let right = Node { head: encoded.intern(Logical::Stateless(vec![map])), children: node.children.clone() };
        Derived { left: Side::leaf(node.clone()), right: Side::leaf(right) }
    };
    (1..=count).map(other).collect()
}

/// Whatever rules do, the algebra ends long before there is no memory left, and says why; then there is a plan.
#[test]
#[ignore = "slow: saturates up to the limits"]
fn rules_without_end_are_stopped() {
    let (program, streams) = read(&large::chain(3));
    let by_one = |encoded: &mut Encoded, node: &Node| others(encoded, node, 1);
    let by_three = |encoded: &mut Encoded, node: &Node| others(encoded, node, 3);
    for (apply, stop) in [(Apply::Algebra(by_one), Stop::Work), (Apply::Algebra(by_three), Stop::Nodes)] {
        let fuse = rules().iter().find(|rule| rule.name == "fuse-stateless").expect("it is in the table");
        let placement = rules().iter().filter(|rule| matches!(rule.apply, Apply::Placement(_)));
        let rules: Vec<Rule> = placement.copied().chain([Rule { name: "others", apply, ..*fuse }]).collect();
        let found = saturate(&rules, encode(&program, &streams, Default::default()), NODES_MAX);
        assert_eq!(found.stop, stop);
        let logical = found.encoded.graph.nodes().iter().filter(|node| found.encoded.logical(node).is_some()).count();
        assert!(logical < ALGEBRA_NODES_MIN + 100, "{logical}");
        assert!(found.coverage.iter().any(|location| location.explored < location.streams), "{:?}", found.coverage);
        assert!(found.space.roots.iter().all(|root| !found.space.sites[*root].choices.is_empty()));
    }
}

/// Each of many fault domains gets a helper for its stateless work, and the checker agrees.
#[test]
#[ignore = "slow: plans many or large programs"]
fn large_programs_are_spread_over_helpers() {
    for (operators, locations, seed) in [(500, 20, 2), (500, 20, 5), (1_000, 50, 1)] {
        let text = large::tree(operators, locations, seed);
        let found = Ask::machines(2 * locations as u32).of(&text);
        let at = format!("{operators} operators on {locations} locations, seed {seed}");
        assert!(gain(&found) > 1.6, "{at}: {}", gain(&found));
        assert!(found.after.throughput_per_s <= found.extraction.bound_throughput_per_s, "{at}");
        assert_accepted(&text, &found);
    }
}

/// The more a program has to do, the finer it can be cut, and the nearer the plan is to what none exceeds.
#[test]
#[ignore = "slow: plans many or large programs"]
fn large_programs_come_near_to_their_bound() {
    let found = Ask::machines(100).of(&large::tree(10_000, 50, 1));
    assert!(found.extraction.gap < 0.075, "{}", found.extraction.gap);
}

/// With one write per turn as well, where all instances have connections with one another.
#[test]
#[ignore = "slow: plans many or large programs"]
fn large_programs_that_write_once_a_turn_stay_below_their_bound() {
    let found = Ask::per_turn(60).of(&large::tree(3_000, 30, 1));
    assert!(gain(&found) > 1.6, "{}", gain(&found));
    assert!(found.after.throughput_per_s <= found.extraction.bound_throughput_per_s, "{:?}", found.extraction);
    assert!(found.extraction.gap < 0.4, "{}", found.extraction.gap);
}
