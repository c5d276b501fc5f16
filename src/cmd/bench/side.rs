//! The programs that are measured, built.

use super::{Args, Cell, kept};
use crate::build::compile::{Building, Compile};
use crate::build::{generate, workspace};
use crate::input::read::{self, usable};
use crate::planning::request::FileRequest;
use crate::problem::Problem;
use crate::service::compiled::Compiled;
use crate::text::Text;
use crate::ui::Ui;
use std::path::Path;
use suki_benches::generated::Generated;
use suki_codegen::{client_crates, served_with_load_driver};
use suki_ir::Program;
use suki_physical::assignment::Assignment;
use suki_physical::manifest::HTTP_LOAD;
use suki_supervisor::{RunDirectory, StopSignal};

/// The validity of the certificates, which outlasts any measurement.
const CERTIFICATE_DAYS: u32 = 30;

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
        mode.without_tls = args.without_tls;
        Ok::<_, Problem>(side)
    };
    let keep = |built: &str, name: &str| {
        args.keep.as_ref().map_or(Ok(()), |keep| kept::save(&folder.path().join(built), &keep.join(name), ui))
    };
    let side = |program: &Program, text: &Text, which: &str| {
        let own = folder.path().join(which);
        match rust {
            Some(rust) => install(&rust.with_plan(&written, program)?, program, &own)?,
            None => compile.build_with(program, text, which, &own, |it| select_features(args, it), &http)?,
        }
        kept::describe(&own, &program.to_string(), file.request.options())?;
        keep(which, which)?;
        open(&own, which)
    };
    let source_side = match &args.baseline {
        Some(baseline) => open(baseline, kept::SOURCE)?,
        None => side(&written, source, kept::SOURCE)?,
    };
    if let Some(plan) = args.kept_plan() {
        return Ok(Sides { source: source_side, plans: vec![open(plan, "plan")?], of_cell: vec![0; cells.len()] });
    }
    let mut plans = Vec::with_capacity(texts.len());
    for (number, text) in texts.iter().enumerate() {
        let of_plan = cells.iter().zip(&of_cell).filter(|(_, plan)| **plan == number);
        let mut names = of_plan.map(|(cell, _)| kept::name_of(cell.budget, cell.flush));
        let first = names.next().unwrap_or_default();
        let plan = read::plan_of(source.clone(), *text);
        plans.push(side(&usable(&plan, "measure", ui)?, &plan, &first)?);
        names.try_for_each(|name| keep(&first, &name))?;
    }
    Ok(Sides { source: source_side, plans, of_cell })
}

/// Selects the features of the runtime that the measured mode needs.
pub fn select_features(args: &Args, building: &mut Building) {
    (building.is_durable, building.has_tls, building.has_typed_driver) = (args.data.is_some(), args.tls, true);
}

/// Writes a Rust program with its plan and its manifest to `own`.
fn install(rust: &Compiled, plan: &Program, own: &Path) -> Result<(), Problem> {
    std::fs::create_dir_all(own)
        .and_then(|()| std::fs::copy(&rust.path, own.join(kept::RUST_PROGRAM)))
        .and_then(|_| std::fs::write(own.join(kept::RUST_PLAN), &rust.plan))
        .and_then(|()| {
            std::fs::write(own.join("manifest.json"), Assignment::of(plan, &rust.manifest).json_with(&rust.manifest))
        })
        .map_err(|error| Problem::cannot_write(own, &error))
}
