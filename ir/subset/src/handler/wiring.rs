//! The operators of a split handler. The rules `split-handler`, `split-counter` and `split-with-copies` show them.
//!
//! This module only writes the program. It decides no condition of these rules.

use super::code::{Code, hold};
use super::state::State;
use super::walk::{Operand, Walk};
use super::{FieldSet, Handler};
use crate::Value;
use std::collections::BTreeSet;
use suki_ir::check::Closedness;
use suki_ir::handler_part::{HandlerPart, HandlerSplit, PartRole, SplitRule, closure_hash};
use suki_ir::locks::closure;
use suki_ir::{Closure, Fact, Item, Op, Operator, OperatorId, Program, Span, key_order};

/// The predicted rates from which those of the new streams are derived.
pub struct SplitRates<'a> {
    /// The rate of a stream of the program.
    pub stream: &'a dyn Fn(OperatorId) -> f64,
    /// The rate of one case in one operand.
    pub case: &'a dyn Fn(OperatorId, usize) -> f64,
}

/// A program under construction.
struct Draft {
    program: Program,
    /// The replaced operators. New ones take their IDs, so that all others keep theirs.
    free: Vec<OperatorId>,
    span: Span,
}

impl Draft {
    fn add(&mut self, op: Op, inputs: &[OperatorId]) -> OperatorId {
        let operator = Operator { span: self.span, ..Operator::new(op, inputs.to_vec()) };
        let id = self.free.pop().unwrap_or(OperatorId::new(self.program.operators.len()));
        match self.program.operators.get_mut(id.index()) {
            Some(old) => *old = operator,
            None => self.program.operators.push(operator),
        }
        id
    }

    /// Adds a stream with an estimated rate, and with its type if that is known.
    fn add_described(&mut self, op: Op, input: OperatorId, ty: Option<&str>, rate: f64) -> OperatorId {
        let id = self.add(op, &[input]);
        let operator = &mut self.program.operators[id.index()];
        (operator.annotation, operator.facts) = (ty.map(closure), vec![Fact::Rate(rate)]);
        id
    }

    /// Adds a choice of an order for the elements of all `operands`.
    fn arrivals(&mut self, operands: &[OperatorId]) -> Option<OperatorId> {
        let events = match operands {
            [only] => self.add(Op::Unordered, &[*only]),
            _ => operands.iter().copied().reduce(|all, next| self.add(Op::Union, &[all, next]))?,
        };
        Some(self.add(Op::ArrivalOrder, &[events]))
    }

    /// Adds the operators that keep the order of a sequence through a `union`.
    fn in_sequence(&mut self, stream: OperatorId) -> OperatorId {
        let keyed = self.add(key_order::key_by(&closure(key_order::WHOLE)), &[stream]);
        self.add(Op::Values, &[keyed])
    }

    fn name(&mut self, id: OperatorId, name: String) -> Option<()> {
        let is_free = self.program.operators.iter().all(|it| it.name.as_ref() != Some(&name));
        is_free.then(|| self.program.operators[id.index()].name = Some(name))
    }
}

/// The division of a handler, with the values for the front and for the back.
struct Division<'a> {
    handler: &'a Handler<'a>,
    split: &'a HandlerSplit,
    rates: &'a SplitRates<'a>,
    cases: [BTreeSet<usize>; 2],
    /// The fields that the front changes and the back uses.
    shared: FieldSet,
    /// The stream of the handler's results, behind its `unordered()` if it has one.
    results: OperatorId,
    /// Its readers, each with the part that feeds it if only one does.
    readers: Vec<(OperatorId, Option<usize>)>,
}

