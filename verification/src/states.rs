//! The check that a plan stores exactly the states of its source, which every durable plan must pass.
//!
//! A certificate proves that a plan behaves like one version of a program. A migration also needs each state of the source to be
//! whole and at its place, because a later version may read it in other ways.

use crate::check::equated;
use crate::{Permissions, Refusal, Side, Site};
use std::collections::{BTreeMap, BTreeSet};
use suki_certificate::{Certificate, Logical};
use suki_ir::combiner::{is_exit, partial_of};
use suki_ir::durability::has_state;
use suki_ir::locks::Wiring;
use suki_ir::old_data::handler_part::HandlerPart;
use suki_ir::reach::reached;
use suki_ir::state::named_states;
use suki_ir::{Op, OperatorId, Program, Stream};

/// Checks a certificate like [`check`](crate::check()), and also that the states of the plan and of the source correspond one to
/// one: each has the same name, operator, fault domain, elements and readers in both.
///
/// # Errors
/// Returns all objections.
pub fn check_states(
    source: &Program,
    plan: &Program,
    certificate: &Certificate,
    permissions: &Permissions,
) -> Result<(), Vec<Refusal>> {
    let equal = equated(source, plan, certificate, permissions)?;
    let rewritten = rewritten_states(certificate).into_iter().map(|(index, op)| Refusal::Instance {
        index,
        rule: certificate.instances[index].rule.clone(),
        reason: format!("it changes what a `{}` stores, so a durable plan cannot use it", op.name()),
    });
    let mut refusals = Vec::from_iter(rewritten);
    if refusals.is_empty() {
        refusals = unmatched(&States::of(source), &States::of(plan), &equal);
    }
    if refusals.is_empty() { Ok(()) } else { Err(refusals) }
}

/// Lists the rule instances whose two sides have different states, each with the operator of one such state.
pub fn rewritten_states(certificate: &Certificate) -> Vec<(usize, &Op)> {
    let term = |at: u32| certificate.terms.get(at as usize);
    let state = |at: u32| match &term(at)?.head {
        Logical::Keyed(op) | Logical::Whole(op) | Logical::Scan { op, .. } => Some(op),
        _ => None,
    };
    let operands = |at: u32| term(at).filter(|_| state(at).is_none()).map_or(Vec::new(), |it| it.children.clone());
    let changed = certificate.instances.iter().map(|instance| {
        let [left, right] = [instance.left, instance.right].map(|side| reached([side], operands));
        left.symmetric_difference(&right).find_map(|at| state(*at))
    });
    changed.enumerate().filter_map(|(index, op)| Some((index, op?))).collect()
}

/// The states of a source or of a plan.
struct States<'a> {
    program: &'a Program,
    streams: Vec<Stream>,
    names: BTreeMap<OperatorId, String>,
}

impl<'a> States<'a> {
    fn of(program: &'a Program) -> Self {
        let streams = suki_ir::infer(program).0;
        Self { names: named_states(program, &streams), program, streams }
    }

    /// Returns the names of the operator of a state and of its fault domain. An aggregate behind a combiner counts as the written one.
    fn kind(&self, id: OperatorId) -> [&str; 2] {
        let Self { program, streams, .. } = self;
        let written = partial_of(program, streams, id).unwrap_or(id);
        [program.operator(written).op.name(), &program.location(program.root_of(streams[id.index()].at)).name]
    }

    /// Returns whether an operator is the `persist` of a combiner's partial results. Only the aggregate behind it stores them.
    fn persists_partial_results(&self, id: OperatorId) -> bool {
        let Self { program, streams, .. } = self;
        let is_passed = |it: OperatorId| it == id || !self.names.contains_key(&it);
        let before = reached([id], |it| program.operator(it).inputs.iter().copied().filter(move |_| is_passed(it)));
        program.operator(id).op == Op::Persist && before.into_iter().any(|it| is_exit(program, streams, it))
    }

    /// Lists the states, outputs and logs that the results of a state reach.
    fn readers(&self, id: OperatorId) -> BTreeSet<&String> {
        let consumers = self.program.consumers();
        let behind = reached(consumers[id.index()].iter().copied(), |it| consumers[it.index()].clone());
        let name = |id: OperatorId| match &self.program.operator(id).op {
            Op::Output { port, .. } | Op::PersistTo { log: port } => Some(port),
            _ => self.names.get(&id),
        };
        behind.into_iter().filter_map(name).collect()
    }
}

/// Refuses each state that has no counterpart with its name. `equal` has the pairs of equal streams of the plan and of the source.
fn unmatched(source: &States<'_>, plan: &States<'_>, equal: &[(OperatorId, OperatorId)]) -> Vec<Refusal> {
    let refusal = |side, of: &States<'_>, id, why: &str| Refusal::Operator {
        site: Site::of(side, of.program, id),
        reason: format!("the state `{}` {why}", of.names[&id]),
    };
    // A split handler or a combiner replaces the stream of a state, and has been validated against its operator.
    let is_replaced = |written: OperatorId| equal.iter().all(|(_, original)| *original != written);
    let locks = Wiring::all(plan.program);
    let difference = |id: OperatorId, written: OperatorId| {
        let result = locks.iter().find(|it| it.scan == id).map_or(id, |it| it.results);
        let has_twin = source.names.keys().any(|other| *other != written && equal.contains(&(result, *other)));
        if plan.kind(id) != source.kind(written) {
            Some("has another operator or fault domain than in the source")
        } else if !is_replaced(written) && !equal.contains(&(result, written)) {
            Some("has other elements than in the source")
        } else if has_twin && !plan.readers(id).is_superset(&source.readers(written)) {
            Some("lacks a reader that it has in the source")
        } else {
            None
        }
    };
    let mut refusals = Vec::new();
    for (id, name) in plan.names.iter().filter(|(id, _)| !plan.persists_partial_results(**id)) {
        let op = &plan.program.operator(*id).op;
        // A source that is itself a plan may have both parts of a handler.
        let role = |op: &Op| HandlerPart::of(op).map(|part| part.role);
        let is_other_part =
            |it: OperatorId| role(&source.program.operator(it).op).is_some_and(|it| Some(it) != role(op));
        let why = match source.names.iter().find(|(it, written)| *written == name && !is_other_part(**it)) {
            Some((written, _)) => difference(*id, *written),
            // Combiners and barriers add operators that remember nothing beyond their tick.
            None => (has_state(op, &plan.streams[id.index()]) || HandlerPart::of(op).is_some())
                .then_some("is not in the source"),
        };
        refusals.extend(why.map(|why| refusal(Side::Plan, plan, *id, why)));
    }
    let missing = source.names.iter().filter(|(_, name)| plan.names.values().all(|own| own != *name));
    let missing = missing.filter(|(id, _)| !(source.program.operator(**id).op == Op::Persist && is_replaced(**id)));
    refusals
        .extend(missing.map(|(id, _)| refusal(Side::Source, source, *id, "has no operator of its own in the plan")));
    refusals
}
