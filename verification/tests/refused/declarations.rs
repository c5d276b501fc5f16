//! Declarations that a plan must not change.

use crate::plans::voting;
use crate::support::Case;
use crate::{all_refused, changed};

const STAGES: &str = include_str!("../programs/stages.ir");

#[test]
fn declarations() {
    let with = |declaration: &str, source: &str| {
        let source = STAGES.replace("external clients;", &format!("external clients; process other; {source}"));
        let plan = source.replace("\nlet asks", &format!(" {declaration}\nlet asks"));
        Case::new(&source, &plan, &[])
    };
    let granted = changed(with("fuse(leader, other);", ""), |case| {
        let at = |name: &str| case.source.location_named(name).expect("a location");
        case.permissions.colocate = vec![vec![at("leader"), at("other")]];
    });
    granted.accepted();
    // Where a location stands is up to the plan, unless the source says it.
    let placed = |source: Option<&str>, plan: &str| {
        changed(with("", ""), |case| {
            case.source.locations[0].wishes.region = source.map(str::to_string);
            case.plan.locations[0].wishes.region = Some(plan.to_string());
        })
    };
    placed(None, "eu").accepted();
    all_refused(vec![
        ("moved elsewhere", placed(Some("us"), "eu"), "has no counterpart"),
        ("striped root", changed(voting(), |case| case.plan.locations[0].wishes.striped = true), "S0007"),
        ("root with a root", changed(voting(), |case| case.plan.locations[0].wishes.with_root = true), "S0007"),
        (
            "a send into a helper of a cluster",
            changed(voting(), |case| {
                let [of, counters] =
                    ["participants", "counters"].map(|name| case.plan.location_named(name).expect("a location"));
                case.plan.locations[counters.index()].kind = suki_ir::LocationKind::Helper { of, parts: 3 };
            }),
            "wrong kind of location",
        ),
        ("workload", changed(voting(), |case| case.plan.workload = None), "workloads"),
        (
            "fused against the word",
            changed(with("", "separate(leader, other);"), |case| {
                let at = |name: &str| case.source.location_named(name).expect("a location");
                let locations = vec![at("leader"), at("other")];
                case.permissions.colocate = vec![locations.clone()];
                let (kind, span) = (suki_ir::AffinityKind::Fuse, suki_ir::Span::NONE);
                case.plan.affinities.push(suki_ir::Affinity { kind, locations, span });
            }),
            "S0018",
        ),
        (
            "clients fused",
            changed(with("", ""), |case| {
                let at = |name: &str| case.source.location_named(name).expect("a location");
                let locations = vec![at("leader"), at("clients")];
                let (kind, span) = (suki_ir::AffinityKind::Fuse, suki_ir::Span::NONE);
                case.plan.affinities.push(suki_ir::Affinity { kind, locations, span });
            }),
            "fuse",
        ),
        (
            "a plan as the source",
            changed(voting(), |case| case.source = case.plan.clone()),
            "the source is itself a plan",
        ),
    ]);
}
