//! What order each stream has: the greatest fixpoint, because a loop of ordered operators is ordered.
//!
//! Every operator starts ordered and can only lose order, twice at most, so the work is linear.

use super::closure::lineage;
use super::graph::Graph;
use super::hint::matters;
use super::place::{Clock, Place};
use crate::op::ResultOrder;
use crate::scope::split;
use crate::{Closure, Code, Diagnostic, LocationKind, Op, OperatorId, Order, Shape, connectors, key_order};

/// Operators that the search for the place where order was lost looks at.
const BLAME_STEPS_MAX: usize = 100;

/// The order of every operator's result.
pub(super) fn orders(graph: &Graph, places: &[Place]) -> Vec<Order> {
    let mut orders = vec![Order::Total; places.len()];
    graph.propagate(|id| {
        let order = derived(graph, places, &orders, id).min(orders[id.index()]);
        std::mem::replace(&mut orders[id.index()], order) != order
    });
    orders
}

/// The order of an operator's result from those of its arguments.
fn derived(graph: &Graph, places: &[Place], orders: &[Order], id: OperatorId) -> Order {
    let place = places[id.index()];
    let before = graph.input(id, 0).map_or(Order::Total, |input| orders[input.index()]);
    let keyed = place.shape == Some(Shape::Keyed);
    match place.shape {
        Some(Shape::Singleton | Shape::Optional | Shape::RunningSingleton | Shape::RunningOptional) => {
            return Order::Total;
        }
        Some(Shape::Lattice) => return Order::None,
        Some(Shape::Collection | Shape::Keyed | Shape::RunningKeyed) | None => {}
    }
    match graph.op(id).op.properties().order {
        ResultOrder::None => Order::None,
        ResultOrder::Total => Order::Total,
        ResultOrder::Same => before,
        ResultOrder::PerKey => before.min(Order::PerKey),
        ResultOrder::Chosen if keyed => Order::PerKey,
        ResultOrder::Chosen => Order::Total,
        ResultOrder::Hop if before != Order::None && sends_keys(graph, places, id) => keyed_hop(graph, places, id),
        ResultOrder::Hop => spread(graph, places, before, id, true),
        ResultOrder::Exchange => spread(graph, places, before, id, false),
        ResultOrder::Replicate if before == Order::PerKey => before,
        ResultOrder::Gather if graph.input(id, 0).is_some_and(|input| is_late_in_file(graph, input)) => before,
        ResultOrder::Gather | ResultOrder::Replicate => kept(before, one_source(graph, places, id, false)),
    }
}

/// Returns whether `id` yields the late rows of a split file, which are gathered in the order of that file.
fn is_late_in_file(graph: &Graph, id: OperatorId) -> bool {
    graph.op(id).op == Op::Late && split::source(graph.program, id).is_some()
}

/// What a hop or move to parts leaves of an order. Of what one instance sends, each part gets its share in order.
fn spread(graph: &Graph, places: &[Place], before: Order, id: OperatorId, hop: bool) -> Order {
    let one = if before == Order::Total { one_source } else { one_to_one };
    kept(before, one(graph, places, id, hop))
}

fn kept(before: Order, keeps: bool) -> Order {
    if keeps { before } else { Order::None }
}

/// Whether the operator's argument is a keyed stream.
fn sends_keys(graph: &Graph, places: &[Place], id: OperatorId) -> bool {
    graph.input(id, 0).is_some_and(|input| places[input.index()].shape == Some(Shape::Keyed))
}

/// What a hop leaves of the order of each key, which one part of the sender has.
fn keyed_hop(graph: &Graph, places: &[Place], id: OperatorId) -> Order {
    let op = &graph.op(id).op;
    // Each member gets one key.
    if matches!(op, Op::Demux { .. }) {
        return kept(Order::Total, one_to_one(graph, places, id, true));
    }
    let from = graph.input(id, 0).and_then(|input| places[input.index()].at).and_then(|from| graph.root_of(from));
    let from_process = from.is_none_or(|(_, kind)| matches!(kind, LocationKind::Process));
    let by_key = |key: &Closure| key.parsed().is_some_and(|key| lineage::reads_only(&key, "0"));
    let to_one = op.target().is_none_or(|to| graph.parts(to) == 1) || op.closures().into_iter().all(by_key);
    kept(Order::PerKey, from_process && to_one)
}

/// Whether one instance sends to one instance (of each member). Across fault domains the sender must be a process.
fn one_to_one(graph: &Graph, places: &[Place], id: OperatorId, hop: bool) -> bool {
    one_source(graph, places, id, hop) && graph.op(id).op.target().is_none_or(|to| graph.parts(to) == 1)
}

fn one_source(graph: &Graph, places: &[Place], id: OperatorId, hop: bool) -> bool {
    let Some(from) = graph.input(id, 0).and_then(|input| places[input.index()].at) else { return true };
    let process = matches!(graph.root_of(from), Some((_, LocationKind::Process)));
    graph.parts(from) == 1 && (process || !hop)
}

