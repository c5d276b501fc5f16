//! The flags of `run`. Their comments are the help of both command lines.

use crate::directory::check_folders;
use crate::migration::commit;
use crate::{ALL, Ending, Error, Fault, Manifest, Result, RunDirectory, StreamChanges, check_unused, http_address};
use std::path::PathBuf;
use std::time::Duration;
use suki_runtime_base::exposure::WITHOUT_TLS;
use suki_runtime_base::load::Load;

/// The flags that `suki-opt run` and the `run` of a Rust program share.
#[derive(Clone, Debug, clap::Args)]
pub struct RunArgs {
    /// Serve Rust clients until Ctrl-C instead of running the workload, and write the process addresses to this directory
    #[arg(long, value_name = "DIR", conflicts_with_all = ["script", "fault"])]
    pub serve: Option<PathBuf>,

    /// Serve HTTP and JSON until Ctrl-C instead of running the workload, on this localhost port or on HOST:PORT
    ///
    /// Beyond loopback, callers must send the value of $SUKI_PROXY_SECRET in the header `Suki-Proxy-Secret`.
    #[arg(long, value_name = "PORT", value_parser = address, conflicts_with_all = ["script", "fault"])]
    pub(super) http: Option<String>,

    /// Serve HTTP beyond loopback without $SUKI_PROXY_SECRET, so that anyone who can reach the port can call
    #[arg(long, requires = "http")]
    pub(super) without_tls: bool,

    /// Store the state and the plan in this directory, and restart processes after a crash
    ///
    /// If the program marks locations as `#[durable]`, only those store their state. Otherwise all do, except `#[rejoin]` clusters.
    #[arg(long, value_name = "DIR")]
    pub data: Option<PathBuf>,

    /// Serve a program with `#[durable]` locations or logs without --data; its state is lost when the run ends
    #[arg(long, conflicts_with = "data")]
    in_memory: bool,

    /// Continue the job in --data with a rebuilt Rust program; its code applies only to the remaining input
    #[arg(long, requires = "data")]
    new_executable: bool,

    /// Log size that each durable process retains beside its snapshots; a larger state raises the limit
    #[arg(long, value_name = "BYTES", requires = "data")]
    pub(super) log_bytes: Option<u64>,

    /// Discard this state, field, cluster or data of a service, as a refused migration of --data names it; may be repeated
    #[arg(long, value_name = "NAME", requires = "data")]
    drop: Vec<String>,

    /// Move the state of stream OLD to stream NEW if --data is migrated; may be repeated
    #[arg(long, value_name = "OLD=NEW", requires = "data", value_parser = StreamChanges::parse_rename)]
    rename: Vec<String>,

    /// Run a new `optimised` plan, or the `source` as written [default: the plan that --data keeps for this program, or else
    /// optimised]
    #[arg(long, value_name = "WHICH")]
    plan: Option<Which>,

    /// Connect processes over TCP instead of Unix sockets
    #[arg(long)]
    pub(super) tcp: bool,

    /// Send the inputs in this file instead of the workload, and print the outputs; each line is JSON with port, client and
    /// value
    #[arg(long, value_name = "FILE")]
    pub script: Option<PathBuf>,

    #[command(flatten)]
    fault: FaultArgs,

    /// The workload.
    #[command(flatten)]
    pub load: LoadArgs,
}

fn address(text: &str) -> Result<String, &'static str> {
    http_address(text).ok_or("expected a port, such as 8080, or HOST:PORT")
}

impl RunArgs {
    /// Returns the plan that the flags ask for, if any.
    pub fn which(&self) -> Option<Which> {
        self.plan
    }

    /// Returns whether the program runs as a service.
    pub fn is_service(&self) -> bool {
        self.serve.is_some() || self.has_gateway()
    }

    /// Returns whether the service has an HTTP gateway.
    pub fn has_gateway(&self) -> bool {
        self.http.is_some()
    }

    /// Returns whether requests come from the program's workload.
    pub fn runs_workload(&self) -> bool {
        !self.is_service() && self.script.is_none()
    }

