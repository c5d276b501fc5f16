//! Finds the states of the source that have no operator of their own in a plan, and records each as an [`OmittedState`].

use super::Decoded;
use super::names::Names;
use crate::Logical;
use crate::analyses::{Encoded, reached};
use egg::Id;
use std::cell::LazyCell;
use suki_ir::durability::has_state;
use suki_ir::metadata::{OmittedState, Substitute};
use suki_ir::omitted::Premises;
use suki_ir::state::{state_names, unmoved};
use suki_ir::{Kind, Op, OperatorId};

/// Returns the records for a finished plan. All states that share an operator get one, because an edit may separate any of them.
///
/// A state that nothing reads gets none, because it does not run in the source either.
pub(super) fn states(decoded: &Decoded, encoded: &Encoded, names: &Names) -> Vec<OmittedState> {
    let (source, plan) = (encoded.program(), &decoded.program);
    let op = |id: OperatorId| &source.operator(id).op;
    let ends = source.operator_ids().filter(|id| matches!(op(*id).kind(), Kind::Sink | Kind::Effect));
    let read = reached(ends, |id| source.operator(id).inputs.clone());
    let is_state = |id: &OperatorId| {
        has_state(op(*id), &encoded.streams()[id.index()]) && !encoded.is_inside[id.index()] && read.contains(id)
    };
    let states = Vec::from_iter(source.operator_ids().filter(is_state));
    let class = |id| encoded.class(id);
    let are_equal =
        |one, other| class(one).is_some() && class(one) == class(other) && op(one).name() == op(other).name();
    let premises = LazyCell::new(|| Premises::of(source, encoded.streams()));
    // Returns the operator of the plan that has the entries of a state, and whether it also has its result.
    let holder = |id: OperatorId| {
        let find = |fits: &dyn Fn(Id) -> bool| {
            let mut alike = plan.operator_ids().filter(|it| plan.operator(*it).op.name() == op(id).name());
            alike.find(|it| decoded.streams[it.index()].is_some_and(fits))
        };
        let is_unique = *op(id) == Op::Unique;
        if is_unique && are_equal(id, unmoved(source, source.operator(id).inputs[0])) {
            return (None, false);
        }
        match find(&|class| names.is_result_of(class, id)) {
            None if is_unique && !premises.is_removable(id) => {
                let sent = reached(class(id), |class| sent_streams(encoded, class));
                (find(&|class| sent.contains(&class)), false)
            }
            own => (own, own.is_some()),
        }
    };
    let may_be_omitted =
        |id: &&OperatorId| *op(**id) == Op::Unique || states.iter().any(|it| it != *id && are_equal(*it, **id));
    let held = Vec::from_iter(states.iter().filter(may_be_omitted).map(|id| (*id, holder(*id))));
    let [source_names, plan_names] = [source, plan].map(|program| LazyCell::new(move || state_names(program)));
    let record = |&(id, (holder, is_own)): &(OperatorId, (Option<OperatorId>, bool))| {
        if is_own && held.iter().all(|(other, (shared, _))| *other == id || *shared != holder) {
            return None;
        }
        let substitute = match holder {
            Some(holder) => Substitute::Holder(plan_names[holder.index()].clone()),
            None => Substitute::Premise(premises.hash(id)),
        };
        let location = source.location(source.root_of(encoded.streams()[id.index()].at)).name.clone();
        Some(OmittedState { op: op(id).name().into(), name: source_names[id.index()].clone(), location, substitute })
    };
    held.iter().filter_map(record).filter(|state| !plan.metadata.omitted.contains(state)).collect()
}

/// Lists the streams that become `stream` when they are sent or lose their order.
fn sent_streams(encoded: &Encoded, stream: Id) -> Vec<Id> {
    let nodes = encoded.graph[stream].nodes.iter();
    let hops = nodes.filter(|node| matches!(encoded.logical(node), Some(Logical::Hop { .. } | Logical::Forget)));
    hops.map(|node| encoded.graph.find(node.children[0])).collect()
}
