//! The conditions under which a plan may omit a `unique`, which its [metadata](crate::metadata::OmittedState) records.

use crate::check::redundant_uniques;
use crate::state::{Items, own_meaning};
use crate::{HASH_START, Kind, Op, OperatorId, Program, Stream, hash_text};
use quote::ToTokens;
use std::collections::BTreeMap;

/// The redundant `unique` operators of a program, and the operators on which their redundancy depends.
#[derive(Debug)]
pub struct Premises<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    items: Items,
    is_redundant: Vec<bool>,
}

impl<'a> Premises<'a> {
    /// Analyzes a program whose operators yield `streams`.
    pub fn of(program: &'a Program, streams: &'a [Stream]) -> Self {
        Self { program, streams, items: Items::of(program), is_redundant: redundant_uniques(program) }
    }

    /// Returns whether an operator is a `unique` that a plan may remove.
    pub fn is_removable(&self, id: OperatorId) -> bool {
        let op = |it: OperatorId| &self.program.operator(it).op;
        // The analysis of keys gives up at a channel of an unknown type.
        let keeps_distinct = |it| is_transport(op(it)) || matches!(op(it), Op::Filter(_));
        let follows_unique = || *op(self.before(self.program.operator(id).inputs[0], keeps_distinct)) == Op::Unique;
        *op(id) == Op::Unique && (self.is_redundant[id.index()] || follows_unique())
    }

    /// Hashes all operators before `id`, with their closures. Channels and removable operators do not count.
    pub fn hash(&self, id: OperatorId) -> u64 {
        let Self { program, streams, items, .. } = self;
        let (mut hash, mut numbers, mut open) = (HASH_START, BTreeMap::new(), program.operator(id).inputs.clone());
        while let Some(next) = open.pop() {
            let next = self.before(next, |it| is_transport(&program.operator(it).op) || self.is_removable(it));
            let (operator, count) = (program.operator(next), numbers.len());
            let number = *numbers.entry(next).or_insert(count);
            let own = if operator.op.kind() == Kind::Stateless {
                // A plan may move it to another location.
                let closures = operator.op.closures().into_iter().map(|it| it.with_distinction(None).closure());
                closures.fold(HASH_START, |hash, closure| items.hash(closure.into_token_stream(), hash))
            } else {
                own_meaning(program, streams, items, next)
            };
            hash = hash_text(hash, &format!("{number} {} {own};", operator.op.name()));
            if number == count {
                open.extend(&operator.inputs);
            }
        }
        hash
    }

    /// Follows first inputs from `id` to the nearest operator that is not skipped.
    fn before(&self, id: OperatorId, is_skipped: impl Fn(OperatorId) -> bool) -> OperatorId {
        let path = std::iter::successors(Some(id), |it| is_skipped(*it).then(|| self.program.operator(*it).inputs[0]));
        path.take(self.program.operators.len()).last().unwrap_or(id)
    }
}

/// Returns whether an operator only changes the place or the order of elements, so that a plan may move a `unique` across it.
pub fn is_transport(op: &Op) -> bool {
    matches!(op, Op::Send { .. } | Op::Broadcast { .. } | Op::Unordered) || op.kind() == Kind::Move
}
