//! Growth of planning with the size of programs: e-nodes, CPU time and memory of saturation, and costs of certificates.
//!
//! `cargo bench -p suki-benches --bench size` prints three tables. It measures CPU time, which other processes hardly
//! affect. A test keeps the number of e-nodes linear (`optimizer/tests/plans/large.rs`).
//!
//! Each time is the median of five runs. The first table covers equality saturation alone, and its memory excludes the
//! program itself. The second covers checking a certificate. The third covers planning a parsed program for 100
//! machines with `--flush each`, including the certificate and the bound, and its gains are predicted. `--flush turn`
//! takes longer to plan, because the messages of a process share system calls.

#[path = "../../optimizer/tests/support/large.rs"]
mod large;
#[path = "../../src/ui/number.rs"]
#[allow(dead_code, unused_imports, reason = "only counts are printed; benches run no tests")]
mod number;
#[path = "../../optimizer/tests/support/random.rs"]
#[allow(dead_code, reason = "tests shuffle, benches do not")]
mod random;

use std::fs;
use suki_benches::calibrate::{cpu_ns, process_cpu_ns};
use suki_cost_model::{Flush, Profile, Target};
use suki_ir::{Program, Stream, infer, parse};
use suki_optimizer::saturate::saturate;
use suki_optimizer::{Goal, Inputs, optimize};
use suki_rewrites::encode;
use suki_rewrites::limits::NODES_MAX;
use suki_rewrites::rules;
use suki_verification::check;

/// The allocator of `suki-opt`.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Measurements for each median.
const ROUNDS: usize = 5;

fn main() {
    println!("| program | e-nodes | saturated in | e-nodes/s | memory |\n| --- | ---: | ---: | ---: | ---: |");
    for (name, text) in
        [("a chain of 1,000 maps", large::chain(1_000)), ("1,000 filters that commute", large::filters(1_000))]
    {
        saturation(name, &text);
    }
    for operators in [1_000, 3_000, 10_000, 30_000, 100_000] {
        let name = format!("{} operators on 50 locations", number::grouped(operators as u64));
        saturation(&name, &large::tree(operators, 50, 1));
    }
    println!("\n| certificate | instances | size | checked in |\n| --- | ---: | ---: | ---: |");
    for (name, machines, text) in [
        ("voting", 20, include_str!("../../examples/voting.ir")),
        ("two_pc", 46, include_str!("../../examples/two_pc.ir")),
        ("paxos", 20, include_str!("../../examples/paxos.ir")),
    ] {
        certificate(name, machines, text);
    }
    println!("\n| program | planned in | gain | below the bound |\n| --- | ---: | ---: | ---: |");
    for (name, operators) in [("1,000 operators", 1_000), ("10,000 operators", 10_000), ("100,000 operators", 100_000)]
    {
        planning(name, &large::tree(operators, 50, 1));
    }
}

fn saturation(name: &str, text: &str) {
    let (program, streams) = read(text);
    // Resets the peak memory of this process.
    let _ = fs::write("/proc/self/clear_refs", "5");
    let before_kib = memory_kib("VmRSS:");
    let mut nodes = 0;
    let ns = median_ns(|| nodes = saturate(rules(), encode(&program, &streams, Default::default()), NODES_MAX).nodes);
    let mib = memory_kib("VmHWM:").saturating_sub(before_kib) / 1024;
    println!("| {name} | {nodes} | {:.0} ms | {:.0} | {mib} MiB |", ns / 1e6, nodes as f64 / ns * 1e9);
}

/// Plans a parsed program for twice as many machines as it has locations.
fn planning(name: &str, text: &str) {
    let (program, _) = read(text);
    let target = Target::shipped("emulated-cluster").expect("it is built in");
    let goal = Goal { machines_max: Some(100), ..Goal::default() };
    let mut found = None;
    let profile = Profile::default();
    let inputs = Inputs::new(&program, &profile, &target, &goal);
    let s = median_ns(|| found = optimize(inputs, &mut |_| Ok(())).ok()) / 1e9;
    let (found, _) = found.expect("there are enough machines");
    let (gain, gap) = (found.after.throughput_per_s / found.before.throughput_per_s, found.extraction.gap);
    println!("| {name} on 50 locations | {s:.2} s | {gain:.2}x | {:.1} % |", gap * 100.0);
}

fn certificate(name: &str, machines: u32, text: &str) {
    let (program, _) = read(text);
    let target = Target::shipped("emulated-cluster").expect("it is built in");
    let goal = Goal { machines_max: Some(machines), flush: Flush::Each, ..Goal::default() };
    let (outcome, _) = optimize(Inputs::new(&program, &Profile::default(), &target, &goal), &mut |_| Ok(()))
        .expect("the examples have plans");
    let layouts = suki_rewrites::layouts(&outcome.plan, &outcome.streams);
    let bytes = serde_json::to_string(&outcome.certificate).expect("certificates are data").len();
    // The checker runs on its own thread, which has its own CPU clock.
    let ns = median_of(|| {
        let before = process_cpu_ns();
        let verdict = check(&program, &outcome.plan, &outcome.certificate, &layouts, &Default::default());
        assert!(verdict.is_ok(), "{name}: the certificate holds");
        (process_cpu_ns() - before) as f64
    });
    let instances = outcome.certificate.instances.len();
    println!("| {name} | {instances} | {:.1} kB | {:.1} ms |", bytes as f64 / 1e3, ns / 1e6);
}

fn median_ns(mut work: impl FnMut()) -> f64 {
    median_of(|| {
        let before = cpu_ns();
        work();
        (cpu_ns() - before) as f64
    })
}

fn median_of(measure: impl FnMut() -> f64) -> f64 {
    let mut rounds: Vec<f64> = std::iter::repeat_with(measure).take(ROUNDS).collect();
    rounds.sort_by(f64::total_cmp);
    rounds[ROUNDS / 2]
}

/// A line of `/proc/self/status`.
fn memory_kib(line: &str) -> u64 {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let found = status.lines().find_map(|known| known.strip_prefix(line));
    found.and_then(|rest| rest.split_whitespace().next()?.parse().ok()).unwrap_or(0)
}

fn read(text: &str) -> (Program, Vec<Stream>) {
    let (program, diagnostics) = parse(text);
    let (streams, more) = infer(&program);
    assert!(!diagnostics.iter().chain(&more).any(|diagnostic| diagnostic.is_error()), "the programs have no errors");
    (program, streams)
}
