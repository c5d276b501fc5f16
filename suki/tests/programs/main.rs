//! Each program of `examples/` as a Rust function is the program of its `.ir` file.

#![allow(
    missing_docs,
    dead_code,
    unused_variables,
    clippy::all,
    reason = "programs are written as in their `.ir` files"
)]

/// What `suki-opt new --rust` writes, with its tests.
#[allow(non_snake_case, reason = "the name of the new program stands here")]
#[path = "../../../src/cmd/new/rust/lib.rs"]
mod new;

mod application;
#[path = "../../../tests/support/artifacts.rs"]
mod artifacts;
mod barriers;
mod campaign;
mod command;
mod edits;
mod epochs;
mod equality;
mod errors;
mod facts;
mod freeing;
mod guards;
mod identity;
mod members;
mod open_orders;
mod ordinary;
mod outside;
mod plans;
mod protocols;
mod retention;
mod scopes;
mod take_over;
mod texts;
mod unions;
mod wrong;

use suki::{Flow, Problems};
use suki_examples::{
    cart, documents, echo, gossip_membership, jobs, kvs, lock_service, locks, paxos, primary_backup, registers,
    reliable_broadcast, settings, shop, store, token_ring, total_order, transitive_closure, two_pc, voting, who_leads,
    word_count,
};
use suki_ir::{Operator, Program};

// The locations that the flows of several modules use.
#[suki::external]
pub struct Clients;
#[suki::process]
pub struct Server;
#[suki::process]
pub struct Shop;
#[suki::tick(Shop)]
pub struct Round;

type Build = fn() -> Result<Flow, Problems>;

/// All programs.
const PROGRAMS: [(&str, Build); 22] = [
    ("cart", || suki::build(cart::cart)),
    ("documents", || suki::build(documents::documents)),
    ("echo", || suki::build(echo::echo)),
    ("gossip_membership", || suki::build(gossip_membership::gossip_membership)),
    ("jobs", || suki::build(jobs::jobs)),
    ("kvs", || suki::build(kvs::kvs)),
    ("lock_service", || suki::build(lock_service::lock_service)),
    ("locks", || suki::build(locks::locks)),
    ("paxos", || suki::build(paxos::paxos)),
    ("primary_backup", || suki::build(primary_backup::primary_backup)),
    ("registers", || suki::build(registers::registers)),
    ("reliable_broadcast", || suki::build(reliable_broadcast::reliable_broadcast)),
    ("settings", || suki::build(settings::settings)),
    ("shop", || suki::build(shop::shop)),
    ("store", || suki::build(store::store)),
    ("token_ring", || suki::build(token_ring::token_ring)),
    ("total_order", || suki::build(total_order::total_order)),
    ("transitive_closure", || suki::build(transitive_closure::transitive_closure)),
    ("two_pc", || suki::build(two_pc::two_pc)),
    ("voting", || suki::build(voting::voting)),
    ("who_leads", || suki::build(who_leads::who_leads)),
    ("word_count", || suki::build(word_count::word_count)),
];

/// The program of `examples/NAME.ir`, or of a protocol's simulation.
fn written(name: &str) -> Program {
    let folders = ["examples", "tests/simulation/programs"];
    let paths = folders.map(|folder| format!("{}/../../{folder}/{name}.ir", env!("CARGO_MANIFEST_DIR")));
    let path = paths.into_iter().find(|path| std::path::Path::new(path).exists()).expect("it is there");
    let text = std::fs::read_to_string(&path).unwrap_or_else(|error| panic!("{path}: {error}"));
    let (program, found) = suki_ir::parse(&text);
    assert!(found.is_empty(), "{path}: {found:?}");
    program
}

/// An operator without what only the text has to say: rustc knows all types.
fn bare(operator: &Operator) -> Operator {
    Operator { annotation: None, ..operator.clone() }
}

