//! The identity of a plan, and the origin of the rates for which it was chosen.

use suki_ir::{Clause, Fact, HASH_START, Program, hash_text};

/// Returns a short hash by which users can see whether two commands have chosen the same plan.
///
/// It ignores estimates and the names of streams, so other rates that lead to the same processes give the same hash.
pub fn plan_hash(plan: &Program) -> String {
    let mut plan =
        Program { docs: Vec::new(), metadata: Default::default(), workload: None, ..plan.without_inert_facts() };
    for operator in &mut plan.operators {
        (operator.name, operator.annotation) = (None, None);
        operator.facts.retain(|fact| !matches!(fact, Fact::Rate(_) | Fact::Selectivity(_) | Fact::Bytes(_)));
        for closure in operator.op.closures_mut().into_iter().filter(|closure| closure.cost_ns().is_some()) {
            *closure = closure.with_cost_ns(None);
        }
    }
    let hash = hash_text(HASH_START, &suki_ir::canonicalize(plan).to_string());
    format!("{:08x}", (hash ^ (hash >> 32)) as u32)
}

/// Returns the reason why no simulated run can count the rates of `program`, if there is one.
pub fn why_uncountable(program: &Program, is_rust: bool) -> Option<&'static str> {
    let reasons = [
        (is_rust, "only `cargo run -- plan` counts a Rust program, unless it has services"),
        (program.has_scopes(), "it has epochs"),
        (suki_ir::ask::first_callee(program).is_some(), "it asks another program"),
        (!program.clauses().any(|clause| matches!(clause, Clause::Drive { .. })), "it has no workload"),
    ];
    reasons.into_iter().find_map(|(applies, reason)| applies.then_some(reason))
}
