//! Reading what the command line names.

use super::examples;
use crate::problem::{Line, Problem};
use crate::text::{Text, counted, did_you_mean};
use crate::ui::Ui;
use std::fs::File;
use std::io::Read;
use std::path::Path;
use suki_cost_model::{Target, TunedProfile};
use suki_ir::Reading;
use suki_ir::limits::TEXT_BYTES_MAX;
use suki_ir::shards::Function;
use suki_ir::{Clause, Program, json};
use suki_supervisor::CommandLine;
use suki_supervisor::reason;

/// The environment variable with the name of the program on standard input.
const STDIN_NAME: &str = "SUKI_STDIN_NAME";

/// The program of `path`; `-` is standard input. A program in JSON is read as the text that it stands for.
pub fn source(path: &Path) -> Result<Text, Problem> {
    let file = text(path)?;
    // No text of the language begins with a brace.
    let unmarked = file.text.trim_start_matches('\u{feff}');
    if !unmarked.trim_start().starts_with('{') {
        return Ok(file);
    }
    match json::read(unmarked) {
        Ok(program) => Ok(Text::new(format!("{} (as text)", file.name), program.to_string())),
        Err(error) => Err(json_problem(file, &error)),
    }
}

fn json_problem(file: Text, error: &json::JsonError) -> Problem {
    let problem = Problem::failed(format!("{} is not a valid program: {error}", file.name));
    match error.place {
        Some((number, _)) => problem.at(Line { path: file.name, text: file.text, number }),
        None => problem.help("ir/schema/program-v1.json describes every field"),
    }
}

/// What the program in `path` is called: the file's name without its ending.
pub fn stem(path: &Path) -> String {
    match path.file_stem().map(|stem| stem.to_string_lossy()) {
        Some(stem) if stem != "-" && !stem.starts_with("<stdin>") => stem.into_owned(),
        Some(_) | None => "stdin".into(),
    }
}

/// Names the text of a generated plan. It is in the directory of its source, where the paths of crates start.
pub fn plan_of(source: Text, plan: impl Into<String>) -> Text {
    let file = Path::new(&source.name);
    let name = file.with_file_name(format!("{}.plan.ir", stem(file))).display().to_string();
    Text { planned_from: Some(Box::new(source)), ..Text::new(name, plan) }
}

/// The text of a program in `path`; `-` is standard input.
pub fn text(path: &Path) -> Result<Text, Problem> {
    text_of(path, "programs are .ir files, and `-` reads standard input")
}

/// Returns the name of the program on standard input. A Rust program passes its own name when it starts `suki-opt`.
fn stdin_name() -> String {
    std::env::var(STDIN_NAME).unwrap_or_else(|_| "<stdin>".into())
}

/// Returns whether a program in Rust has generated `source`, whose lines are then not those of any file.
pub fn is_generated(source: &Text) -> bool {
    std::env::var(STDIN_NAME).is_ok_and(|name| source.name.starts_with(&name))
}

/// The text of `path`; `-` is standard input. `help` is for those who name a file that is not there, nor any like it.
pub fn text_of(path: &Path, help: &str) -> Result<Text, Problem> {
    let name = if path == Path::new("-") { stdin_name() } else { path.display().to_string() };
    let bytes = bytes(path).map_err(|error| {
        let problem = Problem::could_not_run(format!("could not read {name}: {}", reason(&error)));
        match error.kind() {
            std::io::ErrorKind::NotFound => problem.help(missing(path, help)),
            std::io::ErrorKind::IsADirectory => problem.help("pass a file in that directory"),
            _ => problem,
        }
    })?;
    if bytes.len() > TEXT_BYTES_MAX {
        let mib = TEXT_BYTES_MAX >> 20;
        return Err(Problem::could_not_run(format!("could not read {name}: it is larger than {mib} MiB")));
    }
    let text = String::from_utf8(bytes).map_err(|error| {
        let valid = &error.as_bytes()[..error.utf8_error().valid_up_to()];
        let line = valid.iter().filter(|byte| **byte == b'\n').count() + 1;
        let is_utf16 = matches!(error.as_bytes(), [0xff, 0xfe, ..] | [0xfe, 0xff, ..]);
        let why = if is_utf16 { "it is encoded as UTF-16".into() } else { format!("invalid UTF-8 on line {line}") };
        Problem::could_not_run(format!("could not read {name}: {why}")).help("save the file as UTF-8")
    })?;
    Ok(Text::new(name, text))
}

/// The program in `source` and in the files that it uses, and all that is wrong with it.
pub fn program(source: &Text) -> Reading {
    let read = if source.has_remainders { suki_ir::read_with_remainders } else { suki_ir::read };
    read(&source.name, &source.text, &mut used_file)
}

/// Returns `source` as the successor of the `stored` plan, whose data decides the function that maps keys to shards.
pub fn continuing(source: Text, stored: Option<&str>) -> Text {
    let function = stored.and_then(|text| Function::of(&suki_ir::parse(text).0));
    Text { has_remainders: function == Some(Function::Remainder), ..source }
}

/// The text of a file that another uses, or why there is none.
pub fn used_file(name: &str) -> Result<String, String> {
    let bytes = bytes(Path::new(name)).map_err(|error| reason(&error))?;
    String::from_utf8(bytes).map_err(|_| "it is not UTF-8".to_string())
}

/// The program in `source`, when it has no errors. Everything that is wrong with it is said; `verb` is what it is for.
pub fn usable(source: &Text, verb: &str, ui: &Ui) -> Result<Program, Problem> {
    usable_with_warnings(source, verb, ui).map(|(program, _)| program)
}

