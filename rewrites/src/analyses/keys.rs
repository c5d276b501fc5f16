//! The candidate keys for partitioning a keyed operator.

use super::lineage::{self, Entries, EntryKey};
use super::view::View;
use crate::Key;
use crate::Logical;
use crate::language::condition::Condition;
use crate::limits::{KEY_COMPONENTS_MAX, KEY_DEPTH_MAX, KEYS_PER_OPERATOR_MAX};
use egg::Id;
use std::rc::Rc;
use suki_ir::Op;
use suki_ir::Ty;

/// Lists the valid keys within the group key at `path` in `element`: all of it, its nested fields, and then tuples of several fields.
///
/// A stream that is already partitioned by one of them needs no further exchange.
pub(crate) fn candidates(view: View<'_>, element: &Ty, path: &[&str]) -> Vec<Key> {
    let group: Vec<String> = path.iter().map(ToString::to_string).collect();
    let Some(ty) = type_at(view, element, &group) else { return Vec::new() };
    let is_whole = is_key(view, &ty);
    let is_valid = |field: &[String], ty: &Ty| {
        is_key(view, ty) && (is_whole || agrees_in_group(view, element, path, &Key::Path(field.to_vec())))
    };
    let mut found = vec![(group, ty)];
    let mut level = 0..1;
    for _ in 0..KEY_DEPTH_MAX {
        for position in level.clone() {
            let (path, ty) = found[position].clone();
            for (name, field) in fields(view, &ty) {
                if (is_key(view, &field) || !fields(view, &field).is_empty()) && found.len() < KEYS_PER_OPERATOR_MAX {
                    found.push(([path.clone(), vec![name]].concat(), field));
                }
            }
        }
        level = level.end..found.len();
    }
    found.retain(|(field, ty)| is_valid(field, ty));
    let components = found.iter().filter(|(field, _)| field.len() == path.len() + 1);
    let components = Vec::from_iter(components.map(|(field, _)| Key::Path(field.clone())));
    // All valid components together stand in for a group key that is not valid.
    let all = (!is_whole && components.len() > 1).then(|| Key::Tuple(components.clone()));
    all.into_iter()
        .chain(found.into_iter().map(|(path, _)| Key::Path(path)))
        .chain(proper_subsets(&components))
        .collect()
}

/// Lists the tuples of at least two `components` but not all, unless there are more than [`KEY_COMPONENTS_MAX`].
fn proper_subsets(components: &[Key]) -> Vec<Key> {
    let all = if components.len() <= KEY_COMPONENTS_MAX { (1_u32 << components.len()) - 1 } else { 0 };
    let tuple = |subset: u32| {
        let chosen = components.iter().enumerate().filter(|(position, _)| subset >> position & 1 == 1);
        Key::Tuple(chosen.map(|(_, component)| component.clone()).collect())
    };
    (0..all).filter(|subset| subset.count_ones() >= 2).map(tuple).collect()
}

/// Returns whether elements of type `element` can be partitioned by `key`: the checker can analyze it, it cannot panic, and equal keys have
/// equal hashes.
pub(crate) fn spreads(view: View<'_>, element: &Ty, key: &Key) -> bool {
    if view.has_gateway && is_client_id(view, element, key) {
        return false;
    }
    if !view.conditions.hold(Condition::CanonicalKey) {
        let reader = view.graph.analysis.lineage.subset().over(element);
        return !matches!(key, Key::Closure(key) if reader.total(key.text(), suki_subset::Passed::ByReference).is_err());
    }
    let is_allowed = match view.keeps_closures {
        true => view.graph.analysis.lineage.is_projection(view.program(), key, element),
        false => view.graph.analysis.lineage.subset().can_serialize_key(element, || key.to_closure_text()),
    };
    is_allowed && !may_overflow(view, element, key) && view.graph.analysis.lineage.can_route(key, element)
}

