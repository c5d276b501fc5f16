//! Declares and applies the equalities that have a fixed shape, and has the conditions that several of them share.

use super::pattern::{Annotation, Match, Pattern};
use crate::analyses::Encoded;
use crate::language::{Derived, Node};
use crate::rules::algebra;
use crate::{HopKind, Logical};
use std::sync::LazyLock;
use suki_ir::LocationKind;

/// One form of a rule: two patterns, and the conditions under which they are equal.
pub(super) struct Equality {
    pub sides: [Pattern; 2],
    pub conditions: &'static [fn(&Encoded, &mut Match) -> bool],
    pub annotation: Option<Annotation>,
}

/// All forms of one rule.
pub(super) type Patterns = LazyLock<Vec<Equality>>;

/// Declares [`Patterns`], each as `"left" => "right" if condition, ..;`.
///
/// Conditions run in order. One whose name begins with `defines` also computes the operators that only the right side has. A final
/// `=> function("name")` records facts about the stream of the new node with that name.
macro_rules! patterns {
    ($($left:literal => $right:literal if $($condition:path),+ $(=> $annotate:ident($name:literal))?;)+) => {
        std::sync::LazyLock::new(|| {
            use $crate::rules::algebra::pattern::{Annotation, Pattern};
            vec![$($crate::rules::algebra::equalities::Equality {
                sides: [$left, $right].map(Pattern::parse),
                conditions: &[$($condition),+],
                annotation: <[Annotation]>::first(&[$(($name, $annotate)),*]).copied(),
            }),+]
        })
    };
}
pub(super) use patterns;

/// Returns the equalities that `patterns` derive from `node`.
pub(super) fn apply(patterns: &[Equality], encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    let mut derived = Vec::new();
    for Equality { sides: [left, right], conditions, annotation } in patterns {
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
pub(super) fn is_closed(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().is_closed(found.root())
}

/// Returns whether a plan may do without the stream between the two operators.
pub(super) fn may_bypass(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().may_bypass(found.input()) && encoded.types().is_closed(found.inner())
}

/// Returns whether the root cannot panic. It may then see more elements, or run in another fault domain.
pub(super) fn is_total(encoded: &Encoded, found: &mut Match) -> bool {
    encoded.types().are_total(algebra::ops(encoded, found.root()), found.input())
}

pub(super) fn is_transparent(encoded: &Encoded, found: &mut Match) -> bool {
    algebra::is_transparent(encoded, found.root())
}

pub(super) fn is_from_process(encoded: &Encoded, found: &mut Match) -> bool {
    matches!(sender(encoded, found), Some(LocationKind::Process))
}

pub(super) fn is_from_cluster(encoded: &Encoded, found: &mut Match) -> bool {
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
