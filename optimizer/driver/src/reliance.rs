//! The guarantees that a program visibly relies on, so that advice does not offer to give them up.
//!
//! The analysis works like type inference. Two expressions are in one *class* if a value can flow from one to the other, or if they are
//! compared, so a slot number has the same class in the leader's counter, in every message and in the keys of every table. Each class
//! records how its values are used, and each step records its effects on state.
//!
//! No plan depends on this module. It can miss a reliance, which is why a suggestion comes with the command that tests it.

mod classes;
mod code;
mod interleave;
mod library;
mod locks;
mod operators;
mod orders;

use classes::{Class, Classes, Mark};
use code::Increment;
use operators::Step;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::reach::reached;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Program, Stream};

pub use interleave::Interleave;
pub use orders::OrderUse;

/// The result of the analysis for one program.
pub struct Reliance<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    classes: Classes,
    /// The class of each operator's elements.
    elements: Vec<Class>,
    /// The steps of scans and folds, and the invariants of outputs.
    steps: BTreeMap<OperatorId, Vec<Step>>,
    increments: Vec<Increment>,
    /// False if the analysis has reached its work limit. Everything then counts as relied on.
    is_complete: bool,
}

/// A field of a struct that is incremented by one.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Counter {
    /// The name of the struct.
    pub owner: String,
    /// The name of the field.
    pub field: String,
}

impl Reliance<'_> {
    /// Lists the counters whose values are only copied, tested for equality and used as keys, each with its `scan`.
    pub fn identifiers(&self) -> BTreeSet<(Counter, OperatorId)> {
        let found = self.increments.iter().filter_map(|it| it.counter.clone().zip(self.issuer(it.class)));
        found.collect()
    }

    /// Returns the `scan` that issues the values of a class, if neither their order nor their density is used.
    fn issuer(&self, class: Class) -> Option<OperatorId> {
        let is_used = [Mark::Computed, Mark::Ordered, Mark::Opaque].iter().any(|mark| self.classes.has(class, *mark));
        let mut increments = self.increments.iter().filter(|it| self.classes.are_same(it.class, class));
        let first = increments.next().filter(|_| self.is_complete && !is_used)?;
        // A second counter of the same class, such as that of the next slot to apply, expects to meet each value.
        let is_alone = increments.all(|it| (&it.counter, it.operator) == (&first.counter, first.operator));
        let is_scan = |id: &OperatorId| matches!(self.program.operator(*id).op, Op::Scan { .. });
        first.operator.filter(|id| is_alone && is_scan(id) && !self.is_replica(*id))
    }

    /// Returns whether the members of a cluster run `scan` on a broadcast, and on no requests of their own. They must agree on its results.
    fn is_replica(&self, scan: OperatorId) -> bool {
        let operator = |id: OperatorId| self.program.operator(id);
        let is_hop = |id: OperatorId| operator(id).op.kind() == Kind::Hop;
        let before = reached([scan], |id| if is_hop(id) { Vec::new() } else { operator(id).inputs.clone() });
        let (broadcasts, others): (Vec<_>, Vec<_>) = before
            .into_iter()
            .filter(|id| is_hop(*id))
            .partition(|id| matches!(operator(*id).op, Op::Broadcast { .. }));
        !broadcasts.is_empty() && !others.iter().any(|hop| self.is_at_clients(operator(*hop).inputs[0]))
    }

    fn is_at_clients(&self, id: OperatorId) -> bool {
        self.program.location(self.streams[id.index()].at).kind == LocationKind::External
    }
}

#[cfg(test)]
mod tests;