    /// Returns the flags of a service in a form that parses to the same values.
    pub fn service_flags(&self) -> Vec<String> {
        let path = |path: &Option<PathBuf>| path.as_ref().map(|path| path.display().to_string());
        let mut flags = flags([
            ("serve", path(&self.serve)),
            ("http", self.http.clone()),
            ("data", path(&self.data)),
            ("log-bytes", self.log_bytes.map(|bytes| bytes.to_string())),
            ("plan", self.which().map(|which| which.as_str().into())),
        ]);
        flags.extend(self.in_memory.then(|| "--in-memory".into()));
        flags.extend(self.without_tls.then(|| WITHOUT_TLS.into()));
        flags.extend(self.tcp.then(|| "--tcp".into()));
        flags.extend(self.drop.iter().map(|name| format!("--drop={name}")));
        flags.extend(self.rename.iter().map(|names| format!("--rename={names}")));
        flags
    }

    /// Returns the values of `--drop` and `--rename`.
    pub fn changes(&self) -> StreamChanges {
        StreamChanges { drop: self.drop.clone(), rename: self.rename.clone() }
    }

    /// Checks the workload, the data directory and the HTTP address, and completes an interrupted upgrade.
    ///
    /// Call this before choosing a plan, because that upgrade may have moved the stored one.
    pub fn prepare(&self) -> Result<()> {
        if self.runs_workload() {
            self.load.check()?;
        }
        self.data.as_deref().map_or(Ok(()), check_unused)?;
        if let Some(address) = &self.http {
            crate::gateway::bind(address, self.without_tls)?;
        }
        self.data.as_deref().map_or(Ok(()), |data| commit::recover(data).and_then(|()| check_folders(data)))
    }

    /// Creates the directory of the run.
    pub fn directory(&self) -> Result<RunDirectory> {
        RunDirectory::with(self.data.as_deref(), self.serve.as_deref())
    }

    /// Returns `ending`, which only a program without clients has. Fails if it has one and a flag needs clients.
    pub fn check_ending(&self, ending: Option<Ending>) -> Result<Option<Ending>> {
        let flags = [
            ("--serve or --http", self.is_service()),
            ("--script", self.script.is_some()),
            ("--kill or --freeze", self.fault().is_some()),
        ];
        let refused = flags.into_iter().find(|(_, is_given)| *is_given && ending.is_some());
        refused.map_or(Ok(ending), |(flag, _)| Err(Error::NoClients(flag.into())))
    }

    /// Checks that a service keeps the storage that its program has `declared`, unless the user has opted out.
    ///
    /// # Errors
    /// Returns the message and its fix.
    pub fn check_storage(&self, declared: Option<String>) -> Result<(), (String, &'static str)> {
        match declared.filter(|_| self.is_service() && self.data.is_none() && !self.in_memory) {
            Some(why) => Err((
                format!("cannot serve the program without a data directory: {why}"),
                "add `--data DIR` to keep its state, or `--in-memory` to lose it when the run ends",
            )),
            None => Ok(()),
        }
    }

    /// Checks that a job is not continued by another executable without consent. The error has the cause and the fix.
    ///
    /// The version of a Rust program does not cover the functions that it calls, so any rebuild may have changed its results.
    pub fn check_executable(&self, has_other_executable: bool) -> Result<(), (&'static str, &'static str)> {
        if !has_other_executable || self.new_executable {
            return Ok(());
        }
        Err((
            "cannot continue the job: another executable has begun it, so its results could mix two versions of the code",
            "choose another --data to start again, or add `--new-executable` if the results so far remain valid",
        ))
    }

    /// Checks that a service does not begin a data directory from which it cannot restart, because of its `unmarked` peers.
    ///
    /// # Errors
    /// Returns the message and its fix.
    pub fn check_restartable(&self, unmarked: &[String]) -> Result<(), (String, &'static str)> {
        if unmarked.is_empty() || !self.is_service() || self.data.as_deref().is_none_or(commit::has_state) {
            return Ok(());
        }
        let names = unmarked.join("`, `");
        Err((
            format!("cannot serve a partly durable program: after a restart, durable peers would refuse `{names}`"),
            "declare each of these locations durable too, or declare none, so that all are",
        ))
    }

