//! Reports arguments that are at the wrong place: another location, another tick, another shape.

use super::graph::Graph;
use super::place::{Clock, Place, lives_anywhere, may_be_atomic};
use super::{scope, shape};
use crate::op::Ticks;
use crate::{Code, Diagnostic, Kind, LocationId, LocationKind, Op, OperatorId, Shape, TickId};

/// What is wrong with the places of an operator's arguments: one error at most, the first.
pub(super) fn check(graph: &Graph, places: &[Place], id: OperatorId) -> Option<Diagnostic> {
    let context = Context { graph, places, id };
    context
        .location()
        .or_else(|| super::ask::clock(graph, places, id))
        .or_else(
            || if scope::applies(graph, places, id) { scope::operator(graph, places, id) } else { context.clock() },
        )
        .or_else(|| context.shape())
        .or_else(|| context.keys_of_members())
        .or_else(|| context.mixed_union())
        .or_else(|| context.monotone())
        .or_else(|| context.first_value())
}

struct Context<'a> {
    graph: &'a Graph<'a>,
    places: &'a [Place],
    id: OperatorId,
}

impl Context<'_> {
    fn op(&self) -> &Op {
        &self.graph.op(self.id).op
    }

    fn error(&self, code: Code, message: String) -> Diagnostic {
        Diagnostic::new(code, self.graph.span(self.id), message)
    }

    /// Arguments with their places.
    fn arguments(&self) -> impl Iterator<Item = (OperatorId, Place)> + '_ {
        self.graph.inputs(self.id).map(|input| (input, self.places[input.index()]))
    }

    fn location(&self) -> Option<Diagnostic> {
        let kind = self.op().kind();
        if kind == Kind::Hop {
            return None;
        }
        if let Some((input, _)) =
            self.arguments().find(|(input, _)| matches!(self.graph.op(*input).op, Op::Input { .. }))
        {
            return Some(self.at_clients(input));
        }
        if kind == Kind::Move {
            return self.other_domain();
        }
        if let Op::Batch(tick) | Op::Snapshot(tick) = self.op()
            && !scope::applies(self.graph, self.places, self.id)
        {
            let (input, place) = self.arguments().next()?;
            let (at, due) = (place.at?, self.graph.tick_at(*tick)?);
            return (at != due).then(|| self.wrong_tick_location(input, *tick, at, due));
        }
        let mut located = self.arguments().filter_map(|(input, place)| Some((input, place.at?)));
        let (first, at) = located.next()?;
        let (second, other) = located.find(|(_, other)| *other != at)?;
        Some(self.missing_send((first, at), (second, other)))
    }

    fn at_clients(&self, input: OperatorId) -> Diagnostic {
        let name = self.op().name();
        let (clients, stream) = match &self.graph.op(input).op {
            Op::Input { at, .. } => (self.graph.location_name(*at), self.graph.describe(input)),
            _ => ("clients", self.graph.describe(input)),
        };
        self.error(Code::MissingSend, format!("`{name}` would run at the external location `{clients}`"))
            .label("expected a stream at a process or cluster")
            .note(self.graph.span(input), format!("{stream} is at `{clients}`"))
            .help("add `.send(..)` or `.demux(..)` before it")
    }

    fn other_domain(&self) -> Option<Diagnostic> {
        let (input, place) = self.arguments().next()?;
        let (from, to) = (place.at?, self.op().target()?);
        let (domain, _) = self.graph.root_of(from)?;
        if self.graph.root_of(to)?.0 == domain {
            return None;
        }
        let (name, from, to) = (self.op().name(), self.graph.location_name(from), self.graph.location_name(to));
        let stream = self.graph.describe(input);
        Some(
            self.error(
                Code::MissingSend,
                format!("`{name}` cannot cross fault domains: {stream} is at `{from}`, outside that of `{to}`"),
            )
            .label(format!("expected a location in the fault domain of `{}`", self.graph.location_name(domain)))
            .note(self.graph.span(input), format!("{stream} is at `{from}`"))
            .help(format!("use {} instead", self.hop(self.op().target()?))),
        )
    }

    fn wrong_tick_location(&self, input: OperatorId, tick: TickId, at: LocationId, due: LocationId) -> Diagnostic {
        let (at, due_name, tick) =
            (self.graph.location_name(at), self.graph.location_name(due), self.graph.program.tick(tick));
        let stream = self.graph.describe(input);
        self.error(Code::MissingSend, format!("{stream} is at `{at}`, but tick `{}` is at `{due_name}`", tick.name))
            .label(format!("expected a stream at `{due_name}`"))
            .note(self.graph.span(input), format!("this is at `{at}`"))
            .note(tick.span, format!("tick `{}` is at `{due_name}`", tick.name))
            .help(match self.op() {
                Op::Snapshot(_) => format!("add {} before aggregating the elements", self.hop(due)),
                _ => format!("add {} before `.batch({})`", self.hop(due), tick.name),
            })
    }

    fn missing_send(&self, first: (OperatorId, LocationId), second: (OperatorId, LocationId)) -> Diagnostic {
        let (x, y) = (self.graph.describe(first.0), self.graph.describe(second.0));
        let (here, there) = (self.graph.location_name(first.1), self.graph.location_name(second.1));
        let domain = |at| self.graph.root_of(at).map(|(domain, _)| domain);
        let suggestion = if domain(first.1) == domain(second.1) && first.1 != second.1 {
            match self.graph.parts(first.1) {
                1 => format!("`.gather({here})`"),
                _ => format!("`.exchange({here}, |x| ..)`"),
            }
        } else {
            self.hop(first.1)
        };
        self.error(Code::MissingSend, format!("{x} is at `{here}`, but {y} is at `{there}`"))
            .label(format!("`{}` needs both inputs at one location", self.op().name()))
            .note(self.graph.span(first.0), format!("{x} is at `{here}`"))
            .note(self.graph.span(second.0), format!("{y} is at `{there}`"))
            .help(format!("add {suggestion} to {y}"))
    }

    /// The hop that leads to a location.
    fn hop(&self, to: LocationId) -> String {
        let name = self.graph.location_name(to);
        let key = if self.graph.is_helper(to) { ", |x| .." } else { "" };
        match self.graph.root_of(to) {
            Some((_, LocationKind::Cluster { .. })) => format!("`.broadcast({name}{key})` or `.demux({name}{key})`"),
            _ => format!("`.send({name}{key})`"),
        }
    }

    fn clock(&self) -> Option<Diagnostic> {
        let op = self.op();
        let inside = matches!(op.properties().ticks, Ticks::Inside | Ticks::Leave | Ticks::LeaveAtomic);
        if !may_be_atomic(op)
            && let Some((input, tick)) = self.arguments().find_map(|(input, place)| match place.clock {
                Clock::Atomic(tick) => Some((input, tick)),
                _ => None,
            })
        {
            return Some(self.not_atomic(input, self.graph.tick_name(tick)));
        }
        if !inside && !lives_anywhere(op) {
            return self.arguments().find_map(|(input, place)| match (place.clock, op) {
                (Clock::Inside(tick), _) => Some(self.must_leave(input, self.graph.tick_name(tick))),
                (Clock::Atomic(tick), Op::Snapshot(other)) if tick != *other => {
                    Some(self.other_region(input, self.graph.tick_name(tick)))
                }
                (Clock::Outside, Op::EndAtomic) => Some(self.no_region(input, "remove `.end_atomic()`")),
                _ => None,
            });
        }
        if inside && let Some((input, _)) = self.arguments().find(|(_, place)| place.clock == Clock::Outside) {
            return Some(self.must_enter(input));
        }
        let mut clocked = self.arguments().filter(|(_, place)| place.clock != Clock::Unknown);
        let (first, place) = clocked.next()?;
        let (second, other) = clocked.find(|(_, other)| other.clock != place.clock)?;
        Some(self.two_clocks((first, place.clock), (second, other.clock)))
    }

    fn must_leave(&self, input: OperatorId, tick: &str) -> Diagnostic {
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        if matches!(self.op(), Op::EndAtomic) {
            return self.no_region(input, "write `.all_ticks()`, or `.all_ticks_atomic()` before it");
        }
        let (message, suggestion) = match self.op() {
            Op::Batch(again) if self.graph.tick_name(*again) == tick => {
                (format!("{stream} is already in tick `{tick}`"), format!("remove `.batch({tick})`"))
            }
            _ => (
                format!("`{name}` only works outside ticks, but {stream} is in tick `{tick}`"),
                format!("add `.all_ticks()` to {stream}"),
            ),
        };
        self.error(Code::WrongClock, message)
            .label("expected a stream outside ticks")
            .note(self.graph.span(input), format!("{stream} is in tick `{tick}`"))
            .help(suggestion)
    }

    fn not_atomic(&self, input: OperatorId, tick: &str) -> Diagnostic {
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        self.error(Code::AtomicRegion, format!("`{name}` cannot be in the atomic region of tick `{tick}`"))
            .label("expected an element-wise operator or a running value")
            .note(self.graph.span(input), format!("{stream} is in the region"))
            .help(format!("insert `.end_atomic()` between {stream} and this operator"))
    }

    fn other_region(&self, input: OperatorId, tick: &str) -> Diagnostic {
        let stream = self.graph.describe(input);
        self.error(Code::AtomicRegion, format!("{stream} belongs to tick `{tick}`, so another tick cannot read it"))
            .label(format!("expected `.snapshot({tick})`"))
            .note(self.graph.span(input), format!("{stream} is in the atomic region of `{tick}`"))
            .help(format!("write `.snapshot({tick})`, or end the region before the running value: `.end_atomic()`"))
    }

    fn no_region(&self, input: OperatorId, suggestion: &str) -> Diagnostic {
        let stream = self.graph.describe(input);
        self.error(Code::AtomicRegion, format!("{stream} is not in an atomic region"))
            .label("expected a stream after `.all_ticks_atomic()`")
            .note(self.graph.span(input), format!("{stream} is outside any atomic region"))
            .help(suggestion)
    }

    fn must_enter(&self, input: OperatorId) -> Diagnostic {
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        let tick = match self.places[self.id.index()].clock {
            Clock::Inside(tick) => Some(tick),
            _ => self.places[input.index()].at.and_then(|at| self.graph.tick_of(at)),
        };
        let at = self.places[input.index()].at.map_or("..", |at| self.graph.location_name(at));
        let suggestion = match self.op() {
            Op::AllTicks => String::from("remove `.all_ticks()`"),
            _ if tick.is_none() => format!("declare `tick t at {at};` and add `.batch(t)` to {stream}"),
            _ => format!("add `.batch({})` to {stream}", tick.map_or("t", |tick| self.graph.tick_name(tick))),
        };
        let suggestion = match self.op() {
            Op::Last => format!("{suggestion}; or keep the latest element: `.reduce(|newest, x| *newest = x)`"),
            Op::Sort | Op::AntiJoin | Op::CrossSingleton | Op::FilterIfNone | Op::First => {
                format!("{suggestion}; a tick sees only part of the input, and an `epoch` waits for all of it")
            }
            _ => suggestion,
        };
        self.error(Code::OutsideTick, format!("`{name}` only works inside a tick, but {stream} is not in one"))
            .label("expected a stream inside a tick")
            .note(self.graph.span(input), format!("{stream} is outside ticks"))
            .help(suggestion)
    }

    fn two_clocks(&self, first: (OperatorId, Clock), second: (OperatorId, Clock)) -> Diagnostic {
        let (x, y) = (self.graph.describe(first.0), self.graph.describe(second.0));
        let words = |clock| match clock {
            Clock::Inside(tick) => format!("in tick `{}`", self.graph.tick_name(tick)),
            Clock::Atomic(tick) => format!("in the atomic region of `{}`", self.graph.tick_name(tick)),
            _ => String::from("outside ticks"),
        };
        let suggestion = match (first.1, second.1) {
            (Clock::Inside(tick), Clock::Inside(_)) => {
                format!("add `.all_ticks().batch({})` to {y}", self.graph.tick_name(tick))
            }
            (_, Clock::Atomic(_)) => format!("insert `.end_atomic()` between {y} and this operator"),
            (Clock::Atomic(_), _) => format!("insert `.end_atomic()` between {x} and this operator"),
            (Clock::Inside(tick), _) => {
                format!("add `.batch({})` to {y}, or `.all_ticks()` to {x}", self.graph.tick_name(tick))
            }
            _ => format!("add `.all_ticks()` to {y}"),
        };
        self.error(Code::TwoClocks, format!("{x} is {}, but {y} is {}", words(first.1), words(second.1)))
            .label(format!("`{}` needs both inputs in the same scope", self.op().name()))
            .note(self.graph.span(first.0), format!("{x} is {}", words(first.1)))
            .note(self.graph.span(second.0), format!("{y} is {}", words(second.1)))
            .help(suggestion)
    }

    fn shape(&self) -> Option<Diagnostic> {
        for position in 0..self.graph.op(self.id).inputs.len() {
            let Some(input) = self.graph.input(self.id, position) else { continue };
            let Some(found) = self.places[input.index()].shape else { continue };
            let accepted = shape::accepted(self.op(), self.places[self.id.index()].clock, position);
            if !accepted.contains(&found) {
                return Some(self.wrong_shape(input, found, accepted));
            }
        }
        None
    }

    fn wrong_shape(&self, input: OperatorId, found: Shape, accepted: &[Shape]) -> Diagnostic {
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        let (expected, found_noun) = (shape::nouns(accepted), shape::noun(found));
        let (code, message) = match found {
            Shape::RunningSingleton | Shape::RunningOptional | Shape::RunningKeyed => {
                (Code::RunningValue, format!("`{name}` cannot read {stream}: only `snapshot` can read a running value"))
            }
            Shape::Lattice => (
                Code::NonMonotone,
                format!("`{name}` cannot read the lattice stream {stream}: its result may not hold for a larger value"),
            ),
            Shape::Collection | Shape::Keyed | Shape::Singleton | Shape::Optional => {
                (Code::WrongShape, format!("`{name}` takes {expected}, but {stream} is {found_noun}"))
            }
        };
        self.error(code, message)
            .label(format!("expected {expected}"))
            .note(self.graph.span(input), format!("{stream} is {found_noun}"))
            .help(match self.op() {
                Op::Batch(tick) if found == Shape::Keyed => {
                    format!("add the keys inside the tick: `.batch({}).key_by(..)`", self.graph.tick_name(*tick))
                }
                _ => shape::suggestion(found, accepted).to_string(),
            })
    }

    /// Elements of a cluster arrive with their sender in front, where a keyed stream has its key.
    fn keys_of_members(&self) -> Option<Diagnostic> {
        let (input, place) = self.arguments().next()?;
        let (domain, kind) = self.graph.root_of(place.at?)?;
        let keyed = self.op().kind() == Kind::Hop && place.shape == Some(Shape::Keyed);
        if !keyed || !matches!(kind, LocationKind::Cluster { .. }) {
            return None;
        }
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        let members = self.graph.location_name(domain);
        Some(
            self.error(Code::WrongShape, format!("`{name}` cannot take {stream}, which is a keyed stream at a cluster"))
                .label("expected a collection")
                .note(self.graph.span(input), format!("{stream} is at the members of `{members}`"))
                .help("add `.entries()` before it; afterwards, restore the per-key order with `.key_by(..)` and `.arrival_order()`"),
        )
    }

    /// A lattice stream grows, a collection has elements: together they are neither.
    fn mixed_union(&self) -> Option<Diagnostic> {
        if !matches!(self.op(), Op::Union) {
            return None;
        }
        let (lattice, _) = self.arguments().find(|(_, place)| place.shape == Some(Shape::Lattice))?;
        let (other, _) =
            self.arguments().find(|(_, place)| place.shape.is_some_and(|shape| shape != Shape::Lattice))?;
        let (x, y) = (self.graph.describe(lattice), self.graph.describe(other));
        Some(
            self.error(Code::NonMonotone, format!("`union` mixes the lattice stream {x} with the collection {y}"))
                .label("expected two lattice streams")
                .note(self.graph.span(lattice), format!("{x} is a lattice stream"))
                .note(self.graph.span(other), format!("{y} is a collection"))
                .help(format!("add `.merge()` to {y}, or read {x} with `.snapshot(tick)` first")),
        )
    }

    /// What maps a lattice stream must keep larger points larger.
    fn monotone(&self) -> Option<Diagnostic> {
        let (Op::Map(f) | Op::FilterMap(f)) = self.op() else { return None };
        let (input, place) = self.arguments().next()?;
        if place.shape != Some(Shape::Lattice) || f.has_attribute("monotone") {
            return None;
        }
        let (name, stream) = (self.op().name(), self.graph.describe(input));
        let message = format!("`{name}` reads the lattice stream {stream}, but its closure is not declared monotone");
        Some(
            self.error(Code::NonMonotone, message)
                .label("a larger input might give a smaller result")
                .note(self.graph.span(input), format!("{stream} is a lattice stream"))
                .help(
                    "add `#[monotone]` to the closure if a larger input never gives a smaller result, or read the stream \
                     with `.snapshot(tick)`",
                ),
        )
    }

    /// A deferred singleton needs a value for the first tick; others start empty.
    fn first_value(&self) -> Option<Diagnostic> {
        let Op::DeferTick { init } = self.op() else { return None };
        let (input, place) = self.arguments().next()?;
        let stream = self.graph.describe(input);
        match (place.shape?, init) {
            (Shape::Singleton, None) => Some(
                self.error(Code::FirstValue, format!("{stream} is a singleton, but has no value in the first tick"))
                    .label("expected a closure that returns the initial value")
                    .help("write `.defer_tick(|| ..)`"),
            ),
            (found @ (Shape::Collection | Shape::Optional), Some(_)) => Some(
                self.error(
                    Code::FirstValue,
                    format!("{stream} is {}, which is empty in the first tick", shape::noun(found)),
                )
                .label("unexpected initial value")
                .help("write `.defer_tick()`"),
            ),
            _ => None,
        }
    }
}
