//! Filters that no element passes together.

use crate::value::{NONE, SOME};
use crate::{Passed, Reader, Value};
use suki_ir::Op;

/// The most cases of one condition that are compared. A condition with more may hold for any element.
const CASES_MAX: usize = 64;

/// The outcomes of a comparison, one bit for each. Floats may also be unordered.
const LESS: u8 = 1;
const EQUAL: u8 = 2;
const GREATER: u8 = 4;
const ANY: u8 = 15;

/// A known condition with its result.
type Literal = (Value, bool);

impl Reader<'_> {
    /// Returns whether two readers of one stream are a `filter` or `filter_map` each, and certainly never both keep an element.
    pub fn are_exclusive(&self, one: &Op, other: &Op) -> bool {
        let keeps = |op: &Op| match op {
            Op::Filter(f) => cases(&self.result(f.text(), Passed::ByReference, &Value::Element), true),
            Op::FilterMap(f) => cases(&self.result(f.text(), Passed::ByValue, &Value::Element).is(SOME), true),
            _ => vec![Vec::new()],
        };
        let (one, other) = (keeps(one), keeps(other));
        one.iter().all(|a| other.iter().all(|b| a.iter().any(|a| b.iter().any(|b| contradict(a, b)))))
    }
}

/// Returns conjunctions of which at least one holds whenever `condition` has the result `wanted`.
fn cases(condition: &Value, wanted: bool) -> Vec<Vec<Literal>> {
    if let Some(constant) = condition.as_boolean() {
        return Vec::from_iter((constant == wanted).then(Vec::new));
    }
    let found: Vec<Vec<Literal>> = match condition {
        Value::If(parts) => {
            let branch = |is_taken: bool| {
                let rest = cases(&parts[if is_taken { 1 } else { 2 }], wanted);
                let tests = if rest.is_empty() || parts[0].size() > CASES_MAX {
                    vec![Vec::new()]
                } else {
                    cases(&parts[0], is_taken)
                };
                tests
                    .iter()
                    .flat_map(|test| rest.iter().map(move |rest| [&test[..], rest].concat()))
                    .collect::<Vec<_>>()
            };
            [branch(true), branch(false)].concat()
        }
        Value::Operation(name, _, operand) if name == "!" => cases(&operand[0], !wanted),
        Value::Operation(name, _, operand) if name == ".is_some" => cases(&operand[0].is(SOME), wanted),
        Value::Operation(name, _, operand) if name == ".is_none" => cases(&operand[0].is(NONE), wanted),
        other => vec![Vec::from_iter(other.is_known().then(|| (other.clone(), wanted)))],
    };
    if found.len() > CASES_MAX { vec![Vec::new()] } else { found }
}

/// Returns the operands of a comparison, and the outcomes that the literal allows.
fn comparison((condition, holds): &Literal) -> Option<(&[Value], u8)> {
    let Value::Operation(sign, _, operands) = condition else { return None };
    let outcomes = match sign.as_str() {
        "<" => LESS,
        "<=" => LESS | EQUAL,
        "==" => EQUAL,
        "!=" => ANY ^ EQUAL,
        ">=" => GREATER | EQUAL,
        ">" => GREATER,
        _ => return None,
    };
    Some((operands, if *holds { outcomes } else { ANY ^ outcomes }))
}

fn contradict(one: &Literal, other: &Literal) -> bool {
    if let (Some((a, first)), Some((b, second))) = (comparison(one), comparison(other)) {
        let are_equalities = [first, second] == [EQUAL; 2];
        return a == b && first & second == 0 || are_equalities && a[0] == b[0] && differ(&a[1], &b[1]);
    }
    match (one, other) {
        ((Value::Is(a, first), true), (Value::Is(b, second), true)) => a == b && first != second,
        _ => one.0 == other.0 && one.1 != other.1,
    }
}

/// Returns whether two values are different integer literals or variants.
fn differ(one: &Value, other: &Value) -> bool {
    let number = |value: &Value| match value {
        Value::Operation(text, crate::Type::Int(_), none) if none.is_empty() => text.parse::<u128>().ok(),
        _ => None,
    };
    match (one, other) {
        (Value::Made(first, _), Value::Made(second, _)) => first != second,
        _ => number(one).zip(number(other)).is_some_and(|(first, second)| first != second),
    }
}
