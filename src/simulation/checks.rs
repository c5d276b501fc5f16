//! What a simulation checks of a program, and what its workload says nothing of.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use suki_ir::check::declared_constraints;
use suki_ir::shards::is_sharded;
use suki_ir::{Clause, Op, Program, View};
use suki_physical::PhysicalPlan;
use suki_supervisor::Ending;

/// Outputs that the line names.
const NAMED_MAX: usize = 3;

/// The kinds of checks, in the order of the line.
const KINDS: [&str; 9] =
    ["answers", "deliveries", "linearizable", "invariants", "logs", "convergence", "agreement", "facts", "files"];

/// Both in a few words each.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Checks {
    /// The checks that have seen elements.
    pub checked: Vec<String>,
    /// The facts and checks that have seen none, and the outputs that no check covers.
    pub not_checked: Vec<String>,
}

/// The numbers of elements that the checks have seen in all seeds.
#[derive(Clone, Debug, Default, Deserialize)]
pub struct Evidence {
    /// The replies that have answered a request.
    pub answers: u64,
    /// The elements that clients have received, by channel. Unused channels are missing.
    pub outputs: BTreeMap<u16, u64>,
    /// The elements of each fact, by its name. Facts without elements are missing.
    pub facts: BTreeMap<String, u64>,
    /// The records of logs that were compared.
    pub records: u64,
    /// The times that lattice values were compared.
    pub convergences: u64,
}

/// Returns whether the workload has an `answer` clause. Otherwise any output counts as an answer.
pub fn expects_answers(program: &Program) -> bool {
    program.clauses().any(|clause| matches!(clause, Clause::Answer { .. }))
}

impl Checks {
    /// Sorts the checks that `program` declares by the `evidence` of its simulation.
    pub fn of(program: &Program, evidence: &Evidence) -> Self {
        let plan = PhysicalPlan::of(program);
        let has_output = |name: &str| {
            plan.topology.channels.iter().any(|channel| {
                matches!(plan.op(channel.id), Op::Output { port, .. } if port == name)
                    && evidence.outputs.contains_key(&channel.number)
            })
        };
        let of_clauses = program.clauses().filter_map(|clause| match clause {
            Clause::Answer { output, .. } => Some(("answers", evidence.answers > 0 && has_output(output))),
            Clause::Deliver { output, .. } => Some(("deliveries", has_output(output))),
            Clause::Linearizable { .. } => Some(("linearizable", evidence.answers > 0)),
            Clause::Invariant { port, .. } => Some(("invariants", has_output(port))),
            Clause::Atomic { .. } => Some(("logs", evidence.records > 0)),
            Clause::Observe { view: View::Lattice, .. } => Some(("convergence", evidence.convergences > 0)),
            _ => None,
        });
        let (mut declared, mut not_checked) = (Vec::from_iter(of_clauses), Vec::new());
        for (_, fact, name) in declared_constraints(program) {
            match evidence.facts.contains_key(&name) {
                true => declared.push((if fact.is_agreement() { "agreement" } else { "facts" }, true)),
                false => not_checked.push(name),
            }
        }
        declared.extend((Ending::of(program) == Some(Ending::ByItself)).then_some(("files", true)));
        let with_scope = |kind: &str| match kind {
            "agreement" | "facts" if is_sharded(program) => format!("{kind} within each shard"),
            _ => kind.into(),
        };
        let checked = KINDS.into_iter().filter(|kind| declared.contains(&(kind, true))).map(with_scope).collect();
        let idle = KINDS.into_iter().filter(|kind| declared.contains(&(kind, false)));
        not_checked.extend(idle.map(|kind| match declared.contains(&(kind, true)) {
            true => format!("some {kind}"),
            false => kind.into(),
        }));
        let judged = program.clauses().any(|clause| matches!(clause, Clause::Linearizable { .. }));
        not_checked.extend(program.operators.iter().filter_map(|operator| match &operator.op {
            Op::Output { port, .. } => unchecked(port, judged, program.clauses()),
            _ => None,
        }));
        Self { checked, not_checked }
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

    /// Returns the line for a program with one fact and two outputs, whose channels have the numbers 1 and 2.
    fn line(clauses: &str, evidence: &Evidence) -> String {
        let text = format!(
            "process p; external clients; #[unique(0)] let x = clients.input::<(u64, u64)>(\"in\").send(p);
             clients.output(\"out\", x); clients.output(\"more\", x); workload {{ {clauses} }}"
        );
        let (program, errors) = suki_ir::parse(&text);
        assert_eq!(errors, []);
        Checks::of(&program, evidence).line()
    }

    const ANSWER: &str = "answer(\"in\", \"out\", |a, b| a == b);";
    const INVARIANT: &str = "invariant(\"more\", || 0, |state, x| true);";

    #[test]
    fn a_workload_decides_what_is_checked() {
        let (outputs, facts) = ([(1, 1), (2, 1)].into(), [("#[unique(0)] of `x`".into(), 1)].into());
        let all = Evidence { answers: 1, outputs, facts, records: 1, convergences: 1 };
        assert_eq!(line("", &all), "checked: facts; not checked: \"out\", \"more\"");
        assert_eq!(line(ANSWER, &all), "checked: answers, facts; not checked: the values of \"out\", \"more\"");
        let linearizable =
            "deliver(\"in\", \"more\", |a, b| a == b); linearizable(|| 0, |state, x| *state, |reply| reply.0);";
        assert_eq!(
            line(&format!("{ANSWER} {linearizable}"), &all),
            "checked: answers, deliveries, linearizable, facts"
        );
        let lattice = "invariant(\"out\", || 0, |state, x| true); observe(\"more\", lattice);";
        assert_eq!(line(&format!("{ANSWER} {lattice}"), &all), "checked: answers, invariants, convergence, facts");
    }

    #[test]
    fn a_check_without_elements_is_not_checked() {
        let answered = Evidence { answers: 1, outputs: [(1, 1)].into(), ..Evidence::default() };
        assert_eq!(
            line(&format!("{ANSWER} {INVARIANT}"), &answered),
            "checked: answers; not checked: #[unique(0)] of `x`, invariants, the values of \"out\""
        );
    }
}
