//! Follows the numbers of new entries from the step that takes them from a counter, through the program, and back to the handler.
//!
//! In a split handler, a new entry travels to its table together with the results of its step. An event that has its number from these
//! results therefore finds the entry. Any other event might arrive before it.

use super::state::State;
use super::walk::{Operand, Use, Walk, anything, number_read};
use super::{Case, FieldSet, Handler};
use crate::limits::FORMS_MAX;
use crate::{Type, Value};
use std::collections::BTreeSet;
use suki_ir::check::{Transparency, Vocabulary};
use suki_ir::{Kind, LocationKind, Op, OperatorId, Shape};

/// The levels of constructors that a form keeps.
const FORM_DEPTH: usize = 6;

/// A field whose values are the keys of new entries.
#[derive(Clone, Copy, Debug)]
pub(super) struct Counter {
    pub field: usize,
    /// Whether the key is its value after the increment.
    pub is_read_after: bool,
}

/// Returns the symbol for a number whose entry has reached its table.
fn issued() -> Value {
    Value::operation("issued ::", &Type::Other, Vec::new())
}

/// Returns the symbol for such a number while it is away from its issuer.
fn away() -> Value {
    Value::operation("away ::", &Type::Other, Vec::new())
}

fn has_issued(value: &Value) -> bool {
    *value == issued() || value.parts().into_iter().any(has_issued)
}

/// Returns the symbol for the ID of the member that has issued the numbers in an element.
fn issuer() -> Value {
    Value::operation("issuer ::", &Type::Other, Vec::new())
}

impl Counter {
    /// Lists the reads of a case that yield a number which no other step gets. Returns `None` if the case may change the counter in
    /// another way than by one increment.
    fn new_numbers(self, case: &Case) -> Option<Vec<Value>> {
        let uses = Vec::from_iter(case.trace.uses.iter().enumerate().filter(|(_, (field, _))| *field == self.field));
        let (increment, block) = match Vec::from_iter(uses.iter().filter(|(_, (_, it))| it.may_change()))[..] {
            [] => return Some(Vec::new()),
            [(at, (_, Use::Increment { block }))] => (*at, block),
            _ => return None,
        };
        let is_new = |read: &usize| match self.is_read_after {
            true => *read > increment,
            false => *read < increment && !case.trace.exits.iter().any(|exit| (read + 1..=increment).contains(exit)),
        };
        Some(uses.iter().map(|(at, _)| *at).filter(|at| block.contains(at)).filter(is_new).map(number_read).collect())
    }
}

