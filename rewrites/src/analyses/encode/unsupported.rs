//! Detects the programs that the rewrite rules do not support.

use crate::analyses::dependences;
use suki_ir::old_data::handler_part::first_part;
use suki_ir::{Kind, Op, OperatorId, Program, Stream};

/// Returns the first operator that keeps a program out of the e-graph.
///
/// The rules do not support a tick whose output feeds back into it without a network operator, or a `defer_tick` on a cycle that belongs to
/// no tick. Nor do they support the parts of a split handler, whose state no migration could assemble from new partitions.
///
/// ```
/// let text = "process p; tick t at p; let beats = p.interval(1s); let seen = beats.batch(t).max().all_ticks();
///     let again = seen.batch(t).count().all_ticks();";
/// let (program, _) = suki_ir::parse(text);
/// let (streams, _) = suki_ir::infer(&program);
/// let found = suki_rewrites::unsupported(&program, &streams).unwrap();
/// assert_eq!(program.operator(found).op.name(), "batch");
/// ```
pub fn unsupported(program: &Program, streams: &[Stream]) -> Option<OperatorId> {
    let is_tickless = |id: &OperatorId| {
        matches!(program.operator(*id).op, Op::DeferTick { .. })
            && streams[id.index()].group().or(streams[id.index()].scope).is_none()
    };

    program.operator_ids().find(is_tickless).or_else(|| looped_tick(program, streams)).or_else(|| first_part(program))
}

/// Returns an entry at which a tick reads its own output. Only network operators can be feedback variables, and this cycle has none.
fn looped_tick(program: &Program, streams: &[Stream]) -> Option<OperatorId> {
    let hops: Vec<bool> = program.operators.iter().map(|operator| operator.op.kind() == Kind::Hop).collect();
    let graph = dependences(program, streams, &hops, true);
    let mut component_of = vec![0; graph.node_count()];
    for (number, component) in petgraph::algo::kosaraju_scc(&graph).into_iter().enumerate() {
        component.into_iter().for_each(|node| component_of[node.index()] = number);
    }
    let reads_own_output = |id: &OperatorId| {
        let operator = program.operator(*id);
        let Some(tick) = operator.op.tick() else { return false };
        let own = component_of[hops.len() + tick.index()];
        operator.inputs.iter().any(|input| component_of[input.index()] == own)
    };
    program.operator_ids().find(reads_own_output)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(body: &str, expect: Option<&str>) {
        let text = format!("process a; tick t at a; tick u at a; external clients;\n{body}");
        let (program, diagnostics) = suki_ir::parse(&text);
        assert!(diagnostics.is_empty(), "{diagnostics:?}");
        let (streams, _) = suki_ir::infer(&program);
        let found = unsupported(&program, &streams).map(|id| program.operator(id).op.name());
        assert_eq!(found, expect, "{body}");
    }

    #[test]
    fn local_feedback_into_a_tick_is_unsupported() {
        let x = "let x = clients.input::<u64>(\"in\").send(a); let y = x.batch(t).max().all_ticks();";
        check(&format!("{x} let z = y.batch(t).count().all_ticks();"), Some("batch"));
        check(&format!("{x} let z = y.batch(u).max().all_ticks().batch(t).count().all_ticks();"), Some("batch"));
        check(&format!("{x} let z = y.count().snapshot(t).all_ticks();"), Some("snapshot"));
        check(&format!("{x} let z = y.batch(u).count().all_ticks();"), None);
        check(&format!("{x} let z = y.send(a).batch(t).count().all_ticks();"), None);
        check(&format!("{x} let z = x.batch(t).defer_tick().all_ticks();"), None);
    }

    #[test]
    fn defer_tick_outside_any_tick_is_unsupported() {
        let cycle = "let next = round.map(|n| n + 1); let round: u64 = next.defer_tick(|| 0u64);";
        check(&format!("{cycle} let rounds = round.all_ticks();"), Some("defer_tick"));
    }
}
