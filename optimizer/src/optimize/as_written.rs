//! The certificate of the identity plan, in which every operator stays at its own location.

use suki_ir::{Kind, Op, OperatorId, Program, Stream};
use suki_rewrites::analyses::{twins, variables};
use suki_rewrites::{Certificate, Distribution, FORMAT_VERSION, Origin, Placement};

/// Returns the certificate that a program is a plan of itself. The program must have no errors, and `streams` must be its inferred streams.
pub fn certificate_as_written(program: &Program, streams: &[Stream]) -> Certificate {
    // The checker does not encode such a program with scopes. It has no feedback variables, and each of its operators names its origin.
    let has_scopes = program.has_scopes();
    let is_variable = if has_scopes { vec![false; streams.len()] } else { variables(program, streams) };
    let variables: Vec<OperatorId> = program.operator_ids().filter(|id| is_variable[id.index()]).collect();
    let twins = twins(program);
    let is_listed = |id: &OperatorId| {
        has_scopes || names_its_origin(&program.operator(*id).op) || variables.contains(id) || twins.contains(id)
    };
    let placement = |id| Placement { rule: rule(program, streams, id).into(), distribution: Distribution::One };
    Certificate {
        version: FORMAT_VERSION,
        terms: Vec::new(),
        instances: Vec::new(),
        origins: program.operator_ids().filter(is_listed).map(|id| Origin { plan: id, source: id }).collect(),
        placements: program.operator_ids().map(placement).collect(),
        variables,
    }
}

/// Returns whether a certificate must name the source operator that `op` corresponds to.
fn names_its_origin(op: &Op) -> bool {
    match op {
        Op::AllTicksAtomic => false,
        Op::ArrivalOrder | Op::Deal { .. } | Op::DeferTick { .. } => true,
        op => matches!(op.kind(), Kind::Source | Kind::Sink | Kind::Boundary | Kind::Effect),
    }
}

/// Returns the name of the rule that places an operator at its own location.
fn rule(program: &Program, streams: &[Stream], id: OperatorId) -> &'static str {
    let op = &program.operator(id).op;
    match op {
        op if streams[id.index()].group().or(streams[id.index()].scope).is_some() || op.kind() == Kind::Boundary => {
            "implement-region"
        }
        op if op.kind() == Kind::Source => "implement-source",
        op if op.kind() == Kind::Hop => suki_rewrites::language::ENTER,
        Op::Union => "implement-union",
        Op::Join { .. } => "implement-join",
        Op::Quorum { .. } => "implement-quorum",
        Op::Unique => "implement-unique",
        Op::ArrivalOrder => "implement-arrival-order",
        Op::Scan { .. } => "implement-scan",
        Op::PersistTo { .. } => "implement-persist",
        Op::Inspect(_) | Op::Ready => "implement-inspect",
        Op::Merge | Op::CrossProduct | Op::Deal { .. } => "implement-whole",
        op if op.kind() == Kind::Aggregate => "implement-whole",
        Op::Output { .. } => "implement-sink",
        _ => "implement-stateless",
    }
}
