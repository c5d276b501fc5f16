//! Shared test code: native closures, small inputs, and all outcomes of a program.

#![allow(dead_code)]

use std::collections::BTreeSet;
use suki_ir::Program;
use suki_meaning::{Bounds, EvalContext, Machine, NativeClosures, Outputs, Value, explore, known};

/// The largest number of states in one test.
pub const STATES_MAX: usize = 200_000;

/// A program or plan without errors.
pub fn program(text: &str) -> Program {
    let (program, mut diagnostics) = suki_ir::parse(text);
    diagnostics.extend(suki_ir::check(&program));
    let errors: Vec<_> = diagnostics.iter().filter(|diagnostic| diagnostic.is_error()).collect();
    assert!(errors.is_empty(), "{errors:#?}\n{text}");
    program
}

/// Bounds with one client that sends numbers to one port.
pub fn numbers(port: &str, numbers: &[u64]) -> Bounds {
    let inputs = vec![numbers.iter().map(|n| (port.to_string(), Value::number(*n))).collect()];
    Bounds { inputs, ..Bounds::default() }
}

/// The closures of all tests.
pub fn native_closures() -> NativeClosures {
    let known = [
        known!(|x: own(u64, u64)| x.0),
        known!(|x: own(u64, u64)| x.1),
        known!(|x: own u64| x + 1),
        known!(|x: own(u64, u64)| (x.0, x.1 + 1)),
        known!(|x: own u64| x + 10),
        known!(|x: lend u64| *x > 1),
        known!(|x: lend u64| *x < 2),
        known!(|x: lend(u64, u64)| x.1 > 1),
        known!(|x: own u64| (x > 1).then_some(x * 10)),
        known!(|x: own u64| vec![x, x + 10]),
        known!(|x: own(u64, u64)| vec![(x.0, x.1), (x.0, x.1 + 10)]),
        known!(|x: lend(u64, u64)| x.1 % 2),
        known!(|x: lend u64| *x % 2),
        known!(|x: own u64| (0, x)),
        known!(|x: own(u64, u64)| (0, x.0 * 100 + x.1)),
        known!(|x: own(u64, (u64, u64))| (0, x.1.0 * 100 + x.1.1)),
        known!(|x: own(u64, u64)| (x.1 % 2, x.1)),
        known!(|x: own u64| (x % 2, x)),
        known!(|| 0),
        known!(|| vec![1, 2]),
        known!(|sum: change u64, x: own u64| *sum += x),
        known!(|sum: change u64, x: own u64, out: change Vec<u64>| { *sum += x; out.push(*sum); }),
        known!(|acc: change u64, x: own u64| *acc = *acc * 10 + x),
        known!(|acc: change u64, x: own u64, out: change Vec<u64>| { *acc = *acc * 100 + x; out.push(*acc); }),
        (String::from("|x| Max::new(x)"), known!(|x: own Value| x).1),
        (String::from("|x| 7"), known!(|_x: own()| 7).1),
        known!(|x: own Value| (0, x)),
        known!(|x: own Value| x),
        known!(|key: lend u64| *key),
        known!(|x: own(u64, Value)| (0, x.1)),
    ];
    NativeClosures::of(known)
}

/// All possible contents of output "out" when no step is left: the elements as text, sorted.
pub fn outcomes(text: &str, bounds: Bounds) -> Vec<String> {
    let program = program(text);
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    let all = |reduces: bool, context: &mut EvalContext| {
        let machine = Machine::new(&program, bounds.clone(), Outputs::Later, context).expect("it has a machine");
        let machine = if reduces { machine } else { machine.with_all_interleavings() };
        let mut found = BTreeSet::new();
        let explored = explore(&machine, STATES_MAX, context, |state, context| {
            if machine.steps(state, context).is_empty() {
                let due = machine.due(state, "out", context);
                let shown: Vec<String> =
                    due.iter().map(|x| context.store.value(context.store.component(*x, 1)).to_string()).collect();
                found.insert(shown.join(" "));
            }
            Ok(())
        });
        assert!(explored.expect("no closure fails").is_complete);
        found
    };
    let found = all(true, &mut context);
    assert_eq!(found, all(false, &mut context), "steps that were left out matter");
    found.into_iter().collect()
}
