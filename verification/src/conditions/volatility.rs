//! The streams of lazy locations that need not survive a crash are the same in a plan as in its source.
//!
//! A stream that becomes volatile is no longer logged, and a state that stops being volatile is restored. Two conditions exclude both.
//! Every operator that is not stateless is volatile exactly if the equal operators of the source are. And wherever volatile elements
//! join others, they are those of a stream that does so in the source.

use crate::asserted_facts::Same;
use crate::encode::{Encoding, View};
use crate::kernel::terms::TermId;
use crate::operators::{Beats, TermKind, properties};
use crate::refusal::{Refusal, Side, Site};
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Fact, OperatorId};

/// Refuses the operators of the plan whose volatility the source does not justify.
pub fn changed_volatility(same: &mut Same<'_>) -> Vec<Refusal> {
    let (source, plan) = (Volatility::of(same.source), Volatility::of(same.plan));
    // A source may mark only one of two equal streams, which their class cannot tell apart.
    if source.lazy().next().is_none() || same.source.program.operators == same.plan.program.operators {
        return Vec::new();
    }
    let (logic, planned) = (same.logic, same.planned);
    let mut class = |encoding: &Encoding, id: OperatorId| same.bag(encoding.terms[id.index()]);
    let mut stated: BTreeMap<TermId, BTreeSet<bool>> = BTreeMap::new();
    for id in source.lazy() {
        stated.entry(class(logic, id)).or_default().insert(source.is_volatile(id));
    }
    let joining: BTreeSet<TermId> = source.joining().into_iter().map(|id| class(logic, id)).collect();
    let differs = |class: TermId, is_volatile: bool| stated.get(&class).is_some_and(|all| all.contains(&!is_volatile));
    let mut wrong: BTreeSet<OperatorId> = BTreeSet::new();
    for id in plan.lazy().filter(|id| !matches!(plan.kind(*id), TermKind::Stateless | TermKind::Union | TermKind::Move))
    {
        wrong.extend(differs(class(planned, id), plan.is_volatile(id)).then_some(id));
    }
    for id in plan.joining() {
        let class = class(planned, id);
        wrong.extend((!joining.contains(&class) || differs(class, true)).then_some(id));
    }
    let refusal = |id: OperatorId| {
        let reason =
            if plan.is_volatile(id) { "is volatile, unlike in the source" } else { "is volatile only in the source" };
        Refusal::Operator { site: Site::of(Side::Plan, plan.view.program, id), reason: reason.into() }
    };
    wrong.into_iter().map(refusal).collect()
}

/// The volatile streams of one program.
pub(super) struct Volatility<'a> {
    view: &'a View<'a>,
    /// By operator: whether an element can reach it from a hop or a source other than a timer, without passing a mark.
    is_lasting: Vec<bool>,
}

impl<'a> Volatility<'a> {
    pub(super) fn of(view: &'a View<'a>) -> Self {
        let mut found = Self { view, is_lasting: vec![false; view.streams.len()] };
        let enters = |id: &OperatorId| match found.kind(*id) {
            TermKind::Hop => true,
            kind => kind == TermKind::Source && properties(&view.program.operator(*id).op).beats != Beats::Begin,
        };
        let mut open: Vec<OperatorId> = found.lazy().filter(enters).collect();
        let consumers = if open.is_empty() { Vec::new() } else { view.program.consumers() };
        while let Some(id) = open.pop() {
            if !found.is_marked(id) && !std::mem::replace(&mut found.is_lasting[id.index()], true) {
                open.extend(consumers[id.index()].iter().filter(|reader| found.stays(**reader)));
            }
        }
        found
    }

    /// Returns the operators whose results are at lazy locations.
    fn lazy(&self) -> impl Iterator<Item = OperatorId> + '_ {
        let View { program, streams, .. } = self.view;
        program.operator_ids().filter(|id| program.location(program.root_of(streams[id.index()].at)).wishes.lazy)
    }

    fn kind(&self, id: OperatorId) -> TermKind {
        properties(&self.view.program.operator(id).op).term
    }

    /// Returns whether an operator's result is in the fault domain of its inputs.
    fn stays(&self, id: OperatorId) -> bool {
        !matches!(self.kind(id), TermKind::Hop | TermKind::Sink)
    }

    fn is_marked(&self, id: OperatorId) -> bool {
        self.view.program.operator(id).facts.contains(&Fact::Volatile)
    }

    pub(super) fn is_volatile(&self, id: OperatorId) -> bool {
        !self.is_lasting[id.index()]
    }

    /// Returns the volatile streams that other operators read. Plans regroup unions and add exchanges, so these do not count.
    fn joining(&self) -> BTreeSet<OperatorId> {
        let inputs = |id: OperatorId| self.view.program.operator(id).inputs.iter().copied();
        let (consumers, is_union) =
            (self.view.program.consumers(), |id: &OperatorId| self.kind(*id) == TermKind::Union);
        // The operands of a marked union join nothing that lasts, in whichever order a plan unites them.
        let is_absorbed = |id: OperatorId| {
            let only = |id: &OperatorId| <[_; 1]>::try_from(&consumers[id.index()][..]).ok().map(|[reader]| reader);
            std::iter::successors(Some(id), only).take_while(is_union).any(|id| self.is_marked(id))
        };
        let readers = self.lazy().filter(|id| !self.is_volatile(*id) && self.stays(*id) && !is_absorbed(*id));
        let mut open: Vec<OperatorId> = readers.flat_map(inputs).filter(|input| self.is_volatile(*input)).collect();
        let (mut seen, mut found) = (BTreeSet::new(), BTreeSet::new());
        while let Some(id) = open.pop() {
            if self.is_marked(id) || !matches!(self.kind(id), TermKind::Union | TermKind::Move) {
                found.insert(id);
            } else if seen.insert(id) {
                open.extend(inputs(id));
            }
        }
        found
    }
}