#[test]
fn each_program_is_that_of_its_text() {
    for (name, build) in PROGRAMS {
        let flow = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        let (program, expect) = (&flow.program, written(name));
        let said: Vec<String> = flow.warnings.iter().map(|warning| warning.message.clone()).collect();
        let doubts: Vec<String> = suki_ir::check(&expect).into_iter().map(|found| found.message).collect();
        assert_eq!(said, doubts, "{name}");
        assert_eq!(program.docs, expect.docs, "{name}");
        assert_eq!(program.locations, expect.locations, "{name}");
        assert_eq!(program.ticks, expect.ticks, "{name}");
        assert_eq!(program.workload, expect.workload, "{name}");
        assert_eq!(program.operators.len(), expect.operators.len(), "{name}\n{program}");
        for (found, expect) in program.operators.iter().zip(&expect.operators) {
            assert_eq!(bare(found), bare(expect), "{name}");
        }
        let types = |program: &Program| suki_ir::infer(program).0;
        for (at, (found, expect)) in types(program).iter().zip(types(&expect)).enumerate() {
            assert!(found.element.agrees(&expect.element), "{name}: {} and {}", found.element, expect.element);
            assert_eq!((found.at, found.shape, found.order), (expect.at, expect.shape, expect.order), "{name}: {at}");
        }
    }
}

#[test]
fn each_state_has_the_statement_that_it_has_in_the_text() {
    for (name, build) in PROGRAMS {
        let program = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}")).program;
        // The Rust library divides some flows into several functions, so only the statement and the outermost flow are compared.
        let [found, expect] = [program, written(name)].map(|program| {
            let outer = |label: String| Vec::from_iter(label.split(['.', ':']).take(2).map(String::from));
            Vec::from_iter(
                suki_physical::state_labels(&program).into_iter().map(|(section, label)| (section, outer(label))),
            )
        });
        assert_eq!(found, expect, "{name}");
    }
}

#[test]
fn the_text_of_a_program_is_read_as_the_program() {
    for (name, build) in PROGRAMS {
        let program = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}")).program;
        let (read, found) = suki_ir::parse(&program.to_string());
        assert!(!found.iter().any(suki_ir::Diagnostic::is_error), "{name}: {found:?}\n{program}");
        assert!(read == program, "{name}:\n{program}\n{read}");
    }
}

/// All operators and locations of the best plan.
fn planned(program: &Program) -> (Vec<Operator>, Vec<suki_ir::Location>) {
    let mut options = suki_driver::Options::default();
    options.goal.machines_max = Some(12);
    let plan = suki_driver::plan(program, &options).unwrap_or_else(|error| panic!("{error}\n{program}"));
    let plan = plan.program();
    (plan.operators.iter().map(bare).collect(), plan.locations.clone())
}

#[test]
fn each_plan_is_that_of_the_text() {
    for (name, build) in PROGRAMS.into_iter().filter(|(name, _)| ["voting", "two_pc", "paxos"].contains(name)) {
        let flow = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        // The planner sees no functions of a Rust program, so it cannot route requests by their shard.
        let text = written(name).to_string().replace("stable_hash", "unknown_hash");
        let (found, expect) = (planned(&flow.program), planned(&suki_ir::parse(&text).0));
        assert_eq!(found.1, expect.1, "{name}");
        assert_eq!(found.0.len(), expect.0.len(), "{name}");
        if name == "paxos" {
            // The planner sees fewer definitions and annotations in Rust, and breaks two ties differently: whether a rare exchange, and
            // the end of a tick, come before or after a stateless operator.
            let work = |plan: Vec<Operator>| -> Vec<suki_ir::Op> {
                let ops = plan.into_iter().map(|operator| operator.op);
                ops.filter(|op| !matches!(op, suki_ir::Op::Exchange { .. } | suki_ir::Op::AllTicks)).collect()
            };
            assert_eq!(work(found.0), work(expect.0));
            continue;
        }
        for (found, expect) in found.0.iter().zip(&expect.0) {
            assert_eq!(found, expect, "{name}");
        }
    }
}
