//! The order of each sender: the streams and paths that must keep it, and the fields that identify a sender.

use super::keys;
use super::view::View;
use crate::language::Node;
use crate::language::condition::Condition;
use crate::limits::SENDER_DEPTH_MAX;
use crate::{HopKind, Key, Logical};
use egg::Id;
use suki_ir::delivery::{Bundle, Delivery};
use suki_ir::{Kind, LocationId, LocationKind, OperatorId, Ty};

/// Returns the fields of a stream's elements that identify their sender. Only the first two levels of nesting are searched.
pub(crate) fn sender_keys(view: View<'_>, stream: Id) -> Vec<Key> {
    let mut fields = Vec::new();
    for (name, ty) in keys::fields(view, &view.graph[stream].data.stream().element) {
        fields.extend(keys::fields(view, &ty).into_iter().map(|(inner, ty)| (vec![name.clone(), inner], ty)));
        fields.push((vec![name], ty));
    }
    let is_id = |ty: &Ty| matches!(ty, Ty::Path(name, _) if name == "ClientId" || name == "MemberId");
    let senders = fields.into_iter().filter(|(path, ty)| is_id(ty) && is_sender(view, stream, path.clone()));
    senders.map(|(path, _)| Key::Path(path)).collect()
}

/// Returns whether a field holds the sender ID that a network operator attached. The type is not enough, because such a field may also
/// name another client or member.
fn is_sender(view: View<'_>, mut stream: Id, mut path: Vec<String>) -> bool {
    for _ in 0..SENDER_DEPTH_MAX {
        let Some(node) = view.graph[stream].nodes.iter().find(|node| passed(view, node).is_some()) else {
            return false;
        };
        match view.logical(node) {
            Some(Logical::Stateless(stages)) => {
                let element = &view.graph[node.children[0]].data.stream().element;
                let before = view.graph.analysis.lineage.pull_back_confirmed(&Key::Path(path), stages, element);
                let Some(Key::Path(before)) = before else { return false };
                path = before;
            }
            Some(Logical::Hop { kind, from, .. }) => {
                if view.program().location(*from).kind != LocationKind::Process {
                    match path.first().map(String::as_str) {
                        Some("0") => return true,
                        Some(_) => path.remove(0),
                        None => return false,
                    };
                }
                if *kind == HopKind::Demux {
                    path.insert(0, String::from("1"));
                }
            }
            Some(Logical::Effect { .. } | Logical::Variable { .. }) => {}
            _ => return false,
        }
        let Some(before) = passed(view, node) else { return false };
        stream = before;
    }
    false
}

/// Returns the input whose per-sender order the node preserves.
pub(super) fn passed(view: View<'_>, node: &Node) -> Option<Id> {
    let input = match view.logical(node)? {
        Logical::Stateless(_) | Logical::Hop { .. } | Logical::Effect { .. } => node.children[0],
        Logical::Whole(op) if op.kind() == Kind::Aggregate => node.children[0],
        Logical::Variable { origin } => view.definition(*origin)?,
        _ => return None,
    };
    Some(view.graph.find(input))
}

/// Returns the field of a sent element that arrives as `field`. The ID of the sender has none.
pub(crate) fn field_before_hop(view: View<'_>, field: &Key, kind: HopKind, from: LocationId) -> Option<Key> {
    let Key::Path(path) = field else { return None };
    let payload = |is_pair: bool| Vec::from_iter(is_pair.then(|| String::from("1")));
    let received = payload(view.program().location(from).kind != LocationKind::Process);
    Some(Key::Path([&payload(kind == HopKind::Demux)[..], path.strip_prefix(&received[..])?].concat()))
}

/// Returns whether some state depends on the order of each sender in a stream of the source.
pub(crate) fn has_sender_order(view: View<'_>, delivery: &Delivery, id: OperatorId) -> bool {
    delivery.by_sender[id.index()] && view.conditions.hold(Condition::SenderOrder)
}

/// Lists the bundles that some output needs, and whose condition is in force.
pub(crate) fn bundles<'a>(view: View<'a>, delivery: &'a Delivery) -> impl Iterator<Item = &'a Bundle> {
    delivery.bundles.iter().filter(move |bundle| {
        let condition = Condition::of_bundle(view.program(), bundle);
        view.conditions.hold(condition) && bundle.ends.iter().any(|end| view.is_needed(*end))
    })
}
