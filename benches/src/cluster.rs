//! Starts the processes of a cluster, measures them, and ends them.

use crate::Error;
use crate::backlog::Queues;
use crate::cpus::Cpus;
use crate::load::{Events, Outcome};
use crate::machines::Machines;
use crate::pauses::{self, Pauses};
use crate::process::{Process, Spec};
use crate::regions::Relays;
use crate::run::{Location, Quotas, Run};
use crate::spinner::Spinner;
use crate::usage::{Snapshot, Usage};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The role of the HTTP gateways among the servers.
pub(crate) const GATEWAY: &str = "gateway";

/// Log lines that are shown if a process has ended.
const LAST_LINES: usize = 5;

/// The longest time for which servers run without quotas while they connect to each other.
pub(crate) const START_UP_MAX: Duration = Duration::from_secs(5);

/// The processes to measure.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// In the order in which they are started.
    pub servers: Vec<Spec>,
    /// It signals the beginning and the end of the measurement, see [`crate::load`].
    pub client: Spec,
    /// The folder of their logs, one file for each; each run overwrites them.
    pub logs: PathBuf,
    /// The relays between its regions, if it has any.
    pub relays: Option<Arc<Relays>>,
}

impl Cluster {
    /// Returns the logs of its latest run.
    #[must_use]
    pub fn read_logs(&self) -> String {
        let specs = self.servers.iter().chain([&self.client]);
        crate::logs::collect(specs.map(|spec| (spec.name.as_str(), self.logs.join(&spec.name))))
    }
}

/// Options of a run.
pub struct RunOptions<'a> {
    /// Whether processes emulate their quotas themselves, even if there are control groups.
    pub slow_cpu: bool,
    /// Returns the reason to stop, once there is one.
    pub stop: &'a dyn Fn() -> Option<&'static str>,
}

/// Runs `cluster` once. Without control groups, the processes emulate their quotas.
///
/// # Errors
/// A process does not start, or ends too early; or the run was stopped.
pub fn measure(cluster: &Cluster, options: &RunOptions<'_>) -> Result<Run, Error> {
    let machines = Machines::new(&cluster.servers, options.slow_cpu)?;
    let kept_by = machines.quotas();
    // Unwritten data, as after a build, would be written by the first process that syncs its log, at the expense of its
    // quota: it would be silent for seconds.
    rustix::fs::sync();
    let cpus = (kept_by != Quotas::None).then(Cpus::chosen).transpose()?;
    let cores = cpus.map(Cpus::all).unwrap_or_default();
    // In a container with a CPU limit, spinners would use up the time of the servers.
    let can_spin = std::thread::available_parallelism().is_ok_and(|count| count.get() >= cores.len());
    let spin = |core: &usize| Spinner::start(machines.groups(), *core, &cluster.logs);
    let spinners = cores.iter().filter(|_| can_spin).map(spin).collect::<Result<Vec<_>, _>>()?;
    let mut servers = Vec::with_capacity(cluster.servers.len());
    // Gateways start last, because their attempts to connect would take the CPU time that the peers need for their handshakes.
    for stage in cluster.servers.chunk_by(|one, other| (one.role == GATEWAY) == (other.role == GATEWAY)) {
        for spec in stage {
            let (output, isolation) = ([Stdio::null(), log(cluster, spec)?], machines.isolation(spec)?);
            servers.push(Process::start(spec.clone(), isolation, cpus.map(|cpus| cpus.servers), output)?);
        }
        if kept_by != Quotas::None {
            // Under a small quota, TLS handshakes take so long that peers give each other up.
            wait_for_peers(cluster, &mut servers, options)?;
        }
    }
    let client = machines.isolation(&cluster.client)?;
    cluster.servers.iter().chain([&cluster.client]).try_for_each(|spec| machines.enforce(spec))?;
    let output = [Stdio::piped(), log(cluster, &cluster.client)?];
    let mut client = Process::start(cluster.client.clone(), client, cpus.and_then(|cpus| cpus.clients), output)?;
    let watch = |servers: &[Process]| Pauses::watch(&machines, &cores, servers);
    // The first spinner is on the core of the servers.
    let driven = drive(cluster, &mut servers, &mut client, spinners.first(), &watch, options)?;
    let Driven { outcome, seconds, paused, mut used, unread, core_speed, bytes_between_regions } = driven;

    let client_cores = used.pop().map_or(0.0, |used| used.cpu_ns as f64 / 1e9 / seconds);
    let mut locations: Vec<Location> =
        servers.iter().zip(&used).map(|(server, used)| location(&server.spec, used, seconds)).collect();
    share_quotas(&mut locations, &cluster.servers);
    for (location, unread) in locations.iter_mut().zip(unread) {
        location.unread_bytes = unread;
        location.utilisation = pauses::of_available(location.utilisation, paused.as_secs_f64() / seconds);
    }
    let bottleneck = busiest(&locations);
    let load_average = load_average()?;
    let memory_bytes = servers.iter().map(Process::peak_memory_bytes).sum();
    Ok(Run {
        outcome,
        locations,
        bottleneck,
        client_cores,
        core_speed,
        load_average,
        kept_by,
        memory_bytes,
        bytes_between_regions,
    })
}

