//! The delivery promises: each sender's order is kept, watermarks stay behind their data, `source_iter` comes first, the results of
//! one element stay together, and synced results wait for all state that their input reaches.
//!
//! Equal terms do not show any of these, because a term has no order between senders and none between two streams. So the checker
//! finds in the source what relies on them, and follows the same elements through the plan.

mod bundles;
pub(super) mod claims;
mod commits;
mod forks;
mod items;
mod key_order;
mod senders;
mod siblings;

use super::{Keys, Placing};
use crate::asserted_facts::Same;
use crate::encode::View;
use crate::kernel::terms::TermId;
use crate::operators::any_aggregate;
use std::collections::BTreeSet;
use suki_ir::reach::reached;
use suki_ir::{Op, OperatorId, Order, Shape};

/// The class of each operator's term, in the source and in the plan. Empty if the programs have no terms.
#[derive(Default)]
pub struct Classes {
    source: Vec<TermId>,
    plan: Vec<TermId>,
    /// The classes of both programs without regard to order.
    bags: [Vec<TermId>; 2],
}

impl Classes {
    /// Looks up the classes under the equalities that the certificate proves.
    pub fn of(same: &mut Same<'_>) -> Self {
        let [source, plan] =
            [same.logic, same.planned].map(|side| side.terms.iter().map(|term| same.classes.class(*term)).collect());
        let bags = [same.logic, same.planned].map(|side| side.terms.iter().map(|term| same.bag(*term)).collect());
        Self { source, plan, bags }
    }

    fn are_equal_bags(&self, written: OperatorId, planned: OperatorId) -> bool {
        self.bags[0].get(written.index()).is_some_and(|class| self.bags[1].get(planned.index()) == Some(class))
    }

    fn are_equal(&self, written: OperatorId, planned: OperatorId) -> bool {
        self.source.get(written.index()).is_some_and(|class| self.plan.get(planned.index()) == Some(class))
    }
}

/// An operator of the plan that breaks a promise, with the reason.
type Broken = (OperatorId, String);

/// The effect of an operator on the order and the timing of elements.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Flow {
    /// Elements of clients, in the order of each.
    Input,
    /// The items of a `source_iter`.
    Items,
    /// The records of a log, in the order in which they were written.
    Recover,
    /// Handles each element by itself, and keeps the order.
    Each,
    /// Like `Each`, and shows the elements to people.
    Inspect,
    /// Like `Each`, after a wait for the disk.
    Log,
    /// A running value, whose snapshots show which elements it has seen.
    Running,
    /// A hop.
    Hop,
    /// A move.
    Move,
    /// `arrival_order`.
    Choice,
    /// `scan`.
    Scan,
    /// Any other operator whose result depends on the order of its input.
    Sequence,
    /// `batch` or `snapshot`.
    Entry,
    /// An output.
    Output,
    /// `unordered`.
    Unordered,
    /// `union`.
    Union,
    /// Pairs of two inputs.
    Pairs,
    /// Pairs of two inputs, and a watermark.
    PairsUntil,
    /// Votes, and a watermark.
    VotesUntil,
    /// Neither keeps an order outside ticks nor depends on timing.
    Other,
}

fn flow(op: &Op) -> Flow {
    match op {
        Op::Input { .. } => Flow::Input,
        Op::SourceIter { .. } => Flow::Items,
        Op::Recover { .. } | Op::RecoverPart { .. } => Flow::Recover,
        Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::FlatMap(_) | Op::KeyBy(_) | Op::Ready => Flow::Each,
        Op::Inspect(_) => Flow::Inspect,
        Op::PersistTo { .. } => Flow::Log,
        any_aggregate!() => Flow::Running,
        Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => Flow::Hop,
        Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => Flow::Move,
        Op::ArrivalOrder => Flow::Choice,
        Op::Scan { .. } => Flow::Scan,
        Op::Deal { .. } | Op::Enumerate | Op::First | Op::Last => Flow::Sequence,
        Op::Batch(_) | Op::Snapshot(_) => Flow::Entry,
        Op::Output { .. } => Flow::Output,
        Op::Unordered => Flow::Unordered,
        Op::Union => Flow::Union,
        Op::Join { until: None } | Op::CrossProduct => Flow::Pairs,
        Op::Join { until: Some(_) } => Flow::PairsUntil,
        Op::Quorum { until: Some(_), .. } => Flow::VotesUntil,
        Op::Interval { .. } | Op::Random { .. } | Op::Values | Op::Keys | Op::Entries => Flow::Other,
        Op::Read { .. } | Op::Write(_) | Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } => {
            Flow::Other
        }
        Op::Quorum { until: None, .. } | Op::Unique | Op::Merge => Flow::Other,
        Op::AllTicks | Op::AllTicksAtomic | Op::EndAtomic | Op::FirstTick(_) | Op::Persist | Op::Sort => Flow::Other,
        Op::Delta | Op::AntiJoin | Op::UnwrapOr | Op::DeferTick { .. } | Op::CrossSingleton => Flow::Other,
        Op::FilterIfSome | Op::FilterIfNone | Op::Members { .. } | Op::Barrier(_) => Flow::Other,
    }
}

impl Flow {
    fn has_watermark(self) -> bool {
        matches!(self, Flow::PairsUntil | Flow::VotesUntil)
    }

    fn is_channel(self) -> bool {
        matches!(self, Flow::Hop | Flow::Move)
    }
}

/// A program with the readers of each stream.
struct Graph<'a> {
    view: &'a View<'a>,
    readers: Vec<Vec<OperatorId>>,
}

impl<'a> Graph<'a> {
    fn of(view: &'a View<'a>) -> Self {
        Self { view, readers: view.program.consumers() }
    }

