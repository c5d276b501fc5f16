//! Reads the stored plans that have moved, narrowed or removed a state: those of earlier releases, and those made without `--durable`.
//!
//! No migration can restore such a state. While the program is unedited, the stored plan therefore serves as the source of new plans.
//! Processes refuse an edit that needs the state if their snapshots mark it. Those of 0.1.5 and earlier do not, so this module does.

use crate::planning::recheck;
use crate::problem::Problem;
use crate::service::origin::{Flags, Narrowed, Origin, hash, is_as_written};
use crate::service::stored::Stored;
use std::collections::BTreeSet;
use suki_ir::Program;
use suki_ir::state::{Meanings, NARROWED_JOIN, named_states};
use suki_runtime_base::control::SectionHeader;
use suki_supervisor::StreamChanges;
use suki_verification::rewritten_states;

/// Returns the stored plan from which new plans for `program` must be made, if the stored plan `text` needs one.
pub fn basis(text: &str, program: &Program) -> Option<String> {
    let origin = Origin::of(text).filter(|origin| origin.program == hash(program))?;
    origin.basis.or_else(|| origin.certificate.filter(|it| !rewritten_states(it).is_empty()).map(|_| text.into()))
}

/// Returns a stored plan with an origin that can stand in for `text`, if that is a plan of 0.1.1 whose states differ from those of `program`.
///
/// The stand-in is the plan of `program` without helpers, if it has exactly the stored states. `keeps_closures` is true for a Rust program.
pub fn stand_in(text: &str, program: &Program, keeps_closures: bool) -> Option<String> {
    let stored = Some(text).filter(|text| Origin::of(text).is_none()).and_then(recheck::valid)?;
    let states = |program: &Program| {
        let mut all = Vec::from_iter(hashed_states(program).into_iter().map(|it| (it.op, it.meaning)));
        all.sort_unstable();
        all
    };
    let wanted = Some(states(&stored)).filter(|wanted| *wanted != states(program))?;
    let mut options = recheck::options_of(program, &stored.without_placement());
    options.goal.keeps_closures = keeps_closures;
    let found = suki_driver::plan(program, &options).ok().filter(|found| states(found.program()) == wanted)?;
    let certificate = Some(found.certificate().clone());
    Some(Stored { plan: found.program().clone(), flags: Flags::new(), certificate, basis: None }.text(program, &[]))
}

/// The facts about a stored plan that its snapshots do not show.
#[derive(Default)]
pub struct Findings {
    /// The joins that lack elements, which later versions must know too.
    pub narrowed: Vec<Narrowed>,
    /// The inexact states that the user drops, and the marks that tell the processes what only the stored plan shows.
    pub drops: Vec<String>,
}

/// Checks that `program` can continue the state of the stored plan `text`.
pub fn check(text: &str, program: &Program, changes: &StreamChanges) -> Result<Findings, Problem> {
    let Some(origin) = Origin::of(text) else {
        return Ok(Findings { narrowed: unmatched_joins(text, program), drops: Vec::new() });
    };
    let mut findings = Findings::default();
    findings.drops.extend(is_as_written(text).then(|| SectionHeader::UNLISTED.into()));
    let is_edited = origin.program != hash(program);
    findings.drops.extend(is_edited.then(|| SectionHeader::EDITED.into()));
    let labels = suki_physical::state_labels(program);
    let mut operators = unmarked_operators(origin.basis.as_deref().unwrap_or(text));
    operators.extend((!origin.narrowed.is_empty()).then_some("join"));
    let is_assigned =
        |name: &str| changes.rename.iter().any(|it| it.split_once('=').is_some_and(|(_, new)| new == name));
    for (op, name) in operators.into_iter().flat_map(|op| states(program, op).into_iter().map(move |name| (op, name))) {
        let name = labels.get(&name).cloned().unwrap_or(name);
        if !is_edited {
            findings.narrowed.extend((op == "join").then_some(Narrowed { name }));
        } else if changes.drop.contains(&name) {
            findings.drops.push(name);
        } else if !is_assigned(&name) {
            let stored = states(&suki_ir::parse(text).0, op).join("` or `");
            let why = format!("an earlier plan has changed what a `{op}` stores, so `{name}` may lack elements");
            return Err(Problem::failed(format!("cannot apply this edit to the stored state: {why}")).help(format!(
                "write the operators around it as `plan.ir` has them, and continue its state with `--rename OLD={name}`, or start it \
                 empty with `--drop {name} --drop OLD`; OLD is `{stored}`"
            )));
        }
    }
    Ok(findings)
}

/// Lists the joins of `program` that may lack elements, because the stored plan `text` has no join with the same inputs.
///
/// A plan without an origin shows neither its program nor its rules, so any such join may have been narrowed.
fn unmatched_joins(text: &str, program: &Program) -> Vec<Narrowed> {
    let joins = |program: &Program| hashed_states(program).into_iter().filter(|state| state.op == "join");
    let stored = recheck::valid(text).map_or_default(|plan| Vec::from_iter(joins(&plan).map(|it| it.meaning)));
    let labels = suki_physical::state_labels(program);
    let unmatched = joins(program).filter(|it| !stored.contains(&it.meaning));
    unmatched.map(|HashedState { name, .. }| Narrowed { name: labels.get(&name).cloned().unwrap_or(name) }).collect()
}

/// A state with the semantic hash by which a migration recognizes it.
struct HashedState {
    name: String,
    op: &'static str,
    meaning: u64,
}

fn hashed_states(program: &Program) -> Vec<HashedState> {
    let streams = suki_ir::infer(program).0;
    let meanings = Meanings::of(program, &streams);
    let all = named_states(program, &streams).into_iter();
    all.map(|(id, name)| HashedState { name, op: program.operator(id).op.name(), meaning: meanings.get(id) }).collect()
}

/// Lists the names of the states of `program` whose operator is `op`.
fn states(program: &Program, op: &str) -> Vec<String> {
    hashed_states(program).into_iter().filter(|state| state.op == op).map(|state| state.name).collect()
}

/// Lists the operators whose states the stored plan `text` has rewritten, unless it marks these states.
fn unmarked_operators(text: &str) -> BTreeSet<&'static str> {
    let Some(certificate) = Origin::of(text).and_then(|origin| origin.certificate) else { return BTreeSet::new() };
    let plan = suki_ir::parse(text).0;
    let is_marked = |op: &str| {
        let mut names = plan.operators.iter().filter(|it| it.op.name() == op).filter_map(|it| it.name.as_ref());
        names.any(|name| name.starts_with(NARROWED_JOIN)) || plan.metadata.omitted.iter().any(|it| it.op == op)
    };
    rewritten_states(&certificate).into_iter().map(|(_, op)| op.name()).filter(|op| !is_marked(op)).collect()
}

#[cfg(test)]
mod tests;
