//! The plan that is kept beside the source, like a lock file: the program that was planned, and its plan.

use super::{Failure, source};
use crate::Flow;
use crate::native::{Executable, Unbound};
use std::path::Path;
use suki_ir::Program;
use suki_ir::compare::compare;
use suki_ir::state::Annex;

/// What stands between the two programs.
const BETWEEN: &str = "// ---- The plan.\n";
/// How many differences are told.
const DIFFERENCES_MAX: usize = 8;

/// A plan that fits the program.
pub(super) struct Kept {
    pub plan: Program,
    /// What `suki-opt` has appended, if it has started this process.
    pub annex: Option<Annex>,
}

/// Plan again, since that is what helps.
const AGAIN: &str = "`cargo run -- plan` makes a plan for the program as it is now; `--as-written` runs it without one";

impl Kept {
    /// The text of the file.
    pub fn text(flow: &Flow, plan: &str) -> String {
        let about = format!("// How `{}` is spread over machines. `cargo run -- plan` has written this.", flow.name);
        format!("{about}\n// Keep it with the source.\n\n{}\n{BETWEEN}\n{plan}", flow.program)
    }

    /// The plan of a program; none if it has none.
    ///
    /// # Errors
    /// The plan is for another program, and why.
    pub fn read(flow: &Flow) -> Result<Option<Self>, Failure> {
        Self::read_from(flow, &source::plan(flow))
    }

    /// The same from this file.
    pub fn read_from(flow: &Flow, path: &Path) -> Result<Option<Self>, Failure> {
        let text = match std::fs::read_to_string(path) {
            Ok(text) => text,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            Err(error) => return Err(Failure::new(format!("could not read {}: {error}", path.display()), "")),
        };
        let name = path.display();
        let (text, annex) = Annex::split(&text);
        let parts = text.split_once("\n\n").and_then(|(_, rest)| rest.split_once(BETWEEN));
        let Some((planned, plan)) = parts else {
            return Err(Failure::new(format!("{name} is no plan that this program has written"), AGAIN));
        };
        let [planned, plan] = [planned, plan].map(|text| suki_ir::parse(text.trim_start()));
        if [&planned, &plan].iter().any(|(_, found)| found.iter().any(suki_ir::Diagnostic::is_error)) {
            return Err(Failure::new(format!("{name} has been changed, and is no program any more"), AGAIN));
        }
        if planned.0 != flow.program {
            let differences = differences(&planned.0, &flow.program);
            return Err(Failure::new(format!("{name} is for another program than this one:\n{differences}"), AGAIN));
        }
        Ok(Some(Self { plan: plan.0, annex }))
    }

    /// The program as planned.
    pub fn executable(&self, flow: &Flow) -> Result<Executable, Failure> {
        Executable::planned(&flow.name, &self.plan, &flow.program, &flow.makes).map_err(|unbound| refused(&unbound))
    }
}

/// What has changed since the plan was made, a line each.
fn differences(planned: &Program, now: &Program) -> String {
    let (before, after) = (suki_ir::infer(planned).0, suki_ir::infer(now).0);
    let all = compare((planned, &before), (now, &after));
    let line = |found: &suki_ir::compare::Difference| {
        let detail = match (&found.before, &found.after) {
            (Some(before), Some(after)) => format!(": {before}, now {after}"),
            _ => String::new(),
        };
        format!("  {} {}{detail}", found.change.as_str(), found.subject)
    };
    let mut lines: Vec<String> = all.iter().take(DIFFERENCES_MAX).map(line).collect();
    if lines.is_empty() {
        lines.push("  the names or the order of its streams".into());
    }
    if all.len() > DIFFERENCES_MAX {
        lines.push(format!("  and {} more", all.len() - DIFFERENCES_MAX));
    }
    lines.join("\n")
}

/// Why a plan cannot run.
pub(super) fn refused(unbound: &[Unbound]) -> Failure {
    let lines: Vec<String> = unbound.iter().map(|one| format!("  {one}")).collect();
    Failure::new(format!("the program cannot run like this:\n{}", lines.join("\n")), AGAIN)
}
