//! Reachability among operators.

use crate::OperatorId;
use std::collections::BTreeSet;

/// Returns `from` and all operators that `next` leads to.
pub(crate) fn reached<I: IntoIterator<Item = OperatorId>>(
    from: impl IntoIterator<Item = OperatorId>,
    next: impl Fn(OperatorId) -> I,
) -> BTreeSet<OperatorId> {
    let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(from));
    while let Some(id) = open.pop() {
        if found.insert(id) {
            open.extend(next(id));
        }
    }
    found
}
