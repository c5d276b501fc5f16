//! Partial aggregation: the streams of a program that a combiner may reduce before they are sent.
//!
//! A *combiner* is a tick that aggregates each batch of a stream, the *root*, and passes on only the partial results. [`Combiners`] adds
//! each as an alternative to the e-graph. The rule depends on all readers of a stream, so it is no equality between terms: the
//! certificate of a plan refers to the source with the combiners of that plan, as [`insert`] writes it.
//!
//! The operators between the root and its aggregates form a tree. Its stateless stages move into the combiner, and its `batch` and
//! `persist` operators stay and carry partial results. If the tree has several aggregates, or may drop elements, all results of a
//! batch are *packed* into one message, so that a reader sees either all of them or none.
//!
//! In an [epoch](crate::analyses::epochs), the batch is the share of one instance, so the copy of the aggregate needs no tick.

mod alternatives;
mod build;
mod hoist;
mod obstacle;
mod operand;

pub use alternatives::{Alternative, Combiners, Rewriting};
pub(crate) use build::merging_operator;
pub use build::{PartialRates, Rewritten, insert};
pub use obstacle::{obstacles, was_not_chosen};
pub(crate) use suki_ir::locks::closure;

use crate::analyses::lineage;
use crate::language::condition::{Condition, Conditions};
use crate::{Certificate, Instance, Logical, Term};
use hoist::Hoist;
use obstacle::{Obstacle, require};
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use suki_ir::check::{Closedness, Memo, Vocabulary, closedness};
use suki_ir::combiner::{Combine, FieldPath};
use suki_ir::delivery::Delivery;
use suki_ir::{Fact, Kind, LocationKind, Op, OperatorId, Order, Program, Shape, Stream, Ty};
use suki_subset::{Subset, Value};

/// The name of the rule.
pub const NAME: &str = "combine-before-send";

/// Elements per unit of workload below which a stream is not worth combining.
pub const RATE_MIN: f64 = 0.05;

/// The most aggregates that share one message. Tuples that are much longer lack the standard traits.
const AGGREGATES_MAX: usize = 8;

/// The parameters of the closures that combiners add.
const PARAMETERS: [&str; 4] = ["partial", "merged", "packed", "key"];

/// Restrictions on the combiners that [`find`] returns.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    /// True if the program is already compiled. Then only the closures of [`suki_ir::combiner`] may be added.
    pub keeps_closures: bool,
    /// True if keyed aggregates may be combined.
    pub with_keys: bool,
    /// Selects the roots that carry enough elements.
    pub is_busy: &'a dyn Fn(OperatorId) -> bool,
}

/// A place for a combiner.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Combiner {
    root: OperatorId,
    /// The readers of the root that get partial results instead, ascending; or the one operator whose watermark it is; or the
    /// `batch` of an [`operand`].
    readers: Vec<OperatorId>,
    /// The operators from the readers to the aggregates, inclusive. Empty for a watermark or an operand.
    tree: BTreeSet<OperatorId>,
    aggregates: BTreeMap<OperatorId, Merge>,
    /// The aggregate that the combiner of an operand copies.
    copied: Option<OperatorId>,
    is_packed: bool,
    hoist: Hoist,
}

/// The way in which partial results of an aggregate are merged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Merge {
    /// The aggregate itself merges them, because a partial result has the type and key of an element.
    Same,
    /// They are added as `u64`.
    Sum,
    /// Each field is merged by its own operation.
    Fields(BTreeMap<FieldPath, Combine>),
}

impl Combiner {
    /// Returns a combiner that sends the results of one operator to `reader`: of a copy of `copied`, or else of `max`.
    fn for_reader(root: OperatorId, reader: OperatorId, copied: Option<OperatorId>) -> Self {
        let (tree, aggregates) = Default::default();
        Self { root, readers: vec![reader], tree, aggregates, copied, is_packed: false, hoist: Hoist::None }
    }

    /// Returns the stream that is combined.
    pub fn root(&self) -> OperatorId {
        self.root
    }

    /// Lists the operators that merge its partial results: the aggregates, or else its one reader.
    pub(crate) fn merging(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.aggregates.keys().chain(self.readers.iter().filter(|_| self.aggregates.is_empty())).copied()
    }
}

/// Returns disjoint places for combiners in a program without errors, in the order of their first readers.
pub fn find(program: &Program, streams: &[Stream], scope: Scope<'_>) -> Vec<Combiner> {
    find_with(program, streams, scope, Conditions::all())
}

