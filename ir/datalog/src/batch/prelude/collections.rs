//! Union-find for `eqrel`, and the ordered index for inequalities.

use std::collections::BTreeMap;

/// Merges the classes of two elements. Appends each element that gets a new representative to `changed`, with that representative.
///
/// `classes` has the representative of each element, and the members of each representative. The smaller class moves, so an element
/// changes at most log n times.
pub fn unite_classes<T: Clone + Ord>(classes: &mut BTreeMap<T, (T, Vec<T>)>, link: (T, T), changed: &mut Vec<(T, T)>) {
    let mut roots = [link.0, link.1].map(|element| {
        let class = classes.entry(element.clone()).or_insert_with(|| {
            changed.push((element.clone(), element.clone()));
            (element.clone(), vec![element])
        });
        class.0.clone()
    });
    roots.sort_by_key(|root| classes[root].1.len());
    let [smaller, larger] = roots;
    let Some(class) = classes.get_mut(&smaller).filter(|_| smaller != larger) else { return };
    let moved = std::mem::take(&mut class.1);
    for element in &moved {
        classes.insert(element.clone(), (larger.clone(), Vec::new()));
        changed.push((element.clone(), larger.clone()));
    }
    classes.entry(larger).and_modify(|class| class.1.extend(moved));
}

/// Counts a row in an index by its key, its ordered column and its other columns.
pub fn index_insert<K: Ord, V: Ord, R: Ord>(index: &mut BTreeMap<K, BTreeMap<V, BTreeMap<R, usize>>>, row: (K, V, R)) {
    *index.entry(row.0).or_default().entry(row.1).or_default().entry(row.2).or_default() += 1;
}

/// Returns the rows of `key` whose ordered column is within `limits`: at most one lower and one upper, each with its comparison.
///
/// If `wanted` is `min` or `max`, returns only those with the extreme value.
pub fn index_range<K: Ord, V: Clone + Ord, R: Clone>(
    index: &BTreeMap<K, BTreeMap<V, BTreeMap<R, usize>>>,
    key: K,
    limits: Vec<(&str, V)>,
    wanted: &str,
) -> Vec<(V, R)> {
    let [lower, upper] = ['>', '<'].map(|side| limits.iter().find(|limit| limit.0.starts_with(side)));
    let is_empty =
        lower.zip(upper).is_some_and(|(low, high)| if low.0 == ">" { low.1 >= high.1 } else { low.1 > high.1 });
    let Some(values) = index.get(&key).filter(|_| !is_empty) else { return Vec::new() };
    let [lower, upper] = [lower, upper].map(|limit| match limit {
        Some(("<" | ">", value)) => std::ops::Bound::Excluded(value),
        Some((_, value)) => std::ops::Bound::Included(value),
        None => std::ops::Bound::Unbounded,
    });
    let (mut range, mut found) = (values.range::<V, _>((lower, upper)), Vec::new());
    while let Some((value, rows)) = if wanted == "max" { range.next_back() } else { range.next() } {
        found.extend(rows.iter().flat_map(|(row, count)| std::iter::repeat_n((value.clone(), row.clone()), *count)));
        if wanted != "all" {
            break;
        }
    }
    found
}
