//! Runs cargo on generated workspaces, and maps its errors back to the program.

use super::cargo_config;
use crate::problem::{Line, Problem};
use crate::text::Text;
use serde_json::Value;
use std::collections::BTreeMap;
use std::env;
use std::hash::Hash;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use suki_supervisor::{ChildProcess, POLL_INTERVAL, StopSignal, Tie};

/// Complaints of the compiler that are shown.
const COMPLAINTS_MAX: usize = 5;

/// How to compile.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Profile {
    /// Optimized code
    Release,
    /// Fastest build, for development
    Dev,
    /// Code with link-time optimization; slowest build
    Measure,
}

impl Profile {
    /// Returns its name on the command line and in cargo.
    pub fn as_str(self) -> &'static str {
        match self {
            Profile::Release => "release",
            Profile::Dev => "dev",
            Profile::Measure => "measure",
        }
    }
}

/// A complaint of the compiler.
pub struct Complaint {
    /// The generated file, from the folder of the workspace; the line in it.
    pub place: Option<(String, usize)>,
    /// As the compiler writes it.
    pub text: String,
}

/// Why there is nothing to run.
pub enum Failure {
    /// The compiler does not accept the code.
    Code(Vec<Complaint>),
    /// Cargo has failed with these lines, for example because it lacks a dependency.
    Cargo(Vec<String>),
    /// Something else.
    Other(Problem),
}

/// Compiles the workspace in `folder` into the directory `target`, and returns the paths of its executables.
pub fn build(
    folder: &Path,
    target: &Path,
    profile: Profile,
    flags: &[&str],
    asked: &StopSignal,
    mut progress: impl FnMut(&str),
) -> Result<Vec<PathBuf>, Failure> {
    let fixed = cargo_config::fixed_semantics(folder, profile.as_str());
    with_dependencies(|source| {
        if source.is_empty() {
            progress("fetching dependencies");
        }
        let flags: Vec<&str> = flags.iter().copied().chain(fixed.iter().chain(source).map(String::as_str)).collect();
        cargo(folder, target, &flags, asked, &mut progress)
    })
}

/// Calls `attempt` with the flags for each source of dependencies, until one has them all.
///
/// Cargo's own downloads come first, so that a build does not wait for the network. Then come the vendored sources of the current
/// directory, which may have been made for other code, and last the network, without flags.
pub fn with_dependencies<T>(mut attempt: impl FnMut(&[String]) -> Result<T, Failure>) -> Result<T, Failure> {
    let offline = vec!["--offline".to_string()];
    match attempt(&offline) {
        Err(Failure::Cargo(lines)) if lines.iter().any(|line| line.contains("offline")) => {}
        ended => return ended,
    }
    let vendored = env::current_dir().map(|directory| cargo_config::replaced_sources(&directory)).unwrap_or_default();
    if !vendored.is_empty() {
        match attempt(&[offline, vendored].concat()) {
            Err(Failure::Cargo(_)) => {}
            ended => return ended,
        }
    }
    attempt(&[])
}

/// Returns the error for a [`Failure::Cargo`] while building `what`.
pub fn cargo_failed(what: &str, lines: Vec<String>) -> Problem {
    let signs = ["no matching package", "failed to select a version", "failed to get", "failed to download", "offline"];
    let lacks_crate = lines.iter().any(|line| signs.iter().any(|sign| line.contains(sign)));
    let problem = Problem::could_not_run(format!("cargo could not build {what}")).notes(lines);
    let help = "generated code needs crates from a registry; to vendor them, see \"Without a network\" in book/src/installing.md";
    if lacks_crate { problem.help(help) } else { problem }
}

