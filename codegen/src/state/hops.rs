//! Which channels of two plans are the same hop of the source, whichever helpers are at their ends.
//!
//! A rule that moves an operator across a hop changes what the hop carries, perhaps without changing its type. So the signature of
//! a hop has the history of its elements. That of an output has none: no plan changes what a client gets.

use super::{HASH_START, hash_text};
use crate::closures::{payload, uses_self_id};
use crate::plan::Plan;
use crate::stored_names::stored;
use crate::types::borrows;
use suki_ir::membership::SELF_INCARNATION;
use suki_ir::state::{Items, unmoved};
use suki_ir::{Clause, Kind, Op, OperatorId, View};

/// How many operators before a hop another plan may have after it.
const STAGES_MAX: usize = 4;

/// A channel as other plans know it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hop {
    /// None for a move, and for a hop that another plan could not tell from others, or not route.
    pub signature: Option<u64>,
    /// It is an output whose order clients may rely on.
    pub is_ordered: bool,
    pub variants: Vec<Variant>,
}

/// The same hop in a plan that sends elements before some stateless operators, where this one sends them after.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Variant {
    pub signature: u64,
    /// These operators, in their order.
    pub stages: Vec<OperatorId>,
}

/// By channel.
pub(crate) fn hops(plan: &Plan) -> Vec<Hop> {
    if plan.stages.is_some() {
        // A program with scopes works with no other plan.
        return plan
            .topology
            .channels
            .iter()
            .map(|it| Hop { is_ordered: shows_order(plan, it.id), ..Hop::default() })
            .collect();
    }
    let (types, histories) = (Items::types(plan.program), suki_physical::histories(plan.program, &plan.streams));
    // Elements travel through root processes, so each process must have one.
    let is_helper = |at: &_| plan.program.root_of(*at) != *at;
    let has_roots =
        plan.topology.processes.iter().all(|one| one.locations.len() == 1 || !one.locations.iter().any(is_helper));
    // That of the channel `id` if it carried the stream `sent`.
    let signature = |id: OperatorId, sent: OperatorId| {
        let op = plan.op(id);
        let what = match op {
            _ if !has_roots || op.kind() == Kind::Move || op.closures().into_iter().any(uses_self_id) => return None,
            Op::Output { port, .. } => port.clone(),
            _ => Some(histories[sent.index()]).filter(|history| *history != 0)?.to_string(),
        };
        let [from, to] =
            [plan.from(id), plan.topology.channel(id).to].map(|at| plan.location_name(plan.program.root_of(at)));
        let hash = hash_text(HASH_START, &format!("{} {from} {to} {what}", op.name()));
        let element = if matches!(op, Op::Demux { .. }) { &payload(plan, id) } else { plan.types.element(sent) };
        Some(types.hash(stored(element), hash).max(1))
    };
    let hop = |id: OperatorId| {
        let stages = stages(plan, id);
        let variant = |first: usize| {
            Some(Variant { signature: signature(id, plan.input(stages[first], 0))?, stages: stages[first..].to_vec() })
        };
        let variants = (0..stages.len()).filter_map(variant).collect();
        Hop { signature: signature(id, plan.input(id, 0)), is_ordered: shows_order(plan, id), variants }
    };
    let mut hops: Vec<Hop> = plan.topology.channels.iter().map(|channel| hop(channel.id)).collect();
    let own: Vec<u64> = hops.iter().filter_map(|hop| hop.signature).collect();
    let others: Vec<u64> = hops.iter().flat_map(|hop| &hop.variants).map(|variant| variant.signature).collect();
    let count = |all: &[u64], one: u64| all.iter().filter(|other| **other == one).count();
    for hop in &mut hops {
        hop.signature = hop.signature.filter(|one| count(&own, *one) == 1);
        let is_alone = |one: &Variant| count(&own, one.signature) + count(&others, one.signature) == 1;
        hop.variants.retain(|one| hop.signature.is_some() && is_alone(one));
    }
    hops
}

