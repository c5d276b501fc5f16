//! The record of the states of a source program that have no operator of their own in its plan.
//!
//! A plan that is not made for durable processes may merge equal operators, and remove or move a `unique`. Its processes can still be
//! started with a data directory, so the plan has one `//!` line for each such state:
//!
//! ```text
//! //! Shared or omitted state (format 1): unique twin at front in own
//! //! Shared or omitted state (format 1): unique once at front given 5f0c2a91d3b47e68
//! ```

use crate::check::redundant_uniques;
use crate::state::{Items, own_meaning};
use crate::{HASH_START, Kind, Op, OperatorId, Program, Stream, hash_text};
use quote::ToTokens;
use std::collections::BTreeMap;
use std::fmt;

/// The start of each line. Stored plans contain it, so it never changes.
const PREFIX: &str = "Shared or omitted state (format 1): ";

/// One line of the record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OmittedState<'a> {
    /// The name of the operator, such as `unique`.
    pub op: &'a str,
    /// The name of the state in the source.
    pub name: &'a str,
    /// Its location in the source.
    pub location: &'a str,
    /// The reason why the plan does not need it.
    pub substitute: Substitute<'a>,
}

/// The replacement for an omitted state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Substitute<'a> {
    /// The operator of the plan that has the same entries.
    Holder(&'a str),
    /// The [hash](Premises::hash) of the operators before it. No operator has its entries.
    Premise(u64),
}

impl<'a> OmittedState<'a> {
    /// Parses a `//!` line of a plan.
    pub fn parse(line: &'a str) -> Option<Self> {
        let words = Vec::from_iter(line.strip_prefix(PREFIX)?.split(' '));
        let [op, name, "at", location, word, last] = words[..] else { return None };
        let substitute = match word {
            "in" => Substitute::Holder(last),
            "given" => Substitute::Premise(u64::from_str_radix(last, 16).ok()?),
            _ => return None,
        };
        Some(Self { op, name, location, substitute })
    }
}

impl fmt::Display for OmittedState<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{PREFIX}{} {} at {} ", self.op, self.name, self.location)?;
        match self.substitute {
            Substitute::Holder(name) => write!(f, "in {name}"),
            Substitute::Premise(hash) => write!(f, "given {hash:016x}"),
        }
    }
}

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
