//! The conditions that prevent a combiner, for explanations.

use super::{Finder, NAME, Scope};
use crate::language::condition::Conditions;
use crate::{Certificate, Logical};
use std::collections::BTreeSet;
use suki_ir::{OperatorId, Program, Stream};
use suki_subset::Unknown;

/// A condition of combiners that an aggregate does not meet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    ResultType,
    ElementType,
    Keyed,
    NoMerge,
    FoldStep,
    InitialValue,
    ReduceStep,
    ChangesKey,
    SignedSum,
    Compiled,
    Path,
    Rare,
    Ordered,
    FilteredBatch,
    TooMany,
    Names,
    FirstElements,
    SenderOrder,
    /// It meets all conditions.
    NoGain,
}

pub(super) fn require(holds: bool, otherwise: Obstacle) -> Result<(), Obstacle> {
    if holds { Ok(()) } else { Err(otherwise) }
}

impl Obstacle {
    /// Returns the reason, as a predicate of the aggregate, and a fix.
    fn reason_and_fix(self) -> (&'static str, &'static str) {
        match self {
            Obstacle::ResultType => (
                "has a result whose type is not known, or could not be a key",
                "annotate its `let` with the type, or use a suffix, as in `0u64`; use only integers, and options, tuples or structs of \
                 them with derived equality",
            ),
            Obstacle::ElementType => {
                ("reads a stream whose type is not known", "annotate the `let` of that stream with its type")
            }
            Obstacle::Keyed => {
                ("reads a keyed stream that does not come directly from `key_by`", "put `key_by` right before it")
            }
            Obstacle::NoMerge => {
                ("has no operation that merges partial results", "use `count`, `max`, `min`, `fold` or `reduce`")
            }
            Obstacle::FoldStep => (
                "has a step that is not known to only update its fields, each by one associative operation",
                "use `+=`, `|=`, `&=`, `^=`, `max` or `min` with operands and conditions that do not read the accumulator, and \
                 do not define these operations in the program",
            ),
            Obstacle::InitialValue => (
                "has an initial value that is not known to be zero, which every partial result would include again",
                "start from a literal zero, and apply the initial value in a later `map`",
            ),
            Obstacle::ReduceStep => (
                "has a step that is not known to be associative",
                "combine each integer field once with the same field of the other argument, or select one argument by a \
                 comparison, and do not define these operations in the program",
            ),
            Obstacle::ChangesKey => {
                ("has a step that may change its key", "use fields as the key, and leave them unchanged in the step")
            }
            Obstacle::SignedSum => (
                "adds signed numbers, whose partial sum may overflow although the whole sum does not",
                "use `wrapping_add`, or add the positive and the negative numbers in two unsigned fields",
            ),
            Obstacle::Compiled => (
                "needs a new closure or a signed sum in its combiner, which a program in Rust cannot get",
                "use one aggregate for each stream, no filter inside the tick, and unsigned sums in a plain tuple or struct",
            ),
            Obstacle::Path => (
                "reads its stream through an operator that a combiner cannot pass, or whose results have another reader",
                "give it its own `batch`, followed only by `map`, `filter`, `filter_map`, `flat_map`, `key_by` and `persist` \
                 with known types",
            ),
            Obstacle::Rare => {
                ("reads a stream with too few elements to combine", "declare a higher `#[rate]`, if it holds")
            }
            Obstacle::Ordered => ("reads an ordered stream", "add `.unordered()` to that stream"),
            Obstacle::FilteredBatch => (
                "shares its stream with a `batch` behind a filter, whose tick would run for batches without elements",
                "filter the stream once for all of its aggregates, or after the `batch`",
            ),
            Obstacle::TooMany => ("is one of more than eight aggregates of one stream", "merge some into one `fold`"),
            Obstacle::Names => (
                "is in a program that redefines a name that combiners use",
                "rename items called `partial`, `merged`, `packed`, `key` or `Vec`, and do not import `*` from other crates",
            ),
            Obstacle::FirstElements => (
                "reads items of a `source_iter` or recovered elements, which must be handled before any input",
                "aggregate those elements separately",
            ),
            Obstacle::SenderOrder => (
                "is read in a tick that its stream also enters by another path, in the order of each sender",
                "give the queries their own input, or add `.unordered()` before the paths part",
            ),
            Obstacle::NoGain => (
                "can have a combiner, but no better plan with one was found",
                "check the `#[rate]` of its input and of its readers, or allow more machines",
            ),
        }
    }
}

/// Returns whether one of the [`obstacles`] only reports that a possible combiner was not chosen.
pub fn was_not_chosen(cause: &Unknown) -> bool {
    cause.reason == Obstacle::NoGain.reason_and_fix().0
}

/// Lists the aggregates of busy streams that have no combiner in the plan of `certificate`, each with the reason.
pub fn obstacles(
    program: &Program,
    streams: &[Stream],
    scope: Scope<'_>,
    certificate: &Certificate,
) -> Vec<(OperatorId, Unknown)> {
    let instances = certificate.instances.iter().filter(|instance| instance.rule == NAME);
    let combined: BTreeSet<OperatorId> = instances
        .filter_map(|instance| match certificate.terms.get(instance.right as usize)?.head {
            Logical::Source { origin, .. } => Some(origin),
            _ => None,
        })
        .collect();
    let finder = Finder::new(program, streams, scope);
    let (found, merges) = (finder.find(Conditions::all()), finder.merges());
    let (combinable, first) = (finder.combinable(&merges), finder.first_elements());
    let check = |id: OperatorId| {
        let before = |id: &OperatorId| combinable.contains(id).then(|| finder.input(*id));
        let path = || std::iter::successors(Some(id), before).take(program.operators.len());
        if path().any(|id| combined.contains(&id)) {
            return Ok(());
        }
        require(!found.iter().any(|combiner| combiner.aggregates.contains_key(&id)), Obstacle::NoGain)?;
        finder.merge(id)?;
        let root = path().skip(1).find(|id| finder.is_free(*id)).ok_or(Obstacle::Path)?;
        finder.tree(root, &combinable, &merges)?;
        require(finder.can_bind_parameters(), Obstacle::Names)?;
        Err(if first.contains(&root) { Obstacle::FirstElements } else { Obstacle::SenderOrder })
    };
    let described = |id: OperatorId| {
        let (reason, fix) = check(id).err()?.reason_and_fix();
        Some((id, Unknown { expression: finder.op(id).name().into(), reason, fix }))
    };
    finder.aggregates().filter(|id| (scope.is_busy)(finder.input(*id))).filter_map(described).collect()
}
