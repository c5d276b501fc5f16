//! The options of a load driver.

use crate::Flush;
use std::path::PathBuf;
use std::time::Duration;

/// Longest think time of a client: there is one slot for each tick of it.
pub const THINK_MAX: Duration = Duration::from_secs(10);

/// The largest identity: numbers of clients have 63 bits.
pub const IDENTITY_MAX: u64 = (1 << 39) - 1;

/// The help text, printed after an error.
pub const USAGE: &str = "\
--membership PATH   a TOML file with the addresses of all processes, or the directory to which they write them
--seconds S         duration of the measurement (5)
--warm-up S         duration of the warm-up before it (1)
--requests N        send this many requests in total, instead of running for a fixed time
--connections C     number of clients, each with its own connections (1)
--outstanding N     number of requests in flight per client (1)
--think S           maximum random delay between a reply and the client's next request (0)
--rate R            total requests per second, regardless of replies (open loop)
--flush turn|each   one write per peer and turn, or one per message (turn)
--seed N            seed for the workload's random numbers (0)
--identity N        base of the client and request IDs; 0 numbers them from zero (random for each run)
--check-share Q     fraction of keys whose histories are checked (1)
--data DIR          directory with the logs of the processes, to check that they agree
--durable yes|no    require durable processes; otherwise clients detect whether they are (no)
--script FILE       send the inputs in this file instead, and print the outputs, both as JSON Lines
--settle S          how long to wait for outstanding replies at the end (10)
--tls FOLDER        directory with the client certificate: ca.crt, tls.crt and tls.key
--scratch DIR       exit when standard input closes, and then remove this directory
--json yes|no       report progress as JSON Lines (yes)";

/// The options of a load driver.
#[derive(Clone, Debug, PartialEq)]
pub struct Load {
    /// The membership: a file or a folder.
    pub membership: PathBuf,
    /// Duration of the measurement.
    pub measure: Duration,
    /// Duration of the warm-up.
    pub warm_up: Duration,
    /// Number of requests; none: send for a duration.
    pub requests: Option<u64>,
    /// Number of clients.
    pub connections: u32,
    /// Outstanding requests of one client, including those in their think time.
    pub outstanding: u32,
    /// Longest think time between an answer and the next request; evenly distributed.
    pub think: Duration,
    /// Requests per second of all clients; none: one after each answer.
    pub rate_per_s: Option<f64>,
    /// When requests are written to the connections.
    pub flush: Flush,
    /// Seed of the workload.
    pub seed: u64,
    /// Clients and requests have numbers that belong to this identity; none: one is drawn. Processes may remember those of
    /// earlier runs.
    pub identity: Option<u64>,
    /// The share of keys whose histories are checked, from 0 to 1.
    pub check_share: f64,
    /// Where the processes keep their logs.
    pub data: Option<PathBuf>,
    /// Whether only durable processes are used. Clients keep requests for these until they are on disk, in any case.
    pub durable: bool,
    /// The folder with a client's certificate; none: connect without one.
    pub tls: Option<PathBuf>,
    /// A file with inputs to send instead of the workload.
    pub script: Option<PathBuf>,
    /// How long to wait for outstanding answers at the end.
    pub settle: Duration,
    /// A folder to remove when standard input ends, which ends the process.
    pub scratch: Option<PathBuf>,
    /// Whether to print events during the run.
    pub json: bool,
}

impl Load {
    /// The defaults.
    pub fn new(membership: PathBuf) -> Self {
        Self {
            membership,
            measure: Duration::from_secs(5),
            warm_up: Duration::from_secs(1),
            requests: None,
            connections: 1,
            outstanding: 1,
            think: Duration::ZERO,
            rate_per_s: None,
            flush: Flush::Turn,
            seed: 0,
            identity: None,
            check_share: 1.0,
            data: None,
            durable: false,
            tls: None,
            script: None,
            settle: Duration::from_secs(10),
            scratch: None,
            json: true,
        }
    }

