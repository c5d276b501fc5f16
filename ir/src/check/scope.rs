//! The rules for operators in [scopes](crate::scope): how streams enter and leave them, and what cannot be inside.

mod whole;

use super::graph::Graph;
use super::place::{Clock, Place};
use crate::op::Ticks;
use crate::scope::split;
use crate::{Code, Diagnostic, Fact, Kind, LocationKind, Op, OperatorId, TickId, TickKind};
pub(super) use whole::check;

/// Returns whether these rules, instead of those for local ticks, decide the clocks of an operator's inputs.
pub(super) fn applies(graph: &Graph, places: &[Place], id: OperatorId) -> bool {
    let op = &graph.op(id).op;
    matches!(op, Op::Window { .. } | Op::Late | Op::NextRound | Op::Number { .. } | Op::Write(_))
        || op.tick().is_some_and(|tick| graph.program.tick_kind(tick).is_scope())
        || graph.inputs(id).any(|input| graph.scope(places[input.index()].clock).is_some())
}

/// Returns the first violation at an operator to which the rules [apply](applies).
pub(super) fn operator(graph: &Graph, places: &[Place], id: OperatorId) -> Option<Diagnostic> {
    let rules = Rules { graph, places, id, input: graph.input(id, 0) };
    let op = &graph.op(id).op;
    match op {
        Op::Batch(tick) | Op::Window { tick, .. } => rules.entry(*tick),
        Op::Snapshot(tick) | Op::FirstTick(tick) => rules.of_local_tick(*tick),
        Op::Number { tick, .. } => rules.number(*tick),
        Op::Late => rules.late(),
        Op::NextRound => rules.next_round(),
        Op::Write(_) => rules.write(),
        _ if matches!(op.kind(), Kind::Hop | Kind::Move) => rules.channel(),
        _ => match op.properties().ticks {
            Ticks::Any | Ticks::Both | Ticks::Inside | Ticks::Leave => rules.same_scope(),
            Ticks::Outside | Ticks::Enter | Ticks::Read | Ticks::LeaveAtomic | Ticks::EndAtomic => rules.outside_only(),
        },
    }
}

struct Rules<'a> {
    graph: &'a Graph<'a>,
    places: &'a [Place],
    id: OperatorId,
    /// The first input.
    input: Option<OperatorId>,
}

