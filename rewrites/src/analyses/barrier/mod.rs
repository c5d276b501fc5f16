//! Partial partitioning: a `scan` or tick is partitioned although all of its elements read a shared state that seldom changes.
//!
//! Every partition gets a copy of that state, and a [barrier](suki_ir::barrier) keeps the copies consistent. A barrier is one more way
//! to fill a site, which reads its rare events from the root process. Decoding adds their channel and the operators of the barrier.
//!
//! Rarity depends on predicted rates, so barriers are not part of encoding. `Encoded::find_barriers` reads the closure summaries, the
//! observable order and the delivery guarantees of the encoded program, and returns either barriers or an obstacle for each `scan` and tick.
//! The rule offers nothing until `Encoded::use_barriers` has been called with that result.

mod obstacle;
mod operands;
mod scan;
mod sequencer;
mod tick;

pub use scan::may_copy_tables;
pub(crate) use scan::planned_division;
pub(crate) use scan::{Results, SharedScan};
pub(crate) use sequencer::SEQUENCER_PREFIX;
pub use sequencer::is_sequencer;
pub(crate) use tick::{Flow, SharedTick};

use crate::analyses::lineage::Memo;
use crate::analyses::observed::ObservedOrders;
use crate::analyses::siblings::Siblings;
use crate::analyses::types::Types;
use crate::analyses::view::View;
use egg::Id;
use obstacle::Obstacle;
use sequencer::can_sequence;
use std::ops::Deref;
use suki_ir::delivery::Delivery;
use suki_ir::{Op, OperatorId, Program, Stream, TickId};

/// The name of the rule.
pub const NAME: &str = "split-behind-barrier";

/// The places for barriers in one program.
#[derive(Clone, Debug, Default)]
pub struct Barriers {
    /// The barriers of one `scan` are adjacent, the cheapest first.
    pub(crate) scans: Vec<SharedScan>,
    pub(crate) ticks: Vec<SharedTick>,
    /// The scans without a barrier, then the ticks without one. A tick is named by its first operator that reads a value.
    obstacles: Vec<(OperatorId, Obstacle)>,
    /// The predicted rate of each stream of the source.
    pub(super) rates: Vec<f64>,
}

impl Barriers {
    /// Examines each `scan`, and each tick that reads a value. Most programs never read `observed`, so it may be computed lazily.
    pub(super) fn find(finder: &Finder<'_>, observed: &dyn Deref<Target = ObservedOrders>) -> Self {
        let mut found = Self { rates: finder.program.operator_ids().map(finder.rate).collect(), ..Self::default() };
        for id in finder.program.operator_ids().filter(|id| matches!(finder.op(*id), Op::Scan { .. })) {
            match finder.scan(id, observed) {
                Ok(shared) => found.scans.extend(shared),
                Err(obstacle) => found.obstacles.push((id, obstacle)),
            }
        }
        for (tick, reader) in finder.value_readers() {
            match finder.tick(tick) {
                Ok(shared) => found.ticks.push(shared),
                Err(obstacle) => found.obstacles.push((reader, obstacle)),
            }
        }
        found
    }

    /// Returns the barriers that plans can use under the settings of `view`, at most one for each `scan`.
    pub(super) fn usable(&self, view: View<'_>, types: Types<'_>) -> Self {
        let ticks = self.ticks.iter().filter(|tick| can_sequence(view, types, &tick.rare));
        let scans = self.scans.chunk_by(|one, other| one.scan == other.scan).filter_map(|all| first_usable(view, all));
        let (obstacles, rates) = (self.obstacles.clone(), self.rates.clone());
        Self { scans: scans.collect(), ticks: ticks.cloned().collect(), obstacles, rates }
    }

    /// Retries the scans whose input class had no `union`, because the algebraic rules may have added one.
    pub(super) fn with_derived_unions(&self, finder: &Finder<'_>, observed: &ObservedOrders) -> Self {
        let mut all = Self { obstacles: Vec::new(), ..self.clone() };
        for (id, obstacle) in self.obstacles.iter().copied() {
            match if obstacle == Obstacle::NoUnion { finder.scan(id, &observed) } else { Err(obstacle) } {
                Ok(found) => all.scans.extend(first_usable(finder.view, &found)),
                Err(obstacle) => all.obstacles.push((id, obstacle)),
            }
        }
        all
    }

    /// Lists the usable barriers that other ticks have at the rates of `finder`.
    pub(super) fn further_ticks(&self, finder: &Finder<'_>) -> Vec<SharedTick> {
        let unshared = finder.value_readers().filter(|(tick, _)| self.shared_tick(*tick).is_none());
        let found = unshared.filter_map(|(tick, _)| finder.tick(tick).ok());
        found.filter(|tick| can_sequence(finder.view, finder.types, &tick.rare)).collect()
    }

    /// Returns whether no `scan` or tick can have a barrier.
    pub fn is_empty(&self) -> bool {
        self.scans.is_empty() && self.ticks.is_empty()
    }

    /// Returns the barrier of the scan that yields `stream`.
    pub(crate) fn shared_scan(&self, view: View<'_>, stream: Id) -> Option<&SharedScan> {
        self.scans.iter().find(|scan| view.is_class_of(scan.scan, stream))
    }

    /// Returns the barrier of a tick.
    pub(crate) fn shared_tick(&self, tick: TickId) -> Option<&SharedTick> {
        self.ticks.iter().find(|shared| shared.tick == tick)
    }
}

fn require(holds: bool, otherwise: Obstacle) -> Result<(), Obstacle> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// The conditions of barriers, evaluated on an encoded program at predicted rates.
pub(super) struct Finder<'a> {
    view: View<'a>,
    types: Types<'a>,
    delivery: &'a Delivery,
    siblings: &'a Siblings,
    program: &'a Program,
    streams: &'a [Stream],
    lineage: &'a Memo,
    readers: Vec<Vec<OperatorId>>,
    rate: &'a dyn Fn(OperatorId) -> f64,
}

impl<'a> Finder<'a> {
    pub(super) fn new(
        view: View<'a>,
        types: Types<'a>,
        delivery: &'a Delivery,
        siblings: &'a Siblings,
        rate: &'a dyn Fn(OperatorId) -> f64,
    ) -> Self {
        let (program, streams, lineage) = (view.program(), view.streams(), &view.graph.analysis.lineage);
        Self { view, types, delivery, siblings, program, streams, lineage, readers: program.consumers(), rate }
    }

    fn op(&self, id: OperatorId) -> &Op {
        &self.program.operator(id).op
    }

    fn inputs(&self, id: OperatorId) -> &[OperatorId] {
        &self.program.operator(id).inputs
    }

    fn has_one_reader(&self, id: OperatorId) -> bool {
        self.readers[id.index()].len() == 1
    }
}

/// Returns the first of a scan's barriers that plans can use.
///
/// A barrier that needs new code remains if there is no other, so that the rule reports the reason.
fn first_usable(view: View<'_>, all: &[SharedScan]) -> Option<SharedScan> {
    all.iter().min_by_key(|it| view.keeps_closures && it.needs_new_code()).cloned()
}
