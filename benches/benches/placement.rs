//! Placement without the rest of planning, to compare with solvers of integer programs: the load of the busiest
//! location, the bound, and the CPU time.
//!
//! `cargo bench -p suki-benches --bench placement -- FOLDER` also writes each problem as `FOLDER/N.lp`; `python3
//! benches/highs.py FOLDER` solves them with HiGHS. The header of that script has the results.
//!
//! Without partitioning and rewrites, placement is an integer program: assign each operator to one of three locations
//! so that the maximum load, including the cost of messages, is minimal. The search is that of `--prove`.

#![allow(missing_docs, reason = "it is a program")]

#[allow(dead_code, reason = "tests look at every placement as well")]
#[path = "../../optimizer/tests/support/placement.rs"]
mod placement;

use placement::Placement;
use std::path::PathBuf;
use suki_benches::calibrate::process_cpu_ns;
use suki_optimizer::extract::{Task, extract};
use suki_optimizer::relaxation::Relaxation;

/// Numbers of operators and of locations.
const SIZES: [(usize, usize); 4] = [(50, 3), (200, 11), (1_000, 51), (10_000, 50)];
/// Where each operator may run.
const CANDIDATES: usize = 3;
/// The share of operators with two inputs.
const SECOND: f64 = 0.2;

fn main() {
    // Cargo passes `--bench`.
    let folder = std::env::args().skip(1).find(|word| !word.starts_with("--")).map(PathBuf::from);
    println!("operators  hottest  bound  gap  CPU seconds");
    for (operators, roots) in SIZES {
        let placement = Placement::random(operators, roots, CANDIDATES, SECOND, 1);
        if let Some(folder) = &folder {
            let path = folder.join(format!("{operators}.lp"));
            std::fs::write(&path, placement.lp()).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
        }
        let problem = placement.problem();
        let start_ns = process_cpu_ns();
        let found = extract(&Relaxation::of(&problem), &Task::THROUGHPUT).expect("there are enough locations");
        let took = (process_cpu_ns() - start_ns) as f64 / 1e9;
        let (hottest, bound) = (1e9 / found.score.per_s, 1e9 / found.bound);
        println!("{operators:9}  {hottest:7.0}  {bound:5.1}  {:2.0} %  {took:.2}", (1.0 - bound / hottest) * 100.0);
    }
}
