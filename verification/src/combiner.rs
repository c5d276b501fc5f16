//! Instances of `combine-before-send`, which rewrites the whole source instead of a term.
//!
//! An instance names a stream of the source, the root, and one of its readers. The checker validates the operators behind these
//! readers, writes the combiner into the source itself (`build`), and then checks the plan against the result as usual.

mod build;
mod hoist;
mod operand;

pub(crate) use build::closure;

use crate::conditions::{first_elements, synchronized_paths};
use crate::encode::View;
use crate::operators::any_aggregate;
use crate::refusal::{Refusal, Side, Site};
use crate::well_formed;
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::{Certificate, Logical};
use suki_ir::check::{Closedness, Memo, Vocabulary, closedness};
use suki_ir::combiner::{Combine, FieldPath};
use suki_ir::{Closure, Kind, LocationKind, Op, OperatorId, Order, Program, Shape, Stream, Ty};
use suki_subset::{Subset, Value};

const RULE: &str = "combine-before-send";

/// The source with its combiners, and the rest of the certificate.
pub struct Combined {
    pub program: Program,
    pub certificate: Certificate,
    /// The number of instances that were applied.
    pub instances: usize,
    /// The number of operators in the source.
    written: usize,
    /// The operators of the source that now carry partial results.
    changed: BTreeSet<OperatorId>,
    /// The `all_ticks` of each combiner.
    exits: BTreeSet<OperatorId>,
}

/// The role of an operator between a root and its aggregates.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part<'a> {
    Map,
    /// A stage that may yield no element, or several.
    Selects,
    Key(&'a Closure),
    Batch,
    Persist,
    Aggregate,
}

/// An aggregate whose partial results can be merged.
struct Aggregate<'a> {
    id: OperatorId,
    key: Option<&'a Closure>,
    /// The initializer and the operations of the `fold` that merges them. Without it, the aggregate merges them itself.
    fields: Option<(Option<&'a Closure>, BTreeMap<FieldPath, Combine>)>,
}

/// The validated operators behind one root. A watermark, or an operand of a `union`, has no parts and no aggregates.
struct Tree<'a> {
    root: OperatorId,
    reader: OperatorId,
    parts: BTreeMap<OperatorId, Part<'a>>,
    aggregates: Vec<Aggregate<'a>>,
    /// The batches that enter the combiner instead of their tick, if the root is their union.
    batches: Vec<OperatorId>,
    /// The aggregate that the combiner copies, if the reader is the `batch` of an operand.
    copied: Option<OperatorId>,
    /// Whether the root is a `send`, before which the combiner runs.
    is_at_sender: bool,
    /// The nested unions that yield the root, if a copy of the combiner runs before the `send` of each operand.
    unions: Vec<OperatorId>,
    /// That `send` and the last operator of each operand, from left to right.
    operands: Vec<[OperatorId; 2]>,
}

impl<'a> Tree<'a> {
    /// Lists the operators before `id`, nearest first, up to the root.
    fn before(&self, source: &Program, id: OperatorId) -> impl Iterator<Item = (OperatorId, Part<'a>)> {
        let previous = move |id: OperatorId| {
            let input = source.operator(id).inputs[0];
            Some((input, *self.parts.get(&input).filter(|_| input != self.root)?))
        };
        std::iter::successors(previous(id), move |(id, _)| previous(*id))
    }

    fn is_filtered(&self, source: &Program, id: OperatorId) -> bool {
        self.before(source, id).any(|(_, part)| part == Part::Selects)
    }

    /// Returns whether the partial results of a batch travel in one message.
    fn is_packed(&self, source: &Program) -> bool {
        self.aggregates.len() > 1 || self.aggregates.iter().any(|aggregate| self.is_filtered(source, aggregate.id))
    }
}

