//! Assumptions that the model makes about values that are neither declared nor measured.

use serde::Serialize;
use std::fmt;
use suki_ir::{Op, OperatorId, Program};

/// An assumption, described for the user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Assumption {
    /// The operator that the assumption applies to.
    pub operator: OperatorId,
    /// The text of the assumption, which also explains how to declare or measure the value.
    pub sentence: String,
}

impl Assumption {
    /// Creates an assumption whose text is `sentence`, prefixed with a description of operator `id`.
    ///
    /// `consumers` must be the result of [`Program::consumers`].
    pub(crate) fn about(program: &Program, consumers: &[Vec<OperatorId>], id: OperatorId, sentence: &str) -> Self {
        Self { operator: id, sentence: format!("{}: {sentence}", describe(program, consumers, id)) }
    }
}

impl fmt::Display for Assumption {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.sentence)
    }
}

/// Describes an operator by its name and its `let`, or else by the nearest `let` or output downstream.
fn describe(program: &Program, consumers: &[Vec<OperatorId>], id: OperatorId) -> String {
    let name = program.operator(id).op.name();
    if let Some(stream) = &program.operator(id).name {
        return format!("{name} `{stream}`");
    }
    let next = |at: &OperatorId| consumers[at.index()].first().copied();
    // The bound ensures termination on a cycle of unnamed operators.
    for at in std::iter::successors(next(&id), next).take(program.operators.len()) {
        if let Some(stream) = &program.operator(at).name {
            return format!("{name} in `{stream}`");
        }
        if let Op::Output { port, .. } = &program.operator(at).op {
            return format!("{name} before output \"{port}\"");
        }
    }
    name.to_string()
}
