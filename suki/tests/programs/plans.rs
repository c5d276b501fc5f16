//! Plans run the compiled operators of their programs.

use super::PROGRAMS;
use super::take_over::planned;
use suki::native::Executable;
use suki_ir::{Op, Program};

/// Each state that several parts share can be divided among them.
fn check_routes(name: &str, plan: &Program) {
    let annex = suki_codegen::compiled_annex(plan, suki_codegen::Source { name, text: "" });
    let streams = suki_ir::infer(plan).0;
    for id in plan.operator_ids().filter(|id| suki_ir::state::is_spread(plan, &streams, *id)) {
        let operator = plan.operator(id);
        if matches!(operator.op, Op::Scan { .. } | Op::Join { .. } | Op::Quorum { .. } | Op::Unique | Op::Persist) {
            let key = annex.routes.get(&id.0).and_then(|route| route.key.as_ref());
            assert!(key.is_some(), "{name}: {} {:?}\n{plan}", operator.op.name(), operator.name);
        }
    }
}

#[test]
fn each_plan_finds_its_operators_and_the_parts_of_their_states() {
    for (name, build) in PROGRAMS {
        let flow = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        let plan = planned(&flow, 12);
        if let Err(unbound) = Executable::planned(name, &plan, &flow.program, &flow.makes) {
            panic!("{name}: {}\n{plan}", unbound.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"));
        }
        check_routes(name, &plan);
    }
}
