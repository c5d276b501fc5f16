//! Translates a source and its plans to a Rust function that compares them with the harness.
//!
//! Closures and annotations are copied as the plan prints them, so rustc infers types as it does for generated code.

use crate::case::{Case, Tier};
use std::fmt::Write;
use suki_ir::barrier::Step;
use suki_ir::combiner::TICK_PREFIX;
use suki_ir::{Closure, LocationKind, Op, OperatorId, Program, Shape};

/// The comment before the code of plans. A compile error after it is a fault of the plan.
pub const PLANS: &str = "// plans";

/// Returns the module of a case. Without `plans`, it only compiles the source.
pub fn module(case: &Case, source: &Program, plans: &[Program]) -> String {
    let seed = case.seed;
    let split = plans.first().filter(|_| case.tier == Tier::Closures).and_then(|plan| split_scan(source, plan, seed));
    let body = split.unwrap_or_else(|| {
        let schedule = if matches!(case.tier, Tier::Closures | Tier::Barriers) { "Sequential" } else { "Concurrent" };
        let (source, plans) = (graph(source), plans.iter().map(graph).collect::<Vec<_>>().join(",\n"));
        format!(
            "let requests = requests({seed}, 60);\nlet source = {source};\n{PLANS}\n\
             compare_plans(&source, &[{plans}], Schedule::{schedule})"
        )
    });
    let items = case.items.join("\n");
    format!("pub mod case{seed} {{\nuse crate::*;\n{items}\npub fn run() -> Verdict {{\n{body}\n}}\n}}\n")
}

/// Returns code that compiles the step only once, if the plan does no more than route requests to the source's scan.
fn split_scan(source: &Program, plan: &Program, seed: u64) -> Option<String> {
    let is_scan = |op: &Op| matches!(op, Op::Scan { .. });
    let scan = plan.operators.iter().find(|operator| is_scan(&operator.op))?;
    let Op::Scan { init, step } = &source.operators.iter().find(|operator| operator.op == scan.op)?.op else {
        return None;
    };
    let mut before = plan.operator(scan.inputs[0]);
    while matches!(before.op, Op::ArrivalOrder | Op::Unordered) {
        before = plan.operator(before.inputs[0]);
    }
    let (key, client_routes) = match (&before.op, &plan.operator(*before.inputs.first()?).op) {
        (Op::Send { key: Some(key), .. }, Op::Input { .. }) => (key, true),
        (Op::Exchange { key, .. }, Op::Send { key: None, .. }) => (key, false),
        _ => return None,
    };
    let (init, step, key) = (code(init), code(step), code(key));
    Some(format!(
        "let scan = instances::<_, (ClientId, Req)>({init}, {step});\n{PLANS}\n\
         compare_split(&requests({seed}, 96), &*scan, &*routing_key::<(ClientId, Req), _>({key}), {client_routes})"
    ))
}

/// Returns a closure without the attributes that only the optimizer reads.
fn code(closure: &Closure) -> String {
    let mut text = closure.text();
    while let Some((_, rest)) = text.strip_prefix("#[").and_then(|rest| rest.split_once("] ")) {
        text = rest;
    }
    text.to_string()
}

/// Returns a block that builds the graph of a program.
fn graph(program: &Program) -> String {
    let locations = program.location_ids().map(|id| {
        let domain = program.location(program.root_of(id));
        let members =
            if domain.kind == LocationKind::External { "CLIENTS".into() } else { program.members(id).to_string() };
        format!("Location({:?}, {members}, {})", domain.name, program.parts(id))
    });
    let mut text = format!("{{ let graph = Graph::new(&[{}]);\n", locations.collect::<Vec<_>>().join(", "));
    let (streams, _) = suki_ir::infer(program);
    let frees = suki_ir::check::joins_that_free(program);
    for id in suki_ir::dataflow::inputs_first(program, |_| true) {
        let annotation = program.operator(id).annotation.as_ref();
        let ty = annotation.map_or(String::new(), |ty| format!(": Stream<{}>", ty.text()));
        let _ = writeln!(text, "let s{}{ty} = {};", id.index(), stream(program, &streams, id, frees[id.index()]));
    }
    text + "graph }"
}

