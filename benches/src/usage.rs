//! The resource usage of the processes of a cluster.

use crate::Error;
use crate::metrics::Counters;
use crate::process::Process;
use std::time::Instant;

/// The usage of one process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Usage {
    /// Time on a CPU.
    pub cpu_ns: u64,
    /// Periods in which it was throttled.
    pub periods_throttled: u64,
    /// Its counters.
    pub counters: Counters,
}

/// The usage of all processes at one time.
#[derive(Debug)]
pub struct Snapshot {
    at: Instant,
    usages: Vec<Usage>,
}

impl Snapshot {
    /// Reads the usage of all processes. CPU times come first, since they are available at once. Busy processes with
    /// small quotas take a while to return their counters, so all are requested in parallel.
    ///
    /// # Errors
    /// A process has ended.
    pub fn now(processes: &[&Process]) -> Result<Self, Error> {
        let at = Instant::now();
        let times = processes.iter().map(|process| process.time()).collect::<Result<Vec<_>, _>>()?;
        let counters: Vec<Result<Counters, Error>> = std::thread::scope(|scope| {
            let asked: Vec<_> = processes.iter().map(|process| scope.spawn(|| process.counters())).collect();
            asked.into_iter().map(|thread| thread.join().expect("asking does not panic")).collect()
        });
        let mut usages = Vec::with_capacity(processes.len());
        for ((cpu_ns, periods_throttled), counters) in times.into_iter().zip(counters) {
            usages.push(Usage { cpu_ns, periods_throttled, counters: counters? });
        }
        Ok(Snapshot { at, usages })
    }

    /// Seconds since `before`, and the usage of each process in that time.
    #[must_use]
    pub fn since(&self, before: &Snapshot) -> (f64, Vec<Usage>) {
        let used = self.usages.iter().zip(&before.usages).map(|(after, before)| after.since(before));
        ((self.at - before.at).as_secs_f64(), used.collect())
    }
}

impl Usage {
    fn since(&self, before: &Usage) -> Usage {
        Usage {
            cpu_ns: self.cpu_ns.saturating_sub(before.cpu_ns),
            periods_throttled: self.periods_throttled.saturating_sub(before.periods_throttled),
            counters: self.counters.since(&before.counters),
        }
    }
}
