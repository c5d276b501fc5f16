//! Fusion of locations, which requires the author's permission.

use crate::support::plan::{Ask, checked, gain, helpers};
use crate::support::{example, read};
use suki_ir::{AffinityKind, Fact, LocationId, Operator};
use suki_optimizer::{Failure, Goal, Outcome, fusions};
use suki_rewrites::language::condition::{Condition, Conditions};

fn fused(outcome: &Outcome) -> Vec<Vec<String>> {
    let name = |id: &LocationId| outcome.plan.location(*id).name.clone();
    let groups = outcome.plan.groups(AffinityKind::Fuse);
    groups.iter().map(|group| group.iter().map(name).collect()).collect()
}

fn declared(name: &str, line: &str) -> String {
    example(name).replace("external clients;", &format!("external clients;\n{line}"))
}

#[test]
#[ignore = "slow: plans many or large programs"]
fn paxos_on_one_box_fuses_when_it_may() {
    let group = ["proposers", "acceptors", "replicas"];
    let text = declared("paxos", "colocate(proposers, acceptors, replicas);");
    for outcome in [Ask::loopback().of(&text), Ask::loopback().colocate(&group).example("paxos")] {
        assert_eq!(fused(&outcome), [group], "{}", outcome.plan);
        assert!(outcome.plan.to_string().contains("fuse(proposers, acceptors, replicas);"), "{}", outcome.plan);
        assert!(gain(&outcome) > 1.7, "{}", gain(&outcome));
        // Commits go to where accepts go, so one of the two broadcasts needs no write of its own.
        let along = |operator: &&Operator| operator.facts.contains(&Fact::Piggyback);
        let along: Vec<_> = outcome.plan.operators.iter().filter(along).map(|operator| operator.op.name()).collect();
        assert_eq!(along, ["broadcast"], "{}", outcome.plan);
        assert!(outcome.rules.iter().any(|rule| rule.name == "fuse" && rule.times == 1), "{:?}", outcome.rules);
        assert_eq!(helpers(&outcome.plan), []);
        assert_eq!(outcome.after.machines, 3);
    }
}

/// The program as written needs eight.
#[test]
#[ignore = "slow: plans many or large programs"]
fn fused_locations_need_fewer_machines() {
    let asked = |machines| {
        let asked = Ask { machines: Some(machines), ..Ask::loopback() };
        asked.colocate(&["proposers", "acceptors", "replicas"]).try_of(&example("paxos"))
    };
    assert_eq!(asked(3).expect("all three are in one process").after.machines, 3);
    assert!(matches!(asked(2), Err(Failure::Budget { budget: 2, .. })));
}

#[test]
#[ignore = "slow: plans Paxos three times"]
fn nothing_is_fused_that_is_separate() {
    let text = declared("paxos", "separate(acceptors, replicas);");
    let asked = Ask::loopback().colocate(&["proposers", "acceptors", "replicas"]);
    let found = fused(&asked.of(&text));
    assert!(found == [["proposers", "acceptors"]] || found == [["proposers", "replicas"]], "{found:?}");
    let asked = Ask::loopback().colocate(&["acceptors", "replicas"]);
    assert_eq!(fused(&asked.of(&text)), [] as [Vec<String>; 0]);
    // What the prohibition does not touch may still be.
    let asked = asked.colocate(&["proposers", "replicas"]);
    assert_eq!(fused(&asked.of(&text)), [["proposers", "replicas"]]);
}

/// Returns the ways of fusing the processes `a` to `d`, with a space between the groups of each.
fn ways(declarations: &str) -> Vec<String> {
    let text = format!("process a; process b; process c; process d; {declarations}");
    let program = suki_ir::parse(&text).0;
    let name = |group: &Vec<LocationId>| group.iter().map(|at| &*program.location(*at).name).collect::<String>();
    let ways = fusions(&program, &Goal::default(), Conditions::all()).unwrap();
    ways.iter().map(|way| way.iter().map(name).collect::<Vec<_>>().join(" ")).collect()
}

