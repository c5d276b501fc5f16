//! The guarantees of each stream: which elements stay in order, which arrive one by one, and what a crash leaves.
//!
//! [`Order::None`] says only that a stream is no sequence. It may still have an order for each sender or for each key, and an
//! `arrival_order` of it is then not free to choose. [`Guarantees::of`] derives these properties in one forward pass, from the table
//! in `transfer`. A rule names its [`Disturbance`], and [`Guarantees::tolerates`] decides.
//!
//! The table also has the effect of each operator on unique keys. `check::key` evaluates that column, because warnings need it before
//! a program is known to be valid.
//!
//! The certificate checker does not trust this pass. It validates the results that it uses, operator by operator.

pub(crate) mod transfer;

use crate::reach::propagate;
use crate::{Kind, LocationId, LocationKind, Op, OperatorId, Order, Program, Stream, combiner, key_order, packing};
use std::collections::BTreeSet;
pub use transfer::Results;
use transfer::{GapEffect, OrderEffect, Transfer};

/// The guarantees of one stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Guarantee {
    /// The order of the whole stream, or of each key of a keyed stream.
    pub order: Order,
    /// True if the elements of each client, member or partition are in order.
    pub by_sender: bool,
    /// True if the elements of each key of an `ordered_by` are in order.
    pub by_key: bool,
    /// True if no path from the last channel, log or `unordered` yields several elements for one. Two paths may still yield one each.
    pub is_one_by_one: bool,
    /// True if the stream may begin with results of a `source_iter`, which no other element can precede.
    pub has_items: bool,
    /// The `arrival_order` that could have put any element of this sequence first. Behind a `scan`, that holds only for elements that
    /// access different entries.
    pub free_order: Option<OperatorId>,
}

/// A way in which a rule changes the delivery of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Disturbance {
    /// Each element may be delayed separately, as by a lock.
    Overtaking,
    /// A crash may leave other elements of a sequence than a prefix, as when several partitions send or log it.
    Gaps,
    /// The elements may be handled in any order. Unlike [`Self::Overtaking`], this leaves it to the rule to keep siblings together.
    Reordering,
}

/// The guarantees of all streams of a program.
#[derive(Clone, Debug)]
pub struct Guarantees(Vec<Guarantee>);

impl Guarantees {
    /// Analyzes a program without errors, whose operators yield `streams`.
    ///
    /// `has_one_result` returns whether a `flat_map` or `scan` is known to yield at most one result for each element.
    pub fn of(program: &Program, streams: &[Stream], has_one_result: &dyn Fn(&Op) -> bool) -> Self {
        let pass = Pass { program, streams, has_one_result, restarting: restarting(program) };
        let unknown = |it: &Stream| Guarantee {
            order: it.order,
            by_sender: false,
            by_key: false,
            is_one_by_one: false,
            has_items: false,
            free_order: None,
        };
        let mut found = Vec::from_iter(streams.iter().map(unknown));
        // An operator is visited again only if it depends on a later one, as on a cycle.
        propagate(&Vec::from_iter(program.operator_ids()), &program.consumers(), |id| {
            let derived = pass.derive(id, &found);
            std::mem::replace(&mut found[id.index()], derived) != derived
        });
        Self(found)
    }

    /// Returns whether the operators up to `stream` allow a disturbance. Its readers may have conditions of their own.
    pub fn tolerates(&self, stream: OperatorId, disturbance: Disturbance) -> bool {
        let Guarantee { order, by_sender, by_key, is_one_by_one, free_order, .. } = self[stream];
        match disturbance {
            Disturbance::Reordering => order == Order::None && !by_sender && !by_key,
            Disturbance::Overtaking => self.tolerates(stream, Disturbance::Reordering) && is_one_by_one,
            Disturbance::Gaps => order != Order::Total || free_order.is_some(),
        }
    }
}

impl std::ops::Index<OperatorId> for Guarantees {
    type Output = Guarantee;

    fn index(&self, stream: OperatorId) -> &Guarantee {
        &self.0[stream.index()]
    }
}

/// Returns the locations that can restart without their state, and may then emit their earlier results again.
pub fn restarting(program: &Program) -> BTreeSet<LocationId> {
    let recovering = program.operators.iter().filter_map(|operator| Some(operator.op.recovers()?.1));
    let forgetting = program.location_ids().filter(|at| program.rejoins(*at) || program.is_lazy(*at));
    // The checks call this for malformed programs too.
    recovering
        .chain(forgetting)
        .filter(|at| at.index() < program.locations.len())
        .map(|at| program.root_of(at))
        .collect()
}

/// Returns the results of one element at `op`, which yields `stream`.
pub fn results(op: &Op, stream: &Stream) -> Results {
    // A tick emits its whole batch at once, whatever its order is.
    if *op == Op::Unordered && stream.group().is_some() { Results::Collective } else { Transfer::of(op).results }
}