/// Reads a program as [`usable`] does, and also returns the number of warnings that it has reported.
pub fn usable_with_warnings(source: &Text, verb: &str, ui: &Ui) -> Result<(Program, usize), Problem> {
    let mut reading = program(source);
    // A plan has the losses of its source, which has accepted them. A Rust program has checked its own.
    if source.planned_from.is_some() || is_generated(source) {
        reading.diagnostics.retain(|diagnostic| !diagnostic.code.is_loss());
    }
    reported(reading, source, verb, ui)
}

/// Reads a stored plan, or one that is compared with its source, as [`usable`] does. It need not accept its predicted losses.
pub fn usable_plan(plan: &Text, verb: &str, ui: &Ui) -> Result<Program, Problem> {
    let mut reading = program(plan);
    reading.diagnostics.retain(|diagnostic| !diagnostic.code.is_loss());
    reported(reading, plan, verb, ui).map(|(program, _)| program)
}

/// Reports the diagnostics of `source`. Returns its program and the number of warnings, unless it has errors.
fn reported(reading: Reading, source: &Text, verb: &str, ui: &Ui) -> Result<(Program, usize), Problem> {
    let Reading { program, mut diagnostics, sources, .. } = reading;
    // The author cannot act on warnings about a generated plan.
    diagnostics.retain(|diagnostic| diagnostic.is_error() || source.planned_from.is_none());
    // A Rust program has printed its warnings itself, with their lines in Rust.
    if !is_generated(source) || diagnostics.iter().any(|diagnostic| diagnostic.is_error()) {
        ui.diagnostics(&sources, &diagnostics);
    }
    match diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).count() {
        0 => Ok((program, diagnostics.len())),
        errors => Err(Problem::failed(format!("could not {verb} {}: {}", source.name, counted(errors, "error")))),
    }
}

/// The advice for a program without a workload.
pub const WORKLOAD_HELP: &str = "specify requests and replies in `workload { drive(..); answer(..); }`";

/// Returns whether the program has a workload that sends requests.
pub fn is_driven(program: &Program) -> bool {
    program.clauses().any(|clause| matches!(clause, Clause::Drive { .. }))
}

/// Says so where no client asks anything: whatever is run or simulated then shows little.
pub fn warn_undriven(program: &Program, name: &str, ui: &Ui) {
    if !is_driven(program) {
        ui.warning(&format!("{name} has no workload: clients send nothing, and no replies are checked"), WORKLOAD_HELP);
    }
}

/// At most one byte more than a text may have, so that a device does not fill the memory.
fn bytes(path: &Path) -> std::io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let bytes_max = TEXT_BYTES_MAX as u64 + 1;
    if path == Path::new("-") {
        std::io::stdin().lock().take(bytes_max).read_to_end(&mut bytes)?;
    } else {
        File::open(path)?.take(bytes_max).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}

fn missing(path: &Path, help: &str) -> String {
    let folder = path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    // `suki-opt new NAME` writes NAME/NAME.ir.
    let nested = path.with_extension("").join(&name);
    if nested.is_file() {
        return format!("did you mean {}?", nested.display());
    }
    let example = examples::hint(&path.to_string_lossy());
    let Ok(entries) = std::fs::read_dir(folder) else {
        return example.unwrap_or_else(|| format!("directory {} does not exist", folder.display()));
    };
    let mut names: Vec<String> =
        entries.flatten().map(|entry| entry.file_name().to_string_lossy().into_owned()).collect();
    names.sort();
    match suki_ir::closest(&name, names.iter().map(String::as_str)) {
        Some(near) => format!("did you mean {}?", path.with_file_name(near).display()),
        None => example.unwrap_or_else(|| help.into()),
    }
}

/// The target of that name, or in that file.
pub fn target(word: &str) -> Result<Target, Problem> {
    if let Some(target) = Target::shipped(word) {
        return Ok(target);
    }
    if !word.ends_with(".toml") && !Path::new(word).exists() {
        let help = did_you_mean(word, "built-in targets", &Target::names());
        return Err(Problem::could_not_run(format!("unknown target `{word}`"))
            .help(format!("{help}; or use a TOML file as described in cost-model/TARGETS.md")));
    }
    let built_in = Target::names().join(", ");
    let calibrate = CommandLine::new("suki-opt calibrate").flag("--out", word);
    let help = format!("`{calibrate}` writes one; the built-in targets are {built_in}");
    let file = text_of(Path::new(word), &help)?;
    Target::read(&file.name, &file.text, &mut used_file).map_err(|error| {
        toml_problem(file, error.line, &error.message, "cost-model/TARGETS.md describes every field of a target")
    })
}

/// The profile in that file; without a file nothing is measured.
pub fn profile(path: Option<&Path>) -> Result<TunedProfile, Problem> {
    let Some(path) = path else { return Ok(TunedProfile::default()) };
    let file = text_of(path, "`suki-opt profile` writes one")?;
    let help = "a profile has one line per stream under `[streams]`, such as `NAME = { rate = 3.0, bytes = 8 }`, and \
                positive numbers under `[factors]`";
    TunedProfile::parse(&file.text).map_err(|error| toml_problem(file, error.line, &error.message, help))
}

fn toml_problem(file: Text, number: usize, message: &str, help: &str) -> Problem {
    let first = message.lines().next().unwrap_or_default();
    let rest: Vec<String> = message.lines().skip(1).map(str::to_string).collect();
    Problem::could_not_run(first).at(Line { path: file.name, text: file.text, number }).notes(rest).help(help)
}
