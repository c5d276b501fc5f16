//! The share of an operator's key that a partitioning key covers.
//!
//! An operator that is keyed by `(region, user)` may be partitioned by `region` alone, and that saves an exchange if another operator has
//! only this key. But fewer fields have fewer values, so among plans of equal cost, extraction prefers the one that omits the fewest.

use super::Encoded;
use super::keys::{fields, type_at};
use crate::Key;
use crate::limits::KEY_DEPTH_MAX;
use egg::Id;
use suki_ir::check::stage_type;
use suki_ir::{Op, Ty};

impl Encoded {
    /// Records the `keys` by which a rule has offered to partition `stream` for one operator.
    pub(crate) fn note_alternative_keys(&self, stream: Id, keys: &[Key]) {
        let widths = Vec::from_iter(keys.iter().map(|key| self.width(&self.key_type(stream, key), 0)));
        let widest = widths.iter().copied().max().unwrap_or(0);
        let mut omitted = self.caches.omitted_fields.borrow_mut();
        for (key, width) in keys.iter().zip(widths) {
            let known = omitted.entry(stream).or_default().entry(key.clone()).or_insert(u32::MAX);
            *known = (widest - width).min(*known);
        }
    }

    /// Returns the number of fields of an operator's key that `key` omits, or 0 if no operator has chosen it for `stream`.
    #[doc(hidden)]
    pub fn omitted_fields(&self, stream: Id, key: &Key) -> u32 {
        self.caches.omitted_fields.borrow().get(&stream).and_then(|keys| keys.get(key)).copied().unwrap_or(0)
    }

    /// Returns the type of `key` for the elements of `stream`, as far as it is known.
    fn key_type(&self, stream: Id, key: &Key) -> Ty {
        let element = &self.graph[stream].data.stream().element;
        match key {
            Key::Path(path) => type_at(self, element, path).unwrap_or(Ty::Unknown),
            Key::Tuple(keys) => Ty::Tuple(keys.iter().map(|key| self.key_type(stream, key)).collect()),
            Key::Closure(closure) => self.caches.key_types.get(&(closure.clone(), element.clone()), || {
                let keyed = stage_type(&self.vocabulary, &Op::KeyBy(closure.clone()), element);
                type_at(self, &keyed, &["0".into()]).unwrap_or(Ty::Unknown)
            }),
        }
    }

    /// Counts the innermost fields of a type.
    fn width(&self, ty: &Ty, depth: usize) -> u32 {
        // A candidate may itself be at the greatest depth, and must still be narrower than the key that contains it.
        let inner = if depth <= 2 * KEY_DEPTH_MAX { fields(self, ty) } else { Vec::new() };
        inner.iter().map(|(_, field)| self.width(field, depth + 1)).sum::<u32>().max(1)
    }
}
