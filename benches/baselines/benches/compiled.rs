//! Programs in Rust, which run by compiled operators, beside the code that is generated from them: CPU time of each location
//! for each answered request, in pairs of runs under the same clients.
//!
//! `cargo bench --profile measure -p suki-baselines --bench compiled`; `-- --help` lists flags.

#![allow(missing_docs, dead_code, reason = "programs are those of `suki/examples`")]

#[rustfmt::skip]
#[path = "../../../suki/examples/paxos.rs"]
mod paxos;
#[rustfmt::skip]
#[path = "../../../suki/examples/voting.rs"]
mod voting;

use clap::Parser;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use suki::{Flow, Problems};
use suki_benches::cluster::{RunOptions, measure};
use suki_benches::generated::Generated;
use suki_benches::load::Load;
use suki_benches::pairs::{Spread, compare};
use suki_benches::run::{Role, Run};
use suki_benches::{Error, validity};
use suki_codegen::{Options, Source, TypeProbe, Types, rust, type_probe};
use suki_ir::{HASH_START, Program, hash_text};

/// What makes a program in Rust.
type Build = fn() -> Result<Flow, Problems>;
/// What a process of it does.
type Main = fn() -> ExitCode;

/// What is compared: its name, the text that code is generated from, and the same program in Rust.
const PROGRAMS: [(&str, &str, Build, Main); 2] = [
    ("paxos", include_str!("../../../examples/paxos.ir"), || suki::build(paxos::paxos), || suki::run(paxos::paxos)),
    (
        "voting",
        include_str!("../../../examples/voting.ir"),
        || suki::build(voting::voting),
        || suki::run(voting::voting),
    ),
];

/// Which of them a process belongs to.
const PROGRAM: &str = "SUKI_BENCH_PROGRAM";

/// Programs in Rust beside generated code, by CPU time for each answered request.
#[derive(Parser)]
struct Args {
    /// `paxos` or `voting`; both, if none is named.
    program: Option<String>,
    /// Pairs of runs.
    #[arg(long, default_value_t = 10)]
    pairs: usize,
    /// How long each run is measured, in seconds.
    #[arg(long, default_value_t = 2.0)]
    seconds: f64,
    /// Clients.
    #[arg(long, default_value_t = 10)]
    connections: u32,
    /// Requests of one client that wait for answers at a time.
    #[arg(long, default_value_t = 50)]
    outstanding: u32,
    /// Cargo says so.
    #[arg(long, hide = true)]
    bench: bool,
}

fn main() -> ExitCode {
    if let Ok(program) = std::env::var(PROGRAM) {
        let known = PROGRAMS.iter().find(|(name, ..)| *name == program);
        return known.map_or(ExitCode::FAILURE, |(.., run)| run());
    }
    let args = Args::parse();
    for (name, text, build, _) in PROGRAMS {
        if args.program.as_ref().is_none_or(|program| program == name) {
            let flow = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
            if let Err(error) = compared(name, text, &flow, &args) {
                eprintln!("error: {error}");
                return ExitCode::FAILURE;
            }
        }
    }
    ExitCode::SUCCESS
}

