//! The additions to the [list of states](crate::state_list) for a program with `#[shards]`.

use crate::{PhysicalPlan, fingerprint};
use quote::ToTokens;
use serde_json::{Value, json};
use suki_ir::shards::{COUNT, Function, shard_function};
use suki_ir::state::{Items, hash_tokens, items};
use suki_ir::{HASH_START, Op, Program};

/// Adds to each of the `states` how the plan assigns requests to shards, if it has any.
pub(crate) fn add_assignment(plan: &PhysicalPlan, states: &mut [Value]) {
    let Some(function) = Function::of(&plan.program) else { return };
    let keys = json!(fingerprint::shards(plan));
    let function = json!({ "version": function.version(), "layout": layout(&plan.program) });
    for state in states {
        state["shards"] = keys.clone();
        state["shard_function"] = function.clone();
    }
}

/// Hashes the way from a key to its shard: the fields of the key, the function and the number of shards. Snapshots store the result.
fn layout(program: &Program) -> Option<u64> {
    let name = program.operators.iter().find_map(|it| match &it.op {
        Op::Input { port, .. } => shard_function(program, port),
        _ => None,
    })?;
    // The first statement of the function computes the key, and the last one its shard.
    let last_statement = items(program).into_iter().find_map(|item| match item {
        syn::Item::Fn(mut function) if function.sig.ident == name => function.block.stmts.pop(),
        _ => None,
    })?;
    let count = Items::types(program).hash(COUNT.parse().ok()?, HASH_START);
    Some(hash_tokens(last_statement.into_token_stream(), count))
}
