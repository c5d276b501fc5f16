//! Plans run the compiled operators of their programs.

use super::PROGRAMS;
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
    let mut options = suki_driver::Options::default().within(12);
    options.goal.keeps_closures = true;
    for (name, build) in PROGRAMS {
        let flow = build().unwrap_or_else(|problems| panic!("{name}:\n{problems}"));
        let plan = suki_driver::plan(&flow.program, &options).unwrap_or_else(|error| panic!("{name}: {error}"));
        let planned = Executable::planned(name, plan.program(), &flow.program, &flow.makes);
        if let Err(unbound) = planned {
            panic!(
                "{name}: {}\n{}",
                unbound.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"),
                plan.program()
            );
        }
        check_routes(name, plan.program());
    }
}