/// Applies the instances of the rule to `source`. Returns `None` if the certificate has none.
pub fn apply(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    permissions: &crate::Permissions,
) -> Result<Option<Combined>, Vec<Refusal>> {
    let Some(first) = certificate.instances.iter().position(|instance| instance.rule == RULE) else { return Ok(None) };
    let refuse = |index, reason: &str| vec![Refusal::Instance { index, rule: RULE.into(), reason: reason.into() }];
    let vocabulary = Vocabulary::of(source).open();
    let streams = well_formed::streams(Side::Source, source, &vocabulary, &mut Memo::default())?;
    let view = View {
        side: Side::Source,
        program: source,
        vocabulary: &vocabulary,
        streams: &streams,
        domains: &[],
        ticks: &[],
        origins: &[],
        variables: &[],
        is_origin: &[],
        loses_order: Vec::new(),
    };
    let conditions = Conditions {
        source,
        streams: &streams,
        readers: source.consumers(),
        subset: Subset::of(source).with_wrapping(permissions.wrapping),
        closedness: closedness(source, &vocabulary, &mut Memo::default()),
        first_elements: first_elements(&view),
        synchronized: synchronized_paths(&view),
    };
    let named = |term: u32| match &certificate.terms.get(term as usize)?.head {
        Logical::Source { origin, op } => {
            (source.operators.get(origin.index())?.op.name() == op.name()).then_some(*origin)
        }
        _ => None,
    };
    let mut ticks = plan.ticks.iter().filter(|tick| source.ticks.iter().all(|known| known.name != tick.name));
    let mut rest = certificate.clone();
    rest.instances.truncate(first);
    let mut builder = build::Builder::new(source, &streams);
    let (mut index, mut rewritten, mut aggregates) = (first, BTreeSet::new(), Vec::new());
    for group in certificate.instances[first..].chunk_by(|one, other| one.left == other.left) {
        let readers = group.iter().map(|instance| named(instance.right).filter(|_| instance.rule == RULE)).collect();
        let (Some(root), Some(readers)) = (named(group[0].left), readers) else {
            return Err(refuse(index, "its instances must come last, and name operators of the source"));
        };
        let tree = conditions.hoisted_tree(root, readers).map_err(|reason| refuse(index, reason))?;
        if !tree
            .parts
            .keys()
            .chain(&tree.batches)
            .chain(&tree.unions)
            .chain(tree.parts.is_empty().then_some(&tree.reader))
            .all(|id| rewritten.insert(*id))
        {
            return Err(refuse(index, "an operator belongs to two combiners"));
        }
        let names = (0..tree.operands.len().max(1)).map(|_| ticks.next().map(|tick| tick.name.as_str()));
        let names = names.map(|name| name.filter(|name| name.starts_with(suki_ir::combiner::TICK_PREFIX)));
        let names =
            names.collect::<Option<Vec<_>>>().ok_or_else(|| refuse(index, "the plan has no tick for the combiner"))?;
        builder.add(&tree, &names, &conditions.subset);
        aggregates.extend(tree.aggregates.iter().map(|aggregate| aggregate.id));
        rest.terms.truncate(group[0].left as usize);
        index += group.len();
    }
    let (mut program, changed, exits) = builder.finish();
    conditions.subset.restore_fold_types((source, &streams), &mut program);
    let inferred = well_formed::streams(Side::Source, &program, &vocabulary, &mut Memo::default())?;
    if aggregates.iter().any(|id| inferred[id.index()].element != streams[id.index()].element) {
        return Err(refuse(first, "the type of an aggregate changes"));
    }
    let (instances, written) = (index - first, source.operators.len());
    Ok(Some(Combined { program, certificate: rest, instances, written, changed, exits }))
}

impl Combined {
    /// Returns whether an operator of the rewritten source yields the same stream as in the source.
    pub fn is_unchanged(&self, id: OperatorId) -> bool {
        id.index() < self.written && !self.changed.contains(&id)
    }

    /// Checks that the partial results of each instance reach their aggregate in order, in a plan that is otherwise correct.
    ///
    /// Each channel keeps that order, but results that are spread over partitions and collected again lose it. A client's later
    /// elements could then take effect before its earlier ones.
    pub(crate) fn check_order(&self, plan: &Program) -> Result<(), Vec<Refusal>> {
        let readers = plan.consumers();
        let exits = self.certificate.origins.iter().filter(|origin| self.exits.contains(&origin.source));
        let mut open: Vec<(OperatorId, bool)> = exits.map(|origin| (origin.plan, false)).collect();
        while let Some((id, is_spread)) = open.pop() {
            for reader in &readers[id.index()] {
                let op = &plan.operator(*reader).op;
                match op.kind() {
                    Kind::Hop | Kind::Move if is_spread => {
                        let reason = "the partial results of one partition may overtake one another".into();
                        return Err(vec![Refusal::Operator { site: Site::of(Side::Plan, plan, *reader), reason }]);
                    }
                    Kind::Hop | Kind::Move => open.push((*reader, op.target().is_some_and(|to| plan.parts(to) > 1))),
                    Kind::Stateless | Kind::Ordered => open.push((*reader, is_spread)),
                    _ => {}
                }
            }
        }
        Ok(())
    }
}

