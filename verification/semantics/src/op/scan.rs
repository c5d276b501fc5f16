//! `x.scan(init, step)`: threads a state through all elements; one state for each key of a keyed stream.

use super::{Evaluator, Results};
use crate::unique_ids::Issue;
use crate::{CallResult, InterpretError, Store, ValueId};

/// The position of the function from [`crate::Closures::with_ids`], if the program uses `UniqueIds`.
const WITH_IDS: usize = 2;

pub(super) fn outside(evaluator: &mut Evaluator, slot: &mut ValueId, x: ValueId) -> Results {
    if !evaluator.operator.keyed {
        let before = evaluator.context.store.items(*slot).first().copied();
        let (after, made) = step(evaluator, before, x)?;
        *slot = evaluator.context.store.list(&[after]);
        return Ok(made);
    }
    let (key, value) = (evaluator.context.store.component(x, 0), evaluator.context.store.component(x, 1));
    let before = evaluator.context.store.get(*slot, key);
    let (after, made) = step(evaluator, before, value)?;
    *slot = evaluator.context.store.put(*slot, key, after);
    Ok(made.into_iter().map(|made| evaluator.context.store.pair(key, made)).collect())
}

fn step(
    evaluator: &mut Evaluator,
    before: Option<ValueId>,
    x: ValueId,
) -> Result<(ValueId, Vec<ValueId>), InterpretError> {
    let before = match before {
        Some(state) => state,
        None => evaluator.result(0, &[])?,
    };
    let called = if evaluator.operator.functions.len() > WITH_IDS {
        step_with_ids(evaluator, before, x)?
    } else {
        evaluator.call(1, &[before, x, Store::EMPTY])?
    };
    Ok((called.arguments[0], evaluator.context.store.items(called.arguments[2]).to_vec()))
}

/// Calls a step that may issue IDs, and calls it again if it does and others are offered.
fn step_with_ids(evaluator: &mut Evaluator, before: ValueId, x: ValueId) -> Result<CallResult, InterpretError> {
    let [parts, is_striped] = evaluator.partitions();
    let part = evaluator.context.store.number((evaluator.context.part % evaluator.operator.partitions.0).into());
    let arguments = |ids| [before, x, Store::EMPTY, part, parts, is_striped, ids];
    let called = evaluator.call(WITH_IDS, &arguments(Store::EMPTY))?;
    if called.result == Store::EMPTY {
        return Ok(called);
    }
    if let Some(issued) = &mut evaluator.context.ids.issued {
        issued.push(Issue { element: x, ids: called.result });
    }
    let offered = evaluator.context.ids.take(x, &evaluator.context.store);
    offered.map_or(Ok(called), |ids| evaluator.call(WITH_IDS, &arguments(ids)))
}
