//! Declarations of epochs and loops, and the operators whose form depends on them.

use super::cursor::{Cursor, Name};
use super::declare::{declared_name, expected};
use super::lex::Delimiter;
use super::literal::duration_ms;
use super::names::Entity;
use super::print::duration;
use super::reader::Reader;
use super::split::Statement;
use crate::limits::SCOPES_MAX;
use crate::{Code, Diagnostic, Kind, LocationId, LocationKind, Op, OperatorId, Program, Tick, TickId, TickKind};

/// The keywords that declare a scope.
pub(super) const SCOPE_WORDS: [&str; 2] = ["epoch", "rounds"];

/// A result whose error is `None` if it has been reported before.
type Parsed<T> = Result<T, Option<Diagnostic>>;

impl Reader {
    /// Declares `epoch NAME at PROCESS: KIND;` or `rounds NAME in SCOPE;`.
    pub(super) fn scope(&mut self, statement: &Statement) {
        self.no_attributes(statement.attributes(), "a scope");
        match self.scope_parts(statement.body()) {
            Ok((name, at, kind)) => {
                if self.declare(&name, Entity::Tick(TickId::new(self.program.ticks.len()))) {
                    self.program.ticks.push(Tick { name: name.text, at, kind, span: name.span });
                    self.scopes += 1;
                }
            }
            Err(error) => {
                error.into_iter().for_each(|error| self.report(error));
                self.give_up(statement);
            }
        }
    }

    fn scope_parts(&self, mut cursor: Cursor) -> Parsed<(Name, LocationId, TickKind)> {
        let word = cursor.word().ok_or(None)?;
        let name = declared_name(&mut cursor, &word.text)?;
        if self.scopes >= SCOPES_MAX {
            let message = format!("the program has more than {SCOPES_MAX} epochs and loops");
            return Err(Some(Diagnostic::new(Code::Limit, name.span, message)));
        }
        let (at, kind) = if word.text == "epoch" { self.epoch(&mut cursor)? } else { self.rounds(&mut cursor)? };
        if !cursor.is_empty() {
            return Err(Some(expected("`;`", &cursor)));
        }
        Ok((name, at, kind))
    }

    fn epoch(&self, cursor: &mut Cursor) -> Parsed<(LocationId, TickKind)> {
        if !cursor.keyword("at") {
            return Err(Some(expected("`at`, as in `epoch job at reader: whole;`", cursor)));
        }
        let clock = cursor.name().ok_or_else(|| expected("a process", cursor))?;
        let at = self.names.location(&clock)?.ok_or(None)?;
        if self.program.location(at).kind != LocationKind::Process {
            let message = format!("the clock of an epoch must be a process, but `{}` is {}", clock.text, self.noun(at));
            let help = "name a process here; the streams of the epoch may still go to clusters";
            return Err(Some(Diagnostic::new(Code::WrongLocation, clock.span, message).help(help)));
        }
        let kinds = "`whole`, `windows(2s)` or `batches(2ms)`";
        if !cursor.punct(":") {
            return Err(Some(expected(&format!("`:` and {kinds}"), cursor)));
        }
        let kind = if cursor.keyword("whole") {
            TickKind::Whole
        } else if cursor.keyword("batches") {
            TickKind::Batches { wait_ms: argument(cursor, |inner| Ok(duration_ms(inner)?))? }
        } else if cursor.keyword("windows") {
            windows(cursor)?
        } else {
            return Err(Some(expected(kinds, cursor)));
        };
        Ok((at, kind))
    }

    fn rounds(&self, cursor: &mut Cursor) -> Parsed<(LocationId, TickKind)> {
        if !cursor.keyword("in") {
            return Err(Some(expected("`in`, as in `rounds level in job;`", cursor)));
        }
        let outer = cursor.name().ok_or_else(|| expected("an epoch or a loop", cursor))?;
        if self.names.get(&outer.text).is_none() {
            let error = self.names.unknown(&outer, "scope", |entity| matches!(entity, Entity::Tick(_)));
            let help = error.help.clone().unwrap_or_else(|| "declare an epoch or a loop before the loops in it".into());
            return Err(Some(error.help(help)));
        }
        let parent = self.names.tick(&outer)?.ok_or(None)?;
        if !self.program.tick_kind(parent).is_scope() {
            let message = format!("a loop must be in an epoch or another loop, but `{}` is a tick", outer.text);
            let help = "declare an epoch instead, as in `epoch job at reader: whole;`";
            return Err(Some(Diagnostic::new(Code::WrongLocation, outer.span, message).help(help)));
        }
        let mut at_most = None;
        if cursor.punct(":") {
            if !cursor.keyword("at_most") {
                return Err(Some(expected("`at_most(20)`", cursor)));
            }
            at_most = Some(argument(cursor, |inner| self.constants.count(inner, u32::MAX.into())?.ok_or(None))?.1);
        }
        Ok((self.program.tick(parent).at, TickKind::Rounds { parent, at_most }))
    }
}

