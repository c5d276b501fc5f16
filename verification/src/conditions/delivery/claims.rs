//! Validates the guarantees that `suki_ir::guarantees` claims for the streams of the source.
//!
//! Each claim must follow from the claims about the operator's inputs, by the checker's own table of operators. A claim may be more
//! restrictive than necessary. By induction, every stream then tolerates whatever its claim does.

use super::{Flow, Graph, senders};
use crate::conditions::Keys;
use crate::encode::View;
use suki_ir::guarantees::{Guarantee, Guarantees};
use suki_ir::{Idiom, Op, OperatorId, Order, key_order};
use suki_subset::Subset;

/// Returns the guarantees of each stream of the source, or `None` if some claim does not follow.
pub fn validated(source: &View<'_>, keys: &Keys<'_>) -> Option<Vec<Guarantee>> {
    let claims = Guarantees::of(source.program, source.streams, &|op| has_one_result(op, keys.subset));
    let claims = Vec::from_iter(source.program.operator_ids().map(|id| claims[id]));
    are_valid(&Graph::of(source), keys.subset, &claims).then_some(claims)
}

/// Returns whether an operator is known to yield at most one result for each element.
pub fn has_one_result(op: &Op, subset: &Subset) -> bool {
    match op {
        Op::FlatMap(closure) => op.idiom() == Some(Idiom::Lift) || subset.returns_option(closure.text()),
        Op::Scan { step, .. } => subset.emits_at_most_one(step.text()),
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::KeyBy(_) | Op::Values | Op::Keys | Op::Entries => true,
        Op::Union | Op::Unique | Op::ArrivalOrder | Op::Deal { .. } | Op::Inspect(_) | Op::Ready => true,
        _ => false,
    }
}

fn are_valid(source: &Graph<'_>, subset: &Subset, claims: &[Guarantee]) -> bool {
    let (program, streams) = (source.view.program, source.view.streams);
    source.ids().all(|id| {
        let (claim, flow, op) = (claims[id.index()], source.flow(id), source.op(id));
        let inputs = || source.inputs(id).iter().map(|input| claims[input.index()]);
        let is_outside = source.is_outside_ticks(id) && streams[id.index()].scope.is_none();
        let keeps = is_outside && source.keeps_order(id);
        let by_sender = senders::begins(source, id) || keeps && inputs().any(|it| it.by_sender);
        let by_key =
            key_order::start(program, id).is_some() || (keeps || flow == Flow::Union) && inputs().any(|it| it.by_key);
        let has_items = match flow {
            Flow::Items => true,
            Flow::Pairs | Flow::PairsUntil => inputs().take(2).all(|it| it.has_items),
            Flow::Each | Flow::Scan | Flow::Unordered => inputs().any(|it| it.has_items),
            _ => has_one_result(op, subset) && inputs().any(|it| it.has_items),
        };
        let is_one_by_one = || match flow {
            Flow::Hop | Flow::Move | Flow::Log | Flow::Unordered | Flow::Output => is_outside,
            _ => has_one_result(op, subset) && inputs().all(|it| it.is_one_by_one),
        };
        let is_free = |choice: OperatorId| {
            let is_inherited = inputs().all(|it| it.free_order == Some(choice));
            match flow {
                Flow::Choice if choice == id => {
                    inputs().all(|it| it.order == Order::None && !it.by_key && !it.has_items)
                }
                Flow::Choice | Flow::Each | Flow::Scan => is_inherited && has_one_result(op, subset),
                Flow::Log | Flow::Hop => is_inherited,
                _ => false,
            }
        };
        claim.order == streams[id.index()].order
            && (claim.by_sender || !by_sender)
            && (claim.has_items || !has_items)
            && (claim.by_key || !by_key)
            && (!claim.is_one_by_one || is_one_by_one())
            && claim.free_order.is_none_or(is_free)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Grants one stream more freedom than the analysis does, in each of the five ways.
    #[test]
    fn a_claim_that_does_not_follow_is_refused() {
        let (program, _) = suki_ir::parse(
            r#"process a; external clients;
            let sent = clients.input::<u64>("in").send(a);
            let keyed = sent.arrival_order().ordered_by(|x| x.1).map(|x| x);
            let doubled = sent.arrival_order().flat_map(|x| [x, x]);
            let fixed = keyed.arrival_order();
            let loaded = a.source_iter(|| [(ClientId::new(0), 1)]).union(sent);
            clients.output("out", fixed.union(doubled).union(loaded));"#,
        );
        let (streams, subset) = (suki_ir::infer(&program).0, Subset::of(&program));
        let vocabulary = Default::default();
        let view = View {
            side: crate::Side::Source,
            program: &program,
            vocabulary: &vocabulary,
            streams: &streams,
            domains: &[],
            ticks: &[],
            origins: &[],
            variables: &[],
            is_origin: &[],
            loses_order: Vec::new(),
        };
        let derived = Guarantees::of(&program, &streams, &|_| false);
        let is_valid = |name: &str, change: fn(&mut Guarantee, OperatorId)| {
            let mut claims = Vec::from_iter(program.operator_ids().map(|id| derived[id]));
            let id = program.operator_ids().find(|id| program.operator(*id).name.as_deref() == Some(name));
            id.into_iter().for_each(|id| change(&mut claims[id.index()], id));
            are_valid(&Graph::of(&view), &subset, &claims)
        };
        assert!(is_valid("sent", |_, _| {}));
        assert!(!is_valid("sent", |claim, _| claim.by_sender = false));
        assert!(!is_valid("loaded", |claim, _| claim.has_items = false));
        assert!(!is_valid("keyed", |claim, _| claim.by_key = false));
        assert!(!is_valid("doubled", |claim, _| claim.is_one_by_one = true));
        assert!(!is_valid("doubled", |claim, id| claim.free_order = Some(OperatorId(id.0 - 1))));
        assert!(!is_valid("fixed", |claim, id| claim.free_order = Some(id)));
    }
}
