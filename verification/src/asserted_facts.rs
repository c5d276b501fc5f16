//! What a plan may say of its streams, and what it may not do twice although no oracle names it.

use crate::encode::{Encoding, View};
use crate::kernel::congruence::Congruence;
use crate::kernel::terms::{TermId, Terms};
use crate::operators::{Copies, properties};
use crate::refusal::{Refusal, Side, Site};
use std::collections::BTreeMap;
use suki_certificate::Logical;
use suki_ir::reach::reached;
use suki_ir::{ElementType, Fact, Kind, LocationId, LocationKind, Op, OperatorId};
use suki_subset::Subset;

/// Both programs under the equalities that the certificate proves.
pub struct Same<'a> {
    /// All terms.
    pub terms: &'a Terms,
    /// Which of them are equal.
    pub classes: Congruence<'a>,
    /// The source.
    pub source: &'a View<'a>,
    /// The plan.
    pub plan: &'a View<'a>,
    /// What the source means.
    pub logic: &'a Encoding,
    /// What the plan means.
    pub planned: &'a Encoding,
}

/// Refuses facts and types that the source does not state of the same stream, and copies of what depends on timing.
pub fn check(mut same: Same<'_>, subset: &Subset) -> Vec<Refusal> {
    let (source, plan) = (same.source.program, same.plan.program);
    let mut refusals = Vec::new();
    for id in plan.operator_ids() {
        for fact in plan.operator(id).facts.iter().filter(|fact| is_binding(fact)) {
            let stated = |of: &OperatorId| match fact {
                // So is every input that has no fixed address.
                Fact::Routed if source.hop_of(*of, fact) == Some(*of) => source.is_routed(*of),
                _ => source.operator(*of).facts.contains(fact),
            };
            let streams: Vec<TermId> =
                source.operator_ids().filter(stated).map(|of| same.logic.terms[of.index()]).collect();
            let own = same.bag(same.planned.terms[id.index()]);
            if !streams.into_iter().any(|stream| same.bag(stream) == own) {
                let site = Site::of(Side::Plan, plan, id);
                let reason = "states a fact that the source does not state of this stream".into();
                refusals.push(Refusal::Operator { site, reason });
            }
        }
    }
    refusals.extend(types(&mut same));
    refusals.extend(copies(&mut same));
    refusals.extend(messages(&mut same, subset));
    refusals
}

/// A stream whose type the source writes down has no other type in the plan.
fn types(same: &mut Same<'_>) -> Vec<Refusal> {
    let (source, plan) = (same.source.program, same.plan.program);
    let mut written: BTreeMap<TermId, Vec<&ElementType>> = BTreeMap::new();
    for id in source.operator_ids() {
        if let Some(annotation) = &source.operator(id).annotation {
            written.entry(same.bag(same.logic.terms[id.index()])).or_default().push(annotation);
        }
    }
    let mut refusals = Vec::new();
    for id in plan.operator_ids() {
        let Some(annotation) = &plan.operator(id).annotation else { continue };
        let stream = same.bag(same.planned.terms[id.index()]);
        if written.get(&stream).is_some_and(|types| !types.contains(&annotation)) {
            let reason = "has another type than the source gives this stream".into();
            refusals.push(Refusal::Operator { site: Site::of(Side::Plan, plan, id), reason });
        }
    }
    refusals
}

/// Whether generated code or placement relies on the fact; estimates are nobody's premise.
fn is_binding(fact: &Fact) -> bool {
    matches!(fact, Fact::Fd { .. } | Fact::Unique(_) | Fact::Routed)
}

/// Two copies of a watermark might disagree, because its result depends on arrival times. Two copies of an `ask` would repeat requests.
fn copies(same: &mut Same<'_>) -> Vec<Refusal> {
    let mut left: BTreeMap<TermId, usize> = BTreeMap::new();
    let (source, plan) = (same.source.program, same.plan.program);
    for id in source.operator_ids().filter(|id| depends_on_timing(&source.operator(*id).op)) {
        *left.entry(same.classes.class(same.logic.terms[id.index()])).or_default() += 1;
    }
    let mut refusals = Vec::new();
    for id in plan.operator_ids().filter(|id| depends_on_timing(&plan.operator(*id).op)) {
        let class = same.classes.class(same.planned.terms[id.index()]);
        match left.get_mut(&class) {
            Some(copies) if *copies > 0 => *copies -= 1,
            _ => {
                let reason = match suki_ir::ask::is_ask(&plan.operator(id).op) {
                    true => "another program is asked oftener than in the source".into(),
                    false => "a watermark is read oftener than in the source".into(),
                };
                refusals.push(Refusal::Operator { site: Site::of(Side::Plan, plan, id), reason });
            }
        }
    }
    refusals
}

