//! The common input of the analyses that read only the operators of the source.

use crate::language::condition::Conditions;
use suki_ir::{Idiom, Op, OperatorId, Program, Stream};
use suki_subset::Subset;

/// A program with its streams, and the conditions that are in force.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    pub program: &'a Program,
    pub streams: &'a [Stream],
    pub subset: &'a Subset,
    pub conditions: Conditions,
    /// For each operator, its class if some output needs it.
    pub classes: &'a [Option<egg::Id>],
}

impl Source<'_> {
    pub fn is_needed(&self, id: OperatorId) -> bool {
        self.classes[id.index()].is_some()
    }

    /// Returns whether no element of `fork` passes two of its readers.
    pub fn are_exclusive(&self, fork: OperatorId, one: OperatorId, other: OperatorId) -> bool {
        let reader = self.subset.over(&self.streams[fork.index()].element);
        reader.are_exclusive(&self.program.operator(one).op, &self.program.operator(other).op)
    }

    /// Returns whether a `flat_map` or `scan` is known to yield at most one result for each element.
    pub fn has_one_result(&self, op: &Op) -> bool {
        match op {
            Op::FlatMap(closure) => op.idiom() == Some(Idiom::Lift) || self.subset.returns_option(closure.text()),
            Op::Scan { step, .. } => self.subset.emits_at_most_one(step.text()),
            _ => false,
        }
    }
}
