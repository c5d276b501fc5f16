//! Hashes of all operators before a stream, which the common rewrites do not change.
//!
//! Stateless operators may cross channels, unions and the borders of ticks. They therefore multiply, a union adds, and an operator that
//! only passes elements on does nothing. Cycles are unrolled.

use quote::ToTokens;
use std::num::Wrapping;
use suki_ir::dataflow::inputs_first;
use suki_ir::state::{Items, own_meaning};
use suki_ir::{HASH_START, Kind, Op, OperatorId, Program, Stream, hash_text};

/// The number of channels and ticks before a stream that count.
const ROUNDS: usize = 32;

/// The effect of an operator on the hashes of its inputs.
#[derive(Clone, Copy)]
pub(crate) enum Effect {
    Add,
    Multiply(u64),
    Mix(u64),
    /// Adds the inputs as vectors of two halves, and applies a matrix, which is the identity for 0. Matrices do not commute.
    Linear(u64),
    /// Adds the inputs in the same way, and multiplies both halves by a number. This commutes with every matrix.
    Scale(u64),
}

impl Effect {
    pub fn of(program: &Program, streams: &[Stream], items: &Items, id: OperatorId) -> Self {
        match &program.operator(id).op {
            // Its location does not count.
            op @ (Op::Map(f) | Op::Filter(f) | Op::FilterMap(f) | Op::FlatMap(f)) => {
                Self::Multiply(items.hash(f.closure().into_token_stream(), hash_text(HASH_START, op.name())))
            }
            Op::Union | Op::Unordered | Op::Batch(_) | Op::AllTicks => Self::Add,
            op if matches!(op.kind(), Kind::Hop | Kind::Move) => Self::Add,
            _ => Self::Mix(own_meaning(program, streams, items, id)),
        }
    }

    pub fn apply(self, inputs: impl Iterator<Item = u64>) -> u64 {
        match self {
            Self::Add => inputs.fold(0, u64::wrapping_add),
            Self::Multiply(own) => inputs.fold(own | 1, u64::wrapping_mul),
            Self::Linear(own) => {
                let halves = |hash: u64| [Wrapping((hash >> 32) as u32), Wrapping(hash as u32)];
                let [mut high, mut low] =
                    inputs.map(halves).fold(halves(0), |sum, it| [sum[0] + it[0], sum[1] + it[1]]);
                high += low * halves(own)[0];
                low += high * halves(own)[1];
                u64::from(high.0) << 32 | u64::from(low.0)
            }
            Self::Scale(own) => {
                let sum = Self::Linear(0).apply(inputs);
                let [high, low] = [sum >> 32, sum].map(|half| half.wrapping_mul(own << 1 | 1) as u32);
                u64::from(high) << 32 | u64::from(low)
            }
            Self::Mix(own) => {
                inputs.fold(own, |hash, input| (hash.rotate_left(23) ^ input).wrapping_mul(0x9e37_79b9_7f4a_7c15))
            }
        }
    }
}

/// Returns the hash of each stream, which is 0 if nothing that counts comes before it.
pub fn histories(program: &Program, streams: &[Stream]) -> Vec<u64> {
    let items = Items::of(program);
    unrolled(program, &Vec::from_iter(program.operator_ids().map(|id| Effect::of(program, streams, &items, id))))
}

/// Returns the hash of each stream, given the effect of each operator.
pub(crate) fn unrolled(program: &Program, effects: &[Effect]) -> Vec<u64> {
    let order = inputs_first(program, |op| !is_later(op));
    (0..ROUNDS).fold(vec![0; effects.len()], |before: Vec<u64>, _| {
        let mut now = vec![0; effects.len()];
        for id in &order {
            let operator = program.operator(*id);
            let known = if is_later(&operator.op) { &before } else { &now };
            now[id.index()] = effects[id.index()].apply(operator.inputs.iter().map(|input| known[input.index()]));
        }
        now
    })
}

/// Returns for each stream a hash of all operators between it and the outputs, which is 0 if it reaches none.
pub(crate) fn unrolled_backwards(program: &Program, effects: &[Effect]) -> Vec<u64> {
    let order = inputs_first(program, |op| !is_later(op));
    let (later, others): (Vec<OperatorId>, Vec<_>) =
        order.iter().rev().partition(|id| is_later(&program.operator(**id).op));
    (0..ROUNDS).fold(vec![0; effects.len()], |before: Vec<u64>, _| {
        let mut now = vec![0; effects.len()];
        for id in later.iter().chain(&others) {
            let operator = program.operator(*id);
            let known = if is_later(&operator.op) { &before } else { &now };
            let behind = known[id.index()] ^ u64::from(matches!(operator.op.kind(), Kind::Sink | Kind::Effect));
            for (position, input) in (0..).zip(&operator.inputs).filter(|_| behind != 0) {
                let passed = match effects[id.index()] {
                    mix @ Effect::Mix(_) => mix.apply([position, behind].into_iter()),
                    linear => linear.apply([behind].into_iter()),
                };
                now[input.index()] = Effect::Linear(0).apply([now[input.index()], passed].into_iter());
            }
        }
        now
    })
}

/// Returns whether an operator reads the hashes of the previous round. Every cycle has such an operator.
fn is_later(op: &Op) -> bool {
    op.kind() == Kind::Hop || matches!(op, Op::DeferTick { .. } | Op::Snapshot(_) | Op::NextRound)
}