/// Returns the places that [`find`] would if only `conditions` were in force.
pub(crate) fn find_with(
    program: &Program,
    streams: &[Stream],
    scope: Scope<'_>,
    conditions: Conditions,
) -> Vec<Combiner> {
    Finder::new(program, streams, scope).find(conditions)
}

/// Turns a certificate for the result of [`insert`] into one for `source`.
///
/// Each reader gets one instance, whose sides name the root and the reader. These instances and their terms come last.
pub fn certify(certificate: &mut Certificate, source: &Program, combiners: &[Combiner]) {
    let Certificate { terms, instances, .. } = certificate;
    let mut term = |origin: OperatorId| {
        let head = Logical::Source { origin, op: source.operator(origin).op.clone() };
        terms.push(Term { head, children: Vec::new() });
        terms.len() as u32 - 1
    };
    for combiner in combiners {
        let (root, readers) = combiner.named(source);
        let left = term(root);
        let instance = |reader: &OperatorId| Instance { rule: NAME.into(), left, right: term(*reader) };
        instances.extend(readers.iter().map(instance));
    }
}

/// Returns how the partial results of an aggregate in an epoch are merged, if they can be.
pub(crate) fn merge_in_epoch(
    (program, streams): (&Program, &[Stream]),
    subset: &Subset,
    id: OperatorId,
    keeps_closures: bool,
) -> Option<Merge> {
    let is_plain = subset.over(&streams[id.index()].element).hashable(&Value::Element).is_ok();
    let can_bind = PARAMETERS.iter().all(|name| subset.can_bind(name));
    merge((program, streams), subset, id, keeps_closures).ok().filter(|_| is_plain && can_bind)
}

/// Returns how the partial results of an aggregate are merged, as far as its operator and its key decide that.
fn merge(
    (program, streams): (&Program, &[Stream]),
    subset: &Subset,
    id: OperatorId,
    is_compiled: bool,
) -> Result<Merge, Obstacle> {
    let input = program.operator(id).inputs[0];
    let (key, value) = match (&program.operator(input).op, &streams[id.index()].element) {
        (Op::KeyBy(key), Ty::Tuple(pair)) => (Some(key.text()), pair.get(1).ok_or(Obstacle::ResultType)?),
        (_, value) if streams[input.index()].shape == Shape::Collection => (None, value),
        _ => return Err(Obstacle::Keyed),
    };
    match &program.operator(id).op {
        Op::Max | Op::Min => Ok(Merge::Same),
        Op::Count => Ok(Merge::Sum),
        Op::Reduce(step) => {
            require(subset.is_associative(step.text(), value, None), Obstacle::ReduceStep)?;
            require(subset.is_associative(step.text(), value, key), Obstacle::ChangesKey)?;
            require(!subset.partial_result_may_overflow(step.text(), value), Obstacle::SignedSum).map(|()| Merge::Same)
        }
        Op::Fold { init, step } => match subset.fold_merges(init.text(), step.text(), value) {
            Some(fields) if *value == Ty::path("u64") && fields.values().eq([&Combine::Add]) => Ok(Merge::Sum),
            Some(_) if subset.partial_result_may_overflow(step.text(), value) => Err(Obstacle::SignedSum),
            Some(fields) => {
                let layouts = std::cell::LazyCell::new(|| suki_ir::projection::Layouts::of(program));
                let is_data = || {
                    subset.merges_as_data(step.text(), value)
                        && fields.keys().all(|path| layouts.positions(value, path).is_some())
                };
                require(!is_compiled || is_data(), Obstacle::Compiled).map(|()| Merge::Fields(fields))
            }
            None if subset.fold_updates(step.text(), value).is_some() => Err(Obstacle::InitialValue),
            None => Err(Obstacle::FoldStep),
        },
        _ => Err(Obstacle::NoMerge),
    }
}

/// Returns whether a stateless operator may yield nothing, or several elements, for one element.
fn selects(op: &Op) -> bool {
    matches!(op, Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_))
}

/// Returns whether a fact only informs the cost model.
pub(crate) fn is_estimate(fact: &Fact) -> bool {
    matches!(fact, Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_) | Fact::Keys(_) | Fact::HotKey(_))
}

pub(crate) fn has_watermark(op: &Op) -> bool {
    matches!(op, Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. })
}

/// Returns the operators from `id` back to `root`, without `root`.
fn path(program: &Program, root: OperatorId, id: OperatorId) -> impl Iterator<Item = OperatorId> {
    std::iter::successors(Some(id), |id| program.operator(*id).inputs.first().copied())
        .take_while(move |id| *id != root)
}

struct Finder<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    scope: Scope<'a>,
    readers: Vec<Vec<OperatorId>>,
    subset: Rc<Subset>,
    closedness: Vec<Closedness>,
}

