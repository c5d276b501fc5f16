//! Shards: one independent instance of a program for each shard of a key.
//!
//! `#[shards(60, |request| request.key)]` on an input declares that requests with different keys are independent. The front end expands
//! it (`sharding/`), so a [`Program`] has only ordinary operators. What remains of the declaration is one function for each input,
//! which clients and migrations find through this module.

use crate::{Closure, HASH_START, Item, Op, Program, Span, hash_text};

/// The name of the attribute.
pub const ATTRIBUTE: &str = "shards";
/// The largest number of shards. Each timer event is copied for each shard.
pub(crate) const SHARDS_MAX: u64 = 4_096;
/// The start of all names that the expansion introduces.
pub(crate) const PREFIX: &str = "suki_";
/// The variable for the shard of an element, in the closures of an expansion.
pub(crate) const SHARD: &str = "suki_shard";
/// The function that only the step of a [freeing join](is_freeing_join) calls.
pub(crate) const FREES_PAIRS: &str = "suki_frees_pairs";
/// The start of each [`function_name`].
const SHARD_OF: &str = "suki_shard_of_";

/// The constant with the number of shards.
pub const COUNT: &str = "SUKI_SHARDS";
/// The function that adds a number to a hash. Its name ends with the [version](Function::version) that uses it.
pub(crate) const MIX: &str = "suki_mix_2";
/// The function that divides the shards into groups, so that their initial states can differ.
pub(crate) const GROUP: &str = "shard_group";
/// The definition of [`GROUP`] in a program without shards, in its canonical form.
pub(crate) const SINGLE_GROUP: &str = "fn shard_group(_groups: u64) -> u64 {\n    0\n}";
/// The last argument of an attribute that selects [`Function::Remainder`].
pub(crate) const REMAINDER: &str = "remainder";

/// The function that maps a key to its shard. State cannot move between shards, so its data keeps the function that it began with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Function {
    /// The remainder of an integer, or of a linear combination of fields and bytes. Stored data keeps the function that wrote it.
    Remainder,
    /// The remainder of a hash, in which each bit depends on all bits of the key.
    Mixed,
}

impl Function {
    /// Returns the function of an expansion or of its plan, if `program` is one.
    pub fn of(program: &Program) -> Option<Self> {
        let mut ports = program.operators.iter().filter_map(|it| match &it.op {
            Op::Input { port, .. } => Some(port),
            _ => None,
        });
        let item = ports.find_map(|port| shard_item(program, port))?;
        Some(if item.text.contains(&format!("{MIX}(")) { Self::Mixed } else { Self::Remainder })
    }

    /// Returns the number under which snapshots store it.
    pub fn version(self) -> u32 {
        match self {
            Self::Remainder => 1,
            Self::Mixed => 2,
        }
    }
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
    shard_item(program, port).map(|_| function_name(port))
}

fn shard_item<'a>(program: &'a Program, port: &str) -> Option<&'a Item> {
    let start = format!("fn {}(", function_name(port));
    program.items.iter().find(|item| item.text.starts_with(&start))
}

/// Returns whether `expression` is the variable or the call by which an expansion refers to the shard of an element.
pub fn is_shard(expression: &str) -> bool {
    expression == SHARD || expression.starts_with(SHARD_OF)
}

/// Returns whether `op` is the `scan` that an expansion has in place of a `join` with `until` that frees its pairs.
///
/// Rewrites may move the facts of an operator, but they keep its closures. The mark is therefore a reserved function that the step calls.
pub(crate) fn is_freeing_join(op: &Op) -> bool {
    matches!(op, Op::Scan { step, .. } if step.mentions(FREES_PAIRS))
}

/// Returns whether `program` is an expansion, or a plan of one.
pub fn is_sharded(program: &Program) -> bool {
    Function::of(program).is_some()
}

/// Returns the place of a closure or an item that refers to [`GROUP`].
pub(crate) fn first_use_of_group(program: &Program) -> Option<Span> {
    let closures = program.operators.iter().flat_map(|it| it.op.closures());
    // A type of the program may have an associated function of this name.
    let is_unqualified = |text: &str| text.match_indices(GROUP).any(|(at, _)| !text[..at].ends_with("::"));
    let items = program.items.iter().filter(|it| it.mentions(GROUP) && is_unqualified(&it.text)).map(|it| it.span);
    closures.filter(|it| it.mentions(GROUP) && is_unqualified(it.text())).map(Closure::span).chain(items).next()
}

/// Adds [`SINGLE_GROUP`] to a program that uses that function, unless the program defines or imports one of the same name.
pub(crate) fn declare_group(program: &mut Program) {
    let defines = |item: &Item| match syn::parse_str(&item.text) {
        Ok(syn::Item::Fn(function)) => function.sig.ident == GROUP,
        parsed => matches!(parsed, Ok(syn::Item::Use(_))),
    };
    if first_use_of_group(program).is_some() && !program.items.iter().filter(|it| it.text.contains(GROUP)).any(defines)
    {
        program.items.push(Item { text: SINGLE_GROUP.into(), span: Span::NONE });
    }
}

/// One `#[shards(..)]`.
pub(crate) struct Declaration {
    pub count: u32,
    pub key: Closure,
    pub function: Function,
    /// The attribute itself.
    pub span: Span,
    /// The statement whose inputs it applies to.
    pub statement: Span,
}
