//! Hops and moves: the receivers of an element, and its form on arrival.

use super::Evaluator;
use crate::{InterpretError, ValueId};
use suki_ir::{LocationKind, Op};

/// The receiving member and part (none: all), and the element as it arrives.
type Addresses = (Option<u32>, Option<u32>, ValueId);

/// The receivers of an element, and its form on arrival. `from` is the sender's location, `parts` the number of parts
/// of each receiving member.
pub(crate) fn addresses(
    evaluator: &mut Evaluator,
    from: &LocationKind,
    member: u32,
    parts: u32,
    x: ValueId,
) -> Result<Addresses, InterpretError> {
    let (to, payload) = match &evaluator.operator.op {
        Op::Demux { .. } => {
            let to = evaluator.context.store.component(x, 0);
            (Some(small(evaluator, to)), evaluator.context.store.component(x, 1))
        }
        Op::Broadcast { .. } => (None, x),
        Op::Send { .. } => (Some(0), x),
        _ => (Some(member), x),
    };
    let crosses = matches!(evaluator.operator.op, Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. });
    let arrived = match from {
        // The sender is the member of the source program, or the client.
        LocationKind::Cluster { .. } | LocationKind::External if crosses => {
            let sender = evaluator.context.store.number(member.into());
            evaluator.context.store.pair(sender, payload)
        }
        LocationKind::Process | LocationKind::Cluster { .. } | LocationKind::External | LocationKind::Helper { .. } => {
            payload
        }
    };
    let part = match &evaluator.operator.op {
        Op::Replicate { .. } => None,
        _ if evaluator.operator.functions.is_empty() => Some(0),
        _ => {
            let key = evaluator.result(0, &[arrived])?;
            let hash = match evaluator.context.closures().router() {
                Some(router) => {
                    let [count, is_striped] = evaluator.partitions();
                    let part = evaluator.context.call(router, &[key, count, is_striped])?.result;
                    evaluator.context.store.as_number(part)
                }
                None => evaluator.context.store.spread(key),
            };
            Some(u32::try_from(hash % u64::from(parts.max(1))).unwrap_or(0))
        }
    };
    Ok((to, part, arrived))
}

fn small(evaluator: &Evaluator, member: ValueId) -> u32 {
    u32::try_from(evaluator.context.store.as_number(member)).unwrap_or(u32::MAX)
}
