//! Partial partitioning: a `scan` or tick is partitioned although all of its elements read a shared state that seldom changes.
//!
//! Every partition gets a copy of that state, and a [barrier](suki_ir::barrier) keeps the copies consistent. A barrier is one more way
//! to fill a site, which reads its rare events from the root process. Decoding adds their channel and the operators of the barrier.
//!
//! Rarity depends on predicted rates, so barriers are not part of encoding. [`Encoded::find_barriers`] reads the closure summaries, the
//! observable order and the delivery guarantees of the encoded program, and returns either barriers or an obstacle for each `scan` and tick.
//! The rule offers nothing until [`Encoded::use_barriers`] has been called with that result.

mod obstacle;
mod operands;
mod scan;
mod sequencer;
mod tick;

pub use scan::may_copy_tables;
pub(crate) use scan::planned_division;
pub(crate) use scan::{Results, SharedScan};
#[allow(deprecated)]
pub use scan::{planned_accumulators, planned_keys};
pub(crate) use sequencer::SEQUENCER_PREFIX;
pub use sequencer::is_sequencer;
pub(crate) use tick::{Flow, SharedTick};

use crate::analyses::lineage::Memo;
use crate::analyses::space::{Choice, Site};
use crate::analyses::{Encoded, moved};
use crate::language::Need;
use crate::{Distribution, Logical, Role};
use egg::Id;
use obstacle::Obstacle;
use std::cell::LazyCell;
use suki_ir::{LocationId, Op, OperatorId, Program, Stream, TickId};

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
    rates: Vec<f64>,
}

impl Barriers {
    /// Returns whether no `scan` or tick can have a barrier.
    pub fn is_empty(&self) -> bool {
        self.scans.is_empty() && self.ticks.is_empty()
    }
}

fn require(holds: bool, otherwise: Obstacle) -> Result<(), Obstacle> {
    if holds { Ok(()) } else { Err(otherwise) }
}

/// The conditions of barriers, evaluated on an encoded program at predicted rates.
struct Finder<'a> {
    encoded: &'a Encoded,
    program: &'a Program,
    streams: &'a [Stream],
    lineage: &'a Memo,
    readers: Vec<Vec<OperatorId>>,
    rate: &'a dyn Fn(OperatorId) -> f64,
}

