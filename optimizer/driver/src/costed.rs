//! Predicted rates and costs for each operator of a program or plan, as shown in diagrams and cost tables.

use crate::{CheckedPlan, Options};
use serde::Serialize;
use std::sync::OnceLock;
use suki_cost_model::{
    Estimate, Flush, Gateway, OutputLatency, RateSource, Rates, Share, kept_bytes, rate_source, rates, role_includes,
    shares,
};
use suki_ir::check::Vocabulary;
use suki_ir::view::Picture;
use suki_ir::{Program, Stream, infer};

/// A program with the predicted rate and cost of each operator.
pub struct CostedProgram<'a> {
    /// The program.
    pub program: &'a Program,
    /// The prediction for the whole program.
    pub estimate: &'a Estimate,
    /// The inferred properties of each stream.
    pub streams: Vec<Stream>,
    /// The number of warnings about the program.
    pub warnings: usize,
    /// The rate of each stream.
    pub rates: Rates,
    /// The cost of each operator.
    pub shares: Vec<Share>,
    /// The origin of each rate.
    pub says: Vec<RateSource>,
}

impl<'a> CostedProgram<'a> {
    /// Computes the costs of the program as written.
    pub fn source(plan: &'a CheckedPlan) -> Self {
        Self::with(plan.options(), plan.goal().flush, (plan.source(), &plan.inferred[0]), plan.before())
    }

    /// Computes the costs of the plan.
    pub fn plan(plan: &'a CheckedPlan) -> Self {
        Self::with(plan.options(), plan.goal().flush, (plan.program(), &plan.inferred[1]), plan.after())
    }

    pub(crate) fn of(options: &Options, flush: Flush, program: &'a Program, estimate: &'a Estimate) -> Self {
        Self::with(options, flush, (program, &OnceLock::new()), estimate)
    }

