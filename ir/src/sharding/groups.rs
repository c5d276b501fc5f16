//! `shard_group(n)`, by which the initial states of shards differ, for example in their first leader.
//!
//! Without shards it is an ordinary function that returns 0. The expansion replaces that function in the initial state of each `scan`.

use super::code::item;
use super::wrong;
use crate::check::Vocabulary;
use crate::shards::{COUNT, GROUP, SHARD, SINGLE_GROUP};
use crate::{Closure, Diagnostic, Item, Program, Span};

fn definition() -> Item {
    item(SINGLE_GROUP, Span::NONE).expect("it is a function")
}

/// Returns the place of a closure or an item that refers to the function.
fn first_use(program: &Program) -> Option<Span> {
    let closures = program.operators.iter().flat_map(|it| it.op.closures());
    let items = program.items.iter().filter(|it| it.mentions(GROUP)).map(|it| it.span);
    closures.filter(|it| it.mentions(GROUP)).map(Closure::span).chain(items).next()
}

/// Adds the function to a program that uses it, and has no item of that name.
pub(crate) fn declare(program: &mut Program) {
    if first_use(program).is_some() && !Vocabulary::of(program).is_function_in_scope(GROUP) {
        program.items.push(definition());
    }
}

/// Returns the expression `body` of the closure `init`, for the shard in the variable [`SHARD`].
pub(super) fn initial_state(program: &Program, init: &Closure, body: String) -> String {
    if !init.mentions(GROUP) || !program.items.iter().any(|it| it.text == definition().text) {
        return body;
    }
    format!("{{ let {GROUP} = |suki_groups: u64| {SHARD}.wrapping_mul(suki_groups) / {COUNT}; {body} }}")
}

/// Removes the function from an `expansion`.
///
/// # Errors
/// Fails if it is still used, because it would return 0 in every shard.
pub(super) fn remove(expansion: &mut Program) -> Result<(), Diagnostic> {
    let Some(position) = expansion.items.iter().position(|it| it.text == definition().text) else { return Ok(()) };
    expansion.items.remove(position);
    first_use(expansion).map_or(Ok(()), |span| {
        let message = format!("with shards, only the initial state of a `scan` without a key can call `{GROUP}`");
        Err(wrong(span, message).help("call it in that closure, and keep its result in the state"))
    })
}
