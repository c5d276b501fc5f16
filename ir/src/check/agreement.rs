//! Finds a replicated log whose agreement the program does not declare. The result is only advice.

use super::Vocabulary;
use super::closure::lineage::returned_part;
use crate::reach::reached;
use crate::slots::is_in_order;
use crate::{Clause, Fact, Kind, Op, OperatorId, Program};

/// Returns a sentence that tells where to put `#[agree]`, if the program seems to replicate a log and has no such fact.
///
/// The signs of a log are an `in_order` behind a `broadcast`, or a linearizable workload that follows a leader.
pub fn missing_agreement(program: &Program) -> Option<String> {
    if program.operators.iter().flat_map(|operator| &operator.facts).any(Fact::is_agreement) {
        return None;
    }
    let is_local = |id: &OperatorId| program.operator(*id).op.kind() != Kind::Hop;
    let is_broadcast = |id: &OperatorId| matches!(program.operator(*id).op, Op::Broadcast { .. });
    let log = program.operator_ids().filter(|id| is_in_order(&program.operator(*id).op)).find(|id| {
        let inputs = |id| Some(id).filter(is_local).into_iter().flat_map(|id| program.operator(id).inputs.clone());
        reached([*id], inputs).iter().any(is_broadcast)
    });
    let has = |is: fn(&Clause) -> bool| program.clauses().any(is);
    let has_leader =
        has(|it| matches!(it, Clause::Linearizable { .. })) && has(|it| matches!(it, Clause::Redirect { .. }));
    log.and_then(|log| line_for(program, log)).or_else(|| {
        (log.is_some() || has_leader)
            .then(|| "put `#[agree(position -> value)]` on the stream of the entries that the members apply".into())
    })
}

/// Returns the advice for an `in_order` that has a name, and whose slot is a field of its elements.
fn line_for(program: &Program, log: OperatorId) -> Option<String> {
    let mut before = std::iter::successors(Some(log), |id| program.operator(*id).inputs.first().copied());
    let key = before.find_map(|id| if let Op::KeyBy(key) = &program.operator(id).op { Some(key) } else { None })?;
    let [slot] = <[String; 1]>::try_from(returned_part(&*key.parsed()?, &[])?).ok()?;
    let fields = Vocabulary::of(program).fields_of(&crate::infer(program).0[log.index()].element)?;
    let others = Vec::from_iter(fields.into_iter().map(|(name, _)| name).filter(|name| *name != slot));
    let name = program.operator(log).name.as_ref().filter(|_| !others.is_empty())?;
    Some(format!(
        "put `{}` before `let {name}`",
        crate::text::fact_text(&Fact::Agree { determinant: vec![slot], dependent: others })
    ))
}

#[cfg(test)]
mod tests {
    use super::missing_agreement;

    fn advice(statements: &str) -> Option<String> {
        let text = format!(
            "process leader; cluster replicas[3]; external clients; struct Entry {{ slot: u64, to: ClientId, value: u64 }}
             let entries = clients.input::<Entry>(\"in\").send(leader).map(|(_, entry)| entry);
             {statements} clients.output(\"out\", log.map(|entry| (entry.to, entry.value)));"
        );
        let program = crate::text::tests::sound(&text);
        missing_agreement(&program)
    }

    #[test]
    fn a_replicated_log_gets_its_line() {
        let log = "let log = entries.broadcast(replicas).in_order(|entry| entry.slot);";
        assert_eq!(advice(log).as_deref(), Some("put `#[agree(slot -> (to, value))]` before `let log`"));
        assert_eq!(advice(&format!("#[agree(slot -> value)] {log}")), None);
        assert!(
            advice(&log.replace("entry.slot", "entry.slot / 2")).is_some_and(|it| it.contains("position -> value"))
        );
    }

    #[test]
    fn a_log_at_one_process_needs_none() {
        assert_eq!(advice("let log = entries.in_order(|entry| entry.slot);"), None);
    }
}
