//! The fields of a handler's state.

use crate::items::Items;
use crate::{FieldKind, Subset, Type};
use suki_ir::{Closure, Program};

/// A part of the state that is used as a whole.
#[derive(Debug)]
pub(super) struct Field {
    pub path: String,
    pub ty: Type,
    /// Whether it is a map or set that starts empty.
    pub is_table: bool,
    /// Whether it may change behind a shared reference, or share memory with another such field.
    pub is_opaque: bool,
}

/// A state, divided along its structs with named fields. Any other state is one field with the empty path.
#[derive(Debug, Default)]
pub(super) struct State {
    pub fields: Vec<Field>,
    /// The path and the type of each of these structs.
    pub structs: Vec<(String, Type)>,
}

/// Returns the path of the field `name` within `path`.
pub(super) fn joined(path: &str, name: &str) -> String {
    if path.is_empty() { name.into() } else { format!("{path}.{name}") }
}

fn is_within(inner: &str, outer: &str) -> bool {
    outer.is_empty() || inner.strip_prefix(outer).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
}

impl State {
    pub fn of(subset: &Subset, program: &Program, init: &Closure, step: &Closure) -> Option<Self> {
        let (items, whole) = (&subset.items, subset.state(init.text(), step.text()).ok()?);
        let leaves = Vec::from_iter(whole.leaves().into_iter().map(|part| part.described()));
        let (mut state, mut open) = (State::default(), vec![(String::new(), whole.type_at(&[])?.clone())]);
        while let Some((path, ty)) = open.pop() {
            let has_fields = leaves.iter().any(|(leaf, _)| *leaf != path && is_within(leaf, &path));
            if let (true, Type::Own(name)) = (has_fields, &ty)
                && let Some((_, fields)) = items.constructor(name).filter(|_| is_saved_by_name(items, program, name))
            {
                open.extend(fields.iter().rev().map(|(name, ty)| (joined(&path, name), ty.clone())));
                state.structs.push((path, ty));
            } else {
                let is_opaque = !items.is_frozen(&ty) || items.has_part(&ty, |_| true, |it| matches!(it, Type::Ref(_)));
                let is_table = leaves.contains(&(path.clone(), FieldKind::Table));
                state.fields.push(Field { path, ty, is_table, is_opaque });
            }
        }
        Some(state)
    }

    /// Returns whether two scans can each own some fields. The IDs of a `UniqueIds` depend on the process, so it stays with one `scan`.
    pub fn is_divisible(&self, items: &Items) -> bool {
        !self.structs.is_empty() && !self.fields.iter().any(|field| items.has_ids(&field.ty))
    }

    /// Returns the position of the field at `path`.
    pub fn field(&self, path: &str) -> Option<usize> {
        self.fields.iter().position(|field| field.path == path)
    }

    /// Returns the type of the struct or field at `path`.
    pub fn ty(&self, path: &str) -> Option<&Type> {
        let of_struct = self.structs.iter().find(|(own, _)| own == path).map(|(_, ty)| ty);
        of_struct.or_else(|| Some(&self.fields[self.field(path)?].ty))
    }

    /// Lists the fields at or within `path`.
    pub fn within(&self, path: &str) -> Vec<usize> {
        (0..self.fields.len()).filter(|at| is_within(&self.fields[*at].path, path)).collect()
    }
}

/// Returns whether snapshots hold each field of the struct `name` under its own name. A migration finds the fields in that way.
fn is_saved_by_name(items: &Items, program: &Program, name: &str) -> bool {
    let is_named = items.constructor(name).is_some_and(|(_, fields)| fields.iter().all(|(field, _)| field != "0"));
    let changes_encoding = |item: &syn::Item| {
        let syn::Item::Struct(it) = item else { return false };
        let mut attributes = it.attrs.iter().chain(it.fields.iter().flat_map(|field| &field.attrs));
        crate::lower::name(&it.ident) == name
            && attributes.any(|it| ["serde", "cfg_attr"].iter().any(|word| it.path().is_ident(word)))
    };
    let mut suspects = program.items.iter().filter(|item| item.text.contains("serde"));
    is_named
        && items.data.get(name).is_some_and(|data| !data.is_generic)
        && suspects.all(|item| syn::parse_file(&item.text).is_ok_and(|file| !file.items.iter().any(changes_encoding)))
}