    /// Parses the flags.
    ///
    /// # Errors
    /// Describes the first wrong flag.
    pub fn read(arguments: impl Iterator<Item = String>) -> Result<Load, String> {
        let mut load = Load::new(PathBuf::new());
        for (flag, value) in crate::flag_values(arguments)? {
            load.set(&flag, &value).ok_or_else(|| format!("invalid value `{value}` for {flag}"))??;
        }
        if load.membership.as_os_str().is_empty() { Err("--membership is required".into()) } else { Ok(load) }
    }

    /// Sets a flag. None: the value is wrong. An error: the flag is unknown.
    fn set(&mut self, flag: &str, value: &str) -> Option<Result<(), String>> {
        let seconds = || value.parse().ok().and_then(|seconds| Duration::try_from_secs_f64(seconds).ok());
        let positive = || value.parse().ok().filter(|count| *count > 0);
        match flag {
            "--membership" => self.membership = value.into(),
            "--seconds" => self.measure = seconds()?,
            "--warm-up" => self.warm_up = seconds()?,
            "--settle" => self.settle = seconds()?,
            "--requests" => self.requests = Some(value.parse().ok().filter(|requests| *requests > 0)?),
            "--connections" => self.connections = positive()?,
            "--outstanding" => self.outstanding = positive()?,
            "--think" => self.think = seconds().filter(|think| *think <= THINK_MAX)?,
            "--rate" => {
                self.rate_per_s = Some(value.parse().ok().filter(|rate: &f64| *rate > 0.0 && rate.is_finite())?)
            }
            "--flush" => {
                self.flush = match value {
                    "turn" => Flush::Turn,
                    "each" => Flush::Each,
                    _ => return None,
                }
            }
            "--seed" => self.seed = value.parse().ok()?,
            "--identity" => self.identity = Some(value.parse().ok().filter(|identity| *identity <= IDENTITY_MAX)?),
            "--check-share" => self.check_share = value.parse().ok().filter(|share| (0.0..=1.0).contains(share))?,
            "--data" => self.data = Some(value.into()),
            "--durable" => self.durable = crate::flags::yes_or_no(value)?,
            "--tls" => self.tls = Some(value.into()),
            "--script" => self.script = Some(value.into()),
            "--scratch" => self.scratch = Some(value.into()),
            "--json" => self.json = crate::flags::yes_or_no(value)?,
            _ => return Some(Err(format!("unknown flag {flag}"))),
        }
        Some(Ok(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(arguments: &str) -> Result<Load, String> {
        Load::read(arguments.split_whitespace().map(str::to_string))
    }

    #[test]
    fn wrong_flags_are_named() {
        let check = |arguments, expect: &str| assert_eq!(read(arguments).expect_err(arguments), expect);
        check("", "--membership is required");
        check("--seed", "--seed needs a value");
        check("--seconds -1", "invalid value `-1` for --seconds");
        check("--seconds 1e400", "invalid value `1e400` for --seconds");
        check("--think 11", "invalid value `11` for --think");
        check("--identity -1", "invalid value `-1` for --identity");
        check("--identity 549755813888", "invalid value `549755813888` for --identity");
        check("--connections 0", "invalid value `0` for --connections");
        check("--rate NaN", "invalid value `NaN` for --rate");
        check("--check-share 1.5", "invalid value `1.5` for --check-share");
        check("--flush never", "invalid value `never` for --flush");
        check("--verbose yes", "unknown flag --verbose");
    }

    #[test]
    fn flags_say_what_to_do() {
        let load =
            read("--membership m --seconds=0.5 --think 0.02 --outstanding 20 --rate 1e3 --flush each --requests 7")
                .expect("it is right");
        assert_eq!((load.measure, load.outstanding, load.requests), (Duration::from_millis(500), 20, Some(7)));
        assert_eq!(load.think, Duration::from_millis(20));
        assert_eq!((load.rate_per_s, load.flush, load.connections), (Some(1_000.0), Flush::Each, 1));
    }
}