impl Rules<'_> {
    fn op(&self) -> &Op {
        &self.graph.op(self.id).op
    }

    fn error(&self, code: Code, message: String) -> Diagnostic {
        Diagnostic::new(code, self.graph.span(self.id), message)
    }

    fn kind(&self, tick: TickId) -> TickKind {
        self.graph.program.tick_kind(tick)
    }

    /// Returns the clock of a stream, unless an error has left it unknown.
    fn clock(&self, id: OperatorId) -> Option<Clock> {
        Some(self.places[id.index()].clock).filter(|clock| *clock != Clock::Unknown)
    }

    fn describe(&self, clock: Clock) -> String {
        match clock {
            Clock::Inside(tick) if self.kind(tick).is_scope() => format!("in `{}`", self.graph.tick_name(tick)),
            Clock::Inside(tick) | Clock::Atomic(tick) => format!("in tick `{}`", self.graph.tick_name(tick)),
            Clock::Outside | Clock::Unknown => "outside scopes".into(),
        }
    }

    /// Returns the calls that take a stream from one clock to another.
    fn route(&self, from: Clock, to: Clock) -> String {
        let path = |clock| match clock {
            Clock::Inside(tick) => self.graph.program.enclosing(tick).collect(),
            Clock::Atomic(_) | Clock::Outside | Clock::Unknown => Vec::new(),
        };
        let (left, entered): (Vec<TickId>, Vec<TickId>) = (path(from), path(to));
        let mut calls = String::from(if matches!(from, Clock::Atomic(_)) { ".end_atomic()" } else { "" });
        calls.extend(left.iter().filter(|tick| !entered.contains(tick)).map(|_| ".all_ticks()"));
        calls.extend(entered.iter().rev().filter(|tick| !left.contains(tick)).map(|tick| self.entry_call(*tick)));
        calls
    }

    fn entry_call(&self, tick: TickId) -> String {
        let name = self.graph.tick_name(tick);
        match self.kind(tick) {
            TickKind::Windows { .. } => format!(".window({name}, |x| ..)"),
            _ => format!(".batch({name})"),
        }
    }

    fn entry(&self, tick: TickId) -> Option<Diagnostic> {
        let (graph, kind, name) = (self.graph, self.kind(tick), self.graph.tick_name(tick));
        let is_window = matches!(self.op(), Op::Window { .. });
        if is_window != matches!(kind, TickKind::Windows { .. }) {
            let message = match is_window {
                true => format!("`window` enters an epoch of `windows`, but `{name}` is not one"),
                false => format!("`{name}` is cut by event time, so `batch` cannot enter it"),
            };
            return Some(self.error(Code::WrongEntry, message).help(format!("write `{}`", self.entry_call(tick))));
        }
        if !kind.is_scope() {
            return self.of_local_tick(tick);
        }
        let input = self.input?;
        let (stream, found, due) =
            (graph.describe(input), self.clock(input)?, kind.parent().map_or(Clock::Outside, Clock::Inside));
        if found != due {
            let message =
                format!("`{name}` is entered from {}, but {stream} is {}", self.describe(due), self.describe(found));
            let help = match found == Clock::Inside(tick) {
                true => format!("remove `{}`", self.entry_call(tick)),
                false => format!("add `{}` before it", self.route(found, due)),
            };
            let note = format!("{stream} is {}", self.describe(found));
            return Some(self.error(Code::TwoScopes, message).note(graph.span(input), note).help(help));
        }
        let (at, clock) = (self.places[input.index()].at?, graph.tick_at(tick)?);
        let at = if split::source(graph.program, self.id).is_some() { graph.root_of(at)?.0 } else { at };
        (at != clock && matches!(kind, TickKind::Windows { .. } | TickKind::Batches { .. })).then(|| {
            let (at, clock) = (graph.location_name(at), graph.location_name(clock));
            self.error(Code::AwayFromClock, format!("`{name}` is cut at `{clock}`, but {stream} is at `{at}`"))
                .label(format!("expected a stream at `{clock}`"))
                .note(graph.program.tick(tick).span, format!("`{clock}` is the clock of `{name}`"))
                .help(format!("enter `{name}` before the stream leaves `{clock}`, or add `.send({clock})` first"))
        })
    }

    /// Reports an operator of local ticks that names a scope, or reads a stream of one.
    fn of_local_tick(&self, tick: TickId) -> Option<Diagnostic> {
        let name = self.graph.tick_name(tick);
        if !self.kind(tick).is_scope() {
            return self.outside_only();
        }
        let help = match self.op() {
            Op::FirstTick(_) => format!("use `{name}.number()`, which starts at 0 in loops and `batches`"),
            _ => format!("enter `{name}` with the elements, and aggregate them there"),
        };
        let message = format!("`{}` needs a local tick, but `{name}` is a scope", self.op().name());
        Some(self.error(Code::NotInScope, message).help(help))
    }

    fn number(&self, tick: TickId) -> Option<Diagnostic> {
        (!self.kind(tick).is_scope()).then(|| {
            let message = format!("`number` needs an epoch or a loop, but `{}` is a tick", self.graph.tick_name(tick));
            self.error(Code::WrongEntry, message).help("count the ticks with a singleton and `.defer_tick(|| 0)`")
        })
    }

    fn late(&self) -> Option<Diagnostic> {
        let input = self.input.filter(|input| !matches!(self.graph.op(*input).op, Op::Window { .. }))?;
        let message = format!("`late` reads the result of `window`, but {} is not one", self.graph.describe(input));
        Some(self.error(Code::WrongEntry, message).help("write `let w = x.window(..);` and then `w.late()`"))
    }

    fn next_round(&self) -> Option<Diagnostic> {
        let (input, found) = (self.input?, self.clock(self.input?)?);
        self.graph.scope(found).and_then(|scope| self.kind(scope).parent()).is_none().then(|| {
            let (stream, place) = (self.graph.describe(input), self.describe(found));
            self.error(Code::NoNextRound, format!("`next_round` only works in a loop, but {stream} is {place}"))
                .label("expected a stream in `rounds`")
                .help("declare `rounds level in EPOCH;` and enter it with `.batch(level)`, or use `.defer_tick()`")
        })
    }

    fn write(&self) -> Option<Diagnostic> {
        let (graph, input) = (self.graph, self.input?);
        let (stream, found) = (graph.describe(input), self.clock(input)?);
        let scope = graph.scope(found);
        if !scope.is_some_and(|scope| self.kind(scope).is_epoch()) {
            let message = format!("`write_to` publishes once for each epoch, but {stream} is {}", self.describe(found));
            let help = scope.map_or("enter an epoch before it".into(), |scope| {
                format!("add `{}` before it", self.route(found, Clock::Inside(graph.program.epoch_of(scope))))
            });
            return Some(self.error(Code::WrongWriter, message).help(help));
        }
        let at = self.places[input.index()].at?;
        (graph.parts(at) > 1 || matches!(graph.root_of(at)?.1, LocationKind::Cluster { .. })).then(|| {
            let message =
                format!("`write_to` needs one writer, but `{}` has several instances", graph.location_name(at));
            self.error(Code::WrongWriter, message).help(format!("send {stream} to a process first"))
        })
    }

    fn channel(&self) -> Option<Diagnostic> {
        let scope = self.graph.tick_name(self.graph.scope(self.clock(self.input?)?)?);
        self.graph.op(self.id).facts.contains(&Fact::Lossy).then(|| {
            self.error(Code::NotInScope, format!("`{scope}` needs every element, and this hop may lose some"))
                .help(format!("remove `#[lossy]`, or send the elements before they enter `{scope}`"))
        })
    }

    fn outside_only(&self) -> Option<Diagnostic> {
        let graph = self.graph;
        let in_scope = |input: OperatorId| Some((input, graph.scope(self.clock(input)?)?));
        let (input, scope) = graph.inputs(self.id).find_map(in_scope)?;
        let (stream, name) = (graph.describe(input), graph.tick_name(scope));
        let leave = format!("add `{}` to {stream}", self.route(Clock::Inside(scope), Clock::Outside));
        let (operator, help) = match self.op() {
            Op::Join { .. } => ("until", format!("remove it: a `join` in `{name}` frees its state by itself")),
            Op::Quorum { .. } => ("quorum", format!("use `.key_by(..).count()` or `.unique()`, or {leave}")),
            Op::ArrivalOrder => ("arrival_order", format!("use `.sort()`, or order the elements before `{name}`")),
            Op::Deal { .. } => ("deal", "choose each member from the element, and use `.demux(..)`".to_string()),
            op => (op.name(), leave),
        };
        let operator =
            self.op().tick().map_or(operator.into(), |tick| format!("{operator}({})", graph.tick_name(tick)));
        Some(
            self.error(
                Code::NotInScope,
                format!("`{operator}` only works outside scopes, but {stream} is in `{name}`"),
            )
            .note(graph.span(input), format!("{stream} is in `{name}`"))
            .help(help),
        )
    }

    fn same_scope(&self) -> Option<Diagnostic> {
        let graph = self.graph;
        let mut clocked = graph.inputs(self.id).filter_map(|input| Some((input, self.clock(input)?)));
        let first = clocked.next()?;
        let second = clocked.find(|(_, clock)| *clock != first.1)?;
        let depth = |clock| graph.scope(clock).map_or(0, |scope| graph.program.enclosing(scope).count());
        let (outer, inner) = if depth(first.1) < depth(second.1) { (first, second) } else { (second, first) };
        let [x, y] =
            [first, second].map(|(input, clock)| format!("{} {}", graph.describe(input), self.describe(clock)));
        Some(
            self.error(Code::TwoScopes, format!("`{}` reads {x} and {y}", self.op().name()))
                .label("both inputs must be in one scope")
                .note(graph.span(first.0), format!("this is {}", self.describe(first.1)))
                .note(graph.span(second.0), format!("this is {}", self.describe(second.1)))
                .help(format!("add `{}` to {}", self.route(outer.1, inner.1), graph.describe(outer.0))),
        )
    }
}
