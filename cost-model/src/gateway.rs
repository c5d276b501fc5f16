//! The HTTP gateway: a stateless location that every request passes, and that a plan scales like any other.

use crate::charge::Costs;
use crate::{Rates, RoleLoad, Target};
use serde::Serialize;
use suki_ir::{Op, Program};

/// The load of the gateway. Its instances share the requests evenly, and each has its own connection to every process that serves clients.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Gateway {
    /// The CPU time per unit of workload, over all instances.
    pub load_ns: f64,
    /// The share of a core that one instance may use.
    share: f64,
    /// The CPU time of one instance per unit of workload, for connections whose messages share no calls.
    connections_ns: f64,
    /// The share of a core that one instance uses for the calls of its other connections.
    calls: f64,
}

/// The gateway's part of an [`Estimate`](crate::Estimate).
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct GatewayEstimate {
    /// The number of instances.
    pub instances: u32,
    /// The CPU time of one instance per unit of workload.
    pub load_ns: f64,
    /// The load of one instance relative to the bottleneck, from 0 to 1.
    pub load: f64,
}

impl Gateway {
    /// The name under which reports list the gateway.
    pub const NAME: &'static str = "gateway";

    /// Returns the gateway in front of `program`, or `None` if clients connect to its processes directly.
    pub fn of(program: &Program, rates: &Rates, target: &Target) -> Option<Self> {
        let inputs = program.operator_ids().filter(|id| matches!(program.operator(*id).op, Op::Input { .. }));
        target.has_gateway().then(|| Self {
            load_ns: inputs.map(|id| rates.of(id).total).sum::<f64>() * target.runtime.gateway_ns,
            share: target.machine.process_share(),
            connections_ns: 0.0,
            calls: 0.0,
        })
    }

    /// Returns this gateway with the connections of a placement.
    pub(crate) fn connected(self, costs: &Costs) -> Self {
        let (connections_ns, calls) = costs.client_calls();
        Self { connections_ns, calls, ..self }
    }

    /// Returns the throughput of `instances` gateways, in units of workload per second.
    pub fn per_s(&self, instances: u32) -> f64 {
        let load_ns = self.load_ns / f64::from(instances) + self.connections_ns;
        if load_ns > 0.0 { (self.share - self.calls).max(0.0) * 1e9 / load_ns } else { f64::INFINITY }
    }

    /// Returns the fewest instances that serve `per_s` units of workload per second, and at least one.
    pub(crate) fn instances_for(&self, per_s: f64) -> u32 {
        // The margin absorbs rounding, so that this inverts `per_s`.
        let free_ns = ((self.share - self.calls) * 1e9 / per_s - self.connections_ns).max(0.0);
        ((self.load_ns / free_ns - 1e-9).ceil() as u32).max(1)
    }

    pub(crate) fn role_load(&self, instances: u32) -> RoleLoad {
        RoleLoad {
            name: Self::NAME.into(),
            members: 1,
            parts: instances,
            fixed_ns: self.connections_ns,
            divisible_ns: self.load_ns,
            total_ns: self.load_ns + self.connections_ns * f64::from(instances),
            calls: self.calls,
            total_calls: self.calls * f64::from(instances),
        }
    }
}
