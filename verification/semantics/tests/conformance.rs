//! Compares a hand-written process with the interpreter, turn by turn; a difference is reported with a small schedule.

mod support;

use suki_ir::{Op, OperatorId};
use suki_meaning::{Arrivals, EvalContext, InterpretError, Message, ProcessId, Transducers, Value, compare};
use support::{native_closures, numbers, program};

const TEXT: &str = "process a; external clients; let y = clients.input::<u64>(\"in\").send(a).map(|x| x.1);\n\
    clients.output(\"out\", y.map(|x| x + 1).map(|x| (0, x)));";

/// The only process of this program, written by hand.
struct ByHand {
    send: OperatorId,
    output: OperatorId,
    /// The number for which its answer is wrong.
    mistake: Option<u64>,
}

impl Transducers for ByHand {
    fn has(&self, operator: OperatorId) -> bool {
        [self.send, self.output].contains(&operator)
    }

    fn start(&mut self, _: u32) -> Result<(), InterpretError> {
        Ok(())
    }

    fn turn(&mut self, _: ProcessId, arrivals: &Arrivals) -> Result<Vec<Message>, InterpretError> {
        let reply = |letter: &Message| {
            let x = letter.element.as_number().unwrap_or(0);
            let element = Value::number(if self.mistake == Some(x) { x } else { x + 1 });
            Message { operator: self.output, from: (0, 0), to: (0, 0), element }
        };
        Ok(arrivals.letters.iter().map(reply).collect())
    }
}

#[test]
fn a_difference_is_found_and_made_small() {
    let program = program(TEXT);
    let named = |wanted: fn(&Op) -> bool| program.operator_ids().find(|id| wanted(&program.operator(*id).op));
    let send = named(|op| matches!(op, Op::Send { .. })).expect("there is one");
    let output = named(|op| matches!(op, Op::Output { .. })).expect("there is one");
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    let bounds = numbers("in", &[1, 2, 3, 4, 5, 6]);
    for seed in 0..20 {
        let mut right = ByHand { send, output, mistake: None };
        let same = compare(&program, &bounds, seed, 100, &mut right, &mut context).expect("it runs");
        assert_eq!((same.letters, same.difference), (6, None), "seed {seed}");
        let mut wrong = ByHand { send, output, mistake: Some(2) };
        let other = compare(&program, &bounds, seed, 100, &mut wrong, &mut context).expect("it runs");
        let difference = other.difference.expect("one element is wrong");
        // The first turn has no arrivals. Then 1 arrives, and 2 with it or after it.
        assert!(other.turns <= 3, "seed {seed}: {difference:?}");
        assert!(
            difference.reference.contains("\"out\": 3") && difference.generated.contains("\"out\": 2"),
            "{difference:?}"
        );
    }
}

#[test]
fn a_difference_behind_an_open_order_is_neither_a_match_nor_a_violation() {
    let program = program(&TEXT.replace("y.map(", "y.cross_product(y).arrival_order().map(|x| x.0).map("));
    let [send, output] = ["send", "output"]
        .map(|name| program.operator_ids().find(|id| program.operator(*id).op.name() == name).expect(name));
    let (mut code, mut closures) = (ByHand { send, output, mistake: None }, native_closures());
    let error = compare(&program, &numbers("in", &[1, 2]), 0, 100, &mut code, &mut EvalContext::new(&mut closures))
        .unwrap_err();
    assert!(error.needs_compiled_code() && error.to_string().contains("`cross_product`"), "{error}");
}
