//! Finds the buffers in which a tick holds elements until their group is complete.
//!
//! Such a tick carries its elements over with `defer_tick`, and removes the complete groups with `anti_join`. If only the elements of a
//! group decide whether it is complete, the remainder has no complete group, and has none in the next tick unless new input arrives.

use crate::Key;
use crate::analyses::lineage::Memo;
use rustc_hash::FxHashSet;
use suki_ir::{Kind, Op, OperatorId, Program, Shape, Stream};
use suki_subset::Value;

/// The operators that buffer the elements of incomplete groups.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remainder {
    /// The `defer_tick` that carries the elements to the next tick.
    pub defer: OperatorId,
    /// The stream of all elements that are present in a tick.
    pub open: OperatorId,
    /// The earliest stream whose elements each remove their group.
    pub complete: OperatorId,
    /// The keys of complete groups.
    pub leaving: OperatorId,
    /// The elements of incomplete groups, in the form that they have in `open`.
    pub remaining: OperatorId,
}

/// Returns the remainders whose `defer_tick` satisfies `inside`.
pub(super) fn remainders(
    program: &Program,
    streams: &[Stream],
    lineage: &Memo,
    inside: impl Fn(OperatorId) -> bool,
) -> Vec<Remainder> {
    let defers = |id: &OperatorId| inside(*id) && matches!(program.operator(*id).op, Op::DeferTick { init: None });
    let finder = Finder { program, streams, lineage };
    program.operator_ids().filter(defers).filter_map(|defer| finder.remainder(defer)).collect()
}

struct Finder<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    lineage: &'a Memo,
}

impl Finder<'_> {
    fn remainder(&self, defer: OperatorId) -> Option<Remainder> {
        let remaining = self.program.operator(defer).inputs[0];
        let (anti_join, after) = self.chain_before(remaining, has_one_result);
        let anti_join = self.program.operator(anti_join);
        let (Op::AntiJoin, &[left, leaving]) = (&anti_join.op, &anti_join.inputs[..]) else { return None };
        let (open, pairs) = self.chain_before(left, has_one_result);
        let group = self.pull_back(&first(), &pairs, open)?;
        let remains_unchanged = self.pull_back(&Key::whole(), &[pairs, after].concat(), open)? == Key::whole();
        let (complete, _) = self.chain_before(leaving, |op| has_one_result(op) || *op == Op::Unique);
        (remains_unchanged && self.is_decided_by_group(leaving, open, &group)).then_some(Remainder {
            defer,
            open,
            complete,
            leaving,
            remaining,
        })
    }

    /// Returns whether each key in `leaving` is computed from nothing but the elements of `open` whose `group` is that key.
    fn is_decided_by_group(&self, leaving: OperatorId, open: OperatorId, group: &Key) -> bool {
        let mut pending = vec![(leaving, Key::whole())];
        let mut seen = FxHashSet::default();
        while let Some((id, key)) = pending.pop() {
            if id == open && key != *group {
                return false;
            }
            if id != open && seen.insert((id, key.clone())) {
                let Some(keys) = self.keys_before(id, &key) else { return false };
                pending.extend(self.program.operator(id).inputs.iter().copied().zip(keys));
            }
        }
        true
    }

    /// Returns the key of each input, if the results with a `key` depend only on the inputs of this tick that have that key.
    fn keys_before(&self, id: OperatorId, key: &Key) -> Option<Vec<Key>> {
        let (operator, stream) = (self.program.operator(id), &self.streams[id.index()]);
        let by_group = |keys: Vec<Key>| (*key == first()).then_some(keys);
        match &operator.op {
            Op::Union => Some(vec![key.clone(); 2]),
            Op::Unique => {
                self.lineage.subset().over(&stream.element).hashable(&Value::Element).ok().map(|()| vec![key.clone()])
            }
            Op::Join { until: None } => by_group(vec![first(); 2]),
            Op::AntiJoin => by_group(vec![first(), Key::whole()]),
            op if op.kind() == Kind::Aggregate && stream.shape == Shape::Keyed => by_group(vec![first()]),
            op if has_one_result(op) || matches!(op, Op::Filter(_) | Op::FilterMap(_)) => {
                Some(vec![self.pull_back(key, std::slice::from_ref(op), operator.inputs[0])?])
            }
            _ => None,
        }
    }

    fn pull_back(&self, key: &Key, stages: &[Op], input: OperatorId) -> Option<Key> {
        self.lineage.pull_back_confirmed(key, stages, &self.streams[input.index()].element)
    }

    /// Follows the chain of unary operators that satisfy `is` backwards from `id`. Returns the input of the chain, and its operators in
    /// dataflow order.
    fn chain_before(&self, id: OperatorId, is: impl Fn(&Op) -> bool) -> (OperatorId, Vec<Op>) {
        let (mut at, mut stages) = (id, Vec::new());
        // Cycles end at a `defer_tick` at the latest.
        while let ([input], true) = (&self.program.operator(at).inputs[..], is(&self.program.operator(at).op)) {
            stages.push(self.program.operator(at).op.clone());
            at = *input;
        }
        stages.reverse();
        (at, stages)
    }
}

/// Returns the key of a pair.
fn first() -> Key {
    Key::Path(vec!["0".into()])
}

fn has_one_result(op: &Op) -> bool {
    matches!(op, Op::Map(_) | Op::KeyBy(_) | Op::Entries | Op::Keys | Op::Values | Op::Unordered)
}
