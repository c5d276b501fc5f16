//! Detection of plans that send one message twice.
//!
//! A process that crashes may lose its most recent messages, so one of two copies could arrive without the other.

use egg::{Id, Language};
use rustc_hash::{FxHashMap, FxHashSet};
use suki_ir::LocationId;
use suki_rewrites::analyses::Encoded;
use suki_rewrites::analyses::space::{Selection, Space};
use suki_rewrites::language::Implementation;
use suki_rewrites::{HopKind, Logical};

/// Returns whether a network operator leaves its fault domain, so that a crash of the sender may lose its message. Clients crash too.
pub fn may_lose(logical: &Logical) -> bool {
    matches!(logical, Logical::Hop { from, to, .. } if from != to)
}

/// Returns the classes of the streams that the source program sends.
///
/// A plan that sends any other stream may also send the stream that it derives from, which duplicates the message.
pub fn sent(encoded: &Encoded) -> FxHashSet<Id> {
    let program = encoded.program();
    let hops = program.operator_ids().filter(|id| HopKind::of(&program.operator(*id).op).is_some());
    // If a network operator closes a cycle, its class is that of a feedback variable, and the stream that is sent is the definition.
    let defined = encoded.definitions.iter().map(|(_, definition)| *definition);
    let classes = hops
        .filter_map(|id| encoded.classes[id.index()])
        .chain(defined)
        .chain(encoded.scoped_classes().map(|(.., class)| class));
    classes.map(|class| encoded.graph.find(class)).collect()
}

/// Returns whether a plan places one network operator at two sites, or has more of them between two fault domains than the source.
pub(crate) fn sends_copies(encoded: &Encoded, space: &Space, selection: &Selection) -> bool {
    let program = encoded.program();
    let mut left: FxHashMap<(LocationId, LocationId), usize> = FxHashMap::default();
    for operator in program.operators.iter().filter(|operator| HopKind::of(&operator.op).is_some()) {
        let (Some(from), Some(to)) = (operator.inputs.first(), operator.op.target()) else { continue };
        let from = program.root_of(encoded.streams()[from.index()].at);
        *left.entry((from, program.root_of(to))).or_default() += 1;
    }
    let mut sent = FxHashSet::default();
    // An epoch closes only when all of its channels have delivered.
    selection.sites().filter(|site| encoded.scoped(space.sites[*site].stream).is_none()).any(|site| {
        let Some(Implementation::Enter(hop)) = selection.at(space, site).map(|choice| &choice.means) else {
            return false;
        };
        let Logical::Hop { from, to, .. } = encoded.graph.analysis.payloads.logical(*hop) else { return false };
        if from == to {
            return false;
        }
        let left = left.entry((*from, *to)).or_default();
        let is_copy = *left == 0 || !sent.insert(bag(encoded, space.sites[site].stream));
        *left = left.saturating_sub(1);
        is_copy
    })
}

/// Returns the class of `stream` before any `forget`, because discarding the order does not change the messages.
fn bag(encoded: &Encoded, stream: Id) -> Id {
    let ordered = encoded.graph[stream].nodes.iter().find_map(|node| match encoded.logical(node) {
        Some(Logical::Forget) => node.children().first().copied(),
        _ => None,
    });
    encoded.graph.find(ordered.unwrap_or(stream))
}
