//! Reads the stored plans that have moved, narrowed or removed a state: those of earlier releases, and those made without `--durable`.
//!
//! No migration can restore such a state. While the program is unedited, the stored plan therefore serves as the source of new plans.
//! Processes refuse an edit that needs the state if their snapshots mark it. Those of 0.1.5 and earlier do not, so this module does.

use super::origin::{Narrowed, Origin, hash};
use crate::problem::Problem;
use std::collections::BTreeSet;
use suki_ir::Program;
use suki_ir::omitted::OmittedState;
use suki_ir::state::{NARROWED_JOIN, named_states};
use suki_supervisor::StreamChanges;
use suki_verification::rewritten_states;

/// Returns the stored plan from which new plans for `program` must be made, if the stored plan `text` needs one.
pub fn basis(text: &str, program: &Program) -> Option<String> {
    let origin = Origin::of(text).filter(|origin| origin.program == hash(program))?;
    origin.basis.or_else(|| origin.certificate.filter(|it| !rewritten_states(it).is_empty()).map(|_| text.into()))
}

/// Checks that `program` can continue the state of the stored plan `text`.
///
/// Returns the joins that lack elements, which later versions must know too.
pub fn check(text: &str, program: &Program, changes: &StreamChanges) -> Result<Vec<Narrowed>, Problem> {
    let Some(origin) = Origin::of(text) else { return Ok(Vec::new()) };
    let mut operators = unmarked_operators(origin.basis.as_deref().unwrap_or(text));
    operators.extend((!origin.narrowed.is_empty()).then_some("join"));
    if operators.is_empty() {
        return Ok(Vec::new());
    }
    let op = |id| program.operator(id).op.name();
    let affected =
        named_states(program, &suki_ir::infer(program).0).into_iter().filter(|(id, _)| operators.contains(op(*id)));
    if origin.program == hash(program) {
        return Ok(affected.filter(|(id, _)| op(*id) == "join").map(|(_, name)| Narrowed { name }).collect());
    }
    let is_assigned =
        |name: &str| changes.rename.iter().any(|it| it.split_once('=').is_some_and(|(_, new)| new == name));
    let Some((id, name)) = { affected }.find(|(_, name)| !changes.drop.contains(name) && !is_assigned(name)) else {
        return Ok(Vec::new());
    };
    let why = format!("an earlier plan has changed what a `{}` stores, so `{name}` may lack elements", op(id));
    Err(Problem::failed(format!("cannot apply this edit to the stored state: {why}")).help(format!(
        "write the operators around it as `plan.ir` has them, and confirm that it needs no other elements with `--rename {name}={name}`, \
         or start it empty with `--drop {name}`"
    )))
}

/// Lists the operators whose states the stored plan `text` has rewritten, unless it marks these states.
fn unmarked_operators(text: &str) -> BTreeSet<&'static str> {
    let Some(certificate) = Origin::of(text).and_then(|origin| origin.certificate) else { return BTreeSet::new() };
    let plan = suki_ir::parse(text).0;
    let is_marked = |op: &str| {
        let mut names = plan.operators.iter().filter(|it| it.op.name() == op).filter_map(|it| it.name.as_ref());
        names.any(|name| name.starts_with(NARROWED_JOIN))
            || plan.docs.iter().filter_map(|line| OmittedState::parse(line)).any(|it| it.op == op)
    };
    rewritten_states(&certificate).into_iter().map(|(_, op)| op.name()).filter(|op| !is_marked(op)).collect()
}

#[cfg(test)]
mod tests;
