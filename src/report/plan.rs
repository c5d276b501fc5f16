//! What was found, as tools read it: the JSON of `--emit plan --message-format json`.
//!
//! Fields are added, never changed or removed, without raising [`FORMAT_VERSION`].

use super::{Geography, LatencyBasis, Limit, Suggestion, key_names};
use serde::Serialize;
use suki_cost_model::{Assumption, Bound, ClientLatency, GatewayEstimate, RoleEstimate, Traffic, role_includes};
use suki_driver::explain::{Costliest, costliest};
use suki_driver::{CheckedPlan, ChosenRegion, CostedProgram};
use suki_ir::blocks::BLOCK;
use suki_ir::view;
use suki_ir::{LocationId, LocationKind, OperatorId, Program};
use suki_optimizer::RuleUse;
use suki_optimizer::saturate::Coverage;
use suki_rewrites::analyses::lineage::position_of;
use suki_rewrites::{Certificate, Distribution, Key};

/// The version of the format.
pub const FORMAT_VERSION: u32 = 1;

/// What was found. Figures that are infinite are null.
#[derive(Debug, Serialize)]
pub struct Report {
    /// [`FORMAT_VERSION`].
    pub format_version: u32,
    /// The file, as given.
    pub program: String,
    /// The target's name.
    pub target: String,
    /// What better means.
    pub objective: &'static str,
    /// When processes write.
    pub flush: String,
    /// Instances that the plan may use.
    pub machines_max: u32,
    /// Whether the file was a plan already, whose placement was put aside.
    pub replanned: bool,
    /// Warnings about the program.
    pub warnings: usize,
    /// Rules of the rule table.
    pub rules_known: usize,
    /// The program as written, without placement.
    pub before: Figures,
    /// The plan.
    pub after: Figures,
    /// Throughput after over before.
    pub gain: Option<f64>,
    /// Where the plan's operators are.
    pub locations: Vec<Location>,
    /// The machines of the plan with their processes. It is empty unless the plan uses several cores of a machine.
    pub assignment: Vec<super::MachineGroup>,
    /// Where locations stand that name no region, and where else they could.
    pub regions: Vec<ChosenRegion>,
    /// The members and clients in each region; null if the target has none.
    pub geography: Option<Geography>,
    /// The source of the latencies.
    pub latency_basis: LatencyBasis,
    /// The rules that the plan uses, in the order of the rule table.
    pub rules: Vec<RuleUse>,
    /// What nothing states or measures.
    pub assumptions: Vec<String>,
    /// The number of the program's rates that are guesses.
    pub guessed_rates: usize,
    /// The hash of the plan, which `verify` and `bench` print too.
    pub plan_hash: String,
    /// The e-graph.
    pub egraph: EGraph,
    /// The extraction.
    pub extraction: Extraction,
    /// The certificate.
    pub certificate: Proof,
    /// The work that needs most of the CPU at the bottleneck.
    pub costliest: Option<Costliest>,
    /// The best change of the program, or else of a flag. It is null if no change that was tried gains anything, or if the program is
    /// too large to try.
    pub refused: Option<Suggestion>,
    /// The best change of a flag, if it gains more than the change of the program.
    pub with_flag: Option<Suggestion>,
    /// The foremost reason why a plan that gains little, leaves most of its budget unused or lacks a rewrite for Rust is not faster.
    pub obstacle: Option<Limit>,
}

/// What a program does, as the cost model predicts it.
#[derive(Debug, Serialize)]
pub struct Figures {
    /// Units of workload per second.
    pub throughput_per_s: Option<f64>,
    /// The median time from request to answer at the requested load, in the slowest region of clients.
    pub latency_ns_p50: Option<f64>,
    /// The latency in each region of clients.
    pub clients: Vec<ClientLatency>,
    /// The traffic between regions.
    pub traffic: Traffic,
    /// Bytes on the network each second, at that throughput.
    pub network_bytes_per_s: Option<f64>,
    /// Instances, all together, including those of the gateway.
    pub machines: u64,
    /// The HTTP gateway; null if clients connect directly.
    pub gateway: Option<GatewayEstimate>,
    /// US dollars for an hour of all of them and of the traffic; null where the target states no price.
    pub price_per_hour: Option<f64>,
    /// The location that binds.
    pub bottleneck: String,
    /// What binds there.
    pub bound: Bound,
}

