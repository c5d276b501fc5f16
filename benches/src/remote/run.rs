//! One run on the hosts.

use super::drivers::{self, Driver, Stage};
use super::launch::Layout;
use super::protocol::{Reply, Request, Sample};
use super::{Connection, Host, Hosts, Installed, ask_all, unexpected};
use crate::Error;
use crate::cluster::{START_UP_MAX, busiest, location};
use crate::load::Load;
use crate::run::{Location, Run};
use std::time::{Duration, Instant};

/// The time between two polls of the load drivers. It limits the delay of the samples.
const DRIVER_INTERVAL: Duration = Duration::from_millis(25);

/// The time between two polls of all other hosts. It is long, because a poll takes CPU time from the servers.
const SERVER_INTERVAL: Duration = Duration::from_millis(500);

/// The time that a driver may take to connect, to wait for its last replies and to check its history.
const OVERTIME_MAX: Duration = Duration::from_secs(300);

/// The result of a run on the hosts.
pub struct HostRun {
    /// The sum of all drivers. Its `client_cores` are those of the busiest one.
    pub run: Run,
    /// Whether several drivers can share the workload.
    pub is_divisible: bool,
}

impl<C: Connection> Hosts<C> {
    /// Runs one `side` under `load`, with at most so many `drivers`. There must be a server for each of its machines.
    /// After an error, the hosts can no longer be used.
    ///
    /// # Errors
    /// Fails if a process does not start or exits early, or if a connection fails.
    pub fn measure(&self, side: &Installed, load: &Load, drivers: usize) -> Result<HostRun, Error> {
        let layout = Layout::new(side, self);
        let machines = side.machines.iter().map(|processes| layout.machine(processes, load));
        let (launches, specs): (Vec<_>, Vec<_>) = machines.collect::<Result<_, _>>()?;
        let servers = &self.servers[..launches.len()];
        ask_all(servers.iter().zip(launches).map(|(it, launch)| (&it.connection, Request::Start(launch))))?;
        let (began, is_connected) = (Instant::now(), |reply: &Reply| matches!(reply, Reply::IsConnected(true)));
        while began.elapsed() < START_UP_MAX && !ask(self.all(), || Request::IsConnected)?.iter().all(is_connected) {
            std::thread::sleep(DRIVER_INTERVAL);
        }

        let loads = drivers::divide(load, drivers);
        let identities = self.identities(loads.len());
        let launches = identities.iter().map(|it| layout.drivers(it, &loads)).collect::<Result<Vec<_>, _>>()?;
        ask_all(self.clients.iter().zip(launches).map(|(it, launch)| (&it.connection, Request::Start(launch))))?;
        let mut drivers = vec![Driver::default(); loads.len()];
        let deadline = Instant::now() + Duration::from_secs_f64(load.warm_up_s + load.seconds) + OVERTIME_MAX;
        let mut wait = |is_over: &dyn Fn(&[Driver]) -> bool| self.follow(&mut drivers, &identities, deadline, is_over);
        wait(&|all| all.iter().all(|it| it.stage >= Stage::Measuring))?;
        self.sample()?;
        wait(&|all| all.iter().any(|it| it.stage >= Stage::Settling))?;
        let samples = self.sample()?;
        wait(&|all| all.iter().all(|it| it.stage == Stage::Finished))?;
        self.stop()?;

        let mut run = Run { outcome: drivers::sum(&drivers), ..Run::default() };
        for (specs, sample) in specs.iter().zip(&samples) {
            let unread = sample.queues.unread_bytes(samples.iter().map(|it| &it.queues));
            for ((spec, usage), unread_bytes) in specs.iter().zip(&sample.usages).zip(unread) {
                run.locations.push(Location { unread_bytes, ..location(spec, usage, sample.seconds) });
            }
        }
        let sampled_s = samples.iter().map(|it| it.seconds).sum::<f64>() / samples.len() as f64;
        // The costs of each request are those between the samples, which lie within the measurements of all drivers.
        (run.outcome.seconds, run.outcome.measured) =
            (sampled_s, (run.outcome.throughput_per_s * sampled_s).ceil() as u64);
        run.bottleneck = busiest(&run.locations);
        run.client_cores = drivers.iter().map(Driver::cores).fold(0.0, f64::max);
        run.memory_bytes = samples.iter().map(|it| it.memory_bytes).sum();
        Ok(HostRun { run, is_divisible: drivers[0].is_divisible })
    }

    /// Samples all hosts, beginning with the servers.
    fn sample(&self) -> Result<Vec<Sample>, Error> {
        let replies = self.all().zip(ask(self.all(), || Request::Sample)?);
        replies
            .map(|(host, reply)| if let Reply::Sample(it) = reply { Ok(it) } else { Err(unexpected(&host.connection)) })
            .collect()
    }

    /// Distributes so many `drivers` over the client hosts in turn, one for each core. Returns the identities of each host's drivers.
    fn identities(&self, drivers: usize) -> Vec<Vec<usize>> {
        let cores = self.clients.iter().enumerate().flat_map(|(host, it)| (0..it.cores).map(move |core| (core, host)));
        let mut cores = Vec::from_iter(cores);
        cores.sort_unstable();
        let mut identities = vec![Vec::new(); self.clients.len()];
        cores
            .iter()
            .cycle()
            .take(drivers)
            .enumerate()
            .for_each(|(identity, (_, host))| identities[*host].push(identity));
        identities
    }

    /// Reads the events of the `drivers` until `is_over`, and checks that all servers are running.
    fn follow(
        &self,
        drivers: &mut [Driver],
        identities: &[Vec<usize>],
        deadline: Instant,
        is_over: &dyn Fn(&[Driver]) -> bool,
    ) -> Result<(), Error> {
        let mut polled = Instant::now();
        while !is_over(drivers) {
            if Instant::now() > deadline {
                let seconds = OVERTIME_MAX.as_secs();
                return Err(Error::Side(format!(
                    "a load driver has not finished {seconds} s after the end of its run"
                )));
            }
            std::thread::sleep(DRIVER_INTERVAL);
            if polled.elapsed() >= SERVER_INTERVAL {
                ask(&self.servers, || Request::Poll)?;
                polled = Instant::now();
            }
            for ((host, identities), reply) in
                self.clients.iter().zip(identities).zip(ask(&self.clients, || Request::Poll)?)
            {
                let Reply::Outputs(outputs) = reply else { return Err(unexpected(&host.connection)) };
                for (identity, output) in identities.iter().zip(outputs) {
                    // A server that has exited is the more likely cause.
                    let cause = |error| ask(&self.servers, || Request::Poll).err().unwrap_or(error);
                    drivers[*identity].read(host.connection.name(), output).map_err(cause)?;
                }
            }
            // Such a driver would be measured under a part of the load, which overstates the sum.
            if drivers.iter().any(|it| it.stage >= Stage::Measuring)
                && drivers.iter().any(|it| it.stage == Stage::Connecting)
            {
                return Err(Error::Side(
                    "a load driver was still connecting after the warm-up of another: raise --warm-up".into(),
                ));
            }
        }
        Ok(())
    }
}

/// Sends the same request to all `hosts`.
fn ask<'a, C: Connection + 'a>(
    hosts: impl IntoIterator<Item = &'a Host<C>>,
    request: impl Fn() -> Request,
) -> Result<Vec<Reply>, Error> {
    ask_all(hosts.into_iter().map(|it| (&it.connection, request())))
}
