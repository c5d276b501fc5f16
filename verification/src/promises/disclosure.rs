//! A plan sends a location only values that can be computed from those that the source sends there.
//!
//! The rules that cross a channel are equalities, so a certificate may also use them to move an operator to the receiver. The channel
//! then carries that operator's input, such as a password instead of its hash.

use super::Compared;
use crate::encode::View;
use crate::kernel::terms::TermId;
use crate::refusal::Refusal;
use rustc_hash::{FxHashMap, FxHashSet};
use std::cell::LazyCell;
use suki_certificate::Logical;
use suki_ir::check::may_disclose_input;
use suki_ir::{Kind, LocationId, OperatorId, Ty};

/// Lists the network operators of a program, each with its input and its receiver in the source.
fn hops<'a>(view: &'a View<'_>) -> impl Iterator<Item = (OperatorId, OperatorId, LocationId)> + 'a {
    let hops = view.program.operator_ids().filter(|id| view.program.operator(*id).op.kind() == Kind::Hop);
    hops.map(|id| (id, view.program.operator(id).inputs[0], view.domains[view.streams[id.index()].at.index()]))
}

impl Compared<'_> {
    /// Returns the network operators of the plan that disclose more than the source does.
    pub(crate) fn check_disclosure(&self) -> Vec<Refusal> {
        let mut sent: FxHashMap<LocationId, FxHashSet<TermId>> = FxHashMap::default();
        for (_, input, to) in hops(self.source.view) {
            sent.entry(to).or_default().insert(self.source.classes[input.index()]);
        }
        let (types, mut closures) = (LazyCell::new(|| self.types()), FxHashMap::default());
        let disclosing = hops(self.plan.view).filter(|(_, input, to)| {
            let (class, sent) = (self.plan.classes[input.index()], sent.entry(*to).or_default());
            !sent.contains(&class)
                && !closures.entry(*to).or_insert_with(|| self.disclosed(sent, &types)).contains(&class)
        });
        let reason = "sends values that the source does not send there, and no `#[public_input]` allows it";
        disclosing.map(|(id, ..)| self.plan.refusal(id, reason)).collect()
    }

    /// Returns the classes that a receiver of `sent` may get: functions of them, and the inputs of stages that may disclose those.
    fn disclosed(&self, sent: &FxHashSet<TermId>, types: &FxHashMap<TermId, Ty>) -> FxHashSet<TermId> {
        let mut adjacent: FxHashMap<TermId, Vec<TermId>> = FxHashMap::default();
        for term in self.terms.ids() {
            let ends = self.terms.children(term).iter().chain([&term]);
            ends.for_each(|end| adjacent.entry(self.class(*end)).or_default().push(term));
        }
        let (mut found, mut open) = (FxHashSet::default(), Vec::from_iter(sent.iter().copied()));
        while let Some(class) = open.pop() {
            for term in found.insert(class).then(|| &adjacent[&class]).into_iter().flatten() {
                let inputs = Vec::from_iter(self.terms.children(*term).iter().map(|child| self.class(*child)));
                if inputs.iter().all(|input| found.contains(input)) {
                    open.push(self.class(*term));
                } else if let (Logical::Stateless(stages), [input]) = (self.terms.head(*term), &inputs[..])
                    && let ([stage], Some(ty)) = (&stages[..], types.get(input))
                    // A certificate could write the attribute on a closure of its own.
                    && self.source.view.program.operators.iter().any(|written| written.op == *stage)
                    && may_disclose_input(self.source.view.vocabulary, stage, ty)
                {
                    open.push(*input);
                }
            }
        }
        found
    }
}
