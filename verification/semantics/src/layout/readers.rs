//! The readers of each stream, and before which of them elements are queued.

use super::{Reader, SchedulingMode};
use suki_ir::barrier::{is_announcement, rank};
use suki_ir::delivery::Delivery;
use suki_ir::reach::marked;
use suki_ir::{Kind, LocationKind, Op, OperatorId, Order, Program, Shape, Stream};

/// Whether an operator chooses when it takes elements.
pub(super) fn decides(op: &Op) -> bool {
    match op {
        Op::Batch(_) | Op::Snapshot(_) | Op::ArrivalOrder => true,
        // Elements below the watermark are dropped, so the result depends on the order of arrival.
        Op::Join { until } => until.is_some(),
        Op::Quorum { until, .. } => until.is_some(),
        _ => false,
    }
}

/// Whether some location recovers what is written here.
pub(super) fn is_recovered(program: &Program, id: OperatorId) -> bool {
    let Op::PersistTo { log: written } = &program.operator(id).op else { return false };
    program.operators.iter().any(|operator| operator.op.recovers().is_some_and(|(log, _)| log == written))
}

/// The readers of each stream. If all operators between a queue and a reader feed only that reader, the reader needs no
/// queue of its own.
pub(super) fn readers(
    program: &Program,
    streams: &[Stream],
    (mode, delivery, keys_in_order): (SchedulingMode, &Delivery, &[bool]),
    decides: &[bool],
) -> Vec<Vec<Reader>> {
    let consumers = program.consumers();
    let has_order = |id: OperatorId| delivery.is_fifo(streams, id) || keys_in_order[id.index()];
    let mut feeds = vec![None; program.operators.len()];
    for (id, operator) in program.operator_ids().zip(&program.operators) {
        let queue = |is_ordered| Some(if is_ordered { Feed::OrderedQueue } else { Feed::UnorderedQueue });
        feeds[id.index()] = match &operator.op {
            _ if consumers[id.index()].len() != 1 => Some(Feed::Indirect),
            // The keys of an `ordered_by` may overtake one another, which the queue before it does not allow.
            _ if suki_ir::key_order::start(program, id).is_some() => Some(Feed::Indirect),
            // The queue before an `unordered()` may keep an order that its readers must not rely on.
            Op::Unordered if has_order(operator.inputs[0]) || keys_in_order.contains(&true) => Some(Feed::Indirect),
            op if matches!(op.kind(), Kind::Hop | Kind::Move) => {
                queue(has_order(id) || sends_sequences(program, streams, id))
            }
            // Every order of a timer's events is also a sequence in which it can fire.
            Op::Interval { .. } | Op::Random { .. } => queue(false),
            // An `arrival_order` has its own queue if there is no other.
            op if *op == Op::ArrivalOrder || waits_for_disk(program, decides, id) => {
                queue(has_order(operator.inputs[0]))
            }
            _ => None,
        };
    }
    let announced = announced(program, &consumers);
    let mut readers = Vec::new();
    for id in program.operator_ids() {
        let mut own = Vec::new();
        let mut seen: Vec<OperatorId> = consumers[id.index()].clone();
        seen.dedup();
        for reader in seen {
            let operator = program.operator(reader);
            for (position, _) in operator.inputs.iter().enumerate().filter(|(_, input)| **input == id) {
                // An atomic region runs together with its tick, without a queue in between.
                let atomic = streams[id.index()].atomic.is_some() && matches!(operator.op, Op::Snapshot(_));
                let waits = match mode {
                    SchedulingMode::Turns => matches!(operator.op, Op::PersistTo { .. }),
                    // A partition applies a rare event in the step in which it signals it.
                    SchedulingMode::Interleaved if announced[id.index()] => false,
                    // A write to disk may complete before the other readers see the element.
                    SchedulingMode::Interleaved if waits_for_disk(program, decides, reader) => true,
                    SchedulingMode::Interleaved => {
                        // The keys of one sender may overtake one another, which the queue of its hop does not allow.
                        let has_keys = keys_in_order[id.index()]
                            || delivery.by_sender[id.index()]
                                && matches!(streams[id.index()].shape, Shape::Keyed | Shape::RunningKeyed);
                        decides[reader.index()]
                            && !atomic
                            && (has_keys || feed(program, &mut feeds, id) == Feed::Indirect)
                    }
                };
                own.push(Reader { id: reader, position, waits });
            }
        }
        own.sort_by_key(|reader| (rank(program, reader.id), delivery.is_late(id, reader.id, reader.position)));
        readers.push(own);
    }
    readers
}

/// Returns whether `id` is a `send` by which each partition of a process sends a sequence. The stream has no order as a whole,
/// but each channel delivers in order.
pub(super) fn sends_sequences(program: &Program, streams: &[Stream], id: OperatorId) -> bool {
    matches!(program.operator(id).op, Op::Send { .. }) && {
        let sent = &streams[program.operator(id).inputs[0].index()];
        sent.order == Order::Total && program.location(program.root_of(sent.at)).kind == LocationKind::Process
    }
}

/// Returns for each stream whether it carries the rare events of a barrier to the operator that applies them.
fn announced(program: &Program, consumers: &[Vec<OperatorId>]) -> Vec<bool> {
    let passes = |op: &Op| matches!(op, Op::Union | Op::FlatMap(_)) || op.kind() == Kind::Aggregate;
    let carries = |reader: &OperatorId| passes(&program.operator(*reader).op) || rank(program, *reader) == -1;
    let announcements = program.operator_ids().filter(|id| is_announcement(program, *id));
    marked(program, announcements, |id| consumers[id.index()].iter().copied().filter(carries))
}

/// Whether an operator has its own queue before a disk from which some location recovers.
fn waits_for_disk(program: &Program, decides: &[bool], id: OperatorId) -> bool {
    decides[id.index()] && matches!(program.operator(id).op, Op::PersistTo { .. })
}

/// How a stream gets its elements. A stream with several inputs has the greatest of their values.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Feed {
    /// Each element of a queue without any order yields at most one element of the stream, for its only reader.
    UnorderedQueue,
    /// The same holds for a queue that keeps some order, which the stream keeps too.
    OrderedQueue,
    /// No earlier queue can stand in for a queue of the reader.
    Indirect,
}

/// Returns the feed of a stream. `known` has the feeds of the operators with queues, and receives the others.
fn feed(program: &Program, known: &mut [Option<Feed>], id: OperatorId) -> Feed {
    if let Some(known) = known[id.index()] {
        return known;
    }
    // For a cycle without a queue, which no checked program has.
    known[id.index()] = Some(Feed::Indirect);
    let operator = program.operator(id);
    let before = operator.inputs.iter().map(|input| feed(program, known, *input)).max().unwrap_or(Feed::Indirect);
    let found = match (&operator.op, operator.op.kind()) {
        (Op::Map(_) | Op::Filter(_) | Op::FilterMap(_) | Op::PersistTo { .. }, _) => before,
        (_, Kind::Effect | Kind::Aggregate) => before,
        (Op::FlatMap(_), _) => Feed::Indirect,
        // The other stateless operators, such as `union`, may discard an order.
        (_, Kind::Stateless) if before == Feed::UnorderedQueue => before,
        _ => Feed::Indirect,
    };
    known[id.index()] = Some(found);
    found
}
