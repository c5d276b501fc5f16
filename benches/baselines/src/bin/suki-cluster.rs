//! `suki-cluster BASE OTHER`: compares two deployments with CPU quotas, in pairs of runs.
//!
//! The hand-written versions of Paxos do the same work as `benches/programs/paxos_steady.ir`: they have no elections,
//! reconnection or log truncation. Build all sides with the profile `measure`, which has fat LTO, one codegen unit and
//! abort on panic. For a generated side, `suki-opt bench FILE --build measure --keep DIR` writes the directories
//! `DIR/source` and `DIR/plan-MACHINES-FLUSH`.
//!
//! The figures in `benches/REPORT.md` come from these arguments, each with `--seconds 1.5 --warm-up 0.5`:
//!
//! ```text
//! # paxos_steady.ir as written, against one hand-written process for each role
//! base:quorum=all generated:DIR/source --share 0.05
//! # its plan on 13 machines, against compartmentalized Paxos on 15
//! compartmentalized:proxies=6,replicas=4 generated:PLAN --share 0.05 --flush each --outstanding 80 --pairs 10
//! # paxos_fused.ir, and then OmniPaxos, against three hand-written processes that have all roles
//! fused generated:DIR/source --share 0
//! fused omni --share 0
//! # examples/voting.ir against itself, which shows the noise
//! generated:DIR/source generated:DIR/source --share 0.05 --flush each --pairs 10
//! ```
//!
//! OmniPaxos batches its decisions in either flush mode, and each of its three processes has all roles. With batches,
//! compare `fused:batch=100` with `paxos_batched.ir` at `--outstanding 200`. The plan of `paxos_steady.ir` for
//! `--colocate leader,acceptors,replicas --max-machines 3` is also comparable with `fused`.

use clap::{Parser, ValueEnum};
use std::path::PathBuf;
use std::process::ExitCode;
use suki_baselines::side::Side;
use suki_benches::cluster::RunOptions;
use suki_benches::load::Load;
use suki_benches::pairs::compare;
use suki_benches::quota::Quota;
use suki_benches::report::Report;
use suki_benches::{Error, pin, validity};

/// Compares two deployments in pairs of runs, each location with a CPU quota of its own.
///
/// Both are `base`, `compartmentalized`, `fused`, `omni` or `two-pc`, with options as in
/// `compartmentalized:proxies=6,replicas=4`, or `generated:FOLDER`: a workspace of `--emit rust` in which `cargo build
/// --profile measure` has run, or a folder that `suki-opt bench --keep` has left.
#[derive(Parser)]
#[command(name = "suki-cluster")]
struct Args {
    /// What is compared with.
    base: String,
    /// What is compared.
    other: String,
    /// The share of a core of each location, 0 for no limit; else as many locations allow
    #[arg(long)]
    share: Option<f64>,
    /// When messages are written.
    #[arg(long, default_value = "turn")]
    flush: Flush,
    /// Pairs of runs that count.
    #[arg(long, default_value_t = 5)]
    pairs: usize,
    /// Clients.
    #[arg(long, default_value_t = 50)]
    connections: u32,
    /// Requests of one client that wait for answers at a time.
    #[arg(long, default_value_t = 20)]
    outstanding: u32,
    /// The same of the clients of what is compared, if not as many: a faster side needs more for as much to do at a time
    #[arg(long)]
    other_outstanding: Option<u32>,
    /// How long to run before it is measured, in seconds.
    #[arg(long, default_value_t = 1.0)]
    warm_up: f64,
    /// How long to measure, in seconds.
    #[arg(long, default_value_t = 3.0)]
    seconds: f64,
    /// Counts runs that the validity checks reject, for experiments.
    #[arg(long)]
    keep_unsound: bool,
    /// What is printed.
    #[arg(long, default_value = "markdown")]
    format: Format,
    /// The program `suki-baselines`; beside this one, if not given.
    #[arg(long)]
    baselines: Option<PathBuf>,
}

#[derive(Clone, Copy, ValueEnum)]
enum Flush {
    Each,
    Turn,
}

#[derive(Clone, Copy, ValueEnum)]
enum Format {
    Markdown,
    Json,
}

fn main() -> ExitCode {
    let args = Args::parse();
    match report(&args) {
        Ok(report) => {
            match args.format {
                Format::Markdown => print!("{}", report.markdown()),
                Format::Json => println!("{}", serde_json::to_string(&report).expect("reports have a form in JSON")),
            }
            if report.pairs == args.pairs { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn report(args: &Args) -> Result<Report, Error> {
    let flush = match args.flush {
        Flush::Each => "each",
        Flush::Turn => "turn",
    };
    let Args { connections, outstanding, warm_up: warm_up_s, seconds, .. } = *args;
    let load =
        Load { connections, outstanding, think_s: 0.0, rate_per_s: None, flush, warm_up_s, seconds, check_share: 0.0 };
    let other_load = Load { outstanding: args.other_outstanding.unwrap_or(outstanding), ..load.clone() };
    let program = args.baselines.clone().map_or_else(beside_this, Ok)?;
    let (base, other): (Side, Side) = (args.base.parse()?, args.other.parse()?);
    let quota = match args.share {
        Some(0.0) => None,
        Some(share) => Some(Quota::of_core(share)?),
        None => Some(Quota::for_locations(base.locations().max(other.locations()))),
    };
    let cores = pin::cores()?.len();
    // All processes end with this program, and the control groups are removed.
    let options = RunOptions { slow_cpu: false, stop: &|| None };
    let comparison = compare(
        args.pairs,
        &mut || base.measure(&program, quota, &load, &options),
        &mut || other.measure(&program, quota, &other_load, &options),
        &|pair| if args.keep_unsound { Vec::new() } else { validity::faults_of_pair(pair, cores, false) },
        &mut |line| eprintln!("{line}"),
    )?;
    let outstanding = match args.other_outstanding {
        Some(other) if other != outstanding => format!("{outstanding} and {other}"),
        Some(_) | None => outstanding.to_string(),
    };
    let load = format!("{connections} x {outstanding} outstanding, flush {flush}");
    let quota = quota.map_or("no quota".into(), |quota| format!("{} of a core each", quota.share()));
    Ok(Report::of([args.base.clone(), args.other.clone()], load, quota, &comparison))
}

fn beside_this() -> Result<PathBuf, Error> {
    let this = std::env::current_exe().map_err(|source| Error::File { path: "this program".into(), source })?;
    Ok(this.with_file_name("suki-baselines"))
}
