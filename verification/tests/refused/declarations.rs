//! Declarations that a plan must not change.

use crate::plans::{STAGES, TICK, voting, voting_with};
use crate::support::Case;
use crate::{all_refused, changed};

/// Declarations that a plan must not change.
#[test]
fn declarations() {
    let with = |declaration: &str, source: &str| {
        let source = STAGES.replace("external clients;", &format!("external clients; process other; {source}"));
        let plan = source.replace("\nlet asks", &format!(" {declaration}\nlet asks"));
        Case::new(&source, &plan, &[])
    };
    let fused = |members: &str| {
        let source = STAGES.replace(
            "external clients;",
            &format!("external clients; cluster copies[{members}]; colocate(members, copies);"),
        );
        Case::new(
            &source,
            &source.replace("colocate(members, copies);", "colocate(members, copies); fuse(members, copies);"),
            &[],
        )
    };
    fused("3").accepted();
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
        ("items", voting_with("struct Vote { id: u64 }", "struct Vote { id: u64, more: u64 }"), "items"),
        ("moved elsewhere", placed(Some("us"), "eu"), "has no counterpart"),
        (
            "the size of a cluster",
            voting_with("cluster participants[N]", "cluster participants[4]"),
            "has no counterpart",
        ),
        ("striped root", changed(voting(), |case| case.plan.locations[0].wishes.striped = true), "S0007"),
        ("root with a root", changed(voting(), |case| case.plan.locations[0].wishes.with_root = true), "S0007"),
        ("workload", changed(voting(), |case| case.plan.workload = None), "workloads"),
        ("fused without a word", with("fuse(leader, other);", ""), "without `colocate`"),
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
            "a wish is dropped",
            changed(with("", "separate(leader, other);"), |case| case.plan.affinities.clear()),
            "Separate constraints",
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
        (
            "a tick of another family",
            Case::new(TICK, &TICK.replace("process leader;", "process leader; process other;"), &[]),
            "other has no counterpart",
        ),
    ]);
}

/// A `let` of the plan has the type that the source gives the same stream.
#[test]
fn types() {
    let (plain, map) = ("let plain =", "asks.map(|(_, ask)| ask);");
    let typed = |source: &str, plan: &str| {
        let text = |ty: &str| {
            STAGES
                .replace(plain, &format!("let plain{ty} ="))
                .replace(map, "asks.map(|(_, ask)| narrow(ask));")
                .replace("process leader;", "fn narrow<T>(ask: T) -> T { ask }\nprocess leader;")
        };
        Case::new(&text(source), &text(plan), &[])
    };
    typed(": Ask", ": Ask").accepted();
    all_refused(vec![
        ("another type", typed(": Ask", ": Vote"), "another type than the source gives"),
        ("no type", typed(": Ask", ""), "yields `_`, but `Ask` in the source"),
    ]);
}
