//! Partitioning keys in epochs. All of them consist of fields, so Rust programs can route by them too.

use crate::Key;
use suki_ir::{Op, Shape, Stream, Ty};
use suki_subset::{Passed, Subset, Value};

/// The parameter of the closure that computes a key.
pub(super) const PARAMETER: &str = "x";

/// Returns the key of a keyed stream, and of the inputs of a `join`.
pub(super) fn first() -> Key {
    Key::Path(vec!["0".into()])
}

/// Returns whether elements of type `element` that agree on `key` certainly reach the same partition.
pub(super) fn is_hashable(subset: &Subset, element: &Ty, key: &Key) -> bool {
    applied(key, &Value::Element).is_some_and(|value| subset.over(element).hashable(&value).is_ok())
        && subset.can_serialize_key(element, || key.to_closure_text())
}

/// Returns a key that distributes a stream: the whole element if it can be hashed, or else its first field that can.
pub(super) fn spreading(subset: &Subset, stream: &Stream) -> Option<Key> {
    let fields = match &stream.element {
        Ty::Tuple(items) => (0..items.len()).map(|index| index.to_string()).collect(),
        Ty::Path(name, _) => subset.fields_of(name),
        Ty::Unknown | Ty::Array(..) | Ty::Ref(_) => Vec::new(),
    };
    let whole = (stream.shape == Shape::Collection).then(Key::whole);
    let mut keys = whole.into_iter().chain(fields.into_iter().map(|field| Key::Path(vec![field])));
    keys.find(|key| is_hashable(subset, &stream.element, key))
}

/// Returns the key of an input of `op` that equals `key` of the elements that `op` makes of it.
pub(super) fn pulled_back(subset: &Subset, op: &Op, element: &Ty, key: &Key) -> Option<Key> {
    let result = |closure: &str, passed| subset.over(element).result(closure, passed, &Value::Element);
    let made = match op {
        Op::Filter(_) | Op::Entries | Op::Unordered | Op::Union | Op::DeferTick { .. } => Value::Element,
        Op::Batch(_) | Op::AllTicks | Op::NextRound | Op::Persist | Op::Sort | Op::Unique | Op::Delta => Value::Element,
        Op::Map(closure) => result(closure.text(), Passed::ByValue),
        Op::FilterMap(closure) => result(closure.text(), Passed::ByValue).if_some(),
        Op::KeyBy(closure) => Value::tuple(vec![result(closure.text(), Passed::ByReference), Value::Element]),
        Op::Keys => Value::Element.field("0"),
        Op::Values => Value::Element.field("1"),
        _ => return None,
    };
    fields(&applied(key, &made)?).filter(|before| is_hashable(subset, element, before))
}

fn applied(key: &Key, element: &Value) -> Option<Value> {
    match key {
        Key::Path(path) => Some(path.iter().fold(element.clone(), |value, name| value.field(name))),
        Key::Tuple(items) => items.iter().map(|item| applied(item, element)).collect::<Option<_>>().map(Value::tuple),
        Key::Closure(_) => None,
    }
}

/// Converts a value that only selects fields of the element. A constant is no key, because it fills one partition.
pub(crate) fn fields(value: &Value) -> Option<Key> {
    match value {
        Value::Element => Some(Key::whole()),
        Value::Field(of, name) => match fields(of)? {
            Key::Path(path) => Some(Key::Path([path, vec![name.clone()]].concat())),
            Key::Tuple(_) | Key::Closure(_) => None,
        },
        Value::Tuple(items) if !items.is_empty() => items.iter().map(fields).collect::<Option<_>>().map(Key::Tuple),
        _ => None,
    }
}
