//! What both programs must share, and which operator of the plan is which of the source.

use super::affinity::affinities;
use crate::Permissions;
use crate::conditions::SEND_BY_KEY;
use crate::encode;
use crate::operators::{TermKind, any_aggregate, decides_type, properties};
use crate::refusal::{Refusal, Side, Site};
use suki_certificate::Certificate;
use suki_ir::scope::is_pinned;
use suki_ir::{
    AffinityKind, Kind, Location, LocationId, LocationKind, Op, OperatorId, Program, Stream, TickId, Wishes,
};

/// How ids of the plan translate to ids of the source.
pub struct Correspondence {
    /// The fault domain of each location of the plan.
    pub domains: Vec<LocationId>,
    /// Each tick of the plan.
    pub ticks: Vec<TickId>,
    /// Each operator of the plan that has an origin.
    pub origins: Vec<Option<OperatorId>>,
    /// Whether each operator of the source is a variable.
    pub variables: Vec<bool>,
}

/// `op` with the locations and ticks that it names translated; where a hop leads within a fault domain is not said.
pub fn translated(op: &Op, domains: &[LocationId], ticks: &[TickId]) -> Op {
    let domain = |at: &LocationId| domains[at.index()];
    match op {
        Op::Input { port, element, at } => Op::Input { port: port.clone(), element: element.clone(), at: domain(at) },
        Op::Interval { period_ms, at } => Op::Interval { period_ms: *period_ms, at: domain(at) },
        Op::SourceIter { items, at } => Op::SourceIter { items: items.clone(), at: domain(at) },
        Op::Random { period_ms, at } => Op::Random { period_ms: *period_ms, at: domain(at) },
        Op::Recover { element, log, at } | Op::RecoverPart { element, log, at, .. } => {
            Op::Recover { element: element.clone(), log: log.clone(), at: domain(at) }
        }
        Op::Members { at, of } => Op::Members { at: domain(at), of: domain(of) },
        Op::Deal { among } => Op::Deal { among: domain(among) },
        Op::Output { port, to } => Op::Output { port: port.clone(), to: domain(to) },
        Op::Send { to, .. } => Op::Send { to: domain(to), key: None },
        Op::Broadcast { to, .. } => Op::Broadcast { to: domain(to), key: None },
        Op::Demux { to, .. } => Op::Demux { to: domain(to), key: None },
        Op::Batch(tick) => Op::Batch(ticks[tick.index()]),
        Op::Snapshot(tick) => Op::Snapshot(ticks[tick.index()]),
        Op::FirstTick(tick) => Op::FirstTick(ticks[tick.index()]),
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Union | Op::KeyBy(_) => op.clone(),
        Op::Values | Op::Keys | Op::Entries | Op::Inspect(_) | Op::Unordered | Op::PersistTo { .. } => op.clone(),
        Op::Join { .. } | Op::Quorum { .. } | Op::CrossProduct | Op::Unique | Op::Merge | Op::AntiJoin => op.clone(),
        Op::ArrivalOrder | Op::Scan { .. } | any_aggregate!() | Op::DeferTick { .. } => op.clone(),
        Op::First | Op::Last | Op::Sort | Op::Delta | Op::UnwrapOr | Op::Ready => op.clone(),
        Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic | Op::Persist | Op::Enumerate => op.clone(),
        Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone => op.clone(),
        // `scopes::check_pinned` requires that the locations and scopes of these keep their IDs.
        Op::Read { .. } | Op::Write(_) | Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => op.clone(),
        // They are no part of what a plan means, and no operator of a source is compared with them.
        Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } | Op::Barrier(_) => op.clone(),
    }
}

/// Whether a plan may hold it once only, so that it has to say which one of the source it is.
fn is_linear(op: &Op) -> bool {
    match properties(op).term {
        TermKind::Source | TermKind::Effect | TermKind::Sink | TermKind::Deal | TermKind::ArrivalOrder => true,
        TermKind::Entry | TermKind::Deferred | TermKind::Exit => true,
        TermKind::Hop | TermKind::Move | TermKind::Stateless | TermKind::Union | TermKind::Keyed => false,
        TermKind::Scan | TermKind::WholeBags | TermKind::Whole | TermKind::InTick => false,
    }
}

/// Whether people see what it does: a plan that leaves it out does less than its source.
pub fn is_root(op: &Op) -> bool {
    matches!(properties(op).term, TermKind::Sink | TermKind::Effect)
}

/// Finds the correspondence, and whatever the programs do not share. Nothing is returned when it has holes.
pub fn correspond(
    (source, plan): (&Program, &Program),
    source_streams: &[Stream],
    certificate: &Certificate,
    permissions: &Permissions,
    refusals: &mut Vec<Refusal>,
) -> Option<Correspondence> {
    let declaration = |reason: String| Refusal::Declaration { reason };
    let before = refusals.len();
    if source.items != plan.items {
        refusals.push(declaration("the items of plan and source differ".into()));
    }
    if source.workload != plan.workload {
        refusals.push(declaration("the workloads of plan and source differ".into()));
    }
    source_is_no_plan(source, refusals);
    let domains = locations(source, plan, refusals);
    let ticks = ticks(source, plan, &domains, refusals);
    let variables = variables(source, source_streams, certificate, refusals);
    if refusals.len() > before {
        return None;
    }
    affinities(source, plan, &domains, permissions, refusals);
    let origins = origins((source, plan), source_streams, certificate, (&domains, &ticks), refusals);
    (refusals.len() == before).then_some(Correspondence { domains, ticks, origins, variables })
}

