//! `verify`: checks the certificate of the plan, and simulates the program as written and as planned.
//!
//! The reference interpreter cannot call compiled closures, so the verdict says that the two were not compared.

use super::kept::Kept;
use super::{Failure, as_written, form, plan, source};
use crate::native::Executable;
use crate::{Flow, simulation};
use suki_ir::check::{declared_constraints, missing_agreement};
use suki_runtime::log;

/// Runs the checks until one fails. `flags` are those of a simulation.
pub(super) fn verify(flow: &Flow, flags: &[String]) -> Result<(), Failure> {
    let (planned, origin) = certified(flow)?;
    let mut lines = vec![format!("  certificate  accepted for {origin}")];
    for (executable, is_planned) in [(as_written(flow)?, false), (planned, true)] {
        let head = if is_planned { "" } else { "simulation" };
        lines.push(format!("  {head:13}{}: {}", form(is_planned), simulate(flow, &executable, is_planned, flags)?));
    }
    lines.push("  not compared the plan with its source, and either with the reference interpreter, which runs only `.ir` programs".into());
    lines.extend(
        missing_agreement(&flow.program).map(|advice| format!("help: to check that replicas agree, {advice}.")),
    );
    log::product(&format!(
        "{} passed: the certificate holds, and neither simulation has failed; their runs were not compared.\n{}",
        flow.name,
        lines.join("\n")
    ));
    Ok(())
}

/// Returns the stored plan after `suki-opt` has checked it again, or a new one if none is stored. Also describes which it is.
fn certified(flow: &Flow) -> Result<(Executable, String), Failure> {
    let path = source::plan(flow);
    // `read_checked` would replace a plan that the checker refuses.
    let Some(stored) = Kept::read(flow)? else {
        let (_, new) = Kept::parse(&path, &Kept::text(flow, &plan::find(flow, &[], "ir=")?))?;
        return Ok((new.executable(flow)?, "a new plan, which was not stored".into()));
    };
    let checked = plan::recheck(&path, &Kept::text(flow, &stored.plan.to_string()))?;
    if Kept::parse(&path, &Kept::text(flow, &checked))?.1.plan != stored.plan {
        return Err(Failure::check(format!("{} failed: the checker has no proof for {}", flow.name, path.display())));
    }
    Ok((stored.executable(flow)?, path.display().to_string()))
}

/// Simulates one form of the program, and describes what was checked.
fn simulate(flow: &Flow, executable: &Executable, is_planned: bool, flags: &[String]) -> Result<String, Failure> {
    let (name, which) = (&flow.name, form(is_planned));
    let (report, evidence) = simulation::campaign(flow, executable, Default::default(), flags.iter().cloned())
        .map_err(|error| Failure::new(error, ""))?;
    if let Some(violation) = simulation::violation(flow, &report) {
        return Err(Failure::check(format!("{name} failed the simulation {which}\n{violation}")));
    }
    let expects_answers = !flow.workload.answers.is_empty();
    let replies = if expects_answers { evidence.answers } else { evidence.outputs.values().sum() };
    if replies == 0 && !executable.physical().is_finite() {
        return Err(Failure::check(format!("cannot verify {name}: {which}, it has answered no request in any run")));
    }
    let facts = declared_constraints(executable.program()).map(|(_, _, fact)| fact);
    let (seen, unseen): (Vec<_>, Vec<_>) = facts.partition(|fact| evidence.facts.contains_key(fact.as_str()));
    let lists = [("checked", seen), ("not checked", unseen)].into_iter().filter(|(_, facts)| !facts.is_empty());
    let lists = String::from_iter(lists.map(|(word, facts)| format!("; {word}: {}", facts.join(", "))));
    Ok(format!("{} seeds, {replies} replies, no violations{lists}", report.seeds))
}
