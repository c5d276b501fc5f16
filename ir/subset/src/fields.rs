//! The fields of a `scan`'s state, of which a plan states the layout.

use crate::{Reader, Subset};

/// The kind of a field that is not itself a struct or tuple.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldKind {
    /// A map or set that starts empty.
    Table,
    /// A `UniqueIds`.
    Ids,
    /// A number, `bool` or `char`.
    Number,
    /// Any other value.
    Other,
}

impl Subset {
    /// Lists the fields of a `scan`'s state by their paths, which are joined by dots. Returns `None` if the state cannot be read.
    pub fn state_fields(&self, init: &str, step: &str) -> Option<Vec<(String, FieldKind)>> {
        Some(self.state(init, step).ok()?.leaves().into_iter().map(|part| part.described()).collect())
    }
}

impl Reader<'_> {
    /// Returns whether the state of a `scan` has values other than numbers beside the tables that it accesses.
    pub fn has_values_beside_tables(&self, init: &str, step: &str) -> bool {
        let Ok(accesses) = self.accesses(init, step) else { return false };
        let mut fields = self.subset.state_fields(init, step).into_iter().flatten();
        self.subset.scan_has_table(init, step)
            && fields.any(|(name, kind)| kind != FieldKind::Number && accesses.iter().all(|(table, ..)| table != name))
    }
}
