//! The caller's permission to fuse locations, and declarations that the parser would reject.

use super::{all_refused, changed};
use crate::plans::voting;
use crate::support::Case;
use suki_ir::{Affinity, AffinityKind, LocationKind, Span};

const STAGES: &str = include_str!("../programs/stages.ir");

#[test]
fn a_permission_allows_fusion_unless_the_source_forbids_it() {
    let permitted = |declaration: &str| {
        let source = format!("{STAGES} process other; {declaration}");
        let mut case = Case::new(&source, &format!("{source} fuse(leader, other);"), &[]);
        let both = ["leader", "other"].map(|name| case.source.location_named(name).expect("it is declared"));
        case.permissions.colocate = vec![both.into()];
        case
    };
    permitted("").accepted();
    all_refused(vec![("separate", permitted("separate(leader, other);"), "S0018")]);
}

#[test]
fn locations_of_the_wrong_kind_are_refused() {
    let helper = changed(voting(), |case| {
        let [of, counters] =
            ["participants", "counters"].map(|name| case.plan.location_named(name).expect("a location"));
        case.plan.locations[counters.index()].kind = LocationKind::Helper { of, parts: 3 };
    });
    let clients = changed(Case::new(STAGES, STAGES, &[]), |case| {
        let locations = ["leader", "clients"].map(|name| case.plan.location_named(name).expect("a location")).into();
        case.plan.affinities.push(Affinity { kind: AffinityKind::Fuse, locations, span: Span::NONE });
    });
    all_refused(vec![
        ("a send into a helper of a cluster", helper, "wrong kind of location"),
        ("clients fused", clients, "fuse"),
    ]);
}
