//! Reachability in a graph that is given by a function.

use rustc_hash::FxHashSet;
use std::hash::Hash;

/// Returns all items that are reachable from `from` through `next`, including `from` itself.
pub(crate) fn reached<T: Copy + Eq + Hash>(
    from: impl IntoIterator<Item = T>,
    next: impl Fn(T) -> Vec<T>,
) -> FxHashSet<T> {
    let (mut found, mut open) = (FxHashSet::default(), Vec::from_iter(from));
    while let Some(at) = open.pop() {
        if found.insert(at) {
            open.extend(next(at));
        }
    }
    found
}