/// Reports order-dependent operators on streams without order.
pub(super) fn check(graph: &Graph, places: &[Place], orders: &[Order], id: OperatorId) -> Option<Diagnostic> {
    let operator = graph.op(id);
    let input = graph.input(id, 0)?;
    if key_order::key(&operator.op).is_some() {
        return check_ordered_by(graph, places, orders, id);
    }
    if orders[input.index()] != Order::None
        || !matters(operator.op.properties().needs_order, &operator.op, "commutative")
    {
        return None;
    }
    let name = connectors::written_name(&operator.op);
    let (culprit, reason) = blame(graph, orders, input);
    let mut help = suggestion(graph, &operator.op, places[id.index()].clock);
    let union = graph.op(culprit);
    if union.op == Op::Union
        && matches!(places[culprit.index()].clock, Clock::Outside)
        && union.inputs.iter().all(|input| orders.get(input.index()) == Some(&Order::Total))
    {
        help = format!("write `interleave` instead of `union` to keep the order of each input; otherwise {help}");
    }
    Some(
        Diagnostic::new(
            Code::Unordered,
            operator.span,
            format!("`{name}` depends on order, but {} is unordered", graph.describe(input)),
        )
        .label("expected an ordered stream")
        .note(graph.span(culprit), reason)
        .help(help),
    )
}

/// Reports an `ordered_by` that has no order to keep, or that stands in a tick or an epoch.
fn check_ordered_by(graph: &Graph, places: &[Place], orders: &[Order], id: OperatorId) -> Option<Diagnostic> {
    let (input, span) = (graph.input(id, 0)?, graph.span(id));
    if graph.consumers(id).iter().any(|reader| graph.op(*reader).op != Op::Values) {
        let error = Diagnostic::new(Code::WrongAttribute, span, "only `values` can read a key that is `#[ordered]`");
        return Some(error.help("write `.ordered_by(|element| key)`, or remove the attribute"));
    }
    if matches!(places[id.index()].clock, Clock::Inside(_) | Clock::Atomic(_)) {
        let error =
            Diagnostic::new(Code::WrongClock, span, "`ordered_by` and `interleave` cannot stand in a tick or an epoch");
        return Some(error.help("call it on the stream that leaves it"));
    }
    (orders[input.index()] == Order::None).then(|| {
        let (culprit, reason) = blame(graph, orders, input);
        let message = format!("`ordered_by` keeps a part of an order, but {} is unordered", graph.describe(input));
        Diagnostic::new(Code::Unordered, span, message)
            .label("expected an ordered stream")
            .note(graph.span(culprit), reason)
            .help("add `.arrival_order()` before `.ordered_by(..)`")
    })
}

/// What to do about an order that is missing.
fn suggestion(graph: &Graph, op: &Op, clock: Clock) -> String {
    let name = connectors::written_name(op);
    let arrival = match clock {
        _ if graph.scope(clock).is_some() => String::from("add `.sort()` before it, and before any `.key_by(..)`"),
        Clock::Inside(tick) => format!("add `.arrival_order()` before `.batch({})`", graph.tick_name(tick)),
        Clock::Atomic(tick) => {
            format!("add `.arrival_order()` before `.batch({})`, and keep the order in the tick", graph.tick_name(tick))
        }
        // It may be written as `round_robin`.
        _ if matches!(op, Op::Deal { .. }) => String::from("add `.arrival_order()` before it"),
        Clock::Outside | Clock::Unknown => format!("add `.arrival_order()` before `.{name}(..)`"),
    };
    let inside = matches!(clock, Clock::Inside(_));
    match op {
        Op::Fold { .. } | Op::Reduce(_) => {
            format!("{arrival}, or add `#[commutative]` to the closure if order does not affect its result")
        }
        Op::First => format!("{arrival}, or use `.min()`, which ignores order"),
        Op::Last => format!("{arrival}, or use `.max()`, which ignores order"),
        Op::Enumerate if inside && graph.scope(clock).is_none() => format!("{arrival}, or add `.sort()`"),
        _ => arrival,
    }
}

/// The operator at which the order was lost, and why.
fn blame(graph: &Graph, orders: &[Order], from: OperatorId) -> (OperatorId, &'static str) {
    let mut id = from;
    for _ in 0..BLAME_STEPS_MAX {
        match graph.op(id).op {
            Op::Union | Op::Input { .. } | Op::Unordered => break,
            _ => match graph.input(id, 0) {
                Some(input) if orders[input.index()] == Order::None => id = input,
                _ => break,
            },
        }
    }
    let reason = match &graph.op(id).op {
        Op::Input { .. } => "client input is unordered",
        Op::Union => "a union is unordered",
        Op::Send { .. } | Op::Broadcast { .. } | Op::Demux { .. } => {
            "elements from several instances or partitions are unordered"
        }
        Op::Unordered => "the order is discarded here",
        Op::Entries => "the entries of a keyed stream are unordered",
        Op::Keys => "the keys of a keyed stream are unordered",
        Op::CrossProduct => "the pairs are unordered",
        Op::Values if key_order::start(graph.program, id).is_some() => "only equal keys are in order from here on",
        Op::Values => "the values of a keyed stream are unordered",
        _ => "the order is lost here",
    };
    (id, reason)
}
