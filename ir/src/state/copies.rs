//! States of which each part of a location has a copy: sides of joins and products, and whole operators.

use crate::{Kind, Op, OperatorId, Program, Stream};
use std::collections::BTreeSet;

/// The side of a join or product that all parts of its location have: 0 for the left one.
pub fn copied_side(program: &Program, streams: &[Stream], id: OperatorId) -> Option<u8> {
    let operator = program.operator(id);
    if !matches!(operator.op, Op::Join { .. } | Op::CrossProduct) || program.parts(streams[id.index()].at) <= 1 {
        return None;
    }
    let is_copied = |side: &u8| {
        // Replicated streams are never mixed with others, and a cycle has a hop.
        let before = |id: &OperatorId| {
            let operator = program.operator(*id);
            let passes = operator.op.kind() == Kind::Stateless || matches!(operator.op, Op::Union | Op::Unordered);
            operator.inputs.first().copied().filter(|_| passes)
        };
        let source = std::iter::successors(operator.inputs.get(usize::from(*side)).copied(), before).last();
        source.is_some_and(|source| matches!(program.operator(source).op, Op::Replicate { .. }))
    };
    [1, 0].into_iter().find(is_copied)
}

/// Whether the parts of a location get different elements of a stream, as opposed to one part, or a copy each.
pub fn is_spread(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    if program.parts(streams[id.index()].at) <= 1 || crate::barrier::is_shared_maximum(program, id) {
        return false;
    }
    let (mut open, mut seen) = (vec![id], BTreeSet::from([id]));
    while let Some(operator) = open.pop().map(|id| program.operator(id)) {
        match &operator.op {
            Op::Replicate { .. } => {}
            op if matches!(op.kind(), Kind::Hop | Kind::Move) || matches!(op, Op::RecoverPart { .. }) => return true,
            _ => open.extend(operator.inputs.iter().filter(|input| seen.insert(**input))),
        }
    }
    false
}

/// Returns what snapshots record as copied: the [`copied_side`] of a join, or 0 if each part has the whole state of a `scan` or
/// aggregate.
pub fn copied_state(program: &Program, streams: &[Stream], id: OperatorId) -> Option<u8> {
    let op = &program.operator(id).op;
    if matches!(op, Op::Scan { .. }) || op.kind() == Kind::Aggregate {
        return (program.parts(streams[id.index()].at) > 1 && !is_spread(program, streams, id)).then_some(0);
    }
    copied_side(program, streams, id)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(joined: &str, expect: Option<u8>) {
        let text = format!(
            "process p; external clients; helper h of p[4];
             let asked = clients.input::<u64>(\"a\").send(p).map(|(client, n)| (n, client)).unordered();
             let spread = asked.exchange(h, |x| x.0.clone());
             let all = asked.replicate(h);
             let joined = {joined};
             clients.output(\"b\", joined.map(|_| (ClientId::new(0), 0)));"
        );
        let program = crate::text::tests::sound(&text);
        let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some("joined"));
        assert_eq!(copied_side(&program, &crate::infer(&program).0, id.expect("it is there")), expect, "{joined}");
    }

    #[test]
    fn a_replicated_side_is_found_behind_stateless_operators() {
        check("spread.join(spread)", None);
        check("spread.join(all)", Some(1));
        check("spread.cross_product(all.filter(|_| true).union(all))", Some(1));
        check("all.join(spread)", Some(0));
        check("all.unique()", None);
    }
}
