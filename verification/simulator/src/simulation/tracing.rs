//! The run in which requests are timed under the delays between regions, for planning.
//!
//! Processes take no time here. Each message records its cause: the last message that its sender has received. The chain of causes from a
//! reply back to its request is the path for which the client has waited.

use super::members::Life;
use super::{RunRecord, Setting, Simulation};
use crate::limits::{
    TRACED_CLIENTS, TRACED_IDLE_US, TRACED_REQUESTS, TRACED_REQUESTS_LONG, TRACED_THINK_US, TRACED_WARM_UP_REQUESTS,
};
use crate::network::Message;
use crate::oracle::{Oracle, Violation};
use crate::scenario::{LATENCY_MIN_US, Scenario};
use crate::topology::Topology;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_runtime::client::check::Spec;
use suki_runtime::client::program::Program;
use suki_runtime::wire::frame::HEADER_BYTES;

/// The regions of the members and the clients, as the cost model describes them.
#[derive(Deserialize)]
pub struct Scene {
    members: BTreeMap<String, Vec<usize>>,
    clients: Vec<usize>,
    distances_us: Vec<Vec<u64>>,
    lost: Vec<usize>,
    is_long: bool,
}

/// The result of a traced run, as the cost model reads it.
#[derive(Debug, Serialize)]
pub struct TracedRun {
    pub paths: Vec<Paths>,
    pub bytes: Vec<Vec<f64>>,
    pub idle_bytes_per_s: f64,
    pub leader: usize,
}

/// The paths of the requests from one region.
#[derive(Debug, PartialEq, Serialize)]
pub struct Paths {
    pub waited_us_p50: u64,
    pub waited_us_p99: u64,
    pub hops: u32,
}

/// A message that has been sent.
struct Sent {
    at_us: u64,
    /// The number of the message that has caused it.
    cause: Option<u32>,
    leaves_process: bool,
}

/// The path of one answered request.
struct Path {
    /// Its latency without the delays that it would have within one region.
    waited_us: u64,
    hops: u32,
}

/// The records of a traced run.
pub(super) struct Tracing {
    distances_us: Vec<Vec<u64>>,
    /// By endpoint: its region.
    regions: Vec<usize>,
    /// By endpoint: the number of the last message that it has received.
    received: Vec<Option<u32>>,
    /// All messages, by number.
    sent: Vec<Sent>,
    totals: Totals,
}

/// The sums of one phase of the run.
#[derive(Default)]
struct Totals {
    /// By the regions of sender and receiver.
    bytes: BTreeMap<(usize, usize), u64>,
    /// By region: the messages that it has received from clients.
    requests: BTreeMap<usize, u64>,
    /// By client.
    paths: BTreeMap<u32, Vec<Path>>,
}

impl Tracing {
    fn new(scene: &Scene, topology: &Topology) -> Tracing {
        let plan = topology.plan;
        let of_process = topology.places.iter().map(|place| {
            let names = plan.roles_at(*place).map(|(_, role)| plan.roles[role.domain as usize].name);
            names.filter_map(|name| scene.members.get(name)?.get(place.member as usize).copied()).next().unwrap_or(0)
        });
        let of_client = scene.clients.iter().flat_map(|region| [*region; TRACED_CLIENTS as usize]);
        let regions = Vec::from_iter(of_process.chain(of_client));
        Tracing {
            distances_us: scene.distances_us.clone(),
            received: vec![None; regions.len()],
            regions,
            sent: Vec::new(),
            totals: Totals::default(),
        }
    }

    /// Numbers a message, and returns its delay.
    pub fn send(&mut self, message: &mut Message, is_from_client: bool) -> u64 {
        let [from, to] = [message.from, message.to].map(|endpoint| self.regions[endpoint as usize]);
        let leaves_process = message.from != message.to;
        message.number = self.sent.len() as u32;
        self.sent.push(Sent { at_us: message.sent_us, cause: self.received[message.from as usize], leaves_process });
        *self.totals.bytes.entry((from, to)).or_default() += (HEADER_BYTES + message.payload.len()) as u64;
        *self.totals.requests.entry(to).or_default() += u64::from(is_from_client);
        if leaves_process { LATENCY_MIN_US + self.distances_us[from][to] } else { 0 }
    }

    pub fn deliver(&mut self, message: &Message) {
        self.received[message.to as usize] = Some(message.number);
    }

    /// Records the path of a request that the message `reply` has answered.
    pub fn answer(&mut self, client: u32, reply: u32, asked_us: u64, now_us: u64) {
        let chain = std::iter::successors(Some(&self.sent[reply as usize]), |it| Some(&self.sent[it.cause? as usize]));
        let hops = chain.take_while(|it| it.at_us >= asked_us).filter(|it| it.leaves_process).count() as u32;
        let waited_us = (now_us - asked_us).saturating_sub(u64::from(hops) * LATENCY_MIN_US);
        self.totals.paths.entry(client).or_default().push(Path { waited_us, hops });
    }
}

