//! From a program to a Cargo workspace.

use super::workspace::LOCK;
use super::{cache, cargo, dependencies};
use crate::args::Form;
use crate::input::{connectors, read};
use crate::problem::Problem;
use crate::text::{Text, counted};
use crate::ui::Ui;
use suki_supervisor::reason;

use serde_json::Value;
use std::path::Path;
use std::process::{Command, Output};
use suki_codegen::{Files, Options, Source, TypeProbe, Types, served, simulation, type_probe};
use suki_ir::{Diagnostic, OperatorId, Program};
use suki_supervisor::Tie;

/// The workspace of `plan`, which was printed as `text`.
pub fn planned(plan: &Program, text: &Text, form: Form, cache: &Path, ui: &Ui) -> Result<Files, Problem> {
    if form == Form::Library {
        let help = "only the runtime can connect to it; use `--emit rust=DIR`";
        connectors::refuse_ask(plan, "generate a library for", help)?;
        if plan.has_scopes() {
            return Err(Problem::failed("cannot generate a library for a program with epochs; nothing has changed")
                .help("only the runtime can close epochs; use `--emit rust=DIR`"));
        }
    }
    let types = types(plan, text, cache, ui)?;
    let files = served(plan, &types, &Options { source: named(text), library: form == Form::Library });
    Ok(dependencies::placed(files, plan, text))
}

/// The function that makes the files.
pub type Emit = fn(&Program, &Types, &Options<'_>) -> Files;

/// The workspace that `emit` makes of `program`, which was parsed from `source`. What rustc knows of its types is kept in
/// `cache`.
pub fn with(program: &Program, source: &Text, cache: &Path, ui: &Ui, emit: Emit) -> Result<Files, Problem> {
    let types = types(program, source, cache, ui)?;
    let files = emit(program, &types, &Options { source: named(source), library: false });
    Ok(dependencies::placed(files, program, source))
}

/// Generates the workspace that simulates a program.
pub fn simulated(program: &Program, source: &Text, cache: &Path, ui: &Ui) -> Result<Files, Problem> {
    let types = types(program, source, cache, ui)?;
    let files = simulation(program, &types, named(source)).map(|files| dependencies::placed(files, program, source));
    files.ok_or_else(|| no_clients(source))
}

/// Returns the error for a program that cannot be simulated, because it has no clients and does not end by itself.
pub fn no_clients(source: &Text) -> Problem {
    Problem::failed(format!("{} has no clients, so there are no requests to send and no replies to check", source.name))
}

/// Returns the name that generated processes use for the program in `source`.
pub fn program_name(source: &Text) -> &str {
    named(source).stem()
}

/// Returns `source` as the code generator takes it, with a name that has no directories.
pub fn named(source: &Text) -> Source<'_> {
    Source { name: source.name.rsplit('/').next().unwrap_or(&source.name), text: &source.text }
}

/// Why the types of a program are not known.
enum Untyped {
    /// The errors that rustc reports in the program's closures.
    Wrong(Vec<Diagnostic>),
    /// Rustc could not be asked.
    Unasked(Problem),
}

impl Untyped {
    /// Shows what is wrong in the text of the program.
    fn told(self, source: &Text, ui: &Ui) -> Problem {
        let diagnostics = match self {
            Untyped::Wrong(diagnostics) => diagnostics,
            Untyped::Unasked(problem) => return problem,
        };
        // A place may be in another file of the program, or within a protocol of the library.
        ui.diagnostics(&read::program(source).sources, &diagnostics);
        let count = counted(diagnostics.len(), "type error");
        Problem::failed(format!("could not generate code for {}: {count}", source.name))
    }
}

impl From<Problem> for Untyped {
    fn from(problem: Problem) -> Self {
        Untyped::Unasked(problem)
    }
}

/// The types of a program. If a closure has an error of types, it is shown where the user has written it, not in a plan.
pub fn types(program: &Program, source: &Text, cache: &Path, ui: &Ui) -> Result<Types, Problem> {
    Types::inferred(program).map_or_else(|| mirrored(program, source, cache, ui), Ok).or_else(|untyped| {
        if let (Untyped::Wrong(_), Some(origin)) = (&untyped, &source.planned_from) {
            types(&read::program(origin).program, origin, cache, ui)?;
        }
        Err(untyped.told(source, ui))
    })
}

