//! Records the states of the source that have no operator of their own in a plan.
//!
//! A plan merges equal operators, removes or moves a `unique`, and leaves out streams that nothing reads. A later version may need such
//! a state, which a migration must not mistake for a new one. The plan therefore has one `//!` line for each, which `suki-physical` reads:
//!
//! ```text
//! //! Shared or omitted state (format 1): unique twin at front in own
//! ```
//!
//! The line has the operator, its name and its location. It ends with the operator of the plan that does its work, if there is one.

use super::Decoded;
use super::names::{Names, has_state};
use crate::analyses::handlers::state_names;
use crate::analyses::{Encoded, reached};
use std::cell::LazyCell;
use suki_ir::{Kind, Op, OperatorId};

/// The start of each line. Stored plans contain it, so it never changes.
#[doc(hidden)]
pub const OMITTED_STATE: &str = "Shared or omitted state (format 1): ";

/// Adds the lines to a finished plan. All of several merged states get one, because an edit may separate any of them.
pub(super) fn recorded(mut decoded: Decoded, encoded: &Encoded, names: &Names) -> Decoded {
    let (source, plan) = (encoded.program(), &decoded.program);
    let ends = source.operator_ids().filter(|id| matches!(source.operator(*id).op.kind(), Kind::Sink | Kind::Effect));
    let read = reached(ends, |id| source.operator(id).inputs.clone());
    let states =
        Vec::from_iter(source.operator_ids().filter(|id| has_state(encoded, *id) && !encoded.is_inside[id.index()]));
    let class = |id: OperatorId| encoded.classes[id.index()].map(|class| encoded.graph.find(class));
    let [source_names, plan_names] = [source, plan].map(|program| LazyCell::new(move || state_names(program)));
    let line = |id: OperatorId| {
        let op = &source.operator(id).op;
        let is_merged = class(id).is_some()
            && states
                .iter()
                .any(|it| *it != id && class(*it) == class(id) && source.operator(*it).op.name() == op.name());
        if !is_merged && *op != Op::Unique && read.contains(&id) {
            return None;
        }
        let yields = |it: &OperatorId| decoded.streams[it.index()].is_some_and(|class| names.is_result_of(class, id));
        let has_op = |it: &OperatorId| plan.operator(*it).op.name() == op.name();
        let own = plan.operator_ids().filter(has_op).find(yields);
        if own.is_some() && !is_merged {
            return None;
        }
        let before = |it: &OperatorId| match &plan.operator(*it).inputs[..] {
            [input] if *op == Op::Unique => Some(*input),
            _ => None,
        };
        let path = std::iter::successors(plan.operator_ids().find(yields), before);
        let deduplicates = |it: &OperatorId| matches!(plan.operator(*it).op, Op::Unique | Op::Quorum { .. });
        let holder = own.or_else(|| path.take(plan.operators.len()).find(deduplicates));
        let holder = holder.map(|it| format!(" in {}", plan_names[it.index()])).unwrap_or_default();
        let location = &source.location(source.family(encoded.streams()[id.index()].at)).name;
        Some(format!("{OMITTED_STATE}{} {} at {location}{holder}", op.name(), source_names[id.index()]))
    };
    let lines = Vec::from_iter(states.iter().copied().filter_map(line).filter(|line| !plan.docs.contains(line)));
    drop((source_names, plan_names));
    decoded.program.docs.extend(lines);
    decoded
}
