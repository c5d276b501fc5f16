//! `suki-opt calibrate`: what messages and operators cost on this machine, as a target.

use crate::build::cache;
use crate::output::destination;
use crate::problem::Problem;
use crate::ui::Ui;
use std::path::{Path, PathBuf};
use suki_benches::calibrate::{Constants, is_in_memory, measure};
use suki_cost_model::{Calls, Isolation, Link, Machine, Operators, Target, Turn};

/// Measure the cost of messages and operators on this machine, and print a target file
#[derive(Debug, clap::Args)]
#[group(id = "calibrate")]
pub struct Args {
    /// Write the target to this file instead of standard output
    #[arg(long, value_name = "FILE.toml")]
    out: Option<PathBuf>,

    /// Name of the target
    #[arg(long, value_name = "NAME", default_value = "this-machine")]
    name: String,

    /// A directory on the disk to measure [default: the build cache]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,
}

/// What a reader of the file wants to know first.
const HEADER: &str = "\
# Measured by `suki-opt calibrate` on one machine, whose processes share its cores.
# cost-model/TARGETS.md describes the fields, their units and how they are measured.
# For a cluster of such machines, set isolation = \"machine\".
";

/// Measures, writes.
pub fn run(args: &Args, ui: &Ui) -> Result<(), Problem> {
    suki_benches::require_linux().map_err(Problem::could_not_run)?;
    let out = args.out.as_deref().unwrap_or(Path::new("-"));
    destination::check_file("--out", out)?;
    let disk = disk_directory(args)?;
    if cfg!(debug_assertions) {
        ui.warning(
            "this build of suki-opt is not optimized, so the measured costs will be too high",
            "use `cargo run --release -- calibrate`, or an installed suki-opt",
        );
    }
    let live = ui.live();
    let measured = measure(&disk, &mut |what| live.say(what));
    drop(live);
    let measured = measured.map_err(|error| Problem::could_not_run(format!("calibration failed: {error}")))?;
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let target = target(&args.name, cores, &measured);
    let toml = toml::to_string(&target).map_err(|error| Problem::could_not_run(error.to_string()))?;
    let text = format!("{HEADER}{toml}");
    destination::put(out, &text, ui)
}

/// Returns the directory in which syncs are measured, after checking that it is on a disk.
fn disk_directory(args: &Args) -> Result<PathBuf, Problem> {
    const HELP: &str = "pass --data DIR with a directory on the disk that will hold the logs";
    let folder = args.data.clone().unwrap_or_else(cache::root);
    destination::check_directory("--data", &folder).map_err(|problem| problem.help(HELP))?;
    if is_in_memory(folder.ancestors().find(|ancestor| ancestor.exists()).unwrap_or(Path::new("."))) {
        let message = format!("cannot measure the disk: {} is on a file system in memory", folder.display());
        return Err(Problem::could_not_run(message).help(HELP));
    }
    std::fs::create_dir_all(&folder).map_err(|error| Problem::cannot_write(&folder, &error).help(HELP))?;
    Ok(folder)
}

fn target(name: &str, cores: usize, measured: &Constants) -> Target {
    let Constants { busy, idle, coalesced, operators, disk, .. } = *measured;
    // Encryption is not measured: it depends on the processor alone.
    let others = Target::shipped("loopback").map(|target| target.link);
    let tls = |ns: fn(&Link) -> f64| others.as_ref().map_or(0.0, ns);
    let link = Link {
        write_ns: tenths(busy.write_ns),
        read_ns: tenths(busy.read_ns),
        codec_ns: tenths(measured.codec_ns),
        codec_ns_per_byte: thousandths(measured.codec_ns_per_byte),
        delay_ns_p50: tenths(measured.delay_ns_p50),
        queue_ns: tenths(measured.queue_ns),
        turn: Turn {
            turns_per_s: coalesced.turns_per_s.round(),
            clients: coalesced.clients as f64,
            call_ns: Some(tenths(coalesced.call_ns)),
            client_write_ns: Some(tenths(idle.write_ns)),
            codec_ns: None,
            codec_ns_per_byte: None,
        },
        idle: Some(Calls { write_ns: tenths(idle.write_ns), read_ns: tenths(idle.read_ns) }),
        sync_ns: 0.0,
        tls_ns_per_call: tls(|link| link.tls_ns_per_call),
        tls_ns_per_byte: tls(|link| link.tls_ns_per_byte),
    };
    let operators = Operators {
        stateless_ns: tenths(operators.stateless_ns),
        hash_ns: tenths(operators.hash_ns),
        scan_ns: tenths(operators.scan_ns),
        tick_ns: tenths(operators.tick_ns),
        disk_ns: tenths(disk.append_ns),
        disk_delay_ns_p50: tenths(disk.sync_ns_p50),
        disk_turn_ns: None,
        sync_us: Some(tenths(disk.sync_turn_ns_p50 / 1e3)),
    };
    let machine =
        Machine { cores: cores as f64, share: 1.0, price_per_hour: None, network_bytes_per_s: None, utilisation: None };
    Target {
        name: name.into(),
        isolation: Isolation::Process,
        machines_max: None,
        machine,
        link,
        operators,
        runtime: suki_cost_model::Runtime::default(),
        regions: None,
        cloud: None,
        load_per_s: None,
    }
}

/// More digits than these would not come out again.
fn tenths(value: f64) -> f64 {
    (value * 10.0).round() / 10.0
}

fn thousandths(value: f64) -> f64 {
    (value * 1_000.0).round() / 1_000.0
}
