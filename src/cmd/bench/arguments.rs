//! What is measured, and how.

use crate::args::{Group, Rates, When, positive};
use crate::build::cargo::Profile;
use std::path::{Path, PathBuf};
use std::str::FromStr;
use suki_benches::quota::Quota;
use suki_runtime_base::limits::CLIENTS_MAX;

/// Benchmark a program against its plans, in paired runs on emulated machines or on your own hosts
#[derive(Clone, Debug, clap::Args)]
#[group(id = "bench")]
pub struct Args {
    /// The program, or a plan to measure as it is placed (.ir); `-` reads standard input. Also the executable of a Rust program
    #[arg(value_name = "FILE")]
    pub file: PathBuf,

    /// Measure this plan instead of searching for one: a file, or a subdirectory that --keep has written
    #[arg(long, value_name = "PLAN.ir|DIR")]
    pub plan: Option<PathBuf>,

    /// Compare with these executables instead of the program as written: a subdirectory that --keep has written
    #[arg(long, value_name = "DIR")]
    pub baseline: Option<PathBuf>,

    /// Measure on the servers and client hosts that this file lists, through `ssh`, and plan for their cores
    #[arg(long, value_name = "FILE.toml", conflicts_with_all = ["http", "share", "slow_cpu"])]
    pub hosts: Option<PathBuf>,

    /// Machine budgets; one plan is measured for each [default: the target's limit or 20, if the load driver can saturate that]
    #[arg(long, value_name = "N,..", value_delimiter = ',', value_parser = clap::value_parser!(u32).range(1..))]
    pub max_machines: Vec<u32>,

    /// Flush policies to measure, for both the program and its plans: `each`, `turn` or both
    #[arg(long, value_name = "WHEN,..", value_delimiter = ',', default_value = "turn")]
    pub flush: Vec<When>,

    /// Number of clients (C) to plan for and to measure with; N fixes their requests in flight, which are otherwise found for
    /// each side [default: 10, or 50 with --flush each; without CPU quotas 50x20]
    #[arg(long, value_name = "C[xN],..", value_delimiter = ',')]
    pub clients: Vec<Offered>,

    /// Send this total number of requests per second (open loop), instead of one new request per reply
    #[arg(long, value_name = "R,..", value_delimiter = ',', value_parser = positive)]
    pub rate: Vec<f64>,

    /// Measured duration of each run, in seconds [default: 3, or 10 with logs, --data, --http or --flush each]
    #[arg(long, value_name = "S", value_parser = seconds)]
    seconds: Option<f64>,

    /// Warm-up before each measurement, in seconds; 4 with --http, because gateways must accept many connections
    #[arg(long, value_name = "S", default_value = "1", default_value_if("http", "true", "4"), value_parser = seconds)]
    pub warm_up: f64,

    /// Number of valid pairs of runs
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..))]
    pub pairs: u32,

    /// CPU quota of each emulated core as a fraction of a core, or 0 for none [default: derived from the target]
    #[arg(long, value_name = "Q", value_parser = quota)]
    pub share: Option<f64>,

    /// Machines and network to plan for [default: emulated-cluster, loopback without a quota, or the hosts]
    #[arg(long, value_name = "NAME|FILE.toml")]
    pub target: Option<String>,

    /// Rates and costs measured by `suki-opt profile`
    #[arg(long, value_name = "FILE.toml")]
    pub profile: Option<PathBuf>,

    /// Source of the rates and sizes that are neither declared nor profiled [default: counted, with measured costs of closures;
    /// with --profile: derived]
    #[arg(long, value_name = "SOURCE")]
    pub rates: Option<Rates>,

    /// Allow these locations to share a process, in addition to the program's `colocate` statements; may be repeated
    #[arg(long, value_name = "A,B")]
    pub colocate: Vec<Group>,

    /// Plan for durable processes and measure them, with temporary state in this directory
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,

    /// Plan for mutual TLS and measure with it, using temporary certificates; this is the default with --hosts
    #[arg(long)]
    pub tls: bool,

    /// Measure on --hosts without TLS, so that anyone who can reach their ports can connect
    #[arg(long, requires = "hosts", conflicts_with = "tls")]
    pub without_tls: bool,

    /// Plan for HTTP gateways and send all requests through them; each gateway is a machine of the budget
    #[arg(long)]
    pub http: bool,

    /// Fraction of keys whose histories are checked for a `linearizable` clause; individual replies are always checked
    #[arg(long, value_name = "Q", default_value = "0.05", value_parser = share)]
    pub check_share: f64,

    /// Make processes throttle themselves, even if cgroups are available
    #[arg(long)]
    pub slow_cpu: bool,

    /// Include runs that fail the validity checks, and report that; for experiments only
    #[arg(long)]
    pub keep_unsound: bool,

    /// Build profile
    #[arg(long, value_name = "PROFILE", default_value = "release")]
    pub build: Profile,

    /// Save the built programs for --baseline and --plan, in the subdirectories `source` and `plan-MACHINES-FLUSH`
    #[arg(long, value_name = "DIR")]
    pub keep: Option<PathBuf>,

    /// Also measure both sides under equal loads, from one request in flight upwards, and plot latency over throughput
    #[arg(long, value_name = "FILE.svg", conflicts_with = "rate")]
    pub plot: Option<PathBuf>,

    /// Directory for the JSON and Markdown reports, the charts and the measured plans
    #[arg(long, value_name = "DIR")]
    pub out: Option<PathBuf>,

    /// Whether the program syncs the logs of `persist_to`, even if its processes are not durable.
    #[arg(skip)]
    pub has_logs: bool,
}