struct Conditions<'a> {
    source: &'a Program,
    streams: &'a [Stream],
    readers: Vec<Vec<OperatorId>>,
    subset: Subset,
    closedness: Vec<Closedness>,
    first_elements: BTreeSet<OperatorId>,
    /// The ends and the streams of each bundle.
    synchronized: Vec<(Vec<OperatorId>, BTreeSet<OperatorId>)>,
}

type Checked<T> = Result<T, &'static str>;

fn require(holds: bool, otherwise: &'static str) -> Checked<()> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// Requires a result type whose order and equality are derived, and so obey their laws.
fn is_lawful(subset: &Subset, stream: &Stream) -> Checked<()> {
    let hashable = subset.over(&stream.element).hashable(&Value::Element);
    require(hashable.is_ok(), "the partial results have a type that is unknown, or has comparisons of its own")
}

/// Requires that the partial results of the aggregate `id` can be merged. `key` is the closure of the `key_by` that it reads.
fn mergeable<'a>(
    (source, streams): (&'a Program, &[Stream]),
    subset: &Subset,
    id: OperatorId,
    key: Option<&'a Closure>,
) -> Checked<Aggregate<'a>> {
    const NOT_MERGEABLE: &str = "the step is not known to give the same result for partial results";
    const MAY_OVERFLOW: &str = "a partial sum of signed numbers may overflow where the program does not";
    is_lawful(subset, &streams[id.index()])?;
    let value = match (key, &streams[id.index()].element) {
        (Some(_), Ty::Tuple(pair)) if pair.len() == 2 => &pair[1],
        (Some(_), _) => return Err("a keyed aggregate yields no pairs"),
        (None, value) => value,
    };
    let sum = BTreeMap::from([(Vec::new(), Combine::Add)]);
    let fields = match &source.operator(id).op {
        Op::Max | Op::Min => None,
        Op::Reduce(step) => {
            require(subset.is_associative(step.text(), value, key.map(Closure::text)), NOT_MERGEABLE)?;
            require(!subset.partial_result_may_overflow(step.text(), value), MAY_OVERFLOW)?;
            None
        }
        Op::Count => Some((None, sum)),
        Op::Fold { init, step } => {
            let fields = subset.fold_merges(init.text(), step.text(), value).ok_or(NOT_MERGEABLE)?;
            require(!subset.partial_result_may_overflow(step.text(), value), MAY_OVERFLOW)?;
            Some(((fields != sum || *value != Ty::path("u64")).then_some(init), fields))
        }
        _ => return Err("it is no known aggregate"),
    };
    Ok(Aggregate { id, key, fields })
}

/// Returns the operators that compute the aggregate `id` of an epoch from partial results, in the order of the dataflow.
///
/// The first is the aggregate itself. Channels may lie anywhere between the second and the last.
pub fn in_epoch((source, streams): (&Program, &[Stream]), subset: &Subset, id: OperatorId) -> Checked<Vec<Op>> {
    let can_bind = build::PARAMETERS.iter().all(|name| subset.can_bind(name));
    require(can_bind, "an item of the program has the name of a parameter of the combiner")?;
    let written = source.operator(id);
    let input = *written.inputs.first().ok_or("it is no known aggregate")?;
    let key = match &source.operator(input).op {
        _ if streams[input.index()].shape == Shape::Collection => None,
        Op::KeyBy(key) => Some(key),
        _ => return Err("the keys of the aggregate are not known"),
    };
    Ok(build::chain(&written.op, &mergeable((source, streams), subset, id, key)?))
}

