//! The list of states that each process writes into its snapshots, and with which a later version pairs its own.

use crate::identity::Identities;
use crate::state_hashes::source_hashes;
use crate::{PhysicalPlan, Process, State, StateLayout, Storage, shard_states};
use serde_json::{Value, json};
use std::cell::LazyCell;
use suki_ir::metadata::{OmittedState, Substitute};
use suki_ir::old_data::handler_part::{HandlerPart, PartRole};
use suki_ir::omitted::Premises;
use suki_ir::state::{NARROWED_JOIN, identifier, names};
use suki_ir::written::Written;
use suki_ir::{Op, OperatorId};

impl StateLayout {
    /// Returns for each process the states of its fault domains, as `suki_runtime::keep::Parts::states` reads them. `name` returns the
    /// name of an operator's sections.
    pub fn lists<'a>(&self, plan: &PhysicalPlan, name: impl Fn(OperatorId) -> &'a str) -> Vec<String> {
        let written = plan.written();
        let inferred = plan.stages.as_ref().map(|_| suki_ir::infer(written).0);
        let streams = inferred.as_ref().unwrap_or(&plan.streams);
        let hashes = source_hashes(written, streams, plan.stages.as_ref());
        let premises = LazyCell::new(|| Premises::of(written, streams));
        let origin = |id: OperatorId| plan.stages.as_ref().map_or(id, |stages| stages.origin(id));
        // A migration may lose the position of a `deal` and the flag of a `first_tick`.
        let is_listed = |id: &OperatorId| match plan.op(*id) {
            Op::Deal { .. } | Op::FirstTick(_) => false,
            Op::Read { .. } | Op::Window { .. } => !plan.is_parser(*id),
            op => {
                plan.storage(*id) != Storage::None
                    && !plan.is_per_epoch(*id)
                    && written.operator(origin(*id)).op == *op
                    && HandlerPart::of(op).is_none_or(|part| part.role == PartRole::Front)
            }
        };
        let written_names = names(written, &[], identifier);
        // The states of any other plan do not correspond to those of its source.
        let is_exact =
            written.metadata.omitted.is_empty() && !written_names.iter().any(|name| name.starts_with(NARROWED_JOIN));
        let identities = LazyCell::new(|| written.written.record().filter(|_| is_exact).map(Identities::of));
        let released = crate::old_data::released_hashes(written);
        let describe = |id: OperatorId| {
            let State { op, location, meaning, .. } = self.state(plan, id, "");
            let part = HandlerPart::of(plan.op(id));
            let own = part.as_ref().map_or(name(plan.saved_as(id)), |part| &part.handler);
            let mut state = json!({ "name": own, "location": location, "op": op, "meaning": meaning });
            let source_name = part.as_ref().map_or(&written_names[origin(id).index()], |part| &part.handler);
            let own_hashes = released.get(source_name).copied().or(hashes[origin(id).index()]);
            if let Some(it) = own_hashes.filter(|_| plan.storage(id) != Storage::None) {
                (state["hashes"], state["readers"]) =
                    (json!({ "own": it.own, "inputs": it.inputs }), json!(it.readers));
            }
            match identities.as_ref().map(|all| all.get(source_name)) {
                Some(Some(identity)) => state["identity"] = json!(identity),
                Some(None) if *plan.op(id) == Op::Merge => state["is_added"] = json!(true),
                Some(None) | None => {}
            }
            if matches!(written.written, Written::Rebuilt) {
                state["is_rebuilt"] = json!(true);
            }
            let is_freeing_scan = || identities.as_ref().is_some_and(|all| all.is_freeing_join(source_name));
            state["frees"] = json!(plan.frees(id) || op == "scan" && is_freeing_scan());
            state["is_narrowed"] = json!(own.starts_with(NARROWED_JOIN));
            if op == "unique"
                && plan.scope(id).is_none()
                && plan.clock(id).is_none()
                && premises.is_removable(origin(id))
            {
                state["premise"] = json!(premises.hash(origin(id)));
            }
            state
        };
        let listed = Vec::from_iter(plan.order().filter(is_listed));
        let describe_omitted = |OmittedState { op, name: own, location, substitute }: &OmittedState| {
            let mut state = json!({ "name": own, "op": op, "location": location, "is_omitted": true });
            match substitute {
                Substitute::Premise(hash) => state["premise"] = json!(hash),
                Substitute::Holder(holder) => {
                    let is_holder = |id: &&OperatorId| written_names[origin(**id).index()] == *holder;
                    let id = *listed.iter().find(is_holder).filter(|id| !plan.is_transient(**id))?;
                    let holder = describe(id);
                    state["stored_at"] = holder["location"].clone();
                    (state["holder"], state["is_moved"]) =
                        (holder["name"].clone(), json!(holder["location"] != *location));
                }
            }
            Some(state)
        };
        let mut all = Vec::from_iter(
            listed.iter().copied().map(describe).chain(written.metadata.omitted.iter().filter_map(describe_omitted)),
        );
        shard_states::add_assignment(plan, &mut all);
        let list = |process: &Process| {
            // A moved state also concerns the fault domain that has its entries.
            let is_here = |state: &&Value| {
                let mut roots = process.locations.iter().map(|at| plan.location_name(plan.program.root_of(*at)));
                roots.any(|root| state["location"] == root || state["stored_at"] == root)
            };
            json!(Vec::from_iter(all.iter().filter(is_here))).to_string()
        };
        plan.topology.processes.iter().map(list).collect()
    }
}