/// One location of the plan, or several that share their processes.
#[derive(Debug, Serialize)]
pub struct Location {
    /// Its name; with `+` between the names of those that share their processes.
    pub name: String,
    /// The source's location whose fault domain it is in.
    pub source: String,
    /// Where it comes from.
    pub kind: Kind,
    /// Members of the source's location.
    pub members: u32,
    /// Instances for each of them.
    pub count: u32,
    /// The number of machines. A root process on the machine of a partition has none of its own.
    pub machines: u64,
    /// Its hottest instance's load over that of the hottest of all, 0 to 1.
    pub load: f64,
    /// CPU of its hottest instance for one unit of workload.
    pub load_ns: f64,
    /// Operators there.
    pub operators: usize,
    /// What its instances divide the work by.
    pub keys: Vec<String>,
    /// The keys as the plan page shows them, with names in place of tuple positions, and without aliases.
    #[serde(skip)]
    pub key_names: Vec<String>,
}

/// Where a location of a plan comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The program has it.
    Source,
    /// It took some of the work of its source.
    Helper,
    /// It took all of it: the source itself is gone.
    Partition,
}

/// Figures of the e-graph.
#[derive(Debug, Serialize)]
pub struct EGraph {
    /// E-nodes.
    pub nodes: usize,
    /// E-classes.
    pub classes: usize,
    /// Why saturation ended.
    pub stop: suki_optimizer::Stop,
    /// How much of each location the rules were asked about: less than all of it where a limit was reached.
    pub coverage: Vec<Coverage>,
}

/// Figures of the extraction.
#[derive(Debug, Serialize)]
pub struct Extraction {
    /// No plan of the e-graph within the budget does more.
    pub bound_throughput_per_s: Option<f64>,
    /// No plan of the e-graph that keeps to what was asked for is better in the objective: requests per second,
    /// nanoseconds from request to answer, or machines.
    pub bound: Option<f64>,
    /// How far the plan is from that, as a part of it.
    pub gap: Option<f64>,
    /// Why the search ended.
    pub stop: suki_optimizer::Stop,
}

/// Figures of the certificate.
#[derive(Debug, Serialize)]
pub struct Proof {
    /// Instances of algebraic rules.
    pub instances: usize,
    /// Operators whose place is justified.
    pub placements: usize,
    /// Bytes of its JSON.
    pub bytes: usize,
    /// Whether the independent checker accepts it. A plan that it does not accept is not shown.
    pub checked: bool,
}

impl Report {
    /// The report on the plan of `program`, a file with this number of `warnings`. `next` is the change that would bring most.
    pub fn of(plan: &CheckedPlan, program: &str, warnings: usize, next: Vec<Suggestion>) -> Report {
        let mut next = next.into_iter();
        let outcome = plan.outcome();
        let (egraph, extraction) = (&outcome.egraph, &outcome.extraction);
        let (source, planned) = (CostedProgram::source(plan), CostedProgram::plan(plan));
        Report {
            format_version: FORMAT_VERSION,
            program: program.to_string(),
            target: plan.options().target.name.clone(),
            objective: outcome.objective.as_str(),
            flush: plan.goal().flush.to_string(),
            machines_max: outcome.machines_max,
            replanned: plan.request().is_replanned(),
            warnings,
            rules_known: suki_rewrites::rules().len(),
            before: Figures::of(&source),
            after: Figures::of(&planned),
            gain: finite(outcome.after.throughput_per_s / outcome.before.throughput_per_s),
            locations: locations(&planned, &outcome.certificate),
            assignment: super::MachineGroup::all(&planned, &plan.options().target),
            regions: plan.request().regions().to_vec(),
            geography: Geography::of(plan.request(), plan.after()),
            latency_basis: LatencyBasis::of(plan.request()),
            rules: outcome.rules.clone(),
            assumptions: outcome.assumptions.iter().map(Assumption::to_string).collect(),
            guessed_rates: outcome.before.assumptions.iter().filter(|it| it.guesses_rate()).count(),
            plan_hash: super::plan_hash(plan.program()),
            egraph: EGraph {
                nodes: egraph.nodes,
                classes: egraph.classes,
                stop: egraph.stop,
                coverage: egraph.coverage.clone(),
            },
            extraction: Extraction {
                bound_throughput_per_s: finite(extraction.bound_throughput_per_s),
                bound: finite(extraction.bound),
                gap: finite(extraction.gap),
                stop: extraction.stop,
            },
            certificate: Proof {
                instances: plan.checked().instances,
                placements: plan.checked().placements,
                bytes: plan.certificate_json().len(),
                checked: true,
            },
            costliest: costliest(plan, &planned),
            refused: next.next(),
            with_flag: next.next(),
            obstacle: None,
        }
    }
}

