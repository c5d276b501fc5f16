//! A plan changes no inferred type.
//!
//! Where inference knows the type of a stream, it must find the same type in the plan. Where it does not, rustc must get the same
//! constraints: the stream has the same annotations and the same readers in both programs.

use super::{Classified, Compared};
use crate::kernel::terms::TermId;
use crate::operators::decides_type;
use crate::refusal::Refusal;
use std::cell::LazyCell;
use std::collections::BTreeSet;
use suki_ir::check::{Closedness, Memo, closedness, is_determined};
use suki_ir::{Closure, ElementType, Kind, Op, OperatorId, Ty};

/// A constraint that the context puts on the type of a stream.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Context<'a> {
    Annotation(&'a ElementType),
    /// An operator that reads it: the class of its result, the position of the input, and its closures.
    Reader(TermId, usize, Vec<&'a Closure>),
}

impl<'a> Classified<'a> {
    fn element(&self, id: OperatorId) -> &Ty {
        &self.view.streams[id.index()].element
    }

    /// Returns the context of some streams. Moves and unions have the type of their inputs, so their context counts instead: a plan
    /// may group unions differently.
    fn context(&self, streams: &[OperatorId], consumers: &[Vec<OperatorId>]) -> BTreeSet<Context<'a>> {
        let program = self.view.program;
        let (mut found, mut seen, mut open) = (BTreeSet::new(), BTreeSet::new(), streams.to_vec());
        while let Some(id) = open.pop() {
            if !seen.insert(id) {
                continue;
            }
            found.extend(program.operator(id).annotation.as_ref().map(Context::Annotation));
            for reader in &consumers[id.index()] {
                let operator = program.operator(*reader);
                if operator.op == Op::Union || operator.op.kind() == Kind::Move {
                    open.push(*reader);
                    continue;
                }
                let closures = if operator.op.kind() == Kind::Hop { Vec::new() } else { operator.op.closures() };
                let positions = operator.inputs.iter().enumerate().filter(|(_, input)| **input == id);
                found.extend(
                    positions.map(|(at, _)| Context::Reader(self.classes[reader.index()], at, closures.clone())),
                );
            }
        }
        found
    }
}

/// Compares two inferred types. Inference knows the length of `[x; N]` only from an annotation, which a plan may drop.
pub(crate) fn is_same_type(one: &Ty, other: &Ty) -> bool {
    one == other || (is_determined(one) && is_determined(other) && one.agrees(other))
}

impl Compared<'_> {
    pub(super) fn check_types(&self) -> Vec<Refusal> {
        let (source, plan) = (&self.source, &self.plan);
        let (written, planned) = (source.view.program.consumers(), plan.view.program.consumers());
        let mut refusals = self.merged_twins();
        for id in plan.view.program.operator_ids() {
            let (operator, ty) = (plan.view.program.operator(id), plan.element(id));
            let originals = source.members(plan.classes[id.index()]);
            let has_same_context = || plan.context(&[id], &planned) == source.context(originals, &written);
            let is_open = |original: &OperatorId| {
                !is_determined(source.element(*original)) && source.element(*original).agrees(ty)
            };
            let reason = match originals.first() {
                _ if operator.op.kind() == Kind::Move && operator.annotation.is_none() => continue,
                None if operator.annotation.is_some() => "has an annotation that the source does not have".to_string(),
                None if decides_type(&operator.op) && !is_determined(ty) => {
                    "is not an operator of the source, and its result type depends on its readers".to_string()
                }
                None => continue,
                // If a plan merges two copies of a stream, the annotation of one also informs the readers of the other.
                Some(_) if originals.iter().all(is_open) && has_same_context() => continue,
                Some(original) if originals.iter().all(|original| !is_same_type(source.element(*original), ty)) => {
                    format!("yields `{ty}`, but `{}` in the source", source.element(*original))
                }
                Some(_) if is_determined(ty) || operator.op == Op::Union => continue,
                Some(_) if has_same_context() => continue,
                Some(_) => "has different readers or annotations, which determine its type".to_string(),
            };
            refusals.push(plan.refusal(id, reason));
        }
        refusals
    }

    /// Refuses operators of the source that the certificate equates, although rustc may give them different types.
    fn merged_twins(&self) -> Vec<Refusal> {
        let (source, program) = (&self.source, self.source.view.program);
        let closedness = LazyCell::new(|| closedness(program, source.view.vocabulary, &mut Memo::default()));
        let decides = |id: &OperatorId| decides_type(&program.operator(*id).op);
        let is_merged = |id: &OperatorId| {
            let class = source.classes[id.index()];
            let differs = |twin: &OperatorId| {
                let is_same = source.element(*id) == source.element(*twin) && is_determined(source.element(*id));
                !is_same && [id, twin].iter().any(|id| closedness[id.index()] != Closedness::Closed)
            };
            let mut earlier = source.members(class).iter().copied().take_while(|twin| twin < id).filter(decides);
            !self.plan.members(class).is_empty() && earlier.any(|twin| differs(&twin))
        };
        let merged = program.operator_ids().filter(decides).filter(is_merged);
        merged.map(|id| source.refusal(id, "is merged with an operator whose result type may differ")).collect()
    }
}
