//! Traces: the latency and the traffic of requests in a simulated run of the source, under the delays of a target.
//!
//! The simulator runs a [`Scene`] and returns a [`TracedRun`]. It knows nothing of CPU times, disks or plans. A [`Trace`] therefore keeps only
//! what the formula cannot see: the wait for distant members and for timers, and the channels that a request passes more than once. A plan
//! changes neither, so one trace serves all plans of a placement.

use crate::counts::driven_inputs;
use crate::latency::hops;
use crate::region::{client_regions, clients_differ, clients_of, crossing_bytes};
use crate::turn_rate::with_costs;
use crate::{Flush, Rates, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::{Program, Stream};

/// The places of a program's members and clients, and the distances between them. Regions are numbered as in the target.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Scene {
    /// The region of each member, by the name of its location.
    pub members: BTreeMap<String, Vec<usize>>,
    /// The regions of the clients.
    pub clients: Vec<usize>,
    /// By the regions of sender and receiver: the time by which a message is slower than one within a region.
    pub distances_us: Vec<Vec<u64>>,
    /// The regions whose members crash before the requests are timed.
    pub lost: Vec<usize>,
    /// Whether enough requests are timed for a 99th percentile.
    pub is_long: bool,
}

impl Scene {
    /// Returns the scene of a placed program. A target without regions has a single one.
    pub fn of(program: &Program, target: &Target) -> Scene {
        let names = region_names(target);
        let number = |region: Option<&str>| names.iter().position(|name| Some(*name) == region).unwrap_or(0);
        let regions = |at| {
            let regions = program.member_regions(at).into_iter().map(Some).chain(std::iter::repeat(None));
            regions.take(program.slots(at) as usize).map(number).collect()
        };
        let row = |from: &&str| names.iter().map(|to| (target.distance_ns(from, to) / 1e3).round() as u64).collect();
        Scene {
            members: program.root_locations().map(|at| (program.location(at).name.clone(), regions(at))).collect(),
            clients: timed_regions(program, target).into_iter().map(number).collect(),
            distances_us: names.iter().map(row).collect(),
            lost: Vec::new(),
            is_long: false,
        }
    }

    /// Returns whether the members and the clients are in more than one region.
    pub fn spans_regions(&self) -> bool {
        let mut regions = self.members.values().flatten().chain(&self.clients);
        regions.next().is_some_and(|first| regions.any(|other| other != first))
    }
}

fn region_names(target: &Target) -> Vec<&str> {
    target.regions.as_ref().map_or(vec![""], |regions| regions.names.iter().map(String::as_str).collect())
}

/// Lists the regions for whose clients a latency is predicted. There is always one entry, which is `None` without regions, or
/// if the program has clients of several kinds in different places.
pub(crate) fn timed_regions<'a>(program: &'a Program, target: &Target) -> Vec<Option<&'a str>> {
    let clients = target.regions.as_ref().and_then(|_| clients_of(program)).filter(|_| !clients_differ(program));
    let regions = clients.map_or_default(|at| client_regions(program, at));
    if regions.is_empty() { vec![None] } else { regions.into_iter().map(Some).collect() }
}

/// The result of simulating a [`Scene`].
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct TracedRun {
    /// The paths of the requests from each entry of [`Scene::clients`].
    pub paths: Vec<Paths>,
    /// By the regions of sender and receiver: the bytes that one request causes, with the headers of their frames.
    pub bytes: Vec<Vec<f64>>,
    /// The bytes that cross regions in each second without requests.
    pub idle_bytes_per_s: f64,
    /// The region that receives the most requests.
    pub leader: usize,
}

/// The chains of messages from the requests of one region to their replies.
#[derive(Clone, Copy, Debug, PartialEq, Deserialize)]
pub struct Paths {
    /// The median time for which a request waits for distances and timers.
    pub waited_us_p50: u64,
    /// The 99th percentile of that time.
    pub waited_us_p99: u64,
    /// The median number of messages in a chain.
    pub hops: u32,
}

/// A traced run, related to the formula for the same program.
#[derive(Clone, Debug, PartialEq)]
pub struct Trace {
    /// The `#[region]` of each location, by name. The trace applies only to programs with these.
    pub placement: Vec<(String, Option<String>)>,
    /// The result of the simulation.
    pub run: TracedRun,
    /// The number of channels that the formula counts for a request of the source.
    formula_hops: f64,
    /// The bytes between regions that the formula gives the source.
    formula_bytes: f64,
    requests_per_unit: f64,
}

impl Trace {
    /// Relates the `run` of a source `program` to its formula.
    pub fn new(program: &Program, streams: &[Stream], rates: &Rates, target: &Target, run: TracedRun) -> Trace {
        Trace {
            placement: program.locations.iter().map(|it| (it.name.clone(), it.wishes.region.clone())).collect(),
            run,
            formula_hops: with_costs(program, streams, rates, target, Flush::Each, hops),
            formula_bytes: crossing_bytes(program, streams, rates),
            requests_per_unit: driven_inputs(program).into_iter().map(|id| rates.of(id).total).sum(),
        }
    }

    /// Returns whether `program` has the traced locations in the traced regions.
    pub fn applies_to(&self, program: &Program) -> bool {
        let is_there = |(name, region): &(String, Option<String>)| {
            program.location_named(name).is_some_and(|at| program.location(at).wishes.region == *region)
        };
        self.placement.iter().all(is_there)
    }

    /// Returns for each region of clients the time that the trace adds to the formula's latency within one region: the median,
    /// and the 99th percentile.
    pub fn added_ns(&self, target: &Target) -> impl Iterator<Item = [f64; 2]> + '_ {
        let link = target.link.at_low_load();
        let hop_ns = link.write_ns + link.delay_ns_p50 + link.read_ns + 2.0 * link.codec_ns + link.sync_ns;
        self.run.paths.iter().map(move |paths| {
            let missed_ns = (f64::from(paths.hops) - self.formula_hops) * hop_ns;
            [paths.waited_us_p50, paths.waited_us_p99].map(|waited_us| waited_us as f64 * 1e3 + missed_ns)
        })
    }

    /// Lists the traffic between each two regions, for a plan to which the formula gives `formula_bytes`.
    ///
    /// A plan may send fewer bytes than its source, for example because it filters earlier. The formula supplies that ratio.
    pub(crate) fn links(&self, target: &Target, formula_bytes: f64) -> Vec<LinkTraffic> {
        let ratio = if self.formula_bytes > 0.0 { formula_bytes / self.formula_bytes } else { 1.0 };
        let names = region_names(target);
        let mut links = Vec::new();
        for (from, row) in names.iter().zip(&self.run.bytes) {
            let crossing = names.iter().zip(row).filter(|(to, bytes)| *to != from && **bytes > 0.0);
            links.extend(crossing.map(|(to, bytes)| LinkTraffic {
                from: from.to_string(),
                to: to.to_string(),
                bytes: bytes * ratio * self.requests_per_unit,
            }));
        }
        links
    }
}

/// The traffic from one region to another.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct LinkTraffic {
    /// The region of the senders.
    pub from: String,
    /// The region of the receivers.
    pub to: String,
    /// The bytes for one unit of workload.
    pub bytes: f64,
}
