//! The hash of how a stream is computed, which the common rewrites leave as it is: stateless operators may cross hops, unions and
//! the borders of ticks.
//!
//! So a stateless operator multiplies, a union adds, and what only passes elements on does nothing. Cycles are unrolled.

use super::{HASH_START, hash_text};
use crate::plan::Plan;
use quote::ToTokens;
use suki_ir::dataflow::inputs_first;
use suki_ir::state::{Items, own_meaning};
use suki_ir::{Kind, Op};

/// How many hops and ticks before a stream count.
const ROUNDS: usize = 32;

/// By operator; 0 if nothing that counts comes before it.
pub(super) fn histories(plan: &Plan) -> Vec<u64> {
    let items = Items::of(plan.program);
    let own = plan.program.operator_ids().map(|id| match plan.op(id) {
        // Its location does not count.
        op @ (Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f)) => {
            items.hash(f.closure().into_token_stream(), hash_text(HASH_START, op.name()))
        }
        _ => own_meaning(plan.program, &plan.streams, &items, id),
    });
    let own: Vec<u64> = own.collect();
    // Every cycle has one of these.
    let is_later = |op: &Op| op.kind() == Kind::Hop || matches!(op, Op::DeferTick { .. } | Op::Snapshot(_));
    let order = inputs_first(plan.program, |op| !is_later(op));
    let mix = |hash: u64, input: u64| (hash.rotate_left(23) ^ input).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (0..ROUNDS).fold(vec![0; own.len()], |before: Vec<u64>, _| {
        let mut now = vec![0; own.len()];
        for id in &order {
            let (op, own) = (plan.op(*id), own[id.index()]);
            let known = if is_later(op) { &before } else { &now };
            let inputs = plan.operator(*id).inputs.iter().map(|input| known[input.index()]);
            now[id.index()] = match op {
                Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) => {
                    inputs.fold(own | 1, u64::wrapping_mul)
                }
                Op::Union | Op::Unordered | Op::Batch(_) | Op::AllTicks => inputs.fold(0, u64::wrapping_add),
                _ if matches!(op.kind(), Kind::Hop | Kind::Move) => inputs.fold(0, u64::wrapping_add),
                _ => inputs.fold(own, mix),
            };
        }
        now
    })
}
