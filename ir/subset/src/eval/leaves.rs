//! The parts of a state that have no fields of their own.

use super::Part;
use super::state::Kind;
use crate::FieldKind;
use crate::items::Items;
use crate::types::{Container, Type};

impl Part {
    /// Lists the parts within this one that are neither structs nor tuples.
    pub fn leaves(&self) -> Vec<&Part> {
        match &self.kind {
            Kind::Group(fields) => fields.iter().flat_map(|(_, part)| part.leaves()).collect(),
            _ => vec![self],
        }
    }

    /// Returns the path and the kind of a leaf.
    pub fn described(&self) -> (String, FieldKind) {
        let kind = match self.kind {
            Kind::Table => FieldKind::Table,
            Kind::Ids => FieldKind::Ids,
            Kind::Number { .. } | Kind::Accumulator(_) => FieldKind::Number,
            Kind::Group(_) | Kind::Output | Kind::Selection | Kind::Unusable | Kind::Other => FieldKind::Other,
        };
        (self.name.clone(), kind)
    }

    /// Returns whether it has a part that partitions can divide: a table, or a source of IDs.
    pub(crate) fn has_table(&self) -> bool {
        self.leaves().iter().any(|part| matches!(part.kind, Kind::Table | Kind::Ids))
    }

    /// Returns whether it has a source of IDs outside its tables.
    pub fn has_ids(&self) -> bool {
        self.leaves().iter().any(|part| matches!(part.kind, Kind::Ids))
    }

    /// Lists the names of all tables.
    pub fn tables(&self) -> Vec<String> {
        self.leaves().iter().filter(|part| matches!(part.kind, Kind::Table)).map(|part| part.name.clone()).collect()
    }

    /// Returns whether a shared field has an unknown type, and so may hide a source of IDs.
    ///
    /// Collections and boxes do not count, because a source within them issues the same IDs at all partitions.
    pub(crate) fn may_share_ids(&self, items: &Items) -> bool {
        let is_inline = |ty: &Type| match ty {
            Type::Std(container, _) => matches!(container, Container::Option | Container::Result | Container::Array),
            other => !matches!(other, Type::Ref(_)),
        };
        let may_hide = |ty| items.has_part(ty, is_inline, |ty| matches!(ty, Type::Other | Type::Infer));
        self.leaves().into_iter().any(|part| part.is_shared && may_hide(&part.ty))
    }
}
