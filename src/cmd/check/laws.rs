//! `suki-opt check --laws`: tests the laws of the lattices that a program implements.

use crate::problem::Problem;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use suki_codegen::{Laws, laws};
use suki_ir::Reading;
use suki_supervisor::reason;
use suki_supervisor::{Tie, TiedChild};

/// How long the tests of one program may take, in seconds; a merge that does not end is wrong too.
const SECONDS_MAX: u64 = 60;
/// How often it is looked whether they have ended.
const BEAT: Duration = Duration::from_millis(20);

/// What breaks a law, in a program without errors. The first lattice that does is told.
pub fn check(reading: &Reading) -> Result<(), Problem> {
    let Some(laws) = laws(&reading.program) else { return Ok(()) };
    let folder = tempfile::TempDir::with_prefix("suki-laws-").map_err(|error| cannot(&reason(&error)))?;
    compile(&laws, folder.path())?;
    match run(folder.path())?.lines().next() {
        Some(line) => Err(broken(&laws, line, reading)),
        None => Ok(()),
    }
}

fn cannot(why: &str) -> Problem {
    Problem::could_not_run(format!("could not test the lattice laws: {why}"))
}

fn compile(laws: &Laws, folder: &Path) -> Result<(), Problem> {
    let file = folder.join("laws.rs");
    std::fs::write(&file, &laws.text).map_err(|error| cannot(&reason(&error)))?;
    let mut rustc = crate::build::cargo::rustc_command();
    // Arithmetic wraps here, unlike in generated code, so that an overflow on a generated value does not end the tests.
    rustc.args(["--edition", "2024", "-Copt-level=1", "-Cdebuginfo=0", "-Coverflow-checks=off", "-Awarnings", "-o"]);
    let ended = rustc.arg(folder.join("laws")).arg(&file).output_tied().map_err(|error| {
        cannot(&format!("cannot start rustc: {}", reason(&error)))
            .help("install a Rust toolchain from https://rustup.rs")
    })?;
    if ended.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&ended.stderr);
    let errors = said.lines().filter(|line| line.starts_with("error")).take(5).map(str::to_string).collect();
    Err(Problem::failed("the program's items do not compile, or test values for a lattice cannot be generated")
        .notes(errors)
        .help("if values of a type cannot be generated, give it a `fn sample(n: u64) -> Self` that returns one for each `n`"))
}

fn run(folder: &Path) -> Result<String, Problem> {
    let output = std::fs::File::create(folder.join("output")).map_err(|error| cannot(&reason(&error)))?;
    let mut command = Command::new(folder.join("laws"));
    command.stdin(Stdio::null()).stdout(output).stderr(Stdio::null());
    let mut child = command.spawn_tied().map_err(|error| cannot(&reason(&error)))?;
    let ended = waited(&mut child);
    let output = std::fs::read_to_string(folder.join("output")).map_err(|error| cannot(&reason(&error)))?;
    match ended {
        Some(true) => Ok(output),
        _ if !output.is_empty() => Ok(output),
        Some(false) => Err(Problem::failed("the test of the lattice laws ended early")
            .help("a merge overflows the stack or aborts: change the type so that it excludes impossible values")),
        None => Err(Problem::failed(format!("the test of the lattice laws did not finish within {SECONDS_MAX} s"))
            .help("a merge may not terminate; give the type a `fn sample(n: u64) -> Self` that returns small values")),
    }
}

/// Whether it ended well; none when it had to be ended.
fn waited(child: &mut TiedChild) -> Option<bool> {
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(SECONDS_MAX) {
        match child.try_wait() {
            Ok(Some(status)) => return Some(status.success()),
            Ok(None) => std::thread::sleep(BEAT),
            Err(_) => break,
        }
    }
    // It may have ended just now.
    let _ = child.kill();
    let _ = child.wait();
    None
}

/// What a line of the test's output says.
fn broken(laws: &Laws, line: &str, reading: &Reading) -> Problem {
    let mut parts = line.split('\t');
    let number: usize = parts.next().and_then(|number| number.parse().ok()).unwrap_or(0);
    let (law, values) = (parts.next().unwrap_or_default(), parts.collect::<Vec<_>>());
    let (name, span) = &laws.lattices[number.min(laws.lattices.len() - 1)];
    let (what, fix) = match law {
        "idempotent" => (
            "is not idempotent",
            "merging a value again must have no effect: store per-sender values or a maximum instead of a sum",
        ),
        "commutative" => (
            "is not commutative",
            "both orders must give the same result: decide by the values, not by which came first",
        ),
        "associative" => (
            "is not associative",
            "grouping must not matter: merge each field only with the same field of the other value",
        ),
        "honest" => ("misreports whether the value grew", "return whether `self` changed"),
        "panics" => (
            "panics",
            "handle any two values, or give the type a `fn sample(n: u64) -> Self` that returns only valid ones",
        ),
        _ => ("cannot be tested: `sample` panics", "return a value from `sample` for every `n`"),
    };
    let problem = Problem::failed(format!("the `merge` of `{name}` {what}")).notes(example(law, &values)).help(fix);
    problem.at_span(&reading.sources, *span)
}

/// The counter-example in words.
fn example(law: &str, values: &[&str]) -> Vec<String> {
    let points = ["a", "b", "c"].iter().zip(values).map(|(name, value)| format!("{name} = {value}"));
    let given = |count: usize| points.clone().take(count).collect::<Vec<_>>();
    let said = match (law, values) {
        ("idempotent", [_, join]) => (1, vec![format!("a merged with a = {join}")]),
        ("commutative", [_, _, ab, ba]) => {
            (2, vec![format!("a merged with b = {ab}"), format!("b merged with a = {ba}")])
        }
        ("associative", [_, _, _, left, right]) => {
            (3, vec![format!("(a with b) with c = {left}"), format!("a with (b with c) = {right}")])
        }
        ("honest", [_, _, join, grew]) => (2, vec![format!("a merged with b = {join}, and `merge` returned {grew}")]),
        _ => (values.len(), Vec::new()),
    };
    given(said.0).into_iter().chain(said.1).collect()
}
