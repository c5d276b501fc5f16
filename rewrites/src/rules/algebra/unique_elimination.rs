//! Removes a `unique` whose input is known to have no duplicates, because of a `#[unique]` fact, an earlier `unique` or a `quorum`.
//!
//! ```text
//! before:
//!     #[unique(id)]
//!     let requests = clients.input::<Request>("requests").send(server);
//!     let ids = requests.unique().map(|(_, request)| request.id);
//! after:
//!     #[unique(id)]
//!     let requests = clients.input::<Request>("requests").send(server);
//!     let ids = requests.map(|(_, request)| request.id);
//! ```

use crate::analyses::Encoded;
use crate::analyses::dependency::Fields;
use crate::analyses::facts::kept_keys;
use crate::language::{Derived, Node, Side};
use crate::limits::KEYED_DEPTH_MAX;
use crate::rules::{Apply, Rule, Strength, algebra};
use crate::{Logical, Sort};
use egg::Id;
use std::rc::Rc;
use suki_ir::Op;

pub(crate) const RULE: Rule = Rule {
    name: "unique-elimination",
    effect: Some("redundant deduplication removed"),
    strength: Strength::Equal,
    statement: "unique(x) => x",
    condition: "a key of the elements has no duplicates; outside the theorem: a key ends at a channel from a location that recovers, \
                or that is less durable than its receiver",
    reason: "Two equal elements would have equal keys.",
    counter_example: "A retried request: the duplicate passes and is counted.",
    theorem: "unique_elimination",
    conditions: &[],
    armed_by: &[Sort::Keyed],
    apply: Apply::Algebra(apply),
};

fn apply(encoded: &mut Encoded, node: &Node) -> Vec<Derived> {
    if encoded.logical(node) != Some(&Logical::Keyed(Op::Unique)) {
        return Vec::new();
    }
    let keeps_facts =
        encoded.graph.lookup(node.clone()).is_some_and(|class| encoded.constraints(class).has_needed_fact);
    if keeps_facts || !encoded.types().is_closed(node) {
        return Vec::new();
    }
    let known = keyed(encoded, node.children[0], KEYED_DEPTH_MAX);
    let derived = known.map(|(known, _)| Derived { left: Side::over(node.clone(), known.clone()), right: known });
    derived.into_iter().collect()
}

/// Returns the unique keys of a stream, with the term that justifies them, down to the operator that establishes them.
fn keyed(encoded: &Encoded, stream: Id, depth: usize) -> Option<(Side, Vec<Fields>)> {
    let keys = &encoded.graph[stream].data.stream().keys;
    let depth = depth.checked_sub(1).filter(|_| !keys.is_empty())?;
    algebra::all_nodes(encoded, stream).into_iter().find_map(|(node, logical)| {
        let made = matches!(*logical, Logical::Keyed(Op::Unique | Op::Quorum { .. }));
        let source = |(_, below): &(Node, Rc<Logical>)| matches!(**below, Logical::Source { .. });
        let input = *node.children.first()?;
        // The keys of a client input are facts that the author declares.
        if made || (matches!(*logical, Logical::Hop { .. }) && algebra::all_nodes(encoded, input).iter().any(source)) {
            return Some((Side::leaf(node), keys.clone()));
        }
        // Distinct elements may be equal once they are decoded.
        if matches!(*logical, Logical::Hop { .. }) && !encoded.types().is_transparent(stream) {
            return None;
        }
        if matches!(*logical, Logical::Hop { from, to, .. } if encoded.may_outlast(to, from)) {
            return None;
        }
        let (below, keys) = keyed(encoded, input, depth)?;
        let keys = kept_keys(&encoded.graph.analysis, &logical, keys);
        (!keys.is_empty()).then(|| (Side::over(node, below), keys))
    })
}
