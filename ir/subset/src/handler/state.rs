//! The fields of a handler's state.

use crate::items::Items;
use crate::{Container, FieldKind, Subset, Type};
use suki_ir::Closure;

/// The names of the fields that lead from the state to one of its parts.
pub(super) type FieldPath = Vec<String>;

/// A part of the state that is used as a whole.
#[derive(Debug)]
pub(super) struct Field {
    pub path: FieldPath,
    /// The path, joined by dots.
    pub name: String,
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
    pub structs: Vec<(FieldPath, Type)>,
}

/// Returns the path of the field `name` within `path`.
pub(super) fn joined(path: &[String], name: &str) -> FieldPath {
    [path, &[name.to_string()]].concat()
}

/// Returns whether a field belongs to a tuple, and so has a position in place of a name.
pub(super) fn is_positional(field: &str) -> bool {
    field.parse::<usize>().is_ok()
}

impl Field {
    /// Returns whether its type limits its size. A table with members as keys has at most one entry for each.
    pub fn is_bounded(&self, items: &Items) -> bool {
        let is_bounded = |ty: &Type| match ty {
            Type::Id(_) | Type::Tuple(_) | Type::Own(_) | Type::Std(Container::Option | Container::Array, _) => true,
            Type::Std(Container::BTreeMap | Container::BTreeSet, _) => ty.argument(0) == Type::Id("MemberId"),
            other => other.is_scalar(),
        };
        !self.is_opaque && !items.has_part(&self.ty, |_| true, |ty| !is_bounded(ty))
    }
}

impl State {
    pub fn of(subset: &Subset, init: &Closure, step: &Closure) -> Option<Self> {
        let (items, whole) = (&subset.items, subset.state(init.text(), step.text()).ok()?);
        let (mut state, mut open) = (State::default(), vec![(FieldPath::new(), &whole)]);
        while let Some((path, part)) = open.pop() {
            let ty = part.type_at(&[])?.clone();
            if let Some(declared) = named_fields(items, &ty).filter(|_| !part.fields().is_empty()) {
                for (name, _) in declared.iter().rev() {
                    open.push((joined(&path, name), &part.fields().iter().find(|(own, _)| own == name)?.1));
                }
                state.structs.push((path, ty));
            } else {
                let is_opaque = !items.is_frozen(&ty) || items.has_part(&ty, |_| true, |it| matches!(it, Type::Ref(_)));
                let (name, kind) = part.described();
                state.fields.push(Field { path, name, ty, is_table: kind == FieldKind::Table, is_opaque });
            }
        }
        Some(state)
    }

    /// Returns whether two scans can each own some fields. The IDs of a `UniqueIds` depend on the process, so it stays with one `scan`.
    pub fn is_divisible(&self, items: &Items) -> bool {
        !self.structs.is_empty() && !self.fields.iter().any(|field| items.has_ids(&field.ty))
    }

    /// Returns the position of the field at `path`.
    pub fn field(&self, path: &[String]) -> Option<usize> {
        self.fields.iter().position(|field| field.path == path)
    }

    /// Returns the type of the struct or field at `path`.
    pub fn ty(&self, path: &[String]) -> Option<&Type> {
        let of_struct = self.structs.iter().find(|(own, _)| own == path).map(|(_, ty)| ty);
        of_struct.or_else(|| Some(&self.fields[self.field(path)?].ty))
    }

    /// Lists the fields at or within `path`.
    pub fn within(&self, path: &[String]) -> Vec<usize> {
        (0..self.fields.len()).filter(|at| self.fields[*at].path.starts_with(path)).collect()
    }
}

/// Returns the fields of a struct, if snapshots hold each under its own name. A migration finds the fields in that way.
fn named_fields<'a>(items: &'a Items, ty: &Type) -> Option<&'a [(String, Type)]> {
    let Type::Own(name) = ty else { return None };
    let (data, (_, fields)) = (items.data.get(name)?, items.constructor(name)?);
    (!data.is_generic && !data.has_own_encoding && !fields.iter().any(|(field, _)| is_positional(field)))
        .then_some(fields)
}