impl<'a> Finder<'a> {
    fn new(encoded: &'a Encoded, rate: &'a dyn Fn(OperatorId) -> f64) -> Self {
        let (program, streams, lineage) = (encoded.program(), encoded.streams(), &encoded.graph.analysis.lineage);
        Self { encoded, program, streams, lineage, readers: program.consumers(), rate }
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

impl Encoded {
    /// Returns the barriers or the obstacle of each `scan`, and of each tick that reads a value. `rate` predicts the elements of a
    /// stream per unit of workload.
    ///
    /// Call this before saturation. The result also serves later encodings of the same program.
    pub fn find_barriers(&self, rate: &dyn Fn(OperatorId) -> f64) -> Barriers {
        let rates = self.program().operator_ids().map(rate).collect();
        let (finder, mut found) = (Finder::new(self, rate), Barriers { rates, ..Barriers::default() });
        for id in self.program().operator_ids().filter(|id| matches!(finder.op(*id), Op::Scan { .. })) {
            match finder.scan(id) {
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

    /// Lets plans use `barriers`, which were found in this program.
    pub fn use_barriers(&mut self, barriers: &Barriers) {
        let ticks = barriers.ticks.iter().filter(|tick| self.can_sequence(&tick.rare));
        let scans = barriers.scans.chunk_by(|one, other| one.scan == other.scan).filter_map(|all| self.usable(all));
        let (obstacles, rates) = (barriers.obstacles.clone(), barriers.rates.clone());
        self.barriers = Barriers { scans: scans.collect(), ticks: ticks.cloned().collect(), obstacles, rates };
    }

    /// Returns the first of a scan's barriers that plans can use.
    ///
    /// A barrier that needs new code remains if there is no other, so that the rule reports the reason.
    fn usable(&self, all: &[SharedScan]) -> Option<SharedScan> {
        let safe = all.iter().filter(|it| !(self.checks_overflow && it.may_overflow) || self.keeps_closures);
        safe.min_by_key(|it| self.keeps_closures && it.needs_new_code()).cloned()
    }

    /// Retries the scans whose input class had no `union`, because the algebraic rules may have added one.
    pub(crate) fn match_derived_unions(&mut self) {
        let rate = |id: OperatorId| self.barriers.rates[id.index()];
        let finder = LazyCell::new(|| Finder::new(self, &rate));
        let (mut scans, mut obstacles) = (Vec::new(), Vec::new());
        for (id, obstacle) in self.barriers.obstacles.iter().copied() {
            match if obstacle == Obstacle::NoUnion { finder.scan(id) } else { Err(obstacle) } {
                Ok(found) => scans.extend(self.usable(&found)),
                Err(obstacle) => obstacles.push((id, obstacle)),
            }
        }
        drop(finder);
        self.barriers.scans.extend(scans);
        self.barriers.obstacles = obstacles;
    }

    /// Adds the barriers of ticks whose shared values change seldom only behind a combiner. `rate` is that of [`Self::find_barriers`].
    pub fn share_partial_results(&mut self, rate: &dyn Fn(OperatorId) -> f64) {
        if self.combiners().is_empty() {
            return;
        }
        let is_combined = |id| self.combiners().iter().any(|it| it.in_place_of(self.program(), id).is_some());
        let rate = |id| if is_combined(id) { 0.0 } else { rate(id) };
        let finder = Finder::new(self, &rate);
        let unshared = finder.value_readers().filter(|(tick, _)| self.shared_tick(*tick).is_none());
        let found = unshared.filter_map(|(tick, _)| finder.tick(tick).ok());
        let found: Vec<SharedTick> = found.filter(|tick| self.can_sequence(&tick.rare)).collect();
        self.barriers.ticks.extend(found);
    }

    /// Returns whether `stream` is the result of the source's operator `id`.
    pub(crate) fn is_class_of(&self, id: OperatorId, stream: Id) -> bool {
        self.classes[id.index()].is_some_and(|class| self.graph.find(class) == self.graph.find(stream))
    }

    /// Lists the streams of rare events of each barrier. A barrier for a maximum has none.
    pub fn rare_events(&self) -> impl Iterator<Item = &[OperatorId]> {
        let Barriers { scans, ticks, .. } = &self.barriers;
        scans.iter().map(|scan| scan.rare.as_slice()).chain(ticks.iter().map(|tick| tick.rare.as_slice()))
    }

    /// Returns the rare events of the barrier behind which `choice` runs a `scan` or a part of a tick, if there is one.
    pub fn barrier_of(&self, site: &Site, choice: &Choice, logical: &Logical) -> Option<&[OperatorId]> {
        let tick = match logical {
            _ if !site.place.role.is_split() => return None,
            Logical::Scan { .. } if choice.rule == NAME => return Some(&self.shared_scan(site.stream)?.rare),
            Logical::Region { tick, .. } => *tick,
            Logical::Project { output } => {
                self.streams()[self.program().operator(*output).inputs[0].index()].group()?
            }
            _ => return None,
        };
        Some(self.shared_tick(tick)?.rare.as_slice())
    }

    /// Returns whether the barrier of the `scan` that yields `stream` gathers partial results.
    pub fn is_gathered(&self, stream: Id) -> bool {
        self.shared_scan(stream).is_some_and(SharedScan::gathers)
    }

    /// Lists the locations at which a barrier may copy all tables of a `scan`, whose elements then need no key.
    pub fn copying_locations(&self) -> impl Iterator<Item = LocationId> {
        self.barriers.scans.iter().filter(|it| it.copies_all_tables()).map(|it| self.streams()[it.scan.index()].at)
    }

    /// Returns whether each partition of a tick computes all of the stream `id`, because it depends only on rare events.
    pub fn is_copied(&self, id: OperatorId) -> bool {
        self.barriers.ticks.iter().any(|tick| tick.copied.contains(&id))
    }

    /// Returns the need for rare events at the root process, if it may send them to all partitions of `role`.
    pub(crate) fn announced(&self, role: Role, stream: Id) -> Option<Need> {
        let copies = self.demand(self.need(role, Distribution::Replicated, self.graph.find(stream)));
        moved(self, &copies, |from| matches!(from, Role::Home(_))).next().map(|offer| offer.needs[0])
    }

    /// Returns the barrier of the scan that yields `stream`.
    pub(crate) fn shared_scan(&self, stream: Id) -> Option<&SharedScan> {
        self.barriers.scans.iter().find(|scan| self.is_class_of(scan.scan, stream))
    }

    /// Returns the barrier of a tick.
    pub(crate) fn shared_tick(&self, tick: TickId) -> Option<&SharedTick> {
        self.barriers.ticks.iter().find(|shared| shared.tick == tick)
    }
}
