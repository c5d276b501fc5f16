//! Processes and clients by number, and which processes fail together.

use crate::limits::{CLIENTS_MAX, PERIOD_US_MAX};
use suki_runtime::rejoin::{Cluster, Layout};
use suki_runtime::{ClientId, Instance, Place, Plan, Reach, Sender};

/// The upper half of the ids of clients that arrive later. It is arbitrary, and makes these ids recognizable in a snapshot.
const LATE_CLIENT_MARK: u64 = 0x5c1e_a7d3 << 32;

/// Returns the id of a client. Its lower half is `number`.
pub fn client_id(number: u32) -> ClientId {
    ClientId::new(u64::from(number) | if number < CLIENTS_MAX { 0 } else { LATE_CLIENT_MARK })
}

/// Finds the numbers of late clients whose ids occur in a snapshot, which encodes integers in big-endian order.
pub fn late_clients_in(snapshot: &[u8]) -> impl Iterator<Item = u32> {
    let ids = snapshot.windows(size_of::<u64>()).filter_map(|bytes| bytes.try_into().ok()).map(u64::from_be_bytes);
    ids.filter(|id| id >> 32 == LATE_CLIENT_MARK >> 32).map(|id| id as u32)
}

/// Tables derived from a plan.
#[derive(Debug)]
pub struct Topology {
    /// The plan.
    pub plan: &'static Plan,
    /// Its `#[rejoin]` clusters.
    pub layout: Layout,
    /// All processes. Endpoints below `places.len()` are processes, those above are clients.
    ///
    /// The processes of `#[rejoin]` members occur a second time at the end, so that a member and its replacement can run together.
    pub places: Vec<Place>,
    /// By process: its other copy, or itself.
    pub twin_of: Vec<u32>,
    /// By kind of process: the position of its first member in `places`.
    first: Vec<u32>,
    /// By process: its fault domain.
    pub domain_of: Vec<u32>,
    /// The fault domains.
    pub domains: Vec<FaultDomain>,
    /// By process: its timers.
    pub timers: Vec<Vec<u16>>,
    /// The longest period of a timer that a seed waits for; 0 without timers. See [`PERIOD_US_MAX`].
    pub period_us_max: u64,
}

/// Processes that fail together: a location with its helpers, or several locations that share a process.
#[derive(Debug, Default)]
pub struct FaultDomain {
    /// Its processes.
    pub places: Vec<u32>,
    /// Its locations, without helpers.
    pub locations: Vec<u16>,
    /// Whether all of it recovers from disk.
    pub restartable: bool,
    /// Its root process.
    pub root: u32,
    /// Its member number.
    pub member: u32,
    /// Its `#[rejoin]` cluster, if it has one, and the other fault domain of the same slot.
    pub cluster: Option<Cluster>,
    pub twin: Option<u32>,
    /// The fault domains with which it has sessions that can end.
    pub neighbors: Vec<u32>,
    /// Whether clients send to it or receive from it.
    pub has_clients: bool,
    /// Whether it has a `ready` sink.
    pub reports_ready: bool,
}

impl Topology {
    /// Derives the tables of a plan.
    pub fn new(plan: &'static Plan, layout: Layout) -> Topology {
        let mut places: Vec<Place> = plan.places().collect();
        let mut twin_of: Vec<u32> = (0..places.len() as u32).collect();
        for (number, place) in plan.places().enumerate().filter(|(_, place)| layout.cluster_at(plan, *place).is_some())
        {
            twin_of[number] = places.len() as u32;
            twin_of.push(number as u32);
            places.push(place);
        }
        let first = (0..plan.processes.len() as u16)
            .map(|process| places.iter().position(|place| place.process == process).unwrap_or(0) as u32);
        let timers = places.iter().map(|place| {
            let roles: Vec<u16> = plan.roles_at(*place).map(|(role, _)| role).collect();
            (0..plan.timers.len() as u16).filter(|timer| roles.contains(&plan.timers[*timer as usize].role)).collect()
        });
        let (domain_of, mut domains) = domains(plan, &places);
        add_members(plan, &layout, &places, &twin_of, &domain_of, &mut domains);
        let periods_us = plan.timers.iter().map(|timer| timer.period_ms * 1_000);
        Topology {
            plan,
            first: first.collect(),
            timers: timers.collect(),
            period_us_max: periods_us
                .clone()
                .filter(|period_us| *period_us <= PERIOD_US_MAX)
                .max()
                .or(periods_us.max())
                .unwrap_or(0),
            domain_of,
            domains,
            places,
            layout,
            twin_of,
        }
    }

    /// Returns whether the program has a `#[rejoin]` cluster.
    #[inline]
    pub fn has_rejoin(&self) -> bool {
        !self.layout.clusters.is_empty()
    }

    /// Returns the first fault domain of the slot that `domain` belongs to.
    pub fn slot_of(&self, domain: u32) -> u32 {
        self.domains[domain as usize].twin.map_or(domain, |twin| twin.min(domain))
    }

    /// Returns whether the endpoints `from` and `to` are in the fault domains `one` and `other`, in this order.
    pub fn connects(&self, from: u32, to: u32, one: u32, other: u32) -> bool {
        self.domain_of.get(from as usize) == Some(&one) && self.domain_of.get(to as usize) == Some(&other)
    }

