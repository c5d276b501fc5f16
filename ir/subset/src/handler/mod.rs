//! *Handlers*: scans whose state is a struct, and whose step distinguishes several kinds of events.
//!
//! A *case* is a choice of a variant for each enum in the event that the step tests. [`Handler`] lists the fields that each case reads and
//! changes. The planner and the checker each decide from that whether the cases can be divided between two scans.
//!
//! | module | job |
//! | --- | --- |
//! | `state` | the fields of the state |
//! | `walk`, `calls`, `patterns` | the uses of these fields in one case, and its results |
//! | `numbers` | follows the values of a counter through the program |
//! | `code`, `wiring` | the closures and the operators of a split handler |

mod calls;
mod code;
mod numbers;
mod patterns;
mod state;
mod walk;
mod wiring;

use crate::items::is_listed;
use crate::limits::HANDLER_CASES_MAX;
use crate::{Reader, Subset, Value};
use state::State;
use std::collections::BTreeSet;
use suki_ir::check::{Closedness, Memo, Vocabulary, closedness};
use suki_ir::handler_part::HandlerPart;
use suki_ir::{Closure, Op, OperatorId, Program, Shape, Stream};
use walk::{Trace, Use, Walk};
pub use wiring::SplitRates;

/// The functions of the traits that a program may implement. Others, such as `deref` and `drop`, may run where the text shows no call,
/// or hide a standard method.
const TRAIT_FUNCTIONS: &str =
    "add add_assign cmp default eq fmt from from_str hash merge partial_cmp sub sub_assign try_from";

/// A set of fields, by their positions in the state.
pub type FieldSet = BTreeSet<usize>;

/// One kind of event.
#[derive(Debug)]
pub struct Case {
    /// Its variants, joined by `/`.
    pub name: String,
    /// The fields that it may read or change.
    pub uses: FieldSet,
    /// The fields that it may change.
    pub changes: FieldSet,
    /// The tables among those that it uses only in statements of the form `table.insert(key, value);`.
    pub only_inserts: FieldSet,
    /// The enums in the event, each with its variant.
    variants: Vec<(Value, String)>,
    trace: Trace,
}

impl Case {
    /// Returns whether an element of this `form` may belong to the case.
    fn admits(&self, form: &Value) -> bool {
        let may_be = |(subject, variant): &(Value, String)| subject.over(form).is(variant).as_boolean() != Some(false);
        *form != Value::Never && self.variants.iter().all(may_be)
    }
}

/// The summary of a handler.
#[derive(Debug)]
pub struct Handler<'a> {
    /// Its cases. Each event belongs to exactly one.
    pub cases: Vec<Case>,
    /// The operands of the `union` that it reads, each with the cases that it may contain.
    pub operands: Vec<(OperatorId, BTreeSet<usize>)>,
    reader: Reader<'a>,
    program: &'a Program,
    streams: &'a [Stream],
    closedness: Vec<Closedness>,
    scan: OperatorId,
    init: &'a Closure,
    step: &'a Closure,
    state: State,
}

impl Subset {
    /// Summarizes a `scan` that reads an `arrival_order`. Returns `None` if it is no handler, or if the analysis fails.
    pub fn handler<'a>(&'a self, program: &'a Program, streams: &'a [Stream], scan: OperatorId) -> Option<Handler<'a>> {
        let operator = program.operators.get(scan.index())?;
        let Op::Scan { init, step } = &operator.op else { return None };
        let order = program.operator(operator.inputs[0]);
        if !self.items.trait_methods.iter().all(|name| is_listed(TRAIT_FUNCTIONS, name))
            || !self.clones_exactly()
            || order.op != Op::ArrivalOrder
            || streams[scan.index()].shape != Shape::Collection
            || HandlerPart::of(&operator.op).is_some()
            || ![init, step].iter().all(|closure| suki_ir::state::is_pure(program, closure))
        {
            return None;
        }
        let state = State::of(self, init, step).filter(|state| state.is_divisible(&self.items))?;
        let (event, operands) =
            (&streams[operator.inputs[0].index()].element, self.operands(program, streams, order.inputs[0]));
        // A split separates the operands, so rustc cannot infer the type of one from another.
        let closedness = closedness(program, &Vocabulary::of(program), &mut Memo::default());
        if !self.can_name(event) || operands.iter().any(|(id, _)| closedness[id.index()] == Closedness::Open) {
            return None;
        }
        let reader = self.over(event);
        let cases = cases(&reader, &state, step)?;
        let possible = |forms: &[Value]| {
            BTreeSet::from_iter((0..cases.len()).filter(|at| forms.iter().any(|form| cases[*at].admits(form))))
        };
        let operands = operands.iter().map(|(id, forms)| (*id, possible(forms))).collect();
        Some(Handler { cases, operands, reader, program, streams, closedness, scan, init, step, state })
    }
}

/// Walks the step, and again for each variant of the first enum that it tests, until no such enum is left.
fn cases(reader: &Reader<'_>, state: &State, step: &Closure) -> Option<Vec<Case>> {
    let (mut found, mut open) = (Vec::new(), vec![Vec::new()]);
    while let Some(variants) = open.pop() {
        let trace = Walk::new(reader, state, &variants).step(step, Value::Element)?;
        let all = trace.undecided.iter().flat_map(|(subject, variant)| {
            let choose = |name: &str| [&variants[..], &[(subject.clone(), name.to_string())]].concat();
            Vec::from_iter(reader.subset.variants(variant).into_iter().rev().map(choose))
        });
        let all = Vec::from_iter(all);
        if !all.is_empty() && found.len() + open.len() + all.len() <= HANDLER_CASES_MAX {
            open.extend(all);
            continue;
        }
        let fields =
            |is: fn(&Use) -> bool| FieldSet::from_iter(trace.uses.iter().filter(|it| is(&it.1)).map(|it| it.0));
        let (uses, changes) = (fields(|_| true), fields(Use::may_change));
        let only_inserts = &uses - &fields(|it| !matches!(it, Use::Insert(_)));
        let name = Vec::from_iter(variants.iter().map(|(_, variant)| variant.as_str())).join("/");
        found.push(Case { name, uses, changes, only_inserts, variants, trace });
    }
    (found.len() > 1).then_some(found)
}

impl Handler<'_> {
    /// Returns the path of a field, joined by dots.
    pub fn field_name(&self, field: usize) -> &str {
        &self.state.fields[field].name
    }

    /// Returns whether the type of a field limits its size, so that a copy always fits into a message.
    pub fn is_bounded(&self, field: usize) -> bool {
        self.state.fields[field].is_bounded(&self.reader.subset.items)
    }

    /// Lists the cases that some operand may contain. No event has any other.
    pub fn possible_cases(&self) -> BTreeSet<usize> {
        self.operands.iter().flat_map(|(_, cases)| cases).copied().collect()
    }

    /// Returns the union of one set of fields over some cases.
    pub fn fields(&self, cases: &BTreeSet<usize>, set: fn(&Case) -> &FieldSet) -> FieldSet {
        cases.iter().flat_map(|at| set(&self.cases[*at])).copied().collect()
    }
}