    fn ids(&self) -> impl Iterator<Item = OperatorId> + use<'a> {
        self.view.program.operator_ids()
    }

    fn op(&self, id: OperatorId) -> &'a Op {
        &self.view.program.operator(id).op
    }

    fn flow(&self, id: OperatorId) -> Flow {
        flow(self.op(id))
    }

    fn inputs(&self, id: OperatorId) -> &'a [OperatorId] {
        &self.view.program.operator(id).inputs
    }

    /// Returns the `persist_to` of the log that `id` recovers.
    fn writer(&self, id: OperatorId) -> Option<OperatorId> {
        suki_ir::dataflow::writer(self.view.program, self.view.streams, id)
    }

    /// Returns whether an operator fixes the order in which its elements arrive: an `arrival_order` or a sink.
    fn fixes_order(&self, id: OperatorId) -> bool {
        self.flow(id) == Flow::Choice || suki_ir::connectors::is_write(self.op(id))
    }

    /// Lists the inputs that are in the operator's own fault domain.
    fn local_inputs(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        self.inputs(id).iter().copied().filter(move |_| self.flow(id) != Flow::Hop)
    }

    /// Lists the readers whose results stay in the fault domain of the stream.
    fn local_readers(&self, id: OperatorId) -> impl Iterator<Item = OperatorId> {
        self.readers[id.index()].iter().copied().filter(|reader| self.flow(*reader) != Flow::Hop)
    }

    /// Returns whether no element of `fork` passes both of two readers.
    fn are_exclusive(&self, keys: &Keys<'_>, fork: OperatorId, [one, other]: [OperatorId; 2]) -> bool {
        keys.are_exclusive(&self.view.streams[fork.index()].element, self.op(one), self.op(other))
    }

    fn is_outside_ticks(&self, id: OperatorId) -> bool {
        self.view.streams[id.index()].group().is_none()
    }

    fn is_ordered(&self, id: OperatorId) -> bool {
        let stream = &self.view.streams[id.index()];
        stream.order != Order::None && !stream.shape.is_running()
    }

    /// Whether the result has the order of the only input.
    fn keeps_order(&self, id: OperatorId) -> bool {
        let flow = self.flow(id);
        let keeps = matches!(flow, Flow::Each | Flow::Inspect | Flow::Log | Flow::Running) || flow.is_channel();
        keeps && self.is_outside_ticks(id)
    }
}

/// Returns the streams of the source that carry recovered elements or the items of a `source_iter`.
pub fn first_elements(source: &View<'_>) -> BTreeSet<OperatorId> {
    items::first(&Graph::of(source))
}

/// Returns the ends and the streams of each bundle of the source: paths from one stream that must stay in step.
pub fn synchronized_paths(source: &View<'_>) -> Vec<(Vec<OperatorId>, BTreeSet<OperatorId>)> {
    let source = Graph::of(source);
    let bundles = bundles::of(&source, &senders::in_order(&source));
    bundles.into_iter().map(|bundle| (bundle.ends, bundle.streams)).collect()
}

/// Returns the streams of the source whose order, in total or for each sender, can change a result.
pub(super) fn read_in_order(source: &View<'_>) -> BTreeSet<OperatorId> {
    let bundled = synchronized_paths(source).into_iter().flat_map(|(_, streams)| streams);
    senders::read(&Graph::of(source), bundled)
}

impl Placing<'_> {
    /// Returns the operators of the plan that break a delivery promise of the source.
    ///
    /// `shared` has the operators behind barriers.
    pub(super) fn broken_promises(
        &self,
        logic: &View<'_>,
        classes: &Classes,
        shared: &BTreeSet<OperatorId>,
    ) -> Vec<Broken> {
        if logic.program == self.view.program {
            return Vec::new();
        }
        let (source, plan) = (Graph::of(logic), Graph::of(self.view));
        let senders = senders::in_order(&source);
        let mut broken = items::overtaken(&plan);
        broken.extend(items::out_of_log_order(&plan));
        broken.extend(items::reversed(&plan));
        broken.extend(items::renumbered(&plan));
        broken.extend(forks::reordered(&source, &plan));
        let mut forks = Vec::new();
        for bundle in bundles::of(&source, &senders) {
            for ends in bundle.ends_in(&plan, classes) {
                match bundle.follow((&source, &plan), classes, ends) {
                    Ok(roots) => forks.extend(roots),
                    Err(found) => broken.push(found),
                }
            }
        }
        let read = senders::read(&source, forks.iter().map(|(written, _)| *written));
        let chosen = plan.ids().filter(|id| matches!(plan.flow(*id), Flow::Choice | Flow::Entry)).filter_map(|id| {
            let origin = self.view.origins[id.index()]
                .filter(|origin| source.flow(*origin) == Flow::Entry || read.contains(origin))?;
            let is_keyed = plan.flow(id) == Flow::Choice && self.stream(id).shape == Shape::Keyed;
            Some((*source.inputs(origin).first()?, *plan.inputs(id).first()?, is_keyed))
        });
        let forks = forks.into_iter().map(|(written, planned)| (written, planned, false));
        let streams = chosen.chain(forks).filter(|(written, ..)| senders.contains(written));
        broken.extend(streams.filter_map(|(_, planned, is_keyed)| self.keeps_senders(&plan, planned, is_keyed).err()));
        broken.extend(self.lost_key_orders(&source, &plan, classes));
        broken.extend(commits::uncovered(&source, &plan, classes, &self.keys));
        if broken.is_empty() {
            broken = siblings::separated(&source, &plan, classes, self, shared);
        }
        broken.sort();
        broken.dedup();
        broken
    }
}