impl Args {
    /// Returns the value of `--plan` if it is a directory of executables.
    pub fn kept_plan(&self) -> Option<&Path> {
        self.plan.as_deref().filter(|path| path.is_dir())
    }

    /// Returns the names of the two sides of a comparison.
    pub fn sides(&self) -> [&'static str; 2] {
        [if self.baseline.is_some() { "baseline" } else { "source" }, "plan"]
    }

    /// Returns the number of clients to plan for. A fixed load is often a light probe, so it does not lower the target's `default`.
    pub fn planned_clients(&self, default: f64) -> f64 {
        let planned =
            |it: &Offered| f64::from(it.connections).max(if it.outstanding.is_some() { default } else { 1.0 });
        self.clients.iter().map(planned).reduce(f64::max).unwrap_or(default)
    }

    /// Returns whether requests wait for syncs or gateways, which under a quota can take over a second.
    pub fn is_deployed(&self) -> bool {
        self.data.is_some() || self.has_logs || self.http
    }

    /// Returns the measured duration of each run. Slow modes need longer to outweigh their start.
    pub fn seconds(&self) -> f64 {
        self.seconds.unwrap_or(if self.is_deployed() || self.flush.contains(&When::Each) { 10.0 } else { 3.0 })
    }

    /// The target's name or file.
    pub fn target(&self) -> &str {
        let local = if self.share == Some(0.0) { "loopback" } else { "emulated-cluster" };
        self.target.as_deref().unwrap_or(if self.hosts.is_some() { HOSTS_TARGET } else { local })
    }
}

/// The target whose prices and network the hosts of `--hosts` are assumed to have.
const HOSTS_TARGET: &str = "gcp-n2-standard-4";

const CONNECTIONS: u32 = 50;
/// Where messages of a turn share calls, and each process has a small part of a core, and so a small part of the clients.
const CONNECTIONS_OF_A_SHARE: u32 = 10;
/// The mean number of clients for each partition by `ClientId`. With fewer, hashing often leaves one without any.
const CONNECTIONS_OF_A_PARTITION: u32 = 6;
/// Of one client.
const OUTSTANDING_MAX: f64 = 40_000.0;

/// So many clients with so many requests each.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
pub struct Clients {
    /// Connections.
    pub connections: u32,
    /// Requests of each that wait at a time, or that it thinks about.
    pub outstanding: u32,
    /// How long it thinks at most before a request that follows an answer, each time anew.
    pub think_ms: u32,
}

impl Clients {
    /// As many requests as are answered in a time that is long beside the period of `quota`, for which a process may have to
    /// wait, and short beside the patience of clients. What a message costs depends on how much a process finds to do at a
    /// time: with the same time on both sides it finds as much. It finds less where each message has a write of its own.
    ///
    /// Where messages of a turn share calls, it matters as well whose they are. Requests that are answered together would be
    /// followed by requests that come together, so that one process has few of the clients in each turn, and processes that
    /// share its work have all. No users do that: they think (Schroeder, Wierman and Harchol-Balter, NSDI 2006).
    pub fn of_throughput(per_s: f64, flush: When, quota: Quota) -> Self {
        let period_s = quota.period.as_secs_f64();
        let (connections, under_way_s, think_s) = match flush {
            When::Each => (CONNECTIONS, 0.2, 0.0),
            When::Turn => (CONNECTIONS_OF_A_SHARE, 3.5 * period_s, 2.0 * period_s),
        };
        // They think for half of that on average.
        let outstanding = per_s * (under_way_s + think_s / 2.0) / f64::from(connections);
        Clients {
            connections,
            outstanding: outstanding.clamp(1.0, OUTSTANDING_MAX).round() as u32,
            think_ms: (think_s * 1e3).round() as u32,
        }
    }

    /// Returns the mean number of requests that wait for a reply at a throughput. The others are in their think time.
    pub fn in_flight(self, per_s: f64) -> f64 {
        (f64::from(self.connections) * f64::from(self.outstanding) - per_s * f64::from(self.think_ms) / 2e3).max(1.0)
    }

    /// Distributes the requests over enough clients to keep so many partitions busy, each of which serves its own clients.
    pub fn spread_over(self, partitions: u32) -> Self {
        self.with_connections(self.connections.max(partitions * CONNECTIONS_OF_A_PARTITION))
    }

    /// Distributes the requests over so many clients, each of which gets at least one.
    pub fn with_connections(self, connections: u32) -> Self {
        Self { connections, ..self }.with_outstanding((self.outstanding * self.connections).div_ceil(connections))
    }