#[test]
fn a_further_colocation_only_adds_ways() {
    assert_eq!(ways("colocate(a, b);"), ["", "ab"]);
    assert_eq!(ways("colocate(a, b); colocate(c, d);"), ["", "ab", "cd", "ab cd"]);
    assert_eq!(ways("colocate(a, b); colocate(b, c);"), ["", "abc", "ab", "bc"]);
    let chain = ways("colocate(a, b); colocate(b, c); colocate(c, d);");
    assert_eq!(chain, ["", "abcd", "ab", "bc", "abc", "cd", "ab cd", "bcd"]);
}

#[test]
fn only_the_separated_locations_of_a_group_stay_apart() {
    assert_eq!(ways("colocate(a, b); colocate(b, c); separate(a, c);"), ["", "ab", "bc"]);
    assert_eq!(ways("colocate(a, c); separate(a, b); separate(b, c);"), ["", "ac"]);
    let declarations = "process a; process b; process c; colocate(b, c); separate(a, c); colocate(a, b);";
    let text = crate::sizing::pipeline(declarations, &[("a", 0), ("b", 0), ("c", 0)]);
    let outcome = checked(&text, 20);
    assert_eq!(fused(&outcome).len(), 2, "{}", outcome.plan);
}

#[test]
fn helpers_of_fused_locations_may_share_processes_too() {
    let text = include_str!("../../../tests/simulation/programs/colocated.ir");
    let outcome = checked(text, 6);
    let (plan, groups) = (&outcome.plan, outcome.plan.groups(AffinityKind::Fuse));
    assert!(groups.len() == 2 && groups[1].iter().all(|at| plan.parts(*at) == 3), "{plan}");
    assert_eq!(outcome.after.machines, 6);
    assert!(outcome.after.throughput_per_s <= outcome.extraction.bound_throughput_per_s, "{:?}", outcome.extraction);
    assert_eq!(read(&plan.to_string()).0, *plan);
    assert_eq!(plan.without_placement().affinities.len(), 1);
    // Without one root process, the helpers would tie two fault domains together.
    let mut apart = plan.clone();
    apart.affinities.retain(|it| it.kind != AffinityKind::Fuse || it.locations == groups[1]);
    let refused = crate::checker::check(&read(text).0, &apart, &outcome.certificate).unwrap_err();
    assert!(format!("{refused:?}").contains("cannot share processes"), "{refused:?}");
}

/// The condition, dropped: two fault domains are merged that the author wants apart.
#[test]
fn only_the_missing_permission_prevents_fusion() {
    let dropped = Conditions::all().without(Condition::AuthorAllowsFusion);
    for text in [example("voting"), declared("voting", "separate(leader, participants);")] {
        let (program, _) = read(&text);
        let ways = |conditions| fusions(&program, &Goal::default(), conditions).unwrap();
        assert_eq!(ways(Conditions::all()), [Vec::<Vec<LocationId>>::new()]);
        let both = ["leader", "participants"].map(|name| program.location_named(name).unwrap()).to_vec();
        assert_eq!(ways(dropped), [vec![], vec![both]]);
    }
}

#[test]
fn only_locations_that_exist_can_be_fused() {
    let asked = Ask::loopback().colocate(&["leader", "nobody"]);
    assert!(matches!(asked.try_of(&example("voting")), Err(Failure::UnknownLocation(name)) if name == "nobody"));
}

#[test]
fn locations_whose_logs_have_one_name_are_not_fused() {
    let ways = |log: &str| {
        let (program, _) = read(&format!(
            r#"process a; process b; external clients; colocate(a, b);
            clients.output("out", clients.input::<u64>("in").send(a).persist_to("log").send(b).persist_to("{log}"));"#
        ));
        fusions(&program, &Goal::default(), Conditions::all()).expect("the goal names no location").len()
    };
    assert_eq!(["other", "log"].map(ways), [2, 1]);
}
