//! The effect of each operator on the guarantees of a stream. A new operator does not compile until it has a row here.

use crate::barrier::Step;
use crate::op::builtin_aggregate;
use crate::{Closure, Op, is_enumerate};

/// The effects of one operator.
#[derive(Clone, Copy)]
pub(crate) struct Transfer<'a> {
    pub keys: KeyEffect<'a>,
    pub order: OrderEffect,
    pub results: Results,
    pub gaps: GapEffect,
}

/// The effect on the unique keys of the first input.
#[derive(Clone, Copy)]
pub(crate) enum KeyEffect<'a> {
    /// The result has no known key.
    Lost,
    /// The results are some of the elements, each at most once.
    Kept,
    /// The keys remain if the closure copies them to its result.
    Mapped(&'a Closure),
    /// The keys remain if the closure copies them to the content of its `Option`.
    MappedIfSome(&'a Closure),
    /// Each element becomes the second component of a pair, whose first is a function of it.
    Grouped,
    /// Each element becomes this component of a pair, whose other one depends on timing.
    Paired(&'static str),
    /// The results are the second components.
    Ungrouped,
    /// Each element gets a position, which is a key too.
    Numbered,
    /// Copies are removed, so the whole element is a key too.
    Deduplicated,
    /// The results are new values, each of which is emitted once.
    Distinct,
    /// The join key is unique if it is so in both inputs.
    Joined,
    /// The elements leave a tick, an epoch or a loop.
    LeftTick,
    /// The results are the elements that the input, a `window`, has refused. Its own facts do not cover them.
    Refused,
    /// The elements go to another fault domain.
    Sent,
    /// The second components go to the members that the first ones name.
    Addressed,
}

/// The effect, outside ticks, on the order of each sender and on that of each key of an `ordered_by`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum OrderEffect {
    /// Both end here. The result may have an [`Order`](crate::Order) of its own.
    Lost,
    /// Both remain.
    Kept,
    /// The order of each key remains.
    Merged,
    /// Each client is a sender.
    Clients,
}

/// The results of one element, which are its *siblings* if there are several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Results {
    /// There is at most one.
    AtMostOne,
    /// There is at most one, and other input may come between those of siblings.
    Separated,
    /// The operator's closure decides their number.
    ByClosure,
    /// There is one for each partner in the other input.
    Pairs,
    /// The results belong to a tick, a state or a source, and not to single elements.
    Collective,
}

/// The effect on an order that could have begun with any of its elements.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum GapEffect {
    /// The operator shows or ends the order.
    Fixed,
    /// The order stays free if no element has several results.
    Free,
    /// The operator chooses an order, within the limits that its input sets.
    Chosen,
}

impl<'a> Transfer<'a> {
    pub fn of(op: &'a Op) -> Self {
        use GapEffect::{Chosen, Fixed, Free};
        use Results::{AtMostOne, ByClosure, Collective, Pairs, Separated};
        use {KeyEffect as K, OrderEffect as O};
        let (keys, order, results, gaps) = match op {
            Op::Input { .. } => (K::Lost, O::Clients, Collective, Fixed),
            Op::Interval { .. } | Op::Random { .. } | Op::Members { .. } => (K::Lost, O::Lost, Collective, Fixed),
            Op::SourceIter { .. } | Op::Read { .. } => (K::Lost, O::Lost, Collective, Fixed),
            Op::Recover { .. } | Op::RecoverPart { .. } => (K::Lost, O::Lost, Collective, Fixed),
            Op::Output { .. } => (K::Lost, O::Lost, Separated, Fixed),

            Op::Send { .. } => (K::Sent, O::Kept, Separated, Free),
            // Each receiver could have other gaps.
            Op::Broadcast { .. } => (K::Sent, O::Kept, Separated, Fixed),
            Op::Demux { .. } => (K::Addressed, O::Kept, Separated, Fixed),
            Op::Exchange { .. } | Op::Gather { .. } | Op::Replicate { .. } => (K::Kept, O::Kept, Separated, Fixed),

            Op::Map(function) => (K::Mapped(function), O::Kept, AtMostOne, Free),
            Op::FilterMap(function) => (K::MappedIfSome(function), O::Kept, AtMostOne, Free),
            Op::Filter(_) => (K::Kept, O::Kept, AtMostOne, Free),
            Op::FlatMap(_) => (K::Lost, O::Kept, ByClosure, Free),
            Op::KeyBy(_) => (K::Grouped, O::Kept, AtMostOne, Fixed),
            Op::Values => (K::Ungrouped, O::Lost, AtMostOne, Fixed),
            Op::Keys => (K::Lost, O::Lost, AtMostOne, Fixed),
            Op::Entries => (K::Kept, O::Lost, AtMostOne, Fixed),
            Op::Union => (K::Lost, O::Merged, AtMostOne, Fixed),
            Op::Unordered => (K::Kept, O::Lost, Separated, Fixed),
            Op::Inspect(_) | Op::Ready | Op::Write(_) => (K::Kept, O::Kept, AtMostOne, Fixed),
            Op::PersistTo { .. } => (K::Kept, O::Kept, Separated, Free),

            Op::ArrivalOrder => (K::Kept, O::Lost, AtMostOne, Chosen),
            Op::Scan { .. } if is_enumerate(op) => (K::Numbered, O::Lost, ByClosure, Free),
            Op::Scan { .. } => (K::Lost, O::Lost, ByClosure, Free),
            Op::Deal { .. } => (K::Paired("1"), O::Lost, AtMostOne, Fixed),
            Op::Unique => (K::Deduplicated, O::Lost, AtMostOne, Fixed),
            Op::Quorum { .. } => (K::Distinct, O::Lost, Collective, Fixed),
            Op::Join { .. } => (K::Joined, O::Lost, Pairs, Fixed),
            Op::CrossProduct => (K::Lost, O::Lost, Pairs, Fixed),
            Op::Merge => (K::Lost, O::Lost, Collective, Fixed),
            // A snapshot of a running value shows which elements it has seen.
            Op::Fold { .. } | Op::Reduce(_) | builtin_aggregate!() => (K::Lost, O::Kept, Collective, Fixed),

            Op::Batch(_) | Op::Window { .. } | Op::EndAtomic => (K::Kept, O::Lost, Collective, Fixed),
            Op::Late => (K::Refused, O::Lost, Collective, Fixed),
            Op::AllTicks | Op::AllTicksAtomic => (K::LeftTick, O::Lost, Collective, Fixed),
            Op::FilterIfSome | Op::FilterIfNone | Op::Sort | Op::AntiJoin => (K::Kept, O::Lost, Collective, Fixed),
            Op::CrossSingleton => (K::Paired("0"), O::Lost, Collective, Fixed),
            Op::Enumerate => (K::Numbered, O::Lost, Collective, Fixed),
            Op::DeferTick { .. } => (K::Lost, O::Lost, Separated, Fixed),
            Op::Snapshot(_) | Op::Persist | Op::Delta | Op::NextRound => (K::Lost, O::Lost, Collective, Fixed),
            Op::First | Op::Last | Op::UnwrapOr => (K::Lost, O::Lost, Collective, Fixed),
            Op::FirstTick(_) | Op::Number { .. } => (K::Lost, O::Lost, Collective, Fixed),

            Op::Barrier(Step::Hold | Step::Mute | Step::Once) => (K::Kept, O::Lost, Collective, Fixed),
            Op::Barrier(Step::Begin | Step::End | Step::Raise | Step::Version) => (K::Lost, O::Lost, Collective, Fixed),
        };
        Self { keys, order, results, gaps }
    }
}