impl Handler<'_> {
    /// Finds the counter whose new numbers are the keys of all entries that the `front` cases insert into `tables`.
    pub(super) fn counter(&self, front: &BTreeSet<usize>, tables: &FieldSet) -> Option<Counter> {
        // A narrower counter could wrap around.
        let is_wide =
            |at: &usize| matches!(self.state.fields[*at].ty, Type::Int(Some("u64" | "i64" | "usize" | "u128")));
        let fields = self.fields(front, |case| &case.changes).into_iter().filter(is_wide);
        let mut all = fields.flat_map(|field| [false, true].map(|is_read_after| Counter { field, is_read_after }));
        all.find(|counter| {
            front.iter().map(|at| &self.cases[*at]).all(|case| {
                let mut uses = case.trace.uses.iter().filter(|(field, _)| tables.contains(field));
                let numbers = counter.new_numbers(case);
                numbers.is_some_and(|new| uses.all(|(_, it)| matches!(it, Use::Insert(key) if new.contains(key))))
            })
        })
    }

    /// Returns whether the other cases only insert entries with new numbers into `tables`, and the `moved` cases access only entries
    /// whose number comes from the results of such a step.
    pub fn entries_precede_events(&self, moved: &BTreeSet<usize>, tables: &FieldSet) -> bool {
        let counter = self.counter(&(&self.possible_cases() - moved), tables);
        let Some(forms) = counter.and_then(|counter| self.forms(moved, counter)) else { return false };
        let events = &forms[self.program.operator(self.scan).inputs[0].index()];
        moved.iter().map(|at| &self.cases[*at]).all(|case| {
            case.trace.uses.iter().filter(|(field, _)| tables.contains(field)).all(|(_, access)| {
                let (Use::Insert(key) | Use::Entry { key, .. }) = access else { return false };
                events.iter().filter(|form| case.admits(form)).all(|form| key.over(form) == issued())
            })
        })
    }

    /// Lists the forms that the elements of each stream may have, as the least fixed point.
    fn forms(&self, moved: &BTreeSet<usize>, counter: Counter) -> Option<Vec<Vec<Value>>> {
        let (program, readers) = (self.program, self.program.consumers());
        let transparency = Transparency::of(program, &Vocabulary::of(program));
        let mut forms = vec![Vec::new(); program.operators.len()];
        let mut open =
            Vec::from_iter(program.operator_ids().filter(|id| !self.is_followed(*id)).map(|id| (id, anything())));
        let mut pushed = Vec::new();
        for (at, case) in self.possible_cases().into_iter().map(|at| (at, &self.cases[at])) {
            let new = if moved.contains(&at) { Vec::new() } else { counter.new_numbers(case)? };
            pushed.extend(case.trace.pushed.iter().map(|it| (case, it.rewritten(&|it| new.contains(it).then(issued)))));
        }
        while let Some((id, value)) = open.pop() {
            for form in alternatives(&value, FORM_DEPTH)? {
                if forms[id.index()].contains(&form) {
                    continue;
                }
                for reader in readers[id.index()].iter().copied().filter(|reader| self.is_followed(*reader)) {
                    let results = match &program.operator(reader).op {
                        _ if reader == self.scan => {
                            // All numbers in one element must have one issuer, so a result with a new number keeps nothing of its event.
                            let result = |it: &Value| if has_issued(it) { it.clone() } else { it.over(&form) };
                            Some(
                                pushed
                                    .iter()
                                    .filter(|(case, _)| case.admits(&form))
                                    .map(|(_, it)| result(it))
                                    .collect(),
                            )
                        }
                        op if op.kind() == Kind::Hop => {
                            let is_intact = transparency.check_channel(&self.streams[id.index()].element).is_ok();
                            is_intact.then(|| vec![self.received(reader, &form)])
                        }
                        op => self.results(op, &form),
                    };
                    open.extend(results.unwrap_or_else(|| vec![anything()]).into_iter().map(|it| (reader, it)));
                }
                (forms[id.index()].len() < FORMS_MAX).then(|| forms[id.index()].push(form))?;
            }
        }
        Some(forms)
    }

    /// Returns whether each result of an operator derives from one element, in a way that [`Self::forms`] models.
    fn is_followed(&self, id: OperatorId) -> bool {
        let operator = self.program.operator(id);
        let is_plain = |id: &OperatorId| {
            let stream = &self.streams[id.index()];
            stream.shape == Shape::Collection && stream.group().is_none()
        };
        let is_known = operator.op.kind() == Kind::Hop
            || matches!(operator.op, Op::Map(_) | Op::FilterMap(_) | Op::Filter(_) | Op::Scan { .. } | Op::Unique)
            || matches!(
                operator.op,
                Op::Union | Op::Unordered | Op::ArrivalOrder | Op::PersistTo { .. } | Op::Inspect(_)
            );
        is_known && operator.inputs.iter().chain([&id]).all(is_plain)
    }

    /// Lists the results of a followed operator for one element.
    fn results(&self, op: &Op, form: &Value) -> Option<Vec<Value>> {
        let apply = |f| Walk::new(&self.reader, &State::default(), &[]).closure(f, vec![Operand::Value(form.clone())]);
        Some(match op {
            Op::Map(function) => vec![apply(function)?],
            Op::FilterMap(function) => vec![apply(function)?.if_some()],
            Op::Scan { init, step } => {
                let state = State::of(self.reader.subset, init, step)?;
                Walk::new(&self.reader, &state, &[]).step(step, form.clone())?.pushed
            }
            _ => vec![form.clone()],
        })
    }

    /// Returns the form in which the receiver of a network operator gets an element.
    fn received(&self, hop: OperatorId, form: &Value) -> Value {
        let (operator, home) = (self.program.operator(hop), self.streams[self.scan.index()].at);
        let (from, is_demux) = (self.streams[operator.inputs[0].index()].at, matches!(operator.op, Op::Demux { .. }));
        let is_process = |at| self.program.location(at).kind == LocationKind::Process;
        let content = if is_demux { form.field("1") } else { form.clone() };
        let sender = if has_issued(form) { issuer() } else { anything() };
        let received = match self.program.location(from).kind {
            LocationKind::Process => content,
            LocationKind::Cluster { .. } => Value::tuple(vec![sender, content]),
            _ => anything(),
        };
        // Each member has a counter of its own, so a number counts only at its issuer.
        let returns =
            self.streams[hop.index()].at == home && (is_process(home) || is_demux && form.field("0") == issuer());
        received.rewritten(&|it| [issued(), away()].contains(it).then(if returns { issued } else { away }))
    }
}

/// Lists the branches of a value, each reduced to constructors and the three symbols. Returns `None` if there are too many.
fn alternatives(value: &Value, depth: usize) -> Option<Vec<Value>> {
    let product = || {
        value.parts().into_iter().try_fold(vec![Vec::new()], |lists: Vec<Vec<Value>>, part| {
            let own = alternatives(part, depth - 1).filter(|own| own.len() * lists.len() <= FORMS_MAX)?;
            Some(lists.iter().flat_map(|list| own.iter().map(|it| [list, std::slice::from_ref(it)].concat())).collect())
        })
    };
    let mut found = match value {
        Value::Never => Vec::new(),
        Value::If(parts) => [alternatives(&parts[1], depth)?, alternatives(&parts[2], depth)?].concat(),
        Value::Tuple(_) if depth > 0 => product()?.into_iter().map(Value::Tuple).collect(),
        Value::Made(name, fields) if depth > 0 => {
            let made = |parts| Value::made(name, fields.iter().map(|(field, _)| field.clone()).zip(parts).collect());
            product()?.into_iter().map(made).collect()
        }
        _ if [issued(), away(), issuer()].contains(value) => vec![value.clone()],
        _ => vec![anything()],
    };
    found.dedup();
    Some(found)
}