    /// The process in which an instance runs.
    pub fn endpoint(&self, instance: Instance) -> Option<u32> {
        self.plan.place(instance).map(|place| self.number(place))
    }

    /// The number of a process.
    #[inline]
    pub fn number(&self, place: Place) -> u32 {
        let parts = self.plan.processes[place.process as usize].parts;
        self.first[place.process as usize] + place.member * parts + place.part
    }

    /// The number of a client.
    #[inline]
    pub fn client(&self, client: ClientId) -> u32 {
        self.places.len() as u32 + client.number() as u32
    }

    /// The client with the number of this endpoint; none for processes.
    #[inline]
    pub fn as_client(&self, endpoint: u32) -> Option<u32> {
        endpoint.checked_sub(self.places.len() as u32)
    }

    /// The sender of a message on `channel`, as the receiver sees it.
    #[inline]
    pub fn sender(&self, channel: u16, endpoint: u32) -> Sender {
        match self.places.get(endpoint as usize) {
            Some(place) => {
                Sender::Peer(Instance::new(self.plan.channels[channel as usize].from, place.member, place.part))
            }
            None => Sender::Client(client_id(endpoint - self.places.len() as u32)),
        }
    }

    /// Returns the name of a fault domain, which is that of its first process.
    pub fn domain_name(&self, domain: u32) -> String {
        self.name(self.domains[domain as usize].places[0])
    }

    /// The name of an endpoint in traces. The second copy of a process has an apostrophe.
    pub fn name(&self, endpoint: u32) -> String {
        match self.as_client(endpoint) {
            Some(client) => format!("client {client}"),
            None if self.twin_of[endpoint as usize] < endpoint => self.plan.name(self.places[endpoint as usize]) + "'",
            None => self.plan.name(self.places[endpoint as usize]),
        }
    }
}

/// Merges two processes into one domain if both run parts of the same member of a location.
fn domains(plan: &Plan, places: &[Place]) -> (Vec<u32>, Vec<FaultDomain>) {
    let originals = plan.places().count();
    let roots: Vec<Vec<(u16, u32, bool)>> = (0..)
        .zip(places)
        .map(|(at, place)| plan.roles_at(*place).map(|(_, role)| (role.domain, place.member, at < originals)).collect())
        .collect();
    let mut domain_of: Vec<u32> = (0..places.len() as u32).collect();
    for one in 0..places.len() {
        for other in 0..one {
            let (from, to) = (domain_of[one], domain_of[other]);
            if from != to && roots[one].iter().any(|root| roots[other].contains(root)) {
                domain_of.iter_mut().filter(|domain| **domain == from).for_each(|domain| *domain = to);
            }
        }
    }
    let mut names: Vec<u32> = domain_of.clone();
    names.sort_unstable();
    names.dedup();
    domain_of.iter_mut().for_each(|domain| *domain = names.binary_search(domain).unwrap_or(0) as u32);
    let mut domains: Vec<FaultDomain> =
        names.iter().map(|_| FaultDomain { restartable: true, ..FaultDomain::default() }).collect();
    for (number, place) in places.iter().enumerate() {
        let domain = &mut domains[domain_of[number] as usize];
        domain.places.push(number as u32);
        domain.restartable &= plan.is_restartable(*place);
        domain
            .locations
            .extend(plan.roles_at(*place).filter(|(index, role)| *index == role.domain).map(|(index, _)| index));
    }
    (domain_of, domains)
}

/// Fills in the fields of the fault domains that concern `#[rejoin]` clusters.
fn add_members(
    plan: &Plan,
    layout: &Layout,
    places: &[Place],
    twin_of: &[u32],
    domain_of: &[u32],
    domains: &mut [FaultDomain],
) {
    let location = |role: u16| plan.roles[role as usize].domain;
    let hops = plan.channels.iter().filter(|channel| channel.reach == Reach::Everyone).map(|it| (it.from, it.to));
    let hops = hops.chain(layout.observers.iter().copied()).map(|(from, to)| (location(from), location(to)));
    let links: Vec<(u16, u16)> = hops.flat_map(|(from, to)| [(from, to), (to, from)]).collect();
    for domain in domains.iter_mut() {
        let place = |number: &u32| places[*number as usize];
        let is_root =
            |it: &&u32| place(it).part == 0 && plan.roles_at(place(it)).any(|(index, _)| index == location(index));
        domain.root = *domain.places.iter().find(is_root).unwrap_or(&domain.places[0]);
        domain.member = place(&domain.root).member;
        domain.cluster = layout.cluster_at(plan, place(&domain.root));
        domain.twin = domain.cluster.map(|_| domain_of[twin_of[domain.root as usize] as usize]);
        domain.reports_ready = domain.places.iter().any(|number| layout.reports_ready(plan, place(number)));
        domain.has_clients = links
            .iter()
            .any(|(from, to)| domain.locations.contains(from) && plan.roles[*to as usize].process.is_none());
    }
    for own in (0..domains.len()).filter(|_| !layout.clusters.is_empty()) {
        let is_neighbor = |number: &u32| {
            let (one, other) = (&domains[own], &domains[*number as usize]);
            *number as usize != own
                && one.twin != Some(*number)
                && one.cluster.or(other.cluster).is_some()
                && links.iter().any(|(from, to)| one.locations.contains(from) && other.locations.contains(to))
        };
        domains[own].neighbors = (0..domains.len() as u32).filter(is_neighbor).collect();
    }
}
