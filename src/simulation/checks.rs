//! What a simulation checks of a program, and what its workload says nothing of.

use serde::Serialize;
use suki_ir::{Clause, Fact, Op, Program, View};
use suki_supervisor::Ending;

/// Outputs that the line names.
const NAMED_MAX: usize = 3;

/// Both in a few words each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Checks {
    /// The properties that are checked.
    pub checked: Vec<String>,
    /// The behavior that clients can observe, but that is not checked.
    pub not_checked: Vec<String>,
}

impl Checks {
    /// Those of `program`.
    pub fn of(program: &Program) -> Self {
        let clauses = || program.workload.iter().flat_map(|workload| &workload.clauses);
        let has = |is: fn(&Clause) -> bool| clauses().any(is);
        let facts = program.operators.iter().flat_map(|operator| &operator.facts);
        let states_facts = facts.into_iter().any(|fact| matches!(fact, Fact::Unique(_) | Fact::Fd { .. }));
        let checks = [
            ("answers", has(|clause| matches!(clause, Clause::Answer { .. }))),
            ("deliveries", has(|clause| matches!(clause, Clause::Deliver { .. }))),
            ("linearizable", has(|clause| matches!(clause, Clause::Linearizable { .. }))),
            ("invariants", has(|clause| matches!(clause, Clause::Invariant { .. }))),
            ("logs", has(|clause| matches!(clause, Clause::Atomic { .. }))),
            ("convergence", has(|clause| matches!(clause, Clause::Observe { view: View::Lattice, .. }))),
            ("facts", states_facts),
            ("files", Ending::of(program) == Some(Ending::ByItself)),
        ];
        let checked = checks.into_iter().filter(|(_, is_there)| *is_there).map(|(name, _)| name.to_string()).collect();
        let judged = has(|clause| matches!(clause, Clause::Linearizable { .. }));
        let not_checked = program.operators.iter().filter_map(|operator| match &operator.op {
            Op::Output { port, .. } => unchecked(port, judged, clauses()),
            _ => None,
        });
        Self { checked, not_checked: not_checked.collect() }
    }

    /// Returns whether the check with this name applies.
    pub fn has(&self, check: &str) -> bool {
        self.checked.iter().any(|name| name == check)
    }

    /// In one line.
    pub fn line(&self) -> String {
        let checked = if self.checked.is_empty() { "nothing".to_string() } else { self.checked.join(", ") };
        let named = &self.not_checked[..self.not_checked.len().min(NAMED_MAX)];
        match self.not_checked.len() - named.len() {
            0 if named.is_empty() => format!("checked: {checked}"),
            0 => format!("checked: {checked}; not checked: {}", named.join(", ")),
            more => format!("checked: {checked}; not checked: {} and {more} more", named.join(", ")),
        }
    }
}

/// What is not checked of an output. `judged`: a sequential specification judges the answers.
fn unchecked<'a>(port: &str, judged: bool, clauses: impl Iterator<Item = &'a Clause>) -> Option<String> {
    let mut answers = false;
    for clause in clauses {
        match clause {
            Clause::Invariant { port: of, .. } | Clause::Redirect { port: of, .. } if of == port => return None,
            Clause::Deliver { output, .. } if output == port => return None,
            Clause::Observe { port: of, view: View::Lattice } if of == port => return None,
            Clause::Answer { output, .. } => answers |= output == port,
            _ => {}
        }
    }
    match answers {
        true if judged => None,
        true => Some(format!("the values of \"{port}\"")),
        false => Some(format!("\"{port}\"")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workload_decides_what_is_checked() {
        let check = |clauses: &str, expect: &str| {
            let text = format!(
                "process p; external clients; #[unique(0)] let x = clients.input::<(u64, u64)>(\"in\").send(p);
                 clients.output(\"out\", x); clients.output(\"more\", x); workload {{ {clauses} }}"
            );
            let (program, errors) = suki_ir::parse(&text);
            assert_eq!((Checks::of(&program).line().as_str(), errors), (expect, Vec::new()), "{clauses}");
        };
        check("", "checked: facts; not checked: \"out\", \"more\"");
        check(
            "answer(\"in\", \"out\", |a, b| a == b);",
            "checked: answers, facts; not checked: the values of \"out\", \"more\"",
        );
        check(
            "answer(\"in\", \"out\", |a, b| a == b); deliver(\"in\", \"more\", |a, b| a == b);
             linearizable(|| 0, |state, x| *state, |reply| reply.0);",
            "checked: answers, deliveries, linearizable, facts",
        );
        check(
            "answer(\"in\", \"out\", |a, b| a == b); invariant(\"out\", || 0, |state, x| true); observe(\"more\", lattice);",
            "checked: answers, invariants, convergence, facts",
        );
    }
}
