//! State that is never freed: joins that must remember every key, quorums that may still get votes, and all that `unique`
//! has seen.

use super::graph::Graph;
use super::key::Keys;
use super::memo::Memo;
use super::place::{Clock, Place};
use super::vocabulary::Vocabulary;
use super::{element, growth, place, watermark};
use crate::{Code, Diagnostic, Kind, LocationKind, Op, Operator, OperatorId, Program, Ty};
use std::collections::HashSet;

/// Operators that the search for a cycle looks at.
const COME_BACK_STEPS_MAX: usize = 1_000;

/// The results of earlier passes.
pub(super) struct Known<'a> {
    pub graph: &'a Graph<'a>,
    pub vocabulary: &'a Vocabulary,
    pub places: &'a [Place],
    pub types: &'a [Ty],
    pub keys: &'a Keys,
}

/// Warns of operators whose state only grows, unless the name of their `let` begins with `_`.
pub(super) fn check(known: &Known, broken: &[bool]) -> Vec<Diagnostic> {
    let sound = known.graph.program.operator_ids().filter(|id| !broken[id.index()]);
    let warning = |id| unbounded(known, id).or_else(|| growth::check(known, id));
    sound.filter_map(|id| warning(id).filter(|_| !known.graph.is_meant(id))).collect()
}

/// Returns whether `found` warns of a growing `scan` or `unique`. Only the author of that operator can fix it, whereas a fact about
/// the input may bound a join or quorum. Such a warning is therefore not shown for a protocol of the library.
pub fn is_own_growth(program: &Program, found: &Diagnostic) -> bool {
    let is_there =
        |operator: &Operator| operator.span == found.span && matches!(operator.op, Op::Scan { .. } | Op::Unique);
    found.code == Code::Unbounded && program.operators.iter().any(is_there)
}

fn unbounded(known: &Known, id: OperatorId) -> Option<Diagnostic> {
    let Known { graph, places, keys, .. } = known;
    match &graph.op(id).op {
        Op::Join { until: None } if !is_inside(places, id) => join(graph, keys, id),
        Op::CrossProduct if !is_inside(places, id) => Some(cross_product(graph, id)),
        Op::Quorum { until: None, members, .. } => quorum(known, id, *members),
        Op::Unique if !is_inside(places, id) => unique(known, id),
        _ => None,
    }
}

/// In a tick nothing is kept for the next.
pub(super) fn is_inside(places: &[Place], id: OperatorId) -> bool {
    matches!(places[id.index()].clock, Clock::Inside(_))
}

/// A join frees a pair when it matches, if no other can come with its key.
fn join(graph: &Graph, keys: &Keys, id: OperatorId) -> Option<Diagnostic> {
    let repeating = graph.inputs(id).find(|side| !keys.are_unique(*side, "0"))?;
    let side = graph.describe(repeating);
    let (cause, fix) = if keys.has_retries(repeating) {
        (format!("clients may retry the elements of {side}"), "remove the retries with `.unique()`")
    } else if let Some(flaw) = keys.loss_before(graph, repeating) {
        (
            format!("a channel before {side} may change a unique key: {flaw}"),
            "declare `#[unique(..)]` behind the channel",
        )
    } else {
        (format!("the keys of {side} are not declared unique"), "declare `#[unique(..)]` where the key originates")
    };
    Some(
        Diagnostic::new(
            Code::Unbounded,
            graph.span(id),
            format!("`join` grows without bound: {side} may repeat a key"),
        )
        .label("retains every element")
        .note(graph.span(repeating), cause)
        .help(format!("{fix}, or add `.until(watermark, |key| ..)`")),
    )
}

/// A pair may come with any element to come.
fn cross_product(graph: &Graph, id: OperatorId) -> Diagnostic {
    Diagnostic::new(Code::Unbounded, graph.span(id), "`cross_product` grows without bound")
        .label("retains every element of both inputs")
        .help("compute the product in a tick, or `join` by a key")
}

