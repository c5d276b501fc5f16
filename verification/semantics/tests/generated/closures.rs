//! The closures of the test programs and their plans, as functions for the interpreter.

use crate::expression::{self, Panic};
use crate::{locks, opaque};
use std::collections::BTreeMap;
use suki_ir::{Closure, OperatorId, Program};
use suki_meaning::{Closures, FunctionId, InterpretError, Value};

/// A closure as a function on values, which changes its arguments in place.
pub type Function = Box<dyn Fn(&mut [Value]) -> Result<Value, Panic>>;

/// The message of the error that ends a run in which a closure panics. The text of the closure follows it.
pub const PANICKED: &str = "a closure panicked: ";

/// Provides closures by evaluating their text.
#[derive(Default)]
pub struct Evaluated {
    functions: Vec<(String, Function)>,
    ids: BTreeMap<String, FunctionId>,
}

/// Returns the function that evaluates `closure`.
pub fn evaluated(closure: &Closure) -> Function {
    let syntax = closure.closure();
    Box::new(move |arguments| expression::call(&syntax, arguments))
}

impl Closures for Evaluated {
    fn function(
        &mut self,
        program: &Program,
        id: OperatorId,
        position: usize,
        closure: &Closure,
    ) -> Result<FunctionId, InterpretError> {
        Ok(*self.ids.entry(closure.text().into()).or_insert_with_key(|text| {
            let native = opaque::function(text).or_else(|| locks::function(&program.operator(id).op, position));
            self.functions.push((text.clone(), native.unwrap_or_else(|| evaluated(closure))));
            FunctionId(self.functions.len() as u32 - 1)
        }))
    }

    fn call(&mut self, function: FunctionId, arguments: &mut [Value]) -> Result<Value, InterpretError> {
        let (text, function) = &self.functions[function.0 as usize];
        function(arguments).map_err(|Panic| InterpretError::new(format!("{PANICKED}{text}")))
    }
}

/// Compares the evaluator with rustc, which compiles the same text.
#[test]
fn closures_have_their_results_in_rust() {
    use suki_meaning::{Cast, known};
    type Pair = (u64, u64);
    let steps = [
        known!(|sum: change u64, x: own Pair, out: change Vec<Pair>| {
            *sum = (*sum * 3 + x.1) % 7;
            out.push((x.0.max(x.1), *sum / 2));
        }),
        known!(|sum: change u64, x: own Pair, out: change Vec<Pair>| {
            let (x, y) = (x.1, x.0);
            out.extend(vec![(x, y), (y, x)]);
            *sum += out.len() as u64;
            (x > y).then_some((x == 2, y < 1))
        }),
    ];
    for (text, native) in steps {
        let function = evaluated(&suki_ir::locks::closure(&text));
        for n in 0..27u64 {
            let mut arguments = [(n / 9).to(), (n / 3 % 3, n % 3).to(), Value::Sequence(Vec::new())];
            let mut expected = arguments.clone();
            assert_eq!(function(&mut arguments).ok(), native(&mut expected).ok(), "{text}");
            assert_eq!(arguments, expected, "{text}");
        }
    }
}
