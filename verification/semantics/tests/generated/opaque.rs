//! Two types whose encoding disagrees with their equality, and their behavior in the interpreter.
//!
//! The interpreter sends values unchanged, and compares them by structure. [`with_effects`] therefore adds a `map` wherever compiled code
//! would encode or compare such a value.

use crate::closures::Function;
use crate::expression::number;
use suki_ir::locks::closure;
use suki_ir::{Kind, LocationKind, Op, Operator, OperatorId, Program};
use suki_meaning::Value;

/// The name and the declaration of each type.
pub const TYPES: [(&str, &str); 2] = [
    ("Secret", "struct Secret { #[serde(skip)] hidden: u64, shown: u64 }"),
    // This stands for a case-insensitive name of another crate: the spellings `2 * n` and `2 * n + 1` are equal.
    ("Name", "#[dependency(\"1\")] extern crate names; #[transparent] use names::Name;"),
];

/// The closures of the added operators. To type inference, they are the identity.
const ENCODE: &str = "#[monotone] |encoded| encoded";
const COMPARE: &str = "|compared| compared";

/// Returns a value as it is after encoding and decoding.
pub fn encoded(value: &Value) -> Value {
    with_field(value, "hidden", |_| 0)
}

/// Applies `change` to each field called `name` within `value`.
fn with_field(value: &Value, name: &str, change: fn(u64) -> u64) -> Value {
    let mut value = value.clone();
    match &mut value {
        Value::Sequence(items) => items.iter_mut().for_each(|item| *item = with_field(item, name, change)),
        Value::Record(_, fields) => {
            fields.iter_mut().filter(|it| it.0 == name).for_each(|it| it.1 = Value::number(change(number(&it.1))));
        }
        _ => {}
    }
    value
}

/// Returns the function of a closure that [`with_effects`] adds.
pub fn function(text: &str) -> Option<Function> {
    match text {
        ENCODE => Some(Box::new(|arguments| Ok(encoded(&arguments[0])))),
        COMPARE => Some(Box::new(|arguments| Ok(with_field(&arguments[0], "spelling", |n| n / 2 * 2)))),
        _ => None,
    }
}

/// Clears the hidden field of each `Secret` that leaves a process, and gives equal `Name`s one spelling where an operator compares them.
pub fn with_effects(program: &Program) -> Program {
    let mut changed = program.clone();
    if program.items.is_empty() {
        return changed;
    }
    let streams = suki_ir::infer(program).0;
    for (at, Operator { op, inputs, .. }) in program.operators.iter().enumerate() {
        for (position, input) in inputs.iter().enumerate() {
            let from = streams[input.index()].at;
            let has = |name| streams[input.index()].element.to_string().contains(name);
            let leaves = matches!(op.kind(), Kind::Hop | Kind::Move | Kind::Sink) && op.target() != Some(from);
            let effect = match op {
                Op::Unique | Op::Join { .. } | Op::Quorum { .. } | Op::KeyBy(_) if has("Name") => COMPARE,
                _ if leaves && has("Secret") && program.location(from).kind != LocationKind::External => ENCODE,
                _ => continue,
            };
            changed.operators[at].inputs[position] = OperatorId::new(changed.operators.len());
            changed.operators.push(Operator::new(Op::Map(closure(effect)), vec![*input]));
        }
    }
    suki_ir::canonicalize(changed)
}