/// Returns the error for those of rustc's JSON `diagnostics` that have no source position, such as the failure of a linker.
pub fn toolchain_failed<'a>(diagnostics: impl IntoIterator<Item = &'a Value>) -> Option<Problem> {
    let is_cause = |diagnostic: &&Value| {
        diagnostic["level"].as_str().is_some_and(|level| level.starts_with("error"))
            && diagnostic["spans"].as_array().is_none_or(Vec::is_empty)
            && !diagnostic["message"].as_str().unwrap_or_default().starts_with("aborting due to")
    };
    // Every crate that is being linked fails for the same reason.
    let cause = diagnostics.into_iter().find(is_cause)?["rendered"].as_str()?;
    let problem = Problem::could_not_run("the Rust toolchain could not build the generated code");
    Some(
        problem
            .notes(cause.trim_end().lines().map(str::to_string).collect())
            .help("check that a C linker is installed, and the `linker` and `rustflags` in Cargo's configuration"),
    )
}

/// Returns everything outside the workspace in `folder` that affects its build: the version of rustc, and the variables and
/// configuration files of cargo.
pub fn toolchain(folder: &Path) -> impl Hash + use<> {
    let version = rustc_command().arg("-vV").current_dir(folder).output_tied().ok().map(|output| output.stdout);
    let is_read = |name: &[u8]| name.starts_with(b"CARGO") || name.starts_with(b"RUST");
    let variables: BTreeMap<_, _> = env::vars_os().filter(|(name, _)| is_read(name.as_encoded_bytes())).collect();
    let home = env::var_os("CARGO_HOME").map(PathBuf::from).or_else(|| Some(env::home_dir()?.join(".cargo")));
    let directories = folder.ancestors().map(|directory| directory.join(".cargo")).chain(home);
    let files = directories.flat_map(|directory| ["config", "config.toml"].map(|name| directory.join(name)));
    (version, variables, files.map(|file| std::fs::read(file).ok()).collect::<Vec<_>>())
}

/// Returns the error for a cargo that does not start.
pub fn no_cargo(error: std::io::Error) -> Problem {
    Problem::could_not_run(format!("could not start cargo: {error}"))
        .help("generated code is Rust: install a toolchain, https://rustup.rs")
}

/// Returns the command that runs rustc.
pub fn rustc_command() -> Command {
    Command::new(env::var_os("RUSTC").unwrap_or_else(|| "rustc".into()))
}

/// Returns the command that runs cargo in `folder`.
pub fn cargo_command(folder: &Path) -> Command {
    let mut command = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(folder);
    command
}