/// Returns whether `op`, which yields `stream`, keeps the order of each sender and of each key.
pub(crate) fn keeps_order(op: &Op, stream: &Stream) -> bool {
    is_outside_ticks(stream) && Transfer::of(op).order == OrderEffect::Kept
}

/// Returns whether `channel` is a `send` or `gather` by which each of several partitions sends a sequence, outside scopes.
///
/// The result has no order as a whole, but each partition counts as a sender.
pub fn collects_sequences(program: &Program, streams: &[Stream], channel: OperatorId) -> bool {
    let operator = program.operator(channel);
    matches!(operator.op, Op::Send { .. } | Op::Gather { .. })
        && streams[channel.index()].order == Order::None
        && operator.inputs.iter().map(|input| &streams[input.index()]).any(|sent| {
            sent.order == Order::Total && sent.scope.is_none() && !sent.shape.is_running() && program.parts(sent.at) > 1
        })
}

fn is_outside_ticks(stream: &Stream) -> bool {
    stream.group().or(stream.scope).is_none()
}

struct Pass<'a> {
    program: &'a Program,
    streams: &'a [Stream],
    has_one_result: &'a dyn Fn(&Op) -> bool,
    restarting: BTreeSet<LocationId>,
}

impl Pass<'_> {
    /// Derives the guarantees of an operator's stream from those of its inputs.
    fn derive(&self, id: OperatorId, known: &[Guarantee]) -> Guarantee {
        let (operator, stream) = (self.program.operator(id), &self.streams[id.index()]);
        let (op, transfer) = (&operator.op, Transfer::of(&operator.op));
        let inputs = || operator.inputs.iter().map(|input| known[input.index()]);
        let (by_sender, by_key) = match transfer.order {
            OrderEffect::Clients => (true, false),
            OrderEffect::Kept if is_outside_ticks(stream) => {
                (inputs().any(|it| it.by_sender), inputs().any(|it| it.by_key))
            }
            OrderEffect::Merged => (false, inputs().any(|it| it.by_key)),
            OrderEffect::Kept | OrderEffect::Lost => (false, false),
        };
        let is_one_by_one = match transfer.results {
            Results::Separated => is_outside_ticks(stream),
            Results::AtMostOne => inputs().all(|it| it.is_one_by_one),
            Results::ByClosure | Results::Pairs | Results::Collective => false,
        };
        let has_items = match transfer.results {
            Results::AtMostOne | Results::ByClosure => inputs().any(|it| it.has_items),
            Results::Separated => *op == Op::Unordered && inputs().any(|it| it.has_items),
            // A pair exists at the start only if both of its halves do.
            Results::Pairs => inputs().take(2).all(|it| it.has_items),
            Results::Collective => matches!(op, Op::SourceIter { .. }),
        };
        let input = inputs().next().filter(|_| stream.order == Order::Total && is_outside_ticks(stream));
        let free_order = input.and_then(|input| match transfer.gaps {
            // The order of each sender is guaranteed only at a state, and there only for each of its keys.
            GapEffect::Chosen if input.order == Order::None => (!input.by_key && !input.has_items).then_some(id),
            GapEffect::Chosen | GapEffect::Free => input.free_order.filter(|_| {
                (transfer.results != Results::ByClosure || (self.has_one_result)(op)) && !self.outlasts_crash(id)
            }),
            GapEffect::Fixed => None,
        });
        Guarantee {
            order: stream.order,
            by_sender: by_sender || self.merges_sequences(id),
            by_key: by_key || key_order::start(self.program, id).is_some(),
            is_one_by_one,
            has_items,
            free_order,
        }
    }

    /// Returns whether `id` is a network operator with an end that restarts, whose log could contradict another order.
    fn outlasts_crash(&self, id: OperatorId) -> bool {
        let operator = self.program.operator(id);
        let restarts = |end: &OperatorId| self.restarting.contains(&self.program.root_of(self.streams[end.index()].at));
        operator.op.kind() == Kind::Hop && operator.inputs.iter().chain([&id]).any(restarts)
    }

    /// Returns whether each member or partition contributes a sequence to the stream of `id`, and so counts as a sender.
    fn merges_sequences(&self, id: OperatorId) -> bool {
        let Self { program, streams, .. } = *self;
        let is_sequence_of_member = |input: &OperatorId| {
            let Stream { at, order, shape, .. } = streams[input.index()];
            let is_member = matches!(program.location(program.root_of(at)).kind, LocationKind::Cluster { .. });
            is_member && order != Order::None && !shape.is_running()
        };
        let (operator, is_bag) = (program.operator(id), streams[id.index()].order == Order::None);
        is_bag && (combiner::is_exit(program, streams, id) || packing::is_exit(program, streams, id))
            || operator.op.kind() == Kind::Hop && operator.inputs.iter().any(is_sequence_of_member)
            || collects_sequences(program, streams, id)
    }
}
