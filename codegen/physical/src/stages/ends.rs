//! The path of the end of input outside scopes.

use std::collections::BTreeSet;
use suki_ir::scope::{self, entered};
use suki_ir::{Op, OperatorId, Program, Stream};

/// The streams of a written program that end.
#[derive(Clone, Debug)]
pub(super) struct Ends {
    /// By operator: the result of [`scope::ends()`].
    pub is_finite: Vec<bool>,
    /// The streams whose end an epoch, or the end of the program, waits for.
    pub awaited: BTreeSet<OperatorId>,
}

impl Ends {
    pub fn of(program: &Program, streams: &[Stream]) -> Self {
        let is_finite = scope::ends(program);
        if scope::is_finite(program, streams) {
            return Ends { is_finite, awaited: program.operator_ids().collect() };
        }
        let entries =
            program.operators.iter().filter(|it| entered(&it.op).is_some_and(|it| program.tick_kind(it).is_epoch()));
        let inputs = entries.map(|entry| entry.inputs[0]).filter(|input| is_finite[input.index()]);
        Ends { awaited: causes(program, inputs.collect(), |_| true), is_finite }
    }
}

/// Returns the streams in `open`, and all whose elements can make them emit. The search ends at operators that do not `pass`.
pub(super) fn causes(
    program: &Program,
    mut open: Vec<OperatorId>,
    pass: impl Fn(OperatorId) -> bool,
) -> BTreeSet<OperatorId> {
    let (mut seen, mut ticks) = (BTreeSet::new(), BTreeSet::new());
    while let Some(id) = open.pop() {
        if !seen.insert(id) || !pass(id) {
            continue;
        }
        let operator = program.operator(id);
        open.extend(if operator.op == Op::Late {
            &program.operator(operator.inputs[0]).inputs
        } else {
            &operator.inputs
        });
        // Any input of a tick runs all of its operators.
        if let Some(tick) = operator.op.tick().filter(|tick| ticks.insert(*tick)) {
            open.extend(program.operator_ids().filter(|other| program.operator(*other).op.tick() == Some(tick)));
        }
    }
    seen
}
