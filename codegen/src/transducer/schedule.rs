//! The order of evaluation in a tick: strata, fixed at compile time.
//!
//! A singleton is ready one stratum after all of its inputs. An operator that reads it runs in that stratum or later,
//! as late as its readers allow. A stream that is needed in a later stratum than it is made in is buffered.
//!
//! The new elements of a history are an exception: they are pushed to their readers at once, whatever stratum those have. They become an
//! ordinary stream only at a `delta`, which may therefore run in any stratum from the first on.

use super::demand::Demand;
use super::pipeline::leaves_tick;
use crate::plan::Plan;
use std::collections::{BTreeMap, BTreeSet};
use suki_ir::dataflow::Edge;
use suki_ir::{Kind, LocationId, Op, OperatorId, TickId};
use suki_physical::Evaluation;

/// The schedule of one tick.
pub(super) struct Schedule {
    /// The tick's operators at this location, in dependency order.
    pub order: Vec<OperatorId>,
    /// The stratum in which a stream is made.
    stratum: BTreeMap<OperatorId, usize>,
    /// The stratum from which a singleton or optional can be read.
    ready: BTreeMap<OperatorId, usize>,
    /// Streams that are buffered for all readers.
    buffered: BTreeSet<OperatorId>,
    /// Streams whose elements reach a join of two logs in the same stratum.
    reaches_join: BTreeSet<OperatorId>,
    /// Readers that need no pushed elements.
    pub demand: Demand,
}

impl Schedule {
    pub fn of(plan: &Plan, at: LocationId, tick: TickId) -> Self {
        let here = |id: &OperatorId| plan.at(*id) == at && plan.clock(*id) == Some(tick);
        let order: Vec<OperatorId> = plan.order().filter(here).collect();
        let demand = Demand::of(plan, &order);
        let (stratum, ready, buffered, reaches_join) = Default::default();
        let mut schedule = Schedule { order, stratum, ready, buffered, reaches_join, demand };
        for id in schedule.order.clone() {
            schedule.early(plan, id);
        }
        for id in schedule.order.clone().into_iter().rev() {
            schedule.late(plan, id);
        }
        schedule
    }

    /// Returns whether a `delta` needs a buffer only because it runs early. No release stores that buffer with the state.
    pub(crate) fn waits_only_if_early(&self, plan: &Plan, id: OperatorId) -> bool {
        let waits = |edge: &Edge| self.is_later(plan, *edge, self.stratum.get(&id));
        runs_early(plan, id) && !plan.edges(id).iter().any(waits)
    }

    /// Computes the first possible stratum.
    fn early(&mut self, plan: &Plan, id: OperatorId) {
        let op = plan.op(id);
        let waits = !matches!(op, Op::Batch(_) | Op::DeferTick { .. } | Op::Snapshot(_));
        let inputs = plan.operator(id).inputs.iter().enumerate().filter(|_| waits);
        let earliest = inputs.map(|(position, input)| {
            let made = self.ready.get(input).or_else(|| self.stratum.get(input)).copied().unwrap_or(0);
            made + pause(plan, Edge { reader: id, position })
        });
        let earliest = earliest.max().unwrap_or(0);
        if plan.is_value(id) {
            self.ready.insert(id, earliest);
        } else {
            self.stratum.insert(id, earliest);
            if !waits || is_group(plan, id) || matches!(op, Op::Sort) || unpacks(plan, id) {
                self.buffered.insert(id);
            }
        }
    }

    /// Moves the operator to the last stratum that its readers allow.
    fn late(&mut self, plan: &Plan, id: OperatorId) {
        let Some(early) = self.stratum.get(&id).copied() else { return };
        if self.buffered.contains(&id) && !matches!(plan.op(id), Op::Sort) {
            return;
        }
        let readers = plan.edges(id).iter().filter(|edge| !self.demand.is_idle(**edge));
        let wanted = readers.filter_map(|edge| self.deadline(plan, *edge)).min();
        self.stratum.insert(id, wanted.unwrap_or(early).max(early));
        let grows = |id| joins_new_pairs(plan, id);
        let reaches_join = |edge: &Edge| {
            !self.is_cut(plan, id, *edge) && (grows(edge.reader) || self.reaches_join.contains(&edge.reader))
        };
        let reaches_join = plan.edges(id).iter().any(reaches_join);
        // The code after a join of two logs is repeated for each argument: without a buffer, joins in a row would double
        // it each time.
        let several = matches!(plan.op(id), Op::Union) || (grows(id) && reaches_join);
        if several && !self.is_short(plan, id) {
            self.buffered.insert(id);
        } else if reaches_join {
            self.reaches_join.insert(id);
        }
    }

