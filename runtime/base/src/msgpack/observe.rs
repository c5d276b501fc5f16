//! Records how stored names fit the decoding type. A migration uses this to find data that it would discard or change.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// The name of a struct or variant, and that of one of its fields.
pub type Field = (&'static str, String);

/// The findings of [`observe`].
#[derive(Debug, Default)]
pub struct Observations {
    /// The number of values other than `None` in each undeclared field.
    ///
    /// Serde reads a tagged, untagged or flattened type without declaring fields. All of its fields are counted, under an empty type name.
    pub unknown_fields: BTreeMap<Field, u64>,
    /// The undeclared variants, which only `#[serde(other)]` accepts.
    pub unknown_variants: BTreeSet<String>,
    /// The stored names of fields and variants that are declared, possibly as aliases.
    pub declared: BTreeSet<&'static str>,
    /// The innermost field whose value does not fit.
    pub failed: Option<Field>,
    /// The number of entries in all maps, sets and lists.
    pub entries: u64,
    /// Whether the value has a part that reports its own losses. See [`checks_itself`].
    pub is_self_checked: bool,
    pub(super) hidden: Vec<Field>,
}

impl Observations {
    /// Removes the unknown fields that are `retained` in the new encoding. Some types use fields that they do not declare.
    pub fn forget_fields_of(&mut self, retained: &Self) {
        self.unknown_fields.retain(|field, count| {
            *count = count.saturating_sub(retained.unknown_fields.get(field).copied().unwrap_or(0));
            *count > 0
        });
    }
}

thread_local! {
    /// The findings of the running [`observe`]. Serde offers no way to pass them through a generic deserializer.
    static CURRENT: RefCell<Option<Observations>> = const { RefCell::new(None) };
}

/// Runs `decode` as if the `hidden` fields were not stored. It must create its own input.
pub fn observe<T>(hidden: &[Field], decode: impl FnOnce() -> T) -> (T, Observations) {
    let outer = CURRENT.replace(Some(Observations { hidden: hidden.into(), ..Observations::default() }));
    (decode(), CURRENT.replace(outer).unwrap_or_default())
}

/// Declares that the value which is being decoded reports its own losses, as the states of services do.
pub fn checks_itself() {
    with(|all| all.is_self_checked = true);
}

/// Accesses the findings, if [`observe`] is running.
#[inline]
pub(super) fn with<T>(access: impl FnOnce(&mut Observations) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| current.as_mut().map(access))
}

/// Counts one value of an undeclared field.
pub(super) fn unknown_field(owner: &'static str, field: &[u8]) {
    with(|all| *all.unknown_fields.entry((owner, String::from_utf8_lossy(field).into())).or_default() += 1);
}
