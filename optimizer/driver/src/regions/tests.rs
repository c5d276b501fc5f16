use super::*;
use crate::Request;
use suki_cost_model::{Paths, Scene, Target, TracedRun};
use suki_optimizer::Survive;

const VOTING: &str = include_str!("../../../../examples/voting.ir");

fn options(target: Target, goal: Goal) -> Options {
    Options { target, goal, ..Options::default() }
}

fn shipped(name: &str) -> Target {
    Target::shipped(name).expect("it is built in")
}

/// Returns a target on AWS with these places, which are 1 ms apart.
fn places(names: &[&str]) -> Target {
    let times = vec![vec![1.0; names.len()]; names.len()];
    Target::parse(&format!("base = \"aws-three-regions\"\nregions = {{ names = {names:?}, rtt_ms_p50 = {times:?} }}"))
        .unwrap()
}

/// Parses a program, and assigns the regions in `named` to their locations.
fn program(text: &str, named: &[(&str, &str)]) -> Program {
    let mut program = suki_ir::parse(text).0;
    for (location, region) in named {
        let at = program.location_named(location).expect("it has that location");
        program.locations[at.index()].wishes.region = Some((*region).to_string());
    }
    program
}

/// Returns the region of each participant of a request for `voting.ir`.
fn participants(request: &Request) -> Vec<&str> {
    let at = request.program().location_named("participants").unwrap();
    (0..request.program().members(at)).filter_map(|member| request.program().region_of(at, member)).collect()
}

#[test]
fn open_locations_are_near_those_that_are_not_and_else_where_it_is_cheap() {
    let check = |named: &[(&str, &str)], expected: &str| {
        let request =
            Request::new(&program(VOTING, named), &options(shipped("aws-three-regions"), Goal::default())).unwrap();
        assert_eq!(request.regions().len(), 2 - named.iter().filter(|(location, _)| *location != "clients").count());
        for it in request.regions() {
            assert_eq!(it.choice.region, expected, "{named:?}: {it:?}");
            assert_ne!(it.instead.as_ref().expect("there are others").region, expected);
        }
    };
    check(&[], "us-east-1");
    check(&[("leader", "eu-central-1")], "eu-central-1");
    check(&[("clients", "ap-northeast-1")], "ap-northeast-1");
    check(&[("clients", "ap-northeast-1"), ("participants", "ap-northeast-1")], "ap-northeast-1");
}

#[test]
fn limits_go_first() {
    let choose = |goal: Goal| {
        let program = program(VOTING, &[("clients", "ap-northeast-1")]);
        Request::new(&program, &options(shipped("aws-three-regions"), goal)).unwrap().regions()[0].choice.region.clone()
    };
    assert_eq!(choose(Goal::default()), "ap-northeast-1");
    assert_eq!(choose(Goal { price_per_hour_max: Some(0.8), ..Goal::default() }), "us-east-1");
    assert_eq!(choose(Goal { objective: Objective::Price, ..Goal::default() }), "us-east-1");
    let limited = Goal { objective: Objective::Price, latency_ns_max: Some(5e6), ..Goal::default() };
    assert_eq!(choose(limited), "ap-northeast-1");
}

#[test]
fn members_share_no_zone_if_there_are_enough() {
    let zones_used = |names: &[&str], members: u32| {
        let text = VOTING.replace("N: usize = 3", &format!("N: usize = {members}"));
        let request = Request::new(&program(&text, &[]), &options(places(names), Goal::default())).unwrap();
        let mut counts =
            Vec::from_iter(names.iter().map(|name| participants(&request).iter().filter(|it| *it == name).count()));
        counts.sort_unstable();
        counts
    };
    assert_eq!(zones_used(&["us-east-1a", "us-east-1b", "us-east-1c", "us-east-1d"], 3), [0, 1, 1, 1]);
    assert_eq!(zones_used(&["rack-1", "rack-2", "rack-3"], 3), [1, 1, 1]);
    assert_eq!(zones_used(&["a", "b"], 3), [1, 2]);
    // There are too many placements to try them all.
    assert_eq!(zones_used(&["a", "b", "c", "d", "e"], 13), [2, 2, 3, 3, 3]);
}

#[test]
fn surviving_a_region_separates_its_zones_or_is_refused() {
    let request = |names: &[&str], named: &[(&str, &str)]| {
        let goal = Goal { survive: Some(Survive::Region), ..Goal::default() };
        Request::new(&program(VOTING, named), &options(places(names), goal)).map_err(|error| error.to_string())
    };
    let names = ["us-east-1a", "us-east-1b", "us-west-2a", "eu-west-1a"];
    let spread = request(&names, &[]).unwrap();
    assert_eq!(participants(&spread).iter().filter(|zone| zone.starts_with("us-east-1")).count(), 1);
    let refusal = "cannot survive the loss of a region: 2 of the 3 members of `participants` are in us-east-1";
    assert_eq!(request(&names, &[("participants", "us-east-1a, us-east-1b, eu-west-1a")]).unwrap_err(), refusal);
    assert!(request(&names[..3], &[]).unwrap_err().contains("2 of the 3 members"));
}

