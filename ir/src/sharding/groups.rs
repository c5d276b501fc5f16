//! `shard_group(n)`, by which the initial states of shards differ, for example in their first leader.
//!
//! Without shards it is an ordinary function that returns 0. The expansion replaces that function in the initial state of each `scan`.

use super::wrong;
use crate::shards::{COUNT, GROUP, SHARD, SINGLE_GROUP, first_use_of_group};
use crate::{Closure, Diagnostic, Program};

/// Returns the expression `body` of the closure `init`, for the shard in the variable [`SHARD`].
pub(super) fn initial_state(program: &Program, init: &Closure, body: String) -> String {
    if !init.mentions(GROUP) || !program.items.iter().any(|it| it.text == SINGLE_GROUP) {
        return body;
    }
    format!("{{ let {GROUP} = |suki_groups: u64| {SHARD}.wrapping_mul(suki_groups) / {COUNT}; {body} }}")
}

/// Removes the function from an `expansion`.
///
/// # Errors
/// Fails if it is still used, because it would return 0 in every shard.
pub(super) fn remove(expansion: &mut Program) -> Result<(), Diagnostic> {
    let Some(position) = expansion.items.iter().position(|it| it.text == SINGLE_GROUP) else { return Ok(()) };
    expansion.items.remove(position);
    first_use_of_group(expansion).map_or(Ok(()), |span| {
        let message = format!("with shards, only the initial state of a `scan` without a key can call `{GROUP}`");
        Err(wrong(span, message).help("call it in that closure, and keep its result in the state"))
    })
}