/// Waits until no server misses a peer, for at most [`START_UP_MAX`].
fn wait_for_peers(cluster: &Cluster, servers: &mut [Process], options: &RunOptions<'_>) -> Result<(), Error> {
    let began = Instant::now();
    let is_connected = |server: &Process| server.counters().is_ok_and(|counters| counters.peers_missing == 0);
    while began.elapsed() < START_UP_MAX && !servers.iter().all(is_connected) {
        check_running(cluster, servers, options)?;
        std::thread::sleep(Duration::from_millis(20));
    }
    Ok(())
}

/// The observations during the measurement.
struct Driven {
    outcome: Outcome,
    seconds: f64,
    paused: Duration,
    /// Usage of the servers, then of the client.
    used: Vec<Usage>,
    /// The bytes that waited for each server in the end.
    unread: Vec<u64>,
    core_speed: Option<f64>,
    bytes_between_regions: u64,
}

/// Waits for the client, and reads the usage of all processes at the beginning and at the end of the measurement.
fn drive<'a>(
    cluster: &Cluster,
    servers: &mut [Process],
    client: &mut Process,
    spinner: Option<&Spinner>,
    watch: &dyn Fn(&[Process]) -> Pauses<'a>,
    options: &RunOptions<'_>,
) -> Result<Driven, Error> {
    let mut events = Events::new(client.output().expect("it was asked for"));
    let poll = |servers: &mut [Process], pauses: &mut Pauses| {
        check_running(cluster, servers, options)?;
        pauses.poll(servers)
    };
    // A server that is in debt would not return its counters.
    let look = |servers: &[Process], client: &Process, pauses: &mut Pauses| {
        std::thread::scope(|scope| {
            let snapshot = scope.spawn(|| Snapshot::now(&servers.iter().chain([client]).collect::<Vec<_>>()));
            while !snapshot.is_finished() {
                std::thread::sleep(Duration::from_millis(10));
                pauses.poll(servers)?;
            }
            snapshot.join().expect("reading the usage does not panic")
        })
    };
    let driven = (|| {
        let mut pauses = watch(servers);
        let relayed = || cluster.relays.as_ref().map_or(0, |relays| relays.bytes());
        events.begin(&mut || poll(servers, &mut pauses))?;
        let relayed_before = relayed();
        pauses.check(servers)?;
        pauses = watch(servers);
        let work = || spinner.map(Spinner::work).transpose();
        let (before, work_before) = (look(servers, client, &mut pauses)?, work()?);
        events.end(&mut || poll(servers, &mut pauses))?;
        let bytes_between_regions = relayed() - relayed_before;
        pauses.check(servers)?;
        let (paused, charges) = (pauses.total(), Vec::from_iter(pauses.charges()));
        let core_speed = work()?.zip(work_before).and_then(|(after, before)| after.speed_since(&before));
        let (seconds, mut used) = look(servers, client, &mut pauses)?.since(&before);
        for (used, charge) in used.iter_mut().zip(charges) {
            used.cpu_ns = used.cpu_ns.saturating_sub(charge.as_nanos() as u64);
        }
        let queues = Queues::read(servers.iter().map(Process::id));
        let unread = queues.unread_bytes([&queues]);
        let outcome = events.outcome(&mut || poll(servers, &mut pauses))?;
        Ok(Driven { outcome, seconds, paused, used, unread, core_speed, bytes_between_regions })
    })();
    driven.map_err(|error| match error {
        // The reason is in its log, or the end of a server.
        Error::Ended { name, how } if name == "the client" => check_running(cluster, servers, options)
            .err()
            .unwrap_or_else(|| Error::Ended { name, how: format!("{how}{}", last_log_lines(cluster, "client")) }),
        other => other,
    })
}