    /// Checks that the plan has the process that `--kill` or `--freeze` names.
    pub fn check_fault(&self, manifest: &Manifest) -> Result<()> {
        let known = manifest.names();
        match self.fault() {
            Some((ALL, Fault::Kill, _)) if self.data.is_some() => Ok(()),
            Some((name, ..)) if !known.iter().any(|it| it == name) => {
                Err(Error::UnknownProcess { name: name.into(), known })
            }
            _ => Ok(()),
        }
    }

    /// Returns the process that fails, how, and at which time of the measurement.
    pub(super) fn fault(&self) -> Option<(&str, Fault, Duration)> {
        // The load driver refuses an invalid duration.
        let halfway = Duration::try_from_secs_f64(self.load.seconds / 2.0).unwrap_or_default();
        let kill = self.fault.kill.as_deref().map(|name| (name, Fault::Kill, halfway));
        kill.or(self.fault.freeze.as_deref().map(|name| (name, Fault::Freeze, halfway)))
    }
}

/// The choice between a program and its plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Which {
    /// The best plan found
    #[value(alias = "optimized")]
    Optimised,
    /// The file as written
    Source,
}

impl Which {
    /// Returns its name on the command line.
    pub fn as_str(self) -> &'static str {
        match self {
            Which::Optimised => "optimised",
            Which::Source => "source",
        }
    }
}

/// The process that fails, and how.
#[derive(Clone, Debug, Default, clap::Args)]
#[group(id = "fault", multiple = false)]
struct FaultArgs {
    /// Kill this process halfway through the run, and check that the service continues; with --data, `all` kills every
    /// process
    #[arg(long, value_name = "NAME/MEMBER/PART", conflicts_with_all = ["requests", "script"])]
    kill: Option<String>,

    /// Freeze this process (SIGSTOP) halfway through the run, and check that the service continues
    #[arg(long, value_name = "NAME/MEMBER/PART", conflicts_with_all = ["requests", "script"])]
    freeze: Option<String>,
}

/// The flags of a workload.
#[derive(Clone, Debug, clap::Args)]
#[group(id = "load")]
pub struct LoadArgs {
    /// Measured duration in seconds, after one second of warm-up
    #[arg(long, value_name = "S", default_value_t = 5.0)]
    pub seconds: f64,

    /// Send and measure this total number of requests, instead of running for a fixed time
    #[arg(long, value_name = "N")]
    requests: Option<u64>,

    /// Number of clients, each with its own connections
    #[arg(long, value_name = "C", default_value_t = 10)]
    connections: u32,

    /// Requests in flight per client
    #[arg(long, value_name = "N", default_value_t = 20)]
    outstanding: u32,

    /// Send this total number of requests per second (open loop), instead of one new request per reply
    #[arg(long, value_name = "R")]
    rate: Option<f64>,

    /// Seconds to wait for missing replies at the end, counted from the last reply
    #[arg(long, value_name = "S", default_value_t = 10.0)]
    settle: f64,

    /// Seed for the workload's random numbers
    #[arg(long, value_name = "N", default_value_t = 0)]
    seed: u64,

    /// Fraction of keys whose histories are checked for a `linearizable` clause
    #[arg(long, value_name = "Q", default_value_t = 1.0)]
    check_share: f64,
}

impl LoadArgs {
    /// Checks the values as the load driver will.
    pub fn check(&self) -> Result<()> {
        Load::read(self.flags().into_iter().chain(["--membership=at".into()])).map(drop).map_err(Error::InvalidLoad)
    }

    /// Returns the equivalent flags of the load driver.
    pub fn flags(&self) -> Vec<String> {
        flags([
            ("seconds", Some(self.seconds.to_string())),
            ("requests", self.requests.map(|requests| requests.to_string())),
            ("connections", Some(self.connections.to_string())),
            ("outstanding", Some(self.outstanding.to_string())),
            ("rate", self.rate.map(|rate| rate.to_string())),
            ("settle", Some(self.settle.to_string())),
            ("seed", Some(self.seed.to_string())),
            ("check-share", Some(self.check_share.to_string())),
        ])
    }
}

fn flags(values: impl IntoIterator<Item = (&'static str, Option<String>)>) -> Vec<String> {
    values.into_iter().filter_map(|(flag, value)| Some(format!("--{flag}={}", value?))).collect()
}
