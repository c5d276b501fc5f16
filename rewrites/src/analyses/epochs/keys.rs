//! Partitioning keys in epochs. All of them consist of fields, so Rust programs can route by them too.

use super::Space;
use crate::Key;
use crate::analyses::lineage;
use suki_ir::{Op, Shape, Stream, Ty};
use suki_subset::{Subset, Value};

/// The parameter of the closure that computes a key.
pub(crate) const PARAMETER: &str = "x";

/// Returns the key of a keyed stream, and of the inputs of a `join`.
pub(crate) fn first() -> Key {
    Key::Path(vec!["0".into()])
}

/// Returns whether elements of type `element` that agree on `key` certainly reach the same partition.
pub(crate) fn is_hashable(subset: &Subset, element: &Ty, key: &Key) -> bool {
    let reader = subset.over(element);
    lineage::fields(key).is_some()
        && reader.hashable(&lineage::apply(&reader, key, &Value::Element)).is_ok()
        && subset.can_serialize_key(element, || key.to_closure_text())
}

/// Returns whether `key` is hashable, and the back end can select its fields.
fn is_usable(space: &Space<'_>, element: &Ty, key: &Key) -> bool {
    is_hashable(space.lineage.subset(), element, key)
        && (!space.keeps_closures || space.lineage.selects_plain_fields(key, element))
}

/// Returns a key that distributes a stream: the whole element if it can be hashed, or else its first field that can.
pub(crate) fn spreading(space: &Space<'_>, stream: &Stream) -> Option<Key> {
    let fields = match &stream.element {
        Ty::Tuple(items) => (0..items.len()).map(|index| index.to_string()).collect(),
        Ty::Path(name, _) => space.lineage.subset().fields_of(name),
        Ty::Unknown | Ty::Array(..) | Ty::Ref(_) => Vec::new(),
    };
    let whole = (stream.shape == Shape::Collection).then(Key::whole);
    let mut keys = whole.into_iter().chain(fields.into_iter().map(|field| Key::Path(vec![field])));
    keys.find(|key| is_usable(space, &stream.element, key))
}

/// Pulls `key` back through `op`: returns the key of an input element that equals `key` of the resulting elements.
pub(crate) fn pulled_back(space: &Space<'_>, op: &Op, element: &Ty, key: &Key) -> Option<Key> {
    let before = match op {
        Op::Filter(_) | Op::Entries | Op::Unordered | Op::Union | Op::DeferTick { .. } => key.clone(),
        Op::Batch(_) | Op::AllTicks | Op::NextRound | Op::Persist | Op::Sort | Op::Unique | Op::Delta => key.clone(),
        Op::Map(_) | Op::FilterMap(_) | Op::KeyBy(_) | Op::Keys | Op::Values => {
            space.lineage.pull_back_typed(key, std::slice::from_ref(op), element)?
        }
        _ => return None,
    };
    // A constant is useless as a key, because all elements would go to one partition.
    (!lineage::fields(&before)?.is_empty() && is_usable(space, element, &before)).then_some(before)
}
