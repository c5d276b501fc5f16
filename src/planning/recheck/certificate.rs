//! Certificates for a stored plan, assembled from the certificates of similar plans.
//!
//! Among plans of equal cost, two releases may choose differently where a stateless operator stands. Nothing here is trusted: the
//! checker refuses a wrong guess.

use std::collections::HashMap;
use suki_driver::CheckedPlan;
use suki_ir::{Kind, Op, OperatorId, Program};
use suki_rewrites::{Certificate, Distribution, Instance, Key, Origin, Placement, Term};

/// Returns a certificate for `stored` with the origins and placements of `similar`, and the equalities of `all` plans.
pub fn assembled(stored: &Program, similar: &CheckedPlan, all: &[CheckedPlan]) -> Option<Certificate> {
    let (found, certificate) = (similar.program(), similar.certificate());
    let origin = |origin: &Origin| Some(Origin { plan: counterpart(found, origin.plan, stored)?, ..*origin });
    let mut origins: Vec<Origin> = certificate.origins.iter().map(origin).collect::<Option<_>>()?;
    origins.sort_by_key(|origin| origin.plan.index());
    let (terms, instances) = equalities(all);
    Some(Certificate { terms, instances, origins, placements: placements(stored, similar)?, ..certificate.clone() })
}

/// Returns the operator of `other` that equals `id` of `program` and has as many equal operators before it.
fn counterpart(program: &Program, id: OperatorId, other: &Program) -> Option<OperatorId> {
    let op = &program.operator(id).op;
    let before = program.operators[..id.index()].iter().filter(|operator| operator.op == *op).count();
    other.operator_ids().filter(|id| other.operator(*id).op == *op).nth(before)
}

fn placements(stored: &Program, similar: &CheckedPlan) -> Option<Vec<Placement>> {
    let (found, known) = (similar.program(), &similar.certificate().placements);
    let (streams, found_streams) = (suki_ir::infer(stored).0, suki_ir::infer(found).0);
    let placement = |id: OperatorId| {
        let op = &stored.operator(id).op;
        let Some(twin) = counterpart(stored, id, found) else { return exchange_by_field(op) };
        let (here, there) = (&streams[id.index()], &found_streams[twin.index()]);
        let mut placement = known[twin.index()].clone();
        if op.kind() == Kind::Stateless && here.group().is_some() != there.group().is_some() {
            placement.rule = if here.group().is_some() { "implement-region" } else { "implement-stateless" }.into();
        }
        if here.at != there.at {
            // An operator that has moved behind an exchange yields the stream that the exchange yielded.
            let reader = found.operators.iter().position(|operator| operator.inputs.contains(&twin));
            placement.distribution = match stored.parts(here.at) {
                1 => Distribution::One,
                _ => known[reader?].distribution.clone(),
            };
        }
        Some(placement)
    };
    stored.operator_ids().map(placement).collect()
}

/// Returns the placement of an exchange whose key is one field.
fn exchange_by_field(op: &Op) -> Option<Placement> {
    let Op::Exchange { key, .. } = op else { return None };
    let path = key.cloned_field()?;
    Some(Placement { rule: "partition".into(), distribution: Distribution::Hash(Key::Path(path)) })
}

/// Merges the equalities of plans for one source.
fn equalities(plans: &[CheckedPlan]) -> (Vec<Term>, Vec<Instance>) {
    let (mut terms, mut instances, mut numbers) = (Vec::new(), Vec::new(), HashMap::new());
    for certificate in plans.iter().map(CheckedPlan::certificate) {
        let mut renumbered: Vec<u32> = Vec::new();
        for Term { head, children } in &certificate.terms {
            let children = children.iter().map(|child| renumbered[*child as usize]).collect();
            let number = numbers.entry(Term { head: head.clone(), children }).or_insert_with_key(|term| {
                terms.push(term.clone());
                terms.len() as u32 - 1
            });
            renumbered.push(*number);
        }
        for Instance { rule, left, right } in &certificate.instances {
            let (left, right) = (renumbered[*left as usize], renumbered[*right as usize]);
            let instance = Instance { rule: rule.clone(), left, right };
            if !instances.contains(&instance) {
                instances.push(instance);
            }
        }
    }
    (terms, instances)
}
