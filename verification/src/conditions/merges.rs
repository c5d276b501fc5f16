//! A `merge` at several partitions: each joins its share, and only an observer of a lattice sees the results.

use super::Placing;
use suki_certificate::Distribution;
use suki_ir::check::Transparency;
use suki_ir::{Clause, LocationKind, Op, OperatorId, View};
use suki_subset::Value;

impl Placing<'_> {
    /// Checks that the joins of the partitions take one path to an output, and that each operator on it preserves joins.
    pub(super) fn split_merge(&self, merge: OperatorId) -> Result<(), String> {
        if *self.distribution(merge) != Distribution::Any {
            return Err("a partition's join has no key".into());
        }
        self.scattered(self.inputs(merge)[0])?;
        let (lattice, vocabulary) = (&self.stream(merge).element, self.view.vocabulary);
        if let Err(opaque) = Transparency::of(self.source, vocabulary).check(lattice) {
            return Err(format!("the partitions' joins would be merged after they are decoded: {opaque}"));
        }
        if vocabulary.has_own_merge(lattice) {
            return Err("the program's own `merge` may panic on the share of a partition".into());
        }
        let (plan, readers) = (self.view.program, self.view.program.consumers());
        // The number of tags around the lattice value: 1 for `(tag, value)`.
        let (mut id, mut tags) = (merge, 0);
        for _ in &plan.operators {
            let [reader] = readers[id.index()][..] else {
                return Err("the partitions' joins must have exactly one reader".into());
            };
            match self.op(reader) {
                Op::Output { port, .. } if tags == 1 && self.is_observed_as_lattice(port) => return Ok(()),
                Op::Merge if tags == 0 => {}
                Op::Union => {}
                Op::Send { .. } if self.view.variable(reader).is_none() => {
                    tags += usize::from(plan.location(plan.root_of(self.stream(id).at)).kind != LocationKind::Process);
                }
                Op::Map(f) => {
                    self.keys.over(&self.stream(id).element);
                    self.keys.total(f.text())?;
                    tags = retagged(&self.keys.consumed(f.text()), tags).ok_or_else(|| {
                        format!("`{f}` does more than add or remove a tag, so it may not preserve joins")
                    })?;
                }
                other => return Err(format!("`{}` may not preserve the joins of partitions", other.name())),
            }
            id = reader;
        }
        Err("the partitions' joins never reach an output".into())
    }

    fn is_observed_as_lattice(&self, output: &str) -> bool {
        self.source
            .clauses()
            .any(|clause| matches!(clause, Clause::Observe { port, view: View::Lattice } if port == output))
    }
}

/// Returns the number of tags in the `result` of a map, if it has the lattice value of an input with so many `tags`, and a new tag
/// does not depend on that value.
fn retagged(result: &Value, tags: usize) -> Option<usize> {
    let value = (0..tags).fold(Value::Element, |element, _| element.field("1"));
    if *result == value {
        return Some(0);
    }
    let Value::Tuple(pair) = result else { return None };
    let [tag, wrapped] = pair.as_slice() else { return None };
    let is_independent = tag.is_known() && if tags == 0 { !tag.reads_element() } else { tag.is_determined_by_first() };
    (is_independent && *wrapped == value).then_some(1)
}