/// Fails if the run should stop, or if a server has ended.
fn check_running(cluster: &Cluster, servers: &mut [Process], options: &RunOptions<'_>) -> Result<(), Error> {
    if let Some(word) = (options.stop)() {
        return Err(Error::Stopped(word));
    }
    let mut ended = servers.iter_mut().filter_map(|server| {
        let (status, name) = (server.ended()?, server.spec.name.clone());
        Some((format!("{status}{}", last_log_lines(cluster, &name)), server.spec.label()))
    });
    let Some((how, name)) = ended.next() else { return Ok(()) };
    // The processes of a fault domain end together, and any of them may be the cause.
    let how = ended.fold(how, |all, (how, name)| format!("{all}\n{name} exited: {how}"));
    Err(Error::Ended { name, how })
}

/// The log file of a process.
fn log(cluster: &Cluster, spec: &Spec) -> Result<Stdio, Error> {
    fs::create_dir_all(&cluster.logs).map_err(Error::file(&cluster.logs))?;
    let path = cluster.logs.join(&spec.name);
    fs::File::create(&path).map(Stdio::from).map_err(Error::file(path))
}

fn last_log_lines(cluster: &Cluster, name: &str) -> String {
    last_lines(&cluster.logs.join(name))
}

/// Returns the end of a log, with each line indented on a new line.
pub(crate) fn last_lines(log: &Path) -> String {
    let text = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(LAST_LINES)..].iter().map(|line| format!("\n  {line}")).collect()
}

pub(crate) fn location(spec: &Spec, used: &Usage, seconds: f64) -> Location {
    let quota = spec.quota.map(|quota| quota.share());
    Location {
        name: spec.label(),
        role: spec.role.clone(),
        quota,
        utilisation: used.cpu_ns as f64 / 1e9 / seconds / quota.unwrap_or(1.0),
        cpu_ns: used.cpu_ns,
        counters: used.counters,
        periods_throttled: used.periods_throttled,
        unread_bytes: 0,
    }
}

/// Returns the location with the highest utilisation.
pub(crate) fn busiest(locations: &[Location]) -> Location {
    locations.iter().max_by(|one, other| one.utilisation.total_cmp(&other.utilisation)).cloned().unwrap_or_default()
}

/// Counts the quota of a shared machine once, and adds the utilisation of its guest to that of its host.
fn share_quotas(locations: &mut [Location], specs: &[Spec]) {
    for (guest, spec) in specs.iter().enumerate().filter(|(_, spec)| spec.quota.is_some()) {
        if let Some(host) = specs.iter().position(|other| Some(&other.name) == spec.host.as_ref()) {
            locations[host].utilisation += locations[guest].utilisation;
            locations[guest].quota = None;
        }
    }
}

fn load_average() -> Result<f64, Error> {
    let text = fs::read_to_string("/proc/loadavg").map_err(Error::file("/proc/loadavg"))?;
    Ok(text.split(' ').next().and_then(|number| number.parse().ok()).unwrap_or(0.0))
}
