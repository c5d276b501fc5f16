//! A certificate with the two programs that it speaks of, against the checker.

use super::verdict::Accepted;
use crate::args::Group;
use crate::input::read;
use crate::planning::recheck;
use crate::planning::request::problem;
use crate::problem::{Line, Problem};
use crate::text::{Text, counted};
use crate::ui::Ui;
use std::path::Path;
use suki_driver::{Options, permissions};
use suki_ir::Program;
use suki_rewrites::{Certificate, Layouts};
use suki_verification::{Refusal, check};

/// Puts what was checked on standard output, or says why it is no proof.
pub fn run(file: &Path, source: &Path, plan: &Path, colocate: &[Group], ui: &Ui) -> Result<(), Problem> {
    let name = plan.display().to_string();
    let file = read::text(file)?;
    let (certificate, Stated { layouts }) = (parsed::<Certificate>(&file)?, parsed(&file)?);
    let source = program(source, ui)?;
    let plan = program(plan, ui)?;
    let colocate: Vec<Vec<String>> = colocate.iter().map(|group| group.0.clone()).collect();
    let permissions = permissions(&source, &colocate).map_err(|error| problem(error, &file, &Options::default()))?;
    let check = |layouts: &Layouts| {
        check(&source, &plan, &certificate, layouts, &permissions).map_err(|refusals| refused(&file, &refusals))
    };
    // A certificate of another release may state no layouts, or other ones than this release uses.
    let used = recheck::layouts(&plan);
    layouts.iter().filter(|stated| **stated != used).try_for_each(|stated| check(stated).map(drop))?;
    let checked = check(&used)?;
    ui.show(&Accepted { plan: &name, checked })
}

/// The part of a certificate's file that [`Certificate`] ignores.
#[derive(serde::Deserialize)]
struct Stated {
    layouts: Option<Layouts>,
}

fn parsed<T: serde::de::DeserializeOwned>(file: &Text) -> Result<T, Problem> {
    serde_json::from_str(&file.text).map_err(|error| {
        let problem = Problem::failed(format!("{} is not a valid certificate: {error}", file.name));
        let (path, text) = (file.name.clone(), file.text.clone());
        problem.at(Line { path, text, number: error.line().max(1) }).help("`--emit certificate` writes one")
    })
}

fn program(path: &Path, ui: &Ui) -> Result<Program, Problem> {
    read::usable_plan(&read::source(path)?, "verify", ui)
}

fn refused(file: &Text, refusals: &[Refusal]) -> Problem {
    let reasons = counted(refusals.len(), "reason");
    Problem::failed(format!("{} is not valid for this plan and source: {reasons}", file.name))
        .notes(refusals.iter().map(ToString::to_string).collect())
        .help(
            "a certificate is valid only for the exact source and plan that it was written for. If these are the same, an \
             earlier checker accepted a plan that may be wrong: do not run it, and plan the source again",
        )
}
