//! The analyses of the operators of the source. They read no e-class, so saturation does not change their results.

use super::commits::Commits;
use super::motion::Motion;
use super::siblings::Siblings;
use crate::language::condition::Conditions;
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::delivery::{Delivery, keys_in_order};
use suki_ir::guarantees::Guarantees;
use suki_ir::{Idiom, Op, OperatorId, Program, Stream};
use suki_subset::Subset;

/// The inputs of these analyses.
#[derive(Clone, Copy)]
pub(super) struct Source<'a> {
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

/// The results of these analyses. None of them reads another.
pub(super) struct SourceFacts {
    pub guarantees: Guarantees,
    pub delivery: Delivery,
    /// For each operator, whether its stream carries the order of an `ordered_by` to an observer.
    pub keys_in_order: Vec<bool>,
    pub siblings: Siblings,
    pub commits: Commits,
    pub motion: Motion,
    pub transparency: Transparency,
    /// For each operator, the readers that some output needs.
    pub readers: Vec<Vec<OperatorId>>,
}

impl SourceFacts {
    /// Runs the analyses. The encoder has found `delivery`, and the feedback `variables`.
    pub fn of(source: Source<'_>, vocabulary: &Vocabulary, delivery: Delivery, variables: &[bool]) -> Self {
        let (Source { program, streams, .. }, mut readers) = (source, source.program.consumers());
        readers.iter_mut().for_each(|readers| readers.retain(|reader| source.is_needed(*reader)));
        Self {
            guarantees: Guarantees::of(program, streams, &|op| source.has_one_result(op)),
            delivery,
            keys_in_order: keys_in_order(program, streams),
            siblings: Siblings::of(source),
            commits: Commits::of(source),
            motion: Motion::of(program, streams, vocabulary, variables),
            transparency: Transparency::of(program, vocabulary),
            readers,
        }
    }
}
