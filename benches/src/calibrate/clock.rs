//! Measures the CPU time of steps.

use crate::pairs::Spread;
use std::time::Instant;
use suki_runtime_base::cpu_time;

/// Rounds for each median.
const ROUNDS: usize = 9;

/// CPU time of this thread for each of `count` steps, in nanoseconds. `steps` runs all of them. The result is the
/// median of several rounds, after a warm-up.
pub(crate) fn per_step_ns(count: usize, mut steps: impl FnMut(usize)) -> f64 {
    steps(count);
    let rounds = (0..ROUNDS).map(|_| {
        let before = cpu_ns();
        steps(count);
        (cpu_ns() - before) as f64 / count as f64
    });
    Spread::of(rounds).median
}

/// CPU time of this thread so far, in nanoseconds.
pub fn cpu_ns() -> u64 {
    cpu_time::thread_cpu_ns()
}

/// CPU time of all threads of this process so far, in nanoseconds.
pub fn process_cpu_ns() -> u64 {
    cpu_time::process_cpu_ns()
}

/// The time of reading the clock twice, in nanoseconds.
pub(crate) fn overhead_ns() -> f64 {
    Spread::of((0..1_000).map(|_| {
        let before = Instant::now();
        before.elapsed().as_nanos() as f64
    }))
    .median
}
