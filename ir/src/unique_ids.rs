//! The runtime's type `UniqueIds`, which a program can name without an import.

use crate::Program;

/// The name of the type.
pub const TYPE: &str = "UniqueIds";

/// Returns whether an item or a closure of `program` has the name [`TYPE`]. The program may have declared it itself.
pub fn is_mentioned(program: &Program) -> bool {
    let closures = program.operators.iter().flat_map(|operator| operator.op.closures());
    let mut texts = program.items.iter().map(|item| item.text.as_str()).chain(closures.map(|closure| closure.text()));
    let is_separator = |letter: char| !letter.is_alphanumeric() && letter != '_';
    texts.any(|text| text.contains(TYPE) && text.split(is_separator).any(|word| word == TYPE))
}
