//! The regions in which a plan runs, and the latency of the clients there.

use serde::Serialize;
use suki_cost_model::{ClientLatency, Estimate, clients_of};
use suki_driver::{Outage, Request};
use suki_ir::LocationKind;

/// The source of a predicted latency.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum LatencyBasis {
    /// The formula, which follows the exact path of this program's requests.
    Derived,
    /// The formula, which has to guess that path.
    Guessed,
    /// Requests in a simulated run.
    Traced,
}

impl LatencyBasis {
    pub fn of(request: &Request) -> Self {
        match request.guess() {
            Some(_) => Self::Guessed,
            None if request.is_traced() => Self::Traced,
            None => Self::Derived,
        }
    }
}

/// The placement of a program on a target with regions.
#[derive(Debug, Serialize)]
pub struct Geography {
    /// The regions that have members or clients, in the order of the first members.
    pub regions: Vec<Region>,
    /// The region in which the clients are assumed to be, if they name none.
    pub assumed_clients: Option<String>,
    /// The clusters that have several members in a region whose zones the target does not list.
    pub within_region: Vec<String>,
    /// The effect of losing the leader's place; null unless it was traced.
    pub outage: Option<Outage>,
}

/// One region or zone.
#[derive(Debug, Serialize)]
pub struct Region {
    pub name: String,
    /// The processes and members there, as in `acceptors/0`. Their helpers are with them.
    pub members: Vec<String>,
    /// Whether the traced clients send most requests there.
    pub leads: bool,
    /// The latency of its clients, if it has any.
    pub clients: Option<ClientLatency>,
}

impl Geography {
    /// Describes the placement of a `request`, with the latencies of an `estimate`. Returns `None` if the target has no regions.
    pub fn of(request: &Request, estimate: &Estimate) -> Option<Self> {
        let program = request.program();
        let target = &request.options().target;
        let trace = request.options().profile.trace.as_ref().filter(|_| request.is_traced());
        let names = &target.regions.as_ref()?.names;
        let mut members = Vec::new();
        let mut within_region = Vec::new();
        for at in program.root_locations() {
            let location = program.location(at);
            let LocationKind::Cluster { members: count, .. } = location.kind else {
                members.extend(program.region_of(at, 0).map(|region| (0, region, location.name.clone())));
                continue;
            };
            let regions = Vec::from_iter(program.member_regions(at).into_iter().take(count as usize));
            let mut seen = std::collections::BTreeSet::new();
            if regions.iter().any(|region| target.has_zones_in(region) && !seen.insert(region)) {
                within_region.push(location.name.clone());
            }
            members.extend(
                (0..).zip(regions).map(|(member, region)| (member, region, format!("{}/{member}", location.name))),
            );
        }
        let region = |(number, name): (usize, &String)| Region {
            name: name.clone(),
            members: members
                .iter()
                .filter(|(_, region, _)| region == name)
                .map(|(.., member)| member.clone())
                .collect(),
            leads: trace.is_some_and(|trace| trace.run.leader == number),
            clients: estimate.clients.iter().find(|it| it.region.as_ref() == Some(name)).cloned(),
        };
        let regions = names.iter().enumerate().map(region);
        let mut regions = Vec::from_iter(regions.filter(|it| !it.members.is_empty() || it.clients.is_some()));
        let first_member = |name: &str| members.iter().filter(|it| it.1 == name).map(|it| it.0).min();
        regions.sort_by_key(|it| first_member(&it.name).unwrap_or(u32::MAX));
        let is_assumed = clients_of(program).is_some_and(|at| program.location(at).wishes.region.is_none());
        let assumed_clients = estimate.clients.first().filter(|_| is_assumed).and_then(|it| it.region.clone());
        Some(Geography { regions, assumed_clients, within_region, outage: request.outage().cloned() })
    }
}
