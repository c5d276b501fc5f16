//! The table of equalities that have a fixed shape, as egg patterns with named conditions.
//!
//! Conditions run in order. One whose name begins with `defines` also computes the operators that only the right side has.

use super::pattern::{Annotation, Match, Pattern};
use super::{
    filter_before_join, filter_before_map, forget_before_hop, forget_early, fuse_stateless, inherit_projected,
    project_early, push_down, push_down_tagged, unique_early,
};
use crate::analyses::Encoded;
use crate::language::{Derived, Node};
use crate::rules::algebra;
use crate::rules::algebra::stateless_across_all_ticks;
use crate::{HopKind, Logical};
use std::sync::LazyLock;
use suki_ir::LocationKind;

struct Equality {
    /// The name of its rule.
    rule: &'static str,
    sides: [Pattern; 2],
    conditions: &'static [fn(&Encoded, &mut Match) -> bool],
    annotation: Option<Annotation>,
}

macro_rules! equalities {
    ($($rule:ident: $left:literal => $right:literal if $($condition:path),+ $(=> $annotate:ident($name:literal))?;)+) => {
        vec![$({
            use $rule::*;
            Equality {
                rule: RULE.name,
                sides: [$left, $right].map(Pattern::parse),
                conditions: &[$($condition),+],
                annotation: <[Annotation]>::first(&[$(($name, $annotate)),*]).copied(),
            }
        }),+]
    };
}

static TABLE: LazyLock<Vec<Equality>> = LazyLock::new(|| {
    equalities! {
        fuse_stateless: "(stage (earlier ?x))" => "(both ?x)"
            if is_closed, may_bypass, defines_both;
        push_down: "(stage (hop ?x))" => "(hop (stage ?x))"
            if is_from_process, may_bypass, may_cross, is_new, keeps_types, is_total, leaves_no_gaps => annotate("stage");
        push_down_tagged: "(stages (hop ?x))" => "(hop (sent ?x))"
            if is_from_cluster, is_closed, may_bypass, is_transparent, is_total, defines_sent::<true> => inherit_projected("sent");
        push_down_tagged: "(stages (hop ?x))" => "(payload (hop (sent ?x)))"
            if is_from_cluster, is_closed, may_bypass, is_transparent, is_total, defines_sent::<false>, defines_payload
            => inherit_projected("sent");
        forget_early: "(forget (stage ?x))" => "(stage (forget ?x))"
            if may_be_computed_twice;
        forget_before_hop: "(forget (hop ?x))" => "(hop (forget ?x))"
            if is_order_unread;
        project_early: "(stages ?x)" => "(rest (keep ?x))"
            if is_closed, defines_keep_and_rest => annotate("keep");
        filter_before_join: "(filter (join ?x ?y))" => "(join (early ?x) ?y)"
            if is_closed, may_bypass, retains_pairs, is_total, defines_early::<0>;
        filter_before_join: "(filter (join ?x ?y))" => "(join ?x (early ?y))"
            if is_closed, may_bypass, retains_pairs, is_total, defines_early::<1>;
        filter_before_map: "(filter (map ?x))" => "(map (early ?x))"
            if is_closed, may_bypass, saves_work, defines_early, adds_no_panic;
        unique_early: "(unique (hop ?x))" => "(hop (unique ?x))"
            if may_bypass, may_have_duplicates, has_same_duplicates_at_sender;
        stateless_across_all_ticks: "(all_ticks (in_tick ?x))" => "(outside (all_ticks ?x))"
            if may_bypass, defines_outside;
    }
});

/// Returns the equalities that the table derives from `node` for the rule with the name `rule`.
pub(crate) fn apply(rule: &str, encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let mut derived = Vec::new();
    for Equality { sides: [left, right], conditions, annotation, .. } in TABLE.iter().filter(|it| it.rule == rule) {
        for mut found in left.search(encoded, node) {
            if conditions.iter().all(|holds| holds(encoded, &mut found)) {
                let sides = left.matched(&found).zip(right.instantiate(encoded, &found, *annotation));
                let (left, right) = sides.expect("the conditions define every new name");
                derived.push(Derived { left, right });
            }
        }
    }
    derived
}

/// Returns whether the root decides its own type, and that of no input.
fn is_closed(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().is_closed(found.root())
}

/// Returns whether a plan may do without the stream between the two operators.
fn may_bypass(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().may_bypass(found.input()) && encoded.types().is_closed(found.inner())
}

/// Returns whether the root cannot panic. It may then see more elements, or run in another fault domain.
fn is_total(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().are_total(algebra::ops(encoded, found.root()), found.input())
}

fn is_transparent(encoded: &Encoded, found: &mut Match) -> bool {
    algebra::is_transparent(encoded, found.root())
}

fn is_from_process(encoded: &Encoded, found: &mut Match) -> bool {
    matches!(sender(encoded, found), Some(LocationKind::Process))
}

fn is_from_cluster(encoded: &Encoded, found: &mut Match) -> bool {
    matches!(sender(encoded, found), Some(LocationKind::Cluster { .. }))
}

/// Returns the kind of the sender, unless the network operator is a `demux`.
fn sender<'a>(encoded: &'a Encoded, found: &Match) -> Option<&'a LocationKind> {
    match encoded.logical(found.node("hop"))? {
        Logical::Hop { kind: HopKind::Send | HopKind::Broadcast, from, .. } => {
            Some(&encoded.program().location(*from).kind)
        }
        _ => None,
    }
}
