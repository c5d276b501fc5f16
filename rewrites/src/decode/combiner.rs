//! Copies the operators that combiners add or change from the rewritten source.

use super::{Decoder, Wire};
use crate::analyses::combiner::Rewriting;
use crate::analyses::space::{Choice, SiteIndex};
use crate::rules::decoupling::{region, stateless};
use crate::rules::partitioning::split_stateless_tick;
use crate::{Distribution, Logical};
use egg::Id;
use std::rc::Rc;
use suki_ir::{Op, OperatorId};

impl Decoder<'_> {
    /// Returns the operator of the rewritten source that yields `stream`, if a combiner adds or changes it.
    pub(super) fn rewritten(&self, stream: Id) -> Option<(Rc<Rewriting>, OperatorId)> {
        let rewriting = self.rewriting.as_ref()?;
        Some((rewriting.clone(), *rewriting.operators.get(&stream)?))
    }

    /// Writes the operators of a site, if it is a combiner or reads partial results.
    pub(super) fn execute_combined(
        &mut self,
        site: SiteIndex,
        choice: &Choice,
        logical: &Logical,
        inputs: &[Wire],
    ) -> Option<Wire> {
        let (role, stream, spread) =
            (self.space.sites[site].place.role, self.space.sites[site].stream, self.spread(site));
        let (rewriting, id) = self.rewritten(stream)?;
        Some(match logical {
            Logical::Source { .. } => {
                let number = rewriting.rewritten.exits.iter().position(|exit| *exit == id)?;
                let source = self.encoded.program();
                self.plan.ticks[source.ticks.len() + number].at = self.helpers.location(role);
                self.copies.extend(rewriting.inputs[number].iter().copied().zip(inputs.iter().copied()));
                let rule = if role.is_split() { split_stateless_tick::RULE.name } else { region::RULE.name };
                self.copy_tree(&rewriting, id, (rule, &spread, None))
            }
            Logical::Trigger { batch } => {
                let spread = if spread == Distribution::One { spread } else { Distribution::Any };
                self.copies.insert(rewriting.encoded.program().operator(id).inputs[0], inputs[0]);
                self.copy_tree(&rewriting, id, (choice.rule, &spread, self.encoded.class(*batch)))
            }
            _ => self.copy(&rewriting, id, inputs.to_vec(), (choice.rule, &spread, Some(stream))),
        })
    }

    /// Writes an operator of a tick, after those of its inputs that are not written yet.
    pub(super) fn copy_tree(
        &mut self,
        rewriting: &Rewriting,
        root: OperatorId,
        (rule, spread, stream): Claim<'_>,
    ) -> Wire {
        let mut stack = vec![root];
        while let Some(id) = stack.pop() {
            let operator = rewriting.encoded.program().operator(id);
            if let Some(missing) = operator.inputs.iter().find(|input| !self.copies.contains_key(input)) {
                stack.extend([id, *missing]);
            } else if !self.copies.contains_key(&id) {
                let is_outside = id != root && rewriting.streams()[id.index()].clock.is_none();
                let rule = if is_outside { stateless::RULE.name } else { rule };
                let inputs = operator.inputs.iter().map(|input| self.copies[input]).collect();
                let wire = self.copy(rewriting, id, inputs, (rule, spread, stream));
                self.copies.insert(id, wire);
            }
        }
        self.copies[&root]
    }

    fn copy(
        &mut self,
        rewriting: &Rewriting,
        written: OperatorId,
        inputs: Vec<Wire>,
        (rule, spread, stream): Claim<'_>,
    ) -> Wire {
        let operator = rewriting.encoded.program().operator(written);
        let id = self.push_copy(rule, operator, inputs, spread.clone());
        self.streams[id.index()] = stream;
        if matches!(operator.op, Op::Batch(_) | Op::AllTicks | Op::ArrivalOrder) {
            self.origin(id, written);
        }
        Wire::Operator(id)
    }

    /// Returns the class that a barrier of this plan shares as its rare events `id`.
    pub(super) fn shared_events(&self, id: OperatorId) -> Option<Id> {
        self.encoded.shared_events(id, self.rewriting.as_ref().map_or(&[], |it| &it.numbers))
    }
}

/// The rule that places some operators, their distribution, and the class that they compute together.
type Claim<'a> = (&'a str, &'a Distribution, Option<Id>);