    /// The stratum in which a reader needs its elements; none if any will do.
    fn deadline(&self, plan: &Plan, edge: Edge) -> Option<usize> {
        let reader = edge.reader;
        if leaves_tick(plan.op(reader)) || matches!(plan.op(reader), Op::DeferTick { .. }) {
            return None;
        }
        let own = self.ready.get(&reader).or_else(|| self.stratum.get(&reader)).copied();
        own.map(|own| own.saturating_sub(pause(plan, edge)))
    }

    /// Whether the code after the stream is short enough to be repeated for each argument of a union.
    fn is_short(&self, plan: &Plan, id: OperatorId) -> bool {
        plan.edges(id).iter().all(|edge| match plan.op(edge.reader) {
            Op::Persist => plan.edges(edge.reader).iter().all(|next| !self.is_cut(plan, edge.reader, *next)),
            Op::AllTicks | Op::AllTicksAtomic | Op::DeferTick { .. } => true,
            Op::Union => !self.buffered.contains(&edge.reader) && plan.edges(id).len() == 1,
            _ => is_accumulator(plan, edge.reader) || self.stratum.get(&edge.reader) > self.stratum.get(&id),
        })
    }

    /// Whether a reader gets the elements of a stream in a later stratum.
    pub fn is_cut(&self, plan: &Plan, id: OperatorId, edge: Edge) -> bool {
        if self.buffered.contains(&id) {
            return true;
        }
        if matches!(plan.op(id), Op::Persist) {
            return !plan.ticks.accepts_new(edge);
        }
        self.is_later(plan, edge, if runs_early(plan, id) { Some(&0) } else { self.stratum.get(&id) })
    }

    /// Returns whether a reader must not get its elements in this `stratum`, but in a later one.
    fn is_later(&self, plan: &Plan, edge: Edge, stratum: Option<&usize>) -> bool {
        self.deadline(plan, edge) > stratum.copied() && plan.ticks[edge.reader].build_side != Some(edge.position)
    }

    /// The stratum in which a buffered stream is passed to a reader.
    pub fn due(&self, plan: &Plan, id: OperatorId, edge: Edge) -> usize {
        let own = self.stratum.get(&id).copied().unwrap_or(0);
        self.deadline(plan, edge).unwrap_or(own).max(own)
    }

    /// Whether elements of the stream are pushed in this tick.
    pub fn has(&self, id: OperatorId) -> bool {
        self.stratum.contains_key(&id)
    }

    /// The stratum from which a singleton or optional can be read.
    pub(crate) fn ready_at(&self, id: OperatorId) -> Option<usize> {
        self.ready.get(&id).copied()
    }

    /// Returns the first stratum in which the result of an operator exists, whether it is a value or a stream.
    pub(crate) fn available_at(&self, id: OperatorId) -> Option<usize> {
        self.ready.get(&id).or_else(|| self.stratum.get(&id)).copied()
    }

    /// The last stratum with any work.
    pub fn last(&self) -> usize {
        self.stratum.values().chain(self.ready.values()).copied().max().unwrap_or(0)
    }
}

/// Returns the number of strata between an input and its reader: 1 if the input must be complete. A sort needs none, because it
/// reads its buffer after the code that fills it in the same stratum.
fn pause(plan: &Plan, Edge { reader, position }: Edge) -> usize {
    usize::from(plan.ticks[reader].build_side == Some(position) && plan.evaluation(reader) != Evaluation::Sort)
}

/// Returns whether an operator is a `delta` that gets the new elements of a history.
fn runs_early(plan: &Plan, id: OperatorId) -> bool {
    plan.evaluation(id) == Evaluation::Delta && plan.is_incremental(id)
}

/// Returns whether an operator emits only the new pairs of two append-only streams.
pub(super) fn joins_new_pairs(plan: &Plan, id: OperatorId) -> bool {
    plan.evaluation(id) == Evaluation::Join && plan.ticks[id].emits_new
}

/// Whether an operator computes one value from all elements.
pub(super) fn is_accumulator(plan: &Plan, id: OperatorId) -> bool {
    plan.is_value(id) && plan.evaluation(id) == Evaluation::Accumulate
}

/// Whether an operator makes a stream of one value.
pub(super) fn unpacks(plan: &Plan, id: OperatorId) -> bool {
    matches!(plan.op(id), Op::FlatMap(_)) && plan.is_value(plan.input(id, 0))
}

/// Whether an operator computes one value for each key.
pub(super) fn is_group(plan: &Plan, id: OperatorId) -> bool {
    plan.op(id).kind() == Kind::Aggregate && plan.is_keyed(id)
}

/// Whether an operator works differently inside ticks.
pub(super) fn is_special(op: &Op) -> bool {
    op.kind() == Kind::Aggregate || matches!(op, Op::CrossProduct | Op::Join { .. } | Op::Unique)
}