/// Whether the operator is a quorum that may free a key once all members have voted for it. A second round of votes would emit
/// the key again, so there must be none, or no reader may notice it.
fn quorum_frees(known: &Known, id: OperatorId) -> bool {
    let Known { graph, vocabulary, keys, types, .. } = known;
    let Op::Quorum { key, members: wanted, .. } = &graph.op(id).op else { return false };
    let Some(votes) = graph.input(id, 0) else { return false };
    let Some((_, LocationKind::Cluster { members, .. })) = graph.sender(&types[votes.index()]) else { return false };
    wanted >= members && (keys.votes_once(graph, vocabulary, types, id, key) || ignores_copies(known, id))
}

/// Returns whether an operator turns the copy of an element into a copy of its results.
fn passes_copies(op: &Op) -> bool {
    matches!(op.kind(), Kind::Stateless | Kind::Move) && *op != Op::Union
}

/// By operator: whether its result may have copies although all facts are true, because a quorum frees keys for which members may
/// vote again. Such copies end in joins that free their pairs. Retries count too, if the author has accepted that no fact declares them.
pub fn streams_with_copies(program: &Program) -> Vec<bool> {
    let repeating = by_operator(program, |known @ Known { graph, vocabulary, keys, types, .. }, id| {
        let Op::Quorum { key, .. } = &graph.op(id).op else { return false };
        quorum_frees(known, id) && !keys.votes_once(graph, vocabulary, types, id, key)
    });
    let graph = Graph::of(program);
    let readers = |id| graph.consumers(id).iter().copied().filter(|reader| passes_copies(&graph.op(*reader).op));
    let copies = crate::reach::marked(program, program.operator_ids().filter(|id| repeating[id.index()]), readers);
    copies.into_iter().zip(super::retries::undeclared_retries(&graph)).map(|(copy, retry)| copy || retry).collect()
}

/// Whether all elements of a stream end in joins that free their pairs: a copy finds its partner gone.
fn ignores_copies(Known { graph, places, keys, .. }: &Known, id: OperatorId) -> bool {
    let passes = |id: OperatorId| passes_copies(&graph.op(id).op);
    // A partner that comes from a quorum as well may come twice itself.
    let is_single = |side: OperatorId| {
        let before = std::iter::successors(Some(side), |id| graph.input(*id, 0).filter(|_| passes(*id)));
        let first = before.take(COME_BACK_STEPS_MAX).last();
        first.is_some_and(|first| !passes(first) && !matches!(graph.op(first).op, Op::Quorum { .. }))
    };
    let absorbs = |stream: OperatorId, join: OperatorId| {
        let sides: Vec<OperatorId> = graph.inputs(join).collect();
        matches!(graph.op(join).op, Op::Join { .. })
            && !is_inside(places, join)
            && sides.get(2) != Some(&stream)
            && sides.iter().take(2).all(|side| keys.are_unique(*side, "0"))
            && sides.iter().take(2).any(|side| is_single(*side))
    };
    let (mut open, mut seen) = (vec![id], HashSet::new());
    while let Some(stream) = open.pop() {
        for reader in graph.consumers(stream) {
            if !passes(*reader) && !absorbs(stream, *reader) {
                return false;
            }
            open.extend(Some(*reader).filter(|reader| passes(*reader) && seen.insert(*reader)));
        }
    }
    true
}

/// A quorum retains a key as long as more votes for it may come.
fn quorum(known: &Known, id: OperatorId, wanted: u32) -> Option<Diagnostic> {
    let (graph, votes) = (known.graph, known.graph.input(id, 0)?);
    let (name, LocationKind::Cluster { members, .. }) = graph.sender(&known.types[votes.index()])? else { return None };
    if wanted >= *members {
        let message = format!("`quorum` grows without bound: a member of `{name}` may vote twice for a key");
        return (wanted == *members && !quorum_frees(known, id)).then(|| {
            Diagnostic::new(Code::Unbounded, graph.span(id), message)
                .label("retains every key")
                .help("declare `#[unique(..)]` where the key originates, or add `.until(watermark, |key| ..)`")
        });
    }
    let message = format!(
        "`quorum` grows without bound: it waits for {wanted} of {members} votes, and the other members of `{name}` vote later"
    );
    Some(
        Diagnostic::new(Code::Unbounded, graph.span(id), message)
            .label("retains every key")
            .help(watermark::quorum_help(graph, known.places, [id, votes], &known.types[id.index()])),
    )
}

