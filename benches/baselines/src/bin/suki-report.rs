//! `suki-report`: measures plans and hand-written baselines, and writes the results to `benches/DETAILS.md`.
//!
//! `benches/REPORT.md` summarizes these results, and is not generated.

use clap::Parser;
use serde_json::Value;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};
use suki_baselines::report::{CHARTS, Found, Kind, Origin, Settings, Shown, Step, markdown, section, steps};

/// Measures plans and hand-written baselines, writes a report, and replaces the data and charts in `benches/report`.
///
/// Run it at the root of the repository, with nothing else running.
///
/// Needs `cargo build --release` and `cargo build --profile measure -p suki-baselines` first.
#[derive(Parser)]
#[command(name = "suki-report")]
struct Args {
    /// Pairs of runs of each cell. Many short runs are less affected by drift than few long ones.
    #[arg(long, default_value_t = 20)]
    pairs: usize,
    /// How long each run is measured.
    #[arg(long, default_value_t = 1.5)]
    seconds: f64,
    /// Runs only the steps whose command contains these words; may be repeated. The rest of the report is kept.
    #[arg(long, allow_hyphen_values = true)]
    only: Vec<String>,
    /// Counts runs that the validity checks reject, for experiments.
    #[arg(long)]
    keep_unsound: bool,
    /// Prints the commands without running them.
    #[arg(long)]
    list: bool,
    /// The binary `suki-opt`.
    #[arg(long, default_value = "target/release/suki-opt")]
    suki_opt: PathBuf,
    /// The file to write the report to. Its links to charts are relative to `benches`.
    #[arg(long, default_value = "benches/DETAILS.md")]
    out: PathBuf,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let settings = Settings { pairs: args.pairs, seconds: args.seconds, keep_unsound: args.keep_unsound };
    let wanted =
        |step: &Step| args.only.is_empty() || args.only.iter().any(|words| step.words().contains(words.as_str()));
    let steps = steps(&settings);
    if args.list {
        steps.iter().filter(|step| wanted(step)).for_each(|step| println!("{}", step.words()));
        return ExitCode::SUCCESS;
    }
    let (origin, before) = (origin(), std::fs::read_to_string(&args.out).unwrap_or_default());
    let mut shown: Vec<Shown> = steps.into_iter().map(|step| earlier(step, &before)).collect();
    for number in 0..shown.len() {
        if !wanted(&shown[number].step) {
            continue;
        }
        eprintln!("{}", shown[number].step.words());
        let (found, json) =
            run(&shown[number].step, &args).unwrap_or_else(|error| (Found::Nothing(error.to_string()), Value::Null));
        (shown[number].found, shown[number].json) = (found, json);
        // The report is written after each step, so that an interrupted run keeps its results.
        if let Err(error) = std::fs::write(&args.out, markdown(&origin, &shown, &settings)) {
            eprintln!("error: {}: {error}", args.out.display());
            return ExitCode::FAILURE;
        }
    }
    let is_whole = !shown.iter().any(|shown| matches!(shown.found, Found::Nothing(_)));
    if is_whole { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// The section of a step in the existing report.
fn earlier(step: Step, report: &str) -> Shown {
    let Some(text) = section(report, step.title) else {
        return Shown { step, found: Found::Nothing("not yet".into()), json: Value::Null };
    };
    let figures = std::fs::read_dir(Path::new(CHARTS).join(step.name)).into_iter().flatten().flatten();
    let json = figures.map(|entry| entry.path()).find(|path| path.extension().is_some_and(|kind| kind == "json"));
    let json = json.filter(|_| !step.name.is_empty()).and_then(|path| std::fs::read_to_string(path).ok());
    let json = json.and_then(|text| serde_json::from_str(&text).ok()).unwrap_or_default();
    Shown { step, found: Found::Earlier(text.to_string()), json }
}

/// Runs a step; returns its text and its figures.
fn run(step: &Step, args: &Args) -> io::Result<(Found, Value)> {
    let program = match step.kind {
        Kind::Bench | Kind::Profile => std::path::absolute(&args.suki_opt)?,
        Kind::Cluster => std::env::current_exe()?.with_file_name("suki-cluster"),
    };
    let mut command = Command::new(&program);
    match step.kind {
        Kind::Bench => _ = command.arg("bench"),
        Kind::Profile => _ = command.arg("profile"),
        Kind::Cluster => {}
    }
    let output = command.args(&step.args).stdin(Stdio::null()).output()?;
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    let complaint = || {
        let all = String::from_utf8_lossy(&output.stderr);
        all.lines().rev().take(4).collect::<Vec<_>>().into_iter().rev().collect::<Vec<_>>().join(" ")
    };
    let json: Value = serde_json::from_str(&said).unwrap_or_default();
    let text = match step.kind {
        Kind::Bench if json.is_object() => {
            let name = json["program"].as_str().unwrap_or_default();
            std::fs::read_to_string(Path::new(CHARTS).join(step.name).join(format!("{name}.bench.md")))?
        }
        Kind::Cluster if !said.is_empty() => said,
        Kind::Profile if output.status.success() => {
            let profile = std::fs::read_to_string(step.args.last().expect("it ends with --out and a file"))?;
            profile.lines().map(|line| format!("    {line}\n")).collect()
        }
        Kind::Bench | Kind::Cluster | Kind::Profile => return Ok((Found::Nothing(complaint()), Value::Null)),
    };
    let text = if output.status.success() { text } else { format!("{text}\n{}\n", complaint()) };
    Ok((Found::Figures(text), json))
}

/// The commit, machine and time of the measurements.
fn origin() -> Origin {
    let said = |program: &str, args: &[&str]| {
        let output = Command::new(program).args(args).output().ok()?;
        Some(String::from_utf8_lossy(&output.stdout).trim().to_string())
    };
    let text = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let changed = said("git", &["status", "--porcelain", "--untracked-files=no"]).is_some_and(|list| !list.is_empty());
    let info = text("/proc/cpuinfo");
    let cpu = info.lines().find_map(|line| Some(line.strip_prefix("model name")?.split_once(": ")?.1));
    let cores = std::thread::available_parallelism().map_or(0, usize::from);
    Origin {
        commit: said("git", &["rev-parse", "--short", "HEAD"]).unwrap_or_default() + if changed { "+" } else { "" },
        machine: format!(
            "{cores} cores, {}, Linux {}",
            cpu.unwrap_or_default(),
            text("/proc/sys/kernel/osrelease").trim()
        ),
        date: said("date", &["-u", "+%Y-%m-%d %H:%M"]).unwrap_or_default(),
        load_average: text("/proc/loadavg").split(' ').next().unwrap_or_default().to_string(),
    }
}
