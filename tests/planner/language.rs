//! The tests of the language: its reader, the analysis of closures, the table of rules, and the reference interpreter.

#[path = "../../ir/tests/fuzz/main.rs"]
mod fuzz;

#[path = "../../ir/subset/tests/accumulators.rs"]
mod accumulators;
#[path = "../../ir/subset/tests/closures.rs"]
mod closures;
#[path = "../../ir/subset/tests/merges.rs"]
mod merges;
#[path = "../../ir/subset/tests/sharing.rs"]
mod sharing;
#[path = "../../ir/subset/tests/spellings.rs"]
mod spellings;

#[path = "../../rewrites/tests/facts.rs"]
mod facts;
#[path = "../../rewrites/tests/table.rs"]
mod table;

#[path = "../../verification/semantics/tests/conformance.rs"]
mod conformance;
#[path = "../../verification/semantics/tests/guarantees.rs"]
mod guarantees;
#[path = "../../verification/semantics/tests/guided.rs"]
mod guided;
#[path = "../../verification/semantics/tests/histories.rs"]
mod histories;
#[path = "../../verification/semantics/tests/operators.rs"]
mod operators;
#[path = "../../verification/semantics/tests/paxos.rs"]
mod paxos;
#[path = "../../verification/semantics/tests/restarts.rs"]
mod restarts;
#[path = "../../verification/semantics/tests/scopes.rs"]
mod scopes;
#[path = "../../verification/semantics/tests/siblings.rs"]
mod siblings;
#[path = "../../verification/semantics/tests/support/mod.rs"]
mod support;
