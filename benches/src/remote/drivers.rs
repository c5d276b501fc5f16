//! Divides a load among several drivers, follows their events, and adds their results.

use super::protocol::Output;
use crate::Error;
use crate::load::{Latency, Load, Outcome};
use serde::Deserialize;
use std::collections::BTreeMap;

/// Divides `load` among at most so many `drivers`. Each sees only a part of the history, so several of them check none.
pub(super) fn divide(load: &Load, drivers: usize) -> Vec<Load> {
    let drivers = load.connections.min(drivers as u32).max(1);
    let part = |number| {
        let connections = (load.connections + number) / drivers;
        Load {
            connections,
            rate_per_s: load.rate_per_s.map(|rate| rate * f64::from(connections) / f64::from(load.connections)),
            check_share: if drivers > 1 { 0.0 } else { load.check_share },
            ..load.clone()
        }
    };
    (0..drivers).map(part).collect()
}

/// The progress of a driver.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Stage {
    #[default]
    Connecting,
    WarmingUp,
    Measuring,
    Settling,
    Finished,
}

#[derive(Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
enum Event {
    Ready,
    Begin,
    End,
    Distribution {
        latencies_ns: Vec<(u64, u64)>,
        is_divisible: bool,
    },
    Result {
        cpu_ns: u64,
        #[serde(flatten)]
        outcome: Box<Outcome>,
    },
    #[serde(other)]
    Other,
}

/// The events of one driver so far.
#[derive(Clone, Default)]
pub(super) struct Driver {
    pub stage: Stage,
    /// Whether several drivers can share its workload. A kept driver that does not say so cannot.
    pub is_divisible: bool,
    latencies_ns: Vec<(u64, u64)>,
    cpu_ns: u64,
    outcome: Outcome,
}

impl Driver {
    /// Reads the latest output of the driver on `host`.
    pub fn read(&mut self, host: &str, Output { lines, exit }: Output) -> Result<(), Error> {
        for line in lines {
            match serde_json::from_str(&line).map_err(|_| Error::Client { line, expected: "an event" })? {
                Event::Ready => self.stage = Stage::WarmingUp,
                Event::Begin => self.stage = Stage::Measuring,
                Event::End => self.stage = Stage::Settling,
                Event::Distribution { latencies_ns, is_divisible } => {
                    (self.latencies_ns, self.is_divisible) = (latencies_ns, is_divisible);
                }
                Event::Result { cpu_ns, outcome } => {
                    (self.stage, self.cpu_ns, self.outcome) = (Stage::Finished, cpu_ns, *outcome);
                }
                Event::Other => {}
            }
        }
        match exit.filter(|_| self.stage != Stage::Finished) {
            Some(how) => Err(Error::Ended { name: format!("{host}: the load driver"), how }),
            None => Ok(()),
        }
    }

    /// Returns the share of a core that it has used during its measurement.
    pub fn cores(&self) -> f64 {
        if self.outcome.seconds > 0.0 { self.cpu_ns as f64 / 1e9 / self.outcome.seconds } else { 0.0 }
    }
}

/// Adds the results of the `drivers`, of which there is at least one.
pub(super) fn sum(drivers: &[Driver]) -> Outcome {
    let mut sum = drivers[0].outcome.clone();
    for Driver { outcome, .. } in &drivers[1..] {
        sum.measured += outcome.measured;
        sum.throughput_per_s += outcome.throughput_per_s;
        sum.requests += outcome.requests;
        sum.retried += outcome.retried;
        sum.lost += outcome.lost;
        sum.duplicated += outcome.duplicated;
        sum.wrong += outcome.wrong;
        sum.examples.extend(outcome.examples.iter().take(1).cloned());
    }
    let mut counts = BTreeMap::<u64, u64>::new();
    for (latency_ns, count) in drivers.iter().flat_map(|it| &it.latencies_ns) {
        *counts.entry(*latency_ns).or_default() += count;
    }
    let quantile = |percent: u64| {
        let (rank, mut seen) = ((counts.values().sum::<u64>() * percent).div_ceil(100), 0);
        counts.iter().find_map(|(latency_ns, count)| {
            seen += count;
            (seen >= rank).then_some(*latency_ns)
        })
    };
    sum.latency_ns = quantile(50).zip(quantile(99)).map_or(sum.latency_ns, |(p50, p99)| Latency { p50, p99 });
    sum
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finished(latencies_ns: &str, per_s: u32, wrong: u32) -> Driver {
        let lines = [
            format!(r#"{{"event":"distribution","latencies_ns":{latencies_ns},"is_divisible":true}}"#),
            format!(
                r#"{{"event":"result","seconds":2.0,"measured":1,"throughput_per_s":{per_s},"cpu_ns":1000000000,
                "latency_ns":{{"p50":1,"p99":1}},"lost":0,"duplicated":0,"wrong":{wrong}}}"#
            ),
        ];
        let mut driver = Driver::default();
        driver.read("host", Output { lines: lines.into(), exit: Some("0".into()) }).expect("it has a result");
        driver
    }

    #[test]
    fn rates_and_histograms_are_added() {
        let drivers = [finished("[[10,20],[30,20]]", 40, 0), finished("[[20,10],[50,49],[900,1]]", 60, 2)];
        let sum = sum(&drivers);
        assert_eq!((sum.throughput_per_s, sum.latency_ns), (100.0, Latency { p50: 30, p99: 50 }));
        assert_eq!((sum.complaints(), drivers[1].cores()), (vec!["2 replies wrong".into()], 0.5));
    }

    #[test]
    fn a_driver_that_exits_without_a_result_names_its_host() {
        let output = Output { lines: vec![r#"{"event":"ready"}"#.into()], exit: Some("exit status: 2".into()) };
        let error = Driver::default().read("node1", output).expect_err("it has no result");
        assert_eq!(error.to_string(), "node1: the load driver exited: exit status: 2");
    }

    #[test]
    fn drivers_share_the_clients_and_the_rate_and_only_one_checks_histories() {
        let load = Load {
            connections: 10,
            outstanding: 3,
            think_s: 0.0,
            rate_per_s: Some(100.0),
            flush: "turn",
            warm_up_s: 1.0,
            seconds: 1.0,
            check_share: 0.5,
        };
        let parts = |drivers| {
            Vec::from_iter(divide(&load, drivers).iter().map(|it| (it.connections, it.rate_per_s, it.check_share)))
        };
        assert_eq!(parts(3), [(3, Some(30.0), 0.0), (3, Some(30.0), 0.0), (4, Some(40.0), 0.0)]);
        assert_eq!((parts(1), parts(64).len()), (vec![(10, Some(100.0), 0.5)], 10));
    }
}