/// Parses the size and the options of `windows`.
fn windows(cursor: &mut Cursor) -> Parsed<TickKind> {
    let span = |cursor: &mut Cursor| argument(cursor, |inner| Ok(duration_ms(inner)?));
    let size_ms = span(cursor)?;
    let (mut late_after_ms, mut idle_after_ms) = (None, None);
    while cursor.punct(".") {
        let option = if late_after_ms.is_none() && cursor.keyword("late_after") {
            &mut late_after_ms
        } else if idle_after_ms.is_none() && cursor.keyword("idle_after") {
            &mut idle_after_ms
        } else {
            return Err(Some(expected("`late_after(1s)` or `idle_after(5s)`, each at most once", cursor)));
        };
        *option = Some(span(cursor)?);
    }
    Ok(TickKind::Windows { size_ms, late_after_ms: late_after_ms.unwrap_or(0), idle_after_ms })
}

/// Parses one argument in parentheses.
fn argument<T>(cursor: &mut Cursor, read: impl FnOnce(&mut Cursor) -> Parsed<T>) -> Parsed<T> {
    let mut inner = cursor.group(Delimiter::Parenthesis).ok_or_else(|| expected("`(`", cursor))?.inner;
    let value = read(&mut inner)?;
    if inner.is_empty() { Ok(value) } else { Err(Some(expected("`)`", &inner))) }
}

/// Returns the declaration of a tick or scope, without the `;`.
pub(crate) fn declaration(program: &Program, tick: &Tick) -> String {
    let (name, at) = (&tick.name, &program.location(tick.at).name);
    match tick.kind {
        TickKind::Local => format!("tick {name} at {at}"),
        TickKind::Whole => format!("epoch {name} at {at}: whole"),
        TickKind::Batches { wait_ms } => format!("epoch {name} at {at}: batches({})", duration(wait_ms)),
        TickKind::Windows { size_ms, late_after_ms, idle_after_ms } => {
            let options = [("late_after", Some(late_after_ms).filter(|ms| *ms > 0)), ("idle_after", idle_after_ms)];
            let options = options.into_iter().filter_map(|(option, ms)| Some(format!(".{option}({})", duration(ms?))));
            format!("epoch {name} at {at}: windows({}){}", duration(size_ms), options.collect::<String>())
        }
        TickKind::Rounds { parent, at_most } => {
            let bound = at_most.map(|rounds| format!(": at_most({rounds})")).unwrap_or_default();
            format!("rounds {name} in {}{bound}", program.tick(parent).name)
        }
    }
}

/// Moves each of the `numbers`, which name no location, to the location of the first operator that combines it with another stream.
pub(super) fn place_numbers(program: &mut Program, numbers: &[OperatorId]) {
    if numbers.is_empty() {
        return;
    }
    let readers = program.consumers();
    let is_channel = |id: OperatorId| matches!(program.operator(id).op.kind(), Kind::Hop | Kind::Move);
    let named = |id: OperatorId| {
        let op = &program.operator(id).op;
        op.target().or(op.stands_at()).filter(|_| op.kind() != Kind::Sink && numbers.binary_search(&id).is_err())
    };
    let mut places: Vec<Option<LocationId>> = program.operator_ids().map(named).collect();
    let located = |places: &[Option<LocationId>]| -> Vec<OperatorId> {
        program.operator_ids().filter(|id| places[id.index()].is_some()).collect()
    };
    // Locations spread forwards to readers, and then backwards to the inputs that still have none.
    for is_forward in [true, false] {
        let mut open = located(&places);
        while let Some(id) = open.pop() {
            let inputs = if is_channel(id) { &[][..] } else { &program.operator(id).inputs };
            for next in if is_forward { &readers[id.index()][..] } else { inputs } {
                if places.get(next.index()) == Some(&None) {
                    places[next.index()] = places[id.index()];
                    open.push(*next);
                }
            }
        }
    }
    for id in numbers {
        if let (Op::Number { at, .. } | Op::Interval { at, .. }, Some(place)) =
            (&mut program.operators[id.index()].op, places[id.index()])
        {
            *at = place;
        }
    }
}