/// The operators before a hop that `push-down` may have moved there, in their order.
fn stages(plan: &Plan, id: OperatorId) -> Vec<OperatorId> {
    let from = plan.from(id);
    if !matches!(plan.op(id), Op::Send { .. } | Op::Broadcast { .. }) || plan.is_cluster(from) || plan.is_external(from)
    {
        return Vec::new();
    }
    let before = |id: &OperatorId| {
        let mut input = unmoved(plan.program, plan.input(*id, 0));
        while matches!(plan.op(input), Op::AllTicks) {
            input = unmoved(plan.program, plan.input(input, 0));
        }
        let (Op::Map(f) | Op::Filter(f) | Op::FilterMap(f)) = plan.op(input) else { return None };
        (!uses_self_id(f) && !f.mentions(SELF_INCARNATION) && !borrows(plan.types.element(plan.input(input, 0))))
            .then_some(input)
    };
    let mut stages: Vec<OperatorId> = std::iter::successors(before(&id), before).take(STAGES_MAX).collect();
    stages.reverse();
    stages
}

/// Whether the operator is an output that has an order, and shows it.
fn shows_order(plan: &Plan, id: OperatorId) -> bool {
    let Op::Output { port, .. } = plan.op(id) else { return false };
    let mut clauses = plan.program.clauses();
    let is_per_key =
        clauses.any(|clause| matches!(clause, Clause::Observe { port: of, view: View::PerKey } if of == port));
    is_per_key || suki_ir::delivery::is_ordered_output(plan.program, &plan.streams, id)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Source;
    use crate::types::Types;

    const TEXT: &str = "struct Ask { id: u64 } process p; process q; external clients;
        let asked = clients.input::<Ask>(\"a\").send(p);
        let told = asked.filter(|(_, ask)| ask.id > 3).unique().unique().unique().unique().unique().send(q);
        clients.output(\"b\", told.map(|(client, ask)| (client, ask.id)));";

    fn signatures(text: &str) -> Vec<u64> {
        let (program, diagnostics) = suki_ir::parse(text);
        assert!(diagnostics.iter().all(|diagnostic| !diagnostic.is_error()), "{diagnostics:?}");
        let types = Types::inferred(&program).expect("nothing in it needs rustc");
        hops(&Plan::new(&program, &types, Source { name: "a.ir", text })).iter().flat_map(|hop| hop.signature).collect()
    }

    /// Which of the input, the hop from `p` to `q`, and the output are still there after some changes.
    #[track_caller]
    fn check(changes: &[(&str, &str)], expect: [bool; 3]) {
        let text = changes.iter().fold(TEXT.to_string(), |text, (from, to)| {
            assert!(text.contains(from), "{from}");
            text.replace(from, to)
        });
        let after = signatures(&text);
        assert_eq!(signatures(TEXT).iter().map(|one| after.contains(one)).collect::<Vec<_>>(), expect, "{text}");
    }

    #[test]
    fn hops_are_the_same_wherever_their_ends_are() {
        let helper = ("process q;", "process q; helper h of p[4];");
        check(&[("told", "said")], [true; 3]);
        check(&[helper, ("send(p)", "send(h, |x| x.1.id.clone())")], [true; 3]);
        check(&[helper, ("asked.filter", "asked.exchange(h, |x| x.1.id.clone()).filter")], [true; 3]);
        check(&[("(client, ask.id)", "(client, ask.id + 1)")], [true; 3]);
        check(&[("process q;", "process q; tick t at p;"), ("> 3)", "> 3).batch(t).all_ticks()")], [true; 3]);
    }

    #[test]
    fn hops_that_carry_something_else_are_others() {
        let filter = ".filter(|(_, ask)| ask.id > 3)";
        check(&[(filter, ""), ("told.map", &format!("told{filter}.map"))], [true, false, true]);
        check(&[("Ask { id: u64 }", "Ask { id: u64, by: u64 }")], [false, false, true]);
        check(&[("(client, ask.id)", "(client, ask)")], [true, true, false]);
        // Nobody could say which of the two an element is for.
        let twice = "let input = clients.input::<Ask>(\"a\"); let asked = input.send(p).union(input.send(p));";
        check(&[("let asked = clients.input::<Ask>(\"a\").send(p);", twice)], [false, false, true]);
    }
}