    /// Computes the costs of a program, whose streams and number of warnings may be `inferred` already.
    fn with(
        options: &Options,
        flush: Flush,
        (program, inferred): (&'a Program, &OnceLock<(Vec<Stream>, usize)>),
        estimate: &'a Estimate,
    ) -> Self {
        let Options { profile, target, .. } = options;
        let count_warnings = |(streams, diagnostics): (_, Vec<_>)| (streams, diagnostics.len());
        let (streams, warnings) = inferred.get_or_init(|| count_warnings(infer(program))).clone();
        let rates = rates(program, &streams, &Vocabulary::of(program), profile);
        let per_s = estimate.throughput_per_s;
        let shares = shares(program, &streams, &rates, target, flush, per_s);
        let says = program.operator_ids().map(|id| rate_source(program, profile, &rates, id)).collect();
        Self { program, estimate, streams, warnings, rates, shares, says }
    }

    /// Returns a diagram of the program, annotated with rates.
    pub fn picture(&self) -> Picture {
        Picture::of(self.program, &self.streams).weighed(|id| self.rates.of(id).total)
    }

    /// Returns the network traffic in bytes per second at the predicted throughput, or `None` if throughput is unbounded.
    pub fn network_bytes_per_s(&self) -> Option<f64> {
        let per_unit: f64 = self.shares.iter().map(|share| share.network_bytes).sum();
        self.estimate.throughput_per_s.is_finite().then_some(per_unit * self.estimate.throughput_per_s)
    }
}

/// A cost report. Its JSON form is the output of `--emit cost --message-format json`.
#[derive(Debug, Serialize)]
pub struct Cost {
    /// The subject of the report: `program` or `plan`.
    pub of: &'static str,
    /// The predicted throughput in units of workload per second.
    pub throughput_per_s: Option<f64>,
    /// The location that limits throughput.
    pub bottleneck: String,
    /// The network traffic in bytes per second at the predicted throughput.
    pub network_bytes_per_s: Option<f64>,
    /// The costs of each location.
    pub locations: Vec<LocationCost>,
    /// The latency of each output.
    pub outputs: Vec<OutputLatency>,
    /// The named streams, in source order.
    pub streams: Vec<StreamCost>,
    /// The values that were assumed because they were neither declared nor measured.
    pub assumptions: Vec<String>,
}

/// The costs of one location. Unless noted otherwise, figures are per unit of workload and summed over all instances.
#[derive(Debug, Default, Serialize)]
pub struct LocationCost {
    /// The name. Locations that share processes are joined with `+`.
    pub name: String,
    /// The total number of instances.
    pub instances: u64,
    /// The load of its busiest instance relative to the bottleneck, from 0 to 1.
    pub load: f64,
    /// The CPU time of its busiest instance.
    pub hottest_ns: f64,
    /// The CPU time spent in operators.
    pub work_ns: f64,
    /// The CPU time spent sending.
    pub send_ns: f64,
    /// The CPU time spent receiving, and for a durable location logging.
    pub receive_ns: f64,
    /// The bytes sent over the network.
    pub sent_bytes: f64,
    /// The bytes of state that its operators add and never free.
    pub kept_bytes: f64,
}

/// The rate and element size of a named stream.
#[derive(Debug, Serialize)]
pub struct StreamCost {
    /// The name of the stream.
    pub name: String,
    /// The location of the stream.
    pub location: String,
    /// Elements per unit of workload.
    pub rate: f64,
    /// Elements per second at the predicted throughput.
    pub per_s: Option<f64>,
    /// The encoded size of one element.
    pub bytes: f64,
    /// The origin of the rate.
    pub says: RateSource,
}

impl Cost {
    /// Builds the report for `costed`, with `of` as its subject.
    pub fn of(of: &'static str, costed: &CostedProgram<'_>) -> Cost {
        let estimate = costed.estimate;
        let throughput_per_s = Some(estimate.throughput_per_s).filter(|per_s| per_s.is_finite());
        let named =
            costed.program.operator_ids().filter_map(|id| Some((id, costed.program.operator(id).name.clone()?)));
        let streams = named.map(|(id, name)| {
            let rate = costed.rates.of(id).total;
            StreamCost {
                name,
                location: costed.program.location(costed.streams[id.index()].at).name.clone(),
                rate,
                per_s: throughput_per_s.map(|per_s| per_s * rate),
                bytes: costed.rates.bytes[id.index()],
                says: costed.says[id.index()],
            }
        });
        Cost {
            of,
            throughput_per_s,
            bottleneck: estimate.bottleneck.clone(),
            network_bytes_per_s: costed.network_bytes_per_s(),
            locations: locations(costed),
            outputs: estimate.latencies.clone(),
            streams: streams.collect(),
            assumptions: estimate.assumptions.iter().map(ToString::to_string).collect(),
        }
    }
}

fn locations(costed: &CostedProgram<'_>) -> Vec<LocationCost> {
    let mut locations: Vec<LocationCost> = costed
        .estimate
        .roles
        .iter()
        .map(|role| LocationCost {
            name: role.name.clone(),
            instances: u64::from(role.members) * u64::from(role.parts),
            load: role.load,
            hottest_ns: role.load_ns,
            ..LocationCost::default()
        })
        .collect();
    let role = |at: suki_ir::LocationId| {
        let name = &costed.program.location(at).name;
        costed.estimate.roles.iter().position(|role| role_includes(&role.name, name))
    };
    let kept_bytes = kept_bytes(costed.program, &costed.rates);
    for id in costed.program.operator_ids() {
        let (operator, share) = (costed.program.operator(id), costed.shares[id.index()]);
        let root = operator.inputs.first().map_or(id, |input| *input);
        if let Some(own) = role(costed.streams[root.index()].at) {
            locations[own].work_ns += share.work_ns;
            locations[own].send_ns += share.send_ns;
            locations[own].sent_bytes += share.network_bytes;
            locations[own].kept_bytes += kept_bytes[id.index()];
        }
        if let Some(other) = operator.op.target().and_then(role) {
            locations[other].receive_ns += share.receive_ns;
        }
    }
    locations.extend(costed.estimate.gateway.map(|gateway| LocationCost {
        name: Gateway::NAME.into(),
        instances: gateway.instances.into(),
        load: gateway.load,
        hottest_ns: gateway.load_ns,
        work_ns: gateway.load_ns * f64::from(gateway.instances),
        ..LocationCost::default()
    }));
    locations
}
