//! Barriers for a tick whose frequent elements read values that depend only on rare inputs, or on one maximum.

use super::{Finder, Obstacle, require};
use crate::analyses::reached;
use crate::limits::SHARED_SOURCES_MAX;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::{Kind, Op, OperatorId, Order, Program, Shape, TickId, Ty};

/// The role of a stream in such a tick.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flow {
    /// Partitioned, and empty in a tick without frequent elements.
    Fresh,
    /// Partitioned, and may depend on earlier ticks.
    Kept,
    /// Partitioned in any way, because it only leads to the shared maximum.
    Candidates,
    /// The rare events of this tick.
    Events,
    /// The rare events of all ticks so far.
    History,
    /// A shared value.
    Value,
}

impl Flow {
    pub fn is_shared(self) -> bool {
        matches!(self, Flow::Events | Flow::History | Flow::Value)
    }
}

/// A tick whose partitions can share a value.
#[derive(Clone, Debug)]
pub(crate) struct SharedTick {
    pub tick: TickId,
    /// The first shared operators: each a `batch` or a `snapshot`, or only the `max`.
    pub sources: Vec<OperatorId>,
    /// The rare events of each source, outside the tick; empty for a maximum.
    pub rare: Vec<OperatorId>,
    /// The running values of these events that the sources take snapshots of.
    pub running: Vec<OperatorId>,
    /// The operators of the group, and its exits.
    pub flows: BTreeMap<OperatorId, Flow>,
    /// The operators that depend only on the rare events.
    pub copied: BTreeSet<OperatorId>,
    /// True if the partitioned streams have state or are combined with one another, so that they need a key.
    pub has_keys: bool,
}

/// Returns whether an operator reads a value beside a stream.
fn reads_value(op: &Op) -> bool {
    matches!(op, Op::CrossSingleton | Op::FilterIfSome | Op::FilterIfNone)
}