/// Elements that name their request are new with each request. Values are not: a set of them may be what the program is for.
/// Neither is what flows round in a cycle: it must know all that has been round.
fn unique(Known { graph, vocabulary, keys, types, .. }: &Known, id: OperatorId) -> Option<Diagnostic> {
    let input = graph.input(id, 0)?;
    let names_request = keys.are_different(input) || growth::names_client(vocabulary, &types[input.index()]);
    if !names_request || comes_back(graph, id) {
        return None;
    }
    let stream = graph.describe(input);
    let message =
        format!("`unique` grows with each request: the elements of {stream} are distinct, except for retries");
    Some(Diagnostic::new(Code::Unbounded, graph.span(id), message).label("retains every element").help(
        "free old elements with `.unique().until(watermark, |element| ..)`, or prefix the name of the `let` with `_`",
    ))
}

/// Whether what the operator yields leads to it again; also where too much depends on it to know.
fn comes_back(graph: &Graph, id: OperatorId) -> bool {
    let mut seen = HashSet::new();
    let mut reached = graph.consumers(id).to_vec();
    while let Some(next) = reached.pop() {
        if next == id || seen.len() > COME_BACK_STEPS_MAX {
            return true;
        }
        if seen.insert(next) {
            reached.extend(graph.consumers(next));
        }
    }
    false
}

fn join_frees(Known { graph, keys, .. }: &Known, id: OperatorId) -> bool {
    matches!(graph.op(id).op, Op::Join { .. }) && graph.inputs(id).take(2).all(|side| keys.are_unique(side, "0"))
}

/// By operator: whether it is a join that frees a pair when it matches, since no other can come with its key.
pub fn joins_that_free(program: &Program) -> Vec<bool> {
    by_operator(program, join_frees)
}

/// By operator: whether it is a join that frees its pairs, or a quorum that frees a key once all members have voted for it.
pub fn operators_that_free(program: &Program) -> Vec<bool> {
    by_operator(program, |known, id| join_frees(known, id) || quorum_frees(known, id))
}

/// By operator: whether it remembers all that comes, or all keys, for ever. That of `unique` is what it is for; of others there
/// is a warning.
pub fn keeps_all(program: &Program) -> Vec<bool> {
    by_operator(program, |known, id| {
        let is_unique = known.graph.op(id).op == Op::Unique && !is_inside(known.places, id);
        is_unique || unbounded(known, id).is_some()
    })
}

/// Returns for each operator whether it is a `unique` whose input has no duplicates, so that a plan may remove it.
pub fn redundant_uniques(program: &Program) -> Vec<bool> {
    by_operator(program, |Known { graph, keys, .. }, id| {
        graph.op(id).op == Op::Unique
            && graph.input(id, 0).is_some_and(|it| keys.are_different(it) && !keys.has_retries(it))
    })
}

fn by_operator(program: &Program, is: impl Fn(&Known, OperatorId) -> bool) -> Vec<bool> {
    let graph = Graph::of(program);
    let vocabulary = Vocabulary::of(program);
    let places = place::places(&graph);
    let broken = vec![false; places.len()];
    let (types, _) = element::elements(&graph, &vocabulary, &mut Memo::default(), &places, &broken);
    let keys = Keys::of(&graph, &vocabulary, &places, &types);
    let known = Known { graph: &graph, vocabulary: &vocabulary, places: &places, types: &types, keys: &keys };
    program.operator_ids().map(|id| is(&known, id)).collect()
}