impl<'a> Finder<'a> {
    fn new(program: &'a Program, streams: &'a [Stream], scope: Scope<'a>) -> Self {
        let closedness = closedness(program, &Vocabulary::of(program), &mut Memo::default());
        let subset = lineage::Memo::of(program).subset;
        Self { program, streams, scope, readers: program.consumers(), subset, closedness }
    }

    fn find(&self, conditions: Conditions) -> Vec<Combiner> {
        if !self.can_bind_parameters() {
            return Vec::new();
        }
        let (program, merges) = (self.program, self.merges());
        let combinable = self.combinable(&merges);
        let trees = program.operator_ids().filter_map(|root| self.tree(root, &combinable, &merges).ok());
        let mut found: Vec<Combiner> =
            trees.chain(program.operator_ids().filter_map(|id| self.watermark(id))).collect();
        let is_free = |batch: &OperatorId| found.iter().all(|combiner| !combiner.hoist.batches().contains(batch));
        let operands: Vec<_> =
            program.operator_ids().filter(is_free).filter_map(|id| self.operand(id, &merges)).collect();
        found.extend(operands);
        let (mut delivery, first) = (Delivery::of(program, self.streams), self.first_elements());
        delivery.bundles.retain(|bundle| conditions.hold(Condition::of_bundle(program, bundle)));
        found.retain(|combiner| !first.contains(&combiner.root) && self.keeps_bundles(combiner, &delivery));
        // Among nested trees the largest wins, which keeps its aggregates consistent with one another.
        found.sort_by_key(|combiner| std::cmp::Reverse(combiner.tree.len()));
        let mut taken = BTreeSet::new();
        found.retain(|combiner| combiner.tree.iter().all(|id| taken.insert(*id)));
        found.sort_by_key(|combiner| combiner.readers[0]);
        found
    }

    fn can_bind_parameters(&self) -> bool {
        PARAMETERS.iter().all(|name| self.subset.can_bind(name))
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.program.operator(id).op
    }

    fn input(&self, id: OperatorId) -> OperatorId {
        self.program.operator(id).inputs[0]
    }

    fn is_closed(&self, id: OperatorId) -> bool {
        self.closedness[id.index()] != Closedness::Open
    }

    /// Returns whether the type of a stream is known, and its comparisons are derived.
    fn is_plain(&self, id: OperatorId) -> bool {
        self.is_closed(id) && self.subset.over(&self.streams[id.index()].element).hashable(&Value::Element).is_ok()
    }