/// Checks that the streams of `plan`, which was printed as `text`, have the types of the streams of `source` that they are
/// `equated` with.
///
/// The checker has shown this from its own inference. Here rustc confirms it, wherever that inference leaves a type open.
pub fn confirm_types(
    (source, plan): (&Program, &Program),
    equated: &[(OperatorId, OperatorId)],
    text: &Text,
    cache: &Path,
    ui: &Ui,
) -> Result<(), Problem> {
    let origin = text.planned_from.as_deref().unwrap_or(text);
    let (written, planned) = match (Types::inferred(source), Types::inferred(plan)) {
        _ if source == plan => return Ok(()),
        (Some(written), Some(planned)) => (written, planned),
        _ => {
            let written = mirrored(source, origin, cache, ui).map_err(|untyped| untyped.told(origin, ui))?;
            (written, mirrored(plan, text, cache, ui).map_err(|untyped| untyped.told(text, ui))?)
        }
    };
    let differs =
        |(id, original): &(OperatorId, OperatorId)| Some((*original, planned.difference(*id, &written, *original)?));
    let Some((original, [planned, written])) = equated.iter().find_map(differs) else { return Ok(()) };
    let operator = source.operator(original);
    let stream =
        operator.name.as_ref().map_or_else(|| format!("a `{}`", operator.op.name()), |name| format!("`{name}`"));
    let message = format!(
        "cannot generate code for {}: the plan changes the type of {stream} from `{written}` to `{planned}`",
        origin.name
    );
    Err(Problem::failed(message)
        .help("annotate its `let` with the type, or use `--plan source`; this is a defect of suki-opt"))
}

/// The types as rustc infers them.
fn mirrored(program: &Program, source: &Text, cache: &Path, ui: &Ui) -> Result<Types, Untyped> {
    let probe = type_probe(program);
    let crates = dependencies::lines(program, source);
    let hash = cache::hash(&(&probe, &crates, env!("CARGO_PKG_VERSION")));
    let kept = cache.join(format!("{}{hash:016x}", cache::TYPES));
    let printed = match std::fs::read_to_string(&kept) {
        Ok(printed) => printed,
        Err(_) => {
            let printed = ui.during("inferring types with rustc", || compiled(&probe, &crates, source, cache, ui))?;
            // Without it the next run asks again. A crate in a folder may change until then.
            if !crates.iter().any(|line| line.contains("path = ")) {
                // Other processes read it without a lock.
                let partial = kept.with_extension(std::process::id().to_string());
                let _ = std::fs::write(&partial, &printed).and_then(|()| std::fs::rename(&partial, &kept));
            }
            printed
        }
    };
    probe.read(program, &printed).map_err(Untyped::Wrong)
}

/// Compiles and runs the type probe, and returns its output.
fn compiled(probe: &TypeProbe, crates: &[String], source: &Text, cache: &Path, ui: &Ui) -> Result<String, Untyped> {
    if !crates.is_empty() {
        return run_with_crates(probe, crates, source, cache, ui);
    }
    let io = |error: std::io::Error| {
        Problem::could_not_run(format!("could not write {}: {}", cache.display(), reason(&error)))
    };
    let folder = cache.join(format!("probe-{}", std::process::id()));
    std::fs::create_dir_all(&folder).map_err(io)?;
    let printed = run_probe(probe, source, &folder);
    std::fs::remove_dir_all(&folder).map_err(io)?;
    printed
}

fn run_probe(probe: &TypeProbe, source: &Text, folder: &Path) -> Result<String, Untyped> {
    let (file, program) = (folder.join("probe.rs"), folder.join("probe"));
    std::fs::write(&file, &probe.text).map_err(|error| Problem::could_not_run(reason(&error)))?;
    let mut rustc = cargo::rustc_command();
    rustc.args(["--edition", "2024", "--crate-name", TypeProbe::CRATE_NAME, "--error-format", "json", "-Awarnings"]);
    let ended = rustc.arg("-Cdebuginfo=0").arg("-o").arg(&program).arg(&file).output_tied().map_err(|error| {
        Problem::could_not_run(format!("could not start rustc: {}", reason(&error)))
            .help("generated code is Rust: install a toolchain, https://rustup.rs")
    })?;
    if !ended.status.success() {
        return Err(rejected(probe, source, &json_lines(&ended.stderr)).unwrap_or_else(|| failed_tool("rustc", &ended)));
    }
    printed(&program)
}

fn printed(program: &Path) -> Result<String, Untyped> {
    let printed = Command::new(program).output_tied();
    let printed = printed.map_err(|error| Problem::could_not_run(format!("types: {}", reason(&error))))?;
    if !printed.status.success() {
        return Err(failed_tool("the program that prints them", &printed));
    }
    Ok(String::from_utf8_lossy(&printed.stdout).into_owned())
}

/// Reports a failure that is not an error in the user's program.
fn failed_tool(name: &str, output: &Output) -> Untyped {
    let problem = Problem::could_not_run(format!("could not infer the types: {name} failed ({})", output.status));
    let notes = String::from_utf8_lossy(&output.stderr).lines().map(str::to_string).collect::<Vec<_>>();
    Untyped::Unasked(
        problem
            .notes(notes)
            .help("check that `rustc --version` works, and that the machine has free memory and disk space"),
    )
}