/// Returns the expression of one operator. Every element is a tick of its own, so ticks need no code.
///
/// Aggregates are the exception: those of a combiner take batches of random sizes, and all others yield only their final results.
fn stream(program: &Program, streams: &[suki_ir::Stream], id: OperatorId, frees: bool) -> String {
    let operator = program.operator(id);
    let input = |side: usize| format!("s{}", operator.inputs[side].index());
    let received = || &streams[operator.inputs[0].index()];
    let route = |key: Option<&Closure>| key.map_or(String::new(), |key| format!(".route({})", code(key)));
    let until = |method: &str, side: usize, until: &Option<Closure>| {
        until.as_ref().map_or(String::new(), |position| format!(".{method}({}, {})", input(side), code(position)))
    };
    let aggregate = |method: &str, closures: &str| {
        let tick = streams[id.index()].clock.map(|tick| &program.tick(tick).name);
        let call = format!(".{method}({}, {closures})", tick.is_some_and(|name| name.starts_with(TICK_PREFIX)));
        if received().shape == Shape::Keyed { call } else { format!(".unkeyed(|all| all{call})") }
    };
    let method = match &operator.op {
        Op::Input { at, port, .. } => return format!("input(&graph, {}, {port:?}, &requests)", at.index()),
        Op::SourceIter { items, at } => return format!("source_iter(&graph, {}, {})", at.index(), code(items)),
        Op::Send { to, key } | Op::Broadcast { to, key } => {
            let sender = program.location(program.root_of(received().at));
            let tag = match sender.kind {
                LocationKind::External => ".from_client()".into(),
                LocationKind::Cluster { .. } => format!(".from_member::<{}>()", sender.name),
                _ => String::new(),
            };
            format!("{tag}{}.hop({}, Hop::Members)", route(key.as_ref()), to.index())
        }
        Op::Exchange { to, key } => format!("{}.hop({}, Hop::Within)", route(Some(key)), to.index()),
        Op::Gather { to } => format!(".hop({}, Hop::Within)", to.index()),
        Op::Replicate { to } => format!(".hop({}, Hop::Replicate)", to.index()),
        Op::Map(f) => format!(".map({})", code(f)),
        Op::Filter(f) => format!(".filter({})", code(f)),
        Op::FilterMap(f) => format!(".filter_map({})", code(f)),
        Op::FlatMap(f) => format!(".flat_map({})", code(f)),
        Op::KeyBy(f) => format!(".key_by({})", code(f)),
        Op::Union => format!(".union({})", input(1)),
        Op::Values => ".values()".into(),
        Op::Unique => ".unique()".into(),
        Op::Scan { init, step } => {
            let method = if received().shape == Shape::Keyed { "scan_keyed" } else { "scan" };
            format!(".{method}({}, {})", code(init), code(step))
        }
        Op::Join { until: position } => format!(".join({}, {frees}){}", input(1), until("until_key", 2, position)),
        Op::Quorum { key, members, until: position, .. } => {
            format!(".quorum({}, {members}){}", code(key), until("until", 1, position))
        }
        Op::Fold { init, step } => aggregate("fold", &format!("{}, {}", code(init), code(step))),
        Op::Reduce(step) => aggregate("reduce", &code(step)),
        Op::Count => aggregate("fold", "|| 0u64, |count, _| *count += 1"),
        Op::Max => aggregate("reduce", "|held, next| if next > *held { *held = next }"),
        Op::Min => aggregate("reduce", "|held, next| if next < *held { *held = next }"),
        Op::Snapshot(_) | Op::Persist | Op::FilterIfSome => String::new(),
        Op::Barrier(Step::End) if matches!(program.operator(operator.inputs[0]).op, Op::Filter(_)) => {
            ".unmute().filter_map(|_| None::<u64>)".into()
        }
        // One request at a time needs no signals.
        Op::Barrier(Step::Begin | Step::End) => ".filter_map(|_| None::<u64>)".into(),
        Op::Barrier(Step::Hold) => String::new(),
        Op::Barrier(Step::Mute) => ".mute()".into(),
        Op::Output { port, .. } => format!(".output({port:?})"),
        Op::ArrivalOrder | Op::Unordered | Op::Entries | Op::Batch(_) | Op::AllTicks => String::new(),
        other => panic!("the harness has no operator {other:?}"),
    };
    input(0) + &method
}
