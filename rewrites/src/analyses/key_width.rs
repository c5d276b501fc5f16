//! The share of an operator's key that a partitioning key covers.
//!
//! An operator that is keyed by `(region, user)` may be partitioned by `region` alone, and that saves an exchange if another operator has
//! only this key. But fewer fields have fewer values, so among plans of equal cost, extraction prefers the one that omits the fewest.

use super::keys::{fields, type_at};
use super::lineage::Known;
use super::view::View;
use crate::Key;
use crate::limits::KEY_DEPTH_MAX;
use egg::Id;
use rustc_hash::FxHashMap;
use std::cell::RefCell;
use std::rc::Rc;
use suki_ir::check::stage_type;
use suki_ir::{Closure, Op, Ty};

/// The keys that rules have offered so far.
#[derive(Default)]
pub(crate) struct KeyWidths {
    /// For each stream and key, the number of fields that the key omits.
    omitted_fields: RefCell<FxHashMap<Id, FxHashMap<Key, u32>>>,
    /// The cache of [`Self::key_type`], keyed by closure and element type.
    key_types: Known<(Closure, Rc<Ty>), Ty>,
}

impl KeyWidths {
    /// Records the `keys` by which a rule has offered to partition `stream` for one operator.
    pub(crate) fn note_alternative_keys(&self, view: View<'_>, stream: Id, keys: &[Key]) {
        let widths = Vec::from_iter(keys.iter().map(|key| width(view, &self.key_type(view, stream, key), 0)));
        let widest = widths.iter().copied().max().unwrap_or(0);
        let mut omitted = self.omitted_fields.borrow_mut();
        for (key, width) in keys.iter().zip(widths) {
            let known = omitted.entry(stream).or_default().entry(key.clone()).or_insert(u32::MAX);
            *known = (widest - width).min(*known);
        }
    }

    /// Returns the number of fields of an operator's key that `key` omits, or 0 if no operator has chosen it for `stream`.
    pub fn omitted_fields(&self, stream: Id, key: &Key) -> u32 {
        self.omitted_fields.borrow().get(&stream).and_then(|keys| keys.get(key)).copied().unwrap_or(0)
    }

    /// Returns the type of `key` for the elements of `stream`, as far as it is known.
    fn key_type(&self, view: View<'_>, stream: Id, key: &Key) -> Ty {
        let element = &view.graph[stream].data.stream().element;
        match key {
            Key::Path(path) => type_at(view, element, path).unwrap_or(Ty::Unknown),
            Key::Tuple(keys) => Ty::Tuple(keys.iter().map(|key| self.key_type(view, stream, key)).collect()),
            Key::Closure(closure) => self.key_types.get(&(closure.clone(), element.clone()), || {
                let keyed = stage_type(view.vocabulary, &Op::KeyBy(closure.clone()), element);
                type_at(view, &keyed, &["0".into()]).unwrap_or(Ty::Unknown)
            }),
        }
    }
}

/// Counts the innermost fields of a type.
fn width(view: View<'_>, ty: &Ty, depth: usize) -> u32 {
    // A candidate may itself be at the greatest depth, and must still be narrower than the key that contains it.
    let inner = if depth <= 2 * KEY_DEPTH_MAX { fields(view, ty) } else { Vec::new() };
    inner.iter().map(|(_, field)| width(view, field, depth + 1)).sum::<u32>().max(1)
}