fn depends_on_timing(op: &Op) -> bool {
    properties(op).copies == Copies::Differ || suki_ir::ask::is_ask(op)
}

/// A sender that crashes may deliver only one of two copies of a message. So no stream is sent twice, and no two hops stand for one that the
/// source has. If the source sends a stream twice, a plan may merge the copies. It may keep both only if it is the source itself, in which
/// each copy has its own readers: equal terms would not show that readers have changed places.
///
/// A client may send copies if a lone one is harmless.
fn messages(same: &mut Same<'_>, subset: &Subset) -> Vec<Refusal> {
    let (source, plan) = (same.source, same.plan);
    if source.program == plan.program {
        return Vec::new();
    }
    let (mut hops, mut sent) = (BTreeMap::new(), BTreeMap::<TermId, Vec<OperatorId>>::new());
    for id in source.program.operator_ids() {
        let Some(ends) = ends(source, id) else { continue };
        *hops.entry(ends).or_insert(0) += 1;
    }
    let mut refusals = Vec::new();
    for id in plan.program.operator_ids() {
        let Some(ends) = ends(plan, id) else { continue };
        let copies = sent.entry(same.bag(same.planned.terms[id.index()])).or_default();
        copies.push(id);
        let left = hops.entry(ends).or_insert(0);
        let is_allowed = match source.program.location(ends.0).kind == LocationKind::External {
            true => copies.len() == 1 || are_independent(plan, subset, copies),
            false => copies.len() == 1 && *left > 0,
        };
        if !is_allowed {
            let reason = "sends a message oftener than the source: of two copies one may be lost".into();
            refusals.push(Refusal::Operator { site: Site::of(Side::Plan, plan.program, id), reason });
            continue;
        }
        *left -= 1;
    }
    refusals
}

/// Returns whether each element has an effect behind only one of several copies of a hop, or whether no copy leads to any state.
fn are_independent(plan: &View<'_>, subset: &Subset, copies: &[OperatorId]) -> bool {
    let (readers, op) = (plan.program.consumers(), |id: OperatorId| &plan.program.operator(id).op);
    let is_stateless = |id: OperatorId| {
        matches!(op(id).kind(), Kind::Stateless | Kind::Hop | Kind::Move | Kind::Sink) || op(id).name() == "union"
    };
    if reached(copies.iter().copied(), |id| readers[id.index()].clone()).into_iter().all(is_stateless) {
        return true;
    }
    // Each copy may first pass the same `map`.
    let mut streams = copies.to_vec();
    loop {
        let only = |id: &OperatorId| <[_; 1]>::try_from(&readers[id.index()][..]).ok().map(|[reader]| reader);
        let next: Option<Vec<OperatorId>> = streams.iter().map(only).collect();
        match next.filter(|next| next.iter().all(|id| op(*id).name() == "map" && op(*id) == op(next[0]))) {
            Some(next) => streams = next,
            None => break,
        }
    }
    let filters = subset.over(&plan.streams[streams[0].index()].element);
    let exclude = |one: &OperatorId, other: &OperatorId| {
        let mut pairs =
            readers[one.index()].iter().flat_map(|it| readers[other.index()].iter().map(move |to| (it, to)));
        pairs.all(|(one, other)| filters.are_exclusive(op(*one), op(*other)))
    };
    streams.iter().enumerate().all(|(position, one)| streams[..position].iter().all(|other| exclude(one, other)))
}

/// Returns the source's locations that a hop leads from and to, if they can fail separately.
fn ends(view: &View<'_>, id: OperatorId) -> Option<(LocationId, LocationId)> {
    let operator = view.program.operator(id);
    let domain = |id: OperatorId| view.domains[view.streams[id.index()].at.index()];
    let (from, to) = (domain(*operator.inputs.first()?), domain(id));
    (operator.op.kind() == Kind::Hop && from != to).then_some((from, to))
}

impl Same<'_> {
    /// The class of a stream, whether or not its order is forgotten: facts speak of elements.
    pub fn bag(&mut self, term: TermId) -> TermId {
        match (self.terms.head(term), self.terms.children(term)) {
            (Logical::Forget, [ordered]) => self.classes.class(*ordered),
            _ => self.classes.class(term),
        }
    }
}