/// `cargo build` in a folder, whose results go to `target`.
pub fn cargo_in(folder: &Path, target: &Path) -> Command {
    let mut command = cargo_command(folder);
    command.arg("build").arg("--target-dir").arg(target);
    // The user's `build.build-dir` would move intermediate files out of the cache. That setting cannot escape braces.
    if !target.to_string_lossy().contains(['{', '}']) {
        command.env("CARGO_BUILD_BUILD_DIR", target);
    }
    // What the caller's own build was told is not meant for this one.
    for variable in ["CARGO_TARGET_DIR", "CARGO_BUILD_TARGET", "RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "RUSTC_WRAPPER"]
    {
        command.env_remove(variable);
    }
    command
}

fn cargo(
    folder: &Path,
    target: &Path,
    flags: &[&str],
    asked: &StopSignal,
    progress: &mut impl FnMut(&str),
) -> Result<Vec<PathBuf>, Failure> {
    let not_started = |error| Failure::Other(no_cargo(error));
    let mut command = cargo_in(folder, target);
    command.args(["--workspace", "--bins", "--message-format", "json"]).args(flags).stdout(Stdio::piped());
    let mut cargo = ChildProcess::spawn("cargo".into(), command, target.join("cargo.log")).map_err(not_started)?;
    let (mut complaints, mut executables, mut toolchain) = (Vec::new(), Vec::new(), None);
    let (lines, received) = std::sync::mpsc::channel();
    if let Some(stdout) = cargo.child.stdout.take() {
        std::thread::spawn(move || {
            BufReader::new(stdout).lines().map_while(Result::ok).try_for_each(|line| lines.send(line))
        });
    }
    loop {
        match received.recv_timeout(POLL_INTERVAL) {
            Ok(line) => match serde_json::from_str::<Value>(&line) {
                Ok(message) => {
                    executables.extend(message["executable"].as_str().map(PathBuf::from));
                    toolchain = toolchain.or_else(|| toolchain_failed([&message["message"]]));
                    read(&message, &mut complaints, progress);
                }
                Err(_) => continue,
            },
            Err(std::sync::mpsc::RecvTimeoutError::Timeout) => {}
            Err(std::sync::mpsc::RecvTimeoutError::Disconnected) => break,
        }
        if let Some(word) = asked.received() {
            cargo.kill();
            return Err(Failure::Other(Problem::could_not_run(word)));
        }
    }
    let status = cargo.child.wait().map_err(not_started)?;
    match (status.success(), complaints.is_empty()) {
        (true, _) => Ok(executables),
        (false, false) => Err(Failure::Code(complaints)),
        (false, true) => Err(toolchain.map_or_else(|| Failure::Cargo(cargo.log_tail()), Failure::Other)),
    }
}

fn read(message: &Value, complaints: &mut Vec<Complaint>, progress: &mut impl FnMut(&str)) {
    match message["reason"].as_str() {
        Some("compiler-artifact") if message["fresh"] == false => {
            progress(message["target"]["name"].as_str().unwrap_or_default());
        }
        Some("compiler-message") if message["message"]["level"] == "error" && complaints.len() < COMPLAINTS_MAX => {
            let message = &message["message"];
            let spans = message["spans"].as_array().map(Vec::as_slice).unwrap_or_default();
            let place = spans.iter().find(|span| span["is_primary"] == true).and_then(|span| {
                Some((span["file_name"].as_str()?.to_string(), span["line_start"].as_u64()? as usize))
            });
            let text = message["rendered"].as_str().unwrap_or_default().trim_end().to_string();
            if place.is_some() {
                complaints.push(Complaint { place, text });
            }
        }
        _ => {}
    }
}

/// What the compiler does not accept, at the lines of the programs that the generated code names in its comments.
pub fn problem(complaints: &[Complaint], workspace: &Path, sources: &[&Text]) -> Problem {
    let notes: Vec<String> =
        complaints.iter().flat_map(|complaint| complaint.text.lines().map(str::to_string)).collect();
    let origin = complaints.iter().find_map(|complaint| {
        let (file, line) = complaint.place.as_ref()?;
        let generated = std::fs::read_to_string(workspace.join(file)).ok()?;
        sources.iter().find_map(|source| Some((source, line_of_program(&generated, *line, source)?)))
    });
    let names: Vec<&str> = match origin {
        Some((source, _)) => vec![&source.name],
        None => sources.iter().map(|source| source.name.as_str()).collect(),
    };
    let problem = Problem::failed(format!("the code generated for {} does not compile", names.join(", "))).notes(notes);
    match origin {
        Some((source, number)) => problem.at(Line { path: source.name.clone(), text: source.text.clone(), number }),
        None => problem,
    }
    .help(format!("the generated code is in {}", workspace.display()))
}

/// The line of the program that the last comment above line `line` of generated code names.
fn line_of_program(generated: &str, line: usize, source: &Text) -> Option<usize> {
    let mark = format!("{}:", source.name.rsplit('/').next()?);
    let above: Vec<&str> = generated.lines().take(line).collect();
    let number = |text: &str| {
        let after = text.trim_start().strip_prefix("//")?.split(&mark).nth(1)?;
        after.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
    };
    above.into_iter().rev().find_map(number).filter(|number| *number <= source.text.lines().count())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn complaints_are_led_back_to_the_program() {
        let source = Text::new("some/where/a.ir", "one\ntwo\nthree\n");
        let generated = "// a.ir:2 .map(..)\nlet x = 1;\n/// a.ir:3\nlet y = 2;\n// b.ir:1\nlet z = 3;\n";
        let check = |line, expect| assert_eq!(line_of_program(generated, line, &source), expect, "{line}");
        check(2, Some(2));
        check(4, Some(3));
        check(6, Some(3));
        check(0, None);
        assert_eq!(line_of_program("// a.ir:9\nx", 2, &source), None, "the program has no such line");
    }
}
