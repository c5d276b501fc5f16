//! The programs that are measured, built.

use super::{Args, Cell, kept};
use crate::cmd::compile::{Building, Compile};
use crate::cmd::compiled::Compiled;
use crate::cmd::read::{self, Text, usable};
use crate::cmd::request::FileRequest;
use crate::cmd::{generate, workspace};
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::Path;
use suki_benches::generated::Generated;
use suki_codegen::{HTTP_LOAD, client_crates, served_with_load_driver};
use suki_ir::Program;
use suki_supervisor::{RunDirectory, StopSignal};

/// The validity of the certificates, which outlasts any measurement.
const CERTIFICATE_DAYS: u32 = 30;

/// The name of the workspace and of the kept directory of the program as written.
pub const SOURCE: &str = "source";

/// Returns the name of the workspace and of the kept directory of a plan.
fn name_of(cell: &Cell) -> String {
    format!("plan-{}-{}", cell.budget, cell.flush.as_str())
}

/// Returns whether `name` is [`SOURCE`], or has the form of [`name_of`].
pub fn is_name(name: &str) -> bool {
    name == SOURCE || name.starts_with("plan-") && ["-each", "-turn"].iter().any(|it| name.ends_with(it))
}

/// The source, and each plan once.
pub struct Sides {
    /// The program as it is written, or the baseline that replaces it.
    pub source: Generated,
    /// Plans.
    pub plans: Vec<Generated>,
    /// For each cell the index of its plan.
    pub of_cell: Vec<usize>,
}

/// Builds all that `cells` need; the programs end up in the run's own folder. Kept executables and a `rust` program need no build.
pub fn build(
    args: &Args,
    file: &FileRequest,
    rust: Option<&Compiled>,
    cells: &[Cell],
    folder: &RunDirectory,
    asked: &StopSignal,
    ui: &Ui,
) -> Result<Sides, Problem> {
    let source = &file.source();
    let mut texts: Vec<&str> = Vec::new();
    let mut of_cell = Vec::with_capacity(cells.len());
    for cell in cells {
        let known = texts.iter().position(|text| *text == cell.plan);
        of_cell.push(known.unwrap_or(texts.len()));
        if known.is_none() {
            texts.push(&cell.plan);
        }
    }
    let emit = if args.http { served_with_load_driver } else { suki_codegen::rust };
    let compile = Compile { file: &args.file, profile: args.build, emit, asked, ui };
    let [_, gateway] = client_crates(generate::program_name(source));
    let http = if args.http { vec![gateway, HTTP_LOAD.into()] } else { Vec::new() };
    let written = read::program(source).program;
    let open = |own: &Path, which: &str| {
        let tls = args.tls.then(|| folder.path().join(format!("tls-{which}")));
        if let Some(tls) = &tls {
            suki_deploy::certificates::issue(tls, &workspace::manifest(own)?.identities(), CERTIFICATE_DAYS)?;
        }
        let mut side = kept::open(own)?;
        let mode = side.mode_mut();
        (mode.data, mode.tls) = (args.data.clone(), tls);
        Ok::<_, Problem>(side)
    };
    let side = |program: &Program, text: &Text, which: &str| {
        let own = args.keep.as_deref().unwrap_or(folder.path()).join(which);
        apart(&own)?;
        match rust {
            Some(rust) => install(&rust.with_plan(&written, program)?, &own)?,
            None => {
                // An earlier run may have kept a Rust program here.
                let _ = std::fs::remove_file(own.join(kept::RUST_PLAN));
                compile.build_with(program, text, which, &own, |it| select_features(args, it), &http)?;
            }
        }
        kept::describe(&own, &program.to_string(), file.request.options())?;
        open(&own, which)
    };
    let source_side = match &args.baseline {
        Some(baseline) => open(baseline, SOURCE)?,
        None => side(&written, source, SOURCE)?,
    };
    if let Some(plan) = args.kept_plan() {
        return Ok(Sides { source: source_side, plans: vec![open(plan, "plan")?], of_cell: vec![0; cells.len()] });
    }
    let mut plans = Vec::with_capacity(texts.len());
    for (number, text) in texts.iter().enumerate() {
        let of_plan = cells.iter().zip(&of_cell).filter(|(_, plan)| **plan == number);
        let mut names = of_plan.map(|(cell, _)| name_of(cell));
        let first = names.next().unwrap_or_default();
        let plan = read::plan_of(source.clone(), *text);
        plans.push(side(&usable(&plan, "measure", ui)?, &plan, &first)?);
        if let Some(keep) = &args.keep {
            names.try_for_each(|name| link(&first, &keep.join(name)))?;
        }
    }
    Ok(Sides { source: source_side, plans, of_cell })
}

/// Selects the features of the runtime that the measured mode needs.
pub fn select_features(args: &Args, building: &mut Building) {
    (building.is_durable, building.has_tls, building.has_typed_driver) = (args.data.is_some(), args.tls, true);
}

/// Writes a Rust program with its plan and its manifest to `own`.
fn install(rust: &Compiled, own: &Path) -> Result<(), Problem> {
    std::fs::create_dir_all(own)
        .and_then(|()| std::fs::copy(&rust.path, own.join(kept::RUST_PROGRAM)))
        .and_then(|_| std::fs::write(own.join(kept::RUST_PLAN), &rust.plan))
        .and_then(|()| std::fs::write(own.join("manifest.json"), rust.manifest.json()))
        .map_err(|error| Problem::cannot_write(own, &error))
}

/// An earlier run may have had the same plan for two cells, and called it by both names: it must not be written over.
fn apart(own: &Path) -> Result<(), Problem> {
    if own.is_symlink() {
        std::fs::remove_file(own).map_err(|error| Problem::cannot_write(own, &error))
    } else {
        Ok(())
    }
}

/// The same plan by another name.
fn link(first: &str, also: &Path) -> Result<(), Problem> {
    // What an earlier run has called so.
    let _ = std::fs::remove_file(also).or_else(|_| std::fs::remove_dir_all(also));
    std::os::unix::fs::symlink(first, also).map_err(|error| Problem::cannot_write(also, &error))
}

#[cfg(test)]
mod tests {
    use super::{apart, link};
    use std::fs;

    #[test]
    fn plans_of_an_earlier_run_are_not_written_over() {
        let keep = tempfile::tempdir().expect("a directory");
        let [each, turn] = ["plan-3-each", "plan-3-turn"].map(|name| keep.path().join(name));
        fs::create_dir_all(&each).expect("there is room");
        assert!(link("plan-3-each", &turn).is_ok());
        fs::write(turn.join("program"), "the same").expect("there is room");
        assert!(apart(&turn).is_ok() && apart(&each).is_ok());
        assert!(!turn.exists());
        assert_eq!(fs::read_to_string(each.join("program")).ok().as_deref(), Some("the same"));
    }
}