impl Figures {
    fn of(costed: &CostedProgram<'_>) -> Figures {
        let estimate = costed.estimate;
        Figures {
            network_bytes_per_s: costed.network_bytes_per_s(),
            throughput_per_s: finite(estimate.throughput_per_s),
            latency_ns_p50: finite(estimate.latency_ns_p50),
            clients: estimate.clients.clone(),
            traffic: estimate.traffic.clone(),
            machines: estimate.machines,
            gateway: estimate.gateway,
            price_per_hour: estimate.price_per_hour,
            bottleneck: estimate.bottleneck.clone(),
            bound: estimate.bound,
        }
    }
}

/// JSON knows no infinity.
pub fn finite(value: f64) -> Option<f64> {
    value.is_finite().then_some(value)
}

fn locations(planned: &CostedProgram<'_>, certificate: &Certificate) -> Vec<Location> {
    let (plan, after) = (planned.program, planned.estimate);
    let key_name = |operator, key: &Key| match key {
        Key::Closure(closure) if position_of(key).is_none() => {
            key_names::without_generated_name(view::key_name(closure))
        }
        _ => in_short(key, &|path| key_names::key_name(plan, &planned.streams, operator, path)),
    };
    let alive = |domain: LocationId| {
        let name = &plan.location(domain).name;
        after.roles.iter().any(|role| role_includes(&role.name, name))
    };
    let location = |role: &RoleEstimate| {
        let domain = plan.root_of(role.location);
        let kind = match plan.location(role.location).kind {
            LocationKind::Helper { of, .. } if alive(of) => Kind::Helper,
            LocationKind::Helper { .. } => Kind::Partition,
            _ => Kind::Source,
        };
        Location {
            name: role.name.clone(),
            source: plan.location(domain).name.clone(),
            kind,
            members: role.members,
            count: role.parts,
            machines: role.machines,
            load: role.load,
            load_ns: role.load_ns,
            operators: role.operators,
            keys: keys(plan, role.location, certificate, |_, key| in_short(key, &positions)),
            key_names: key_names::without_aliases(&keys(plan, role.location, certificate, key_name)),
        }
    };
    after.roles.iter().map(location).collect()
}

/// What the elements that enter `location` are distributed by, in order of the plan.
fn keys(
    plan: &Program,
    location: LocationId,
    certificate: &Certificate,
    name: impl Fn(OperatorId, &Key) -> String,
) -> Vec<String> {
    let mut keys: Vec<String> = Vec::new();
    for (operator, placement) in plan.operator_ids().zip(&certificate.placements) {
        if let (Some(to), Distribution::Hash(key)) = (plan.operator(operator).op.target(), &placement.distribution) {
            let key = name(operator, key);
            if to == location && !keys.contains(&key) {
                keys.push(key);
            }
        }
    }
    keys
}

/// Names a path by its tuple positions, as in the JSON report.
fn positions(path: &[String]) -> String {
    if path.is_empty() { "element".to_string() } else { format!(".{}", path.join(".")) }
}

/// Names a key by its fields, without the enclosing tuples. `unnamed` names the paths that do not end in a named field.
fn in_short(key: &Key, unnamed: &dyn Fn(&[String]) -> String) -> String {
    let numbered = |field: &String| field.bytes().all(|byte| byte.is_ascii_digit());
    match key {
        Key::Path(path) if path.is_empty() => unnamed(path),
        Key::Path(path) => match path.iter().rposition(numbered) {
            Some(last) if last + 1 == path.len() => unnamed(path),
            Some(last) => path[last + 1..].join("."),
            None => path.join("."),
        },
        Key::Tuple(keys) => {
            format!("({})", keys.iter().map(|key| in_short(key, unnamed)).collect::<Vec<_>>().join(", "))
        }
        Key::Closure(_) => position_of(key)
            .map_or_else(|| key.to_string(), |position| format!("{} / {BLOCK}", in_short(&position, unnamed))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_are_named_by_their_fields() {
        let in_short = |key: &Key| in_short(key, &positions);
        let path = |text: &str| Key::Path(text.split('.').map(str::to_string).collect());
        assert_eq!(in_short(&path("1.slot")), "slot");
        assert_eq!(in_short(&path("0.1")), ".0.1");
        assert_eq!(in_short(&Key::Tuple(vec![path("1.id"), path("1.vote.key")])), "(id, vote.key)");
        assert_eq!(in_short(&Key::whole()), "element");
    }

    #[test]
    fn infinite_is_null() {
        assert_eq!((finite(f64::INFINITY), finite(f64::NAN), finite(2.0)), (None, None, Some(2.0)));
    }
}
