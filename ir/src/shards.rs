//! Shards: one independent instance of a program for each shard of a key.
//!
//! `#[shards(60, |request| request.key)]` on an input declares that requests with different keys are independent. The front end expands
//! it (`sharding/`), so a [`Program`] has only ordinary operators. What remains of the declaration is one function for each input,
//! which clients and migrations find through this module.

use crate::{Closure, HASH_START, Op, Program, Span, hash_text};

/// The name of the attribute.
pub const ATTRIBUTE: &str = "shards";
/// The largest number of shards. Each timer event is copied for each shard.
pub const SHARDS_MAX: u64 = 4_096;
/// The start of all names that the expansion introduces.
pub(crate) const PREFIX: &str = "suki_";
/// The variable for the shard of an element, in the closures of an expansion.
pub(crate) const SHARD: &str = "suki_shard";
/// The start of each [`function_name`].
const SHARD_OF: &str = "suki_shard_of_";

/// The constant with the number of shards.
pub(crate) const COUNT: &str = "SUKI_SHARDS";
/// The number of shards in a simulation. With more, the requests would seldom meet in one shard.
const SIMULATED: u32 = 2;

/// Returns the item that defines [`COUNT`].
pub(crate) fn count_item(count: u32) -> String {
    format!("const {COUNT}: u64 = {count};")
}

/// Returns a program or a plan as it is simulated: with at most two shards.
pub fn for_simulation(program: &Program) -> Program {
    let (mut program, is_sharded) = (program.clone(), is_sharded(program));
    let is_larger = |text: &str| text.starts_with(&format!("const {COUNT}:")) && text != count_item(1);
    program
        .items
        .iter_mut()
        .filter(|it| is_sharded && is_larger(&it.text))
        .for_each(|it| it.text = count_item(SIMULATED));
    program
}

/// Returns the name of the function that computes the shard of a request to `port`. Stored plans contain it, so it never changes.
pub(crate) fn function_name(port: &str) -> String {
    match port.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit()) {
        true => format!("{SHARD_OF}{port}"),
        false => format!("{SHARD_OF}port_{:016x}", hash_text(HASH_START, port)),
    }
}

/// Returns the name of the program's function that computes the shard of a request to `port`, if that input has shards.
///
/// The function takes a reference to the request, without the member that a `demux` sends it to, and returns a `u64`.
pub fn shard_function(program: &Program, port: &str) -> Option<String> {
    let name = function_name(port);
    program.items.iter().any(|item| item.text.starts_with(&format!("fn {name}("))).then_some(name)
}

/// Returns whether `expression` is the variable or the call by which an expansion refers to the shard of an element.
pub fn is_shard(expression: &str) -> bool {
    expression == SHARD || expression.starts_with(SHARD_OF)
}

/// Returns whether `program` is an expansion, or a plan of one.
pub fn is_sharded(program: &Program) -> bool {
    program
        .operators
        .iter()
        .any(|it| matches!(&it.op, Op::Input { port, .. } if shard_function(program, port).is_some()))
}

/// One `#[shards(..)]`.
pub(crate) struct Declaration {
    pub count: u32,
    pub key: Closure,
    /// The attribute itself.
    pub span: Span,
    /// The statement whose inputs it applies to.
    pub statement: Span,
}
