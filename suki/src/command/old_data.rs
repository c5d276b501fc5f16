//! Resumes a job in the form that an earlier release has given it.
//!
//! A release may change the text of an unchanged program: it adds imports, or corrects a flow of the library. Any other text is another
//! version, to which a partly computed epoch or the result of a `whole` cannot be migrated.

use super::executables::plan_files;
use super::kept::{Kept, differs_only_in_lowering};
use super::{Build, Failure};
use crate::Flow;
use std::path::{Path, PathBuf};
use suki_ir::Program;
use suki_supervisor::Ending;

/// Returns the form in which an earlier release has begun the job in `data`, and whether it ignores its plan file.
///
/// A plan file for the current form asks for a migration instead.
pub(super) fn resume(
    current: &Flow,
    build: Build<'_>,
    data: &Path,
    as_written: bool,
) -> Result<Option<(Flow, bool)>, Failure> {
    let Some(begun) = flow(current, build, plan_files(data)) else { return Ok(None) };
    let ignores_plan = as_written || Kept::is_default(current)?;
    Ok((ignores_plan || Kept::can_resume(&begun, current)?).then_some((begun, ignores_plan)))
}

/// Returns `flow` with the text of the program in `plan_files`, if an update of this crate is its only change.
pub(super) fn flow(flow: &Flow, build: Build<'_>, plan_files: impl IntoIterator<Item = PathBuf>) -> Option<Flow> {
    if !Ending::runs_once(&flow.program) {
        return None;
    }
    let stored = Vec::from_iter(plan_files.into_iter().filter_map(|path| Some(Kept::parse_file(&path).ok()??.0)));
    let is_unchanged = stored.contains(&flow.program.without_inert_facts());
    if is_unchanged { None } else { stored.iter().find_map(|stored| rebuilt(stored, build)) }
}

fn rebuilt(stored: &Program, build: Build<'_>) -> Option<Flow> {
    with_text(build().ok()?, stored).or_else(|| with_text(crate::protocols::with_earlier_flows(build).ok()?, stored))
}

fn with_text(mut flow: Flow, stored: &Program) -> Option<Flow> {
    let pairs = || stored.operators.iter().zip(&flow.program.operators).map(|(old, new)| (&old.op, &new.op));
    // Earlier releases confused closures with the same text, and such a job must not continue with wrong results.
    let was_ambiguous = || pairs().any(|(old, new)| pairs().any(|other| other.0 == old && other.1 != new));
    if !differs_only_in_lowering(stored, &flow.program) || was_ambiguous() {
        return None;
    }
    flow.program.items.clone_from(&stored.items);
    for (new, old) in flow.program.operators.iter_mut().zip(&stored.operators) {
        new.op.clone_from(&old.op);
    }
    Some(flow)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::prelude::*;
    use crate::protocols::sessions;

    #[suki::process]
    struct Worker;
    #[suki::epoch(Worker, windows(10s))]
    struct Pane;

    #[suki::flow]
    fn visits(worker: Worker, pane: Pane) {
        #[accept(S0110)]
        let hits = worker.read_from::<(u64, u64, u64)>(suki::csv("hits.csv")).window(pane, |hit| hit.1);
        let all = sessions(hits, pane, 30_000);
        let _lengths = all.map(|visit| (visit.0, visit.1.len())).write_to(suki::csv("lengths"));
    }

    fn resumes(stored: &str) -> bool {
        let (stored, problems) = suki_ir::parse(stored);
        assert!(problems.is_empty(), "{problems:?}");
        let flow = rebuilt(&stored, &|| crate::build(visits));
        let text = |program: &Program| program.without_inert_facts().to_string();
        flow.inspect(|flow| assert_eq!(text(&flow.program), text(&stored))).is_some()
    }

    #[test]
    fn only_an_unchanged_job_gets_the_sessions_of_release_0_1_3() {
        let stored = include_str!("old_data/visits-0.1.3.txt");
        assert!(resumes(stored));
        assert!(!resumes(&stored.replace("30000", "40000")));
        assert!(!resumes(&stored.replace("visit.0", "visit.0 + 1")));
    }

    #[test]
    fn a_job_keeps_its_earlier_imports() {
        let current = crate::build(visits).expect("it is valid").program;
        assert!(resumes(&format!("use crate::helper;\n{current}")));
    }
}