impl Handler<'_> {
    /// Returns the positions of the cases that a split moves.
    pub fn moved_cases(&self, split: &HandlerSplit) -> Option<BTreeSet<usize>> {
        split.moved.iter().map(|name| self.cases.iter().position(|case| case.name == *name)).collect()
    }

    /// Returns the program with this handler split, and the operators that it replaces. The others keep their IDs.
    ///
    /// Returns `None` if the new code cannot be written, or if a replaced stream has a fact that is no estimate.
    pub fn split(&self, split: &HandlerSplit, rates: &SplitRates<'_>) -> Option<(Program, Vec<OperatorId>)> {
        let (program, consumers, moved) = (self.program, self.program.consumers(), self.moved_cases(split)?);
        let cases = [&self.possible_cases() - &moved, moved];
        let results = match consumers[self.scan.index()][..] {
            [only] if program.operator(only).op == Op::Unordered => only,
            _ => self.scan,
        };
        let (mut replaced, mut open) = (Vec::new(), vec![results]);
        while let Some(id) = open.pop() {
            if self.operands.iter().all(|(operand, _)| *operand != id) {
                replaced.push(id);
                open.extend(&program.operator(id).inputs);
            }
        }
        let facts = Vec::from_iter(replaced.iter().flat_map(|id| &program.operator(*id).facts));
        let (skew, others): (Vec<_>, Vec<_>) =
            facts.into_iter().partition(|it| matches!(it, Fact::Keys(_) | Fact::HotKey(_)));
        others.iter().all(|it| matches!(it, Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_))).then_some(())?;

        let source = |reader| (0..2).find(|part| self.ignores(reader, &cases[1 - part]));
        let readers = consumers[results.index()].iter().map(|reader| (*reader, source(*reader))).collect();
        let shared = &self.fields(&cases[0], |case| &case.changes) & &self.fields(&cases[1], |case| &case.uses);
        let division = Division { handler: self, split, rates, cases, shared, results, readers };
        let mut draft =
            Draft { program: program.clone(), free: replaced.clone(), span: program.operator(self.scan).span };
        replaced.iter().for_each(|id| draft.program.operators[id.index()].name = None);
        let back = division.write(&mut draft)?;
        draft.program.operators[back.index()].facts.extend(skew.into_iter().cloned());
        draft.free.is_empty().then_some((draft.program, replaced))
    }

    /// Returns whether `reader` certainly drops all results of these cases. It must call nothing for them, such as `poison::fail`.
    fn ignores(&self, reader: OperatorId, cases: &BTreeSet<usize>) -> bool {
        let Op::FilterMap(select) = &self.program.operator(reader).op else { return false };
        cases.iter().flat_map(|at| &self.cases[*at].trace.pushed).all(|pushed| {
            let state = State::default();
            let mut walk = Walk::new(&self.reader, &state, &[]);
            let result = walk.closure(select, vec![Operand::Value(pushed.clone())]);
            result.is_some_and(|result| result.if_some() == Value::Never) && !walk.trace.has_calls
        })
    }
}