    /// Returns these clients with so many requests each, within the limit of the load driver.
    pub fn with_outstanding(self, outstanding: u32) -> Self {
        Self { outstanding: outstanding.clamp(1, OUTSTANDING_MAX as u32), ..self }
    }

    /// Where processes have what there is.
    pub const WITHOUT_QUOTAS: Clients = Clients { connections: CONNECTIONS, outstanding: 20, think_ms: 0 };
}

/// One value of `--clients`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Offered {
    /// The number of clients.
    pub connections: u32,
    /// The requests in flight for each, unless they are to be found.
    pub outstanding: Option<u32>,
}

impl Offered {
    /// Returns the load of both sides, if it is fixed.
    pub fn fixed(self) -> Option<Clients> {
        Some(Clients { connections: self.connections, outstanding: self.outstanding?, think_ms: 0 })
    }
}

impl FromStr for Offered {
    type Err = String;

    fn from_str(word: &str) -> Result<Self, String> {
        let expected = "expected CLIENTS or CLIENTSxREQUESTS, such as 600 or 50x20, with positive 32-bit numbers";
        let number = |text: &str| text.parse::<u32>().ok().filter(|number| *number > 0).ok_or(expected);
        let (connections, outstanding) = word.split_once('x').map_or((word, None), |(one, other)| (one, Some(other)));
        let connections = number(connections)?;
        if outstanding.is_none() && connections as usize > CLIENTS_MAX {
            return Err(format!("a process accepts at most {CLIENTS_MAX} clients"));
        }
        Ok(Offered { connections, outstanding: outstanding.map(number).transpose()? })
    }
}

fn share(word: &str) -> Result<f64, String> {
    let number = word.parse().ok().filter(|number| (0.0..=1.0).contains(number));
    number.ok_or_else(|| "expected a fraction between 0 and 1".into())
}

fn quota(word: &str) -> Result<f64, String> {
    let share = share(word)?;
    if share > 0.0 {
        Quota::of_core(share).map_err(|error| error.to_string())?;
    }
    Ok(share)
}

fn seconds(word: &str) -> Result<f64, String> {
    const DAY_S: f64 = 86_400.0;
    Some(positive(word)?).filter(|seconds| *seconds <= DAY_S).ok_or_else(|| format!("expected at most {DAY_S} seconds"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_requests_of_clients_are_optional() {
        assert_eq!("50x20".parse(), Ok(Offered { connections: 50, outstanding: Some(20) }));
        assert_eq!("600".parse(), Ok(Offered { connections: 600, outstanding: None }));
        for wrong in ["0", "10001", "50x", "x", "0x3", "3x0", "-1x3", "1x2x3"] {
            assert!(wrong.parse::<Offered>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn the_plan_is_for_the_largest_number_of_clients() {
        let planned = |flag: &str| {
            let command = <Args as clap::Args>::augment_args(clap::Command::new("bench"));
            let args: Result<Args, _> =
                clap::FromArgMatches::from_arg_matches(&command.get_matches_from(["bench", "a.ir", flag]));
            args.expect("the flag is valid").planned_clients(10.0)
        };
        let flags = ["--tls", "--clients=600", "--clients=2", "--clients=1x1", "--clients=1x1,50x20"];
        assert_eq!(flags.map(planned), [10.0, 600.0, 2.0, 10.0, 50.0]);
    }

    #[test]
    fn clients_follow_the_throughput() {
        let check = |per_s, flush, share, connections, outstanding, think_ms| {
            let quota = Quota::of_core(share).expect("it is a share that the kernel takes");
            assert_eq!(Clients::of_throughput(per_s, flush, quota), Clients { connections, outstanding, think_ms });
        };
        check(3_342.0, When::Turn, 0.05, 10, 30, 40);
        check(3_342.0, When::Turn, 0.025, 10, 60, 80);
        check(1_170.0, When::Each, 0.025, 50, 5, 0);
        check(0.0, When::Each, 0.05, 50, 1, 0);
        check(f64::INFINITY, When::Turn, 0.05, 10, 40_000, 40);
    }

    #[test]
    fn requests_in_their_think_time_are_not_in_flight() {
        let in_flight = |think_ms| Clients { connections: 10, outstanding: 480, think_ms }.in_flight(40_000.0);
        assert_eq!([0, 40].map(in_flight), [4_800.0, 4_000.0]);
    }

    #[test]
    fn partitions_by_client_get_clients_of_their_own() {
        let few = Clients { connections: 10, outstanding: 480, think_ms: 40 };
        assert_eq!(
            [1, 8].map(|parts| few.spread_over(parts)),
            [few, Clients { connections: 48, outstanding: 100, ..few }]
        );
    }

    #[test]
    fn numbers_are_in_their_ranges() {
        assert_eq!((positive("0.5"), share("0"), share("1")), (Ok(0.5), Ok(0.0), Ok(1.0)));
        assert!(positive("0").is_err() && positive("inf").is_err() && share("1.1").is_err() && share("NaN").is_err());
    }
}