/// Prints the costs of a program's locations.
fn compared(name: &str, text: &str, flow: &Flow, args: &Args) -> Result<(), Error> {
    let generated = generated(name, text, flow)?;
    let load = Load {
        connections: args.connections,
        outstanding: args.outstanding,
        think_s: 0.0,
        rate_per_s: None,
        flush: "turn",
        warm_up_s: 0.5,
        seconds: args.seconds,
        check_share: 0.0,
    };
    let options = RunOptions { slow_cpu: false, stop: &|| None };
    let comparison = compare(
        args.pairs,
        &mut || generated.measure(None, &load, &options),
        &mut || compiled(name, &generated, &load, &options),
        &|pair| validity::faults_of_pair(pair, 1, false),
        &mut |line| eprintln!("{name}: {line}"),
    )?;
    println!("\n| {name} | generated, CPU ns/request | compiled operators | compiled / generated [min..max] |");
    println!("| --- | --- | --- | --- |");
    let roles = comparison.base().first().map(|run| run.roles()).unwrap_or_default();
    for role in roles.iter().map(|role| role.name.as_str()).chain(["all"]) {
        let of = |run: &Run| -> f64 {
            let roles = run.roles().into_iter().filter(|other| role == "all" || other.name == role);
            roles.map(|role: Role| role.cpu_ns_per_command).sum()
        };
        let [before, after] = [comparison.base(), comparison.other()].map(|runs| Spread::of(runs.into_iter().map(of)));
        let Spread { median, min, max } =
            Spread::of(comparison.pairs.iter().map(|pair| of(&pair.other) / of(&pair.base)));
        println!("| {role} | {:.0} | {:.0} | {median:.2} [{min:.2}..{max:.2}] |", before.median, after.median);
    }
    Ok(())
}

/// This very program instead of the generated processes, under the same clients.
fn compiled(name: &str, generated: &Generated, load: &Load, options: &RunOptions<'_>) -> Result<Run, Error> {
    let own = std::env::current_exe().map_err(Error::file("this program"))?;
    let (mut cluster, _scratch) = generated.cluster(None, load)?;
    for server in &mut cluster.servers {
        let kind = server.program.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let process = [format!("{PROGRAM}={name}"), format!("SUKI_PROCESS={kind}"), own.display().to_string()];
        server.args.splice(0..0, process);
        server.program = "/usr/bin/env".into();
    }
    measure(&cluster, options)
}

/// The generated workspace of a program, built with the profile of this one.
fn generated(name: &str, text: &str, flow: &Flow) -> Result<Generated, Error> {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("compiled").join(name);
    let (program, _) = suki_ir::parse(text);
    let types = types(&program, &folder)?;
    let source = Source { name: &format!("{name}.ir"), text };
    let mut files = rust(&program, &types, &Options { source, library: false });
    files.insert("Cargo.lock".into(), include_str!("../../../Cargo.lock").into());
    // Processes know others by the text of their program. These two differ in nothing else.
    let [own, other] = [&program, &flow.program].map(|program| hash_text(HASH_START, &program.to_string()));
    for (path, text) in files {
        write(&folder.join(path), &text.replace(&own.to_string(), &other.to_string()))?;
    }
    let built = Command::new("cargo")
        .args(["build", "--profile", "measure", "--target-dir", "target"])
        .current_dir(&folder)
        .status();
    if !built.map_err(Error::file("cargo"))?.success() {
        return Err(Error::Side(format!("{name} could not be built in {}", folder.display())));
    }
    Generated::read(&folder, &folder.join("target/measure"))
}

/// Files that stay as they are are not compiled again.
fn write(path: &Path, text: &str) -> Result<(), Error> {
    if fs::read_to_string(path).ok().as_deref() == Some(text) {
        return Ok(());
    }
    fs::create_dir_all(path.parent().unwrap_or(path)).map_err(Error::file(path))?;
    fs::write(path, text).map_err(Error::file(path))
}

/// The types of a program, as rustc tells them.
fn types(program: &Program, folder: &Path) -> Result<Types, Error> {
    if let Some(types) = Types::inferred(program) {
        return Ok(types);
    }
    let (probe, text, printer) = (type_probe(program), folder.join("probe.rs"), folder.join("probe"));
    write(&text, &probe.text)?;
    let mut rustc = Command::new("rustc");
    rustc.args(["--edition", "2024", "--crate-name", TypeProbe::CRATE_NAME, "-Awarnings", "-o"]);
    rustc.arg(&printer).arg(&text).status().map_err(Error::file("rustc"))?;
    let printed = Command::new(&printer).output().map_err(Error::file(printer))?;
    let types = probe.read(program, &String::from_utf8_lossy(&printed.stdout));
    types.map_err(|wrong| Error::Side(format!("{wrong:?}")))
}