impl Division<'_> {
    /// Returns the rate of the events of some cases.
    fn event_rate(&self, cases: &BTreeSet<usize>) -> f64 {
        self.handler.operands.iter().map(|(id, own)| self.operand_rate(*id, &(own & cases))).sum()
    }

    fn operand_rate(&self, operand: OperatorId, cases: &BTreeSet<usize>) -> f64 {
        cases.iter().fold(0.0, |sum, case| sum + (self.rates.case)(operand, *case))
    }

    /// Estimates the rate of each part's results. Those that no reader attributes to one part count half for each.
    fn result_rates(&self) -> [f64; 2] {
        let fed = |part| self.readers.iter().filter(move |(_, source)| *source == Some(part));
        let known = [0, 1].map(|part| fed(part).fold(0.0, |sum, (reader, _)| sum + (self.rates.stream)(*reader)));
        let rest = ((self.rates.stream)(self.results) - known[0] - known[1]).max(0.0);
        known.map(|rate| rate + rest / 2.0)
    }

    /// Lists the streams with the events of one part.
    fn operands(&self, draft: &mut Draft, part: usize, ty: Option<&str>) -> Option<Vec<OperatorId>> {
        let mut found = Vec::new();
        for (id, all) in &self.handler.operands {
            let own = all & &self.cases[part];
            if own == *all && (part == 0 || !own.is_empty()) {
                found.push(*id);
            } else if !own.is_empty() {
                found.push(draft.add_described(self.handler.selection(&own)?, *id, ty, self.operand_rate(*id, &own)));
            }
        }
        Some(found)
    }

    /// Returns the `scan` of one role, with its mark.
    fn scan(&self, role: PartRole, init: &Closure, step: Closure) -> Op {
        let handler = self.handler;
        let all = FieldSet::from_iter(0..handler.state.fields.len());
        let mut of_back = handler.fields(&self.cases[1], |case| &case.changes);
        of_back.extend(self.shared.iter().filter(|_| self.split.rule == SplitRule::Counter));
        let (owned, unused) = match role {
            PartRole::Front => (&all - &of_back, of_back),
            PartRole::Back => (of_back, &all - &handler.fields(&self.cases[1], |case| &case.uses)),
            PartRole::Hold => Default::default(),
        };
        let (tables, values) = owned.into_iter().partition(|at| handler.state.fields[*at].is_table);
        let [tables, values, unused] =
            [tables, values, unused].map(|set: FieldSet| set.iter().map(|at| handler.field_name(*at).into()).collect());
        let closures = closure_hash(&handler.program.operator(handler.scan).op);
        let mark = HandlerPart { split: self.split.clone(), role, closures, tables, values, unused };
        Op::Scan { init: closure(&format!("{} {}", mark.attribute(), init.with_cost_ns(None))), step }
    }

    /// Adds all new operators, and returns the back.
    fn write(&self, draft: &mut Draft) -> Option<OperatorId> {
        let (handler, moved) = (self.handler, &self.cases[1]);
        let (step, written) = (handler.pieces()?, handler.program.operator(self.results));
        let event =
            handler.type_text(&handler.streams[handler.program.operator(handler.scan).inputs[0].index()].element);
        let result = handler.type_text(&handler.streams[self.results.index()].element);
        let stated = written.annotation.as_ref().or(handler.program.operator(handler.scan).annotation.as_ref());
        // A part may lose the reader from which rustc has inferred a `_` in that type.
        let stated = stated.filter(|_| handler.closedness[self.results.index()] != Closedness::Open);
        let (event, result_type) = (event.as_deref(), stated.map(Closure::text).or(result.as_deref())?);
        let stem = self.split.name.trim_start_matches("r#").trim_end_matches("_scan");
        let [input, progress] = ["Input", "Progress"].map(|suffix| type_name(stem, suffix));
        let [front_rate, back_rate] = self.result_rates();
        let writers = BTreeSet::from_iter(
            self.cases[0].iter().copied().filter(|at| !handler.cases[*at].changes.is_disjoint(&self.shared)),
        );
        let Code { front, back, items } = match self.split.rule {
            SplitRule::Independent => handler.independent_code(&step, moved)?,
            SplitRule::Counter => {
                let counter = handler.counter(&self.cases[0], &self.shared)?;
                handler.counter_code(&step, (moved, &self.shared, counter), [&input, event?, result.as_deref()?])?
            }
            SplitRule::Copies => handler.copying_code(
                &step,
                (moved, &writers, &self.shared),
                [&input, &progress, event?, result.as_deref()?],
            )?,
        };
        [&input, &progress].iter().all(|name| !handler.reader.subset.items.names.is_declared(name)).then_some(())?;
        draft
            .program
            .items
            .extend(suki_ir::parse(&items).0.items.into_iter().map(|it| Item { span: Span::NONE, ..it }));

        let is_independent = self.split.rule == SplitRule::Independent;
        let front = self.scan(
            PartRole::Front,
            handler.init,
            if is_independent { handler.step.clone() } else { closure(&front) },
        );
        let back = self.scan(PartRole::Back, handler.init, closure(&back));
        let events = self.operands(draft, 0, event).and_then(|operands| draft.arrivals(&operands))?;
        let mut operands = self.operands(draft, 1, event)?;
        for operand in operands.iter_mut().filter(|_| !is_independent) {
            *operand = draft.add(Op::Map(closure(&format!("|split_event| {input}::Event(split_event)"))), &[*operand]);
        }
        let (front, back, results) = match self.split.rule {
            SplitRule::Independent => {
                let front = draft.add_described(front, events, Some(result_type), front_rate);
                let back =
                    draft.arrivals(&operands).map(|it| draft.add_described(back, it, Some(result_type), back_rate))?;
                (front, back, [front, back].map(|part| draft.add(Op::Unordered, &[part])))
            }
            SplitRule::Counter => {
                let front = draft.add_described(front, events, Some(&input), self.event_rate(&self.cases[0]));
                operands.push(draft.add(Op::Unordered, &[front]));
                let events = draft.arrivals(&operands)?;
                let back = draft.add_described(back, events, Some(result_type), front_rate + back_rate);
                (front, back, [draft.add(Op::Unordered, &[back]); 2])
            }
            SplitRule::Copies => {
                let front = draft.add_described(front, events, Some(&progress), self.event_rate(&self.cases[0]));
                let (changes, optional) = (self.event_rate(&writers), format!("Option<{result_type}>"));
                let changed = format!("{progress}::Handled(Some(split_copy), _)");
                let is_changed = Op::Filter(closure(&format!(
                    "|split_event| match split_event {{ {changed} => true, _ => false }}"
                )));
                let copy = format!(
                    "|split_event| match split_event {{ {changed} => Some({input}::Copy(split_copy)), _ => None }}"
                );
                let copies = draft.add_described(is_changed, front, None, changes);
                let copies = draft.add_described(Op::FilterMap(closure(&copy)), copies, Some(&input), changes);
                operands.push(draft.in_sequence(copies));
                let back = draft
                    .arrivals(&operands)
                    .map(|it| draft.add_described(back, it, Some(&optional), back_rate + changes))?;
                let emitted = draft.add(Op::Unordered, &[back]);
                let confirmed = draft.add_described(
                    Op::Filter(closure("|split_result| split_result.is_none()")),
                    emitted,
                    None,
                    changes,
                );
                let confirmed = draft.add(Op::Map(closure(&format!("|_| {progress}::Copied"))), &[confirmed]);
                let ([init, step], handled) = (hold(&progress, result_type), draft.in_sequence(front));
                let (hold, events) = (
                    self.scan(PartRole::Hold, &closure(&init), closure(&step)),
                    draft.arrivals(&[handled, confirmed])?,
                );
                let held = draft.add_described(hold, events, Some(result_type), front_rate);
                draft.name(held, format!("{stem}_hold"))?;
                let own = draft.add_described(
                    Op::FilterMap(closure("|split_result| split_result")),
                    emitted,
                    Some(result_type),
                    back_rate,
                );
                (front, back, [draft.add(Op::Unordered, &[held]), own])
            }
        };
        draft.name(front, format!("{stem}_front"))?;
        draft.name(back, format!("{stem}_back"))?;
        self.connect(draft, results);
        Some(back)
    }

    /// Connects each reader of the handler to the `results` of the parts that feed it.
    fn connect(&self, draft: &mut Draft, results: [OperatorId; 2]) {
        // A part that no output needs would be left out of the plan, and a migration would lose its fields.
        let is_read = |part| self.readers.iter().any(|(_, source)| source.is_none_or(|it| it == part));
        let mut both = (results[0] == results[1]).then_some(results[0]);
        for (reader, source) in &self.readers {
            let stream = match source.filter(|_| is_read(0) && is_read(1)) {
                Some(part) => results[part],
                None => *both.get_or_insert_with(|| draft.add(Op::Union, &results)),
            };
            let inputs = self.handler.program.operator(*reader).inputs.iter();
            draft.program.operators[reader.index()].inputs =
                inputs.map(|it| if *it == self.results { stream } else { *it }).collect();
        }
    }
}

/// Returns a name in camel case.
fn type_name(stem: &str, suffix: &str) -> String {
    let capitalized =
        |word: &str| String::from_iter(word.chars().take(1).flat_map(char::to_uppercase).chain(word.chars().skip(1)));
    format!("Split{}{suffix}", String::from_iter(stem.split('_').map(capitalized)))
}
