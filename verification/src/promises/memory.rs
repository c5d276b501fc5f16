//! A join or a quorum that frees its state in the source frees it in the plan.
//!
//! Such a join drops both elements when they meet, since their key is unique on both sides. An element whose partner is filtered
//! out, or is at another part, stays forever.

use super::Compared;
use crate::kernel::terms::TermId;
use crate::refusal::Refusal;
use rustc_hash::FxHashMap;
use std::collections::BTreeSet;
use suki_certificate::{Distribution, Logical};
use suki_ir::Op;
use suki_ir::check::operators_that_free;
use suki_ir::reach::reached;

/// Returns the number of inputs whose elements an operator retains and may free. A further input is a watermark.
fn freed_inputs(op: &Op) -> usize {
    match op {
        Op::Join { .. } => 2,
        Op::Quorum { .. } => 1,
        _ => 0,
    }
}

impl Compared<'_> {
    pub(super) fn check_memory(&self) -> Vec<Refusal> {
        let freeing = self.freeing();
        if freeing.is_empty() {
            return Vec::new();
        }
        let mut refusals = Vec::new();
        for instance in self.instances.iter().filter(|instance| instance.rule == "filter-before-join") {
            if instance.sides.iter().filter_map(|side| self.join(*side)).any(|join| freeing.contains(&join)) {
                refusals.push(instance.refusal("the join would retain the partners of dropped elements forever"));
            }
        }
        for instance in self.instances.iter().filter(|instance| instance.rule == "reorder-joins") {
            let outer =
                instance.sides.iter().filter_map(|side| self.spine(*side).take(2).find(|term| self.is_join(*term)));
            let mut joins = outer.flat_map(|join| self.terms.children(join).iter().copied().chain([join]));
            if joins.any(|term| self.is_join(term) && freeing.contains(&self.class(term))) {
                refusals.push(instance.refusal("another order of the joins would retain pairs that the source frees"));
            }
        }
        let plan = self.plan.view.program;
        let frees = operators_that_free(plan);
        for id in plan.operator_ids().filter(|id| freeing.contains(&self.plan.classes[id.index()])) {
            let operator = plan.operator(id);
            let is_replicated = |input: &suki_ir::OperatorId| {
                let claim = self.certificate.placements.get(input.index()).map(|placed| &placed.distribution);
                claim == Some(&Distribution::Replicated)
            };
            let data = freed_inputs(&operator.op);
            if data == 0 {
                continue;
            } else if operator.inputs.iter().take(data).any(is_replicated) {
                refusals.push(self.misplaced(id, "partitions would retain replicas that the source frees".into()));
            } else if !frees[id.index()] {
                refusals.push(self.plan.refusal(id, "lacks the facts that let the source free its state"));
            }
        }
        refusals
    }

    /// Returns the classes of the source's operators that free their state, and of the projections of these joins.
    fn freeing(&self) -> BTreeSet<TermId> {
        let source = self.source.view.program;
        if !source.operators.iter().any(|operator| freed_inputs(&operator.op) > 0) {
            return BTreeSet::new();
        }
        let mut related: FxHashMap<TermId, Vec<TermId>> = FxHashMap::default();
        for instance in self.instances.iter().filter(|instance| instance.rule == "project-before-join") {
            if let [Some(left), Some(right)] = instance.sides.map(|side| self.join(side)) {
                related.entry(left).or_default().push(right);
                related.entry(right).or_default().push(left);
            }
        }
        let frees = operators_that_free(source).into_iter().zip(&self.source.classes);
        let frees = frees.filter_map(|(frees, class)| frees.then_some(*class));
        reached(frees, |class| related.get(&class).into_iter().flatten().copied())
    }

    /// Returns the class of the join that a side of an instance is, or is applied to.
    fn join(&self, side: TermId) -> Option<TermId> {
        self.spine(side).take(2).find(|term| self.is_join(*term)).map(|join| self.class(join))
    }

    fn is_join(&self, term: TermId) -> bool {
        matches!(self.terms.head(term), Logical::Keyed(Op::Join { .. }))
    }
}