/// Times requests in a `scene`, at a light load.
///
/// # Errors
/// Fails if a request is not answered, if no request has an answer, or if the program violates a check.
pub fn trace<P, S>(setting: &Setting<P>, spec: S, record: &mut RunRecord, scene: &Scene) -> Result<TracedRun, Violation>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    let clients = TRACED_CLIENTS * scene.clients.len() as u32;
    let scenario = |_: &mut _| Scenario {
        keeps_order: true,
        sync_us: 0,
        clients,
        all_clients: clients,
        outstanding: 1,
        think_us: TRACED_THINK_US,
        ..Scenario::steady(setting.topology)
    };
    let mut simulation = Simulation::new(setting, spec, record, &scenario);
    simulation.tracing = Some(Tracing::new(scene, setting.topology));
    crate::open_order::end_simulation();
    simulation.begin()?;
    // The first requests wait for an election, and their clients have to find the leader.
    simulation.trace_round(0)?;
    if !scene.lost.is_empty() {
        simulation.lose_regions(&scene.lost);
        simulation.trace_round(TRACED_WARM_UP_REQUESTS)?;
    }
    let began_us = simulation.now_us;
    let each = if scene.is_long { TRACED_REQUESTS_LONG } else { TRACED_REQUESTS };
    let mut busy = simulation.trace_round(each)?;
    let busy_s = (simulation.now_us - began_us) as f64 / 1e6;
    simulation.run_for(TRACED_IDLE_US)?;
    let idle = simulation.take_totals();

    let idle_per_s =
        |link: (usize, usize)| idle.bytes.get(&link).map_or(0.0, |bytes| *bytes as f64 * 1e6 / TRACED_IDLE_US as f64);
    let per_request = |link: (usize, usize)| {
        let bytes = busy.bytes.get(&link).map_or(0.0, |bytes| *bytes as f64) - idle_per_s(link) * busy_s;
        bytes.max(0.0) / f64::from(each * clients)
    };
    let regions = 0..scene.distances_us.len();
    let bytes = regions.clone().map(|from| regions.clone().map(|to| per_request((from, to))).collect()).collect();
    let paths = (0..scene.clients.len() as u32).map(|entry| {
        let own = entry * TRACED_CLIENTS..(entry + 1) * TRACED_CLIENTS;
        percentiles(own.flat_map(|client| busy.paths.remove(&client).unwrap_or_default()).collect())
    });
    Ok(TracedRun {
        paths: paths.collect::<Option<_>>().ok_or_else(|| Violation::new(Oracle::Lost, "no request has an answer"))?,
        bytes,
        idle_bytes_per_s: idle
            .bytes
            .keys()
            .copied()
            .filter(|(from, to)| from != to)
            .map(idle_per_s)
            .fold(0.0, |sum, it| sum + it),
        leader: busy.requests.iter().rev().max_by_key(|(_, count)| **count).map_or(0, |(region, _)| *region),
    })
}

fn percentiles(mut paths: Vec<Path>) -> Option<Paths> {
    paths.sort_by_key(|path| (path.waited_us, path.hops));
    let waited_us_p50 = paths.get(paths.len() / 2)?.waited_us;
    let waited_us_p99 = paths[paths.len() * 99 / 100].waited_us;
    paths.sort_by_key(|path| path.hops);
    Some(Paths { waited_us_p50, waited_us_p99, hops: paths[paths.len() / 2].hops })
}

impl<P, S> Simulation<'_, P, S>
where
    P: Program,
    S: Spec<Request = P::Request, Reply = P::Reply>,
{
    /// Lets each client make `requests` more, and returns the totals up to the arrival of the last messages that they cause.
    fn trace_round(&mut self, requests: u32) -> Result<Totals, Violation> {
        self.add_requests(requests);
        self.await_answers(Oracle::Lost)?;
        let farthest_us = self.tracing.iter().flat_map(|it| it.distances_us.iter().flatten().copied()).max();
        self.run_for(2 * (LATENCY_MIN_US + farthest_us.unwrap_or(0)))?;
        Ok(self.take_totals())
    }

    fn take_totals(&mut self) -> Totals {
        self.tracing.as_mut().map_or_default(|tracing| std::mem::take(&mut tracing.totals))
    }

    /// Crashes the members in the `lost` regions for good.
    fn lose_regions(&mut self, lost: &[usize]) {
        for (number, domain) in (0..).zip(&self.setting.topology.domains) {
            let is_lost = self.tracing.as_ref().is_some_and(|it| lost.contains(&it.regions[domain.root as usize]));
            if is_lost && self.members.domains[number as usize].life == Life::Member {
                self.stop_domain(number);
            }
        }
    }
}