    /// Lists the aggregates outside scopes whose results are read.
    fn aggregates(&self) -> impl Iterator<Item = OperatorId> + '_ {
        let is_read =
            |id: &OperatorId| !self.readers[id.index()].is_empty() && self.streams[id.index()].scope.is_none();
        self.program.operator_ids().filter(|id| self.op(*id).kind() == Kind::Aggregate).filter(is_read)
    }

    fn merges(&self) -> BTreeMap<OperatorId, Merge> {
        self.aggregates().filter_map(|id| Some((id, self.merge(id).ok()?))).collect()
    }

    /// Returns how partial results of an aggregate are merged.
    fn merge(&self, id: OperatorId) -> Result<Merge, Obstacle> {
        require(self.is_plain(id), Obstacle::ResultType)?;
        require(self.scope.with_keys || !matches!(self.op(self.input(id)), Op::KeyBy(_)), Obstacle::Keyed)?;
        merge((self.program, self.streams), &self.subset, id, self.scope.keeps_closures)
    }

    /// Returns the aggregates of `merges`, and the operators whose results reach nothing else.
    fn combinable(&self, merges: &BTreeMap<OperatorId, Merge>) -> BTreeSet<OperatorId> {
        let mut open: Vec<OperatorId> = merges.keys().copied().collect();
        let mut found: BTreeSet<OperatorId> = open.iter().copied().collect();
        while let Some(id) = open.pop().map(|id| self.input(id)) {
            let op = self.op(id);
            let fits = selects(op) || matches!(op, Op::Map(_) | Op::KeyBy(_) | Op::Batch(_) | Op::Persist);
            let is_private = self.readers[id.index()].iter().all(|reader| found.contains(reader));
            if fits && self.streams[id.index()].scope.is_none() && is_private && self.is_closed(id) && found.insert(id)
            {
                open.push(id);
            }
        }
        found
    }

    /// Returns whether a stream is an unkeyed collection outside ticks.
    fn is_free(&self, id: OperatorId) -> bool {
        let stream = &self.streams[id.index()];
        stream.group().or(stream.scope).is_none() && stream.shape == Shape::Collection
    }

    fn check_root(&self, id: OperatorId) -> Result<(), Obstacle> {
        let is_outside = self.program.location(self.streams[id.index()].at).kind == LocationKind::External;
        require(self.is_free(id) && !is_outside, Obstacle::Path)?;
        require(self.is_closed(id), Obstacle::ElementType)?;
        require((self.scope.is_busy)(id), Obstacle::Rare)
    }

    fn tree(
        &self,
        root: OperatorId,
        combinable: &BTreeSet<OperatorId>,
        merges: &BTreeMap<OperatorId, Merge>,
    ) -> Result<Combiner, Obstacle> {
        let readers: BTreeSet<OperatorId> = self.readers[root.index()].iter().copied().collect();
        let readers: Vec<OperatorId> = readers.intersection(combinable).copied().collect();
        // A stage that all paths share stays outside the combiner, and is the root itself.
        let is_shared =
            |id: &OperatorId| self.is_free(root) && (selects(self.op(*id)) || matches!(self.op(*id), Op::Map(_)));
        require(readers.len() > 1 || readers.iter().any(|reader| !is_shared(reader)), Obstacle::Path)?;
        let hoist = self.hoist(root, &readers)?;
        require(self.streams[root.index()].order == Order::None, Obstacle::Ordered)?;
        let (mut tree, mut aggregates, mut open) = (BTreeSet::new(), BTreeMap::new(), readers.clone());
        while let Some(id) = open.pop() {
            tree.insert(id);
            match merges.get(&id) {
                Some(merge) => drop(aggregates.insert(id, merge.clone())),
                None => open.extend(&self.readers[id.index()]),
            }
        }
        // Each message starts a tick, also if a filter before that tick has dropped the whole batch.
        let is_filtered = |id: &OperatorId| path(self.program, root, *id).any(|id| selects(self.op(id)));
        let adds_ticks = tree.iter().any(|id| matches!(self.op(*id), Op::Batch(_)) && is_filtered(id));
        let is_packed = aggregates.len() > 1 || aggregates.keys().any(is_filtered);
        require(!adds_ticks, Obstacle::FilteredBatch)?;
        require(aggregates.len() <= AGGREGATES_MAX, Obstacle::TooMany)?;
        require(!is_packed || !self.scope.keeps_closures, Obstacle::Compiled)?;
        require(!is_packed || self.subset.has_standard_vec(), Obstacle::Names)?;
        Ok(Combiner { root, readers, tree, aggregates, copied: None, is_packed, hoist })
    }

    /// Returns a combiner for the watermark of an operator, which reads only its maximum.
    fn watermark(&self, reader: OperatorId) -> Option<Combiner> {
        let root = *self.program.operator(reader).inputs.last().filter(|_| has_watermark(self.op(reader)))?;
        let is_compiled = !self.scope.keeps_closures || self.streams[root.index()].element == Ty::path("u64");
        (is_compiled && self.check_root(root).is_ok() && self.is_plain(root))
            .then(|| Combiner::for_reader(root, reader, None))
    }

    /// Returns whether the combiner delays all paths of each bundle or none of them.
    fn keeps_bundles(&self, combiner: &Combiner, delivery: &Delivery) -> bool {
        let is_delayed = |id: &OperatorId| {
            combiner.tree.contains(id) || combiner.readers.contains(id) || combiner.hoist.batches().contains(id)
        };
        let is_covered = |end: &OperatorId| match self.op(*end) {
            Op::Batch(_) => is_delayed(end),
            Op::Snapshot(_) => combiner.aggregates.contains_key(&self.input(*end)),
            _ => false,
        };
        delivery.bundles.iter().all(|bundle| {
            !bundle.streams.iter().chain(&bundle.ends).any(is_delayed) || bundle.ends.iter().all(is_covered)
        })
    }

    /// Returns the streams with recovered elements or items of a `source_iter`, which must be handled before any input.
    fn first_elements(&self) -> BTreeSet<OperatorId> {
        let is_first = |id: &OperatorId| matches!(self.op(*id), Op::SourceIter { .. } | Op::Recover { .. });
        let (mut found, mut open) = (BTreeSet::new(), Vec::from_iter(self.program.operator_ids().filter(is_first)));
        while let Some(id) = open.pop() {
            if found.insert(id) {
                open.extend(self.readers[id.index()].iter().filter(|reader| match self.op(**reader) {
                    Op::Join { .. } | Op::CrossProduct => {
                        self.program.operator(**reader).inputs[..2].iter().all(|side| found.contains(side))
                    }
                    op => !matches!(op.kind(), Kind::Hop | Kind::Boundary),
                }));
            }
        }
        found
    }
}