impl Finder<'_> {
    /// Lists the ticks that read a value beside a stream, each with the first operator that does.
    pub(super) fn value_readers(&self) -> impl Iterator<Item = (TickId, OperatorId)> {
        (0..self.program.ticks.len()).map(TickId::new).filter_map(|tick| {
            let is_reader =
                |id: &OperatorId| self.streams[id.index()].group() == Some(tick) && reads_value(self.op(*id));
            Some((tick, self.program.operator_ids().find(is_reader)?))
        })
    }

    /// Returns the barrier of a tick that reads a value.
    pub(super) fn tick(&self, tick: TickId) -> Result<SharedTick, Obstacle> {
        let is_inside = |id: &OperatorId| self.streams[id.index()].group() == Some(tick);
        require(!self.view.restarts(self.program.tick(tick).at), Obstacle::Restarts)?;
        let waits = |op: &Op| !matches!(op, Op::Batch(_) | Op::DeferTick { .. }) && op.kind() != Kind::Hop;
        let mut group = suki_ir::dataflow::inputs_first(self.program, waits);
        group.retain(|id| is_inside(id) || self.inputs(*id).iter().any(is_inside));
        let tried = group.iter().map(|source| (*source, self.shared_from(tick, &group, &[*source])));
        // Without a barrier, the obstacle of the rarest source is the one to report.
        let rank = |(source, found): &(OperatorId, Result<SharedTick, Obstacle>)| match found {
            Ok(_) => f64::NEG_INFINITY,
            Err(Obstacle::NothingShared) => f64::INFINITY,
            Err(_) => (self.rate)(self.inputs(*source)[0]),
        };
        let best = tried.min_by(|one, other| rank(one).total_cmp(&rank(other)));
        let found = best.map_or(Err(Obstacle::NothingShared), |(_, found)| found);
        let found = found.or_else(|obstacle| match self.shared_from(tick, &group, &self.value_entries(&group)) {
            Err(Obstacle::NothingShared | Obstacle::Operator(_)) => Err(obstacle),
            found => found,
        })?;
        require(!found.flows.keys().any(|id| self.siblings.is_observer(*id)), Obstacle::Siblings)?;
        // One sender's elements must enter the tick in order, by whichever path.
        let is_apart =
            |end: &OperatorId| found.flows.contains_key(end) && (!found.has_keys || found.sources.contains(end));
        let is_reordered = self.delivery.bundles.iter().flat_map(|bundle| &bundle.ends).any(is_apart);
        let is_sequence = |batch: OperatorId| self.streams[batch.index()].order != Order::None;
        let is_reordered = is_reordered || found.requests(self.program).into_iter().any(is_sequence);
        require(!is_reordered && !self.raises_in_order(&found), Obstacle::OrderedInput).map(|()| found)
    }

    /// Lists the entries of a tick from which the values derive that its operators read.
    fn value_entries(&self, group: &[OperatorId]) -> Vec<OperatorId> {
        let readers = group.iter().filter(|id| reads_value(self.op(**id)));
        let is_entry = |id: OperatorId| matches!(self.op(id), Op::Batch(_) | Op::Snapshot(_));
        let before = reached(readers.map(|id| self.inputs(*id)[1]), |id| {
            if is_entry(id) || self.acts_as_constant(id) { Vec::new() } else { self.inputs(id).to_vec() }
        });
        group.iter().copied().filter(|id| is_entry(*id) && before.contains(id)).collect()
    }

    /// Returns whether the readers of an aggregate cannot observe its input: its step is empty, or it is a singleton that only constant maps
    /// read.
    fn acts_as_constant(&self, id: OperatorId) -> bool {
        let stream = &self.streams[id.index()];
        let is_constant = |reader: &OperatorId| matches!(self.op(*reader), Op::Map(f) if self.lineage.subset().over(&stream.element).is_constant(f.text()));
        self.op(id).is_constant_fold()
            || self.op(id).kind() == Kind::Aggregate
                && stream.shape == Shape::Singleton
                && self.readers[id.index()].iter().all(is_constant)
    }

    /// Returns whether requests that have an order, in total or for each sender, contribute to the shared maximum. A later one could
    /// then read a maximum that lacks an earlier one.
    fn raises_in_order(&self, tick: &SharedTick) -> bool {
        let is_batch = |id: OperatorId| matches!(self.op(id), Op::Batch(_));
        let before = reached(tick.rare.is_empty().then_some(tick.sources[0]), |id| {
            self.inputs(id).iter().copied().filter(|input| tick.flows.contains_key(input) && !is_batch(id)).collect()
        });
        let requests = before.into_iter().filter(|id| is_batch(*id) && tick.flows[id] == Flow::Fresh);
        let is_ordered =
            |id: OperatorId| self.streams[id.index()].order != Order::None || self.delivery.by_sender[id.index()];
        requests.map(|id| self.inputs(id)[0]).any(is_ordered)
    }

    /// Returns a tick with the rare events of `sources`, whose other operators are not classified yet.
    fn with_sources(&self, tick: TickId, sources: &[OperatorId]) -> Result<SharedTick, Obstacle> {
        require((1..=SHARED_SOURCES_MAX).contains(&sources.len()), Obstacle::NothingShared)?;
        let (mut rare, mut running) = (Vec::new(), Vec::new());
        for source in sources.iter().copied() {
            let input = *self.inputs(source).first().ok_or(Obstacle::NothingShared)?;
            let read = &self.streams[input.index()];
            match self.op(source) {
                Op::Batch(_) => rare.push(input),
                Op::Snapshot(_)
                    if matches!(read.shape, Shape::RunningSingleton | Shape::RunningOptional)
                        && read.group().is_none() =>
                {
                    require(self.has_one_reader(input), Obstacle::Operator(source))?;
                    rare.push(self.inputs(input)[0]);
                    running.push(input);
                }
                Op::Max
                    if *self.op(input) == Op::Persist
                        && self.has_one_reader(input)
                        && read.element == Ty::path("u64") => {}
                _ => return Err(Obstacle::NothingShared),
            }
        }
        let copied = sources.iter().copied().filter(|_| !rare.is_empty()).collect();
        Ok(SharedTick {
            tick,
            sources: sources.to_vec(),
            rare,
            running,
            flows: BTreeMap::new(),
            copied,
            has_keys: false,
        })
    }

    /// Classifies the operators of a tick, inputs first, assuming that its shared values derive from `sources`.
    fn shared_from(&self, tick: TickId, group: &[OperatorId], sources: &[OperatorId]) -> Result<SharedTick, Obstacle> {
        let mut found = self.with_sources(tick, sources)?;
        let is_maximum = found.rare.is_empty();
        for id in group.iter().copied() {
            let inside = self.inputs(id).iter().filter(|input| self.streams[input.index()].group() == Some(tick));
            let inputs: Option<Vec<Flow>> = inside.map(|input| found.flows.get(input).copied()).collect();
            let flow = match self.op(id) {
                Op::Batch(_) if sources.contains(&id) => Flow::Events,
                _ if sources.contains(&id) => Flow::Value,
                Op::DeferTick { init: None } => Flow::Kept,
                Op::Persist if is_maximum && self.inputs(sources[0]) == [id] => {
                    inputs.filter(|it| *it == [Flow::Fresh]).map(|_| Flow::Candidates).ok_or(Obstacle::Operator(id))?
                }
                _ => inputs.and_then(|inputs| self.flow(id, &inputs)).ok_or(Obstacle::Operator(id))?,
            };
            found.flows.insert(id, flow);
            if flow.is_shared() && self.inputs(id).iter().all(|input| found.copied.contains(input)) {
                found.copied.insert(id);
            }
        }
        for id in group.iter().rev() {
            let is_candidate = |reader: &OperatorId| found.flows.get(reader) == Some(&Flow::Candidates);
            if self.is_per_element(*id) && self.readers[id.index()].iter().all(is_candidate) && is_maximum {
                found.flows.insert(*id, Flow::Candidates);
            }
        }
        let with = |wanted: Flow| found.flows.iter().filter(move |(_, flow)| **flow == wanted).map(|(id, _)| *id);
        let has_keys = with(Flow::Kept).next().is_some() || !with(Flow::Fresh).all(|id| self.is_per_element(id));
        let is_ordered = |id: OperatorId| self.streams[id.index()].order != Order::None;
        let is_boundary = |id: &OperatorId| matches!(self.op(*id), Op::Batch(_) | Op::AllTicks | Op::EndAtomic);
        let unkeyed = with(Flow::Candidates).chain(with(Flow::Events).filter(|id| !sources.contains(id)));
        let loses_order = unkeyed.chain(with(Flow::Fresh).filter(|_| !has_keys)).filter(is_boundary).any(is_ordered);
        let is_atomic = group.iter().any(|id| *self.op(*id) == Op::AllTicksAtomic);
        let defers_shared = with(Flow::Kept)
            .flat_map(|id| self.inputs(id))
            .any(|id| found.flows.get(id).is_some_and(|it| it.is_shared()));
        let batches = with(Flow::Fresh).filter(|id| matches!(self.op(*id), Op::Batch(_)));
        let is_rare = || {
            found.rare.iter().map(|id| (self.rate)(*id)).sum::<f64>() < batches.map(|id| (self.rate)(id)).sum::<f64>()
        };
        let is_useful = if is_maximum { self.is_epoch(&found) } else { is_rare() };
        let has_other_state = has_keys || sources.len() > 1 || with(Flow::History).next().is_some();
        require(!loses_order, Obstacle::OrderedInput)?;
        require(!(defers_shared || is_atomic && has_other_state), Obstacle::Atomic)?;
        require(is_useful, Obstacle::NotRare)?;
        Ok(SharedTick { has_keys, ..found })
    }

    /// Returns whether a maximum is likely to change seldom: some elements contribute a value, and are themselves checked against it.
    fn is_epoch(&self, tick: &SharedTick) -> bool {
        let has = |id: &OperatorId, flow| tick.flows.get(id) == Some(&flow);
        let reads_value = |id: &OperatorId| self.inputs(*id).get(1).is_some_and(|value| has(value, Flow::Value));
        tick.flows.keys().filter(|id| has(id, Flow::Fresh)).any(|id| {
            let readers = &self.readers[id.index()];
            readers.iter().any(|reader| has(reader, Flow::Candidates)) && readers.iter().any(reads_value)
        })
    }

    /// Returns whether an operator handles each element of its partitioned inputs by itself.
    fn is_per_element(&self, id: OperatorId) -> bool {
        let op = self.op(id);
        op.kind() == Kind::Stateless || matches!(op, Op::Batch(_) | Op::AllTicks) || reads_value(op)
    }

    /// Returns the flow of an operator whose inputs within the tick have the flows `inputs`.
    fn flow(&self, id: OperatorId, inputs: &[Flow]) -> Option<Flow> {
        let (op, shape) = (self.op(id), self.streams[id.index()].shape);
        let is_stage = matches!(op, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::Unordered);
        match inputs {
            [Flow::Events] if is_stage || matches!(op, Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic) => {
                Some(Flow::Events)
            }
            [Flow::Events, Flow::Events] if *op == Op::Union => Some(Flow::Events),
            [Flow::Events] if *op == Op::Persist => Some(Flow::History),
            [Flow::Events] if shape.is_running() => Some(Flow::Value),
            [Flow::History] if is_stage || matches!(op, Op::KeyBy(_)) => Some(Flow::History),
            [Flow::Value] if matches!(op, Op::Values | Op::Keys | Op::Entries) => Some(Flow::History),
            [Flow::History] if op.kind() == Kind::Aggregate || matches!(op, Op::First | Op::Last) => Some(Flow::Value),
            [Flow::Value] if matches!(op, Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::Snapshot(_)) => {
                Some(Flow::Value)
            }
            [Flow::Value, Flow::Value] if reads_value(op) || *op == Op::UnwrapOr => Some(Flow::Value),
            [Flow::Fresh | Flow::Events] if shape == Shape::Singleton && self.acts_as_constant(id) => Some(Flow::Value),
            [Flow::Fresh, Flow::Value] if reads_value(op) => Some(Flow::Fresh),
            _ if inputs.iter().any(|flow| flow.is_shared()) || !matches!(shape, Shape::Collection | Shape::Keyed) => {
                None
            }
            _ if matches!(op, Op::Inspect(_) | Op::AllTicksAtomic) => None,
            _ => {
                let is_fresh = match op {
                    Op::Batch(_) => true,
                    Op::Persist | Op::Delta | Op::Snapshot(_) => false,
                    Op::Union => !inputs.contains(&Flow::Kept),
                    Op::Join { .. } => inputs.contains(&Flow::Fresh),
                    _ => inputs.first() == Some(&Flow::Fresh),
                };
                Some(if is_fresh { Flow::Fresh } else { Flow::Kept })
            }
        }
    }
}

impl SharedTick {
    /// Lists the operators that need no partitioning key.
    pub fn unkeyed(&self) -> impl Iterator<Item = OperatorId> + '_ {
        self.flows.iter().filter(|(_, flow)| !matches!(flow, Flow::Fresh | Flow::Kept)).map(|(id, _)| *id)
    }

    /// Lists the `batch` operators whose elements read the shared value.
    pub fn requests(&self, program: &Program) -> Vec<OperatorId> {
        let is_fresh = |id: &OperatorId| self.flows.get(id) == Some(&Flow::Fresh);
        let inputs = |id: OperatorId| program.operator(id).inputs.iter().copied();
        let reads_value = |id: &OperatorId| inputs(*id).any(|input| self.flows.get(&input) == Some(&Flow::Value));
        let readers = self.flows.keys().copied().filter(is_fresh).filter(reads_value);
        let before = reached(readers, |id| inputs(id).filter(is_fresh).collect());
        before.into_iter().filter(|id| matches!(program.operator(*id).op, Op::Batch(_))).collect()
    }
}