#[test]
fn a_region_whose_zones_are_not_listed_counts_as_one_zone_that_is_to_be_survived() {
    let goal = Goal { survive: Some(Survive::Zone), ..Goal::default() };
    let request = Request::new(&program(VOTING, &[]), &options(shipped("aws-three-regions"), goal)).unwrap();
    assert_eq!(BTreeSet::from_iter(participants(&request)).len(), 3);
}

#[test]
fn later_members_have_zones_of_their_own_and_idle_ones_have_none() {
    let text = r#"external clients; #[rejoin] #[slots(3)] cluster growing[2]; cluster idle[3];
        clients.output("out", clients.input::<(MemberId<growing>, u64)>("in").demux(growing));"#;
    let request = Request::new(&program(text, &[]), &options(places(&["a", "b", "c"]), Goal::default())).unwrap();
    let zones = |name| {
        BTreeSet::from_iter(request.program().member_regions(request.program().location_named(name).unwrap())).len()
    };
    assert_eq!(["growing", "idle"].map(zones), [3, 0]);
}

#[test]
fn one_trace_does_not_stand_for_clients_of_two_kinds() {
    let text = r#"process p; #[region("us-east-1")] external near; #[region("ap-northeast-1")] external far;
        near.output("a", near.input::<u64>("x").send(p)); far.output("b", far.input::<u64>("y").send(p));"#;
    let mut request =
        Request::new(&program(text, &[]), &options(shipped("aws-three-regions"), Goal::default())).unwrap();
    assert!(matches!(request.trace(&mut |_| panic!("nothing can be simulated")), Err(PlanError::Untraced(_))));
}

#[test]
fn a_negligible_saving_does_not_outweigh_latency() {
    let mut target = places(&["a", "b"]);
    let regions = target.regions.as_mut().unwrap();
    regions.price_per_hour.extend([("a".into(), 1.0), ("b".into(), 0.9999)]);
    let text =
        r#"process p; #[region("a")] external clients; clients.output("out", clients.input::<u64>("in").send(p));"#;
    let goal = Goal { objective: Objective::Price, ..Goal::default() };
    assert_eq!(Request::new(&program(text, &[]), &options(target, goal)).unwrap().regions()[0].choice.region, "a");
}

/// Traces a protocol in which the first member leads, and waits for the nearest of the others.
fn trace_majority(scene: &Scene) -> Result<TracedRun, String> {
    let mut members = scene.members["participants"].iter().copied().filter(|region| !scene.lost.contains(region));
    let leader = members.next().ok_or("nothing is left")?;
    let round_trip_us = |other: usize| 2 * scene.distances_us[leader][other];
    let quorum_us = members.map(round_trip_us).min().ok_or("there is no majority")?;
    let waited_us = scene.clients.iter().map(|clients| quorum_us + round_trip_us(*clients));
    let paths = waited_us.map(|waited_us_p50| Paths { waited_us_p50, waited_us_p99: waited_us_p50, hops: 4 }).collect();
    Ok(TracedRun { paths, bytes: Vec::new(), idle_bytes_per_s: 0.0, leader })
}

#[test]
fn traces_decide_the_placement_and_the_latency_after_an_outage() {
    let target = shipped("aws-five-regions");
    let everywhere = target.regions.as_ref().unwrap().names.join(", ");
    let goal = Goal { objective: Objective::Latency, survive: Some(Survive::Region), ..Goal::default() };
    let mut request = Request::new(&program(VOTING, &[("clients", &everywhere)]), &options(target, goal)).unwrap();
    request.trace(&mut |scenes| Ok(scenes.iter().map(trace_majority).collect())).unwrap();
    // Oregon is 67.2 ms from the clients on average, and 20 ms from California.
    assert_eq!(participants(&request)[0], "us-west-2");
    assert_eq!((request.regions()[0].choice.latency_ns_p50 / 1e6).round(), 87.0);
    let outage = request.outage().unwrap();
    assert!(outage.place == "us-west-2" && outage.latency_ns_p50 > Some(100e6), "{outage:?}");

    let mut fragile = |scenes: &[Scene]| {
        Ok(scenes
            .iter()
            .map(|it| if it.lost.is_empty() { trace_majority(it) } else { Err("a client waits".into()) })
            .collect())
    };
    assert!(matches!(request.trace(&mut fragile), Err(PlanError::NoSurvival { .. })));
}
