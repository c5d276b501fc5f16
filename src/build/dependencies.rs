//! Crates that a program names: where they are, and what cargo says when it cannot have them.

use crate::problem::{Line, Problem};
use crate::text::Text;
use std::path::Path;
use suki_codegen::Files;
use suki_ir::{Dependency, Program, Span, dependencies};

/// Lines of a manifest for the crates of `program`, whose paths begin where its file is.
pub fn lines(program: &Program, source: &Text) -> Vec<String> {
    let line = |one: &Dependency| format!("{} = {}", one.name, located(one, source));
    dependencies(program).0.iter().map(line).collect()
}

fn located(one: &Dependency, source: &Text) -> String {
    let Some(path) = &one.path else { return one.requirement.clone() };
    let folder = Path::new(&source.name).parent().unwrap_or(Path::new(""));
    let found = folder.join(path);
    let found = found.canonicalize().or_else(|_| std::path::absolute(&found)).unwrap_or(found);
    one.requirement.replace(&format!("path = \"{path}\""), &format!("path = {:?}", found.display().to_string()))
}

/// The workspace with the paths of crates as they are from anywhere.
pub fn placed(mut files: Files, program: &Program, source: &Text) -> Files {
    for one in dependencies(program).0.iter().filter(|one| one.path.is_some()) {
        let (written, there) = (format!("\n{} = {}\n", one.name, one.requirement), located(one, source));
        let manifests = files.iter_mut().filter(|(path, _)| path.ends_with("Cargo.toml"));
        manifests.for_each(|(_, text)| *text = text.replace(&written, &format!("\n{} = {there}\n", one.name)));
    }
    files
}

/// What cargo has said, where it is about a crate that one of the programs names.
pub fn explained(said: &[String], sources: &[&Text]) -> Option<Problem> {
    let text = said.join("\n");
    let all = sources.iter().flat_map(|source| {
        let (found, _) = dependencies(&suki_ir::parse(&source.text).0);
        found.into_iter().map(move |one| (one, *source))
    });
    let is_meant =
        |one: &Dependency| ["`", " = ", " v"].iter().any(|end| text.contains(&format!("`{}{end}", one.name)));
    let (one, source) = all.into_iter().find(|(one, _)| is_meant(one))?;
    let name = &one.name;
    let (message, help) = if text.contains("failed to select a version") {
        let others = text.split("didn't match: ").nth(1).and_then(|rest| rest.lines().next());
        let help = others.map_or("choose another version".into(), |others| format!("available versions: {others}"));
        (format!("no matching version of the crate `{name}`"), help)
    } else if let Some(path) = &one.path {
        let help = format!("`{path}` is relative to the program's directory, and must contain a `Cargo.toml`");
        (format!("crate `{name}` not found in `{path}`"), help)
    } else if text.contains("no matching package") {
        let help = "correct its name, or give its source: `path = \"..\"` or `git = \"..\"`";
        (format!("crate `{name}` not found"), help.into())
    } else {
        let help = "cargo needs network access to download a crate that is not cached";
        (format!("the crate `{name}` could not be fetched"), help.into())
    };
    let problem = Problem::failed(message).notes(said.to_vec()).help(help);
    Some(problem.at(line(source, one.span, name)))
}

/// The line that names a crate: that of the program, where a plan was made from it.
fn line(source: &Text, span: Span, name: &str) -> Line {
    let written = source.name.strip_suffix(".plan.ir").map(|stem| format!("{stem}.ir"));
    let original = written.and_then(|path| {
        let text = std::fs::read_to_string(&path).ok()?;
        let number = text.lines().position(|line| line.contains(&format!("extern crate {name}")))? + 1;
        Some(Line { path, text, number })
    });
    original.unwrap_or_else(|| Line::at(&source.name, &source.text, span.start as usize))
}
