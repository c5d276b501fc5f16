//! Counts the stored fields that the decoding type does not declare. A migration uses this to find data that it would discard.

use std::cell::RefCell;
use std::collections::BTreeMap;

/// The number of values of each field, by the name of its struct or variant and its own name.
pub type UnknownFields = BTreeMap<(&'static str, String), u64>;

thread_local! {
    /// The counts of the running [`count_unknown`]. Serde offers no way to pass them through a generic deserializer.
    static COUNTS: RefCell<Option<UnknownFields>> = const { RefCell::new(None) };
}

/// Runs `decode`, and also returns the undeclared fields that it has met, unless their value was `None`.
///
/// Serde reads a tagged, untagged or flattened type without declaring fields. All of its fields are counted, under an empty type name.
pub fn count_unknown<T>(decode: impl FnOnce() -> T) -> (T, UnknownFields) {
    let outer = COUNTS.replace(Some(BTreeMap::new()));
    (decode(), COUNTS.replace(outer).unwrap_or_default())
}

/// Counts one value of a field, if [`count_unknown`] is running.
pub(super) fn note(owner: &'static str, field: &[u8]) {
    COUNTS.with_borrow_mut(|counts| {
        if let Some(counts) = counts {
            *counts.entry((owner, String::from_utf8_lossy(field).into())).or_default() += 1;
        }
    });
}
