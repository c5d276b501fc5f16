//! The lineage of each state, by which a migration distinguishes operators whose semantic hashes are equal or depend on the plan.

use crate::history::{Effect, unrolled};
use crate::meanings::as_written;
use crate::{PhysicalPlan, State, StateLayout, Storage};
use serde_json::json;
use suki_ir::handler_part::HandlerPart;
use suki_ir::state::{Items, NARROWED_JOIN};
use suki_ir::{HASH_START, Op, OperatorId, hash_text};

impl StateLayout {
    /// Lists the stateful operators outside scopes by fault domain, as `suki_runtime::keep::Parts::lineages` reads them. Returns one list
    /// for each process. `name` returns the name of an operator's sections.
    #[doc(hidden)]
    pub fn lineages<'a>(&self, plan: &PhysicalPlan, name: impl Fn(OperatorId) -> &'a str) -> Vec<String> {
        let ((program, streams), items) = (as_written(&plan.program, &plan.streams), Items::of(&plan.program));
        let effects = |id: OperatorId| {
            let operator = program.operator(id);
            match (&operator.op, Effect::of(&program, &streams, &items, id)) {
                // Stages cross the first, and plans move, add and remove the others.
                (Op::ArrivalOrder | Op::Unique | Op::Merge, _) | (_, Effect::Add) => (Effect::Linear(0), Effect::Add),
                (_, Effect::Multiply(stage)) => (Effect::Linear(stage), Effect::Add),
                (Op::Interval { period_ms, .. } | Op::Random { period_ms, .. }, timer @ Effect::Mix(own)) => {
                    (Effect::Mix(own ^ period_ms), timer)
                }
                (_, source) if operator.inputs.is_empty() => (source, source),
                (op @ (Op::Join { .. } | Op::Scan { .. }), own) => (own, Effect::Mix(hash_text(HASH_START, op.name()))),
                (_, own) => (own, Effect::Add),
            }
        };
        let (whole, shapes): (Vec<_>, Vec<_>) = program.operator_ids().map(effects).unzip();
        let hashes = [&whole, &shapes].map(|effects| unrolled(&program, effects));
        let is_split = plan.order().any(|id| HandlerPart::of(plan.op(id)).is_some());
        let describe = |id: OperatorId| {
            let (State { op, location, meaning, key, .. }, operator) = (self.state(plan, id, ""), program.operator(id));
            let [inputs, shape] =
                hashes.each_ref().map(|all| Effect::Mix(0).apply(operator.inputs.iter().map(|it| all[it.index()])));
            // In a Rust program, only `#[distinct]` may distinguish two closures.
            let texts = operator.op.closures().into_iter().map(|closure| closure.text());
            let own = texts.fold(whole[id.index()].apply(std::iter::empty()), hash_text);
            // A plan may spell out the name of an unnamed operator, whose number is still only a position.
            let stem = name(id).trim_end_matches(|letter: char| letter.is_ascii_digit()).trim_end_matches('_');
            let is_generated = (is_split || stem.starts_with(NARROWED_JOIN)) && stem.ends_with(&format!("_{op}"));
            let described = json!({
                "name": name(id), "location": location, "op": op, "meaning": meaning,
                "part_key": HandlerPart::of(plan.op(id)).map(|_| key),
                "is_unnamed": is_generated || plan.program.operator(id).name.is_none(),
                "is_narrowed": op == "join" && name(id).starts_with(NARROWED_JOIN),
                "hashes": { "own": own, "inputs": inputs, "shape": shape },
            });
            (program.family(plan.at(id)), described)
        };
        // A migration may lose the position of a `deal` and the flag of a `first_tick`.
        let is_listed = |id: &OperatorId| {
            plan.storage(*id) != Storage::None
                && plan.scope(*id).is_none()
                && !matches!(plan.op(*id), Op::Deal { .. } | Op::FirstTick(_))
        };
        let all = Vec::from_iter(plan.order().filter(is_listed).map(describe));
        let list = |process: &crate::Process| {
            let own = all.iter().filter(|(root, _)| process.locations.iter().any(|at| program.family(*at) == *root));
            json!(Vec::from_iter(own.map(|(_, described)| described))).to_string()
        };
        plan.topology.processes.iter().map(list).collect()
    }
}
