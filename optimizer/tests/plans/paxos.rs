//! The plan of Paxos: proxy leaders that fan out and count, by shard.

use crate::support::plan::{Ask, helpers, named, operators_at};
use suki_ir::{LocationId, LocationKind, Op};
use suki_optimizer::Outcome;

fn plan() -> Outcome {
    Ask::machines(20).example("paxos")
}

/// The helper of the proposers that sends proposals to the acceptors.
fn proxies(outcome: &Outcome) -> LocationId {
    let (plan, proposers) = (&outcome.plan, outcome.plan.location_named("proposers").unwrap());
    let acceptors = plan.location_named("acceptors").unwrap();
    let fans = |helper: &LocationId| {
        !operators_at(outcome, *helper, |op| matches!(op, Op::Broadcast { to, .. } if *to == acceptors)).is_empty()
    };
    let found = helpers(plan).into_iter().filter(|helper| plan.root_of(*helper) == proposers).find(fans);
    found.unwrap_or_else(|| panic!("no helper fans out:\n{plan}"))
}

#[test]
fn helpers_of_the_proposers_fan_out_and_count() {
    let outcome = plan();
    let (plan, proxies) = (&outcome.plan, proxies(&outcome));
    let counts = |op: &Op| matches!(op, Op::Scan { init, .. } if init.text().contains("Sequencer"));
    assert_eq!(operators_at(&outcome, proxies, counts).len(), 1, "{plan}");
    assert!(plan.parts(proxies) > 1, "{plan}");
    // A request is spread once, by what its votes are spread by.
    let keys = plan.operators.iter().filter_map(|operator| match &operator.op {
        Op::Exchange { to, key } | Op::Demux { to, key: Some(key) } if *to == proxies => Some(key.text()),
        _ => None,
    });
    assert_eq!(keys.filter(|key| key.contains("shard_of(request)")).count(), 1, "{plan}");
    assert_eq!(outcome.streams[named(plan, "accepts").index()].at, proxies, "{plan}");
}

#[test]
fn acceptors_vote_to_the_helper_and_reject_to_the_proposer() {
    let outcome = plan();
    let (plan, proposers) = (&outcome.plan, outcome.plan.location_named("proposers").unwrap());
    let target = |name: &str| plan.operator(named(plan, name)).op.target().unwrap();
    assert!(
        matches!(plan.location(target("votes")).kind, LocationKind::Helper { of, .. } if of == proposers),
        "{plan}"
    );
    let Op::Demux { key: Some(key), .. } = &plan.operator(named(plan, "votes")).op else {
        panic!("votes are no demux to a part")
    };
    assert!(key.text().contains("shard"), "{key}");
    for name in ["told", "beats"] {
        assert_eq!(target(name), proposers, "{name}");
    }
}

#[test]
fn elections_and_stores_stay_at_the_root() {
    let outcome = plan();
    let plan = &outcome.plan;
    assert_eq!(Some(outcome.streams[named(plan, "shifts").index()].at), plan.location_named("proposers"));
    let replicas = plan.location_named("replicas").unwrap();
    let store = outcome.streams[named(plan, "effects").index()].at;
    assert_eq!(store, replicas, "the store of the replicas");
}

#[test]
fn sources_keep_their_number_of_members() {
    let outcome = plan();
    for (name, members) in [("proposers", 2), ("acceptors", 3), ("replicas", 3)] {
        assert_eq!(outcome.plan.members(outcome.plan.location_named(name).unwrap()), members);
    }
}
