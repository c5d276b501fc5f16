//! `x.enumerate()` outside ticks is written for a `scan` that counts. Where an operator is, is known only when all of the
//! program has been read.

use crate::op::Ticks;
use crate::reach::marked;
use crate::{Op, OperatorId, Program, Quoted};

/// The positions of each `enumerate` outside ticks: what comes before it leads to an operator whose result is outside, by way
/// of operators that may be on either side. This does not depend on the order in which operators are written, and writing one
/// out changes nothing for the others.
fn outside(program: &Program) -> Vec<usize> {
    let enumerates = |at: &usize| program.operators[*at].op == Op::Enumerate;
    let mut found: Vec<usize> = (0..program.operators.len()).filter(enumerates).collect();
    if !found.is_empty() {
        let (outside, scopes) = (results_outside(program), crate::scope::of_operators(program));
        found.retain(|at| outside[*at] && scopes[*at].is_none());
    }
    found
}

/// For each operator whether its result is outside ticks.
fn results_outside(program: &Program) -> Vec<bool> {
    let (consumers, ticks) = (program.consumers(), |id: &OperatorId| program.operator(*id).op.properties().ticks);
    let leaves = |id: &OperatorId| matches!(ticks(id), Ticks::Outside | Ticks::Leave | Ticks::EndAtomic);
    let follows = |id: &OperatorId| matches!(ticks(id), Ticks::Any | Ticks::Both);
    marked(program, program.operator_ids().filter(leaves), |id| consumers[id.index()].iter().copied().filter(follows))
}

/// Whether nothing is to be written out.
pub(crate) fn is_written_out(program: &Program) -> bool {
    outside(program).is_empty()
}

/// The state and the step of a `scan` that counts.
const COUNTS: (&str, &str) = ("|| 0u64", "|next, element, out| { out.push((*next, element)); *next += 1; }");

/// Whether it is an `enumerate` outside ticks, written out or not.
pub fn is_enumerate(op: &Op) -> bool {
    *op == Op::Enumerate || matches!(op, Op::Scan { init, step } if (init.text(), step.text()) == COUNTS)
}

/// Writes out each `enumerate` outside ticks.
pub(crate) fn written_out(mut program: Program) -> Program {
    for at in outside(&program) {
        let operator = &mut program.operators[at];
        let closure = |text: &str| Quoted::from_canonical(text, operator.span);
        let (init, step) = COUNTS;
        operator.op = Op::Scan { init: closure(init), step: closure(step) };
    }
    program
}

/// Reverses [`written_out`]. A `scan` that counts stays where an `enumerate` would not be written out again, as in an epoch.
pub(crate) fn abbreviated(program: &Program) -> Program {
    let mut all = program.clone();
    all.operators.iter_mut().filter(|it| is_enumerate(&it.op)).for_each(|it| it.op = Op::Enumerate);
    let mut short = program.clone();
    outside(&all).into_iter().for_each(|at| short.operators[at].op = Op::Enumerate);
    short
}

#[cfg(test)]
mod tests {
    use crate::{Op, canonicalize, parse};

    #[test]
    fn only_the_alternate_text_has_enumerate() {
        let text = "process p;\n\nlet beats = p.interval(1s).enumerate();\n";
        let program = parse(text).0;
        assert_eq!(format!("{program:#}"), text);
        assert!(program.to_string().contains(super::COUNTS.1));
    }

    #[test]
    fn what_is_written_out_does_not_depend_on_the_order() {
        // `turns` reads nothing but itself: its elements are counted neither inside nor outside ticks.
        let check = |streams: [&str; 3], expect: usize| {
            let text = format!("process p;\nexternal clients;\n\n{}\n", streams.join("\n"));
            let program = canonicalize(parse(&text).0);
            let left = program.operators.iter().filter(|operator| operator.op == Op::Enumerate).count();
            assert_eq!(left, expect, "{program}");
            assert!(canonicalize(program.clone()) == program, "{program}");
        };
        let turns = "let turns = turns.keys();";
        let both = "let both = turns.union(clients.input::<u64>(\"in\")).enumerate();";
        let alone = "let alone = turns.enumerate();";
        check([turns, both, alone], 1);
        check([alone, both, turns], 1);
        check([both, alone, turns], 1);
    }
}