impl<'a> Conditions<'a> {
    fn part(&self, id: OperatorId) -> Checked<Part<'a>> {
        require(self.streams[id.index()].scope.is_none(), "the elements enter an epoch")?;
        match &self.source.operator(id).op {
            Op::Map(_) => Ok(Part::Map),
            Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) => Ok(Part::Selects),
            Op::KeyBy(key) => Ok(Part::Key(key)),
            Op::Batch(_) => Ok(Part::Batch),
            Op::Persist => Ok(Part::Persist),
            any_aggregate!() => Ok(Part::Aggregate),
            _ => Err("the elements also reach an operator that is no aggregate"),
        }
    }

    fn has_watermark(&self, id: OperatorId) -> Checked<()> {
        match &self.source.operator(id).op {
            Op::Join { until: Some(_) } | Op::Quorum { until: Some(_), .. } => Ok(()),
            _ => Err("it has no watermark"),
        }
    }

    fn is_closed(&self, id: OperatorId) -> Checked<()> {
        require(self.closedness[id.index()] != Closedness::Open, "the type of a stream depends on its readers")
    }

    fn tree(&self, root: OperatorId, mut open: Vec<OperatorId>) -> Checked<Tree<'a>> {
        let (source, stream) = (self.source, &self.streams[root.index()]);
        let batches = if stream.clock.is_some() { self.united_batches(root, &open)? } else { Vec::new() };
        let is_inside =
            stream.atomic.or(stream.scope).is_some() || source.location(stream.at).kind == LocationKind::External;
        require(!is_inside && stream.shape == Shape::Collection, "the stream is no collection outside ticks")?;
        require(!self.first_elements.contains(&root), "inputs could overtake recovered elements or a source_iter")?;
        require(
            open.iter().all(|id| source.operator(*id).inputs.last() == Some(&root)),
            "it does not read the stream",
        )?;
        self.is_closed(root)?;
        let can_bind = build::PARAMETERS.iter().all(|name| self.subset.can_bind(name));
        require(can_bind, "an item of the program has the name of a parameter of the combiner")?;
        let mut tree = Tree {
            root,
            reader: open[0],
            parts: BTreeMap::new(),
            aggregates: Vec::new(),
            batches,
            copied: None,
            is_at_sender: false,
            unions: Vec::new(),
            operands: Vec::new(),
        };
        if open.len() == 1 && self.has_watermark(tree.reader).is_ok() {
            is_lawful(&self.subset, stream)?;
            return self.keeps_paths_in_step(&tree).map(|()| tree);
        }
        require(stream.order == Order::None, "the stream is ordered")?;
        if let ([batch], None) = (&open[..], stream.clock)
            && let Some(aggregate) = self.behind_union(*batch)
        {
            self.operand(*batch, aggregate)?;
            tree.copied = Some(aggregate);
            return self.keeps_paths_in_step(&tree).map(|()| tree);
        }
        while let Some(id) = open.pop() {
            let part = self.part(id)?;
            require(id != root && tree.parts.insert(id, part).is_none(), "an operator is named twice")?;
            self.is_closed(id)?;
            if part != Part::Aggregate {
                open.extend(&self.readers[id.index()]);
            }
        }
        let with = |wanted: Part<'a>| tree.parts.iter().filter(move |(_, part)| **part == wanted).map(|(id, _)| *id);
        let aggregates: Vec<_> = with(Part::Aggregate).map(|id| self.aggregate(&tree, id)).collect::<Checked<_>>()?;
        require(!aggregates.is_empty(), "the stream reaches no aggregate")?;
        let adds_ticks = with(Part::Batch).any(|id| tree.is_filtered(source, id));
        require(!adds_ticks, "a tick would run although a filter has dropped all of its input")?;
        tree.aggregates = aggregates;
        require(!tree.is_packed(source) || self.subset.has_standard_vec(), "the program has a `Vec` of its own")?;
        self.keeps_paths_in_step(&tree).map(|()| tree)
    }

    fn aggregate(&self, tree: &Tree<'a>, id: OperatorId) -> Checked<Aggregate<'a>> {
        let key = match tree.before(self.source, id).next() {
            Some((_, Part::Key(key))) => Some(key),
            _ => None,
        };
        mergeable((self.source, self.streams), &self.subset, id, key)
    }

    /// Requires that a combiner on one path of a bundle lies on all of them.
    fn keeps_paths_in_step(&self, tree: &Tree<'a>) -> Checked<()> {
        let is_delayed =
            |id: &OperatorId| *id == tree.reader || tree.parts.contains_key(id) || tree.batches.contains(id);
        // An end is a `batch`, a `snapshot`, or an operator with a watermark.
        let is_covered = |end: &OperatorId| {
            let operator = self.source.operator(*end);
            let reads_aggregate = tree.parts.get(&operator.inputs[0]) == Some(&Part::Aggregate);
            operator.op.kind() == Kind::Boundary && (is_delayed(end) || reads_aggregate)
        };
        let mut touched = self.synchronized.iter().filter(|(ends, streams)| ends.iter().chain(streams).any(is_delayed));
        require(
            touched.all(|(ends, _)| ends.iter().all(is_covered)),
            "it delays only some paths that must stay in step",
        )
    }
}