/// Builds and runs the type probe with Cargo, for a program that uses other crates.
fn run_with_crates(
    probe: &TypeProbe,
    crates: &[String],
    source: &Text,
    cache: &Path,
    ui: &Ui,
) -> Result<String, Untyped> {
    let (name, target, folder) = (TypeProbe::CRATE_NAME, cache.join(cache::TARGET), cache.join(cache::PROBE));
    // Cargo puts the probes of all programs at one place. There it is this one until it has run.
    let _lock = cache::lock(&folder, ui)?;
    let serde = if crates.iter().any(|line| line.starts_with("serde =")) { "" } else { "serde = \"1\"\n" };
    let manifest = format!(
        "[package]\nname = \"{name}\"\nversion = \"0.0.0\"\nedition = \"2024\"\n\n[[bin]]\nname = \"{name}\"\n\
         path = \"probe.rs\"\n\n[workspace]\n\n[dependencies]\n{serde}{}\n",
        crates.join("\n")
    );
    for (file, text) in [("Cargo.toml", manifest.as_str()), ("Cargo.lock", LOCK), ("probe.rs", &probe.text)] {
        std::fs::write(folder.join(file), text).map_err(|error| Problem::could_not_run(reason(&error)))?;
    }
    let built = cargo::with_dependencies(|flags| {
        let mut cargo = cargo::cargo_in(&folder, &target);
        let ended = cargo.args(["--message-format", "json", "--quiet"]).args(flags).output_tied();
        let ended = ended.map_err(|error| cargo::Failure::Other(cargo::no_cargo(error)))?;
        let lines = json_lines(&ended.stdout);
        if ended.status.success() || lines.iter().any(|line| line["message"]["level"] == "error") {
            return Ok((lines, ended));
        }
        Err(cargo::Failure::Cargo(String::from_utf8_lossy(&ended.stderr).lines().map(str::to_string).collect()))
    });
    let (lines, ended) = built.map_err(|failure| match failure {
        cargo::Failure::Cargo(said) => dependencies::explained(&said, &[source])
            .unwrap_or_else(|| cargo::cargo_failed("the crates that the program uses", said)),
        cargo::Failure::Code(complaints) => cargo::problem(&complaints, &folder, &[source]),
        cargo::Failure::Other(problem) => problem,
    })?;
    if let Some(executable) = lines.iter().find_map(|line| line["executable"].as_str()) {
        return printed(Path::new(executable));
    }
    let messages = lines.iter().filter(|line| line["reason"] == "compiler-message").map(|line| &line["message"]);
    Err(rejected(probe, source, &messages.cloned().collect::<Vec<_>>()).unwrap_or_else(|| failed_tool("cargo", &ended)))
}

fn json_lines(output: &[u8]) -> Vec<Value> {
    String::from_utf8_lossy(output).lines().filter_map(|line| serde_json::from_str(line).ok()).collect()
}

/// Returns the failure of the toolchain among rustc's `diagnostics`, or else the errors in the program.
fn rejected(probe: &TypeProbe, source: &Text, diagnostics: &[Value]) -> Option<Untyped> {
    if let Some(problem) = cargo::toolchain_failed(diagnostics) {
        return Some(Untyped::Unasked(problem));
    }
    let lines: Vec<String> = diagnostics.iter().map(Value::to_string).collect();
    let wrong = probe.diagnostics_in(&lines.join("\n"), &read::program(source).sources);
    (!wrong.is_empty()).then_some(Untyped::Wrong(wrong))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::args::MessageFormat;

    /// Only rustc knows that the filter's parameter makes `n` a `u8`.
    #[test]
    fn a_plan_that_changes_an_inferred_type_is_not_built() {
        let text = |filter: &str| {
            let statements = format!("let n = c.input::<u64>(\"in\").send(p).map(|_| 3); let _m = n.filter({filter});");
            Text::new("a.ir", format!("process p; external c; {statements}"))
        };
        let (source, plan) = (text("|n: &u8| *n > 0"), text("|n| *n > 0"));
        let [source, program] = [&source, &plan].map(|text| suki_ir::parse(&text.text).0);
        let equated: Vec<_> = program.operator_ids().map(|id| (id, id)).collect();
        let cache = tempfile::tempdir().expect("it can be created");
        let confirmed = confirm_types(
            (&source, &program),
            &equated,
            &plan,
            cache.path(),
            &Ui::new(MessageFormat::Json, clap::ColorChoice::Never),
        );
        let problem = confirmed.expect_err("the types differ");
        assert!(
            problem.message.ends_with("the plan changes the type of `n` from `u8` to `i32`"),
            "{}",
            problem.message
        );
    }
}
