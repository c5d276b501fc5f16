//! Compares a hand-written process with the interpreter, turn by turn; a difference is reported with a small schedule.

use crate::support::{native_closures, numbers, program};
use suki_ir::{Op, OperatorId, Program};
use suki_meaning::{Arrivals, EvalContext, InterpretError, Message, ProcessId, Transducers, Value, compare};

const TEXT: &str = "process a; external clients; let y = clients.input::<u64>(\"in\").send(a).map(|x| x.1);\n\
    clients.output(\"out\", y.map(|x| x + 1).map(|x| (0, x)));";

/// The only process of this program, written by hand.
struct ByHand {
    send: OperatorId,
    output: OperatorId,
    /// The number for which its answer is wrong.
    mistake: Option<u64>,
    /// Whether it sends the results of a turn in reverse order.
    reverses: bool,
}

impl ByHand {
    /// Creates a correct process, whose results leave through the second channel of `program`.
    fn of(program: &Program) -> Self {
        let is_channel = |id: &OperatorId| matches!(program.operator(*id).op, Op::Send { .. } | Op::Output { .. });
        let channels = Vec::from_iter(program.operator_ids().filter(is_channel));
        ByHand { send: channels[0], output: channels[1], mistake: None, reverses: false }
    }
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
        let mut replies = Vec::from_iter(arrivals.letters.iter().filter(|it| it.operator == self.send).map(reply));
        if self.reverses {
            replies.reverse();
        }
        Ok(replies)
    }
}

#[test]
fn a_difference_is_found_and_made_small() {
    let program = program(TEXT);
    let mut native_closures = native_closures();
    let mut context = EvalContext::new(&mut native_closures);
    let bounds = numbers("in", &[1, 2, 3, 4, 5, 6]);
    for seed in 0..20 {
        let mut right = ByHand::of(&program);
        let same = compare(&program, &bounds, seed, 100, &mut right, &mut context).expect("it runs");
        assert_eq!((same.letters, same.difference), (6, None), "seed {seed}");
        let mut wrong = ByHand { mistake: Some(2), ..ByHand::of(&program) };
        let other = compare(&program, &bounds, seed, 100, &mut wrong, &mut context).expect("it runs");
        let difference = other.difference.expect("one element is wrong");
        // The first turn has no arrivals. Then 1 arrives, and 2 with it or after it.
        assert!(other.turns <= 3, "seed {seed}: {difference:?}");
        assert!(
            difference.reference.contains("  a -> client 0  \"out\": 3\n")
                && difference.generated.contains("\"out\": 2"),
            "{difference:?}"
        );
    }
}

#[test]
fn a_difference_behind_an_open_order_is_neither_a_match_nor_a_violation() {
    let program = program(&TEXT.replace("y.map(", "y.cross_product(y).arrival_order().map(|x| x.0).map("));
    let (mut code, mut closures) = (ByHand::of(&program), native_closures());
    let error = compare(&program, &numbers("in", &[1, 2]), 0, 100, &mut code, &mut EvalContext::new(&mut closures))
        .unwrap_err();
    assert!(error.needs_compiled_code() && error.to_string().contains("`cross_product`"), "{error}");
}

#[test]
fn the_order_of_a_channel_matters_if_only_each_key_has_an_order() {
    let sums = "arrival_order().scan(|| 0, |sum, x, out| { *sum += x; out.push(*sum); })";
    let by_key = "ordered_by(|x| *x % 2)";
    for (items, end, matters) in [
        ("", format!("{by_key}.send(b).{sums}"), true),
        ("", by_key.into(), true),
        ("", "map(|x| x)".into(), true),
        ("", format!("unordered().send(b).{sums}"), false),
        // The order of a tick's results and of a hash table's entries depends on the implementation.
        (
            "tick t at a;",
            format!("{by_key}.union(y.filter(|x| *x < 2).filter(|x| *x > 1).batch(t).all_ticks()).send(b).{sums}"),
            false,
        ),
        ("use std::collections::HashMap;", format!("{by_key}.send(b).{sums}"), false),
    ] {
        let text = TEXT.replace("y.map(|x| x + 1)", &format!("y.arrival_order().map(|x| x + 1).{end}"));
        let text = text.replacen("process a;", &format!("process a; {items}"), 1);
        let (program, mut closures) = (program(&format!("process b; {text}")), native_closures());
        let (bounds, context) = (numbers("in", &[1, 3, 5, 7]), &mut EvalContext::new(&mut closures));
        let mut differs = |reverses| {
            let mut code = ByHand { reverses, ..ByHand::of(&program) };
            (0..20).any(|seed| compare(&program, &bounds, seed, 100, &mut code, context).unwrap().difference.is_some())
        };
        assert_eq!([differs(false), differs(true)], [false, matters], "{items} {end}");
    }
}
