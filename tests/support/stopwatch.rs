//! Measures the cost of work that runs on a thread of its own, such as parsing or checking, whatever the load of the machine.

use std::time::{Duration, Instant};

/// The real time and the CPU time of the process at the start of a measurement.
pub struct Stopwatch(Instant, Option<Duration>);

impl Stopwatch {
    pub fn start() -> Self {
        Self(Instant::now(), process_cpu_time())
    }

    /// Returns an upper bound of the CPU time that any one thread has used since the start.
    ///
    /// Real time includes other processes, and the CPU time of the process includes other tests, so this is the smaller of the two.
    pub fn spent(&self) -> Duration {
        let cpu_time = process_cpu_time().zip(self.1).map(|(now, start)| now.saturating_sub(start));
        self.0.elapsed().min(cpu_time.unwrap_or(Duration::MAX))
    }
}

/// Returns the CPU time of all threads, in steps of 10 ms, or `None` if there is no `/proc`.
fn process_cpu_time() -> Option<Duration> {
    let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
    // The name of the program, in parentheses, may contain anything.
    let fields: Vec<&str> = stat.rsplit(')').next()?.split_whitespace().collect();
    let ticks = fields.get(11)?.parse::<u64>().ok()? + fields.get(12)?.parse::<u64>().ok()?;
    Some(Duration::from_millis(10 * ticks))
}