/// Refuses a source that has helpers, moves, fused locations or barriers.
pub(crate) fn source_is_no_plan(source: &Program, refusals: &mut Vec<Refusal>) {
    let helper = source.locations.iter().any(|location| matches!(location.kind, LocationKind::Helper { .. }));
    let moves = source.operators.iter().any(|operator| operator.op.kind() == Kind::Move);
    let fused = source.affinities.iter().any(|affinity| affinity.kind == AffinityKind::Fuse);
    if helper || moves || fused || suki_ir::barrier::has_barrier(source) {
        refusals.push(Refusal::Declaration { reason: "the source is itself a plan".into() });
    }
}

fn locations(source: &Program, plan: &Program, refusals: &mut Vec<Refusal>) -> Vec<LocationId> {
    let mut refuse = |reason: String| refusals.push(Refusal::Declaration { reason });
    let mut seen = vec![0; source.locations.len()];
    let mut domains = Vec::new();
    for (index, location) in plan.locations.iter().enumerate() {
        if plan.locations[..index].iter().any(|other| other.name == location.name) {
            refuse(format!("two locations of the plan are named {}", location.name));
        }
        let root = plan.location(plan.root_of(LocationId::new(index)));
        match source.locations.iter().position(|known| is_placed(known, root)) {
            Some(domain) => {
                domains.push(LocationId::new(domain));
                seen[domain] += usize::from(root == location);
            }
            None => refuse(format!("the plan's location {} has no counterpart in the source", root.name)),
        }
    }
    for (count, location) in seen.iter().zip(&source.locations) {
        if *count != 1 {
            refuse(format!("{} appears {count} times in the plan, instead of once", location.name));
        }
    }
    domains
}

/// Whether `planned` is the location `known` of the source. Where it stands is up to the plan if the source does not say it.
pub fn is_placed(known: &Location, planned: &Location) -> bool {
    let region = known.wishes.region.clone().or_else(|| planned.wishes.region.clone());
    *planned == Location { wishes: Wishes { region, ..known.wishes.clone() }, ..known.clone() }
}

fn ticks(source: &Program, plan: &Program, domains: &[LocationId], refusals: &mut Vec<Refusal>) -> Vec<TickId> {
    let mut ticks = Vec::new();
    for (index, tick) in plan.ticks.iter().enumerate() {
        let twice = plan.ticks[..index].iter().any(|other| other.name == tick.name);
        let domain = domains.get(tick.at.index());
        let same =
            |known: &suki_ir::Tick| known.name == tick.name && known.kind == tick.kind && Some(&known.at) == domain;
        match source.ticks.iter().position(same) {
            Some(known) if !twice => ticks.push(TickId::new(known)),
            _ => {
                let reason = format!("tick {} of the plan is duplicated, or has changed location", tick.name);
                refusals.push(Refusal::Declaration { reason });
            }
        }
    }
    ticks
}

fn variables(
    source: &Program,
    streams: &[Stream],
    certificate: &Certificate,
    refusals: &mut Vec<Refusal>,
) -> Vec<bool> {
    let variables = encode::variables(source, streams);
    if !source.operator_ids().filter(|id| variables[id.index()]).eq(certificate.variables.iter().copied()) {
        let reason = "not the hops of the source that lie on cycles or may lose elements, in ascending order".into();
        refusals.push(Refusal::Entry { list: "variables", index: 0, reason });
    }
    variables
}

fn origins(
    (source, plan): (&Program, &Program),
    streams: &[Stream],
    certificate: &Certificate,
    (domains, ticks): (&[LocationId], &[TickId]),
    refusals: &mut Vec<Refusal>,
) -> Vec<Option<OperatorId>> {
    let mut origins: Vec<Option<OperatorId>> = vec![None; plan.operators.len()];
    let mut copies = vec![0; source.operators.len()];
    for (index, origin) in certificate.origins.iter().enumerate() {
        let mut refuse = |reason: &str| {
            refusals.push(Refusal::Entry { list: "origins", index, reason: reason.into() });
        };
        let pair = (plan.operators.get(origin.plan.index()), source.operators.get(origin.source.index()));
        let (Some(operator), Some(original)) = pair else {
            refuse("the operator does not exist");
            continue;
        };
        if index > 0 && certificate.origins[index - 1].plan >= origin.plan {
            refuse("not in ascending order");
        }
        let may_have_one = operator.op.kind() == Kind::Hop || is_pinned(source, streams, origin.source);
        if !may_have_one && !is_linear(&operator.op) && !decides_type(&original.op) {
            refuse("unexpected origin");
        } else if translated(&operator.op, domains, ticks) != original.op {
            refuse("the operator differs from its origin");
        }
        copies[origin.source.index()] += usize::from(is_linear(&operator.op));
        origins[origin.plan.index()] = Some(origin.source);
    }
    for (id, origin) in plan.operator_ids().zip(&origins) {
        let interleaves = certificate.placements.get(id.index()).is_some_and(|it| it.rule == SEND_BY_KEY);
        if origin.is_none() && is_linear(&plan.operator(id).op) && !interleaves {
            let site = Site::of(Side::Plan, plan, id);
            refusals.push(Refusal::Operator { site, reason: "a choice or effect has no origin".into() });
        }
    }
    for (id, copies) in source.operator_ids().zip(copies) {
        if copies > 1 || (copies == 0 && is_root(&source.operator(id).op)) {
            let site = Site::of(Side::Source, source, id);
            refusals.push(Refusal::Operator { site, reason: format!("appears {copies} times in the plan") });
        }
    }
    origins
}