/// Returns whether computing `key` may overflow.
fn may_overflow(view: View<'_>, element: &Ty, key: &Key) -> bool {
    match key {
        Key::Path(_) => false,
        Key::Tuple(keys) => keys.iter().any(|key| may_overflow(view, element, key)),
        Key::Closure(key) => {
            let reader = view.graph.analysis.lineage.subset().over(element);
            reader.total(key.text(), suki_subset::Passed::ByReference).is_err()
        }
    }
}

/// Returns whether `key` consists of nothing but the `ClientId` of an element.
fn is_client_id(view: View<'_>, element: &Ty, key: &Key) -> bool {
    match key {
        Key::Path(path) => type_at(view, element, path).is_some_and(|ty| ty == Ty::path("ClientId")),
        Key::Tuple(keys) => !keys.is_empty() && keys.iter().all(|key| is_client_id(view, element, key)),
        Key::Closure(_) => false,
    }
}

/// Returns whether elements with equal group keys at `path` agree on `key`, which reads nothing else. A handwritten equality, or a type
/// without a canonical encoding, may prevent that.
pub(crate) fn agrees_in_group(view: View<'_>, element: &Ty, path: &[&str], key: &Key) -> bool {
    let group = type_at(view, element, &Vec::from_iter(path.iter().map(ToString::to_string)));
    group.is_some_and(|ty| is_key(view, &ty)) || view.graph.analysis.lineage.follows_from_equality(element, path, key)
}

/// Applies [`agrees_in_group`] to the elements of a stream.
pub(crate) fn keeps_groups(view: View<'_>, stream: Id, path: &[&str], key: &Key) -> bool {
    agrees_in_group(view, &view.graph[stream].data.stream().element, path, key)
}

/// Returns whether the field at `path` of a stream's elements may be hashed.
pub(crate) fn has_key_at(view: View<'_>, stream: egg::Id, path: &[&str]) -> bool {
    let path: Vec<String> = path.iter().map(ToString::to_string).collect();
    let group = type_at(view, &view.graph[stream].data.stream().element, &path);
    group.is_some_and(|ty| is_key(view, &ty))
}

/// Returns the type of the field at `path`, or `None` if it is not known.
pub(crate) fn type_at(view: View<'_>, ty: &Ty, path: &[String]) -> Option<Ty> {
    path.iter().try_fold(ty.peeled().clone(), |ty, name| {
        fields(view, &ty).into_iter().find(|(field, _)| field == name).map(|(_, ty)| ty.peeled().clone())
    })
}

/// Returns the fields of a tuple or struct with their types.
pub(crate) fn fields(view: View<'_>, ty: &Ty) -> Vec<(String, Ty)> {
    match ty.peeled() {
        Ty::Tuple(items) => items.iter().enumerate().map(|(i, item)| (i.to_string(), item.clone())).collect(),
        Ty::Path(name, _) => view.vocabulary.structs.get(name).cloned().unwrap_or_default(),
        _ => Vec::new(),
    }
}

/// Returns whether values of the type are equal exactly if their canonical encodings are.
pub(crate) fn is_key(view: View<'_>, ty: &Ty) -> bool {
    if !view.conditions.hold(Condition::CanonicalKey) {
        return *ty != Ty::Unknown;
    }
    view.graph.analysis.lineage.is_key(ty)
}

/// Returns whether a key of `(K, V)` elements depends only on `K`.
pub(crate) fn within_group_key(key: &Key) -> bool {
    lineage::fields(key).is_some_and(|fields| fields.iter().all(|path| path.first().is_some_and(|name| name == "0")))
}

/// Returns the candidate keys of an unkeyed scan with these `inputs`, if its state consists of tables that may be partitioned.
pub(crate) fn entries(view: View<'_>, logical: &Logical, inputs: &[Id]) -> Option<Rc<Entries>> {
    let Logical::Scan { op: Op::Scan { init, step }, keyed: false } = logical else { return None };
    let (lineage, element) = (&view.graph.analysis.lineage, &view.graph[inputs[0]].data.stream().element);
    let found = lineage.table_keys(init, step, element);
    let is_allowed =
        |entry: &EntryKey| !view.keeps_closures || lineage.is_projection(view.program(), &entry.key, element);
    found.keys.iter().any(is_allowed).then_some(found)
}
