//! Conditions that equality of terms does not imply, because terms have no types, encodings, panics or memory.
//!
//! The theorems assume that an operator is one total function wherever it stands, and that a hop changes no value. `types`, `panics` and
//! `encoding` discharge these hypotheses; `memory` checks that a plan frees what its source frees, and `disclosure` that it sends no
//! other data. All of them compare streams that the certificate proves to have the same elements, in any order.

mod disclosure;
mod encoding;
mod memory;
mod panics;
pub(crate) mod types;

use crate::encode::{Encoding, View};
use crate::kernel::congruence::Congruence;
use crate::kernel::terms::{TermId, Terms};
use crate::refusal::{Refusal, Side, Site};
use rustc_hash::FxHashMap;
use suki_certificate::{Certificate, Logical};
use suki_ir::OperatorId;

/// One program, with the class of each of its streams.
struct Classified<'a> {
    view: &'a View<'a>,
    classes: Vec<TermId>,
    members: FxHashMap<TermId, Vec<OperatorId>>,
}

impl<'a> Classified<'a> {
    fn of(view: &'a View<'a>, encoding: &Encoding, classes: &[TermId]) -> Self {
        let classes: Vec<TermId> = encoding.terms.iter().map(|term| classes[term.index()]).collect();
        let mut members: FxHashMap<TermId, Vec<OperatorId>> = FxHashMap::default();
        for (id, class) in view.program.operator_ids().zip(&classes) {
            members.entry(*class).or_default().push(id);
        }
        Self { view, classes, members }
    }

    /// Returns the operators that yield the streams of a class.
    fn members(&self, class: TermId) -> &[OperatorId] {
        self.members.get(&class).map_or(&[], Vec::as_slice)
    }

    fn refusal(&self, id: OperatorId, reason: impl Into<String>) -> Refusal {
        Refusal::Operator { site: Site::of(self.view.side, self.view.program, id), reason: reason.into() }
    }
}

/// An instance of a rule, with its position in the certificate.
struct Instance<'a> {
    index: usize,
    rule: &'a str,
    sides: [TermId; 2],
}

impl Instance<'_> {
    fn refusal(&self, reason: impl Into<String>) -> Refusal {
        Refusal::Instance { index: self.index, rule: self.rule.to_string(), reason: reason.into() }
    }
}

/// Both programs under the equalities of a certificate, with orders ignored.
pub struct Compared<'a> {
    terms: &'a Terms,
    /// The class of each term.
    classes: Vec<TermId>,
    source: Classified<'a>,
    plan: Classified<'a>,
    certificate: &'a Certificate,
    instances: Vec<Instance<'a>>,
}

impl<'a> Compared<'a> {
    /// Classifies all streams. `table` has the terms of the certificate, and `equalities` those of its instances that hold.
    pub fn new(
        (source, logic): (&'a View<'a>, &Encoding),
        (plan, planned): (&'a View<'a>, &Encoding),
        (terms, table): (&'a Terms, &[TermId]),
        certificate: &'a Certificate,
        equalities: &[(TermId, TermId)],
    ) -> Result<Self, Refusal> {
        let forgotten = terms.ids().filter_map(|term| match (terms.head(term), terms.children(term)) {
            (Logical::Forget, [ordered]) => Some((term, *ordered)),
            _ => None,
        });
        let mut congruence =
            Congruence::close(terms, &forgotten.chain(equalities.iter().copied()).collect::<Vec<_>>())?;
        let classes: Vec<TermId> = terms.ids().map(|term| congruence.class(term)).collect();
        let instances = certificate.instances.iter().enumerate().filter_map(|(index, instance)| {
            let sides = [*table.get(instance.left as usize)?, *table.get(instance.right as usize)?];
            Some(Instance { index, rule: &instance.rule, sides })
        });
        let (source, plan) = (Classified::of(source, logic, &classes), Classified::of(plan, planned, &classes));
        Ok(Self { terms, classes, source, plan, certificate, instances: instances.collect() })
    }

    /// Returns everything that changes a type, an encoding or the memory that is freed.
    pub fn check(&self) -> Vec<Refusal> {
        let mut refusals = self.check_encoding();
        // The program itself keeps its types and its memory, whatever the certificate says.
        if self.source.view.program != self.plan.view.program || !self.instances.is_empty() {
            refusals.extend(self.check_types());
            refusals.extend(self.check_memory());
        }
        refusals
    }

    /// Returns each operator of the plan whose stream the source has, with an operator of the source that yields it.
    pub fn equated(&self) -> Vec<(OperatorId, OperatorId)> {
        let all = self.plan.view.program.operator_ids().zip(&self.plan.classes);
        all.flat_map(|(id, class)| self.source.members(*class).iter().map(move |source| (id, *source))).collect()
    }

    fn class(&self, term: TermId) -> TermId {
        self.classes[term.index()]
    }

    /// Returns a term, its first child, the first child of that, and so on.
    fn spine(&self, term: TermId) -> impl Iterator<Item = TermId> + '_ {
        std::iter::successors(Some(term), |term| self.terms.children(*term).first().copied())
    }

    /// Refuses the place of an operator of the plan.
    fn misplaced(&self, id: OperatorId, reason: String) -> Refusal {
        let rule = self.certificate.placements.get(id.index()).map_or_else(String::new, |placed| placed.rule.clone());
        Refusal::Placement { site: Site::of(Side::Plan, self.plan.view.program, id), rule, reason }
    }
}
